/** Returns an error handler that converts errors of the given class to `value` and rethrows all others. */
export function unless<T>(Expected: new () => Error, value: T): (error: unknown) => T {
  return (error) => {
    if (error instanceof Expected) return value;
    throw error;
  };
}
