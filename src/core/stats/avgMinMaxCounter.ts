import { roundedMean } from "./javaNumber.ts";
import type { Metric, MonitorSink } from "./metric.ts";
import { RecentValues } from "./recentQuantiles.ts";

/**
 * Tracks the count, sum, minimum and maximum of a series of values (AvgMinMaxCounter). All are 0 until a
 * value is added.
 */
export class AvgMinMaxCounter implements Metric {
  readonly name: string;
  count = 0;
  sum = 0;
  min = 0;
  max = 0;
  /** Recent values for the Prometheus exporter's quantiles. Null unless the exporter is enabled. */
  recent: RecentValues | null = null;

  constructor(name: string) {
    this.name = name;
  }

  get kind(): "summary" {
    return "summary";
  }

  keepRecent(): void {
    this.recent ??= new RecentValues();
  }

  age(): void {
    this.recent?.age();
  }

  add(value: number): void {
    if (this.recent !== null) this.recent.add(value, 1);
    if (this.count === 0) {
      this.min = value;
      this.max = value;
    } else if (value < this.min) {
      this.min = value;
    } else if (value > this.max) {
      this.max = value;
    }
    this.count++;
    this.sum += value;
  }

  /** Adds the same value `times` times. */
  addMany(value: number, times: number): void {
    if (times <= 0) return;
    this.add(value);
    if (this.recent !== null) this.recent.add(value, times - 1);
    this.count += times - 1;
    this.sum += value * (times - 1);
  }

  /** Adds each integer in [start, end). */
  addRange(start: number, end: number): void {
    if (start === end) return;
    this.add(start);
    if (end - start === 1) return;
    this.add(end - 1);
    if (this.recent !== null) for (let value = start + 1; value < end - 1; value++) this.recent.add(value, 1);
    const between = end - start - 2;
    this.count += between;
    this.sum += ((start + end - 1) / 2) * between;
  }

  /** The mean, rounded to 4 decimal places, or 0 if there are no values. */
  get avg(): number {
    return roundedMean(this.sum, this.count);
  }

  /** Resets only the maximum, by setting it to the minimum (AvgMinMaxCounter.resetMax). */
  resetMax(): void {
    this.max = this.min;
  }

  reset(): void {
    this.count = 0;
    this.sum = 0;
    this.min = 0;
    this.max = 0;
  }

  dump(sink: MonitorSink): void {
    sink.double(`avg_${this.name}`, this.avg);
    sink.integer(`min_${this.name}`, this.min);
    sink.integer(`max_${this.name}`, this.max);
    sink.integer(`cnt_${this.name}`, this.count);
    sink.integer(`sum_${this.name}`, this.sum);
  }
}
