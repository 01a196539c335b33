import { QuorumConfig, validateWeights } from "../../core/zab/quorum/quorumConfig.ts";
import {
  parseQuorumServer,
  type QuorumServer,
  type ServerAddress,
} from "../../core/zab/quorum/quorumServer.ts";
import { decodeText } from "../../node/textFile.ts";
import { ZabraError } from "../../util/zabraError.ts";
import {
  getProposedConfigPath,
  getStoredBasePath,
  parseFileVersion,
  readOptionalFile,
} from "./dynamicConfigFile.ts";
import { isLoopback } from "./hostNames.ts";
import {
  buildQuorumSaslConfig,
  buildQuorumTlsConfig,
  formatOpenPortsWarning,
  isPeerAuthRequired,
  type QuorumSaslConfig,
  type QuorumTlsConfig,
} from "./quorumSecurityConfig.ts";
import { Settings, type ConfigEntry } from "./settingsStore.ts";
import { readIntAtLeast } from "./storageConfig.ts";

/** Configuration of an ensemble member. */
export interface EnsembleConfig {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  /** Addresses on which this server listens for peers, even if it is not a member yet. */
  readonly addresses: readonly ServerAddress[];
  /** The last proposed configuration, from the `.dynamic.next` file, or null if there is none. */
  readonly lastSeenConfig: QuorumConfig | null;
  readonly reconfigEnabled: boolean;
  /**
   * Returns the addresses that a server will have as a member, if they are known before it joins. Behind a
   * proxy or NAT, the source address of its connections does not lead back to it.
   */
  readonly getExpectedAddresses?: (sid: bigint) => readonly ServerAddress[];
  /** Minimum number of voters in a configuration: 2, or 1 with standaloneEnabled=false. */
  readonly minVoters: number;
  /** Path to zoo.cfg, or null if there is none. Dynamic configurations are stored next to it. */
  readonly configFile: string | null;
  /** Values to write in place of the original values when the server rewrites zoo.cfg, by setting name. */
  readonly rewrittenValues: ReadonlyMap<string, string>;
  /** True if the members are listed in zoo.cfg rather than in a dynamic configuration file. */
  readonly isStatic: boolean;
  /** True for a voting member, false for an observer. */
  readonly isParticipant: boolean;
  /** Time limit for a learner to connect and sync, in ticks. `syncLimit` is also in ticks. */
  readonly initLimit: number;
  readonly syncLimit: number;
  /**
   * How long a learner tries to connect to its leader, in ticks. The delay between attempts is at most
   * `connectDelayMs`.
   */
  readonly connectLimit: number;
  readonly connectDelayMs: number;
  /** Timeout for connecting to an election port. */
  readonly cnxTimeoutMs: number;
  /** Timeout for the first message on a new election connection. */
  readonly handshakeTimeoutMs: number;
  /** Number of attempts to bind the election port, one per second. 0 means no limit. */
  readonly electionPortBindRetry: number;
  readonly tcpKeepAlive: boolean;
  /**
   * True if the election and quorum ports listen on all interfaces rather than only the configured address.
   */
  readonly listenOnAllIps: boolean;
  readonly forceSnapshotSync: boolean;
  /**
   * Maximum number of concurrent learner syncs of each type. Observers that would exceed the limit are
   * rejected.
   */
  readonly maxConcurrentSyncs: { readonly SNAP: number; readonly DIFF: number };
  /** The leader samples ACK latency (`ack_latency`) on every nth zxid. Disabled if 0 or negative. */
  readonly ackLoggingFrequency: number;
  /** Whether every read reflects all previously acknowledged writes, as if it were preceded by a sync. */
  readonly linearizableReads: boolean;
  readonly minNotificationIntervalMs: number;
  readonly maxNotificationIntervalMs: number;
  readonly observerDelayMs: number;
  /**
   * How long an elected leader waits for a quorum while other servers are still LOOKING. A negative value
   * selects the default timeout.
   */
  readonly maxTimeToWaitForEpochMs: number;
  /** The silence after which a quorum replaces its leader, or 0 for `syncLimit`. */
  readonly leaderTimeoutMs: number;
  /** Whether client connections survive an election (`zabra.keepConnections`). */
  readonly keepConnections: boolean;
  /** Maximum delay before an observer reconnects (`observer.reconnectDelayMs`). */
  readonly observerReconnectDelayMs: number;
  /**
   * Port on which followers accept observer connections. Null if observers replicate directly from the
   * leader.
   */
  readonly observerMasterPort: number | null;
  /**
   * True if multiAddress.enabled is set, in which case servers advertise all of their addresses to each
   * other.
   */
  readonly isMultiAddress: boolean;
  /**
   * True if election connections are closed when the peer becomes unreachable. Requires `isMultiAddress`.
   */
  readonly reachabilityCheckEnabled: boolean;
  /** Quorum TLS and SASL settings. Each is null if disabled. */
  readonly tls: QuorumTlsConfig | null;
  readonly sasl: QuorumSaslConfig | null;
  readonly readOnlyModeEnabled: boolean;
  /**
   * Path to the oracle file for a two-voter ensemble, or null if there is none. If the file contains 1, this
   * server can form a quorum on its own.
   */
  readonly oraclePath: string | null;
  /** Whether the leader serves clients. */
  readonly leaderServes: boolean;
}

