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

/** The server whose history the learners receive. */
export interface CatchUpSource {
  /** The epoch that its learners follow. */
  epoch(): number;
  /** The last zxid that is applied to its tree. */
  lastProcessedZxid(): bigint;
  /** The configuration for NEWLEADER. Learners activate it on UPTODATE, so it must be committed by then. */
  newLeaderConfig(): QuorumConfig;
  /** NEWLEADER has been queued for the learner. */
  newLeaderSent?(learner: ConnectedLearner): void;
  /** The learner gets all proposals and commits from now on. It already has those up to `reachedZxid`. */
  forwarding?(learner: ConnectedLearner, reachedZxid: bigint): void;
  /** The learner has received a piece of what it lacks. */
  taking?(learner: ConnectedLearner): void;
}

/**
 * Brings learners up to date, from LEADERINFO to UPTODATE (LearnerHandler of Apache 3.9.6;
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

  /** Sends the epoch to the learner, which answers with ACKEPOCH. */
  inform(learner: ConnectedLearner, epoch: number): void {
    learner.become("informed", this.#nowMs());
    const data = LeaderInfo.encode({ protocolVersion: learnerProtocolVersion });
    this.#learners.send(learner, PacketType.LEADERINFO, zxidOf(epoch, 0), data);
  }

  /** Sends what the learner lacks after `learner.peerZxid`, then NEWLEADER. */
  begin(learner: ConnectedLearner): void {
    learner.become("syncing", this.#nowMs());
    const { committedLog, forceSnapshot } = this.#setup;
    const min = committedLog.minZxid ?? this.#source.lastProcessedZxid();
    if (forceSnapshot || learner.peerZxid >= min) return this.#synchronise(learner, null);
    let recent: readonly CommittedProposal[] = [];
    this.#histories.ask(
      learner,
      (bytesMax, done) => {
        // The committed log changes while the disk is read and may lose the transactions that follow the
        // history. So a copy is made before the read.
        recent = Array.from(committedLog);
        this.#history.readHistory(learner.peerZxid, recent.at(0)?.zxid ?? min, bytesMax, done);
      },
      (history) => this.#synchronise(learner, history === null ? null : [...history, ...recent]),
    );
  }

  /** The learner has acknowledged NEWLEADER. */
  synced(learner: ConnectedLearner): void {
    learner.become("synced", this.#nowMs());
    this.#throttler.synced(learner);
  }

  /** Tells the learner that it may serve its clients. */
  finish(learner: ConnectedLearner): void {
    learner.become("serving", this.#nowMs());
    this.#learners.renewDeadline(learner);
    this.#learners.send(learner, PacketType.UPTODATE, -1n, null);
  }

  /** The learner is disconnected. `phase` is its last one. */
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
   * A method of its own, because callbacks made in `#synchronise` would keep its `history` in memory until
   * everything is sent.
   */
  #stream(learner: ConnectedLearner, pieces: Iterable<Uint8Array> | null): void {
    this.#history.stream(
      learner,
      pieces,
      () => this.#taken(learner),
      () => this.#streamed(learner),
    );
  }

  /**
   * A learner that is being brought up to date sends nothing. That it receives data counts as a sign of life.
   */
  #taken(learner: ConnectedLearner): void {
    if (learner.isClosed) return;
    this.#learners.renewDeadline(learner);
    this.#source.taking?.(learner);
  }

  /** Packets that have gathered meanwhile are also sent in pieces, until few are left. */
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
