import { pino } from "pino";
import { visibleText } from "../../core/visibleText.ts";
import type { LogDestination } from "./logPipe.ts";
import { formatLogLine, namedLogs, type ServerNames } from "./logFormat.ts";
import type { LogLevel } from "./logLevel.ts";
import { wallMs } from "../../node/realTime.ts";
import { standardOutput } from "./standardOutput.ts";

/**
 * Logs a message with optional fields. The `err` field is an Error. Neither the message nor the fields may
 * contain secrets.
 */
export interface LogMethod {
  (message: string): void;
  (fields: Readonly<Record<string, unknown>>, message: string): void;
}

/** The server's logger. A disabled level costs only a call to an empty function. */
export interface Log {
  readonly trace: LogMethod;
  readonly debug: LogMethod;
  readonly info: LogMethod;
  readonly warn: LogMethod;
  readonly error: LogMethod;
  readonly fatal: LogMethod;
  /** Lowest level that is logged. Undefined if the logger does not support changing its level. */
  level?: string | undefined;
}

/**
 * Fields that are redacted, at the top level and one level below. This is a safety net; callers must still
 * omit secrets.
 */
const SECRET_FIELDS = [
  "password",
  "passwd",
  "superDigest",
  "superPassword",
  "digest",
  "auth",
  "sessionPasswd",
];

/** Matches a digest scheme ID, `user:<base64 of a SHA-1>`, which could be used to crack the password. */
const DIGEST_ID = /(?<![\w.@-])([\w.@-]+):[A-Za-z0-9+/]{27}=/g;

/**
 * Creates the process logger, which writes JSON lines, or short colored lines on a terminal. Characters that
 * could hide or reorder text are escaped.
 */
export function createLog(options: {
  readonly level: LogLevel;
  /** Write short human-readable lines instead of JSON. */
  readonly terminal: boolean;
  /** Standard output by default. */
  readonly destination?: LogDestination;
}): Log {
  const destination = options.destination ?? standardOutput();
  const stream = options.terminal
    ? { write: (line: string): void => destination.write(formatLogLine(line)) }
    : destination;
  const source = { names: (): ServerNames => noNames };
  const log = pino(
    {
      level: options.level,
      base: null,
      timestamp: () => `,"time":"${new Date(wallMs()).toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
      redact: { paths: SECRET_FIELDS.flatMap((field) => [field, `*.${field}`]), censor: "…" },
      hooks: { streamWrite: (line) => named(line.replace(DIGEST_ID, "$1:…"), source.names()) },
    },
    stream,
  );
  namedLogs.set(log, source);
  if (options.destination === undefined) standardOutput().leftOut = (count) => log.error(gapText(count));
  return log;
}

const noNames: ServerNames = {};

/**
 * Escapes a line and appends the fields that identify the server. They go last so that they do not get in the
 * reader's way.
 */
function named(line: string, names: ServerNames): string {
  const fields = Object.entries(names).map(([name, value]) => `,"${name}":${JSON.stringify(value)}`);
  return `${visibleText(line.slice(0, line.lastIndexOf("}")))}${fields.join("")}}\n`;
}

/** Returns the message that is logged in place of dropped lines. */
export function gapText(count: number): string {
  return `${count} lines are missing here: whoever reads the log stood still`;
}
