import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { LeaderInfo, learnerProtocolVersion, PacketType } from "../../../../protocol/records/quorum.ts";
import { formatHex, getCounter, getEpoch, makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { assert } from "../../../util/assert.ts";
import type { ServerMetrics } from "../../metrics/serverMetrics.ts";
import { estimateTxnBytes, type HistoryCallback } from "../../storage/catchUpReader.ts";
import type { CommittedLog, CommittedProposal } from "../../storage/committedLog.ts";
import { writePacket } from "../packetCodec.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import type { RoleListener, SyncSourceHistory } from "../roleInterfaces.ts";
import type { LearnerConnections, LearnerMasterOptions } from "./learnerAdmissionAndTimeouts.ts";
import type { LearnerHandler, LearnerPhase, SyncKind } from "./learnerHandler.ts";

/**
 * Maximum total size in bytes, across all learners, of transactions read from disk but not yet sent. A
 * learner that needs more receives a snapshot. DIFFERS: ZooKeeper has only a per-learner limit, based on
 * snapshotSizeFactor.
 */
export const historyBudgetBytes = 128 * 1024 * 1024;

/** The leader's transaction history and settings, from which a sync plan is built. */
export interface SyncPlanInput {
  /** The last zxid applied to the leader's tree. */
  readonly lastProcessedZxid: bigint;
  readonly committedLog: CommittedLog;
  /** Whether to always send a snapshot (zookeeper.forceSnapshotSync). */
  readonly forceSnapshot: boolean;
  /**
   * Returns transactions from the on-disk logs, starting with the last transaction at or before `zxid`.
   * Returns null if the logs do not reach back that far, if sending a snapshot is cheaper
   * (zookeeper.snapshotSizeFactor), or if syncing from the logs is disabled.
   */
  readFromDisk(zxid: bigint): Iterable<CommittedProposal> | null;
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
  readonly proposals: readonly CommittedProposal[];
  /** The learner's last zxid once this plan completes. Live proposals continue from there. */
  readonly syncedZxid: bigint;
}

/** Chooses the plan for a learner whose last logged zxid is `peerZxid` (LearnerHandler.syncFollower). */
export function planSync(peerZxid: bigint, history: SyncPlanInput): SyncPlan {
  const { lastProcessedZxid, committedLog, forceSnapshot } = history;
  // If the committed log is empty, both bounds are the tree's last zxid.
  const minZxid = committedLog.minZxid ?? lastProcessedZxid;
  const maxZxid = committedLog.maxZxid ?? lastProcessedZxid;
  const snapshotPlan: SyncPlan = {
    kind: "SNAP",
    zxid: lastProcessedZxid,
    proposals: [],
    syncedZxid: lastProcessedZxid,
  };
  if (forceSnapshot) return snapshotPlan;
  if (peerZxid === lastProcessedZxid)
    return { kind: "DIFF", zxid: peerZxid, proposals: [], syncedZxid: peerZxid };
  if (peerZxid > maxZxid && getCounter(peerZxid) !== 0)
    return { kind: "TRUNC", zxid: maxZxid, proposals: [], syncedZxid: maxZxid };
  const builder = new SyncPlanBuilder(peerZxid, maxZxid);
  if (peerZxid <= maxZxid && peerZxid >= minZxid) builder.addHistory(committedLog, null);
  else if (peerZxid < minZxid) {
    const diskHistory = history.readFromDisk(peerZxid);
    if (diskHistory === null) return snapshotPlan;
    builder.addHistory(diskHistory, minZxid);
    // Send a snapshot if there is a gap between the on-disk log and the in-memory committed log.
    if (builder.syncedZxid < minZxid) return snapshotPlan;
    builder.addHistory(committedLog, null);
  }
  return builder.build() ?? snapshotPlan;
}

/**
 * Finds the point where the learner's history diverges from the leader's, and collects the transactions that
 * the learner is missing.
 */
class SyncPlanBuilder {
  syncedZxid: bigint;
  readonly #peerZxid: bigint;
  readonly #maxZxid: bigint;
  readonly #proposals: CommittedProposal[] = [];
  #start: { readonly kind: "DIFF" | "TRUNC"; readonly zxid: bigint } | null = null;
  #hasEpochMismatch = false;

  constructor(peerZxid: bigint, maxZxid: bigint) {
    this.#peerZxid = peerZxid;
    this.#maxZxid = maxZxid;
    this.syncedZxid = peerZxid;
  }

  /** Returns the plan, or null if the learner's position could not be found in the history. */
  build(): SyncPlan | null {
    if (this.#start === null || this.#hasEpochMismatch) return null;
    const isCommitted = this.syncedZxid <= this.#maxZxid || this.syncedZxid === this.#peerZxid;
    assert(isCommitted, "sync plan includes uncommitted transactions");
    return { ...this.#start, proposals: this.#proposals, syncedZxid: this.syncedZxid };
  }

  /** @param untilZxid The last zxid to include, or null for no limit. */
  addHistory(history: Iterable<CommittedProposal>, untilZxid: bigint | null): void {
    const peerZxid = this.#peerZxid;
    // If the learner's last zxid is the start of an epoch, the learner already has every transaction from
    // earlier epochs.
    const isAtEpochStart = getCounter(peerZxid) === 0;
    let previousZxid = -1n;
    for (const proposal of history) {
      const { zxid } = proposal;
      if (this.#hasEpochMismatch || (untilZxid !== null && zxid > untilZxid)) break;
      if (zxid < peerZxid) {
        previousZxid = zxid;
        continue;
      }
      if (this.#start === null && zxid === peerZxid) this.#chooseDiff();
      else if (this.#start === null && isAtEpochStart) this.#chooseDiff();
      else if (this.#start === null) {
        // The leader does not have the learner's last transaction, so truncate the learner's log. If the
        // truncation would cross an epoch boundary, send a snapshot instead.
        if (getEpoch(zxid) !== getEpoch(peerZxid)) this.#hasEpochMismatch = true;
        else {
          assert(previousZxid !== -1n, "cannot truncate the learner's log: no common transaction found");
          this.#start = { kind: "TRUNC", zxid: previousZxid };
        }
      }
      if (this.#hasEpochMismatch || zxid <= this.syncedZxid) continue;
      this.#proposals.push(proposal);
      this.syncedZxid = zxid;
    }
    if (this.#start === null && isAtEpochStart && !this.#hasEpochMismatch) this.#chooseDiff();
  }

  #chooseDiff(): void {
    this.#start = { kind: "DIFF", zxid: this.#maxZxid };
  }
}

/** Target size of a DIFF chunk. A chunk ends with the first transaction that reaches this size. */
export const diffChunkBytes = 256 * 1024;

/** Lazily encodes each transaction as a PROPOSAL and a COMMIT, one chunk at a time. */
export function* encodeDiffChunks(proposals: Iterable<CommittedProposal>): Generator<Uint8Array, void> {
  const out = new JuteWriter(4096);
  for (const { zxid, data } of proposals) {
    writePacket(out, PacketType.PROPOSAL, zxid, data);
    writePacket(out, PacketType.COMMIT, zxid);
    if (out.length >= diffChunkBytes) yield out.detach(4096);
  }
  if (out.length > 0) yield out.detach(0);
}

/** Splits encoded packets into fixed-size chunks. */
export function* splitIntoChunks(packets: Uint8Array): Generator<Uint8Array, void> {
  for (let offset = 0; offset < packets.length; offset += diffChunkBytes)
    yield packets.subarray(offset, offset + diffChunkBytes);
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
  /** Called when NEWLEADER has been queued for the learner. */
  onNewLeaderSent?(learner: LearnerHandler): void;
  /**
   * Called when the learner starts receiving all proposals and commits. The learner already has every
   * transaction up to `syncedZxid`.
   */
  onForwardingStart?(learner: LearnerHandler, syncedZxid: bigint): void;
  /** Called when the learner has received a chunk of sync data. */
  onSyncProgress?(learner: LearnerHandler): void;
}

/**
 * Synchronizes learners, from LEADERINFO to UPTODATE (LearnerHandler in ZooKeeper 3.9.6;
 * spec/peer.md#sync-choice).
 *
 *     LEADERINFO -> DIFF, TRUNC or SNAP -> NEWLEADER -> ACK from the learner -> UPTODATE
 */
export class LearnerSyncer {
  readonly #options: LearnerMasterOptions;
  readonly #history: SyncSourceHistory;
  readonly #log: Pick<RoleListener, "report">;
  readonly #nowMs: () => number;
  readonly #learners: LearnerConnections;
  readonly #source: SyncSource;
  readonly #throttler: LearnerSyncThrottler;
  readonly #historyReadQueue = new HistoryReadQueue<LearnerHandler>(historyBudgetBytes);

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
    this.#throttler = new LearnerSyncThrottler(options.maxConcurrentSyncs, options.metrics);
  }

  /** Sends the epoch to the learner, which responds with ACKEPOCH. */
  sendLeaderInfo(learner: LearnerHandler, epoch: number): void {
    learner.transitionTo("informed", this.#nowMs());
    const data = LeaderInfo.encode({ protocolVersion: learnerProtocolVersion });
    this.#learners.send(learner, PacketType.LEADERINFO, makeZxid(epoch, 0), data);
  }

  /** Sends everything that the learner is missing after `learner.peerZxid`, followed by NEWLEADER. */
  startSync(learner: LearnerHandler): void {
    learner.transitionTo("syncing", this.#nowMs());
    const { committedLog, forceSnapshot } = this.#options;
    const minZxid = committedLog.minZxid ?? this.#source.getLastProcessedZxid();
    if (forceSnapshot || learner.peerZxid >= minZxid) return this.#sendSync(learner, null);
    let recentProposals: readonly CommittedProposal[] = [];
    this.#historyReadQueue.enqueue(
      learner,
      (maxBytes, done) => {
        // Copy the committed log first, because it could evict the transactions that follow the on-disk
        // history while the disk read is in progress.
        recentProposals = Array.from(committedLog);
        this.#history.readHistory(learner.peerZxid, recentProposals.at(0)?.zxid ?? minZxid, maxBytes, done);
      },
      (history) => this.#sendSync(learner, history === null ? null : [...history, ...recentProposals]),
    );
  }

  /** Called when the learner has acknowledged NEWLEADER. */
  onSynced(learner: LearnerHandler): void {
    learner.transitionTo("synced", this.#nowMs());
    this.#throttler.onSynced(learner);
  }

  /** Sends UPTODATE, which allows the learner to serve clients. */
  sendUpToDate(learner: LearnerHandler): void {
    learner.transitionTo("serving", this.#nowMs());
    this.#learners.renewDeadline(learner);
    this.#learners.send(learner, PacketType.UPTODATE, -1n, null);
  }

  /** Called when the learner has disconnected. `phase` is the learner's last phase before the disconnect. */
  onDisconnect(learner: LearnerHandler, phase: LearnerPhase): void {
    if (phase === "syncing") this.#throttler.onTransferEnd(learner);
    this.#throttler.release(learner);
    this.#historyReadQueue.release(learner);
  }

  #sendSync(learner: LearnerHandler, history: readonly CommittedProposal[] | null): void {
    const { committedLog, forceSnapshot } = this.#options;
    const lastProcessedZxid = this.#source.getLastProcessedZxid();
    const { kind, zxid, proposals, syncedZxid } = planSync(learner.peerZxid, {
      lastProcessedZxid,
      committedLog,
      forceSnapshot,
      readFromDisk: () => history,
    });
    const rejectionReason = this.#throttler.tryAcquire(learner, kind === "SNAP" ? "SNAP" : "DIFF");
    if (rejectionReason !== null) return this.#learners.disconnect(learner, rejectionReason);
    this.#log.report(
      "info",
      `server ${learner.sid} is at ${formatHex(learner.peerZxid)}; sending ${kind} ${formatHex(zxid)} ` +
        `with ${proposals.length} transactions`,
    );
    if (kind === "SNAP") this.#historyReadQueue.release(learner);
    this.#learners.send(learner, PacketType[kind], zxid, null);
    this.#stream(learner, kind === "SNAP" ? null : encodeDiffChunks(proposals));
    learner.isForwarding = true;
    this.#source.onForwardingStart?.(learner, syncedZxid);
  }

  /**
   * Streams sync data to the learner. This is a separate method because closures created in `#sendSync` would
   * retain its `history` argument until the transfer completes.
   */
  #stream(learner: LearnerHandler, chunks: Iterable<Uint8Array> | null): void {
    this.#history.stream(
      learner,
      chunks,
      () => this.#onChunkSent(learner),
      () => this.#onStreamEnd(learner),
    );
  }

  /** Treats each chunk sent as a heartbeat, because a learner sends nothing while it is syncing. */
  #onChunkSent(learner: LearnerHandler): void {
    if (learner.isClosed) return;
    this.#learners.renewDeadline(learner);
    this.#source.onSyncProgress?.(learner);
  }

  /**
   * Streams the packets that were queued during the transfer. Sends NEWLEADER once the backlog fits in one
   * chunk.
   */
  #onStreamEnd(learner: LearnerHandler): void {
    if (learner.isClosed) return;
    learner.streamedBytes = 0;
    if (learner.out.length <= diffChunkBytes) return this.#sendNewLeader(learner);
    const backlog = learner.out.detach(4096);
    learner.streamedBytes = backlog.length;
    this.#stream(learner, splitIntoChunks(backlog));
  }

  #sendNewLeader(learner: LearnerHandler): void {
    learner.transitionTo("told", this.#nowMs());
    this.#historyReadQueue.release(learner);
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
   * Reserves a slot for a sync. Returns null on success, or the reason for the rejection. Followers count
   * toward the limit but are never rejected, because they may be needed for a quorum.
   */
  tryAcquire(learner: LearnerHandler, kind: SyncKind): string | null {
    assert(learner.syncKind === null, "learner is already syncing");
    const count = this.#counts[kind];
    if (!learner.isParticipant && count >= this.#limitByKind[kind])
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

interface QueuedRead<Learner> {
  readonly learner: Learner;
  readonly read: (maxBytes: number, done: HistoryCallback) => void;
  readonly done: HistoryCallback;
}

/**
 * Queues the disk reads of transactions that learners missed during a long outage. Reads run one at a time,
 * so that each read knows the remaining memory budget. A learner that needs more than the budget receives a
 * streamed snapshot instead.
 */
export class HistoryReadQueue<Learner extends { readonly isClosed: boolean }> {
  readonly #maxBytes: number;
  readonly #reservedBytesByLearner = new Map<Learner, number>();
  /** Queued reads, at most one per learner. The read at the head of the queue is in progress. */
  readonly #queue: QueuedRead<Learner>[] = [];

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Queues a read for the learner. `read` is called when the entry reaches the front of the queue, and `done`
   * when the read completes. Neither is called if the learner has disconnected.
   */
  enqueue(learner: Learner, read: QueuedRead<Learner>["read"], done: HistoryCallback): void {
    this.#queue.push({ learner, read, done });
    if (this.#queue.length === 1) this.#startNextRead();
  }

  /** Releases the memory reserved for a learner that has received its history or disconnected. */
  release(learner: Learner): void {
    this.#reservedBytesByLearner.delete(learner);
  }

  #startNextRead(): void {
    while (this.#queue.length > 0 && this.#queue[0].learner.isClosed) this.#queue.shift();
    if (this.#queue.length === 0) return;
    const queuedRead = this.#queue[0];
    const { learner, read, done } = queuedRead;
    let remainingBytes = this.#maxBytes;
    for (const bytes of this.#reservedBytesByLearner.values()) remainingBytes -= bytes;
    read(remainingBytes, (history) => {
      assert(this.#queue.at(0) === queuedRead, "history read completed twice for the same learner");
      if (!learner.isClosed) {
        if (history !== null) this.#reservedBytesByLearner.set(learner, estimateHistoryBytes(history));
        done(history);
      }
      this.#queue.shift();
      this.#startNextRead();
    });
  }
}

function estimateHistoryBytes(history: readonly CommittedProposal[]): number {
  let bytes = 0;
  for (const { data } of history) bytes += estimateTxnBytes(data.length);
  return bytes;
}
