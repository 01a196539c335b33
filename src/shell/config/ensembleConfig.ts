import { QuorumConfig, checkWeights } from "../../core/quorum/quorumConfig.ts";
import { parseQuorumServer, type QuorumServer, type ServerAddress } from "../../core/quorum/quorumServer.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { decodeText } from "../textFile.ts";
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

/** Configuration of a member of an ensemble. */
export interface EnsembleConfig {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  /** Where this server listens for the others, even if it is no member yet. */
  readonly addresses: readonly ServerAddress[];
  /** The last proposed configuration, from the file `.dynamic.next`. Null without one. */
  readonly lastSeenConfig: QuorumConfig | null;
  readonly reconfigEnabled: boolean;
  /** Fewest voters that a configuration may have: 2, or 1 with standaloneEnabled=false. */
  readonly votersMin: number;
  /** Path of zoo.cfg; configurations are stored beside it. Null without one. */
  readonly configFile: string | null;
  /** Values that the server writes into zoo.cfg in place of the existing ones, by key. */
  readonly rewritten: ReadonlyMap<string, string>;
  /** True if zoo.cfg itself lists the members, instead of a dynamic file. */
  readonly isStatic: boolean;
  /** False for an observer. */
  readonly isParticipant: boolean;
  /** Both limits are in ticks. */
  readonly initLimit: number;
  readonly syncLimit: number;
  /** How long a learner tries to reach its leader, in ticks. It pauses at most `connectDelayMs` each time. */
  readonly connectLimit: number;
  readonly connectDelayMs: number;
  /** Time limit for a connection attempt to an election port. */
  readonly cnxTimeoutMs: number;
  /** Time limit for the first message on a new election connection. */
  readonly openingMsMax: number;
  /** Number of tries to bind the election port, one each second. 0 means no limit. */
  readonly electionPortBindRetry: number;
  readonly tcpKeepAlive: boolean;
  /** True if the election and quorum ports listen on all addresses, not only on the configured one. */
  readonly listenOnAllIps: boolean;
  readonly forceSnapshotSync: boolean;
  /** Most learners that may synchronise at a time, by kind. Beyond that, observers are refused. */
  readonly concurrentSyncsMax: { readonly SNAP: number; readonly DIFF: number };
  /** A leader measures the ACKs of every n-th zxid (`ack_latency`). 0 or less turns that off. */
  readonly ackLoggingFrequency: number;
  /** Whether each read shows every write that was acknowledged before it, as after a sync. */
  readonly linearizableReads: boolean;
  readonly notificationIntervalMsMin: number;
  readonly notificationIntervalMsMax: number;
  readonly observerDelayMs: number;
  /** How long an elected leader waits for a quorum while others look for a leader. Unset if negative. */
  readonly maxTimeToWaitForEpochMs: number;
  /** Longest wait of an observer before it connects. */
  readonly observerReconnectDelayMs: number;
  /** Port on which followers accept observers. Null if observers learn from the leader. */
  readonly observerMasterPort: number | null;
  /** True with multiAddress.enabled: servers tell each other all their addresses. */
  readonly hasManyAddresses: boolean;
  /** True if election connections are closed once the other end is unreachable. Needs `hasManyAddresses`. */
  readonly checksReach: boolean;
  /** Security between servers. Null if it is off. */
  readonly tls: QuorumTlsConfig | null;
  readonly sasl: QuorumSaslConfig | null;
  readonly readOnlyModeEnabled: boolean;
  /** File of the oracle for two voters: with a 1 in it, this server decides alone. Null without one. */
  readonly oraclePath: string | null;
  /** Whether a leader serves clients. */
  readonly leaderServes: boolean;
}

/** Files that contain the members. */
export interface MembershipFiles {
  /** Path of zoo.cfg, or null without one. */
  readonly configFile: string | null;
  /** Value of the key dynamicConfigFile, or null if zoo.cfg itself lists the members. */
  readonly dynamicFile: string | null;
  /** Has what could not be written beside zoo.cfg. */
  readonly dataDir: string;
}

/**
 * Reads the configuration that only a member of an ensemble has (QuorumPeerConfig.setupQuorumPeerConfig).
 * `entries` are the lines server.N, group.N and weight.N.
 *
 * @param outside This server's own line if `entries` lack it; null for a member.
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

/** Where this server listens for the others, and whether it votes. Its own line counts more than the keys. */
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
 * Refuses several addresses of one server without multiAddress.enabled. Warns about a line that was copied
 * with its address: those two servers would never both take part.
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
 * Reads the configuration that was proposed last. As in Apache, it exists only beside a dynamic file. An
 * invalid text is ignored with a warning. An unreadable file stops the start, because a quorum of that
 * configuration may be needed.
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
 * Reads the path of the oracle file. Apache silently lets an oracle replace groups and weights, and never
 * asks it if there are more than two voters. Here the first is refused, and the second gives a warning.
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
