import { getConstantMetrics, ServerMetrics } from "../../src/core/metrics/serverMetrics.ts";
import { alwaysZeroMetrics, jvmOnlyMetrics } from "../../test/harness/metricNames.ts";
import { formatNotice, formatTable, type GeneratedPages } from "./markdown.ts";
import {
  exporterSections,
  mntrOnlySection,
  observerEvents,
  observerSection,
  sharedSections,
  type MetricSection,
} from "./metricDescriptions.ts";
import { assertDescribed, formatCodeList, scanSource } from "./sourceScan.ts";

const mntrFile = "src/core/metrics/mntr.ts";
const exporterFile = "src/server/admin/prometheus/exporter.ts";
const processFile = "src/server/admin/prometheus/processMetrics.ts";
const observerMetricsFile = "src/cli/observe/metrics.ts";
const observerStatusFile = "src/cli/observe/outputFormat.ts";

const typeByKind = { counter: "counter", summary: "summary", percentiles: "percentile summary" } as const;

/** Returns the type of every metric, by name. */
function collectTypes(metrics: ServerMetrics): Map<string, string> {
  const types = new Map<string, string>();
  const addAll = (names: readonly string[], type: string): void => {
    for (const name of names) types.set(name, type);
  };
  for (const metric of metrics.collect())
    types.set(
      metric.name,
      metric.kind === "set" ? `keyed ${typeByKind[metric.template.kind]}` : typeByKind[metric.kind],
    );
  addAll(scanSource(mntrFile, /\bwrite(?:Integer|Double|Optional)\(\s*"(\w+)"/g), "gauge");
  addAll(scanSource(mntrFile, /\bdumpNamespaceGauge\(\s*"(\w+)"/g), "keyed gauge");
  // The exporter reports only what dumpGauges writes, so the keys that dumpMonitor writes itself are
  // mntr-only.
  for (const name of scanSource(mntrFile, /\bwriteString\("(\w+)"/g)) types.set(`zk_${name}`, "text");
  if (types.delete("observer_master_id")) types.set("zk_observer_master_id", "gauge");
  for (const file of [exporterFile, processFile, observerMetricsFile])
    for (const name of scanSource(file, /"((?:zabra|jvm|process)_\w+)"/g))
      types.set(name, name.endsWith("_total") ? "counter" : "gauge");
  addAll(scanSource(exporterFile, /\bformatHistogram\(\s*"(\w+)"/g), "histogram");
  addAll(scanSource(processFile, /"(\w+)";\s+let text = formatFamilyHeader\(name, "summary"/g), "summary");
  return types;
}

function formatObserverEvents(): string {
  assertDescribed(
    "observer events",
    scanSource(observerStatusFile, /\bevent: "([\w-]+)"/g),
    Object.keys(observerEvents),
  );
  const [stateList] = scanSource(observerStatusFile, /const observerStates = \[([^\]]+)\]/g);
  const states = Array.from(stateList.matchAll(/"([\w-]+)"/g), ([, state]) => state);
  const eventRows = Object.entries(observerEvents).map(([name, cells]) => [`\`${name}\``, ...cells]);
  return `## Observer events

\`zabra observe\` writes one JSON object per line to standard output, or text if standard output is a terminal. Every
object has an ISO 8601 \`time\`, except \`{"event":"leader","leader":null}\`.

${formatTable(
  ["Line", "Fields"],
  [
    [
      "First line",
      "`connectString` and `console` (the observer's addresses), `id` (its server ID), `leader`, `version` (of the ensemble), `proof` (`digests` or `reads`), and `login` (the file with the superuser's credentials, if generated)",
    ],
    [
      "Status line",
      "`zxid`, `state`, and the counters `compared`, `aclsCompared` and `aclsSkipped`. `differ` is 0 in the state `ok`, and absent otherwise.",
    ],
    [
      "Last line, after a signal or `--for`",
      '`"end":"stopped"`, and the fields of a status line except `zxid`. Here, `differ` is 0 in any state if something was compared and no difference is unresolved.',
    ],
  ],
)}

The states are ${formatCodeList(states)}.
See [Observing](../observing.md) for what they mean.

All other lines have an \`event\` field:

${formatTable(["Event", "Fields", "Meaning"], eventRows)}

\`path\` is a znode that differs, and \`outliers\` lists the servers that disagree with the majority, which can include the
observer. A field is absent if its value is unknown.`;
}

const introduction = `# Metrics reference

Zabra reports its metrics to Prometheus at \`/metrics\`, through the four-letter command \`mntr\`, and through the
AdminServer command \`monitor\`. See [Monitoring](../monitoring/README.md) to set them up and to learn which to watch.

## Names and types

The tables give the Prometheus name. The type of a metric determines its samples and its \`mntr\` keys. The \`monitor\`
command uses the \`mntr\` keys without the \`zk_\` prefix.

${formatTable(
  ["Type", "Prometheus samples", "`mntr` keys"],
  [
    ["gauge, counter", "`NAME`", "`zk_NAME`"],
    [
      "summary",
      "`NAME` with the quantile 0.5, `NAME_count`, `NAME_sum`",
      "`zk_avg_NAME`, `zk_min_NAME`, `zk_max_NAME`, `zk_cnt_NAME`, `zk_sum_NAME`",
    ],
    [
      "percentile summary",
      "As for a summary, with the quantiles 0.5, 0.9 and 0.99",
      "As for a summary, and `zk_p50_NAME`, `zk_p95_NAME`, `zk_p99_NAME`, `zk_p999_NAME`",
    ],
    ["keyed", "One set of samples for each value of the `key` label", "`KEY_NAME` in place of `NAME`"],
    ["histogram", "`NAME_bucket`, `NAME_count`, `NAME_sum`", "none"],
  ],
)}

Prometheus quantiles cover about the last ten minutes. The \`mntr\` values cover the time since startup or the last
\`srst\` command. While the exporter is enabled, \`srst\` does not reset counters and summaries.

A member without a leader omits ZooKeeper's gauges from \`/metrics\`, and reports nothing through \`mntr\`, unless it is
in read-only mode.

Some metrics describe caches, queues and threads that only ZooKeeper has. Zabra reports them so that existing
dashboards keep working:

- **Always zero** marks a metric that never changes.
- **Samples are always zero** marks a summary whose count grows as in ZooKeeper, but whose values are all 0.`;

export function generateMetricsReference(): GeneratedPages {
  const metrics = new ServerMetrics(() => 0);
  const types = collectTypes(metrics);
  const zeroSampleNames = new Set(getConstantMetrics(metrics).map(([{ name }]) => name));
  const sections = [...exporterSections, ...sharedSections, mntrOnlySection, observerSection];
  assertDescribed(
    "metrics",
    types.keys(),
    sections.flatMap((section) => Object.keys(section.metrics)),
  );

  const formatMarker = (name: string): string => {
    if (alwaysZeroMetrics.includes(name)) return "**Always zero.** ";
    return zeroSampleNames.has(name) ? "**Samples are always zero.** " : "";
  };
  const formatSection = (section: MetricSection): string => {
    const rows = Object.entries(section.metrics).map(([name, description]) => [
      `\`${name}\``,
      types.get(name) ?? "",
      formatMarker(name) + description,
    ]);
    const paragraphs = section.introduction === undefined ? [] : [section.introduction];
    return [`## ${section.title}`, ...paragraphs, formatTable(["Name", "Type", "Meaning"], rows)].join(
      "\n\n",
    );
  };
  const parts = [
    formatNotice("scripts/docs/metrics.ts and scripts/docs/metricDescriptions.ts"),
    introduction,
    ...sections.map(formatSection),
    formatObserverEvents(),
    "## ZooKeeper metrics that Zabra does not report",
    "These JVM metrics have no equivalent in Node.js:",
    jvmOnlyMetrics.map((name) => `- \`${name}\``).join("\n"),
  ];
  return { "docs/reference/metrics.md": `${parts.join("\n\n")}\n` };
}
