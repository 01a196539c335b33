import { ZabraError, type Notice } from "../../util/zabraError.ts";
import { checkDataDirAccess, checkDataDirs } from "./dataDirChecks.ts";
import { resolveDataDirs } from "./dataDirResolution.ts";
import {
  getOverrideEntries,
  getZeroConfigDefaults,
  readExplicitConfig,
  type ConfigInput,
  type ExplicitConfig,
} from "./defaultsAndOverrides.ts";
import { collectOptionSources } from "./envFilesAndVariables.ts";
import { warnAboutImageVariables, warnAboutJmxVariables } from "./ignoredEnvVariables.ts";
import { collectSystemProperties } from "./jvmOptions.ts";
import { isLoopback } from "./listenAddress.ts";
import { checkJaasUsers } from "./saslAndJaasConfig.ts";
import { buildServerConfig, type MemoryLimit, type ServerConfig } from "./serverConfig.ts";
import { readMembership } from "./serverList.ts";
import {
  applyAliasProperties,
  applyEntries,
  ConfigNotices,
  describeSetting,
  Settings,
  type ConfigEntry,
  type SourcedValue,
} from "./settingsStore.ts";
import { resolveAlias } from "./settingsTable.ts";
import { checkSettingSupport, checkUnreadValues } from "./settingValidation.ts";
import { warnAboutImplausibleValues, warnAboutIneffectiveValues } from "./suspiciousValues.ts";
import { checkUnknownSettings } from "./unrecognizedSettings.ts";
import { parseHeapLimit } from "./xmxOption.ts";
import { explainMissingSetting } from "./zooCfgReader.ts";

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
  readonly properties: ReadonlyMap<string, SourcedValue>;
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
    // Attach the earlier warnings, which often explain the cause of the error.
    if (error instanceof ZabraError) error.notices = notices.getAll();
    throw error;
  }
}

function loadWithNotices(input: ConfigInput, notices: ConfigNotices): LoadedConfig {
  const env = input.env ?? {};
  warnAboutJmxVariables(env, notices);
  const optionSources = collectOptionSources(input, notices);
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
  };
}

/**
 * Applies the defaults for running without a zoo.cfg. Every other source, including a -D option, overrides
 * them.
 */
function applyZeroConfigDefaults(settings: Settings, defaults: readonly ConfigEntry[]): void {
  const unsetDefaults = defaults.filter(({ key }) => !settings.properties.has(`zookeeper.${key}`));
  applyEntries(settings, unsetDefaults);
}

/**
 * Reports zoo.cfg values that were corrected or are invalid, unless another source overrides the setting. A
 * corrected value produces a warning, and an invalid value aborts startup.
 */
function reportValueProblems(settings: Settings, { entries }: ExplicitConfig): void {
  for (const { key, origin, warning, problem } of entries) {
    if (warning === undefined && problem === undefined) continue;
    // `resolveDataDirs` reports these two settings, because the outcome depends on the directories' contents.
    if (key === "dataDir" || key === "dataLogDir") continue;
    if (settings.find(resolveAlias(key))?.origin !== origin) continue;
    if (problem !== undefined) throw new ZabraError(`${origin}: ${problem[0]}`, problem[1]);
    if (warning !== undefined) settings.notices.warn(`${origin}: ${warning[0]}`, warning[1]);
  }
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
  if (!isMemoryOnly) checkDataDirAccess(settings, dataDir);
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
  if (!isMemoryOnly) checkDataDirs(config, settings);
  checkJaasUsers(settings, config.auth, config.sasl);
  return config;
}

/** Validates the quorum settings. Invalid values abort startup even on a standalone server. */
function validateQuorumSettings(settings: Settings): void {
  if (settings.getInt("electionAlg") !== 3)
    throw settings.createError("electionAlg", "must be 3", "remove the setting");
  const peerType = settings.getString("peerType", "participant").toLowerCase();
  if (peerType !== "participant" && peerType !== "observer") {
    throw settings.createError("peerType", "must be participant or observer");
  }
  const isSaslEnabled = settings.getBoolean("quorum.auth.enableSasl");
  const isServerSaslRequired = settings.getBoolean("quorum.auth.serverRequireSasl");
  const isLearnerSaslRequired = settings.getBoolean("quorum.auth.learnerRequireSasl");
  if (isLearnerSaslRequired && !isSaslEnabled)
    throw settings.createError("quorum.auth.learnerRequireSasl", "requires quorum.auth.enableSasl=true");
  if (isServerSaslRequired && !(isSaslEnabled && isLearnerSaslRequired)) {
    throw settings.createError(
      "quorum.auth.serverRequireSasl",
      "requires quorum.auth.learnerRequireSasl=true and quorum.auth.enableSasl=true",
    );
  }
}

/**
 * Warns if a server without a zoo.cfg accepts remote clients, because its defaults are meant for local use
 * only.
 */
function warnIfExposed(settings: Settings): void {
  const hostSetting = settings.find("clientPortAddress");
  if (hostSetting === undefined || isLoopback(hostSetting.value)) return;
  settings.notices.warn(
    `${describeSetting("clientPortAddress", hostSetting)}: remote clients can connect`,
    "use a zoo.cfg to configure access control",
  );
}