/** Locations of the files that define the membership. */
export interface MembershipFiles {
  /** Path to zoo.cfg, or null if there is none. */
  readonly configFile: string | null;
  /** Value of the dynamicConfigFile setting, or null if the members are listed in zoo.cfg. */
  readonly dynamicFile: string | null;
  /** Fallback location for files that could not be written next to zoo.cfg. */
  readonly dataDir: string;
}

/**
 * Reads the settings specific to an ensemble member (QuorumPeerConfig.setupQuorumPeerConfig). `entries`
 * contains the server.N, group.N and weight.N lines.
 *
 * @param nonMemberEntry This server's server.N line if it is not in the current membership, otherwise null.
 */
export function buildEnsembleConfig(
  settings: Settings,
  myid: bigint,
  entries: readonly ConfigEntry[],
  files: MembershipFiles,
  nonMemberEntry: ConfigEntry | null = null,
): EnsembleConfig {
  const origin = entries.at(0)?.origin ?? "configuration";
  const version = files.dynamicFile === null ? 0n : (parseFileVersion(files.dynamicFile) ?? 0n);
  const config = parseQuorumConfig(entries).withVersion(version);
  const isMultiAddress = settings.getBoolean("multiAddress.enabled");
  checkAddresses(settings, config, entries, isMultiAddress);
  const tls = buildQuorumTlsConfig(settings);
  const sasl = buildQuorumSaslConfig(settings);
  const localServer =
    config.servers.get(myid) ??
    (nonMemberEntry === null ? undefined : parseQuorumServer(myid, nonMemberEntry.value));
  const localOrigin =
    (entries.find(({ key }) => key === `server.${myid}`) ?? nonMemberEntry)?.origin ?? origin;
  const peerSettings = readPeerSettings(
    settings,
    localOrigin,
    myid,
    localServer,
    isPeerAuthRequired(tls, sasl),
  );
  const initLimit = readTickLimit(settings, "initLimit");
  const syncLimit = readTickLimit(settings, "syncLimit");
  const tickTimeMs = settings.getInt("tickTime");
  const handshakeTimeoutMs = settings.getInt("quorumCnxnTimeoutMs");
  return {
    sid: myid,
    config,
    ...peerSettings,
    lastSeenConfig: readLastSeenConfig(settings, files, version),
    reconfigEnabled: settings.getBoolean("reconfigEnabled"),
    minVoters: settings.getBoolean("standaloneEnabled") ? 2 : 1,
    configFile: files.configFile,
    rewrittenValues: settings.rewrittenValues,
    isStatic: files.dynamicFile === null,
    initLimit,
    syncLimit,
    connectLimit: toPositiveOrNull(settings.getInt("connectToLearnerMasterLimit")) ?? initLimit,
    connectDelayMs: readIntAtLeast(settings, "leaderConnectDelayDuringRetryMs", 0),
    handshakeTimeoutMs: handshakeTimeoutMs > 0 ? handshakeTimeoutMs : tickTimeMs * syncLimit,
    electionPortBindRetry: settings.getInt("electionPortBindRetry"),
    tcpKeepAlive: settings.getBoolean("tcpKeepAlive"),
    cnxTimeoutMs: settings.getInt("cnxTimeout"),
    forceSnapshotSync: settings.getBoolean("forceSnapshotSync"),
    maxConcurrentSyncs: {
      SNAP: readIntAtLeast(settings, "leader.maxConcurrentSnapSyncs", 1),
      DIFF: readIntAtLeast(settings, "leader.maxConcurrentDiffSyncs", 1),
    },
    ackLoggingFrequency: settings.getInt("leader.ackLoggingFrequency"),
    linearizableReads: settings.getBoolean("zabra.linearizableReads"),
    minNotificationIntervalMs: settings.getInt("fastleader.minNotificationInterval"),
    maxNotificationIntervalMs: settings.getInt("fastleader.maxNotificationInterval"),
    tls,
    sasl,
    isMultiAddress,
    reachabilityCheckEnabled: isMultiAddress && settings.getBoolean("multiAddress.reachabilityCheckEnabled"),
    maxTimeToWaitForEpochMs: settings.getInt("leader.maxTimeToWaitForEpoch"),
    leaderTimeoutMs: readLeaderTimeoutMs(settings),
    keepConnections: settings.getBoolean("zabra.keepConnections"),
    observerDelayMs: settings.getLong("observer.election.DelayMs"),
    observerReconnectDelayMs: settings.getLong("observer.reconnectDelayMs"),
    oraclePath: readOraclePath(settings, config, origin),
    readOnlyModeEnabled: settings.getBoolean("readonlymode.enabled"),
    leaderServes: settings.isEnabledUnlessNo("leaderServes"),
  };
}

