import { PeerState } from "../../../protocol/records/election.ts";
import type { ReadonlyMapLike } from "../../util/largeCollections.ts";
import type { Steps } from "../../util/yieldPoints.ts";
import type { AuthId } from "../auth/authId.ts";
import type { ClientAddress, QuorumServer } from "../zab/quorum/quorumServer.ts";
import type { ZxidDigest } from "./digestLog.ts";
import type { ServerMetrics } from "./serverMetrics.ts";
import type { BufferStats, ConnectionStats, ServerStats } from "./serverStats.ts";
import type { TrafficView } from "./trafficSampling.ts";

/** The subset of `StateMachines` needed to determine a server's role. */
export interface RoleSource {
  readonly core: { readonly role: { readonly kind: string } } | null;
  readonly peer: { readonly state: PeerState } | null;
}

/** The role shown to operators in logs, metrics and health checks. The names match those used by `srvr`. */
type RoleName = "standalone" | "looking" | "leader" | "follower" | "observer" | "read-only";

const roleNameByState: Readonly<Record<PeerState, RoleName>> = {
  [PeerState.LOOKING]: "looking",
  [PeerState.FOLLOWING]: "follower",
  [PeerState.LEADING]: "leader",
  [PeerState.OBSERVING]: "observer",
};

/** Returns the current role. An ensemble member has no peer until it has loaded its data. */
export function getRoleName({ core, peer }: RoleSource, isEnsembleMember: boolean): RoleName {
  if (core?.role.kind === "readOnly") return "read-only";
  return isEnsembleMember ? roleNameByState[peer?.state ?? PeerState.LOOKING] : "standalone";
}

/** The mode of a server that is serving requests (ServerStats.Provider.getState). */
export type ServerMode = "standalone" | "leader" | "follower" | "observer" | "read-only";

/** An open client connection, including one that has only sent a four-letter command. */
export interface ConnectionView {
  /**
   * The client's address, without a leading `/`. IPv4 and IPv4-mapped addresses are formatted as IPv4, and
   * IPv6 addresses in Java's eight-group format.
   */
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** Whether the client connected through secureClientPort. */
  readonly isOnSecurePort: boolean;
  /**
   * The NIO interest set: 1 for read, 4 for write, 5 for both, 0 for neither. Always 0 for the connection
   * that sent the four-letter command.
   */
  readonly interestOps: number;
  /** Number of requests that were read and not yet answered. */
  readonly outstandingRequests: number;
  /** The session ID, or 0 before the handshake. */
  readonly sessionId: bigint;
  readonly sessionTimeoutMs: number;
  /** Time at which the connection was established, in ms since the Unix epoch. */
  readonly establishedMs: number;
  readonly stats: ConnectionStats;
}

/** A list whose elements may be generated lazily during iteration. */
export interface SizedIterable<T> extends Iterable<T> {
  readonly length: number;
}

/** A group of elements that expire on the same tick. */
export interface ExpiryBucket<T> {
  /** Expiry time in ms since the Unix epoch. */
  readonly timeMs: number;
  /** Expiry time in ms on the monotonic clock. Always a multiple of the tick time. */
  readonly dueMs: number;
  readonly elements: SizedIterable<T>;
}

/**
 * A view of an expiry queue: its buckets in expiry order, including empty ones, and its total number of
 * elements.
 */
export interface ExpiryView<T> {
  readonly buckets: readonly ExpiryBucket<T>[];
  readonly elementCount: number;
}

/** The sessions that this server tracks. */
export interface SessionsView {
  /** Local sessions, or null if they are disabled. */
  readonly local: ExpiryView<bigint> | null;
  /**
   * Global sessions: the expiry queue on a leader or standalone server, or each session's timeout in ms on a
   * learner.
   */
  readonly global: ExpiryView<bigint> | { readonly timeoutMsBySession: ReadonlyMapLike<bigint, number> };
}

