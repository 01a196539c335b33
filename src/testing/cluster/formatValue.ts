/** Formats a value for an error message. */
export function formatValue(value: unknown): string {
  if (value === undefined) return "missing";
  const isUnserializable =
    typeof value === "bigint" || typeof value === "function" || typeof value === "symbol";
  if (isUnserializable) return typeof value === "function" ? "a function" : String(value);
  try {
    return JSON.stringify(value);
  } catch {
    // The value contains a bigint or a circular reference.
    return "an object that cannot be serialized as JSON";
  }
}
