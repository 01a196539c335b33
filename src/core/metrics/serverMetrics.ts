import { assert } from "../../util/assert.ts";
import { OpCodeTable } from "../opCodeTable.ts";
import { LatencyHistograms } from "./latencyHistogram.ts";
import { sortInMntrOrder, type MetricDefinition, type MetricType } from "./metricDefinition.ts";
import { metricTables, type MetricTable } from "./metricTable.ts";
import {
  AvgMinMaxCounter,
  AvgMinMaxPercentileCounter,
  MetricSet,
  SimpleCounter,
  type MetricWriter,
  type RandomSource,
} from "./metricTypes.ts";

/** The `cons` label and `mntr` counter for a request type. Several opcodes may share a counter. */
export class OpStats {
  /** Short name of the request type, shown by `cons` as `lop`. */
  readonly lastOp: string;
  readonly counter: SimpleCounter;

  constructor(lastOp: string, counter: SimpleCounter) {
    this.lastOp = lastOp;
    this.counter = counter;
  }
}

/** Counters for answered requests, by request type (FinalRequestProcessor). */
export class OpCounters {
  /** Stats for rejected requests: those that were throttled or that resulted in an error transaction. */
  readonly rejected = new OpStats("NA", new SimpleCounter("refused"));
  readonly #ops: OpCodeTable<OpStats>;
  readonly #counters = new Set<SimpleCounter>();

  constructor(counters: readonly SimpleCounter[]) {
    const declaredByName = new Map(counters.map((counter) => [counter.name, counter]));
    const useCounter = (name: string): SimpleCounter => {
      const counter = declaredByName.get(name);
      assert(counter !== undefined, `the counter ${name} is not declared; add it to metricTable.ts`);
      this.#counters.add(counter);
      return counter;
    };
    this.#ops = new OpCodeTable(
      ({ lastOp, counterName }) =>
        lastOp === null || counterName === null
          ? this.rejected
          : new OpStats(lastOp, useCounter(`op_count_${counterName}`)),
      this.rejected,
    );
  }

  /** The counters for all request types. */
  get counters(): ReadonlySet<SimpleCounter> {
    return this.#counters;
  }

  /** Total number of executed requests across all types. */
  get total(): number {
    let total = 0;
    for (const counter of this.#counters) total += counter.value;
    return total;
  }

  get(opCode: number): OpStats {
    return this.#ops.get(opCode);
  }
}

/** An instance for each metric of one type, under its key in `metricTables`. */
export type MetricGroup<Type extends MetricType, Instance> = {
  readonly [Key in keyof MetricTable as MetricTable[Key]["type"] extends Type ? Key : never]: Instance;
};

export type ServerCounters = MetricGroup<"counter", SimpleCounter>;

const definitionsByType = new Map<MetricType, Map<string, MetricDefinition>>();
for (const table of metricTables)
  for (const key in table) getDefinitions(table[key].type).set(key, table[key]);

/** Returns the metrics of one type in `metricTables`, by key. */
export function getDefinitions(type: MetricType): Map<string, MetricDefinition> {
  let definitions = definitionsByType.get(type);
  if (definitions === undefined) definitionsByType.set(type, (definitions = new Map()));
  return definitions;
}

/** The types of the metrics in `ServerMetrics`, in `mntr` order. */
const recordedTypes: readonly MetricType[] = [
  "counter",
  "keyed counter",
  "summary",
  "percentile summary",
  "keyed summary",
  "keyed percentile summary",
];

/** A metric that is not split by key. */
export type SingleMetric = SimpleCounter | AvgMinMaxCounter | AvgMinMaxPercentileCounter;

/** Any metric in `ServerMetrics`: a single metric or a set with one metric per key. */
export type AnyMetric = SingleMetric | MetricSet<SingleMetric>;

/** A definition with the instance that holds the values of one server. */
interface DefinedMetric extends MetricDefinition {
  readonly metric: AnyMetric;
}

/**
 * Number of metrics that `dumpInSteps` writes before yielding. It also yields after every percentile metric.
 */
const metricsPerStep = 64;

