import type { Log } from "../../src/server/log/log.ts";

/** Returns a logger that appends warning and error messages to `lines`. */
export function logTo(lines: string[]): Log {
  const none = (): void => undefined;
  const keep = (first: unknown, second?: unknown): void => void lines.push(String(second ?? first));
  return { trace: none, debug: none, info: none, warn: keep, error: keep, fatal: keep };
}
