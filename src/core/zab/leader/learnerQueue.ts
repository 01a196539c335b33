import type { AvgMinMaxCounter } from "../../stats/avgMinMaxCounter.ts";
import type { AvgMinMaxPercentileCounter } from "../../stats/percentileCounter.ts";
import type { ServerMetrics } from "../../stats/serverMetrics.ts";

/**
 * Maximum number of bytes queued for one learner. Beyond this limit, `LearnerConnections.send` disconnects
 * the learner, which must then resync.
 */
export const learnerQueueBytesMax = 256 * 1024 * 1024;

/**
 * Tracks metrics for the packets queued for a learner until they are written (LearnerHandler.sendPackets).
 */
export class LearnerQueue {
  #count = 0;
  /** Time at which the oldest pending packet was queued. */
  #sinceMs = 0;
  #sizes: AvgMinMaxCounter | null = null;
  #times: AvgMinMaxPercentileCounter | null = null;

  add(nowMs: number): void {
    if (this.#count++ === 0) this.#sinceMs = nowMs;
  }

  /**
   * Records that all packets have been written. As in ZooKeeper, the queue size is sampled after each packet,
   * decreasing by one each time.
   */
  sent(sid: bigint, { sets }: ServerMetrics, nowMs: number): void {
    if (this.#count === 0 || sid === -1n) return;
    this.#sizes ??= sets.learnerHandlerQpSize.of(String(sid));
    this.#times ??= sets.learnerHandlerQpTimeMs.of(String(sid));
    this.#sizes?.addRange(0, this.#count);
    this.#times?.add(nowMs - this.#sinceMs);
    this.#count = 0;
  }
}