/** A shorter timeout would cause constant elections, and is probably meant as seconds or ticks. */
const minLeaderTimeoutMs = 100;
/** Without the grace period, the lease of a 10 s session would not outlast a longer timeout. */
const leaderTimeoutWithoutGraceMs = 1800;

function readLeaderTimeoutMs(settings: Settings): number {
  const name = "zabra.leaderTimeoutMs";
  // An election ends all local sessions, which would survive a pause of the leader.
  if (settings.find(name) === undefined && settings.getBoolean("localSessionsEnabled")) return 0;
  if (settings.find(name) === undefined && !settings.getBoolean("zabra.protectSessions")) {
    settings.recordEffective(name, String(leaderTimeoutWithoutGraceMs));
    return leaderTimeoutWithoutGraceMs;
  }
  const timeoutMs = settings.getInt(name);
  if (timeoutMs === 0 || timeoutMs >= minLeaderTimeoutMs) return timeoutMs;
  return settings.replaceInvalidValue(name, 0, `must be 0, or at least ${minLeaderTimeoutMs} milliseconds`);
}

/**
 * Reads this server's peer addresses and whether it votes. Its server.N line takes precedence over other
 * settings.
 */
function readPeerSettings(
  settings: Settings,
  origin: string,
  myid: bigint,
  localServer: QuorumServer | undefined,
  isAuthRequired: boolean,
): Pick<EnsembleConfig, "addresses" | "isParticipant" | "listenOnAllIps" | "observerMasterPort"> {
  const { addresses = [], isParticipant } = localServer ?? {};
  const isVoter = settings.getString("peerType").toLowerCase() !== "observer";
  if (isParticipant === !isVoter) {
    const peerType = isParticipant ? "participant" : "observer";
    settings.notices.warn(
      `${origin}: peerType conflicts with server.${myid}; using ${peerType}, as specified in server.${myid}`,
    );
  }
  const observerMasterPort = toPositiveOrNull(settings.getInt("observerMasterPort"));
  const listenOnAllIps = settings.getBoolean("quorumListenOnAllIPs");
  const exposedAddress = addresses.find(({ host }) => listenOnAllIps || !isLoopback(host));
  if (exposedAddress !== undefined && !isAuthRequired)
    settings.notices.warn(
      `${origin}: ${formatOpenPortsWarning(myid, exposedAddress, observerMasterPort)}`,
      "",
      "OPEN_PEER_PORTS",
    );
  return { addresses, isParticipant: isParticipant ?? isVoter, listenOnAllIps, observerMasterPort };
}

/**
 * Rejects a server with multiple addresses unless multiAddress.enabled is set. Warns if two servers share an
 * address, typically a copy-and-paste error, because only one of them could join the ensemble.
 */
