import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { readTextFile } from "../../node/textFile.ts";
import type { Environment } from "../../server/config/envFilesAndVariables.ts";
import type { LoadedConfig } from "../../server/config/loadConfig.ts";
import {
  parseLogbackConfig,
  stripFileScheme,
  type LogbackConfig,
  type LogbackTarget,
  type VariableLookup,
} from "../../server/config/logbackXml.ts";
import { standardJvmProperties } from "../../server/config/propertiesFileParser.ts";
import { ConfigNotices, type Settings } from "../../server/config/settingsStore.ts";
import { apacheLogPattern, createPatternLayout } from "../../server/log/logbackPattern.ts";
import type { RotatingFileConfig } from "../../server/log/rotatingFile.ts";
import { findWriteProblem } from "../../server/log/writePermissionCheck.ts";
import { ZabraError } from "../../util/zabraError.ts";

interface LogbackContext {
  /** Path to zoo.cfg. */
  readonly file: string | null;
  readonly properties: LoadedConfig["properties"];
  readonly environment: Environment;
  readonly notices: ConfigNotices;
}

/**
 * Applies the server log and audit log destinations from ZooKeeper's logback.xml, unless `log.file` and
 * `audit.file` are set. Only the CLI does this, so an embedded server does not load the parser.
 * DIFFERS: The rest of logback.xml, such as the format for standard output, is ignored.
 */
export function applyLogback(loadedConfig: LoadedConfig, environment: Environment): LoadedConfig {
  const { config, properties } = loadedConfig;
  const notices = new ConfigNotices();
  const context = { file: config.source.file, properties, environment, notices };
  const path = findLogbackFile(context);
  const logbackConfig = path === null ? null : loadLogbackFile(context, path);
  const resolveLogFile = (
    key: "log.file" | "audit.file",
    target?: LogbackTarget,
  ): RotatingFileConfig | null => {
    if (logbackConfig === null || target === undefined) return null;
    for (const warning of [...logbackConfig.warnings, ...target.warnings])
      notices.warn(`${path}: ${warning}`);
    return validateLogFile(context, key, target.file, path);
  };
  let { log, audit } = config;
  const logFile = log.file === null ? resolveLogFile("log.file", logbackConfig?.log) : null;
  if (logFile !== null) log = { ...log, file: logFile, level: logbackConfig?.log.level ?? null };
  const appender =
    audit.enabled && audit.file === null ? resolveLogFile("audit.file", logbackConfig?.audit) : null;
  if (appender !== null) audit = { ...audit, file: appender.path, appender };
  const ignoredConfigPath =
    path === null
      ? findFileInConfigDir(context, "log4j.properties")
      : logbackConfig?.log.file === null
        ? path
        : undefined;
  if (ignoredConfigPath !== undefined && log.file === null)
    notices.info(
      `${ignoredConfigPath} is ignored; set log.format=apache to use ZooKeeper's log format, and ` +
        "log.file=<path> to write to a rotating log file",
    );
  const warnings = notices.getAll().filter(({ level }) => level !== "info");
  return {
    ...loadedConfig,
    config: { ...config, log, audit },
    notices: [...loadedConfig.notices, ...notices.getAll()],
    warnings: [...loadedConfig.warnings, ...warnings.map(String)],
  };
}

/** Returns true if logback.xml or any file that it includes references the property. */
export function isUsedByLogback({ file, properties, environment }: Settings, property: string): boolean {
  // Discard the notices, because applyLogback() already reports problems with these files.
  const context = { file, properties, environment, notices: new ConfigNotices() };
  const path = findLogbackFile(context);
  const fileContents: string[] = [];
  if (path !== null) loadLogbackFile(context, path, fileContents);
  return fileContents.some((text) => text.includes(`\${${property}}`) || text.includes(`\${${property}:-`));
}

/**
 * Returns the path of the configuration file that logback would read, or null if there is none. ZooKeeper's
 * scripts look for it in the directory that contains zoo.cfg.
 */
