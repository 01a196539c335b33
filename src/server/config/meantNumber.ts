/** Milliseconds per time unit. */
const TIMES: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  sec: 1000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Bytes per size unit. */
const SIZES: Readonly<Record<string, number>> = { k: 1024, m: 1024 ** 2, g: 1024 ** 3 };

/** Settings for which 0 means unlimited or disabled. */
const ZERO_IS_OFF = new Set(["maxClientCnxns", "maxCnxns", "autopurge.purgeInterval"]);

/**
 * Returns a setting's unit, with `one` as the size of that unit in milliseconds or bytes. Returns null for a
 * plain count, such as ticks.
 */
function unitOf(
  name: string,
): { readonly units: Readonly<Record<string, number>>; readonly one: number } | null {
  if (name === "autopurge.purgeInterval") return { units: TIMES, one: 3_600_000 };
  if (/InKb$|^preAllocSize$/.test(name)) return { units: SIZES, one: 1024 };
  if (/^jute\.maxbuffer|Bytes$|^largeRequestThreshold$|sizeLimit$/.test(name))
    return { units: SIZES, one: 1 };
  if (/(ms|millis|timeout|delay|interval)$/i.test(name) || name === "tickTime")
    return { units: TIMES, one: 1 };
  return null;
}

/**
 * Infers the intended number from a value with a unit (2000 for `tickTime=2s`) or from a keyword such as
 * `unlimited`. Returns null if it cannot be inferred.
 */
export function meantNumber(name: string, text: string): number | null {
  if (ZERO_IS_OFF.has(name) && /^(unlimited|infinite|none|off|no|never|disabled|false)$/i.test(text))
    return 0;
  const [, digits, unit] = /^([0-9]+(?:\.[0-9]+)?)\s*([a-z]+)$/i.exec(text) ?? [];
  const counted = unitOf(name);
  if (digits === undefined) return null;
  const lower = unit.toLowerCase();
  if (counted === null) return lower === "k" ? Number(digits) * 1000 : null;
  const { units, one } = counted;
  const short = units === SIZES ? lower.replace(/i?b$/, "") : lower;
  const value = short in units ? (Number(digits) * units[short]) / one : Number.NaN;
  return Number.isInteger(value) ? value : null;
}
