import { getRoleName, type RoleSource } from "../../core/metrics/serverView.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { LOG_LEVELS, parseLogLevel } from "./levels.ts";
import { identityByLog, type ServerIdentity } from "./lineFormat.ts";
import type { Log, LogMethod } from "./logger.ts";

type LogFields = Readonly<Record<string, unknown>>;

/**
 * Creates a logger that forwards all levels to `write`. The logger's `level` property delegates to
 * `levelSource`, if given.
 */
export function createDelegatingLog(
  write: (level: LogMethodName, fieldsOrMessage: string | LogFields, message?: string) => void,
  levelSource: Pick<Log, "level"> | null,
): Log {
  const createMethod =
    (level: LogMethodName): LogMethod =>
    (fieldsOrMessage: string | LogFields, message?: string): void =>
      write(level, fieldsOrMessage, message);
  return {
    trace: createMethod("trace"),
    debug: createMethod("debug"),
    info: createMethod("info"),
    warn: createMethod("warn"),
    error: createMethod("error"),
    fatal: createMethod("fatal"),
    get level() {
      return levelSource?.level;
    },
    set level(level) {
      if (levelSource !== null) levelSource.level = level;
    },
  };
}

type LogMethodName = "trace" | "debug" | "info" | "warn" | "error" | "fatal";

/**
 * Returns a logger that adds the server's ID and current role to each line. A standalone server does not need
 * these fields, so its application-provided logger is returned unchanged.
 *
 * @param sid The server ID, or null for a standalone server.
 */
export function createServerLog(log: Log, sid: bigint | null, roleSource: RoleSource): Log {
  const getIdentity = (): ServerIdentity =>
    sid === null ? { role: "standalone" } : { sid: String(sid), role: getRoleName(roleSource, true) };
  const identitySource = identityByLog.get(log);
  if (identitySource !== undefined) identitySource.getIdentity = getIdentity;
  if (identitySource !== undefined || sid === null) return log;
  return createDelegatingLog((level, fieldsOrMessage, message = "") => {
    if (typeof fieldsOrMessage === "string") log[level](getIdentity(), fieldsOrMessage);
    else log[level]({ ...fieldsOrMessage, ...getIdentity() }, message);
  }, log);
}

/** A log method in the style of `console` and winston: the message first, then an object with fields. */
export type MessageFirstMethod = (message: string, fields?: Readonly<Record<string, unknown>>) => unknown;

/**
 * A logger that takes the message first, such as `console` or winston. It is recognized by its lack of a
 * `fatal` method. Trace messages are dropped, as are debug messages if `debug` is missing.
 */
export interface MessageFirstLog {
  readonly debug?: MessageFirstMethod;
  readonly info: MessageFirstMethod;
  readonly warn: MessageFirstMethod;
  readonly error: MessageFirstMethod;
  readonly fatal?: undefined;
}

/** A logger that the host application passes to `startServer`. */
export type CustomLogger = Log | MessageFirstLog;

/** A no-op logger. Using it avoids loading pino, so test servers start faster. */
const silentLog = createDelegatingLog(() => undefined, null);

/**
 * Returns the logger for an embedded server. `logOption` is either a log level, which creates a logger that
 * writes to standard output, or a custom logger. Rejects if the value is neither.
 */
export async function createEmbeddedLog(logOption: string | CustomLogger = "silent"): Promise<Log> {
  if (typeof logOption === "string") {
    const level = parseLogLevel(logOption);
    if (level === undefined) throw createLogOptionError(JSON.stringify(logOption));
    if (level === "silent") return silentLog;
    const { createLog } = await import("./logger.ts");
    return createLog({ level, terminal: false });
  }
  const missingMethod = (["info", "warn", "error"] as const).find(
    (name) => typeof logOption?.[name] !== "function",
  );
  if (missingMethod !== undefined)
    throw createLogOptionError(
      typeof logOption === "object" ? `an object without the method ${missingMethod}` : String(logOption),
    );
  // Do not wrap this package's own loggers: they never throw, and `createServerLog` must be able to recognize
  // them.
  return identityByLog.has(logOption) && !isMessageFirst(logOption) ? logOption : createSafeLog(logOption);
}

function isMessageFirst(log: CustomLogger): log is MessageFirstLog {
  return log.fatal === undefined;
}

function createLogOptionError(actualValue: string): Error {
  const levels = LOG_LEVELS.join(", ");
  return new Error(
    `invalid startServer option "log": expected ${levels}, or a logger such as pino or console, but ` +
      `got ${actualValue}`,
  );
}

/**
 * Wraps the application's logger so that an exception or rejection drops the line instead of crashing the
 * server. The first such error is reported as a process warning.
 */
function createSafeLog(log: CustomLogger): Log {
  let hasWarned = false;
  const warn = (error: unknown): void => {
    if (!hasWarned)
      process.emitWarning(
        "dropped a log line because the logger passed in the log option threw an error: " +
          `${getErrorMessage(error)}`,
        {
          type: "ZabraWarning",
        },
      );
    hasWarned = true;
  };
  return createDelegatingLog(
    (level, fieldsOrMessage, message) => {
      try {
        const result = callLogger(log, level, fieldsOrMessage, message);
        if (typeof result === "object") Promise.resolve(result).catch(warn);
      } catch (error) {
        warn(error);
      }
    },
    isMessageFirst(log) ? null : log,
  );
}

/** Calls the application's logger and returns its result. */
function callLogger(
  log: CustomLogger,
  level: LogMethodName,
  fieldsOrMessage: string | Readonly<Record<string, unknown>>,
  message = "",
): unknown {
  if (!isMessageFirst(log)) {
    // A custom logger may not implement every level.
    const methods: Partial<Log> = log;
    return typeof fieldsOrMessage === "string"
      ? methods[level]?.(fieldsOrMessage)
      : methods[level]?.(fieldsOrMessage, message);
  }
  // Skip trace messages, because `console.trace` would print a stack trace.
  if (level === "trace") return undefined;
  const name = level === "fatal" ? "error" : level;
  return typeof fieldsOrMessage === "string"
    ? log[name]?.(fieldsOrMessage)
    : log[name]?.(message, fieldsOrMessage);
}

/** Warnings already emitted. Avoids repeats when a test suite starts many servers with one configuration. */
const emittedWarnings = new Set<string>();

/**
 * Emits each configuration warning once as a process warning, for applications that did not pass a logger.
 */
export function emitProcessWarnings(
  notices: readonly { readonly level: string; readonly text: string }[],
): void {
  for (const { level, text } of notices) {
    if (level === "info" || emittedWarnings.has(text)) continue;
    emittedWarnings.add(text);
    process.emitWarning(text, "ZabraWarning");
  }
}
