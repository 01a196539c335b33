/** Returns the result of a synchronous operation, or `fallback` if the operation throws. */
export function tryOr<T, Fallback = T>(operation: () => T, fallback: Fallback): T | Fallback {
  try {
    return operation();
  } catch {
    return fallback;
  }
}
