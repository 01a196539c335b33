/** Log levels, from the most to the fewest lines. `silent` logs nothing. */
export const LOG_LEVELS = ["trace", "debug", "info", "warn", "error", "fatal", "silent"] as const;

export type LogLevel = (typeof LOG_LEVELS)[number];

/** Names of the same levels in Java's logging libraries. */
const OTHER_NAMES = new Map<string, LogLevel>([
  ["all", "trace"],
  ["warning", "warn"],
  ["off", "silent"],
]);

/** Returns the log level of a name in any case, or undefined for an unknown name. */
export function parseLogLevel(text: string): LogLevel | undefined {
  const lower = text.trim().toLowerCase();
  return LOG_LEVELS.find((level) => level === lower) ?? OTHER_NAMES.get(lower);
}