function checkAddresses(
  settings: Settings,
  { servers }: QuorumConfig,
  entries: readonly ConfigEntry[],
  isMultiAddress: boolean,
): void {
  const multiAddressServer = [...servers.values()].find(({ addresses }) => addresses.length > 1);
  if (multiAddressServer !== undefined && !isMultiAddress)
    throw new ZabraError(
      `${entries.at(0)?.origin ?? "configuration"}: server.${multiAddressServer.sid} has multiple addresses, which ` +
        "requires multiAddress.enabled=true on all servers",
      "",
      { code: "MEMBERS" },
    );
  const sidByEndpoint = new Map<string, bigint>();
  for (const { sid, addresses } of servers.values()) {
    const endpoints = addresses.flatMap(({ host, quorumPort, electionPort }) =>
      [quorumPort, electionPort].map((port) => `${host}:${port}`),
    );
    const duplicateEndpoint = endpoints.find((endpoint) => sidByEndpoint.has(endpoint));
    if (duplicateEndpoint !== undefined)
      settings.notices.warn(
        `${entries.find(({ key }) => key === `server.${sid}`)?.origin ?? "configuration"}: ` +
          `server.${sid} uses the same address (${duplicateEndpoint}) as server.${sidByEndpoint.get(duplicateEndpoint)}`,
        `correct the address of server ${sid}`,
      );
    for (const endpoint of endpoints) sidByEndpoint.set(endpoint, sid);
  }
}

/**
 * Reads the last proposed configuration. As in ZooKeeper, it is used only with a dynamic configuration file.
 * Invalid contents are ignored with a warning. An unreadable file aborts startup, because a pending
 * reconfiguration requires a quorum of both the old and new configurations.
 */
function readLastSeenConfig(
  settings: Settings,
  { configFile, dynamicFile, dataDir }: MembershipFiles,
  version: bigint,
): QuorumConfig | null {
  if (configFile === null || dynamicFile === null) return null;
  const configDirCopy = readProposedConfig(settings, getProposedConfigPath(configFile));
  const dataDirCopy = readProposedConfig(
    settings,
    getProposedConfigPath(getStoredBasePath(configFile, dataDir)),
  );
  return dataDirCopy !== null && dataDirCopy.version > (configDirCopy?.version ?? version)
    ? dataDirCopy
    : configDirCopy;
}

function readProposedConfig(settings: Settings, file: string): QuorumConfig | null {
  const bytes = readOptionalFile(file);
  if (bytes === null) return null;
  try {
    return QuorumConfig.fromText(decodeText(bytes));
  } catch (error) {
    settings.notices.warn(`ignoring ${file}: ${String(error)}`);
    return null;
  }
}

function parseQuorumConfig(entries: readonly ConfigEntry[]): QuorumConfig {
  try {
    return validateWeights(QuorumConfig.fromEntries(entries.map(({ key, value }) => [key, value])));
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const invalidEntry = entries.findLast(({ key }) => key === error.key) ?? entries[0];
    throw error.withPrefix(`${invalidEntry.origin}: `);
  }
}

/**
 * Reads the oracle file path. Throws if groups or weights are also set, and warns unless there are exactly
 * two voters. ZooKeeper silently lets the oracle override groups and weights, and ignores the oracle if there
 * are more than two voters.
 */
function readOraclePath(settings: Settings, config: QuorumConfig, origin: string): string | null {
  const path = settings.getString("oraclePath");
  if (path === "") return null;
  if (config.hierarchy !== null)
    throw settings.createError(
      "oraclePath",
      "cannot be combined with group.N and weight.N",
      "remove either oraclePath or the groups and weights",
    );
  if (config.votingMembers.size !== 2)
    settings.notices.warn(
      `${origin}: oraclePath has no effect with ${config.votingMembers.size} voters because the oracle ` +
        "requires exactly two",
    );
  return path;
}

function toPositiveOrNull(value: number): number | null {
  return value > 0 ? value : null;
}

function readTickLimit(settings: Settings, name: "initLimit" | "syncLimit"): number {
  const ticks = settings.getInt(name, 0);
  if (ticks > 0) return ticks;
  throw settings.find(name) === undefined
    ? settings.createError(
        name,
        "is not set",
        "an ensemble requires this setting (typical values, in ticks: initLimit=10, syncLimit=5)",
      )
    : settings.createError(name, "must be a positive number of ticks");
}

/** Validates the quorum settings. Invalid values abort startup even on a standalone server. */
export function validateQuorumSettings(settings: Settings): void {
  if (settings.getInt("electionAlg") !== 3)
    throw settings.createError("electionAlg", "must be 3", "remove the setting");
  const peerType = settings.getString("peerType").toLowerCase();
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
