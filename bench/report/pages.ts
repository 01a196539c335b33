import { readFileSync } from "node:fs";
import { join } from "node:path";
import { metrics, type BenchmarkResults, type MetricName } from "../samples.ts";
import { median } from "../table.ts";
import { jvmWarmUpSeconds, nodeWarmUpSeconds } from "../warmUp.ts";
import { renderChart, type ChartRow } from "./chart.ts";
import {
  collectMeasurements,
  listSlowerCases,
  selectMeasurements,
  type Measurement,
} from "./measurements.ts";
import type { Step } from "./plan.ts";
import type { Setup } from "./setup.ts";
import {
  formatTable,
  formatValue,
  renderGrid,
  renderList,
  renderSlowerCases,
  renderWorstCases,
} from "./tables.ts";

export interface Run {
  readonly setup: Setup;
  readonly isSmoke: boolean;
  readonly steps: readonly (Step & BenchmarkResults)[];
}

const maxColumns = 120;
const chartedSlowerCaseCount = 3;

type Figure = readonly [selector: string, metric: MetricName, label: string, unit: string];

/** The figures of the README. */
const headlines: readonly Figure[] = [
  ["ordinary/get", "throughput", "Reads per second, 1,000 clients", ""],
  ["replicated/ensemble-sustained", "throughput", "Writes per second, three servers, 600 clients", ""],
  ["million/loaded", "memoryMb", "Memory with a million znodes", " MB"],
  ["start/empty", "durationMs", "Time to start", " ms"],
  ["failover/kill", "maxGapMs", "Longest pause of any client's writes if the leader is killed", " ms"],
];

/** The chart adds the workloads that gain least from Zabra. */
const chartedFigures: readonly Figure[] = [
  ...headlines,
  ["ordinary/set", "throughput", "Writes per second, one server, 1,000 clients", ""],
  ["replicated/ensemble-single-follower", "throughput", "Writes per second, three servers, one client", ""],
  ["tls/tls", "throughput", "Reads per second over TLS, 200 clients", ""],
  ["ordinary/sessions", "throughput", "New sessions per second", ""],
];

/** The limits in the sizing guide. */
const ceilings: Readonly<Record<string, string>> = {
  "ordinary/get": "Reads",
  "ordinary/set": "Writes",
  "tls/tls": "Reads over TLS",
  "ordinary/sessions": "New sessions",
  "tls/tls-sessions": "New sessions over TLS",
};

function selectFigures(
  figures: readonly Figure[],
  measurements: readonly Measurement[],
): (ChartRow & { readonly unit: string })[] {
  return figures.map(([selector, metric, label, unit]) => {
    const [measurement] = selectMeasurements(measurements, selector, [metric]);
    return { label, measurement, unit };
  });
}

function lowerFirst(text: string): string {
  return text.replace(/^[A-Z](?![A-Z])/, (letter) => letter.toLowerCase());
}

function renderHeadlineTable(measurements: readonly Measurement[]): string {
  const rows = selectFigures(headlines, measurements).map(
    ({ label, measurement: { zabra, apache }, unit }) => [
      label,
      ...[zabra, apache].map((values) => `${formatValue(median(values))}${unit}`),
    ],
  );
  return formatTable([["Measurement", "Zabra", "ZooKeeper"], ...rows], 1);
}

function renderCeilingTable(measurements: readonly Measurement[]): string {
  const rows = Object.entries(ceilings).map(([selector, label]) => {
    const [rate, threadUs] = ["throughput", "busiestThreadUs"].map((metric) =>
      median(selectMeasurements(measurements, selector, [metric])[0].zabra),
    );
    const rates = [rate, 1e6 / threadUs];
    return [label, ...rates.map((value) => value.toLocaleString("en", { maximumSignificantDigits: 2 }))];
  });
  return formatTable([["Per second", "Reached", "Limit"], ...rows], 1);
}

function renderHeadlineChart(measurements: readonly Measurement[]): string {
  const rows: ChartRow[] = selectFigures(chartedFigures, measurements);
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
    syncMs: median(syncMs).toPrecision(1),
    ...Object.fromEntries(
      Object.entries({ jvm: jvmWarmUpSeconds, node: nodeWarmUpSeconds }).flatMap(([runtime, table]) =>
        Object.entries(table).map(([deployment, [first, later]]) => [
          `${runtime}.${deployment}`,
          first === later ? `${first} s` : `${first} s, then ${later} s`,
        ]),
      ),
    ),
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
    else lines.push(text.startsWith("- ") ? `  ${word}` : word);
  }
  return lines.join("\n");
}

/**
 * Replaces each `{{field}}` within a paragraph, and the paragraphs `{{headlines}}`, `{{ceilings}}`,
 * `{{slower}}`, `{{worst}}`, and `{{grid|list <metrics> <selector>...}}`.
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
    if (kind === "worst") return renderWorstCases(measurements);
    if (kind === "headlines") return renderHeadlineTable(measurements);
    if (kind === "ceilings") return renderCeilingTable(measurements);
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

/** The heading of the generated section in each page that is otherwise written by hand. */
export const generatedSections = {
  "README.md": "Performance",
  "docs/sizing.md": "Throughput of one server",
} as const;
export type PartlyGeneratedPage = keyof typeof generatedSections;

/** Returns a page's text with a new body for its generated section. */
export function replaceSection(page: PartlyGeneratedPage, text: string, body: string): string {
  const heading = `## ${generatedSections[page]}`;
  const pattern = new RegExp(`(?<=^${heading}\\r?\\n)[\\s\\S]*?(?=^## )`, "m");
  if (!pattern.test(text)) throw new Error(`${page} has no section "${heading}"; add that heading`);
  return text.replace(pattern, () => `\n${body}\n`);
}

function listMeasurements({ steps }: Run): Measurement[] {
  return collectMeasurements(
    steps.flatMap(({ benchmark, samples }) => samples.map((sample) => ({ ...sample, benchmark }))),
  );
}

function renderTemplate(name: string, run: Run): string {
  const template = readFileSync(join(import.meta.dirname, name), "utf8");
  return fillTemplate(template, listFields(run), listMeasurements(run));
}

/** Returns the report with all results, which is not published. */
export function renderReport(run: Run): string {
  return renderTemplate("report.template", run);
}

/** Returns the text of each generated file by its path in the repository. */
export function renderPages(
  run: Run,
  readPage: (page: PartlyGeneratedPage) => string,
): Record<string, string> {
  const render = (name: string): string => renderTemplate(name, run);
  return {
    "docs/benchmarks.md": render("benchmarks.template"),
    "docs/pictures/benchmarks.svg": renderHeadlineChart(listMeasurements(run)),
    "README.md": replaceSection("README.md", readPage("README.md"), render("readme.template")),
    "docs/sizing.md": replaceSection("docs/sizing.md", readPage("docs/sizing.md"), render("sizing.template")),
  };
}
