import { ZabraError, type Notice } from "../../core/zabraError.ts";
import { buildServerConfig, type MemoryLimit, type ServerConfig } from "./serverConfig.ts";
import { writtenEntries, overrideEntries, type ConfigInput, type Written } from "./startArguments.ts";
import { applyAliasProperties, applyEntries, type ConfigEntry } from "./applyKeys.ts";
import { warnUnlikelyNumbers } from "./unlikelyNumbers.ts";
import { checkUnknownNames } from "./unknownKeys.ts";
import { checkDataFolders, checkReach } from "./dataFolders.ts";
import { workingName } from "./findKey.ts";
import { checkJaasUsers } from "./jaasFile.ts";
import { javaHeapLimit, collectSystemProperties, warnJmxVariables } from "./jvmOptions.ts";
import { checkKeyClasses, checkUnreadValues, warnIdleValues } from "./checkKeys.ts";
import { missingKey } from "./missingKey.ts";
import { settleFolders } from "./misreadFolders.ts";
import { readMembership } from "./membership.ts";
import { ConfigNotices } from "./configNotices.ts";
import { describe, Settings, type OriginatedValue } from "./typedValues.ts";
import { warnImageVariables } from "./dockerVariables.ts";
import { optionPlaces } from "./jvmOptionPlaces.ts";
import { friendlyDefaults } from "./defaultsWithoutFile.ts";
import { isLoopback } from "./listenAddress.ts";

/** A validated server configuration. */
export interface LoadedConfig {
  readonly config: ServerConfig;
  /** Messages for the operator, in the order in which they were generated. */
  readonly notices: readonly Notice[];
  /** The text of all warn-level and error-level notices. */
  readonly warnings: readonly string[];
  /** The source of each setting's value, such as "zoo.cfg line 3" or "default". */
  readonly origins: ReadonlyMap<string, string>;
  /** Raw values of the settings that are read by name rather than as system properties. */
  readonly byName: ReadonlyMap<string, OriginatedValue>;
  /** System properties by full name, including those that zoo.cfg sets. */
  readonly properties: ReadonlyMap<string, OriginatedValue>;
}

/**
 * Reads and validates a configuration as ZooKeeper does. Throws {@link ZabraError}.
 *
 * Source: spec/operations.md#configuration-file.
 */
export function loadConfig(input: ConfigInput): LoadedConfig {
  const notices = new ConfigNotices();
  try {
    return load(input, notices);
  } catch (error) {
    // Earlier warnings often explain the cause of the error.
    if (error instanceof ZabraError) error.notices = notices.all();
    throw error;
  }
}

function load(input: ConfigInput, notices: ConfigNotices): LoadedConfig {
  const env = input.env ?? {};
  warnJmxVariables(env, notices);
  const places = optionPlaces(input, notices);
  const properties = collectSystemProperties(places, notices);
  const memoryLimit = javaHeapLimit(places, notices);
  const written = writtenEntries(input);
  const overrides = overrideEntries(input);
  const friendly =
    input.file === undefined && input.args === undefined
      ? friendlyDefaults([...written.entries, ...overrides], input.keys === undefined)
      : [];
  const settings = new Settings(properties, notices, env, input.file ?? null);
  applyFriendly(settings, friendly);
  applyAliasProperties(settings);
  applyEntries(settings, [...written.entries, ...overrides]);
  for (const warning of written.warnings) notices.warn(...warning);
  judgeValues(settings, written);
  checkUnknownNames(settings, input);
  checkKeyClasses(settings);
  // Warn first, because some implausible values make startup fail with an error that does not mention the
  // unit.
  warnUnlikelyNumbers(settings);
  const config = resolve(settings, input, written, memoryLimit);
  checkUnreadValues(settings);
  warnIdleValues(settings);
  warnImageVariables(settings, env, config.ensemble?.sid ?? null);
  if (friendly.length > 0) warnOpenServer(settings);
  return {
    config,
    notices: notices.all(),
    warnings: notices
      .all()
      .filter(({ level }) => level !== "info")
      .map(({ text }) => text),
    origins: new Map([...settings.effective()].map(([name, { origin }]) => [name, origin])),
    byName: settings.byName,
    properties: settings.properties,
  };
}

