const secondMs = 1000;
const units = [
  ["year", 365 * 86_400 * secondMs],
  ["month", 30 * 86_400 * secondMs],
  ["day", 86_400 * secondMs],
  ["hour", 3_600 * secondMs],
  ["minute", 60 * secondMs],
  ["second", secondMs],
] as const;

/** Says how long ago something was: "3 minutes ago". Times that are ahead by another clock are "just now". */
export function agoWords(atMs: number, nowMs: number): string {
  return nowMs - atMs < secondMs ? "just now" : `${lastingWords(nowMs - atMs)} ago`;
}

/** Says for how long something has gone on, in whole units: "40 seconds", "3 minutes". */
export function lastingWords(ms: number): string {
  const [name, size] = units.find(([, each]) => ms >= each) ?? (["second", secondMs] as const);
  return counted(Math.floor(ms / size), name);
}

/** Returns a number with the word for what it counts: "1 child", "2,000 children". */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count.toLocaleString("en")} ${count === 1 ? one : many}`;
}

/** Returns a size as people write it: "214 bytes", "12.5 KB". */
export function sizeWords(bytes: number): string {
  if (bytes < 1000) return counted(bytes, "byte");
  const [name, size] = bytes < 1e6 ? ["KB", 1e3] : bytes < 1e9 ? ["MB", 1e6] : ["GB", 1e9];
  return `${(bytes / Number(size)).toLocaleString("en", { maximumFractionDigits: 1 })} ${name}`;
}

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

/** Returns a count with its thousands set apart: `12,345`. */
export function numberText(count: number): string {
  return whole.format(count);
}

/** Returns a time as people say it: `0.42 ms`, `12 ms`, `3.4 s`. */
export function shortMs(ms: number): string {
  if (ms >= 999.5) return `${threeDigits(ms / 1000)} s`;
  return `${threeDigits(ms)} ms`;
}

function threeDigits(value: number): string {
  if (value >= 99.5) return whole.format(value);
  return String(Number(value.toPrecision(value < 1 ? 2 : 3)));
}

const clock = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
const day = new Intl.DateTimeFormat("en", { day: "numeric", month: "short", year: "numeric" });

/** Returns the time of day: `14:03:59`. On another day than today, the date stands before it. */
export function clockTime(at: number): string {
  const date = day.format(at);
  return date === day.format(Date.now()) ? clock.format(at) : `${date}, ${clock.format(at)}`;
}

/** Explains why data is missing, or stale if it was last received at `at`. */
export function formatStale(error: string, at: number | null): string {
  return `${at === null ? "Unavailable" : `As of ${clockTime(at)}`}: ${error}.`;
}

/**
 * Reads a time of day, which means the last time that a clock has shown it, or a date with its year. Returns
 * ms since 1970, or null for another text.
 */
export function momentOf(text: string, nowMs: number): number | null {
  const [, hour, minute, second = 0] = /^([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?$/.exec(text) ?? [];
  if (hour === undefined)
    return /\d{4}.*\d:\d\d/.test(text) && Date.parse(text) >= 0 ? Date.parse(text) : null;
  const date = new Date(nowMs);
  date.setHours(Number(hour), Number(minute), Number(second), 0);
  return date.getTime() > nowMs + 60 * secondMs ? date.setDate(date.getDate() - 1) : date.getTime();
}
