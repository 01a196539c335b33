import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import type { HistoryId } from "../../../../protocol/records/election.ts";
import { encodeLeaderInfo } from "../../../../protocol/records/extensions.ts";
import { learnerProtocolVersion, PacketType } from "../../../../protocol/records/quorum.ts";
import { formatHex, getCounter, makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { assert } from "../../../util/assert.ts";
import { formatMegabytes } from "../../../util/byteSizes.ts";
import type { ServerMetrics } from "../../metrics/serverMetrics.ts";
import type { CommittedLog, CommittedProposal } from "../../storage/committedLog.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import {
  syncProgressIntervalMs,
  type HistoryReader,
  type RoleListener,
  type SyncSourceHistory,
} from "../roleInterfaces.ts";
import type {
  LearnerConnections,
  LearnerMasterOptions,
  SyncRetryBySid,
} from "./learnerAdmissionAndTimeouts.ts";
import { diffChunkBytes, LearnerBacklog } from "./learnerBacklog.ts";
import type { LearnerHandler, LearnerPhase, SyncKind } from "./learnerHandler.ts";

/**
 * A learner whose backlog grows by this much while it is being sent is slower than the writes. It is
 * disconnected, because it would hold back purges forever.
 */
export const maxBacklogGrowthBytes = 1024 * 1024 * 1024;

/** Maximum number of servers for which the outcome of an interrupted sync is remembered. */
const maxInterruptedSyncs = 1000;

/** The leader's transaction history and settings, from which a sync plan is built. */
export interface SyncPlanInput {
  /** The last zxid applied to the leader's tree. */
  readonly lastProcessedZxid: bigint;
  readonly committedLog: CommittedLog;
  /** Whether to always send a snapshot (zookeeper.forceSnapshotSync). */
  readonly forceSnapshot: boolean;
  /**
   * The zxid up to which the on-disk logs were found to continue the learner's history, or null if they do
   * not or a snapshot is cheaper.
   */
  readonly checkedZxid: bigint | null;
}

/**
 * Describes how to sync a learner. Each proposal is followed by its COMMIT. `zxid` is the value sent in the
 * first packet:
 * - DIFF: the latest committed zxid, or the learner's own zxid if it is up to date
 * - TRUNC: the last zxid that the learner retains
 * - SNAP: the tree's last zxid
 */
export interface SyncPlan {
  readonly kind: "DIFF" | "TRUNC" | "SNAP";
  readonly zxid: bigint;
  /** The learner's last zxid after the truncation or snapshot, if any. */
  readonly startZxid: bigint;
  /** The transactions after `startZxid` and up to this zxid come from the on-disk logs. */
  readonly loggedZxid: bigint;
  /** The transactions after `loggedZxid`. */
  readonly proposals: readonly CommittedProposal[];
}

/** Chooses the plan for a learner whose last logged zxid is `peerZxid` (LearnerHandler.syncFollower). */
export function planSync(peerZxid: bigint, history: SyncPlanInput): SyncPlan {
  const { lastProcessedZxid, committedLog, forceSnapshot, checkedZxid } = history;
  // If the committed log is empty, both bounds are the tree's last zxid.
  const minZxid = committedLog.minZxid ?? lastProcessedZxid;
  const maxZxid = committedLog.maxZxid ?? lastProcessedZxid;
  const txns = Array.from(committedLog);
  const plan = (kind: SyncPlan["kind"], zxid: bigint, startZxid = zxid, loggedZxid = startZxid): SyncPlan => {
    const proposals = txns.filter((txn) => txn.zxid > loggedZxid);
    return { kind, zxid, startZxid, loggedZxid, proposals };
  };
  if (forceSnapshot) return plan("SNAP", lastProcessedZxid);
  if (peerZxid === lastProcessedZxid) return plan("DIFF", peerZxid);
  // A learner at the start of an epoch has every transaction of the earlier epochs.
  const isAtEpochStart = getCounter(peerZxid) === 0;
  if (peerZxid > maxZxid) {
    if (!isAtEpochStart) return plan("TRUNC", maxZxid);
  } else if (peerZxid >= minZxid) {
    // Otherwise, the learner has uncommitted transactions, and a truncation would cross an epoch boundary.
    if (isAtEpochStart || txns.some(({ zxid }) => zxid === peerZxid)) return plan("DIFF", maxZxid, peerZxid);
  } else if (checkedZxid !== null)
    // Whatever the committed log has evicted since the check is in the logs too.
    return plan("DIFF", maxZxid, peerZxid, committedLog.minZxid ?? checkedZxid);
  return plan("SNAP", lastProcessedZxid);
}

