import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { LOG_FORMATS, parseLogFormat, type LogFormat } from "../log/logFormat.ts";
import { apachePattern, patternLayout } from "../log/logbackPattern.ts";
import type { AuditConfig } from "../log/auditLog.ts";
import type { RollingFileConfig } from "../log/logFile.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { readTextFile } from "../textFile.ts";
import { whyUnwritable } from "../log/writableFile.ts";
import { javaProperties } from "./javaProperties.ts";
import { readLogback, type Logback, type Lookup } from "./logbackFile.ts";
import type { Settings } from "./typedValues.ts";
import type { LogLevel } from "../log/logLevel.ts";

/** The log of the program. An embedded server has the log that it was given. */
export interface LogConfig {
  /** Null: JSON lines, but short ones on a terminal. */
  readonly format: LogFormat | null;
  /** File of the log. With null, it goes to standard output. */
  readonly file: RollingFileConfig | null;
  /** Level in a logback.xml whose file is used. */
  readonly level: LogLevel | null;
}

/**
 * Reads the keys `log.*` and `audit.*`. Files that they do not name may stand in the logback.xml of Apache.
 * DIFFERS: nothing else in that file has an effect, such as the form of the lines on standard output.
 */
export function buildLog(settings: Settings): { readonly log: LogConfig; readonly audit: AuditConfig } {
  const logFile = settings.nonEmpty("log.file");
  const enabled = settings.boolean("audit.enable");
  const auditFile = settings.nonEmpty("audit.file");
  const path = logbackPath(settings);
  const logback = path === null ? null : readFile(settings, path);
  const file =
    logFile === undefined ? taken(settings, "log.file", logback?.log.file ?? null, path) : plainFile(logFile);
  const audit =
    auditFile === undefined && enabled
      ? taken(settings, "audit.file", logback?.audit.file ?? null, path)
      : null;
  const targets = [
    logFile === undefined && logback?.log,
    auditFile === undefined && enabled && logback?.audit,
  ];
  const warnings = targets.flatMap((target) =>
    target ? [...(logback?.warnings ?? []), ...target.warnings] : [],
  );
  for (const warning of new Set(warnings)) settings.notices.warn(`${path}: ${warning}`);
  const unread =
    path === null ? beside(settings, "log4j.properties") : logback?.log.file === null ? path : undefined;
  if (unread !== undefined && file === null)
    settings.notices.info(
      `${unread} is not followed; log.format=apache gives Apache's lines, log.file=<path> a file that rolls`,
    );
  return {
    log: {
      format: logFormat(settings),
      file,
      level: file === null || logFile !== undefined ? null : (logback?.log.level ?? null),
    },
    audit: { enabled, file: auditFile ?? audit?.path ?? null, appender: audit },
  };
}

function logFormat(settings: Settings): LogFormat | null {
  const text = settings.nonEmpty("log.format");
  if (text === undefined) return null;
  const format = parseLogFormat(text);
  if (format === undefined)
    throw settings.refusal("log.format", "is no form", `write one of ${LOG_FORMATS.join(", ")}`);
  return format;
}

function plainFile(path: string): RollingFileConfig {
  return { path, pattern: null, fileBytesMax: null, olderFilesMax: null, olderPattern: null };
}

/** Returns the file that logback would read, which Apache's scripts look for in the folder of zoo.cfg. */
function logbackPath(settings: Settings): string | null {
  const named = settings.properties
    .get("logback.configurationFile")
    ?.value.replace(/^file:(\/\/(?=\/))?/, "");
  if (named !== undefined && existsSync(named)) return named;
  // A plain name may mean the file beside zoo.cfg, where Apache's scripts let Java look.
  const found =
    beside(settings, named !== undefined && named === basename(named) ? named : "logback.xml") ?? null;
  if (named !== undefined && (found === null || basename(found) !== named))
    settings.notices.warn(
      `logback.configurationFile=${named}: there is no such file`,
      `${found === null ? "none" : found} is used`,
    );
  return found;
}

/** Finds a file of Apache's configuration folder. */
function beside({ environment, file }: Settings, name: string): string | undefined {
  const folders = [file === null ? "" : dirname(file), environment["ZOOCFGDIR"] ?? ""];
  return folders
    .flatMap((folder) => (folder === "" ? [] : join(folder, name)))
    .find((path) => existsSync(path));
}

function readFile({ properties, environment, notices }: Settings, path: string): Logback | null {
  // Apache's scripts make these properties of the variables.
  const ofScripts: Readonly<Record<string, string | undefined>> = {
    "zookeeper.log.dir": environment["ZOO_LOG_DIR"],
    "zookeeper.log.file": environment["ZOO_LOG_FILE"],
  };
  const lookup: Lookup = (name) =>
    properties.get(name)?.value ?? ofScripts[name] ?? javaProperties.get(name)?.() ?? environment[name];
  try {
    return readLogback(readTextFile(path), {
      lookup,
      hostName: hostname(),
      now: new Date(),
      readFile: (named) => textOf(resolve(dirname(path), named)) ?? textOf(named),
    });
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    notices.warn(`${path} is ignored: ${error.message}; log.file=<path> gives a log file that rolls`);
    return null;
  }
}

function textOf(path: string): string | null {
  try {
    return readTextFile(path);
  } catch (error) {
    if (error instanceof ZabraError) return null;
    throw error;
  }
}

/** Tells which file of logback.xml is used, or why not. Such a file never prevents a start, as in Apache. */
function taken(
  { notices }: Settings,
  key: "log.file" | "audit.file",
  found: RollingFileConfig | string | null,
  source: string | null,
): RollingFileConfig | null {
  if (found === null) return null;
  const reason = typeof found === "string" ? found : whyUnwritable(found.path);
  const what = key === "log.file" ? "log" : "audit log";
  if (typeof found === "string" || reason !== null) {
    const path = typeof found === "string" ? "" : `${found.path} cannot be written: `;
    notices.warn(`${source}: the ${what} has no file of its own: ${path}${reason}; ${key}=<path> gives one`);
    return null;
  }
  notices.info(`the ${what} goes to ${resolve(found.path)}, as ${source} says; ${key}=<path> overrides it`);
  if (found.pattern === null || patternLayout(found.pattern) !== null) return found;
  notices.warn(`${source}: the pattern ${found.pattern} is not known here`, "that of Apache takes its place");
  return { ...found, pattern: key === "log.file" ? apachePattern : null };
}