function findLogbackFile(context: LogbackContext): string | null {
  const propertyValue = context.properties.get("logback.configurationFile")?.value;
  const configuredPath = propertyValue === undefined ? undefined : stripFileScheme(propertyValue);
  if (configuredPath !== undefined && existsSync(configuredPath)) return configuredPath;
  // A bare file name may refer to a file next to zoo.cfg, because ZooKeeper's scripts put that directory on
  // the classpath.
  const fallbackPath =
    findFileInConfigDir(
      context,
      configuredPath !== undefined && configuredPath === basename(configuredPath)
        ? configuredPath
        : "logback.xml",
    ) ?? null;
  if (configuredPath !== undefined && (fallbackPath === null || basename(fallbackPath) !== configuredPath))
    context.notices.warn(
      `logback.configurationFile=${configuredPath}: no such file`,
      fallbackPath === null ? "continuing without a logback configuration" : `using ${fallbackPath} instead`,
    );
  return fallbackPath;
}

/** Finds a file in ZooKeeper's configuration directory. */
function findFileInConfigDir({ environment, file }: LogbackContext, name: string): string | undefined {
  const dirs = [file === null ? "" : dirname(file), environment["ZOOCFGDIR"] ?? ""];
  return dirs.flatMap((dir) => (dir === "" ? [] : join(dir, name))).find((path) => existsSync(path));
}

/** Parses a logback.xml file. Appends the contents of every file read to `fileContents`. */
function loadLogbackFile(
  { properties, environment, notices }: LogbackContext,
  path: string,
  fileContents: string[] = [],
): LogbackConfig | null {
  // ZooKeeper's scripts set these properties from environment variables.
  const scriptProperties: Readonly<Record<string, string | undefined>> = {
    "zookeeper.log.dir": environment["ZOO_LOG_DIR"],
    "zookeeper.log.file": environment["ZOO_LOG_FILE"],
  };
  const lookup: VariableLookup = (name) =>
    properties.get(name)?.value ??
    scriptProperties[name] ??
    standardJvmProperties.get(name)?.() ??
    environment[name];
  try {
    const xml = readTextFile(path);
    fileContents.push(xml);
    return parseLogbackConfig(xml, {
      lookup,
      hostName: hostname(),
      now: new Date(),
      readFile: (includePath) => {
        const text = tryReadTextFile(resolve(dirname(path), includePath)) ?? tryReadTextFile(includePath);
        if (text !== null) fileContents.push(text);
        return text;
      },
    });
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    notices.warn(`${path} is ignored: ${error.message}; set log.file=<path> to write to a rotating log file`);
    return null;
  }
}

function tryReadTextFile(path: string): string | null {
  try {
    return readTextFile(path);
  } catch (error) {
    if (error instanceof ZabraError) return null;
    throw error;
  }
}

/**
 * Validates a log file destination from logback.xml. Returns its settings and adds a notice if it is usable.
 * Otherwise, returns null and adds a warning: as in ZooKeeper, an unusable log file never prevents startup.
 */
function validateLogFile(
  { notices }: LogbackContext,
  key: "log.file" | "audit.file",
  fileConfig: RotatingFileConfig | string | null,
  source: string | null,
): RotatingFileConfig | null {
  if (fileConfig === null) return null;
  const writeProblem = typeof fileConfig === "string" ? fileConfig : findWriteProblem(fileConfig.path);
  const logName = key === "log.file" ? "log" : "audit log";
  if (typeof fileConfig === "string" || writeProblem !== null) {
    const reasonPrefix = typeof fileConfig === "string" ? "" : `cannot write ${fileConfig.path}: `;
    notices.warn(
      `${source}: not writing the ${logName} to a file: ${reasonPrefix}${writeProblem}; set ${key}=<path> to ` +
        "specify a file",
    );
    return null;
  }
  notices.info(
    `writing the ${logName} to ${resolve(fileConfig.path)}, as configured in ${source}; set ${key}=<path> to ` +
      "override",
  );
  if (fileConfig.pattern === null || createPatternLayout(fileConfig.pattern) !== null) return fileConfig;
  notices.warn(
    `${source}: unsupported pattern ${fileConfig.pattern}`,
    "using ZooKeeper's default pattern instead",
  );
  return { ...fileConfig, pattern: key === "log.file" ? apacheLogPattern : null };
}
