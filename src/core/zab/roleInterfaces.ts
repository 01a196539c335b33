import type { HistoryId } from "../../../protocol/records/election.ts";
import type {
  MoveCount,
  MoveReport,
  MoveSummary,
  SessionSecret,
} from "../../../protocol/records/extensions.ts";
import type { PeerLogCode } from "../logMessage.ts";
import type { LeaderRole, LearnerRole } from "../requests/serverRole.ts";
import type { ZooKeeperServer } from "../requests/zooKeeperServer.ts";
import type { EpochKind } from "../storage/epochFiles.ts";
import type { LearnerHandler } from "./leader/learnerHandler.ts";
import type { DigestRecovery } from "./learner/digestMismatch.ts";
import type { QuorumConfig } from "./quorum/quorumConfig.ts";

/** Interval at which both sides log the progress of a long sync. */
export const syncProgressIntervalMs = 10_000;

/** A transaction from the leader in its log format: header, record, and digest. */
export interface ProposedTxn {
  readonly zxid: bigint;
  readonly data: Uint8Array;
}

/** Describes why a server stopped leading, following or observing, and what still needs to be cleaned up. */
export interface RoleEndInfo {
  /** The client-facing server, or null if this member never started serving clients in this role. */
  readonly server: ZooKeeperServer | null;
  /** Logged transactions that have not been applied yet. See `PeerHistory.deferTxns`. */
  readonly uncommitted: readonly ProposedTxn[];
  readonly reason: string;
  /** Whether the in-memory tree differs from the state on disk. */
  readonly isDirty: boolean;
  /** True if the leader stepped down because it lost its quorum. */
  readonly hasLostQuorum?: boolean;
}

/** How a role takes part in keeping client connections through an election. */
export interface ConnectionRetention {
  /**
   * Returns the moves that this member has seen in its last epoch. A learner calls this with its leader's
   * epoch before it acknowledges anything, and a leader calls it with null.
   */
  reportMoves(leaderEpoch: number | null): MoveReport;
  /**
   * Called before `onEstablished`. `moves` is the count of the new epoch. Both arguments are null if the
   * leader announces no moves.
   */
  prepareRole(moves: MoveCount | null, summary: MoveSummary | null, isLeader: boolean): void;
  /** Called once `server` enforces leases, and before it applies a transaction. */
  resumeClients(server: ZooKeeperServer): void;
  /** Called when a learner receives MOVE. */
  onMove(): void;
}

/** Callbacks from a `Leader` or `Learner` to the quorum peer that owns it. */
export interface RoleListener {
  /** Null or omitted unless this member keeps its connections through elections. */
  readonly retention?: ConnectionRetention | null;
  /**
   * Records a configuration that was proposed or received from the leader. It is persisted before the call
   * returns.
   */
  setLastSeenConfig(config: QuorumConfig): void;
  /**
   * Activates a configuration with the given leader, or with the current leader if `designatedLeader` is
   * null. Returns true if this server's role or leader changes, in which case the caller must stop leading or
   * following.
   */
  activateConfig(config: QuorumConfig, designatedLeader: bigint | null, zxid: bigint): boolean;
  /**
   * Called when the quorum is established and the epoch is persisted locally. Returns the client-facing
   * server.
   */
  onEstablished(role: LeaderRole | LearnerRole, epoch: number): ZooKeeperServer;
  /** Called when one of this server's learners starts serving clients. */
  onLearnerServing(): void;
  /**
   * Called when this server stops leading, following or observing, except on shutdown. It then returns to
   * leader election.
   */
  onRoleEnd(end: RoleEndInfo): void;
  report(level: "info" | "warn" | "error", message: string, code?: PeerLogCode): void;
}

/** Whether a learner may synchronize with a leader in any way, only by a snapshot, or not at all. */
export type LeaderAdmission = "sync" | "snapshot" | "reject";

/** `hasKeptTree` is true if the data files were not loaded again. */
export type TruncateCallback = (isTruncated: boolean, hasKeptTree?: boolean) => void;

/**
 * Operations that synchronization performs on a member's log, tree, and epochs. Only one operation runs at a
 * time. `done` is called asynchronously, once the result is on disk.
 */
