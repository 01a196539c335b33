import { Fifo } from "../../../util/fifo.ts";
import type { Clock } from "../../clock.ts";
import type { ServerMetrics } from "../../metrics/serverMetrics.ts";

/** Maximum number of sampled proposals tracked at a time. */
const maxAckSamples = 100;

interface AckSample {
  readonly zxid: bigint;
  readonly proposedMs: number;
  readonly ackedBy: Set<bigint>;
}

/**
 * Measures how long each server takes to acknowledge a proposal, sampling every nth zxid
 * (`zookeeper.leader.ackLoggingFrequency`; Leader.processAck). ACKs that arrive after the commit are ignored.
 */
export class AckLatencySampler {
  readonly #metrics: ServerMetrics;
  readonly #clock: Clock;
  /** The sampling interval in zxids. 0 disables sampling. */
  readonly #sampleInterval: number;
  readonly #samples = new Fifo<AckSample>();
  /** Number of proposals until the next sample. */
  #proposalsUntilNextSample: number;

  /** @param lastZxid The zxid before the first proposal. */
  constructor(metrics: ServerMetrics, clock: Clock, sampleInterval: number, lastZxid: bigint) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#sampleInterval = Math.max(0, sampleInterval);
    this.#proposalsUntilNextSample =
      sampleInterval > 0 ? sampleInterval - Number(lastZxid % BigInt(sampleInterval)) : Infinity;
  }

  recordProposal(zxid: bigint): void {
    if (--this.#proposalsUntilNextSample > 0) return;
    this.#proposalsUntilNextSample = this.#sampleInterval;
    if (this.#samples.length < maxAckSamples)
      this.#samples.push({ zxid, proposedMs: this.#clock.monotonicMs, ackedBy: new Set() });
  }

  /** Records that server `sid` has all transactions up to `zxid` on disk. */
  recordAck(sid: bigint, zxid: bigint): void {
    if (this.#samples.length === 0) return;
    for (const { zxid: sampleZxid, proposedMs, ackedBy } of this.#samples) {
      if (sampleZxid > zxid) return;
      const latencyMs = this.#clock.monotonicMs - proposedMs;
      if (!ackedBy.has(sid)) this.#metrics.sets.ackLatency.add(String(sid), latencyMs);
      ackedBy.add(sid);
    }
  }

  recordCommit(zxid: bigint): void {
    const oldestSample = this.#samples.first();
    if (oldestSample !== null && oldestSample.zxid <= zxid) this.#samples.shift();
  }
}
