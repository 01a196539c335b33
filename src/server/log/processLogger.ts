import { fstatSync } from "node:fs";
import { resolve } from "node:path";
import { isatty } from "node:tty";
import { LOG_LEVELS, type LogLevel } from "./levels.ts";
import { formatLogLine, type LogFormat } from "./lineFormat.ts";
import { apacheLogPattern, createPatternLayout } from "./logbackPattern.ts";
import { createLog, formatDroppedLinesMessage, type Log } from "./logger.ts";
import { LogFile, toRotationOptions, type RotatingFileConfig } from "./rotatingFile.ts";
import { getStdoutPipe, restoreBlockingMode, type LogDestination } from "./stdout.ts";
import { openWritable } from "./writePermissionCheck.ts";

export interface ProcessLogOptions {
  readonly level: LogLevel;
  /** The log format. Defaults to short text lines on a terminal and JSON lines otherwise. */
  readonly format?: LogFormat | null;
  /** The log file. If null, all lines go to standard output. */
  readonly file?: RotatingFileConfig | null;
  /** The lowest level that goes to standard output as well as to the log file after startup. */
  readonly consoleLevel?: LogLevel | undefined;
}

/** The logger of the server process. */
export interface ProcessLog {
  readonly log: Log;
  /** Called once the server is serving. If a log file is configured, `consoleLevel` then takes effect. */
  onStarted(): void;
}

/** Converts a JSON line to the output format. */
type Layout = (line: string) => string;

/**
 * Creates the logger of the server process. Even with a log file, startup lines and fatal errors also go to
 * standard output, because service managers and startup scripts display them. Throws ZabraError if the file
 * is not writable.
 */
export function createProcessLog({
  level,
  format = null,
  file = null,
  consoleLevel = "fatal",
}: ProcessLogOptions): ProcessLog {
  restoreBlockingMode();
  const isTerminal = isatty(1);
  let shouldWriteToStdout = true;
  /** Reports a logging error to both the log file and standard output, because either may be broken. */
  const onError = (text: string): void => {
    const wasWritingToStdout = shouldWriteToStdout;
    shouldWriteToStdout = true;
    log.error(text);
    shouldWriteToStdout = wasWritingToStdout;
  };
  const output = openStdout(onError, file !== null);
  const outputLayout = createLayout(format ?? (isTerminal ? "text" : "json"), isTerminal);
  const logFile = file === null ? null : openLogFile(file, onError);
  const fileLayout =
    (format === null ? toRotationOptions(file).layout : undefined) ?? createLayout(format ?? "json", false);
  const consoleLevels = LOG_LEVELS.slice(LOG_LEVELS.indexOf(consoleLevel));
  const consolePrefixes = ["fatal", ...consoleLevels].map((name) => `{"level":"${name}"`);
  const write = (line: string): void => {
    logFile?.write(fileLayout(line));
    if (shouldWriteToStdout || consolePrefixes.some((prefix) => line.startsWith(prefix)))
      output.write(outputLayout(line));
  };
  const log = createLog({ level, terminal: false, destination: { write } });
  const onStarted = (): void => {
    if (file === null) return;
    if (!consoleLevels.includes("info")) log.info(`further log output goes to ${resolve(file.path)}`);
    shouldWriteToStdout = false;
  };
  return { log, onStarted };
}

function createLayout(format: LogFormat, isTerminal: boolean): Layout {
  if (format === "text") return (line) => formatLogLine(line, isTerminal);
  const passThrough: Layout = (line) => line;
  return format === "apache" ? (createPatternLayout(apacheLogPattern) ?? passThrough) : passThrough;
}

function openStdout(onError: (text: string) => void, hasLogFile: boolean): LogDestination {
  // Use the thread pool for files and on Windows, where non-blocking writes are unavailable.
  if (process.platform === "win32" || fstatSync(1).isFile())
    return new LogFile(1, { name: "standard output", onError });
  const output = getStdoutPipe(true);
  const suffix = hasLogFile ? "; they were dropped from standard output, not from the log file" : "";
  output.onLinesDropped = (count) => onError(`${formatDroppedLinesMessage(count)}${suffix}`);
  return output;
}

function openLogFile(file: RotatingFileConfig, onError: (text: string) => void): LogFile {
  const options = { name: `log.file ${file.path}`, onError, ...toRotationOptions(file) };
  return openWritable("log.file", file.path, (path) => new LogFile(path, options));
}
