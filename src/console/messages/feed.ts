/* Messages of the console's event feed. The server also retains about an hour of history. */

export type MemberRole = "leader" | "follower" | "observer" | "looking";

/** A vote that this server sent or received. */
export interface VoteEvent {
  readonly kind: "vote";
  readonly at: number;
  /** Server IDs of the voter (`from`) and its candidate (`for`, null if there is no candidate yet). */
  readonly from: number;
  readonly for: number | null;
  readonly round: number;
  /** Epoch and last zxid of the candidate. */
  readonly epoch: number;
  readonly zxid: string;
  /** The voter's state. A voter that is not `looking` reports the result of the last election. */
  readonly state: MemberRole;
  /** Present if the event occurred before the console connected. */
  readonly isPast?: true;
}

/** Reports that this server changed roles. */
export interface RoleEvent {
  readonly kind: "role";
  readonly at: number;
  readonly id: number;
  readonly role: MemberRole | "standalone" | "read-only";
  /** The epoch at the time of the event. */
  readonly epoch: number;
  /** The leader at the time of the event. Omitted if there was none. */
  readonly leader?: number;
  /** Present if the event occurred before the console connected. */
  readonly isPast?: true;
}

/**
 * Sent when a transaction commits. A transaction that is still uncommitted after a second is sent early, and
 * sent again with the same zxid when it commits. At most 20 transactions per second are reported.
 */
export interface TxnEvent {
  readonly kind: "txn";
  /** Time at which this server proposed or received the transaction. */
  readonly at: number;
  readonly zxid: string;
  readonly type: TxnType;
  /** Omitted if the transaction has no path or the console may not read it. */
  readonly path?: string;
  /** The operations of a `multi`, at most 10. */
  readonly parts?: readonly { readonly type: TxnType; readonly path?: string }[];
  readonly session: string;
  /** The member whose client sent the request. Only known to that member and to the leader. */
  readonly via?: number;
  /**
   * Present if no client sent a request, because the leader expired a session (`expiry`) or deleted an empty
   * container or TTL node (`cleanup`).
   */
  readonly cause?: TxnCause;
  /** Size of the transaction. */
  readonly bytes: number;
  /** Empty on an observer, which learns about a transaction only after the commit. */
  readonly steps: readonly TxnStep[];
  /**
   * Present if the transaction was read from the log on disk. The log does not record steps, and `at` is
   * based on the leader's clock.
   */
  readonly isLogged?: true;
  /**
   * For a deleted znode, its nearest existing ancestor, if the console may read that ancestor. Sent instead
   * of `path`, because the log does not record who was allowed to read the deleted znode.
   */
  readonly below?: string;
}

export type TxnCause = "expiry" | "cleanup";

/**
 * Transaction types as in ZooKeeper's transaction log. `error` is a rejected write, which also has a zxid.
 * `unknown` is a transaction that is not committed yet.
 */
export type TxnType =
  | "unknown"
  | "create"
  | "createContainer"
  | "createTTL"
  | "delete"
  | "setData"
  | "setACL"
  | "check"
  | "multi"
  | "reconfig"
  | "createSession"
  | "closeSession"
  | "error";

/**
 * One step of a transaction; steps are listed in chronological order. `proposal`: leader `id` broadcasts the
 * transaction. `ack`: member `id` has it on disk. `commit`: leader `id` has a quorum of acks and instructs
 * all members to apply it. The leader sees all acks; any other member sees only its own ack.
 */
export interface TxnStep {
  readonly step: "proposal" | "ack" | "commit";
  readonly id: number;
  /** Fractional milliseconds since `at`. */
  readonly afterMs: number;
}

/** The number of transactions in the last second that were not reported individually. */
export interface TxnCountEvent {
  readonly kind: "counted";
  readonly at: number;
  readonly txns: number;
}

/**
 * Metrics, sent once per second. Rates and latencies cover the last second. Latencies are null if nothing was
 * measured.
 */
export interface MetricsEvent {
  readonly kind: "figures";
  readonly at: number;
  /** Duration of the sample, which ends at `at`. Omitted for a one-second sample. */
  readonly forMs?: number;
  readonly requestsPerSecond: number;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly latencyMs: Quantiles | null;
  /** Time taken to sync the log to disk. */
  readonly fsyncMs: Quantiles | null;
  readonly sessions: number;
  readonly connections: number;
  readonly watches: number;
  readonly znodes: number;
  readonly dataBytes: number;
  readonly outstanding: number;
  readonly memoryBytes: number;
}

export interface Quantiles {
  readonly p50: number;
  readonly p99: number;
  readonly max: number;
}

/** Reports that the server dropped events because the console read them too slowly. */
export interface OverflowEvent {
  readonly kind: "missed";
  readonly at: number;
  readonly events: number;
}

