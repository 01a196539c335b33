const msByUnit: ReadonlyMap<string, number> = new Map(
  Object.entries({ ms: 1, s: 1000, sec: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 }),
);

/** Converts a duration such as `90s` or `1.5h` to milliseconds. Returns NaN if the text is not a duration. */
export function parseDurationMs(text: string): number {
  const [, number, unit = ""] = /^([+-]?\d+(?:\.\d+)?)\s*([a-z]+)$/.exec(text.toLowerCase()) ?? [];
  return Number(number) * (msByUnit.get(unit) ?? NaN);
}
