import { pino } from "pino";
import { visibleText } from "../../core/visibleText.ts";
import type { LogDestination } from "./logPipe.ts";
import { formatLogLine, namedLogs, type ServerNames } from "./logFormat.ts";
import type { LogLevel } from "./logLevel.ts";
import { wallMs } from "../../node/realTime.ts";
import { standardOutput } from "./standardOutput.ts";

/** Logs a message, optionally with fields. The field `err` is an Error. Neither may contain a secret. */
export interface LogMethod {
  (message: string): void;
  (fields: Readonly<Record<string, unknown>>, message: string): void;
}

/** The log that the shell writes to. A disabled level costs one call of an empty function. */
export interface Log {
  readonly trace: LogMethod;
  readonly debug: LogMethod;
  readonly info: LogMethod;
  readonly warn: LogMethod;
  readonly error: LogMethod;
  readonly fatal: LogMethod;
  /** Lowest level that is logged. Undefined if the log cannot change it. */
  level?: string | undefined;
}

/**
 * Fields whose values are never logged, at the top level and one level below. This is a safety net; callers
 * must still leave secrets out.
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

/** Matches `user:<base64 of a SHA-1>`, an id of the digest scheme. Passwords can be guessed from it. */
const DIGEST_ID = /(?<![\w.@-])([\w.@-]+):[A-Za-z0-9+/]{27}=/g;

/**
 * Creates the log of a process: JSON lines, or short coloured lines on a terminal. Characters that could hide
 * or reorder text are escaped.
 */
export function createLog(options: {
  readonly level: LogLevel;
  /** Writes short lines for people instead of JSON. */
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

/** Escapes a line, and adds the names of the server at its end, where they are in nobody's way. */
function named(line: string, names: ServerNames): string {
  const fields = Object.entries(names).map(([name, value]) => `,"${name}":${JSON.stringify(value)}`);
  return `${visibleText(line.slice(0, line.lastIndexOf("}")))}${fields.join("")}}\n`;
}

/** Returns the text of a line that stands for those that are missing in a log. */
export function gapText(count: number): string {
  return `${count} lines are missing here: whoever reads the log stood still`;
}