/**
 * The protocol between the console and its server, sent as JSON over the `/console/feed` WebSocket. Each
 * message from the console is one `ConsoleMessage`. The server sends either a `QueryResponse` or, at most
 * four times per second, a `FeedEvent[]`.
 *
 * A console also connects to the other members, which may run another release during a rolling upgrade, so
 * field names must stay stable.
 *
 * Times are in milliseconds since 1970, zxids are formatted like `0x100000002`, and session IDs are formatted
 * as in `cons`. An ensemble member is identified by its server ID, and a standalone server by 0.
 */
export type ConsoleMessage = SessionHandshake | AnonymousHandshake | AdminCredentials | Query;

/**
 * The first message from the console. Identifies the console's ZooKeeper session on this server, with the
 * session password in hex. If the session does not exist, or when it ends, the server closes the feed with
 * code 1008 and a reason.
 *
 * The session conveys no identity. The feed includes the paths that are readable with the address and the
 * certificate of the feed's own connection, and with `digest`.
 */
export interface SessionHandshake {
  readonly session: string;
  readonly password: string;
  /** The `<user>:<password>` with which the console's user has logged in. */
  readonly digest?: string;
  /** Admin credentials as in `AdminCredentials`, if the console already has them. */
  readonly login?: string;
}

/**
 * The first message from a console that has no session on this server, because it belongs to another member
 * or because a server without a leader cannot create sessions.
 */
interface AnonymousHandshake extends Pick<SessionHandshake, "digest" | "login"> {
  readonly visit: true;
}

/**
 * AdminServer credentials in the format of the `Authorization` header, for example `digest super:secret`. The
 * server replies with an `AccessEvent` that reports whether they were accepted. The console may send this
 * message more than once.
 */
interface AdminCredentials {
  readonly login: string;
}

/** A query from the console. `ask` is a request ID that the console chooses and the response echoes. */
export type Query =
  SessionsQuery | SessionQuery | WatchersQuery | ConfigurationQuery | MetricsQuery | TransactionsQuery;

/**
 * Lists open sessions, ordered by ID. Returns `count` sessions (at most 200), starting at the zero-based
 * index `from`.
 */
export interface SessionsQuery {
  readonly ask: number;
  readonly what: "sessions";
  readonly from: number;
  readonly count: number;
  /** A substring of the session ID or address. An empty string matches all sessions. */
  readonly filter: string;
  /** Whether to include only sessions connected to this server. */
  readonly isHere?: boolean;
  /** Whether to list the ended sessions instead, the most recent first. */
  readonly isEnded?: boolean;
}

/** Requests one session and its timeline. Also works for sessions that recently ended on this server. */
export interface SessionQuery {
  readonly ask: number;
  readonly what: "session";
  readonly id: string;
}

/** Lists the watchers of a path on this server. */
export interface WatchersQuery {
  readonly ask: number;
  readonly what: "watchers";
  readonly path: string;
}

/** Requests the effective configuration. */
interface ConfigurationQuery {
  readonly ask: number;
  readonly what: "configuration";
}

/** Requests the metrics for the last hour. A console may send this query once per second. */
interface MetricsQuery {
  readonly ask: number;
  readonly what: "figures";
}

/**
 * Requests `count` consecutive transactions (at most 100). Returns the most recent transactions unless
 * `until`, `after` or `at` is set. A console may have at most four of these queries outstanding.
 */
export interface TransactionsQuery {
  readonly ask: number;
  readonly what: "transactions";
  readonly count: number;
  /** Return the last transactions up to this zxid. */
  readonly until?: string;
  /** Return the first transactions after this zxid. */
  readonly after?: string;
  /** Return the last transactions up to this time. */
  readonly at?: number;
}

/** The response to a query. `error` is a human-readable message. */
export type QueryResponse =
  | SessionsResponse
  | SessionResponse
  | WatchersResponse
  | ConfigurationResponse
  | MetricsResponse
  | TransactionsResponse
  | { readonly answer: number; readonly error: string };

export interface MetricsResponse {
  readonly answer: number;
  /** Oldest first. `agoMs` is the time since the end of each sample and is not affected by clock changes. */
  readonly figures: readonly (MetricsEvent & { readonly agoMs: number })[];
}

export interface TransactionsResponse {
  readonly answer: number;
  /** Oldest first. */
  readonly txns: readonly TxnEvent[];
  /** False if the server has no log on disk, in which case `txns` comes from an in-memory sample. */
  readonly hasLog: boolean;
  /**
   * Whether the server can check ACLs. False if the member has not had a leader since startup, in which case
   * paths are omitted.
   */
  readonly knowsAcls: boolean;
}

export interface SessionsResponse {
  readonly answer: number;
  /** Number of sessions that match the filter, out of `total` sessions. */
  readonly matching: number;
  readonly total: number;
  readonly sessions: readonly SessionRow[];
}

