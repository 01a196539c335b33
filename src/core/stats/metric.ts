/**
 * Receives the `mntr` values one at a time, in output order. Names do not include the `zk_` prefix. Integers
 * and doubles have separate methods because Java prints an integral double as `1.0` and a long as `1`.
 */
export interface MonitorSink {
  text(name: string, value: string): void;
  integer(name: string, value: number | bigint): void;
  double(name: string, value: number): void;
}

/**
 * Methods common to all metrics. There is no method for adding a value, because its arguments differ by
 * metric type.
 */
export interface Metric {
  /** Writes the values to the sink, in the same order as `values()` in ZooKeeper. */
  dump(sink: MonitorSink): void;
  /** Resets the metric to its initial state (`srst`). */
  reset(): void;
  /** Starts retaining recent values for the Prometheus exporter's quantiles. Has no effect on counters. */
  keepRecent(): void;
  /** See `RecentValues.age`. */
  age(): void;
}

/** A monotonically increasing counter (SimpleCounter). Its value is a safe integer. */
export class SimpleCounter implements Metric {
  readonly name: string;
  value = 0;

  constructor(name: string) {
    this.name = name;
  }

  get kind(): "counter" {
    return "counter";
  }

  add(delta: number): void {
    this.value += delta;
  }

  reset(): void {
    this.value = 0;
  }

  keepRecent(): void {}

  age(): void {}

  dump(sink: MonitorSink): void {
    sink.integer(this.name, this.value);
  }
}
