import type { LoadedConfig } from "../../server/config/loadConfig.ts";
import { parseLogLevel, type LogLevel } from "../../server/log/levels.ts";
import { parseLogFormat, type LogFormat } from "../../server/log/lineFormat.ts";
import { ZabraError } from "../../util/zabraError.ts";

/**
 * Returns the log level from the command-line option, the zookeeper.log.level property or LOG_LEVEL, in that
 * order of precedence. Defaults to the level in logback.xml if its log file is used, and to info otherwise.
 * An invalid level aborts startup.
 */
export function resolveLogLevel(
  optionValue: string | undefined,
  { config, properties }: LoadedConfig,
): LogLevel {
  const levelSources: readonly (readonly [string, string | undefined])[] = [
    ["--log-level", optionValue],
    ["zookeeper.log.level", properties.get("zookeeper.log.level")?.value],
    ["LOG_LEVEL", process.env["LOG_LEVEL"]],
  ];
  for (const [sourceName, text] of levelSources) {
    if (text === undefined || text === "") continue;
    const level = parseLogLevel(text);
    if (level !== undefined) return level;
    throw new ZabraError(
      `${sourceName}: invalid log level ${text}`,
      "use trace, debug, info, warn, error, fatal or silent",
    );
  }
  return config.log.level ?? "info";
}

/**
 * Returns the log format from the command-line option, the log.format setting or ZABRA_LOG_FORMAT, in that
 * order of precedence. Returns null for the default format.
 */
export function resolveLogFormat(
  optionValue: string | undefined,
  { config }: LoadedConfig,
): LogFormat | null {
  for (const [sourceName, text] of [
    ["--log-format", optionValue],
    ["ZABRA_LOG_FORMAT", config.log.format === null ? process.env["ZABRA_LOG_FORMAT"] : undefined],
  ] as const) {
    if (text === undefined || text === "") continue;
    const format = parseLogFormat(text);
    if (format !== undefined) return format;
    throw new ZabraError(`${sourceName}: invalid log format ${text}`, "use json, text or apache");
  }
  return config.log.format;
}