export interface SessionResponse {
  readonly answer: number;
  readonly session: SessionRow;
  /** Oldest first. Only the most recent entries are retained. */
  readonly timeline: readonly SessionEvent[];
  /**
   * Time at which this server started recording session events. Recording runs only while a console is open.
   */
  readonly notedSince: number;
  /**
   * Paths of up to 100 of the session's ephemeral nodes, excluding paths that the console may not read.
   * `session.ephemerals` is the total count.
   */
  readonly ephemeralPaths: readonly string[];
}

/**
 * This server's view of a session. Connection details are only present on the member that the client is
 * connected to.
 */
export interface SessionRow {
  readonly id: string;
  /** `connected` to this server, `away` (connected to another member, or between connections), or `ended`. */
  readonly state: "connected" | "away" | "ended";
  /** ID of the learner through which the session was last active. Known only to the leader. */
  readonly via?: number;
  /** Address and port of the client, as in `cons`. */
  readonly address?: string;
  /** The session timeout, or 0 if it is no longer known. */
  readonly timeoutMs: number;
  readonly connectedAt?: number;
  /** Time at which this server last received data from the client. */
  readonly heardAt?: number;
  readonly received?: number;
  readonly sent?: number;
  readonly outstanding?: number;
  readonly averageLatencyMs?: number;
  readonly maxLatencyMs?: number;
  readonly ephemerals: number;
  readonly watches?: number;
  /** Whether this is the console's own session. */
  readonly isOwn: boolean;
  /** Present if this server has a record of the session's end. */
  readonly end?: SessionEnd;
}

export interface SessionEnd {
  readonly at: number;
  /** `unknown` means that the session ended while this server was not serving. */
  readonly outcome: "expired" | "closed" | "unknown";
  /** A human-readable explanation. */
  readonly cause: string;
  /** The ID of the session's last member, if this server knows it. */
  readonly member?: number;
  /** The state of the session's last connection to this server, such as `open`. */
  readonly connection?: string;
}

/** An event in a session's timeline. */
export interface SessionEvent {
  readonly at: number;
  /**
   * `silent`: no activity for half of the session timeout. `expired`: no activity for the entire timeout.
   * `moved`: the session moved to another member.
   */
  readonly event:
    | "created"
    | "connected"
    | "disconnected"
    | "silent"
    | "heard"
    | "moved"
    | "watchSet"
    | "watchFired"
    | "closed"
    | "expired";
  /** The path of a watch event, if the console may read it. */
  readonly path?: string;
  /** A human-readable reason. */
  readonly why?: string;
}

export interface WatchersResponse {
  readonly answer: number;
  readonly path: string;
  /**
   * At most 200 entries. If admin credentials are required but missing, only the console's own session is
   * listed. A session may have several kinds of watch on the path.
   */
  readonly watchers: readonly {
    readonly session: string;
    readonly address?: string;
    /** The kind of watch. `all` is a persistent watch, and `below` is a persistent recursive watch. */
    readonly waitsFor: "data" | "children" | "all" | "below";
  }[];
  /** Number of sessions on this server that watch the path. Excludes watches on other members. */
  readonly total: number;
}

export interface ConfigurationResponse {
  readonly answer: number;
  /** Secret values are redacted as `***`. */
  readonly settings: readonly {
    readonly key: string;
    readonly value: string;
    /** Where the value comes from, such as `default` or `conf/zoo.cfg:3`. */
    readonly from: string;
  }[];
}

/** Events, in the order in which they happened. */
export type FeedEvent =
  AccessEvent | ServerEvent | VoteEvent | RoleEvent | TxnEvent | TxnCountEvent | MetricsEvent | OverflowEvent;

/**
 * The first event on the feed. Also sent in response to each `AdminCredentials` message, and when a new ACL
 * of `/` changes the state.
 */
export interface AccessEvent {
  readonly kind: "access";
  /**
   * Authentication state for access to sessions, transactions and configuration. `needed`: admin credentials
   * are required. `given`: credentials were accepted. `free`: none are required, because the server listens
   * only on loopback, or would accept any credentials from this caller.
   */
  readonly login: "free" | "given" | "needed";
  /** The reason that the last credentials were rejected. */
  readonly error?: string;
}

/**
 * The server's status and its view of the other members. Sent initially, after each change, and once per
 * second.
 */
