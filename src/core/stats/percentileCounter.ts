import { AvgMinMaxCounter } from "./avgMinMaxCounter.ts";
import type { Metric, MonitorSink } from "./metric.ts";

/** Maximum number of samples used to compute percentiles (AvgMinMaxPercentileCounter's DEFAULT_SIZE). */
export const RESERVOIR_VALUES_MAX = 4096;

/**
 * Returns a uniformly distributed random number in [0, 1). Provided by the I/O layer, because the core has no
 * source of randomness.
 */
export type RandomSource = () => number;

/**
 * An AvgMinMaxCounter with percentiles, which are computed from a uniform sample of all values since the last
 * reset.
 */
export class AvgMinMaxPercentileCounter implements Metric {
  readonly name: string;
  readonly summary: AvgMinMaxCounter;
  #values: number[] = [];
  /** One-based index of the next value to be sampled. Values before it are skipped. */
  #nextCount = 0;
  readonly #random: RandomSource;

  constructor(name: string, random: RandomSource) {
    this.name = name;
    this.summary = new AvgMinMaxCounter(name);
    this.#random = random;
  }

  get kind(): "percentiles" {
    return "percentiles";
  }

  add(value: number): void {
    this.summary.add(value);
    if (this.summary.count >= this.#nextCount) this.#sample(value, this.summary.count - 1);
  }

  /** Adds the same value `times` times. */
  addMany(value: number, times: number): void {
    if (times <= 0) return;
    const before = this.summary.count;
    this.summary.addMany(value, times);
    if (this.summary.count >= this.#nextCount) this.#sample(value, before);
  }

  /** Updates the reservoir for the newly added values. All values after the first `before` equal `value`. */
  #sample(value: number, before: number): void {
    const { count } = this.summary;
    for (let n = before; n < count && this.#values.length < RESERVOIR_VALUES_MAX; n++) {
      this.#values.push(value);
      if (this.#values.length === RESERVOIR_VALUES_MAX) this.#chooseBehind(n + 1);
    }
    if (this.#values.length < RESERVOIR_VALUES_MAX) return;
    while (this.#nextCount <= count) {
      this.#values[Math.floor(this.#random() * RESERVOIR_VALUES_MAX)] = value;
      this.#chooseBehind(this.#nextCount);
    }
  }

  /**
   * Randomly chooses the index of the next value to sample after the first `count` values. The nth value is
   * sampled with probability size / n, so all values are equally likely to be in the reservoir. A single
   * random number determines how many values to skip, so most values do not need one.
   */
  #chooseBehind(count: number): void {
    const passedOver = Math.log(1 - this.#random()) / Math.log(1 - RESERVOIR_VALUES_MAX / (count + 1));
    this.#nextCount = count + 1 + Math.floor(passedOver);
  }

  keepRecent(): void {
    this.summary.keepRecent();
  }

  age(): void {
    this.summary.age();
  }

  reset(): void {
    this.summary.reset();
    this.#values = [];
    this.#nextCount = 0;
  }

  /**
   * Returns the values at the given quantiles (each in [0, 1]), rounded to integers. Returns zeros if there
   * are no values.
   */
  percentiles(quantiles: readonly number[]): number[] {
    // A typed array sorts ten times as fast as a regular array.
    const sorted = Float64Array.from(this.#values).sort();
    return quantiles.map((quantile) => Math.round(valueAt(sorted, quantile)));
  }

  dump(sink: MonitorSink): void {
    this.summary.dump(sink);
    const [p50 = 0, p95 = 0, p99 = 0, p999 = 0] = this.percentiles([0.5, 0.95, 0.99, 0.999]);
    sink.integer(`p50_${this.name}`, p50);
    sink.integer(`p95_${this.name}`, p95);
    sink.integer(`p99_${this.name}`, p99);
    sink.integer(`p999_${this.name}`, p999);
  }
}

/**
 * Interpolates between the two values around rank quantile * (n + 1), like UniformSnapshot in the metrics
 * library.
 */
function valueAt(sorted: Float64Array, quantile: number): number {
  const last = sorted.length - 1;
  if (last < 0) return 0;
  const rank = quantile * (sorted.length + 1);
  const index = Math.floor(rank);
  if (index < 1) return sorted[0];
  if (index > last) return sorted[last];
  const lower = sorted[index - 1];
  return lower + (rank - index) * (sorted[index] - lower);
}
