import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { formatHex, zxidOf } from "../../../../protocol/longs.ts";
import { LeaderInfo, learnerProtocolVersion, PacketType } from "../../../../protocol/records/quorum.ts";
import type { QuorumConfig } from "../../quorum/quorumConfig.ts";
import type { RoleOwner, SourceHistory } from "../roleOwner.ts";
import type { CommittedProposal } from "../../storage/committedLog.ts";
import { DiskHistories } from "../../storage/diskHistories.ts";
import { diffPieceBytes, diffPieces, slices } from "../sync/diffPieces.ts";
import { historiesBytesMax, planSync } from "../sync/syncPlan.ts";
import type { ConnectedLearner, LearnerPhase } from "./connectedLearner.ts";
import type { LearnerConnections } from "./learnerConnections.ts";
import { LearnerSyncThrottler } from "./learnerSyncThrottler.ts";
import type { LearnersOptions } from "./learnersOptions.ts";

/** The server that learners sync from. */
export interface CatchUpSource {
  /** The epoch that the learners follow. */
  epoch(): number;
  /** The last zxid applied to the server's tree. */
  lastProcessedZxid(): bigint;
  /** The configuration for NEWLEADER. Learners activate it on UPTODATE, so it must be committed by then. */
  newLeaderConfig(): QuorumConfig;
  /** NEWLEADER has been queued for the learner. */
  newLeaderSent?(learner: ConnectedLearner): void;
  /**
   * Called when the learner starts receiving all proposals and commits. It already has everything up to
   * `reachedZxid`.
   */
  forwarding?(learner: ConnectedLearner, reachedZxid: bigint): void;
  /** Called when the learner has received a chunk of sync data. */
  taking?(learner: ConnectedLearner): void;
}

/**
 * Synchronizes learners, from LEADERINFO to UPTODATE (LearnerHandler in ZooKeeper 3.9.6;
 * spec/peer.md#sync-choice).
 *
 *     inform: LEADERINFO -> begin: DIFF, TRUNC or SNAP, then NEWLEADER -> synced: its ACK -> finish: UPTODATE
 */
export class LearnerCatchUp {
  readonly #setup: LearnersOptions;
  readonly #history: SourceHistory;
  readonly #log: Pick<RoleOwner, "report">;
  readonly #nowMs: () => number;
  readonly #learners: LearnerConnections;
  readonly #source: CatchUpSource;
  readonly #throttler: LearnerSyncThrottler;
  readonly #histories = new DiskHistories<ConnectedLearner>(historiesBytesMax);

  constructor(
    setup: LearnersOptions,
    history: SourceHistory,
    log: Pick<RoleOwner, "report">,
    nowMs: () => number,
    learners: LearnerConnections,
    source: CatchUpSource,
  ) {
    this.#setup = setup;
    this.#history = history;
    this.#log = log;
    this.#nowMs = nowMs;
    this.#learners = learners;
    this.#source = source;
    this.#throttler = new LearnerSyncThrottler(setup.concurrentSyncsMax, setup.metrics);
  }