export interface ServerEvent {
  readonly kind: "server";
  /** Time at which the server sent this event. */
  readonly at: number;
  readonly id: number;
  readonly role: MemberRole | "standalone" | "read-only";
  readonly version: string;
  /** Null if the server has no plaintext client port. */
  readonly clientPort: number | null;
  /** The current epoch. Omitted, along with `zxid`, while data is being loaded. */
  readonly epoch?: number;
  /** The last transaction that the server applied, whether or not it has a leader. */
  readonly zxid?: string;
  /** Ordered by ID. A standalone server lists only itself. */
  readonly members: readonly MemberStatus[];
  /** The state of the leader election. Omitted while this server has a leader, and on a standalone server. */
  readonly search?: ElectionStatus;
  /** Human-readable descriptions of any other health problems. */
  readonly concerns: readonly string[];
  /** Time at which the server started and began recording metrics, votes and transaction traces. */
  readonly keptSince?: number;
  /** Present if this server is run by `zabra observe`. */
  readonly guest?: ObserverVerification;
}

/** Verification results from an unlisted observer attached to an ensemble. */
export interface ObserverVerification {
  readonly by: "digests" | "reads";
  /**
   * Number of successful comparisons: transactions checked against the leader's digest, plus znodes checked
   * against a voter's copy.
   */
  readonly compared: number;
  /** Voter IDs, grouped by identical trees. Empty unless the voters' trees have diverged. */
  readonly voterGroups: readonly (readonly number[])[];
}

/** Connectivity of a member that has no leader. */
export interface ElectionStatus {
  /** How long the member has been unable to serve writes. */
  readonly forMs: number;
  /** Number of voters, including this member. */
  readonly voters: number;
  /** Whether the reachable voters could elect a leader. */
  readonly isQuorum: boolean;
  /** Number of voters needed for a quorum. Omitted if the quorum is based on groups or weights. */
  readonly needed?: number;
  /**
   * Reachable voters that cannot vote because their data is corrupt or missing. Omitted if there are none.
   */
  readonly withoutData?: readonly number[];
  /** The unresponsive voters, and how long each has been unresponsive. */
  readonly silent: readonly { readonly id: number; readonly forMs: number }[];
}

/**
 * The status of a member as seen by this server. The leader sees the entire ensemble; other members see only
 * themselves and the leader.
 */
export interface MemberStatus {
  readonly id: number;
  /**
   * The `host:port` used to communicate with other members. Empty for an unlisted observer, which has no such
   * port.
   */
  readonly address: string;
  readonly clientAddress?: string;
  readonly consoleUrl?: string;
  /**
   * `gone` means that the member is not connected to the leader or is not responding in an election.
   * `unknown` means that this server cannot determine the role.
   */
  readonly role: MemberRole | "standalone" | "read-only" | "gone" | "unknown";
  /** Present if the member is not a voter, even while its role is unknown. */
  readonly isObserver?: true;
  /** How long the member has been unresponsive. Omitted if it is responsive or this server does not know. */
  readonly silentMs?: number;
  /**
   * Present if the member's health check reports that its writes are not committing. Only set in the server's
   * own entry.
   */
  readonly isStalled?: true;
  readonly epoch?: number;
  /** The last transaction on the member's disk. */
  readonly zxid?: string;
  /** How far the member lags behind the leader, in transactions and in time. */
  readonly behindTxns?: number;
  readonly behindMs?: number;
}

/** Returns the duration of a metrics sample, in ms. */
export function getSampleDurationMs({ forMs: durationMs = 1000 }: Pick<MetricsEvent, "forMs">): number {
  return durationMs;
}

/**
 * Merges two consecutive metrics samples. Rates are averaged. Latencies and outstanding requests take the
 * value of the worst second, so that a stall remains visible. All other values come from the later sample.
 */
export function mergeSamples<Sample extends MetricsEvent>(
  earlierSample: MetricsEvent,
  laterSample: Sample,
): Sample {
  const durationMs = getSampleDurationMs(earlierSample) + getSampleDurationMs(laterSample);
  const computeAverageRate = (rateKey: `${"requests" | "reads" | "writes"}PerSecond`): number =>
    Math.round(
      (100 *
        (earlierSample[rateKey] * getSampleDurationMs(earlierSample) +
          laterSample[rateKey] * getSampleDurationMs(laterSample))) /
        durationMs,
    ) / 100;
  return {
    ...laterSample,
    forMs: durationMs,
    requestsPerSecond: computeAverageRate("requestsPerSecond"),
    readsPerSecond: computeAverageRate("readsPerSecond"),
    writesPerSecond: computeAverageRate("writesPerSecond"),
    latencyMs: mergeQuantiles(earlierSample.latencyMs, laterSample.latencyMs),
    fsyncMs: mergeQuantiles(earlierSample.fsyncMs, laterSample.fsyncMs),
    outstanding: Math.max(earlierSample.outstanding, laterSample.outstanding),
  };
}

function mergeQuantiles(a: Quantiles | null, b: Quantiles | null): Quantiles | null {
  if (a === null || b === null) return a ?? b;
  return {
    p50: Math.max(a.p50, b.p50),
    p99: Math.max(a.p99, b.p99),
    max: Math.max(a.max, b.max),
  };
}