/** Watches set by getData and exists. Child watches are omitted, as in ZooKeeper's four-letter commands. */
export interface WatchesView {
  /** Watched paths in ZooKeeper's map iteration order, each with the sessions that watch it. */
  readonly sessionsByPath: Steps<readonly [path: string, sessionIds: Iterable<bigint>]>;
  /**
   * The watched paths of each connection, in ZooKeeper's iteration order. A session with several connections
   * has one entry per connection.
   */
  readonly pathsBySession: Iterable<{ readonly sessionId: bigint; readonly paths: Steps<string> }>;
}

/** Ephemeral nodes grouped by owning session. Sessions without ephemeral nodes may be omitted. */
export interface EphemeralsView {
  /** Number of sessions that own at least one ephemeral node. */
  readonly size: number;
  keys(): Iterable<bigint>;
  /**
   * Returns the session's paths in ZooKeeper's set iteration order, or undefined if it no longer owns any.
   */
  get(sessionId: bigint): Steps<string> | undefined;
  /** Whether the results of `get` have omitted a protected path so far. */
  readonly hasOmittedPaths?: boolean;
}

/** Numbers of watching connections, watched paths and watches. Child watches are not counted. */
export interface WatchCounts {
  readonly connections: number;
  readonly paths: number;
  readonly watches: number;
}

/** The additional `conf` lines for an ensemble member (QuorumZooKeeperServer.dumpConf). */
export interface QuorumConf {
  readonly initLimit: number;
  readonly syncLimit: number;
  readonly electionAlg: number;
  /** One election port for each of the server's addresses. */
  readonly electionPorts: readonly number[];
  readonly quorumPorts: readonly number[];
  /** 0 for a participant, 1 for an observer. */
  readonly peerType: number;
  /**
   * The serialized quorum verifier: `server.N=…` lines followed by `version=…`, with no trailing newline.
   * Null in read-only mode.
   */
  readonly membership: string | null;
}

/**
 * The effective settings, as shown by `conf`. Ports and limits are -1 wherever ZooKeeper reports -1.
 * Directories are absolute paths.
 */
export interface ServerConf {
  readonly clientPort: number;
  readonly secureClientPort: number;
  readonly dataDir: string;
  readonly dataLogDir: string;
  readonly tickTime: number;
  readonly maxClientCnxns: number;
  readonly minSessionTimeout: number;
  readonly maxSessionTimeout: number;
  readonly clientPortListenBacklog: number;
  readonly serverId: number;
  readonly quorum: QuorumConf | null;
}

/** An observer attached to this server, as shown by the AdminServer. */
export interface ObserverView {
  /** The observer's address and port. */
  readonly remoteAddress: string;
  readonly sid: bigint;
  /** Time at which the connection was established, in ms since the Unix epoch. */
  readonly establishedMs: number;
  /** Number of packets not yet written to the connection, and their total size in bytes. */
  readonly queuedPackets: number;
  readonly queuedBytes: number;
  readonly packetsReceived: number;
  readonly packetsSent: number;
  readonly requests: number;
  /** The last zxid sent to the observer, or -1 if none was sent. */
  readonly lastZxid: bigint;
}

/** The ensemble from this server's point of view. */
export interface EnsembleView {
  readonly sid: bigint;
  /**
   * The server that this server syncs from, or this server itself if it is the leader. Null if it has no
   * leader.
   */
  readonly leader: QuorumServer | null;
  /** This server's entry in the configuration, or null if it has none. */
  readonly self: QuorumServer | null;
  /** The address on which this server listens for clients. Null if it has no plaintext client port. */
  readonly clientAddress: ClientAddress | null;
  /** The voters in the active configuration, in ZooKeeper's map iteration order. */
  readonly voters: readonly QuorumServer[];
  /** The synced observers attached to this server. Null if it does not accept observers. */
  readonly observers: readonly ObserverView[] | null;
  /** Resets the statistics of the observer connections. */
  resetObserverStats(): void;
}

/** The `mntr` gauges, which are collected on demand. */
export interface ServerGauges {
  readonly ephemeralsCount: number;
  readonly globalSessions: number;
  readonly localSessions: number;
  readonly connectionDropProbability: number;
  readonly watchCount: number;
  readonly approximateDataSize: number;
  /** Number of open file descriptors, or -1 if the operating system does not report it. */
  readonly openFileDescriptorCount: number;
  readonly maxFileDescriptorCount: number;
  readonly outstandingTlsHandshake: number;
}

