import { sortInJavaMapOrder } from "../jvm/iterationOrder.ts";

/** See docs/reference/metrics.md for the samples and `mntr` keys of each type. */
export type MetricType =
  | "counter"
  | "gauge"
  | "summary"
  | "percentile summary"
  | "keyed counter"
  | "keyed gauge"
  | "keyed summary"
  | "keyed percentile summary"
  | "histogram"
  | "text";

/** Whether ZooKeeper 3.9 has the metric, ZooKeeper 3.10 adds it, or only Zabra has it. */
type MetricOrigin = "zk3.9" | "zk3.10" | "zabra";

interface MetricOptions {
  /** Markdown for docs/reference/metrics.md. The bundles omit this field. */
  readonly description: string;
  /** The exporter's HELP text. As in ZooKeeper, it defaults to the name. */
  readonly help?: string;
  /** Whether `mntr` prints a gauge as a Java double. */
  readonly isDouble?: true;
  /** Whether the metric never changes in Zabra. See spec/metrics.md#stay for the reasons. */
  readonly isAlwaysZero?: true;
  /**
   * Orders metrics that share a bin of ZooKeeper's hash map, lowest first. Defaults to 0. Set it only if the
   * order of the declarations gives a different `mntr` output than ZooKeeper's.
   */
  readonly collisionRank?: number;
}

export interface MetricDefinition<Type extends MetricType = MetricType> {
  readonly type: Type;
  /** The Prometheus name, which is also the `mntr` key without `zk_`. */
  readonly name: string;
  readonly origin: MetricOrigin;
  readonly options: MetricOptions;
}

export function define<Type extends MetricType>(
  type: Type,
  name: string,
  origin: MetricOrigin,
  options: MetricOptions,
): MetricDefinition<Type> {
  return { type, name, origin, options };
}

/**
 * Sorts metrics of one type as `mntr` prints them. ZooKeeper has a hash map for each type. Zabra's own
 * metrics come last, because they could otherwise resize the map and reorder ZooKeeper's metrics.
 */
export function sortInMntrOrder<Definition extends MetricDefinition>(
  definitions: readonly Definition[],
): Definition[] {
  const definitionByName = new Map(
    definitions
      .filter(({ origin }) => origin !== "zabra")
      .sort((a, b) => (a.options.collisionRank ?? 0) - (b.options.collisionRank ?? 0))
      .map((definition) => [definition.name, definition]),
  );
  const names = sortInJavaMapOrder(definitionByName.keys(), "ConcurrentHashMap");
  return [
    ...names.flatMap((name) => definitionByName.get(name) ?? []),
    ...definitions.filter(({ origin }) => origin === "zabra"),
  ];
}