export interface SyncHistory {
  /** Checks the identity in LEADERINFO, which is null if the leader has sent none. Completes at once. */
  admitLeader?(history: HistoryId | null, epoch: number): LeaderAdmission;
  /** Takes the leader's secret for session passwords, which is on disk before the next epoch is. */
  adoptSecret?(secret: SessionSecret | null): void;
  writeEpoch(kind: EpochKind, epoch: number, done: () => void): void;
  /** Applies the rest of the log to the tree, because the leader has all of it. This completes at once. */
  applyDeferredTxns(): void;
  /**
   * Truncates the log, snapshots, and tree after `zxid`. A later snapshot would otherwise restore
   * transactions that were never committed (ZOOKEEPER-4837). `isTruncated` is false if the files do not reach
   * back to `zxid`.
   */
  truncate(zxid: bigint, done: TruncateCallback): void;
  /**
   * Replaces the tree with the snapshot that follows on the leader connection. The snapshot is fuzzy and is
   * not written to disk yet.
   */
  receiveSnapshot(zxid: bigint, done: () => void): void;
  /** Applies committed transactions to the received snapshot, in memory only. More must follow. */
  applyToSnapshot(committedTxns: readonly ProposedTxn[]): void;
  /**
   * Applies the transactions committed during the snapshot transfer, which makes the tree consistent. Then
   * saves a snapshot at `zxid`, the zxid of the last of those transactions, and deletes all later log entries
   * and snapshots.
   */
  saveSnapshot(zxid: bigint, committedTxns: readonly ProposedTxn[], done: () => void): void;
  /** Appends committed transactions to the log and applies them once they are on disk. */
  logAndApply(committedTxns: readonly ProposedTxn[], done: () => void): void;
}

/** The log and tree operations that a learner needs, both while syncing and while following or observing. */
export interface LearnerHistory extends SyncHistory {
  append(proposal: ProposedTxn): void;
  /** Called after the client-facing server has applied the transaction. */
  onCommitted(proposal: ProposedTxn): void;
  /**
   * Whether this server's tree has diverged from those of the other members. If so, this server does not
   * serve clients until it receives a snapshot from a leader.
   */
  needsSnapshot: boolean;
  readonly digestRecovery: DigestRecovery;
}

/** Reads the on-disk logs for one learner, one call at a time. See `CatchUpReader`. */
export interface HistoryReader {
  /** @param isAnySize Whether to accept a DIFF that is larger than snapshotSizeFactor allows. */
  canServeDiff(
    afterZxid: bigint,
    untilZxid: bigint,
    isAnySize: boolean,
    done: (canServe: boolean) => void,
  ): void;
  /** The result is the next batch, or the reason why it cannot be read. */
  read(afterZxid: bigint, untilZxid: bigint, done: (result: readonly ProposedTxn[] | string) => void): void;
  /** May be called while a call is pending, whose result must then be ignored. */
  close(): void;
}

/** Gives a leader or observer master access to the logs and snapshots from which it syncs learners. */
export interface SyncSourceHistory {
  /** Until the reader is closed, periodic purges retain the transactions after `afterZxid`. */
  openReader(afterZxid: bigint): HistoryReader;
  /**
   * Flushes `learner.out`, then sends `chunks`. If `chunks` is null, sends a snapshot of the current state
   * followed by its signature. Each chunk is generated only after the connection has accepted the previous
   * one, which `onChunkSent` reports. Packets added to `learner.out` during the transfer are held until
   * `done` is called.
   */
  stream(
    learner: LearnerHandler,
    chunks: Iterable<Uint8Array> | null,
    onChunkSent: (bytes: number) => void,
    done: () => void,
  ): void;
}

/**
 * The storage operations that a leader needs: syncing learners, persisting epochs and recording proposals.
 */
export interface LeaderHistory extends SyncSourceHistory {
  writeEpoch(kind: EpochKind, epoch: number, done: () => void): void;
  /** Applies the rest of the log to the tree. */
  applyDeferredTxns(): void;
  /** Called when this server starts leading. From then on, its tree is authoritative for the ensemble. */
  onBecomeLeader(): void;
  /** Called when one of this server's proposals is being logged. */
  onProposed(zxid: bigint): void;
  /**
   * Called when one of this server's proposals is committed. The proposal is applied before the next input is
   * handled.
   */
  onProposalCommitted(zxid: bigint): void;
}