/**
 * All of a server's metrics except the gauges (ServerMetrics). Metrics are plain properties, so updating one
 * needs no lookup by name: `metrics.counters.bytesReceivedCount.add(n)`. Each server has its own instance,
 * because several servers may run in one process.
 */
export class ServerMetrics {
  readonly counters: ServerCounters;
  /** Counts answered requests by type. */
  readonly ops: OpCounters;
  readonly summaries: MetricGroup<"summary", AvgMinMaxCounter>;
  readonly percentiles: MetricGroup<"percentile summary", AvgMinMaxPercentileCounter>;
  /** The keyed metrics. A key is the name of a top-level znode, or a learner's server ID in decimal. */
  readonly sets: MetricGroup<"keyed counter", MetricSet<SimpleCounter>> &
    MetricGroup<"keyed summary", MetricSet<AvgMinMaxCounter>> &
    MetricGroup<"keyed percentile summary", MetricSet<AvgMinMaxPercentileCounter>>;
  /**
   * Called before the metrics are read or reset, to flush counts that the request path buffers for
   * performance.
   */
  onBeforeRead: (() => void) | null = null;
  /** The latest of the `leaseDisconnects`, on the monotonic clock. It outlives the role. */
  lastLeaseDisconnect: { readonly timeMs: number; readonly cause: "quorum" | "client" } | null = null;
  readonly #metricByDefinition = new Map<MetricDefinition, AnyMetric>();
  /** Sorted on first use, to keep the sorting out of startup. */
  #orderedMetrics: readonly DefinedMetric[] | null = null;
  #latencies: LatencyHistograms | null = null;

  constructor(random: RandomSource) {
    const createCounter = (name: string): SimpleCounter => new SimpleCounter(name);
    const createSummary = (name: string): AvgMinMaxCounter => new AvgMinMaxCounter(name);
    const createPercentiles = (name: string): AvgMinMaxPercentileCounter =>
      new AvgMinMaxPercentileCounter(name, random);
    this.counters = this.#createGroup("counter", createCounter);
    this.ops = new OpCounters(Object.values(this.counters));
    this.summaries = this.#createGroup("summary", createSummary);
    this.percentiles = this.#createGroup("percentile summary", createPercentiles);
    this.sets = {
      ...this.#createGroup("keyed counter", (name) => new MetricSet(name, createCounter)),
      ...this.#createGroup("keyed summary", (name) => new MetricSet(name, createSummary)),
      ...this.#createGroup("keyed percentile summary", (name) => new MetricSet(name, createPercentiles)),
    };
  }

