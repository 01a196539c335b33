import { metrics, type MetricName } from "../samples.ts";
import { median } from "../table.ts";
import { getAdvantageRange, listSlowerCases, type Measurement } from "./measurements.ts";

export function formatValue(value: number): string {
  return value.toLocaleString("en", { maximumSignificantDigits: 3 });
}

/** Formats the median, followed by the lowest and the highest value unless they are the same. */
function formatSpread(values: readonly number[]): string {
  const [middle, min, max] = [median(values), Math.min(...values), Math.max(...values)].map(formatValue);
  return min === max ? middle : `${middle} (${min}–${max})`;
}

function formatRatio({ zabra, apache }: Measurement): string {
  return median(apache) === 0 ? "" : (median(zabra) / median(apache)).toFixed(2);
}

/** Formats a Markdown table, whose columns are right-aligned after the first `textColumnCount`. */
export function formatTable(
  [header, ...rows]: readonly (readonly string[])[],
  textColumnCount: number,
): string {
  const formatRow = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  const rule = `|${header.map((_, column) => (column < textColumnCount ? "---" : "--:")).join("|")}|`;
  return [formatRow(header), rule, ...rows.map(formatRow)].join("\n");
}

/** Renders one row per measurement. */
export function renderList(measurements: readonly Measurement[]): string {
  const rows = measurements.map((measurement) => [
    measurement.title,
    metrics[measurement.metric].title,
    formatSpread(measurement.zabra),
    formatSpread(measurement.apache),
    formatRatio(measurement),
  ]);
  return formatTable([["Workload", "Metric", "Zabra", "ZooKeeper", "Ratio"], ...rows], 2);
}

/** Renders a row per workload and server, and a column per metric. Only the first metric has a ratio. */
export function renderGrid(measurements: readonly Measurement[], metricNames: readonly MetricName[]): string {
  const getKey = ({ benchmark, id }: Measurement): string => `${benchmark}/${id}`;
  const rows = [...new Set(measurements.map(getKey))].flatMap((key) => {
    const entries = measurements.filter((measurement) => getKey(measurement) === key);
    const cells = metricNames.map((name) => entries.find(({ metric }) => metric === name));
    const formatRow = (server: "zabra" | "apache", ratio: string): string[] =>
      cells.map((cell) => (cell === undefined ? "" : formatSpread(cell[server]))).toSpliced(1, 0, ratio);
    return [
      [entries[0].title, "Zabra", ...formatRow("zabra", cells[0] === undefined ? "" : formatRatio(cells[0]))],
      ["", "ZooKeeper", ...formatRow("apache", "")],
    ];
  });
  const titles = metricNames.map((name): string => metrics[name].title).toSpliced(1, 0, "Ratio");
  return formatTable([["Workload", "Server", ...titles], ...rows], 2);
}

function isClear(measurement: Measurement): boolean {
  return getAdvantageRange(measurement)[1] < 1;
}

function countSlowerCases(measurements: readonly Measurement[]): string {
  const count = listSlowerCases(measurements).length;
  return `Zabra's median is worse than ZooKeeper's in ${count} of the run's ${measurements.length} measurements.`;
}

/** Renders the worst case of each metric, unless the ranges of the two servers overlap. */
export function renderWorstCases(measurements: readonly Measurement[]): string {
  const cases = listSlowerCases(measurements).filter(isClear);
  const worstCases = cases.filter((entry) => entry === cases.find(({ metric }) => metric === entry.metric));
  const threadCount = listSlowerCases(measurements).filter(
    ({ metric }) => metric === "busiestThreadUs",
  ).length;
  const summary = `${countSlowerCases(measurements)} Of those, ${threadCount} concern the busiest thread.`;
  const introduction =
    "The table has each metric's worst case among those where Zabra is behind in every round.";
  return cases.length === 0 ? summary : `${summary}\n${introduction}\n\n${renderList(worstCases)}`;
}

export function renderSlowerCases(measurements: readonly Measurement[]): string {
  const cases = listSlowerCases(measurements);
  const renderGroup = (introduction: string, group: readonly Measurement[]): string[] =>
    group.length === 0 ? [] : [introduction, renderList(group)];
  return [
    countSlowerCases(measurements),
    ...renderGroup(
      "In these cases, Zabra's best round is worse than ZooKeeper's worst round:",
      cases.filter(isClear),
    ),
    ...renderGroup(
      "In these cases, the ranges overlap, so the difference may be noise:",
      cases.filter((measurement) => !isClear(measurement)),
    ),
  ].join("\n\n");
}
