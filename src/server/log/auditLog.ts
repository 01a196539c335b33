import type { AuditLog } from "../../core/requests/serverOptions.ts";
import { formatAuditLine } from "../../core/requests/telemetry/auditTrail.ts";
import { getCurrentUser } from "../../node/currentUser.ts";
import { wallMs } from "../../node/realTime.ts";
import { formatLogbackTime } from "./lineFormat.ts";
import type { Log } from "./logger.ts";
import {
  LogFile,
  maxBufferedChars,
  toRotationOptions,
  type RotatingFileConfig,
  type RotationOptions,
} from "./rotatingFile.ts";
import { openWritable } from "./writePermissionCheck.ts";

/** Name of ZooKeeper's audit logger, which identifies audit lines in the server log. */
const auditLoggerName = "audit.Slf4jAuditLogger";

/** Settings of the audit log. */
export interface AuditConfig {
  readonly enabled: boolean;
  /** Path of the audit log file. If null, audit lines go to the server log. */
  readonly file: string | null;
  /** Appender settings for the file, if it was configured in logback.xml. */
  readonly appender: RotatingFileConfig | null;
}

/**
 * A server's audit log. Writes to a separate file if `audit.file` is set, and to the server log otherwise.
 */
export class ServerAuditLog implements AuditLog {
  readonly serverUser = getCurrentUser().name;
  readonly #log: Log;
  readonly #file: AuditFile | null;
  #hasStopped = false;
  #closePromise: Promise<void> | null = null;

  /** Throws ZabraError if the audit file cannot be written. */
  constructor({ file, appender }: AuditConfig, log: Log, options?: AuditFileOptions) {
    this.#log = log;
    const openAuditFile = (path: string): AuditFile =>
      new AuditFile(path, log, { ...toRotationOptions(appender), ...options });
    this.#file = file === null ? null : openWritable("audit.file", file, openAuditFile);
    if (file === null && log.level !== undefined && !["trace", "debug", "info"].includes(log.level))
      log[log.level === "warn" ? "warn" : "error"](
        `audit.enable: log level ${log.level} suppresses audit entries for successful writes; set the ` +
          "level to info or configure audit.file",
      );
  }

  write(line: string, isFailure: boolean): void {
    if (this.#file !== null) this.#file.write(isFailure ? "ERROR" : "INFO", line);
    else this.#log[isFailure ? "error" : "info"]({ logger: auditLoggerName }, line);
  }

  /** Logs a server start or stop (ZKAuditProvider). */
  logServerEvent(operation: "serverStart" | "serverStop", result: "success" | "failure" | "invoked"): void {
    if (this.#hasStopped) return;
    this.#hasStopped = operation === "serverStop";
    this.write(formatAuditLine({ user: this.serverUser, operation, result }), result === "failure");
  }

  close(): Promise<void> {
    return (this.#closePromise ??= this.#file?.close() ?? Promise.resolve());
  }
}

/** Size limits and line format of the audit file. The defaults match ZooKeeper's appender. */
export interface AuditFileOptions extends RotationOptions {
  readonly maxBufferedChars?: number;
}

/**
 * The audit log file, in the format of ZooKeeper's appender. Problems with the file are reported in the
 * server log.
 */
export class AuditFile {
  readonly #file: LogFile;
  readonly #layout: RotationOptions["layout"];

  /** Opens the file, creating missing directories. Throws the system error on failure. */
  constructor(path: string, log: Log, options: AuditFileOptions = {}) {
    this.#layout = options.layout;
    this.#file = new LogFile(path, {
      name: `audit.file ${path}`,
      onError: (text) => log.error(text),
      maxBufferedChars,
      ...options,
    });
  }

  write(level: "INFO" | "ERROR", line: string): void {
    const time = new Date(wallMs());
    if (this.#layout === undefined)
      this.#file.write(`${formatLogbackTime(time)} ${level} o.a.z.a.Slf4jAuditLogger: ${line}\n`);
    else this.#file.write(this.#layout(JSON.stringify({ level, time, logger: auditLoggerName, msg: line })));
  }

  /**
   * Flushes pending lines and closes the file. Lines still unwritten after a timeout are dropped and
   * reported.
   */
  close(): Promise<void> {
    return this.#file.close();
  }
}
