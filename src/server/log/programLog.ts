import { fstatSync } from "node:fs";
import { resolve } from "node:path";
import { isatty } from "node:tty";
import { createLog, gapText, type Log } from "./log.ts";
import type { LogDestination } from "./logPipe.ts";
import { LogFile, rolling, type RollingFileConfig } from "./logFile.ts";
import { formatLogLine, type LogFormat } from "./logFormat.ts";
import type { LogLevel } from "./logLevel.ts";
import { apachePattern, patternLayout } from "./logbackPattern.ts";
import { shareStreams, standardOutput } from "./standardOutput.ts";
import { openWritable } from "./writableFile.ts";

export interface ProgramLogOptions {
  readonly level: LogLevel;
  /** If null, uses JSON lines, or short text lines on a terminal. */
  readonly format?: LogFormat | null;
  /** The log file. If null, all lines go to standard output. */
  readonly file?: RollingFileConfig | null;
}

/** The logger of the server process. */
export interface ProgramLog {
  readonly log: Log;
  /** Called once the server is serving. If a log file is configured, later lines go only to that file. */
  started(): void;
}

/** Converts a JSON line to the output format. */
type Layout = (line: string) => string;

/**
 * Creates the logger of the server process. Even with a log file, startup lines and fatal errors also go to
 * standard output, because service managers and startup scripts display them. Throws an Error with an exit
 * code if the file is not writable.
 */
export function programLog({ level, format = null, file = null }: ProgramLogOptions): ProgramLog {
  shareStreams();
  const isTerminal = isatty(1);
  let isAloud = true;
  /** Reports a logging problem to both destinations, because the affected one may not be working. */
  const report = (text: string): void => {
    const before = isAloud;
    isAloud = true;
    log.error(text);
    isAloud = before;
  };
  const output = openOutput(report);
  const outputLayout = layoutOf(format ?? (isTerminal ? "text" : "json"), isTerminal);
  const logFile = file === null ? null : openFile(file, report);
  const fileLayout =
    (format === null ? rolling(file).layout : undefined) ?? layoutOf(format ?? "json", false);
  const write = (line: string): void => {
    logFile?.write(fileLayout(line));
    if (isAloud || line.startsWith('{"level":"fatal"')) output.write(outputLayout(line));
  };
  const log = createLog({ level, terminal: false, destination: { write } });
  const started = (): void => {
    if (file === null) return;
    log.info(`the log goes on in ${resolve(file.path)}`);
    isAloud = false;
  };
  return { log, started };
}

function layoutOf(format: LogFormat, isTerminal: boolean): Layout {
  if (format === "text") return (line) => formatLogLine(line, isTerminal);
  const asItIs: Layout = (line) => line;
  return format === "apache" ? (patternLayout(apachePattern) ?? asItIs) : asItIs;
}

function openOutput(report: (text: string) => void): LogDestination {
  // Writes to a file can block on the disk. Windows has no non-blocking write for any kind of destination.
  if (process.platform === "win32" || fstatSync(1).isFile())
    return new LogFile(1, { name: "standard output", report });
  const output = standardOutput(true);
  output.leftOut = (count) => report(gapText(count));
  return output;
}

function openFile(file: RollingFileConfig, report: (text: string) => void): LogFile {
  const options = { name: `log.file ${file.path}`, report, ...rolling(file) };
  return openWritable("log.file", file.path, (path) => new LogFile(path, options));
}
