import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import type { RestoredState } from "../server/upkeep/restoredState.ts";
import type { TreeLoader } from "../server/upkeep/treeLoader.ts";
import type { SessionTimeouts } from "../sessions/sessionTimeouts.ts";
import type { Tree } from "../tree/tree.ts";
import { keep } from "../copyBytes.ts";
import type { CommittedLog } from "../storage/committedLog.ts";
import type { ZabraError } from "../zabraError.ts";
import type { Proposed } from "../zab/roleOwner.ts";

/**
 * Two numbers that a member stores beside its log and snapshots. They keep the leader of an old epoch from
 * coming back.
 */
export interface Epochs {
  /** The newest epoch that this member has promised to follow (acceptedEpoch). */
  accepted: number;
  /** The epoch of the leader from which this member has its history (currentEpoch). */
  current: number;
}

/** Adds the transactions that a start replays to the committed log, because a learner may need them. */
export function keepCommitted(
  committedLog: CommittedLog,
): (zxid: bigint, bytes: Uint8Array, start: number, end: number) => void {
  return (zxid, bytes, start, end) => committedLog.add({ zxid, data: keep(bytes.subarray(start, end)) });
}

/**
 * Makes a server a guest of its ensemble: an observer that no list of members names. A guest judges digests
 * by itself, so a tree in doubt costs no snapshot.
 */
export interface GuestWitness {
  /** A transaction is applied to the tree. `isExact`: the tree has no part of a later one. */
  applied(proposed: Proposed, isExact: boolean): void;
  /** Returns the list to go by, given one of the ensemble. Its version is 0, so no voter adopts it. */
  membersBy(config: QuorumConfig): QuorumConfig;
}

/** The data of a member that outlives its roles and elections. */
export class PeerData {
  tree: Tree;
  timeouts: SessionTimeouts;
  readonly committedLog: CommittedLog;
  readonly epochs: Epochs;
  /** The zxid of the newest transaction that is applied to the tree. */
  lastZxid: bigint;
  /** Loads into `tree` and `timeouts`. */
  loader: TreeLoader;
  /** What is wrong with the logs or snapshots, until they are repaired. Null if they are whole. */
  damage: ZabraError | null = null;
  /** When this member has repaired itself so far (`readRepairs`). */
  repairsMs: readonly number[] = [];
  /**
   * Whether the operator has vouched for this member's data with the file `initialize`. It applies until the
   * member first serves clients.
   */
  hasOverride = false;
  /** Whether this process has found its logs lost. That matters until it has synchronized. */
  hasLostLogs = false;
  /** Null unless this server is a guest. */
  guest: GuestWitness | null = null;

  /** @param loader Already adds what it loads to `committedLog` (`keepCommitted`). */
  constructor(
    tree: Tree,
    timeouts: SessionTimeouts,
    committedLog: CommittedLog,
    loader: TreeLoader,
    epochs: Epochs,
    lastZxid: bigint,
  ) {
    this.tree = tree;
    this.timeouts = timeouts;
    this.committedLog = committedLog;
    this.epochs = epochs;
    this.lastZxid = lastZxid;
    this.loader = loader;
  }

  /** Takes over a restored state in place of everything that this member had. */
  replace({ tree, timeouts, loader, zxid }: RestoredState): void {
    this.tree = tree;
    this.timeouts = timeouts;
    this.loader = loader;
    this.lastZxid = zxid;
    this.committedLog.clear();
    loader.onTxn = keepCommitted(this.committedLog);
  }

  /**
   * Gives up what was read from damaged files. The member has an empty tree and the zxid -1, with which it
   * has no vote, until a leader has sent it a snapshot. `admitDamage` must have allowed that.
   */
  lose(damage: ZabraError): void {
    this.damage = damage;
    this.lastZxid = -1n;
    this.committedLog.clear();
    this.loader.reset();
    this.loader.snapshotLoaded(0n);
  }

  /** The member votes with epoch 0 from now on. The file currentEpoch stays, because the logs may return. */
  loseLogs(): void {
    this.hasLostLogs = true;
    this.epochs.current = 0;
  }

  /** Whether the tree is lost, or had a digest mismatch or a possible gap when it was last read. */
  get isInDoubt(): boolean {
    const { fitsDigest, hasPossibleGap } = this.loader;
    return this.damage !== null || (this.guest === null && (!fitsDigest || hasPossibleGap));
  }

  /**
   * Applies a logged transaction while no client is served. `isExact`: the tree must fit the digest in the
   * transaction.
   */
  apply(proposed: Proposed, isExact = true): void {
    const { zxid, data } = proposed;
    if (zxid <= this.lastZxid) return;
    this.loader.comparesDigests = isExact;
    this.loader.txn(data, 0, data.length);
    this.loader.comparesDigests = true;
    this.lastZxid = zxid;
    this.guest?.applied(proposed, isExact);
  }

  /** Records a transaction that a `ZooKeeperServer` has applied. */
  committed(proposed: Proposed): void {
    this.committedLog.add(proposed);
    this.lastZxid = proposed.zxid;
    if (this.guest !== null) this.guest.applied(proposed, true);
  }
}
