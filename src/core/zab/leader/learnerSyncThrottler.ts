import { assert } from "../../../util/assert.ts";
import type { ServerMetrics } from "../../metrics/serverMetrics.ts";
import type { LearnerHandler, SyncKind } from "./learnerHandler.ts";

/** Default values of zookeeper.leader.maxConcurrentSnapSyncs and maxConcurrentDiffSyncs. */
const defaultMaxConcurrentSyncs = { SNAP: 10, DIFF: 100 };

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
  constructor(
    limitByKind: Readonly<Record<SyncKind, number>> = defaultMaxConcurrentSyncs,
    metrics?: ServerMetrics,
  ) {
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
