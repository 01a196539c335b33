import {
  decodeMoveReport,
  encodeMoveSummary,
  type MoveCount,
  type MoveReport,
  type MoveSummary,
} from "../../../../protocol/records/extensions.ts";
import { PacketType } from "../../../../protocol/records/quorum.ts";
import type { LearnerConnections } from "./learnerAdmissionAndTimeouts.ts";
import type { LearnerHandler } from "./learnerHandler.ts";

/** Maximum number of moves that a leader retains for learners that join late. */
const maxRetainedMoves = 50_000;

/** The leader's side: announces each move to the learners, and evaluates their counts for the last epoch. */
export class MoveAnnouncer {
  /** This leader's own count, once it is established. */
  moves: MoveCount = { epoch: 0, count: 0 };
  readonly #sid: bigint;
  readonly #ownReport: MoveReport;
  readonly #previousEpoch: number;
  readonly #maxMoves: number;
  readonly #learners: LearnerConnections;
  readonly #reportByLearner = new WeakMap<LearnerHandler, MoveReport>();
  /** An upper bound on the confirmed moves of the previous epoch, or Infinity if there is no proof. */
  #requiredCount = Infinity;
  #movedSessionIds: bigint[] = [];

  constructor(
    options: { readonly sid: bigint; readonly currentEpoch: number; readonly maxJuteLength?: number },
    ownReport: MoveReport,
    learners: LearnerConnections,
  ) {
    this.#sid = options.sid;
    this.#previousEpoch = options.currentEpoch;
    this.#maxMoves = Math.min(maxRetainedMoves, (options.maxJuteLength ?? Infinity) / 16);
    this.#ownReport = ownReport;
    this.#learners = learners;
  }

  /** Records the count in a learner's ACKEPOCH, if it has one. */
  onAckEpoch(learner: LearnerHandler, data: Uint8Array): void {
    const report = decodeMoveReport(data);
    if (report !== null) this.#reportByLearner.set(learner, report);
  }

  hasSuspendedClients(learner: LearnerHandler): boolean {
    return this.#reportByLearner.get(learner)?.hasSuspendedClients === true;
  }

  /** Whether the learner has served in the epoch from which this leader has its history. */
  hasServedPreviousEpoch(learner: LearnerHandler): boolean {
    return this.#isForPreviousEpoch(this.#reportByLearner.get(learner));
  }

  /**
   * Starts the epoch. A quorum has seen each confirmed move of the previous epoch, so the highest count in
   * any quorum includes all of them.
   */
  onEstablished(epoch: number, isQuorum: (sids: ReadonlySet<bigint>) => boolean): void {
    this.moves = { epoch, count: 0 };
    const countBySid = new Map<bigint, number>();
    const addReport = (sid: bigint, report: MoveCount | undefined): void => {
      if (this.#isForPreviousEpoch(report)) countBySid.set(sid, report.count);
    };
    addReport(this.#sid, this.#ownReport);
    for (const learner of this.#learners)
      if (learner.isParticipant) addReport(learner.sid, this.#reportByLearner.get(learner));
    if (isQuorum(new Set(countBySid.keys()))) this.#requiredCount = Math.max(...countBySid.values());
  }

  /** Returns the summary for the leader's own clients. */
  getOwnSummary(): MoveSummary {
    return { count: 0, movedSessionIds: this.#hasSeenAllMoves(this.#ownReport) ? [] : null };
  }

  /** Returns the data of a learner's UPTODATE. From then on, the learner receives every move. */
  encodeSummary(learner: LearnerHandler): Uint8Array | null {
    const report = this.#reportByLearner.get(learner);
    if (report === undefined) return null;
    const movedSessionIds = this.#hasSeenAllMoves(report) ? this.#movedSessionIds : null;
    return encodeMoveSummary({ count: this.moves.count, movedSessionIds });
  }

  /**
   * Announces that a session is resuming, and returns the new count. Must be called before the leader asks a
   * quorum to confirm it.
   */
  announce(sessionId: bigint): number {
    if (++this.moves.count > this.#maxMoves) this.#requiredCount = Infinity;
    if (this.#requiredCount === Infinity) this.#movedSessionIds.length = 0;
    else this.#movedSessionIds.push(sessionId);
    for (const learner of this.#learners)
      if (learner.phase === "serving" && this.#reportByLearner.has(learner))
        this.#learners.send(learner, PacketType.MOVE, sessionId, null);
    return this.moves.count;
  }

  #isForPreviousEpoch(report: MoveCount | undefined): report is MoveCount {
    return report !== undefined && report.epoch !== 0 && report.epoch === this.#previousEpoch;
  }

  #hasSeenAllMoves(report: MoveReport): boolean {
    if (!this.#isForPreviousEpoch(report) || this.#requiredCount === Infinity) return false;
    return report.wasLeader || report.count >= this.#requiredCount;
  }
}
