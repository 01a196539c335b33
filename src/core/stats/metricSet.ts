import { inJavaMapOrder, stepsInJavaMapOrder } from "../java/javaMapOrder.ts";
import type { Metric, MonitorSink } from "./metric.ts";

/** A metric that accepts one number at a time. */
interface AddingMetric extends Metric {
  add(value: number): void;
}

/**
 * Maximum number of keys per set. Values for additional keys are dropped. A key is usually the name of a
 * top-level znode, and a client can create and delete any number of those.
 */
export const METRIC_KEYS_MAX = 100_000;

/**
 * Maximum number of keys per set that have quantiles in the Prometheus exporter. Each takes a few kilobytes.
 */
export const recentKeysMax = 1000;

/**
 * A set of metrics, one per key (SimpleCounterSet, AvgMinMaxCounterSet, AvgMinMaxPercentileCounterSet). The
 * metric for the key `rec` is named `rec_<name>`. As in ZooKeeper, keys are kept for the lifetime of the
 * server, and `srst` only resets their values to 0.
 */
export class MetricSet<M extends AddingMetric> implements Metric {
  readonly name: string;
  /** A prototype metric of the same type that is not associated with any key. */
  readonly sample: M;
  readonly #create: (name: string) => M;
  readonly #metricByKey = new Map<string, M>();
  /** Number of additional keys that can still retain recent values. */
  #recentLeft = 0;

  constructor(name: string, create: (name: string) => M) {
    this.name = name;
    this.sample = create(name);
    this.#create = create;
  }

  get kind(): "set" {
    return "set";
  }

  add(key: string, value: number): void {
    this.of(key)?.add(value);
  }

  /** Returns the metric for a key, creating it if necessary. Returns null if there are too many keys. */
  of(key: string): M | null {
    let metric = this.#metricByKey.get(key);
    if (metric === undefined) {
      if (this.#metricByKey.size >= METRIC_KEYS_MAX) return null;
      metric = this.#create(`${key}_${this.name}`);
      if (this.#recentLeft-- > 0) metric.keepRecent();
      this.#metricByKey.set(key, metric);
    }
    return metric;
  }

  reset(): void {
    for (const metric of this.#metricByKey.values()) metric.reset();
  }

  /** Must be called before the first key is added. */
  keepRecent(): void {
    this.#recentLeft = recentKeysMax;
  }

  age(): void {
    for (const metric of this.#metricByKey.values()) metric.age();
  }

  /** Yields each key with its metric. Keys added during iteration may be skipped. */
  entries(): Iterable<readonly [key: string, metric: M]> {
    return this.#metricByKey;
  }

  /** Yields the metrics in output order, interspersed with `undefined` where the caller may pause. */
  *inOrder(): Generator<M | undefined> {
    for (const key of stepsInJavaMapOrder(this.#metricByKey, "ConcurrentHashMap"))
      yield key === undefined ? undefined : this.#metricByKey.get(key);
  }

  dump(sink: MonitorSink): void {
    for (const key of inJavaMapOrder(this.#metricByKey.keys(), "ConcurrentHashMap")) {
      this.#metricByKey.get(key)?.dump(sink);
    }
  }
}
