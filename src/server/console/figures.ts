import { requestTypes } from "../../../protocol/opcodes.ts";
import type { FiguresEvent, Quantiles } from "../../core/stats/feedForm.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { steadyMs, wallMs } from "../../node/realTime.ts";

const kinds = Object.values(requestTypes);
const writeCounters = new Set(
  kinds.filter(({ kind }) => kind === "write").map(({ counter }) => `op_count_${counter}`),
);
const pingCounter = "op_count_ping";

/** Counter values at a point in time. */
interface Counts {
  readonly atMs: number;
  readonly reads: number;
  readonly writes: number;
}

/** Request latency and fsync duration. */
type Times = Pick<FiguresEvent, "latencyMs" | "fsyncMs">;

/** An interval up to this long is reported as a one-second sample. */
const secondMsMax = 1500;

/** Converts a server's counters into per-second metrics for the duration of one role. */
export class Figures {
  readonly #core: ZooKeeperServer;
  #before: Counts;
  #held: ReturnType<typeof heldBy>;

  constructor(core: ZooKeeperServer) {
    this.#core = core;
    this.#before = countsOf(core);
    this.#held = heldBy(core);
  }

  /**
   * Returns the metrics since the last call.
   *
   * @param hasEnded Whether the role has ended. If so, its connections are already closed, so the previous
   *   gauge values are reported.
   */
  next(times: Times, hasEnded: boolean): FiguresEvent {
    if (!hasEnded) this.#held = heldBy(this.#core);
    return this.#until(countsOf(this.#core), times);
  }

  /**
   * Returns the metrics for an idle period that ends now. Any requests already counted belong to the next
   * sample.
   */
  quiet(): FiguresEvent {
    return this.#until({ ...this.#before, atMs: steadyMs() }, { latencyMs: null, fsyncMs: null });
  }

  #until(now: Counts, times: Times): FiguresEvent {
    const before = this.#before;
    this.#before = now;
    // Dividing by a fraction of a second would turn a few requests into a high rate.
    const forMs = Math.max(1000, Math.round(now.atMs - before.atMs));
    // The counters may have been reset.
    const rate = (count: (of: Counts) => number): number =>
      Math.max(0, Math.round(((count(now) - count(before)) * 1000) / forMs));
    return {
      kind: "figures",
      at: wallMs(),
      ...(forMs > secondMsMax ? { forMs } : {}),
      requestsPerSecond: rate(({ reads, writes }) => reads + writes),
      readsPerSecond: rate(({ reads }) => reads),
      writesPerSecond: rate(({ writes }) => writes),
      ...times,
      ...this.#held,
    };
  }
}

function heldBy(
  core: ZooKeeperServer,
): Omit<FiguresEvent, keyof Times | "kind" | "at" | `${string}PerSecond`> {
  return {
    sessions: Math.max(core.timeouts.size, core.sessions.count),
    connections: core.connections.size,
    watches: core.watches.watchCount,
    znodes: core.tree.nodeCount,
    dataBytes: core.tree.approximateDataSize,
    outstanding: core.outstanding.inProcess,
    memoryBytes: process.memoryUsage.rss(),
  };
}

function countsOf({ metrics }: ZooKeeperServer): Counts {
  let reads = 0;
  let writes = 0;
  for (const { name, value } of metrics.ops.counters)
    if (writeCounters.has(name)) writes += value;
    else if (name !== pingCounter) reads += value;
  return { atMs: steadyMs(), reads, writes };
}

/**
 * Maximum number of durations retained. Beyond that, each has an equal chance of being retained (reservoir
 * sampling).
 */
const keptMax = 1000;

interface Time {
  readonly ms: number;
  /** Number of requests that this entry represents. */
  readonly count: number;
}

/** A sample of the durations measured in one second. */
export class TimeSample {
  #times: Time[] = [];
  #seen = 0;
  #maxMs = 0;

  add(ms: number, count = 1): void {
    this.#seen++;
    this.#maxMs = Math.max(this.#maxMs, ms);
    const place = this.#seen <= keptMax ? this.#seen - 1 : Math.floor(Math.random() * this.#seen);
    if (place < keptMax) this.#times[place] = { ms, count };
  }

  /** Records a duration that counts only toward the maximum, because it was not sampled at random. */
  reach(ms: number): void {
    if (ms > this.#maxMs) this.#maxMs = ms;
  }

  /** Returns the quantiles and resets the sample. Returns null if nothing was measured. */
  take(): Quantiles | null {
    const sorted = this.#times.toSorted((a, b) => a.ms - b.ms);
    const max = this.#maxMs;
    this.#times = [];
    this.#seen = this.#maxMs = 0;
    if (sorted.length === 0 && max === 0) return null;
    const total = sorted.reduce((sum, { count }) => sum + count, 0);
    const at = (share: number): number => {
      let left = share * total;
      return sorted.find(({ count }) => (left -= count) < 0)?.ms ?? max;
    };
    return { p50: shown(at(0.5)), p99: shown(at(0.99)), max: shown(max) };
  }
}

/** Rounds to microseconds; further digits are not meaningful. */
function shown(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}
