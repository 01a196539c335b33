import { Fifo } from "../../fifo.ts";
import type { Clock } from "../../clock.ts";
import type { ServerMetrics } from "../../stats/serverMetrics.ts";

/** Maximum number of proposals tracked at a time. */
const samplesMax = 100;

interface Sample {
  readonly zxid: bigint;
  readonly time: number;
  readonly ackedBy: Set<bigint>;
}

/**
 * Measures how long each server takes to acknowledge a proposal, sampling every nth zxid
 * (`zookeeper.leader.ackLoggingFrequency`; Leader.processAck). ACKs that arrive after the commit are ignored.
 */
export class AckLatency {
  readonly #metrics: ServerMetrics;
  readonly #clock: Clock;
  /** 0 disables sampling. */
  readonly #frequency: number;
  readonly #samples = new Fifo<Sample>();
  /** Number of proposals until the next sample. */
  #left: number;

  /** @param lastZxid The zxid before the first proposal. */
  constructor(metrics: ServerMetrics, clock: Clock, frequency: number, lastZxid: bigint) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#frequency = Math.max(0, frequency);
    this.#left = frequency > 0 ? frequency - Number(lastZxid % BigInt(frequency)) : Infinity;
  }

  proposed(zxid: bigint): void {
    if (--this.#left > 0) return;
    this.#left = this.#frequency;
    if (this.#samples.length < samplesMax)
      this.#samples.push({ zxid, time: this.#clock.monotonicMs, ackedBy: new Set() });
  }

  /** Records that server `sid` has all transactions up to `zxid` on disk. */
  acked(sid: bigint, zxid: bigint): void {
    if (this.#samples.length === 0) return;
    for (const { zxid: sampled, time, ackedBy } of this.#samples) {
      if (sampled > zxid) return;
      const latencyMs = this.#clock.monotonicMs - time;
      if (!ackedBy.has(sid)) this.#metrics.sets.ackLatency.add(String(sid), latencyMs);
      ackedBy.add(sid);
    }
  }

  committed(zxid: bigint): void {
    const oldest = this.#samples.first();
    if (oldest !== null && oldest.zxid <= zxid) this.#samples.shift();
  }
}
