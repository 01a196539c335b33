import { readFileSync } from "node:fs";
import { join } from "node:path";
import { metrics, type BenchmarkResults, type MetricName } from "../samples.ts";
import { median } from "../table.ts";
import { renderChart, type ChartRow } from "./chart.ts";
import {
  collectMeasurements,
  listSlowerCases,
  selectMeasurements,
  type Measurement,
} from "./measurements.ts";
import type { Step } from "./plan.ts";
import type { Setup } from "./setup.ts";
import { formatTable, formatValue, renderGrid, renderList, renderSlowerCases } from "./tables.ts";

export interface Run {
  readonly setup: Setup;
  readonly isSmoke: boolean;
  readonly steps: readonly (Step & BenchmarkResults)[];
}

const maxColumns = 120;
const chartedSlowerCaseCount = 3;

/** The figures of the README and the chart. */
const headlines: readonly (readonly [selector: string, metric: MetricName, label: string, unit: string])[] = [
  ["ordinary/get", "throughput", "Reads per second", ""],
  ["ordinary/set", "throughput", "Updates per second", ""],
  ["ordinary/set", "p99Ms", "p99 latency", " ms"],
  ["ordinary/ensemble-create", "throughput", "Creates per second", ""],
  ["operations/set-1x1-100B", "throughput", "Updates per second", ""],
  ["million/loaded", "memoryMb", "Memory", " MB"],
  ["start/empty", "durationMs", "Time to the first session", " ms"],
  ["failover/stop", "gapMs", "Write gap", " ms"],
  ["failover/kill", "gapMs", "Write gap", " ms"],
  ["failover/freeze", "gapMs", "Write gap", " ms"],
];

function listHeadlines(measurements: readonly Measurement[]): (ChartRow & { readonly unit: string })[] {
  return headlines.map(([selector, metric, label, unit]) => {
    const [measurement] = selectMeasurements(measurements, selector, [metric]);
    return { label: `${measurement.title}: ${lowerFirst(label)}`, measurement, unit };
  });
}

function lowerFirst(text: string): string {
  return text.replace(/^[A-Z](?![A-Z])/, (letter) => letter.toLowerCase());
}

function renderHeadlineTable(measurements: readonly Measurement[]): string {
  const medianRows = listHeadlines(measurements).map(({ label, measurement: { zabra, apache }, unit }) => [
    label,
    ...[zabra, apache].map((values) => `${formatValue(median(values))}${unit}`),
  ]);
  // A median would hide a failover that went wrong, so these rows are sums.
  const sumRows = (["disconnects", "failedRequests"] as const).map((metric) => {
    const faults = selectMeasurements(measurements, "failover", [metric]);
    const rounds = (["zabra", "apache"] as const).map((server) => faults.flatMap((fault) => fault[server]));
    return [
      `${metrics[metric].title} in all ${rounds[0].length} failovers`,
      ...rounds.map((counts) => counts.reduce((sum, count) => sum + count).toLocaleString("en")),
    ];
  });
  return formatTable([["Measurement", "Zabra", "ZooKeeper"], ...medianRows, ...sumRows], 1);
}

function renderHeadlineChart(measurements: readonly Measurement[]): string {
  const rows: ChartRow[] = listHeadlines(measurements);
  const slowerRows = listSlowerCases(measurements)
    // A count of zero has no factor.
    .filter(({ zabra, apache }) => median(zabra) > 0 && median(apache) > 0)
    .slice(0, chartedSlowerCaseCount)
    .filter((measurement) => rows.every((row) => row.measurement !== measurement))
    .map((measurement) => {
      const metricTitle = lowerFirst(metrics[measurement.metric].title.split(",")[0]);
      return { label: `${measurement.title}: ${metricTitle}`, measurement };
    });
  return renderChart([...rows, ...slowerRows]);
}

function listFields({ setup, isSmoke, steps }: Run): Record<string, string> {
  const syncMs = steps.flatMap((step) => step.syncMs);
  const { jvmFlags, coreCount, memoryGib, ...names } = setup;
  return {
    ...names,
    coreCount: String(coreCount),
    memoryGib: String(memoryGib),
    jvm: jvmFlags === undefined ? "a heap of 1 to 2 GB, or 4 to 6 GB for large trees" : `\`${jvmFlags}\``,
    syncMs: `${formatValue(Math.min(...syncMs))} to ${formatValue(Math.max(...syncMs))}`,
    stealPercent: String(Math.ceil(100 * Math.max(...steps.map(({ stealRatio }) => stealRatio)))),
    warning: isSmoke ? "**These figures come from a smoke run, and are meaningless.**" : "",
  };
}

/** Refills a paragraph or a list item whose placeholders have changed the length of its lines. */
function wrap(text: string): string {
  const lines = [""];
  for (const word of text.split(/\s+/)) {
    const line = lines[lines.length - 1];
    if (line === "") lines[lines.length - 1] = word;
    else if (line.length + 1 + word.length <= maxColumns) lines[lines.length - 1] = `${line} ${word}`;
    else lines.push(word);
  }
  return lines.join("\n");
}

/**
 * Replaces each `{{field}}` within a paragraph, and the paragraphs `{{headlines}}`, `{{slower}}`, and
 * `{{grid|list <metrics> <selector>...}}`.
 */
export function fillTemplate(
  template: string,
  fields: Readonly<Record<string, string>>,
  measurements: readonly Measurement[],
): string {
  const fillParagraph = (paragraph: string): string => {
    if (!paragraph.includes("{{")) return paragraph;
    const [kind, metricList = "", ...selectors] = /^\{\{([^}]+)\}\}$/.exec(paragraph)?.[1].split(/\s+/) ?? [];
    const metricNames = metricList.split(",").filter((name): name is MetricName => name in metrics);
    const selected = selectors.flatMap((selector) => selectMeasurements(measurements, selector, metricNames));
    if (kind === "grid") return renderGrid(selected, metricNames);
    if (kind === "list") return renderList(selected);
    if (kind === "slower") return renderSlowerCases(measurements);
    if (kind === "headlines") return renderHeadlineTable(measurements);
    return wrap(
      paragraph.replaceAll(/\{\{(.*?)\}\}/g, (placeholder, name: string) => {
        if (!(name in fields)) throw new Error(`unknown placeholder ${placeholder} in a template`);
        return fields[name];
      }),
    );
  };
  return `${template
    .trim()
    .split(/\r?\n\r?\n/)
    .map(fillParagraph)
    .filter(Boolean)
    .join("\n\n")}\n`;
}

/** Returns the README with a new body for its section "Performance". */
export function replacePerformanceSection(readme: string, body: string): string {
  const pattern = /(?<=^## Performance\r?\n)[\s\S]*?(?=^## )/m;
  if (!pattern.test(readme)) throw new Error('README.md has no section "## Performance"; add that heading');
  return readme.replace(pattern, () => `\n${body}\n`);
}

/** Returns the text of each generated file by its path in the repository. */
export function renderPages(run: Run, readme: string): Record<string, string> {
  const measurements = collectMeasurements(
    run.steps.flatMap(({ benchmark, samples }) => samples.map((sample) => ({ ...sample, benchmark }))),
  );
  const render = (name: string): string =>
    fillTemplate(readFileSync(join(import.meta.dirname, name), "utf8"), listFields(run), measurements);
  return {
    "docs/benchmarks.md": render("benchmarks.template"),
    "docs/pictures/benchmarks.svg": renderHeadlineChart(measurements),
    "README.md": replacePerformanceSection(readme, render("readme.template")),
  };
}