  /** Sends the epoch to the learner, which responds with ACKEPOCH. */
  inform(learner: ConnectedLearner, epoch: number): void {
    learner.become("informed", this.#nowMs());
    const data = LeaderInfo.encode({ protocolVersion: learnerProtocolVersion });
    this.#learners.send(learner, PacketType.LEADERINFO, zxidOf(epoch, 0), data);
  }

  /** Sends everything that the learner is missing after `learner.peerZxid`, followed by NEWLEADER. */
  begin(learner: ConnectedLearner): void {
    learner.become("syncing", this.#nowMs());
    const { committedLog, forceSnapshot } = this.#setup;
    const min = committedLog.minZxid ?? this.#source.lastProcessedZxid();
    if (forceSnapshot || learner.peerZxid >= min) return this.#synchronise(learner, null);
    let recent: readonly CommittedProposal[] = [];
    this.#histories.ask(
      learner,
      (bytesMax, done) => {
        // Copy the committed log first. It keeps changing during the disk read and could evict the
        // transactions that follow the on-disk history.
        recent = Array.from(committedLog);
        this.#history.readHistory(learner.peerZxid, recent.at(0)?.zxid ?? min, bytesMax, done);
      },
      (history) => this.#synchronise(learner, history === null ? null : [...history, ...recent]),
    );
  }

  /** Called when the learner has acknowledged NEWLEADER. */
  synced(learner: ConnectedLearner): void {
    learner.become("synced", this.#nowMs());
    this.#throttler.synced(learner);
  }

  /** Sends UPTODATE, which allows the learner to serve clients. */
  finish(learner: ConnectedLearner): void {
    learner.become("serving", this.#nowMs());
    this.#learners.renewDeadline(learner);
    this.#learners.send(learner, PacketType.UPTODATE, -1n, null);
  }

  /** Called when the learner has disconnected. `phase` is the phase it was in at the time. */
  gone(learner: ConnectedLearner, phase: LearnerPhase): void {
    if (phase === "syncing") this.#throttler.sent(learner);
    this.#throttler.lost(learner);
    this.#histories.release(learner);
  }

  #synchronise(learner: ConnectedLearner, history: readonly CommittedProposal[] | null): void {
    const { committedLog, forceSnapshot } = this.#setup;
    const lastProcessedZxid = this.#source.lastProcessedZxid();
    const { kind, zxid, proposals, reachedZxid } = planSync(learner.peerZxid, {
      lastProcessedZxid,
      committedLog,
      forceSnapshot,
      fromDisk: () => history,
    });
    const refusal = this.#throttler.begin(learner, kind === "SNAP" ? "SNAP" : "DIFF");
    if (refusal !== null) return this.#learners.drop(learner, refusal);
    this.#log.report(
      "info",
      `server ${learner.sid} is at ${formatHex(learner.peerZxid)} and gets ${kind} ${formatHex(zxid)} ` +
        `with ${proposals.length} transactions`,
    );
    if (kind === "SNAP") this.#histories.release(learner);
    this.#learners.send(learner, PacketType[kind], zxid, null);
    this.#stream(learner, kind === "SNAP" ? null : diffPieces(proposals));
    learner.isForwarding = true;
    this.#source.forwarding?.(learner, reachedZxid);
  }

  /**
   * This is a separate method because closures created in `#synchronise` would keep its `history` argument in
   * memory until the transfer completes.
   */
  #stream(learner: ConnectedLearner, pieces: Iterable<Uint8Array> | null): void {
    this.#history.stream(
      learner,
      pieces,
      () => this.#taken(learner),
      () => this.#streamed(learner),
    );
  }

  /** A learner sends nothing while it is syncing, so treat progress in receiving data as a heartbeat. */
  #taken(learner: ConnectedLearner): void {
    if (learner.isClosed) return;
    this.#learners.renewDeadline(learner);
    this.#source.taking?.(learner);
  }

  /** Sends the packets that were queued during the transfer, also in chunks, until the backlog is small. */
  #streamed(learner: ConnectedLearner): void {
    if (learner.isClosed) return;
    learner.streamedBytes = 0;
    if (learner.out.length <= diffPieceBytes) return this.#newLeader(learner);
    const gathered = learner.out.detach(4096);
    learner.streamedBytes = gathered.length;
    this.#stream(learner, slices(gathered));
  }

  #newLeader(learner: ConnectedLearner): void {
    learner.become("told", this.#nowMs());
    this.#histories.release(learner);
    this.#throttler.sent(learner);
    this.#learners.renewDeadline(learner);
    const { text: configText } = this.#source.newLeaderConfig();
    const text = new JuteWriter(configText.length);
    text.writeText(configText);
    this.#learners.send(learner, PacketType.NEWLEADER, zxidOf(this.#source.epoch(), 0), text.view());
    this.#source.newLeaderSent?.(learner);
  }
}
