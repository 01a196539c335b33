import { errorText } from "../../core/thrown.ts";
import type { Log } from "./log.ts";
import { LOG_LEVELS, parseLogLevel } from "./logLevel.ts";
import { namedLogs } from "./logFormat.ts";
import { logBy, type LogMethodName } from "./serverLog.ts";

/** A log method in the style of `console` and winston: the message first, then an object with fields. */
export type MessageFirst = (message: string, fields?: Readonly<Record<string, unknown>>) => unknown;

/** A logger without a `fatal` method, such as `console` or winston. Levels that it lacks are not logged. */
export interface MessageFirstLog {
  readonly debug?: MessageFirst;
  readonly info: MessageFirst;
  readonly warn: MessageFirst;
  readonly error: MessageFirst;
  readonly fatal?: undefined;
}

/** A logger that the host application passes to `startServer`. */
export type OwnLog = Log | MessageFirstLog;

/** The logger used by most servers in tests. They start faster without loading the real logging modules. */
const silentLog = logBy(() => undefined, null);

/**
 * Returns the logger for an embedded server. Given a level, creates a logger that writes to standard output;
 * given a logger, uses that logger. For any other value, rejects with an Error that names the `log` option.
 */
export async function embeddingLog(wanted: string | OwnLog = "silent"): Promise<Log> {
  if (typeof wanted === "string") {
    const level = parseLogLevel(wanted);
    if (level === undefined) throw misfit(JSON.stringify(wanted));
    if (level === "silent") return silentLog;
    const { createLog } = await import("./log.ts");
    return createLog({ level, terminal: false });
  }
  const missing = (["info", "warn", "error"] as const).find((name) => typeof wanted?.[name] !== "function");
  if (missing !== undefined)
    throw misfit(typeof wanted === "object" ? `an object without the function ${missing}` : String(wanted));
  // Do not wrap this package's own loggers: they never throw, and `serverLog` must be able to recognize them.
  return namedLogs.has(wanted) && !isMessageFirst(wanted) ? wanted : harmless(wanted);
}

function isMessageFirst(log: OwnLog): log is MessageFirstLog {
  return log.fatal === undefined;
}

function misfit(found: string): Error {
  const levels = LOG_LEVELS.join(", ");
  return new Error(
    `option log of startServer is ${found}; it takes ${levels}, or a log such as pino or console`,
  );
}

/**
 * Wraps the application's logger. If that logger throws or returns a rejected promise, only the line is lost:
 * the server keeps running, and a process warning reports the cause once.
 */
function harmless(log: OwnLog): Log {
  let hasWarned = false;
  const warn = (error: unknown): void => {
    if (!hasWarned)
      process.emitWarning(`a line is missing, because the option log throws: ${errorText(error)}`, {
        type: "ZabraWarning",
      });
    hasWarned = true;
  };
  return logBy(
    (level, first, message) => {
      try {
        const written = write(log, level, first, message);
        if (typeof written === "object") Promise.resolve(written).catch(warn);
      } catch (error) {
        warn(error);
      }
    },
    isMessageFirst(log) ? null : log,
  );
}

/** Calls the application's logger and returns its result. */
function write(
  log: OwnLog,
  level: LogMethodName,
  first: string | Readonly<Record<string, unknown>>,
  message = "",
): unknown {
  if (!isMessageFirst(log)) {
    // A custom logger may not implement every level.
    const levels: Partial<Log> = log;
    return typeof first === "string" ? levels[level]?.(first) : levels[level]?.(first, message);
  }
  // `console.trace` prints a stack trace.
  if (level === "trace") return undefined;
  const name = level === "fatal" ? "error" : level;
  return typeof first === "string" ? log[name]?.(first) : log[name]?.(message, first);
}

/** Warnings already emitted. A test suite may start hundreds of servers with one configuration. */
const warned = new Set<string>();

/**
 * Emits each configuration warning once as a process warning, for applications that did not pass a logger.
 */
export function warnProcess(notices: readonly { readonly level: string; readonly text: string }[]): void {
  for (const { level, text } of notices) {
    if (level === "info" || warned.has(text)) continue;
    warned.add(text);
    process.emitWarning(text, "ZabraWarning");
  }
}