  #createGroup<Type extends MetricType, Instance extends AnyMetric>(
    type: Type,
    create: (name: string) => Instance,
  ): MetricGroup<Type, Instance> {
    const entries: [string, Instance][] = [];
    getDefinitions(type).forEach((definition, key) => {
      const metric = create(definition.name);
      this.#metricByDefinition.set(definition, metric);
      entries.push([key, metric]);
    });
    // `fromEntries` keeps V8's fast properties. Assigning the keys in a loop would create a dictionary.
    return Object.fromEntries(entries) as MetricGroup<Type, Instance>;
  }

  /** Flushes the accumulated counts and returns all metrics, in `mntr` order. */
  collect(): readonly DefinedMetric[] {
    this.onBeforeRead?.();
    this.counters.opCountTotal.value = this.ops.total;
    return (this.#orderedMetrics ??= this.#sortMetrics());
  }

  #sortMetrics(): DefinedMetric[] {
    const metrics = Array.from(this.#metricByDefinition, ([definition, metric]) => ({
      ...definition,
      metric,
    }));
    return recordedTypes.flatMap((type) => sortInMntrOrder(metrics.filter((metric) => metric.type === type)));
  }

  /** The latency histograms, or null unless the metrics are exported. */
  get latencies(): LatencyHistograms | null {
    return this.#latencies;
  }

  /** Prepares the metrics for the Prometheus exporter. Must be called before any value is recorded. */
  enableExport(): void {
    this.#latencies = new LatencyHistograms();
    for (const metric of this.#metricByDefinition.values()) metric.enableQuantiles();
  }

  /** Advances the sliding window of every metric. See `QuantileWindow.rotateWindow`. */
  rotateWindow(): void {
    for (const metric of this.#metricByDefinition.values()) metric.rotateWindow();
  }

  /**
   * Resets all values to 0 (`srst`). Does nothing if the metrics are exported, because Prometheus counters
   * must not decrease (PrometheusMetricsProvider.resetAllValues).
   */
  reset(): void {
    if (this.#latencies !== null) return;
    this.onBeforeRead?.();
    for (const metric of this.#metricByDefinition.values()) metric.reset();
  }

  /** Writes every value, in the order in which `mntr` prints them after the gauges. */
  dump(writer: MetricWriter): void {
    Array.from(this.dumpInSteps(writer, true));
  }

  /**
   * Like `dump`, but yields periodically to avoid blocking the event loop. There may be 100,000 namespaces,
   * and each percentile metric sorts thousands of values.
   */
  *dumpInSteps(writer: MetricWriter, canSeeNamespaces: boolean): Generator<undefined> {
    let count = 0;
    for (const { metric, name } of this.collect()) {
      if (!canSeeNamespaces && isKeyedByNamespace(name)) continue;
      for (const childMetric of metric instanceof MetricSet ? metric.iterateInOrder() : [metric]) {
        childMetric?.dump(writer);
        if (
          childMetric === undefined ||
          childMetric instanceof AvgMinMaxPercentileCounter ||
          ++count % metricsPerStep === 0
        )
          yield undefined;
      }
    }
  }
}

/** Returns whether the keys of a metric are the names of top-level znodes. */
export function isKeyedByNamespace(metricName: string): boolean {
  return metricName.endsWith("per_namespace");
}

/** Event counts since the metrics were last read. They provide the sample counts for `getConstantMetrics`. */
export class PipelineCounts {
  /**
   * Number of requests handled by this server as a learner (`forwarded`) and in any other role (`prepared`).
   */
  forwarded = 0;
  prepared = 0;
  endedSessions = 0;
  /** Transactions that were appended to the log. */
  logged = 0;
  /** Reads served by an ensemble member. */
  reads = 0;
  /** Commit batches on an ensemble member. Commits applied at the same timestamp count as one batch. */
  rounds = 0;
  /**
   * Commits on an ensemble member, for writes received by this server (local) or by another server (remote).
   */
  localCommits = 0;
  remoteCommits = 0;
  /** Packets that a follower relayed to observers. */
  observedProposals = 0;
  observedCommits = 0;
}

/**
 * Returns the metrics for ZooKeeper queues and processors that Zabra does not have. Every sample is 0, and
 * each metric is paired with the `PipelineCounts` fields that give its sample count. See
 * spec/metrics.md#constants for the rationale.
 */
export function getConstantMetrics({
  summaries,
  percentiles,
}: ServerMetrics): readonly (readonly [
  metric: AvgMinMaxCounter | AvgMinMaxPercentileCounter,
  ...countKeys: (keyof PipelineCounts)[],
])[] {
  return [
    [summaries.prepProcessorQueueSize, "prepared"],
    [percentiles.prepProcessorQueueTimeMs, "prepared"],
    [summaries.prepProcessTime, "prepared"],
    [summaries.proposalProcessTime, "prepared"],
    [summaries.learnerRequestProcessorQueueSize, "forwarded"],
    [percentiles.closeSessionPrepTime, "endedSessions"],
    [summaries.syncProcessTime, "logged"],
    [summaries.commitProcessTime, "rounds", "reads"],
    [summaries.writeBatchTimeInCommitProcessor, "rounds"],
    [summaries.timeWaitingEmptyPoolInCommitProcessorReadMs, "rounds"],
    [percentiles.readFinalProcTimeMs, "reads"],
    [percentiles.writeFinalProcTimeMs, "localCommits", "remoteCommits"],
    [percentiles.localWriteCommittedTimeMs, "localCommits"],
    [percentiles.serverWriteCommittedTimeMs, "remoteCommits"],
    [percentiles.omProposalProcessTimeMs, "observedProposals"],
    [percentiles.omCommitProcessTimeMs, "observedCommits"],
  ];
}
