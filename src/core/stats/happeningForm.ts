/* The events of `feedForm.ts` that tell what has happened, and that a server keeps for an hour. */

export type MemberRole = "leader" | "follower" | "observer" | "looking";

/** A vote that this server has sent or heard. */
export interface VoteEvent {
  readonly kind: "vote";
  readonly at: number;
  /** Who votes, and for whom. `for` is null if the voter supports nobody yet. */
  readonly from: number;
  readonly for: number | null;
  readonly round: number;
  /** Epoch and last zxid of the candidate. */
  readonly epoch: number;
  readonly zxid: string;
  /** What the voter is. One that is not `looking` tells the result of the last election. */
  readonly state: MemberRole;
  /** Present if it happened before the page began to look. */
  readonly isPast?: true;
}

/** This server has a new role. */
export interface RoleEvent {
  readonly kind: "role";
  readonly at: number;
  readonly id: number;
  readonly role: MemberRole | "standalone" | "read-only";
  /** As it was then. */
  readonly epoch: number;
  /** Who led then. Missing if nobody did. */
  readonly leader?: number;
  /** Present if it happened before the page began to look. */
  readonly isPast?: true;
}

/**
 * A transaction, once it is committed. If that takes over a second, it comes before, and again with the same
 * zxid when it is committed. At most 20 a second are shown.
 */
export interface TxnEvent {
  readonly kind: "txn";
  /** When this server proposed it, or heard of it. */
  readonly at: number;
  readonly zxid: string;
  readonly type: TxnType;
  /** Missing if the page may not read it, or if there is none. */
  readonly path?: string;
  /** The operations of a `multi`, at most 10. */
  readonly parts?: readonly { readonly type: TxnType; readonly path?: string }[];
  readonly session: string;
  /** The member whose client has asked for it. It knows that itself, and so does the leader. */
  readonly via?: number;
  /** Size of the transaction. */
  readonly bytes: number;
  /** Empty if this server is an observer, which hears of a transaction when all its steps are over. */
  readonly steps: readonly TxnStep[];
  /** Present if only the log on disk knows it. The log has no steps, and `at` is by the leader's clock. */
  readonly isLogged?: true;
  /**
   * The log does not tell who could read a znode that is gone. So such a path is missing, and this is the
   * nearest znode above it, if the page may read that.
   */
  readonly below?: string;
}

/**
 * As in Apache's transaction log. `error` is a refused write, which has a zxid, too. `unknown` is one that is
 * not committed yet.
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
 * A step of a transaction, in the order of time. `proposal`: the leader `id` sends it to all. `ack`: member
 * `id` has it on its disk. `commit`: the leader `id` has a quorum of acks and lets all apply it.
 * A member hears only its own ack; the leader hears all.
 */
export interface TxnStep {
  readonly step: "proposal" | "ack" | "commit";
  readonly id: number;
  /** Since `at`, with fractions. */
  readonly afterMs: number;
}

/** Transactions of the last second beyond those shown. */
export interface CountedEvent {
  readonly kind: "counted";
  readonly at: number;
  readonly txns: number;
}

/** Once a second. Rates and times are those of the last second; times are null if nothing was measured. */
export interface FiguresEvent {
  readonly kind: "figures";
  readonly at: number;
  /** The time before `at` that it tells of, if that is longer than a second. */
  readonly forMs?: number;
  readonly requestsPerSecond: number;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly latencyMs: Quantiles | null;
  /** How long the log takes to become durable. */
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

/** The page has read too slowly, so the server has left out events. */
export interface MissedEvent {
  readonly kind: "missed";
  readonly at: number;
  readonly events: number;
}
