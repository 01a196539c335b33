import { metrics, type MetricName, type Sample, type WorkloadLabel } from "../samples.ts";
import { median } from "../table.ts";

/** Both servers' values of one metric of one workload, with one value per round. */
export interface Measurement extends WorkloadLabel {
  readonly benchmark: string;
  readonly metric: MetricName;
  readonly zabra: readonly number[];
  readonly apache: readonly number[];
}

/** Groups samples by workload and metric, in the order of their first appearance. */
export function collectMeasurements(samples: readonly (Sample & { benchmark: string })[]): Measurement[] {
  const byKey = new Map<string, Measurement & { zabra: number[]; apache: number[] }>();
  for (const { benchmark, id, title, metric, server, value } of samples) {
    if (server !== "zabra" && server !== "apache") continue;
    const key = `${benchmark}/${id} ${metric}`;
    const measurement = byKey.get(key) ?? { benchmark, id, title, metric, zabra: [], apache: [] };
    measurement[server].push(value);
    byKey.set(key, measurement);
  }
  for (const [key, { zabra, apache }] of byKey)
    if (zabra.length !== apache.length)
      throw new Error(`${key} has ${zabra.length} rounds for Zabra, but ${apache.length} for ZooKeeper`);
  return [...byKey.values()];
}

/**
 * Returns the measurements that a selector names, and throws if there are none. A selector is `benchmark` or
 * `benchmark/id`, where the ID may contain `*`.
 */
export function selectMeasurements(
  measurements: readonly Measurement[],
  selector: string,
  metricNames: readonly string[],
): Measurement[] {
  const [benchmark, id = "*"] = selector.split("/");
  const idPattern = new RegExp(`^${id.replaceAll("*", ".*")}$`);
  const selected = measurements.filter(
    (entry) =>
      entry.benchmark === benchmark && idPattern.test(entry.id) && metricNames.includes(entry.metric),
  );
  if (selected.length === 0) throw new Error(`${selector} has no results for ${metricNames.join(", ")}`);
  return selected;
}

/** Returns how many times better Zabra's value is than ZooKeeper's. Below 1, Zabra is worse. */
export function getAdvantage(metric: MetricName, zabra: number, apache: number): number {
  if (zabra === apache) return 1;
  return "isHigherBetter" in metrics[metric] ? zabra / apache : apache / zabra;
}

export function getMedianAdvantage({ metric, zabra, apache }: Measurement): number {
  return getAdvantage(metric, median(zabra), median(apache));
}

/** Returns the lowest and the highest advantage of any round of Zabra over any round of ZooKeeper. */
export function getAdvantageRange({ metric, zabra, apache }: Measurement): [number, number] {
  const advantages = zabra.flatMap((value) => apache.map((other) => getAdvantage(metric, value, other)));
  return [Math.min(...advantages), Math.max(...advantages)];
}

/** Returns every measurement in which Zabra's median is worse than ZooKeeper's, with the worst first. */
export function listSlowerCases(measurements: readonly Measurement[]): Measurement[] {
  return measurements
    .filter((measurement) => getMedianAdvantage(measurement) < 1)
    .sort((a, b) => getMedianAdvantage(a) - getMedianAdvantage(b));
}
