/* The history events of the protocol in `feedForm.ts`. A server retains them for an hour. */

export type MemberRole = "leader" | "follower" | "observer" | "looking";

/** A vote that this server sent or received. */
export interface VoteEvent {
  readonly kind: "vote";
  readonly at: number;
  /** The voter and its candidate. `for` is null if the voter has no candidate yet. */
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
 * Sent when a transaction commits. If committing takes more than a second, the event is sent early, and again
 * with the same zxid on commit. At most 20 transactions per second are reported.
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
  /** Size of the transaction. */
  readonly bytes: number;
  /** Empty on an observer, which learns about a transaction only after all of its steps are complete. */
  readonly steps: readonly TxnStep[];
  /**
   * Present if the transaction was read from the log on disk. The log does not record steps, and `at` is
   * based on the leader's clock.
   */
  readonly isLogged?: true;
  /**
   * The nearest ancestor of a deleted znode, if the console may read it. `path` is omitted in this case,
   * because the log does not record who was allowed to read the znode.
   */
  readonly below?: string;
}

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
 * all members to apply it. The leader sees all acks; any other member sees only its own.
 */
export interface TxnStep {
  readonly step: "proposal" | "ack" | "commit";
  readonly id: number;
  /** Fractional milliseconds since `at`. */
  readonly afterMs: number;
}

/** The number of transactions in the last second that were not reported individually. */
export interface CountedEvent {
  readonly kind: "counted";
  readonly at: number;
  readonly txns: number;
}

/**
 * Metrics, sent once per second. Rates and latencies cover the last second. Latencies are null if nothing was
 * measured.
 */
export interface FiguresEvent {
  readonly kind: "figures";
  readonly at: number;
  /** Length of the period ending at `at` that this event covers, if it is longer than a second. */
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
export interface MissedEvent {
  readonly kind: "missed";
  readonly at: number;
  readonly events: number;
}