/**
 * Applies the defaults for running without a zoo.cfg. They have the lowest precedence, below even a -D option
 * for the same property.
 */
function applyFriendly(settings: Settings, friendly: readonly ConfigEntry[]): void {
  const unset = friendly.filter(({ key }) => !settings.properties.has(`zookeeper.${key}`));
  applyEntries(settings, unset);
}

/**
 * Reports zoo.cfg values that were corrected or are invalid, unless another source overrides the setting. A
 * corrected value produces a warning, and an invalid value aborts startup.
 */
function judgeValues(settings: Settings, { entries }: Written): void {
  for (const { key, origin, remark, problem } of entries) {
    if (remark === undefined && problem === undefined) continue;
    // `settleFolders` handles these two settings based on the directories' contents.
    if (key === "dataDir" || key === "dataLogDir") continue;
    if (settings.find(workingName(key))?.origin !== origin) continue;
    if (problem !== undefined) throw new ZabraError(`${origin}: ${problem[0]}`, problem[1]);
    if (remark !== undefined) settings.notices.warn(`${origin}: ${remark[0]}`, remark[1]);
  }
}

function resolve(
  settings: Settings,
  input: ConfigInput,
  written: Written,
  memoryLimit: MemoryLimit | null,
): ServerConfig {
  checkFixedKeys(settings);
  const memoryOnly = input.overrides?.memory === true;
  if (!memoryOnly) settleFolders(settings, written);
  const dataDir = settings.text("dataDir", memoryOnly ? "" : undefined);
  if (dataDir === "" && !memoryOnly)
    throw settings.refusal("dataDir", "is empty", "write the folder for snapshots and logs");
  if (dataDir === undefined) {
    const cause = missingKey("dataDir", settings, written.initialConfig);
    throw new ZabraError(
      `${input.file ?? "configuration"}: dataDir is not set`,
      cause ?? "name the folder for snapshots and logs",
    );
  }
  if (!memoryOnly) checkReach(settings, dataDir);
  const membership = readMembership(settings, memoryOnly ? null : dataDir, input.file ?? null, input.member);
  const config = buildServerConfig(settings, {
    memoryOnly,
    dataDir,
    membership,
    source: { file: input.file ?? null, initialConfig: written.initialConfig },
    memoryLimit,
  });
  if (!memoryOnly) checkDataFolders(config, settings);
  checkJaasUsers(settings, config.auth, config.sasl);
  return config;
}

/** Validates settings that a standalone server does not use but that can still abort startup. */
function checkFixedKeys(settings: Settings): void {
  if (settings.int("electionAlg") !== 3)
    throw settings.refusal("electionAlg", "only 3 exists", "remove the key");
  const peerType = settings.text("peerType", "participant").toLowerCase();
  if (peerType !== "participant" && peerType !== "observer") {
    throw settings.refusal("peerType", "must be participant or observer");
  }
  const enabled = settings.boolean("quorum.auth.enableSasl");
  const server = settings.boolean("quorum.auth.serverRequireSasl");
  const learner = settings.boolean("quorum.auth.learnerRequireSasl");
  if (learner && !enabled)
    throw settings.refusal("quorum.auth.learnerRequireSasl", "needs quorum.auth.enableSasl=true");
  if (server && !(enabled && learner)) {
    throw settings.refusal(
      "quorum.auth.serverRequireSasl",
      "needs quorum.auth.learnerRequireSasl=true and enableSasl",
    );
  }
}

/**
 * Warns if remote clients can connect. The defaults without a zoo.cfg are meant for local use, so an exposed
 * server should have a zoo.cfg.
 */
function warnOpenServer(settings: Settings): void {
  const host = settings.find("clientPortAddress");
  if (host === undefined || isLoopback(host.value)) return;
  settings.notices.warn(
    `${describe("clientPortAddress", host)}: other machines can connect`,
    "a zoo.cfg says what they may do",
  );
}
