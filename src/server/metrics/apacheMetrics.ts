import { dumpGauges } from "../../core/stats/mntrValues.ts";
import type { AnyMetric, ServerMetrics, SingleMetric } from "../../core/stats/serverMetrics.ts";
import type { ServerView } from "../../core/stats/serverView.ts";
import { familyText, sampleText, singleText, type FamilyType, type Labels } from "./prometheusFormat.ts";

/** Quantiles of basic and advanced summaries (PrometheusMetricsProvider.PrometheusSummary). */
const basicQuantiles = [0.5];
const advancedQuantiles = [0.5, 0.9, 0.99];

/** Number of samples in a metric family between pauses. Samples with quantiles are the slowest. */
const samplesPerStep = 16;

/**
 * Yields the gauges of a server that is serving requests, with pauses (see `Lines`). As in ZooKeeper, the set
 * of gauges depends on the role. Quota gauges carry their znode name in the `key` label.
 */
export function* gaugesText(view: ServerView): Generator<string> {
  let text = "";
  const gauge = (name: string, value: number | bigint): void => {
    text += singleText(name, "gauge", Number(value));
  };
  for (const _pause of dumpGauges(view, { text: () => undefined, integer: gauge, double: gauge })) yield "";
  // On a follower without observers, ZooKeeper's mntr omits this gauge, but its exporter reports 0.
  if (view.mode === "follower" && view.quorumGauges()?.syncedObservers === null) gauge("synced_observers", 0);
  yield text;
  for (const quotas of view.quotaGauges()) {
    if (quotas === undefined) {
      yield "";
      continue;
    }
    yield* quotaText("quota_count_limit_per_namespace", quotas.countLimits);
    yield* quotaText("quota_bytes_limit_per_namespace", quotas.bytesLimits);
    yield* quotaText("quota_count_usage_per_namespace", quotas.countUsages);
    yield* quotaText("quota_bytes_usage_per_namespace", quotas.bytesUsages);
  }
}

function* quotaText(name: string, valueByKey: ReadonlyMap<string, bigint>): Generator<string> {
  yield familyText(name, "gauge");
  yield* inSteps(valueByKey, ([key, value]) => sampleText(name, Number(value), { key }));
}

/** Yields the server's counters and summaries, with pauses. The set is the same for all roles. */
export function* metricsText(metrics: ServerMetrics): Generator<string> {
  for (const metric of metrics.settled()) {
    const { name } = metric;
    yield familyText(name, typeOf(metric));
    if (metric.kind === "set")
      yield* inSteps(metric.entries(), ([key, each]) => samplesText(name, each, { key }));
    else yield samplesText(name, metric, {});
    yield "";
  }
}

function typeOf(metric: AnyMetric): FamilyType {
  const { kind } = metric.kind === "set" ? metric.sample : metric;
  return kind === "counter" ? "counter" : "summary";
}

function samplesText(name: string, metric: SingleMetric, labels: Labels): string {
  if (metric.kind === "counter") return sampleText(name, metric.value, labels);
  const isAdvanced = metric.kind === "percentiles";
  const { recent, count, sum } = isAdvanced ? metric.summary : metric;
  const quantiles = isAdvanced ? advancedQuantiles : basicQuantiles;
  const values = recent?.quantiles(quantiles) ?? [];
  return (
    quantiles
      .map((quantile, i) => sampleText(name, values[i] ?? NaN, { ...labels, quantile: String(quantile) }))
      .join("") +
    sampleText(`${name}_count`, count, labels) +
    sampleText(`${name}_sum`, sum, labels)
  );
}

function* inSteps<T>(elements: Iterable<T>, textOf: (element: T) => string): Generator<string> {
  let count = 0;
  for (const element of elements) {
    yield textOf(element);
    if (++count % samplesPerStep === 0) yield "";
  }
}