/** The interface through which `LearnerSyncer` queries and notifies the leader or observer master. */
export interface SyncSource {
  /** The epoch that the learners follow. */
  getEpoch(): number;
  /** The last zxid applied to the server's tree. */
  getLastProcessedZxid(): bigint;
  /**
   * Returns the configuration to send in NEWLEADER. Learners activate it on UPTODATE, so it must be committed
   * by then.
   */
  getNewLeaderConfig(): QuorumConfig;
  /** Whether a server that connects as an observer votes in a proposed configuration. */
  isPendingVoter?(sid: bigint): boolean;
  /** Whether the learner keeps connections, in which case it is only a few seconds behind. */
  hasSuspendedClients?(learner: LearnerHandler): boolean;
  /**
   * Returns an earlier zxid than the learner's last one if the learner is known to diverge right after it.
   */
  getRetainedZxid?(learner: LearnerHandler): bigint;
  /** Called when the sync begins. The learner discards any transactions after `committedZxid`. */
  onSyncStart?(learner: LearnerHandler, committedZxid: bigint): void;
  /** Called when every commit has been queued for the learner, just before NEWLEADER. */
  onCaughtUp?(learner: LearnerHandler): void;
  /** Called when NEWLEADER has been queued for the learner. */
  onNewLeaderSent?(learner: LearnerHandler): void;
  /** Called when the learner has received a chunk of sync data. */
  onSyncProgress?(learner: LearnerHandler): void;
}

/** A sync, from its first packet until NEWLEADER. */
interface Transfer {
  readonly learner: LearnerHandler;
  readonly backlog: LearnerBacklog;
  readonly reader: HistoryReader;
  sentBytes: number;
  reportedMs: number;
}

/**
 * Synchronizes learners, from LEADERINFO to UPTODATE (LearnerHandler in ZooKeeper 3.9.6;
 * spec/peer.md#sync-choice).
 *
 *     LEADERINFO -> DIFF, TRUNC or SNAP -> backlog -> NEWLEADER -> ACK from the learner -> UPTODATE
 */
export class LearnerSyncer {
  readonly #options: LearnerMasterOptions;
  readonly #history: SyncSourceHistory;
  readonly #log: Pick<RoleListener, "report">;
  readonly #nowMs: () => number;
  readonly #learners: LearnerConnections;
  readonly #source: SyncSource;
  readonly #throttler: LearnerSyncThrottler;
  readonly #readerByLearner = new Map<LearnerHandler, HistoryReader>();
  /** Learners that have been sent a whole snapshot. */
  readonly #snapshotRecipients = new WeakSet<LearnerHandler>();
  readonly #retryBySid: SyncRetryBySid;

  constructor(
    options: LearnerMasterOptions,
    history: SyncSourceHistory,
    log: Pick<RoleListener, "report">,
    nowMs: () => number,
    learners: LearnerConnections,
    source: SyncSource,
  ) {
    this.#options = options;
    this.#history = history;
    this.#log = log;
    this.#nowMs = nowMs;
    this.#learners = learners;
    this.#source = source;
    this.#retryBySid = options.syncRetryBySid ?? new Map();
    this.#throttler = new LearnerSyncThrottler(options.maxConcurrentSyncs, options.metrics);
  }