/**
 * Gauges for an ensemble member. A gauge is null if it does not apply, and is then omitted from the output.
 */
export interface QuorumGauges {
  readonly quorumSize: number;
  readonly syncedObservers: number | null;
  readonly leader: LeaderGauges | null;
}

/** Gauges that only a leader has. */
export interface LeaderGauges {
  readonly learners: number;
  readonly syncedFollowers: number;
  readonly syncedNonVotingFollowers: number;
  readonly pendingSyncs: number;
  readonly leaderUptimeMs: number;
}

/**
 * Quotas keyed by top-level znode name, for the znodes that have a quota (QuotaMetricsUtils). A limit of -1
 * means unlimited.
 */
export interface QuotaGauges {
  readonly countLimits: ReadonlyMap<string, bigint>;
  readonly bytesLimits: ReadonlyMap<string, bigint>;
  readonly countUsages: ReadonlyMap<string, bigint>;
  readonly bytesUsages: ReadonlyMap<string, bigint>;
}

/**
 * The server state exposed to operators through the four-letter commands and the AdminServer. Properties are
 * cheap to read, whereas methods compute their result on each call. While `mode` is null, do not access any
 * other member.
 *
 * Long lists are generated lazily, and the server state may change between any two elements. An element that
 * is removed during iteration may or may not be reported, but never causes an error.
 */
export interface ServerView {
  /** The server's mode, or null while it is not serving requests. */
  readonly mode: ServerMode | null;
  readonly stats: ServerStats;
  readonly metrics: ServerMetrics;
  readonly lastProcessedZxid: bigint;
  readonly uptimeMs: number;
  readonly nodeCount: number;
  readonly outstandingRequests: number;
  /** Number of connections, including the connection that sent the four-letter command. */
  readonly connectionCount: number;
  /** Sizes of a leader's proposals; null in every other role. */
  readonly proposalStats: BufferStats | null;
  /** Human-readable peer state, such as `leading - broadcast`. Null on a standalone server. */
  readonly peerState: string | null;
  /** ID of the server that this observer syncs from, or null if this server is not an observer. */
  readonly observerMasterId: number | null;
  readonly digestLog: readonly ZxidDigest[];
  getConnections(): Iterable<ConnectionView>;
  getConnectionsByExpiry(): ExpiryView<Pick<ConnectionView, "remoteAddress" | "remotePort" | "sessionId">>;
  getSessions(): SessionsView;
  /** Returns the view of a caller with these identities. The initial view is that of an anonymous caller. */
  withIdentities(ids: readonly AuthId[]): ServerView;
  /** Whether the caller may see the names of top-level znodes, which are the keys of some metrics. */
  readonly canSeeNamespaces: boolean;
  /** Like `getWatches`, omits the paths that the caller may not see. */
  getEphemeralsBySession(): EphemeralsView;
  getWatches(): WatchesView;
  getWatchCounts(): WatchCounts;
  getConf(): ServerConf;
  /** Returns this server's view of the ensemble, or null on a standalone server or in read-only mode. */
  getEnsemble(): EnsembleView | null;
  /** The zxid of the last snapshot that was fully loaded or written, or null if there is none. */
  readonly lastSnapshotZxid: bigint | null;
  /**
   * Returns the total size, in bytes, of the files in the version-2 snapshot directory. Preallocated files
   * count in full. `getLogDirSize` does the same for the transaction log directory, which may be the same
   * directory.
   */
  getDataDirSize(): number;
  getLogDirSize(): number;
  /**
   * Collects the gauges incrementally, yielding the result as the last step. `getQuotaGauges` does the same.
   */
  getGauges(): Steps<ServerGauges>;
  getQuorumGauges(): QuorumGauges | null;
  getQuotaGauges(): Steps<QuotaGauges>;
  /** Returns the request traffic by path and by client over the last few minutes. */
  getTraffic(): TrafficView;
  /** Resets the counters of every open connection (`crst`). */
  resetConnectionStats(): void;
}
