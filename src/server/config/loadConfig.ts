import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ZabraError, type Notice } from "../../util/zabraError.ts";
import { checkDataDirAccess, checkDataDirs } from "./dataDirChecks.ts";
import { resolveDataDirs } from "./dataDirResolution.ts";
import {
  applyZeroConfigDefaults,
  getOverrideEntries,
  getZeroConfigDefaults,
  readExplicitConfig,
  warnIfExposed,
  type ConfigInput,
  type ExplicitConfig,
} from "./defaultsAndOverrides.ts";
import { validateQuorumSettings } from "./ensembleConfig.ts";
import {
  collectOptionSources,
  collectSystemProperties,
  parseHeapLimit,
  warnAboutImageVariables,
  warnAboutJmxVariables,
} from "./jvmOptionsAndEnv.ts";
import { checkJaasUsers } from "./saslAndJaasConfig.ts";
import { checkSecurityValues } from "./securityValues.ts";
import { buildServerConfig, type MemoryLimit, type ServerConfig } from "./serverConfig.ts";
import { readMembership } from "./serverList.ts";
import {
  applyAliasProperties,
  applyEntries,
  ConfigNotices,
  Settings,
  type SourcedValue,
  type SystemProperties,
} from "./settingsStore.ts";
import {
  checkSettingSupport,
  checkUnreadValues,
  reportValueProblems,
  warnAboutImplausibleValues,
  warnAboutIneffectiveValues,
} from "./settingValidation.ts";
import { checkUnknownSettings } from "./unknownSettings.ts";
import { explainMissingSetting } from "./zooCfgParser.ts";

/** A validated server configuration. */
export interface LoadedConfig {
  readonly config: ServerConfig;
  /** Messages for the operator, in the order in which they were generated. */
  readonly notices: readonly Notice[];
  /** The text of all warn-level and error-level notices. */
  readonly warnings: readonly string[];
  /** The source of each setting's value, such as "zoo.cfg line 3" or "default". */
  readonly origins: ReadonlyMap<string, string>;
  /**
   * Raw values of the settings that ZooKeeper parses directly from zoo.cfg rather than from system
   * properties.
   */
  readonly byName: ReadonlyMap<string, SourcedValue>;
  /** System properties by full name, including those that zoo.cfg sets. */
  readonly properties: SystemProperties;
  /** The variables that java.env and zookeeper-env.sh set. May include secrets. */
  readonly fileVariables: Readonly<Record<string, string>>;
}

/**
 * Reads and validates a configuration as ZooKeeper does. Throws {@link ZabraError}.
 *
 * Source: spec/operations.md#configuration-file.
 */
export function loadConfig(input: ConfigInput): LoadedConfig {
  const notices = new ConfigNotices();
  try {
    return loadWithNotices(input, notices);
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    // The message quotes the configuration, and many commands print it to a terminal.
    const safeError = new ZabraError(
      escapeInvisible(error.reason),
      escapeInvisible(error.advice),
      error.details,
    );
    // Attach the earlier warnings, which often explain the cause of the error.
    safeError.notices = notices.getAll();
    throw safeError;
  }
}

function loadWithNotices(input: ConfigInput, notices: ConfigNotices): LoadedConfig {
  const env = input.env ?? {};
  warnAboutJmxVariables(env, notices);
  const { sources: optionSources, optionsFiles } = collectOptionSources(input, notices);
  const properties = collectSystemProperties(optionSources, notices);
  const memoryLimit = parseHeapLimit(optionSources, notices);
  const explicitConfig = readExplicitConfig(input);
  const overrides = getOverrideEntries(input);
  const defaults =
    input.file === undefined && input.args === undefined
      ? getZeroConfigDefaults([...explicitConfig.entries, ...overrides], input.keys === undefined)
      : [];
  const settings = new Settings(properties, notices, env, input.file ?? null);
  applyZeroConfigDefaults(settings, defaults);
  applyAliasProperties(settings);
  applyEntries(settings, [...explicitConfig.entries, ...overrides]);
  for (const warning of explicitConfig.warnings) notices.warn(...warning);
  reportValueProblems(settings, explicitConfig);
  checkUnknownSettings(settings, input);
  optionsFiles.checkApplied(settings);
  if (input.isReadOnly !== true) checkSecurityValues(settings);
  checkSettingSupport(settings);
  // Warn about likely unit mistakes first, because `resolveConfig` may reject such a value with an error that
  // does not mention the unit.
  warnAboutImplausibleValues(settings);
  const config = resolveConfig(settings, input, explicitConfig, memoryLimit);
  checkUnreadValues(settings);
  warnAboutIneffectiveValues(settings);
  warnAboutImageVariables(settings, env, config.ensemble?.sid ?? null);
  if (defaults.length > 0) warnIfExposed(settings);
  return {
    config,
    notices: notices.getAll(),
    warnings: notices
      .getAll()
      .filter(({ level }) => level !== "info")
      .map(({ text }) => text),
    origins: new Map([...settings.getEffectiveValues()].map(([name, { origin }]) => [name, origin])),
    byName: settings.byName,
    properties: settings.properties,
    fileVariables: optionsFiles.variables,
  };
}

function resolveConfig(
  settings: Settings,
  input: ConfigInput,
  explicitConfig: ExplicitConfig,
  memoryLimit: MemoryLimit | null,
): ServerConfig {
  validateQuorumSettings(settings);
  const isMemoryOnly = input.overrides?.memory === true;
  if (!isMemoryOnly) resolveDataDirs(settings, explicitConfig);
  const dataDir = settings.getString("dataDir", isMemoryOnly ? "" : undefined);
  if (dataDir === "" && !isMemoryOnly)
    throw settings.createError(
      "dataDir",
      "must not be empty",
      "specify the directory for snapshots and transaction logs",
    );
  if (dataDir === undefined) {
    const hint = explainMissingSetting("dataDir", settings, explicitConfig.initialConfig);
    throw new ZabraError(
      `${input.file ?? "configuration"}: dataDir is not set`,
      hint ?? "specify the directory for snapshots and transaction logs",
    );
  }
  if (!isMemoryOnly && input.isReadOnly !== true) checkDataDirAccess(settings, dataDir);
  const membership = readMembership(
    settings,
    isMemoryOnly ? null : dataDir,
    input.file ?? null,
    input.memberId,
  );
  const config = buildServerConfig(settings, {
    memoryOnly: isMemoryOnly,
    dataDir,
    membership,
    source: { file: input.file ?? null, initialConfig: explicitConfig.initialConfig },
    memoryLimit,
  });
  if (!isMemoryOnly) checkDataDirs(config, settings, input.isReadOnly);
  checkJaasUsers(settings, config.auth, config.sasl);
  return config;
}
