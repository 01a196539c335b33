import { observerMetrics } from "../../src/cli/observe/metrics.ts";
import { observerStates, type ReportLine } from "../../src/cli/observe/outputFormat.ts";
import type { MetricDefinition } from "../../src/core/metrics/metricDefinition.ts";
import {
  clientMetrics,
  ensembleMetrics,
  mntrOnlyMetrics,
  pipelineMetrics,
  requestTypeMetrics,
  storageMetrics,
  throttleMetrics,
  treeMetrics,
} from "../../src/core/metrics/metricTable.ts";
import { getConstantMetrics, ServerMetrics } from "../../src/core/metrics/serverMetrics.ts";
import { healthMetrics, processMetrics } from "../../src/server/admin/prometheus/metricTable.ts";
import { jvmOnlyMetrics } from "../../test/harness/metricNames.ts";
import { formatCodeList, formatNotice, formatTable, type GeneratedPages } from "./markdown.ts";

interface MetricSection {
  readonly title: string;
  readonly introduction?: string;
  readonly metrics: Readonly<Record<string, MetricDefinition>>;
  /** Displayed before each name. */
  readonly prefix?: string;
}

export const metricSections: readonly MetricSection[] = [
  {
    title: "Health and latency",
    introduction:
      "These metrics are specific to Zabra, and are not in `mntr`. The histogram buckets range from 50 µs to 10 s.",
    metrics: healthMetrics,
  },
  {
    title: "Process",
    introduction:
      "These metrics have the names that the Prometheus Java client uses, but describe the Node.js process. They are\n" +
      "not in `mntr`. To omit them, set `metricsProvider.exportJvmInfo=false`.",
    metrics: processMetrics,
  },
  { title: "Clients and requests", metrics: clientMetrics },
  { title: "Requests by type", metrics: requestTypeMetrics },
  { title: "Throttling", metrics: throttleMetrics },
  { title: "Znodes, watches and quotas", metrics: treeMetrics },
  { title: "Storage and runtime", metrics: storageMetrics },
  { title: "Ensemble", metrics: ensembleMetrics },
  {
    title: "Request pipeline",
    introduction:
      "These metrics are named after ZooKeeper's request processors. Zabra reports the equivalent step of its own\n" +
      "pipeline. A standalone server has no commit step, so its commit and session queue metrics stay at zero.",
    metrics: pipelineMetrics,
  },
  { title: "Keys only in mntr", metrics: mntrOnlyMetrics, prefix: "zk_" },
  {
    title: "Observer metrics",
    introduction:
      "[`zabra observe`](../observing.md) serves `/metrics` on its AdminServer port. It reports the following metrics in\n" +
      "addition to the server metrics. Of the process metrics, it reports only `process_start_time_seconds`.\n" +
      "It omits the `*_per_namespace` samples unless anonymous clients can list `/`.",
    metrics: observerMetrics,
  },
];

type ObserverEvent = Extract<ReportLine, { event: string }>["event"];

/** The fields and meaning of each `event` line of `zabra observe`. */
const observerEvents: Readonly<Record<ObserverEvent, readonly [fields: string, meaning: string]>> = {
  leader: ["`leader`", "The observer follows this leader. `null` means that it has lost the leader."],
  members: ["`voters`", "The IDs of the voters have changed."],
  proof: ["`proof`", "The leader sends no digests, so the observer verifies its tree by `reads` instead."],
  unproven: ["`zxid`", "No digest has matched for a minute, and the leader has not been idle."],
  waiting: ["`until`", "The observer needs another snapshot, and waits because the limit is one per hour."],
  "voters-differ": [
    "`zxid`, `groups`, `servers`, `outliers`, `path`",
    "The voters have different trees. `groups` lists their IDs, grouped by identical tree, and `servers` has the first ID of each group.",
  ],
  different: [
    "`zxid`, `servers`, `outliers`, `path`",
    "The observer's tree differs from the trees of `servers`. The observer then exits with code 22.",
  ],
};

function formatObserverEvents(): string {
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

The states are ${formatCodeList(observerStates)}.
See the [observer reference](observer.md#status-lines) for what they mean.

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
  const zeroSampleNames = new Set(getConstantMetrics(new ServerMetrics(() => 0)).map(([{ name }]) => name));
  const formatMarker = ({ name, options }: MetricDefinition): string => {
    if (options.isAlwaysZero === true) return "**Always zero.** ";
    return zeroSampleNames.has(name) ? "**Samples are always zero.** " : "";
  };
  const formatSection = (section: MetricSection): string => {
    const rows = Object.values(section.metrics).map((metric) => [
      `\`${section.prefix ?? ""}${metric.name}\``,
      metric.type,
      formatMarker(metric) + metric.options.description,
    ]);
    const paragraphs = section.introduction === undefined ? [] : [section.introduction];
    return [`## ${section.title}`, ...paragraphs, formatTable(["Name", "Type", "Meaning"], rows)].join(
      "\n\n",
    );
  };
  const parts = [
    formatNotice(
      "scripts/docs/metrics.ts, src/core/metrics/metricTable.ts, src/server/admin/prometheus/metricTable.ts and src/cli/observe/metrics.ts",
    ),
    introduction,
    ...metricSections.map(formatSection),
    formatObserverEvents(),
    "## ZooKeeper metrics that Zabra does not report",
    "These JVM metrics have no equivalent in Node.js:",
    jvmOnlyMetrics.map((name) => `- \`${name}\``).join("\n"),
  ];
  return { "docs/reference/metrics.md": `${parts.join("\n\n")}\n` };
}