  /** Sends the epoch, the identity and the secret to the learner, which responds with ACKEPOCH. */
  sendLeaderInfo(learner: LearnerHandler, epoch: number, history: HistoryId | null): void {
    learner.transitionTo("informed", this.#nowMs());
    const data = encodeLeaderInfo(learnerProtocolVersion, {
      history,
      secret: this.#options.getSecret?.(learner) ?? null,
    });
    this.#learners.send(learner, PacketType.LEADERINFO, makeZxid(epoch, 0), data);
  }

  /** Sends everything that the learner is missing after `learner.peerZxid`, followed by NEWLEADER. */
  startSync(learner: LearnerHandler): void {
    learner.transitionTo("syncing", this.#nowMs());
    const { sid } = learner;
    const peerZxid = this.#getRetainedZxid(learner);
    const { committedLog, forceSnapshot } = this.#options;
    const minZxid = committedLog.minZxid ?? this.#source.getLastProcessedZxid();
    const retry = this.#retryBySid.get(sid);
    this.#retryBySid.delete(sid);
    if (forceSnapshot || peerZxid >= minZxid || retry?.kind === "SNAP") return this.#sendSync(learner, null);
    const hasSavedSnapshot = retry !== undefined && retry.peerZxid !== learner.peerZxid;
    const isAnySize = hasSavedSnapshot || this.#source.hasSuspendedClients?.(learner) === true;
    this.#getReader(learner, peerZxid).canServeDiff(peerZxid, minZxid, isAnySize, (canServe) => {
      if (learner.isClosed) return;
      if (!canServe) this.#closeReader(learner);
      this.#sendSync(learner, canServe ? minZxid : null);
    });
  }

  /** Called when the learner has acknowledged NEWLEADER. */
  onSynced(learner: LearnerHandler): void {
    learner.transitionTo("synced", this.#nowMs());
    this.#throttler.onSynced(learner);
  }

  /** Sends UPTODATE, which allows the learner to serve clients. */
  sendUpToDate(learner: LearnerHandler, data: Uint8Array | null = null): void {
    learner.transitionTo("serving", this.#nowMs());
    this.#learners.renewDeadline(learner);
    this.#learners.send(learner, PacketType.UPTODATE, -1n, data);
  }

  /** Called when the learner has disconnected. `phase` is the learner's last phase before the disconnect. */
  onDisconnect(learner: LearnerHandler, phase: LearnerPhase): void {
    if (phase === "syncing") this.#throttler.onTransferEnd(learner);
    this.#throttler.release(learner);
    // The learner may have timed out while the logs were being checked.
    if (phase === "syncing" && learner.backlog === null && this.#readerByLearner.has(learner))
      this.#setRetryKind(learner, "SNAP");
    // Saving a large snapshot can exceed initLimit or the queue limit. The learner still saves it.
    if (this.#snapshotRecipients.has(learner) && !learner.isServing) this.#setRetryKind(learner, "DIFF");
    learner.backlog = null;
    this.#closeReader(learner);
  }

  #setRetryKind({ sid, peerZxid }: LearnerHandler, kind: SyncKind): void {
    if (this.#retryBySid.size >= maxInterruptedSyncs) this.#retryBySid.clear();
    this.#retryBySid.set(sid, { kind, peerZxid });
  }

  #getRetainedZxid(learner: LearnerHandler): bigint {
    return this.#source.getRetainedZxid?.(learner) ?? learner.peerZxid;
  }

  #getReader(learner: LearnerHandler, afterZxid: bigint): HistoryReader {
    const reader = this.#readerByLearner.get(learner) ?? this.#history.openReader(afterZxid);
    this.#readerByLearner.set(learner, reader);
    return reader;
  }

  #closeReader(learner: LearnerHandler): void {
    this.#readerByLearner.get(learner)?.close();
    this.#readerByLearner.delete(learner);
  }

  #sendSync(learner: LearnerHandler, checkedZxid: bigint | null): void {
    const { committedLog, forceSnapshot } = this.#options;
    const lastProcessedZxid = this.#source.getLastProcessedZxid();
    const retainedZxid = this.#getRetainedZxid(learner);
    const plan = planSync(retainedZxid, { lastProcessedZxid, committedLog, forceSnapshot, checkedZxid });
    const { startZxid, loggedZxid } = plan;
    // DIFFERS: ZooKeeper sends a snapshot instead of this TRUNC once it has committed a transaction.
    const mustTruncate = plan.kind === "DIFF" && retainedZxid !== learner.peerZxid;
    const { kind, zxid } = mustTruncate ? ({ kind: "TRUNC", zxid: retainedZxid } as const) : plan;
    const isVoter = learner.isParticipant || this.#source.isPendingVoter?.(learner.sid) === true;
    const rejectionReason = this.#throttler.tryAcquire(learner, kind === "SNAP" ? "SNAP" : "DIFF", isVoter);
    if (rejectionReason !== null) {
      this.#closeReader(learner);
      return this.#learners.disconnect(learner, rejectionReason);
    }
    this.#log.report(
      "info",
      `server ${learner.sid} is at ${formatHex(learner.peerZxid)}; sending ${kind} ${formatHex(zxid)} ` +
        (loggedZxid > startZxid ? "from the transaction log" : `with ${plan.proposals.length} transactions`),
    );
    this.#learners.send(learner, PacketType[kind], zxid, null);
    if (learner.isClosed) return;
    const backlog = new LearnerBacklog(plan, makeZxid(this.#source.getEpoch(), 0), learner.isParticipant);
    const reader = this.#getReader(learner, startZxid);
    const transfer = { learner, backlog, reader, sentBytes: 0, reportedMs: this.#nowMs() };
    learner.backlog = backlog;
    learner.isForwarding = true;
    this.#source.onSyncStart?.(learner, zxid);
    if (kind !== "SNAP") return this.#sendBatch(transfer);
    this.#stream(transfer, null, () => {
      backlog.growthBytes = 0;
      this.#onBatchSent(transfer, Infinity);
    });
  }

