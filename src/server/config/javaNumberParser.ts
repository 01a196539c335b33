const MIN_INT32 = -(2 ** 31);
const MAX_INT32 = 2 ** 31 - 1;

/**
 * Parses like `Integer.parseInt`: a 32-bit decimal integer with an optional sign. Returns undefined if Java
 * would throw.
 */
export function parseJavaInt(text: string): number | undefined {
  return /^[+-]?[0-9]+$/.test(text) ? keepIfInRange(Number(text), MIN_INT32, MAX_INT32) : undefined;
}

/** Parses like `Long.parseLong`, but returns undefined outside the safe integer range (2^53). */
export function parseJavaLong(text: string): number | undefined {
  if (!/^[+-]?[0-9]+$/.test(text)) return undefined;
  return keepIfInRange(Number(text), Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
}

/** Parses like `Integer.decode`, which `Integer.getInteger` uses. Also accepts 0x1f, #1f and 017. */
export function decodeJavaInt(text: string): number | undefined {
  return keepIfInRange(decodeInteger(text), MIN_INT32, MAX_INT32);
}

/** Parses like `Long.decode`, but only within the safe integer range. */
export function decodeJavaLong(text: string): number | undefined {
  return keepIfInRange(decodeInteger(text), Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
}

/** Parses like `Double.parseDouble`, but without hexadecimal notation or the `d` and `f` suffixes. */
export function parseJavaDouble(text: string): number | undefined {
  const trimmed = text.trim();
  return /^[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([eE][+-]?[0-9]+)?$/.test(trimmed) ? Number(trimmed) : undefined;
}

function keepIfInRange(value: number | undefined, min: number, max: number): number | undefined {
  return value !== undefined && value >= min && value <= max ? value : undefined;
}

function decodeInteger(text: string): number | undefined {
  const match = /^([+-]?)(?:0[xX]([0-9a-fA-F]+)|#([0-9a-fA-F]+)|0([0-7]+)|(0|[1-9][0-9]*))$/.exec(text);
  if (match === null) return undefined;
  const [, sign, hex, hashPrefixedHex, octal, decimal] = match;
  const hexDigits = hex ?? hashPrefixedHex;
  let value = Number(decimal);
  if (hexDigits !== undefined) value = Number.parseInt(hexDigits, 16);
  else if (octal !== undefined) value = Number.parseInt(octal, 8);
  return sign === "-" ? -value : value;
}
