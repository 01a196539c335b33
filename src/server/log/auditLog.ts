import type { Log } from "./log.ts";
import { LogFile, rolling, waitingUnitsMax, type Rolling, type RollingFileConfig } from "./logFile.ts";
import { logbackTime } from "./logFormat.ts";
import { wallMs } from "../../node/realTime.ts";
import { auditLine, type AuditLog } from "../../core/server/telemetry/auditLine.ts";
import { ownUser } from "../../node/ownUser.ts";
import { openWritable } from "./writableFile.ts";

/** Name of ZooKeeper's audit logger, which identifies audit lines in the server log. */
const logger = "audit.Slf4jAuditLogger";

/** Settings of the audit log. */
export interface AuditConfig {
  readonly enabled: boolean;
  /** Path of the audit log file. If null, audit lines go to the server log. */
  readonly file: string | null;
  /** Appender settings for the file, if it was configured in logback.xml. */
  readonly appender: RollingFileConfig | null;
}

/**
 * A server's audit log. Writes to a separate file if `audit.file` is set, and to the server log otherwise.
 */
export class ServerAudit implements AuditLog {
  readonly serverUser = ownUser().name;
  readonly #log: Log;
  readonly #file: AuditFile | null;
  #hasStopped = false;
  #closed: Promise<void> | null = null;

  /** Throws an Error with an exit code if the file cannot be written. */
  constructor({ file, appender }: AuditConfig, log: Log, limits?: AuditFileLimits) {
    this.#log = log;
    const open = (path: string): AuditFile => new AuditFile(path, log, { ...rolling(appender), ...limits });
    this.#file = file === null ? null : openWritable("audit.file", file, open);
    if (file === null && log.level !== undefined && !["trace", "debug", "info"].includes(log.level))
      log.warn(`audit.enable: the log level ${log.level} hides successful writes; set info, or audit.file`);
  }

  write(line: string, isFailure: boolean): void {
    if (this.#file !== null) this.#file.write(isFailure ? "ERROR" : "INFO", line);
    else this.#log[isFailure ? "error" : "info"]({ logger }, line);
  }

  /** Logs a server start or stop (ZKAuditProvider). */
  server(operation: "serverStart" | "serverStop", result: "success" | "failure" | "invoked"): void {
    if (this.#hasStopped) return;
    this.#hasStopped = operation === "serverStop";
    this.write(auditLine({ user: this.serverUser, operation, result }), result === "failure");
  }

  close(): Promise<void> {
    return (this.#closed ??= this.#file?.close() ?? Promise.resolve());
  }
}

/** Size limits and line format of the file. The defaults match ZooKeeper's appender. */
export interface AuditFileLimits extends Rolling {
  readonly waitingUnitsMax?: number;
}

/**
 * The audit log file, in the format of ZooKeeper's appender. Problems with the file are reported in the
 * server log.
 */
export class AuditFile {
  readonly #file: LogFile;
  readonly #layout: Rolling["layout"];

  /** Opens the file, creating missing directories. Throws the system error on failure. */
  constructor(path: string, log: Log, limits: AuditFileLimits = {}) {
    this.#layout = limits.layout;
    this.#file = new LogFile(path, {
      name: `audit.file ${path}`,
      report: (text) => log.error(text),
      waitingUnitsMax,
      ...limits,
    });
  }

  write(level: "INFO" | "ERROR", line: string): void {
    const time = new Date(wallMs());
    if (this.#layout === undefined)
      this.#file.write(`${logbackTime(time)} ${level} o.a.z.a.Slf4jAuditLogger: ${line}\n`);
    else this.#file.write(this.#layout(JSON.stringify({ level, time, logger, msg: line })));
  }

  /** Flushes pending lines and closes the file. Lines that cannot be written in time are counted as lost. */
  close(): Promise<void> {
    return this.#file.close();
  }
}