  /** Sends the oldest part of the backlog. */
  #sendBatch(transfer: Transfer): void {
    const { learner, backlog, reader } = transfer;
    const send = (batchBytes: number, txns: readonly CommittedProposal[]): void =>
      this.#stream(transfer, backlog.encodeChunks(txns), () => this.#onBatchSent(transfer, batchBytes));
    const range = backlog.getLogRange();
    if (range === null) return send(backlog.cachedBytes, backlog.takeCached());
    reader.read(range.afterZxid, range.untilZxid, (result) => {
      if (learner.isClosed) return;
      this.#onProgress(transfer, 0);
      if (typeof result !== "string") return send(Infinity, result);
      this.#setRetryKind(learner, "SNAP");
      this.#learners.disconnect(learner, `${result}; it will receive a snapshot when it reconnects`);
    });
  }

  /**
   * Continues with the backlog, or hands the learner over to the broadcast.
   * @param batchBytes The size of the batch if it was the whole backlog, otherwise Infinity.
   */
  #onBatchSent(transfer: Transfer, batchBytes: number): void {
    const { learner, backlog } = transfer;
    const { cachedBytes, growthBytes } = backlog;
    if (growthBytes > maxBacklogGrowthBytes)
      return this.#learners.disconnect(
        learner,
        `server ${learner.sid} is too slow: it fell behind by another ${formatMegabytes(growthBytes)} while ` +
          "catching up. Check its network and disk",
      );
    // Under heavy load, the backlog stops shrinking at the amount that commits while a batch is sent.
    const isMinimal = cachedBytes <= diffChunkBytes || cachedBytes >= batchBytes;
    const canQueue = isMinimal && cachedBytes <= this.#options.maxOutboundBytes / 8;
    if (backlog.getLogRange() !== null || !canQueue) return this.#sendBatch(transfer);
    // Nothing can commit between here and NEWLEADER, from which on the learner receives the broadcast.
    for (const txn of backlog.takeCached())
      backlog.send(txn, (type, zxid, data) => this.#learners.send(learner, type, zxid, data));
    this.#source.onCaughtUp?.(learner);
    if (!learner.isClosed) this.#sendNewLeader(learner);
  }

  #stream(transfer: Transfer, chunks: Iterable<Uint8Array> | null, done: () => void): void {
    this.#history.stream(
      transfer.learner,
      chunks,
      (bytes) => this.#onProgress(transfer, bytes),
      () => {
        if (!transfer.learner.isClosed) done();
      },
    );
  }

  /** Treats progress as a heartbeat, because a learner sends nothing while it is syncing. */
  #onProgress(transfer: Transfer, sentBytes: number): void {
    const { learner, backlog } = transfer;
    if (learner.isClosed) return;
    this.#learners.renewDeadline(learner);
    this.#source.onSyncProgress?.(learner);
    transfer.sentBytes += sentBytes;
    if (this.#nowMs() - transfer.reportedMs < syncProgressIntervalMs) return;
    transfer.reportedMs = this.#nowMs();
    this.#log.report(
      "info",
      `still syncing server ${learner.sid}: sent ${formatMegabytes(transfer.sentBytes)}, at ` +
        `${formatHex(backlog.sentZxid)} of ${formatHex(this.#source.getLastProcessedZxid())}`,
    );
  }

  #sendNewLeader(learner: LearnerHandler): void {
    learner.transitionTo("told", this.#nowMs());
    learner.backlog = null;
    this.#closeReader(learner);
    if (learner.syncKind === "SNAP") this.#snapshotRecipients.add(learner);
    this.#throttler.onTransferEnd(learner);
    this.#learners.renewDeadline(learner);
    const { text: configText } = this.#source.getNewLeaderConfig();
    const writer = new JuteWriter(configText.length);
    writer.writeText(configText);
    this.#learners.send(learner, PacketType.NEWLEADER, makeZxid(this.#source.getEpoch(), 0), writer.view());
    this.#source.onNewLeaderSent?.(learner);
  }
}

