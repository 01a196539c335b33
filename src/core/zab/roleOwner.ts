import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import type { LeaderRole, LearnerRole } from "../server/role.ts";
import type { ZooKeeperServer } from "../server/zooKeeperServer.ts";
import type { EpochKind } from "../storage/epochFiles.ts";
import type { HistoryDone } from "../storage/diskHistories.ts";
import type { ConnectedLearner } from "./leader/connectedLearner.ts";
import type { DigestRecovery } from "./learner/digestRecovery.ts";

/** A transaction from the leader, as it is logged: header, record and digest. */
export interface Proposed {
  readonly zxid: bigint;
  readonly data: Uint8Array;
}

/** A role that has ended, and what it leaves to do. */
export interface RoleEnd {
  /** Null if the role ended before it served clients. */
  readonly server: ZooKeeperServer | null;
  /** Logged transactions that are not applied yet. They are applied before the next election. */
  readonly uncommitted: readonly Proposed[];
  readonly reason: string;
  /** Whether the tree in memory differs from the one on disk. */
  readonly isDirty: boolean;
  /** Whether a leader has lost contact with its followers. */
  readonly hasLostQuorum?: boolean;
}

/** The member that leads or learns, as its role sees it. */
export interface RoleOwner {
  /** A configuration was proposed, or is the leader's. It is on disk when the call returns. */
  see(config: QuorumConfig): void;
  /**
   * A configuration is in force, with the given leader, or the present one if that is null. Returns whether
   * this server gets another role or leader, and has to leave.
   */
  activate(config: QuorumConfig, designatedLeader: bigint | null, zxid: bigint): boolean;
  /** The ensemble is established in an epoch that is on disk here. Returns the server for clients. */
  established(role: LeaderRole | LearnerRole, epoch: number): ZooKeeperServer;
  /** A learner of this server serves clients. */
  learnerServes(): void;
  /** The role has ended by itself. The member looks for a leader again. */
  roleOver(end: RoleEnd): void;
  report(level: "info" | "warn" | "error", message: string): void;
}

/**
 * The log, tree and epochs of a member, as a synchronisation changes them. One change is made at a time.
 * `done` is called in a later input, when its result is on disk.
 */
export interface SyncHistory {
  writeEpoch(which: EpochKind, epoch: number, done: () => void): void;
  /**
   * Truncates log, snapshots and tree after `zxid`. A later snapshot would bring back transactions that were
   * never committed (ZOOKEEPER-4837). `isCut` is false if the files do not reach back to it.
   */
  truncate(zxid: bigint, done: (isCut: boolean) => void): void;
  /**
   * Replaces the tree by the snapshot that follows on the leader's connection. That snapshot is fuzzy, and is
   * not written to disk yet.
   */
  receiveSnapshot(zxid: bigint, done: () => void): void;
  /**
   * Applies what was committed while the snapshot was sent, which makes the tree exact. Then saves it as
   * snapshot `zxid`, that of the last of them, and deletes everything later in log and snapshots.
   */
  saveSnapshot(zxid: bigint, committed: readonly Proposed[], done: () => void): void;
  /** Appends committed transactions to the log, and applies them when they are on disk. */
  logAndApply(committed: readonly Proposed[], done: () => void): void;
}

/** The history of a server that learns, from its synchronisation to the end of its role. */
export interface LearnerHistory extends SyncHistory {
  append(proposed: Proposed): void;
  /** The server for clients has applied the transaction. */
  committed(proposed: Proposed): void;
  /** The tree differs from those of the others. It serves nobody until a leader has sent a snapshot. */
  needsSnapshot: boolean;
  readonly digestRecovery: DigestRecovery;
}

/** The history that a server brings its learners up to date from. */
export interface SourceHistory {
  /**
   * Reads transactions from the logs on disk: from the last one that is not above `zxid` up to `untilZxid`.
   * The result is null if the logs do not reach back that far or are too large. It is also null if the
   * transactions are longer than `bytesMax`.
   */
  readHistory(zxid: bigint, untilZxid: bigint, bytesMax: number, done: HistoryDone): void;
  /**
   * Writes out `learner.out`, then `pieces`, or a snapshot of the present state with its signature if that is
   * null. The next piece is made when the connection has taken the last one, which `taken` reports. Packets
   * that are added to `learner.out` meanwhile wait for `done`.
   */
  stream(
    learner: ConnectedLearner,
    pieces: Iterable<Uint8Array> | null,
    taken: () => void,
    done: () => void,
  ): void;
}

/** The history of a server that leads. */
export interface LeaderHistory extends SourceHistory {
  writeEpoch(which: EpochKind, epoch: number, done: () => void): void;
  /** From now on, the other members are compared with this tree. */
  leads(): void;
  /** A proposal of this server is on its way to the log. */
  proposed(zxid: bigint): void;
  /** A proposal of this server is committed, and applied in the same input. */
  decided(zxid: bigint): void;
}
