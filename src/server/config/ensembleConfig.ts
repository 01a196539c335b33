import { QuorumConfig, checkWeights } from "../../core/quorum/quorumConfig.ts";
import { parseQuorumServer, type QuorumServer, type ServerAddress } from "../../core/quorum/quorumServer.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { decodeText } from "../../node/textFile.ts";
import { atLeast } from "./diskConfig.ts";
import {
  buildQuorumSasl,
  buildQuorumTls,
  openPortsText,
  requiresLogin,
  type QuorumTlsConfig,
  type QuorumSaslConfig,
} from "./quorumSecurityConfig.ts";
import type { ConfigEntry } from "./applyKeys.ts";
import { readMemberFile } from "./optionalFile.ts";
import { nextFileOf, versionOfFile } from "./dynamicFileNames.ts";
import { keptBase } from "./membersInDataDir.ts";
import { isLoopback } from "./listenAddress.ts";
import type { Settings } from "./typedValues.ts";

/** Configuration of an ensemble member. */
export interface EnsembleConfig {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  /** Addresses on which this server listens for peers, even if it is not a member yet. */
  readonly addresses: readonly ServerAddress[];
  /** The last proposed configuration, from the `.dynamic.next` file, or null if there is none. */
  readonly lastSeenConfig: QuorumConfig | null;
  readonly reconfigEnabled: boolean;
  /** Minimum number of voters in a configuration: 2, or 1 with standaloneEnabled=false. */
  readonly votersMin: number;
  /** Path to zoo.cfg, or null if there is none. Dynamic configurations are stored next to it. */
  readonly configFile: string | null;
  /** Replacement values, by key, for the server to use when it rewrites zoo.cfg. */
  readonly rewritten: ReadonlyMap<string, string>;
  /** True if the members are listed in zoo.cfg rather than in a dynamic configuration file. */
  readonly isStatic: boolean;
  /** False for an observer. */
  readonly isParticipant: boolean;
  /** `initLimit` and `syncLimit` are both in ticks. */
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
  readonly openingMsMax: number;
  /** Number of attempts to bind the election port, one per second. 0 means no limit. */
  readonly electionPortBindRetry: number;
  readonly tcpKeepAlive: boolean;
  /**
   * True if the election and quorum ports listen on all interfaces rather than only the configured address.
   */
  readonly listenOnAllIps: boolean;
  readonly forceSnapshotSync: boolean;
  /** Maximum number of concurrent learner syncs of each type. Observers are rejected beyond this limit. */
  readonly concurrentSyncsMax: { readonly SNAP: number; readonly DIFF: number };
  /** The leader samples ACK latency (`ack_latency`) on every nth zxid. Disabled if 0 or negative. */
  readonly ackLoggingFrequency: number;
  /** Whether every read reflects all previously acknowledged writes, as if it were preceded by a sync. */
  readonly linearizableReads: boolean;
  readonly notificationIntervalMsMin: number;
  readonly notificationIntervalMsMax: number;
  readonly observerDelayMs: number;
  /**
   * How long an elected leader waits for a quorum while other servers are still LOOKING. Negative means
   * unset.
   */
  readonly maxTimeToWaitForEpochMs: number;
  /** Maximum delay before an observer connects. */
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
  readonly hasManyAddresses: boolean;
  /**
   * True if election connections are closed when the peer becomes unreachable. Requires `hasManyAddresses`.
   */
  readonly checksReach: boolean;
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
 * @param outside This server's own line if it is not in `entries`. Null if the server is a member.
 */
export function buildEnsemble(
  settings: Settings,
  myid: bigint,
  entries: readonly ConfigEntry[],
  files: MembershipFiles,
  outside: ConfigEntry | null = null,
): EnsembleConfig {
  const origin = entries.at(0)?.origin ?? "configuration";
  const version = files.dynamicFile === null ? 0n : (versionOfFile(files.dynamicFile) ?? 0n);
  const config = readConfig(entries).withVersion(version);
  const hasManyAddresses = settings.boolean("multiAddress.enabled");
  checkAddresses(settings, config, entries, hasManyAddresses);
  const tls = buildQuorumTls(settings);
  const sasl = buildQuorumSasl(settings);
  const own =
    config.servers.get(myid) ?? (outside === null ? undefined : parseQuorumServer(myid, outside.value));
  const place = readOwnPlace(settings, origin, myid, own, requiresLogin(tls, sasl));
  const initLimit = limitOf(settings, "initLimit");
  const syncLimit = limitOf(settings, "syncLimit");
  const tickTimeMs = settings.int("tickTime");
  const openingMs = settings.int("quorumCnxnTimeoutMs");
  return {
    sid: myid,
    config,
    ...place,
    lastSeenConfig: readLastSeen(settings, files, version),
    reconfigEnabled: settings.boolean("reconfigEnabled"),
    votersMin: settings.boolean("standaloneEnabled") ? 2 : 1,
    configFile: files.configFile,
    rewritten: settings.rewritten,
    isStatic: files.dynamicFile === null,
    initLimit,
    syncLimit,
    connectLimit: positiveOf(settings.int("connectToLearnerMasterLimit")) ?? initLimit,
    connectDelayMs: atLeast(settings, "leaderConnectDelayDuringRetryMs", 100, 0),
    openingMsMax: openingMs > 0 ? openingMs : tickTimeMs * syncLimit,
    electionPortBindRetry: settings.int("electionPortBindRetry"),
    tcpKeepAlive: settings.boolean("tcpKeepAlive"),
    cnxTimeoutMs: settings.int("cnxTimeout"),
    forceSnapshotSync: settings.boolean("forceSnapshotSync"),
    concurrentSyncsMax: {
      SNAP: atLeast(settings, "leader.maxConcurrentSnapSyncs", 10, 1),
      DIFF: atLeast(settings, "leader.maxConcurrentDiffSyncs", 100, 1),
    },
    ackLoggingFrequency: settings.int("leader.ackLoggingFrequency"),
    linearizableReads: settings.boolean("zabra.linearizableReads"),
    notificationIntervalMsMin: settings.int("fastleader.minNotificationInterval"),
    notificationIntervalMsMax: settings.int("fastleader.maxNotificationInterval"),
    tls,
    sasl,
    hasManyAddresses,
    checksReach: hasManyAddresses && settings.boolean("multiAddress.reachabilityCheckEnabled"),
    maxTimeToWaitForEpochMs: settings.int("leader.maxTimeToWaitForEpoch"),
    observerDelayMs: settings.long("observer.election.DelayMs"),
    observerReconnectDelayMs: settings.long("observer.reconnectDelayMs"),
    oraclePath: oraclePathOf(settings, config, origin),
    readOnlyModeEnabled: settings.boolean("readonlymode.enabled"),
    leaderServes: settings.notNo("leaderServes"),
  };
}

/**
 * Reads this server's peer addresses and whether it votes. Its server.N line takes precedence over other
 * settings.
 */
function readOwnPlace(
  settings: Settings,
  origin: string,
  myid: bigint,
  own: QuorumServer | undefined,
  isGuarded: boolean,
): Pick<EnsembleConfig, "addresses" | "isParticipant" | "listenOnAllIps" | "observerMasterPort"> {
  const { addresses = [], isParticipant } = own ?? {};
  const isVoter = settings.text("peerType", "participant").toLowerCase() !== "observer";
  if (isParticipant === !isVoter) {
    const type = isParticipant ? "participant" : "observer";
    settings.notices.warn(`${origin}: peerType contradicts the line server.${myid}, which counts: ${type}`);
  }
  const observerMasterPort = positiveOf(settings.int("observerMasterPort"));
  const listenOnAllIps = settings.boolean("quorumListenOnAllIPs");
  const ports = addresses.find(({ host }) => listenOnAllIps || !isLoopback(host));
  if (ports !== undefined && !isGuarded)
    settings.notices.warn(`${origin}: ${openPortsText(myid, ports, observerMasterPort)}`);
  return { addresses, isParticipant: isParticipant ?? isVoter, listenOnAllIps, observerMasterPort };
}

/**
 * Rejects a server with multiple addresses unless multiAddress.enabled is set. Warns if two servers share an
 * address, as happens when a line is copied, because they could never both participate.
 */
function checkAddresses(
  settings: Settings,
  { servers }: QuorumConfig,
  entries: readonly ConfigEntry[],
  hasManyAddresses: boolean,
): void {
  const many = [...servers.values()].find(({ addresses }) => addresses.length > 1);
  if (many !== undefined && !hasManyAddresses)
    throw new ZabraError(
      `${entries.at(0)?.origin ?? "configuration"}: server.${many.sid} has several addresses, which needs ` +
        "multiAddress.enabled=true on all servers",
      "",
      { code: "MEMBERS" },
    );
  const owners = new Map<string, bigint>();
  for (const { sid, addresses } of servers.values()) {
    const places = addresses.flatMap(({ host, quorumPort, electionPort }) =>
      [quorumPort, electionPort].map((port) => `${host}:${port}`),
    );
    const shared = places.find((place) => owners.has(place));
    if (shared !== undefined)
      settings.notices.warn(
        `${entries.find(({ key }) => key === `server.${sid}`)?.origin ?? "configuration"}: server.${sid} ` +
          `has the address ${shared} of server.${owners.get(shared)}`,
        `write the one of server ${sid}`,
      );
    for (const place of places) owners.set(place, sid);
  }
}

/**
 * Reads the last proposed configuration. As in ZooKeeper, it is only used together with a dynamic
 * configuration file. Invalid contents are ignored with a warning. An unreadable file aborts startup because
 * a quorum of that configuration may be required.
 */
function readLastSeen(
  settings: Settings,
  { configFile, dynamicFile, dataDir }: MembershipFiles,
  version: bigint,
): QuorumConfig | null {
  if (configFile === null || dynamicFile === null) return null;
  const beside = readNext(settings, nextFileOf(configFile));
  const kept = readNext(settings, nextFileOf(keptBase(configFile, dataDir)));
  return kept !== null && kept.version > (beside?.version ?? version) ? kept : beside;
}

function readNext(settings: Settings, file: string): QuorumConfig | null {
  const bytes = readMemberFile(file);
  if (bytes === null) return null;
  try {
    return QuorumConfig.fromText(decodeText(bytes));
  } catch (error) {
    settings.notices.warn(`${file} is not used: ${String(error)}`);
    return null;
  }
}

function readConfig(entries: readonly ConfigEntry[]): QuorumConfig {
  try {
    return checkWeights(QuorumConfig.fromEntries(entries.map(({ key, value }) => [key, value])));
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const blamed = entries.findLast(({ key }) => key === error.key) ?? entries[0];
    throw error.after(`${blamed.origin}: `);
  }
}

/**
 * Reads the oracle file path. ZooKeeper silently lets an oracle override groups and weights, and ignores the
 * oracle if there are more than two voters. Zabra rejects the first case and warns about the second.
 */
function oraclePathOf(settings: Settings, config: QuorumConfig, origin: string): string | null {
  const path = settings.text("oraclePath", "");
  if (path === "") return null;
  if (config.hierarchy !== null)
    throw settings.refusal(
      "oraclePath",
      "cannot be combined with group.N and weight.N",
      "remove it, or them",
    );
  if (config.votingMembers.size !== 2)
    settings.notices.warn(
      `${origin}: oraclePath has no effect among ${config.votingMembers.size} voters: the oracle decides between two`,
    );
  return path;
}

function positiveOf(value: number): number | null {
  return value > 0 ? value : null;
}

function limitOf(settings: Settings, name: "initLimit" | "syncLimit"): number {
  const ticks = settings.int(name, 0);
  if (ticks > 0) return ticks;
  throw settings.find(name) === undefined
    ? settings.refusal(
        name,
        "is not set",
        "several servers need it, in ticks (usual: initLimit=10, syncLimit=5)",
      )
    : settings.refusal(name, "must be a positive number of ticks");
}
