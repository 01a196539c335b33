import type { ZabraError } from "../../../util/zabraError.ts";
import type { RestoredState } from "../../requests/maintenance/loadRestoredState.ts";
import type { TreeLoader } from "../../requests/maintenance/treeAndSessionRecovery.ts";
import type { SessionPasswords } from "../../requests/sessions/sessionPasswords.ts";
import type { SessionTimeouts } from "../../requests/sessions/sessionTracker.ts";
import type { DropReason, SuspendedClients } from "../../requests/suspendedClients.ts";
import { createCommittedLogAppender, type CommittedLog } from "../../storage/committedLog.ts";
import { noHistoryRecord } from "../../storage/historyFile.ts";
import type { Tree } from "../../tree/tree.ts";
import type { DataLossReason } from "../election/types.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import type { ProposedTxn } from "../roleInterfaces.ts";

/**
 * The two epochs that a peer persists alongside its log and snapshots. They prevent the leader of an earlier
 * epoch from regaining leadership.
 */
export interface Epochs {
  /** The highest epoch that this peer has promised to follow (acceptedEpoch). */
  accepted: number;
  /** The epoch of the leader that this peer last synced its history with (currentEpoch). */
  current: number;
}

/**
 * Hooks for an unlisted observer, that is, an observer that does not appear in the ensemble's configuration.
 * An unlisted observer checks digests itself, so a digest mismatch does not trigger a snapshot sync.
 */
export interface UnlistedObserverHooks {
  /**
   * Called when a transaction is applied to the tree. `isExact` is false if the tree may already contain
   * changes from later transactions, as after a fuzzy snapshot.
   */
  onApplied(proposal: ProposedTxn, isExact: boolean): void;
  /**
   * Derives the observer's local configuration from the ensemble's configuration. The result has version 0,
   * so no voter adopts it.
   */
  deriveLocalConfig(config: QuorumConfig): QuorumConfig;
}

/** Peer state that is retained across roles and elections. */
export class PeerData {
  tree: Tree;
  timeouts: SessionTimeouts;
  readonly committedLog: CommittedLog;
  readonly epochs: Epochs;
  /** The zxid of the last transaction applied to the tree. */
  lastZxid: bigint;
  /** Loads snapshots and transactions into `tree` and `timeouts`. */
  loader: TreeLoader;
  /** The corruption found in the logs or snapshots. Null if they are intact or have been repaired. */
  corruption: ZabraError | null = null;
  /** Which history the data belongs to. Only `HistoryGuard` changes it after startup. */
  historyRecord = noHistoryRecord;
  /** Null on an unlisted observer, which takes no part in the ensemble's secret. */
  sessionPasswords: SessionPasswords | null = null;
  /** Timestamps of this peer's previous automatic repairs (`readRepairTimes`). */
  repairTimesMs: readonly number[] = [];
  /**
   * Whether the operator has marked this peer's data as trusted by creating the `initialize` file. The
   * override applies until the peer first serves clients.
   */
  hasOverride = false;
  #hasLostLogs = false;
  /** Hooks for an observer that does not appear in the ensemble's configuration. Null on any other server. */
  unlistedObserver: UnlistedObserverHooks | null = null;
  /** The clients that are waiting for the next role. They see every transaction that is applied meanwhile. */
  suspendedClients: SuspendedClients | null = null;

  /**
   * @param loader Must already be set up to add the transactions it loads to `committedLog` (see
   *   `createCommittedLogAppender`).
   */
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

  dropSuspendedClients(reason: DropReason): void {
    this.suspendedClients?.dropAll(reason);
    this.suspendedClients = null;
  }

  /** Replaces all of this peer's data with a restored state. */
  replace({ tree, timeouts, loader, zxid }: RestoredState): void {
    this.tree = tree;
    this.timeouts = timeouts;
    this.loader = loader;
    this.lastZxid = zxid;
    this.committedLog.clear();
    loader.onTxn = createCommittedLogAppender(this.committedLog);
  }

  /**
   * Discards the data loaded from corrupt files. Until a leader sends it a snapshot, the peer has an empty
   * tree and zxid -1, so its vote does not count. Call this only after `checkRepairable` has succeeded.
   */
  discard(corruption: ZabraError): void {
    this.corruption = corruption;
    this.lastZxid = -1n;
    this.committedLog.clear();
    this.loader.reset();
    this.loader.finishSnapshot(0n);
  }

  /**
   * Records that the logs are missing, so that the peer votes with epoch 0. The currentEpoch file is left
   * unchanged because the logs may become available again.
   */
  markLogsLost(): void {
    this.#hasLostLogs = true;
    this.epochs.current = 0;
  }

  /** Why this peer may be missing writes that it has acknowledged, or null if its log can be trusted. */
  get dataLoss(): DataLossReason | null {
    if (this.corruption !== null) return "corrupt";
    if (this.lastZxid === -1n) return "noDatabase";
    if (this.epochs.current > 0 || this.hasOverride) return null;
    return this.#hasLostLogs ? "lostLogs" : "empty";
  }

  /**
   * True if the tree was discarded, or if loading it revealed a digest mismatch or a possible gap in the log.
   */
  get isSuspect(): boolean {
    const { isDigestValid, hasPossibleGap } = this.loader;
    return this.corruption !== null || (this.unlistedObserver === null && (!isDigestValid || hasPossibleGap));
  }

  /**
   * Applies a logged transaction while the peer is not serving clients.
   * @param isExact Whether the tree must match the digest in the transaction.
   */
  apply(proposal: ProposedTxn, isExact = true): void {
    const { zxid, data } = proposal;
    if (zxid <= this.lastZxid) return;
    this.loader.shouldCompareDigests = isExact;
    const clients = this.suspendedClients;
    this.loader.applyTxn(data, 0, data.length, clients === null ? undefined : (txn) => clients.tryApply(txn));
    this.loader.shouldCompareDigests = true;
    this.lastZxid = zxid;
    this.unlistedObserver?.onApplied(proposal, isExact);
  }

  /** Records a transaction that a `ZooKeeperServer` has applied. */
  onCommitted(proposal: ProposedTxn): void {
    this.committedLog.add(proposal);
    this.lastZxid = proposal.zxid;
    if (this.unlistedObserver !== null) this.unlistedObserver.onApplied(proposal, true);
  }
}