/**
 * Tracks concurrent learner syncs and rejects observers above the limit. A sync lasts from its first packet
 * until the learner acknowledges NEWLEADER. The `mntr` metrics are updated at the same points as in ZooKeeper
 * 3.9.6 (LearnerSyncThrottler and LearnerHandler.run).
 */
export class LearnerSyncThrottler {
  readonly #limitByKind: Readonly<Record<SyncKind, number>>;
  readonly #metrics: ServerMetrics | undefined;
  readonly #counts: Record<SyncKind, number> = { SNAP: 0, DIFF: 0 };

  /** @param metrics If omitted, no metrics are recorded for `mntr`. */
  constructor(limitByKind: Readonly<Record<SyncKind, number>>, metrics?: ServerMetrics) {
    this.#limitByKind = limitByKind;
    this.#metrics = metrics;
  }

  /**
   * Reserves a slot for a sync. Returns null on success, or the reason for the rejection. Voters count
   * toward the limit but are never rejected, because they may be needed for a quorum.
   */
  tryAcquire(learner: LearnerHandler, kind: SyncKind, isVoter = learner.isParticipant): string | null {
    assert(learner.syncKind === null, "learner is already syncing");
    const count = this.#counts[kind];
    if (!isVoter && count >= this.#limitByKind[kind])
      return `too many concurrent ${kind} syncs (${count} in progress)`;
    this.#counts[kind]++;
    learner.syncKind = kind;
    this.#recordInFlightCount(kind);
    if (kind === "DIFF") this.#metrics?.counters.diffCount.add(1);
    return null;
  }

  /** Called when all sync data has been sent or the transfer has failed. */
  onTransferEnd({ syncKind }: LearnerHandler): void {
    if (syncKind === "SNAP") this.#metrics?.counters.snapCount.add(1);
  }

  /** Called when the learner is in sync. */
  onSynced(learner: LearnerHandler): void {
    const { syncKind } = learner;
    this.release(learner);
    if (syncKind !== null) this.#recordInFlightCount(syncKind);
  }

  /** Called when the learner has finished syncing or has disconnected. */
  release(learner: LearnerHandler): void {
    const { syncKind } = learner;
    if (syncKind === null) return;
    assert(this.#counts[syncKind] > 0, "sync count underflow");
    this.#counts[syncKind]--;
    learner.syncKind = null;
  }

  #recordInFlightCount(kind: SyncKind): void {
    const { inflightSnapCount, inflightDiffCount } = this.#metrics?.summaries ?? {};
    (kind === "SNAP" ? inflightSnapCount : inflightDiffCount)?.add(this.#counts[kind]);
  }
}
