import type { AuditConfig } from "../log/auditLog.ts";
import type { LogLevel } from "../log/levels.ts";
import { LOG_FORMATS, parseLogFormat, type LogFormat } from "../log/lineFormat.ts";
import type { RotatingFileConfig } from "../log/rotatingFile.ts";
import { describeSetting, type Settings } from "./settingsStore.ts";

/** Logging configuration for the CLI. An embedded server uses the logger passed to it. */
export interface LogConfig {
  /** The log format, or null for the default (a compact format on a terminal, JSON lines otherwise). */
  readonly format: LogFormat | null;
  /** The log file, or null to log to standard output. */
  readonly file: RotatingFileConfig | null;
  /** The log level from logback.xml, or null if the log file is not configured by logback.xml. */
  readonly level: LogLevel | null;
  /** The lowest level that also goes to standard output, if logback.xml has a console and a file appender. */
  readonly consoleLevel?: LogLevel;
}

/**
 * Reads the `log.*` and `audit.*` settings. The CLI applies logback.xml on top of them
 * (src/cli/config/logbackXml.ts).
 */
export function buildLogConfig(settings: Settings): { readonly log: LogConfig; readonly audit: AuditConfig } {
  const logFile = settings.getNonEmptyString("log.file");
  const isAuditEnabled = settings.getBoolean("audit.enable");
  const auditFile = settings.getNonEmptyString("audit.file") ?? null;
  return {
    log: {
      format: readLogFormat(settings),
      file: logFile === undefined ? null : createDefaultFileConfig(logFile),
      level: null,
    },
    audit: { enabled: isAuditEnabled, file: auditFile, appender: null },
  };
}

function readLogFormat(settings: Settings): LogFormat | null {
  const text = settings.getNonEmptyString("log.format");
  if (text === undefined) return null;
  const format = parseLogFormat(text);
  if (format === undefined)
    throw settings.createError("log.format", "invalid log format", `use one of ${LOG_FORMATS.join(", ")}`);
  return format;
}

function createDefaultFileConfig(path: string): RotatingFileConfig {
  return { path, pattern: null, maxFileBytes: null, maxRotatedFiles: null, rotatedPattern: null };
}

const SUPPORTED_AUDIT_CLASSES = ["Slf4jAuditLogger", "org.apache.zookeeper.audit.Slf4jAuditLogger"];

export function checkAuditSettings(settings: Settings): void {
  const isEnabled = settings.find("audit.enable")?.value.toLowerCase() === "true";
  const fileSetting = settings.find("audit.file");
  if (!isEnabled && fileSetting !== undefined && fileSetting.value !== "")
    settings.notices.warn(
      `${describeSetting("audit.file", fileSetting)} has no effect without audit.enable=true`,
    );
  if (!isEnabled) return;
  const className = settings.find("audit.impl.class")?.value;
  if (className !== undefined && !SUPPORTED_AUDIT_CLASSES.includes(className)) {
    throw settings.createError("audit.impl.class", "Zabra cannot load Java classes", "remove the setting");
  }
}
