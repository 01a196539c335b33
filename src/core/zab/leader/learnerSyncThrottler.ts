import { assert } from "../../assert.ts";
import type { ServerMetrics } from "../../stats/serverMetrics.ts";
import type { ConnectedLearner, SyncKind } from "./connectedLearner.ts";

/** Default values of zookeeper.leader.maxConcurrentSnapSyncs and maxConcurrentDiffSyncs. */
const usualSyncsMax = { SNAP: 10, DIFF: 100 };

/**
 * Tracks concurrent learner syncs and rejects observers above the limit. A sync lasts from its first packet
 * until the learner acknowledges NEWLEADER. The `mntr` metrics are updated at the same points as in ZooKeeper
 * 3.9.6 (LearnerSyncThrottler and LearnerHandler.run).
 */
export class LearnerSyncThrottler {
  readonly #countsMax: Readonly<Record<SyncKind, number>>;
  readonly #metrics: ServerMetrics | undefined;
  readonly #counts: Record<SyncKind, number> = { SNAP: 0, DIFF: 0 };

  /** @param metrics If omitted, no metrics are recorded for `mntr`. */
  constructor(countsMax: Readonly<Record<SyncKind, number>> = usualSyncsMax, metrics?: ServerMetrics) {
    this.#countsMax = countsMax;
    this.#metrics = metrics;
  }

  /**
   * Returns null if a sync of this `kind` can start, or otherwise the reason for rejecting it. Followers
   * count toward the limit but are never rejected, because they may be needed for a quorum.
   */
  begin(learner: ConnectedLearner, kind: SyncKind): string | null {
    assert(learner.syncKind === null, "a learner is brought up to date twice at once");
    const count = this.#counts[kind];
    if (!learner.isParticipant && count >= this.#countsMax[kind])
      return `${count} learners are sent a ${kind} already, as many as may be at once`;
    this.#counts[kind]++;
    learner.syncKind = kind;
    this.#tellCount(kind);
    if (kind === "DIFF") this.#metrics?.counters.diffCount.add(1);
    return null;
  }

  /** Called when all sync data has been sent or the transfer has failed. */
  sent({ syncKind }: ConnectedLearner): void {
    if (syncKind === "SNAP") this.#metrics?.counters.snapCount.add(1);
  }

  /** Called when the learner is in sync. */
  synced(learner: ConnectedLearner): void {
    const { syncKind } = learner;
    this.lost(learner);
    if (syncKind !== null) this.#tellCount(syncKind);
  }

  /** Called when the learner has finished syncing or has disconnected. */
  lost(learner: ConnectedLearner): void {
    const { syncKind } = learner;
    if (syncKind === null) return;
    assert(this.#counts[syncKind] > 0, "more learners are in sync than were brought up to date");
    this.#counts[syncKind]--;
    learner.syncKind = null;
  }

  #tellCount(kind: SyncKind): void {
    const { inflightSnapCount, inflightDiffCount } = this.#metrics?.summaries ?? {};
    (kind === "SNAP" ? inflightSnapCount : inflightDiffCount)?.add(this.#counts[kind]);
  }
}
