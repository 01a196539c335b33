import { roleName, type Roles } from "../../core/stats/roleName.ts";
import type { Log, LogMethod } from "./log.ts";
import { namedLogs, type ServerNames } from "./logFormat.ts";

type Fields = Readonly<Record<string, unknown>>;

/**
 * Creates a logger from one function that handles all levels. Its `level` property delegates to `leveled`, if
 * given.
 */
export function logBy(
  write: (level: LogMethodName, first: string | Fields, message?: string) => void,
  leveled: Pick<Log, "level"> | null,
): Log {
  const method =
    (level: LogMethodName): LogMethod =>
    (first: string | Fields, message?: string): void =>
      write(level, first, message);
  return {
    trace: method("trace"),
    debug: method("debug"),
    info: method("info"),
    warn: method("warn"),
    error: method("error"),
    fatal: method("fatal"),
    get level() {
      return leveled?.level;
    },
    set level(level) {
      if (leveled !== null) leveled.level = level;
    },
  };
}

export type LogMethodName = "trace" | "debug" | "info" | "warn" | "error" | "fatal";

/**
 * Returns a logger that adds the server's identity to each line. The role is looked up for every line. For a
 * standalone server, a host application's logger is returned unchanged, because no identifying fields are
 * needed.
 *
 * @param sid Null for a standalone server.
 */
export function serverLog(log: Log, sid: bigint | null, machines: Roles): Log {
  const names = (): ServerNames =>
    sid === null ? { role: "standalone" } : { sid: String(sid), role: roleName(machines) };
  const own = namedLogs.get(log);
  if (own !== undefined) own.names = names;
  if (own !== undefined || sid === null) return log;
  return logBy((level, first, message = "") => {
    if (typeof first === "string") log[level](names(), first);
    else log[level]({ ...first, ...names() }, message);
  }, log);
}
