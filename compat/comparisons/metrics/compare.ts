// Compares the Prometheus exporters of ZooKeeper and Zabra after the same client workload. Both outputs are
// parsed with the Prometheus Python client. If Prometheus is installed, also tests the alert rules, and
// compares the recording rules with jmx_exporter. The argument replaces this check's rules for jmx_exporter.
//
//   npx tsx compat/comparisons/metrics/compare.ts [zookeeper.yaml]
import { execFileSync, spawnSync } from "node:child_process";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { isAddedMetric, jvmOnlyMetrics } from "../../../test/harness/metricNames.ts";
import { CreateFlags, RawClient, requests, type RawRequest } from "../../../test/harness/rawClient.ts";
import { fail, printTotals, recordResult } from "../../../test/harness/results.ts";
import { startStandalone } from "../../harness/server.ts";
import { compareWithJmxExporter } from "./jmxExporter.ts";

const resolvePath = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
/** A Python environment with the packages from compat/clients/python. */
const pythonEnv = execFileSync(resolvePath("../../clients/python/environment"), { encoding: "utf8" }).trim();

interface MetricFamily {
  readonly name: string;
  readonly type: string;
  readonly samples: readonly (readonly [name: string, labels: Record<string, string>, value: string])[];
}

/** A parsed scrape: the type and label names of each metric, and the value of each sample. */
interface ScrapeResult {
  readonly kinds: ReadonlyMap<string, string>;
  readonly values: ReadonlyMap<string, number>;
}

/** Values for the `name[]` query parameter, which filters the samples. */
const nameFilters = [
  "znode_count",
  "readlatency",
  "readlatency_count",
  "commit_count_total",
  "process_cpu_seconds_total",
  "znode_count&name[]=uptime",
  "",
];

/**
 * Metrics that must change by the same amount on both servers during the workload. These metrics depend on
 * neither timing nor server internals.
 */
const comparableMetrics =
  `approximate_data_size bytes_received_count connection_drop_count connection_rejected
  connection_request_count connection_revalidate_count ephemerals_count global_sessions large_requests_rejected
  last_client_response_size local_sessions max_client_response_size min_client_response_size num_alive_connections
  outstanding_changes_queued outstanding_changes_removed outstanding_requests packets_received packets_sent
  prep_processor_request_queued response_bytes sync_processor_request_queued watch_bytes watch_count znode_count
  close_session_prep_time_count prep_process_time_count prep_processor_queue_time_ms_count propagation_latency_count
  readlatency_count updatelatency_count request_throttle_queue_time_ms_count looking_count
  node_created_watch_count_sum node_deleted_watch_count_sum node_changed_watch_count_sum
  node_children_watch_count_sum read_per_namespace_count{key="app"} read_per_namespace_sum{key="app"}
  write_per_namespace_count{key="app"} write_per_namespace_sum{key="app"}
  quota_count_limit_per_namespace{key="app"} quota_bytes_limit_per_namespace{key="app"}`.split(/\s+/);

/**
 * Sends requests from two clients, one request at a time. Returns the second client, which stays connected.
 */
async function runWorkload(port: number): Promise<RawClient> {
  const [firstClient, secondClient] = [await RawClient.open(port), await RawClient.open(port)];
  for (const client of [firstClient, secondClient]) await client.connect(600_000);
  const steps: [RawClient, RawRequest][] = [
    [firstClient, requests.create("/app")],
    [firstClient, requests.create("/app/a", "some data")],
    [firstClient, requests.exists("/app/none", true)],
    [firstClient, requests.getData("/app/a", true)],
    [firstClient, requests.getChildren("/app", true)],
    [secondClient, requests.setData("/app/a", "new")],
    [secondClient, requests.create("/app/none")],
    [secondClient, requests.delete("/app/none")],
    [secondClient, requests.create("/app/eph", "", CreateFlags.ephemeral)],
    [secondClient, requests.create("/zookeeper/quota/app")],
    [secondClient, requests.create("/zookeeper/quota/app/zookeeper_limits", "count=50,bytes=5000")],
    [secondClient, requests.getData("/nowhere")],
    [secondClient, requests.exists("/app/a", true)],
    [firstClient, requests.closeSession()],
  ];
  for (const [client, request] of steps) {
    const xid = client.submit(request);
    for (let reply = await client.next(); reply !== null && reply.xid !== xid; reply = await client.next());
  }
  while ((await firstClient.next()) !== null);
  return secondClient;
}

function parseScrape(exposition: string): ScrapeResult {
  const families: MetricFamily[] = JSON.parse(
    execFileSync(`${pythonEnv}/bin/python`, [resolvePath("parse.py")], {
      input: exposition,
      encoding: "utf8",
    }),
  );
  const kinds = new Map<string, string>();
  const values = new Map<string, number>();
  for (const { name, type, samples } of families) {
    const labelNames = new Set(samples.flatMap(([, sampleLabels]) => Object.keys(sampleLabels)));
    kinds.set(name, `${type} ${[...labelNames].toSorted().join(",")}`.trim());
    for (const [rawName, sampleLabels, value] of samples) {
      // The parser appends _total to counter names, although the exported text has no such suffix.
      const sampleName = type === "counter" ? rawName.replace(/_total$/, "") : rawName;
      const labelPairs = Object.entries(sampleLabels).map(
        ([label, labelValue]) => `${label}="${labelValue}"`,
      );
      values.set(
        labelPairs.length === 0 ? sampleName : `${sampleName}{${labelPairs.join(",")}}`,
        Number(value),
      );
    }
  }
  return { kinds, values };
}

/**
 * Scrapes until the output is stable. ZooKeeper updates its summaries on a separate thread, after clients
 * have received their replies.
 */
async function scrapeUntilStable(url: string): Promise<string> {
  const timeDependentPattern = /^(jvm_|process_|zabra_memory_|uptime|open_file).*$/gm;
  for (let previousText = ""; ; await sleep(200)) {
    const currentText = await (await fetch(url)).text();
    if (currentText.replaceAll(timeDependentPattern, "") === previousText) return currentText;
    previousText = currentText.replaceAll(timeDependentPattern, "");
  }
}

/** Returns the sample names, including labels, that the exporter returns for each entry of `nameFilters`. */
async function scrapeWithFilters(url: string): Promise<string> {
  const responses = await Promise.all(
    nameFilters.map(async (name) => (await fetch(`${url}?name[]=${name}`)).text()),
  );
  return responses
    .map(
      (exposition, i) =>
        `${nameFilters[i]}: ${Array.from(parseScrape(exposition).values.keys()).toSorted().join(" ")}`,
    )
    .join("\n");
}

async function scrape(launcher: string): Promise<ScrapeResult & { readonly filteredNames: string }> {
  const metricsPort = await findFreePort();
  const server = await startStandalone(launcher, {
    profile: "plain",
    settings: {
      "metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
      "metricsProvider.httpHost": "127.0.0.1",
      "metricsProvider.httpPort": metricsPort,
    },
  });
  try {
    const url = `http://127.0.0.1:${metricsPort}/metrics`;
    const baseline = parseScrape(await scrapeUntilStable(url));
    const client = await runWorkload(server.port);
    const { kinds, values } = parseScrape(await scrapeUntilStable(url));
    client.close();
    const filteredNames = await scrapeWithFilters(url);
    // Compare deltas, because the startup readiness check polled each server a different number of times.
    const deltas = Array.from(
      values,
      ([name, value]) => [name, value - (baseline.values.get(name) ?? 0)] as const,
    );
    return { kinds, values: new Map(deltas), filteredNames };
  } finally {
    await server.destroy();
  }
}

const check = (hasPassed: boolean, message: string): void => {
  if (hasPassed) recordResult(true);
  else fail(message);
};

process.env["APACHE_METRICS"] = "true";
const apacheScrape = await scrape("apache");
const zabraScrape = await scrape("zabra");
for (const [name, kind] of apacheScrape.kinds)
  if (!jvmOnlyMetrics.includes(name) && !jvmOnlyMetrics.includes(`${name}_total`))
    check(
      zabraScrape.kinds.get(name) === kind,
      `${name}: ZooKeeper ${kind}, Zabra ${zabraScrape.kinds.get(name) ?? "none"}`,
    );
for (const name of zabraScrape.kinds.keys())
  check(
    apacheScrape.kinds.has(name) || isAddedMetric(name) || isAddedMetric(`${name}_total`),
    `${name}: exported only by Zabra`,
  );
for (const name of comparableMetrics) {
  const [apacheValue, zabraValue] = [apacheScrape.values.get(name), zabraScrape.values.get(name)];
  check(
    apacheValue !== undefined && apacheValue === zabraValue,
    `${name}: ZooKeeper ${apacheValue}, Zabra ${zabraValue}`,
  );
}
check(
  apacheScrape.filteredNames === zabraScrape.filteredNames,
  `?name[]=: ZooKeeper ${apacheScrape.filteredNames}\nZabra ${zabraScrape.filteredNames}`,
);
const ruleTests = [resolvePath("alerts.test.yml"), resolvePath("jmxExporter.test.yml")];
const promtoolResult = spawnSync("promtool", ["test", "rules", ...ruleTests], {
  encoding: "utf8",
});
if (promtoolResult.error !== undefined)
  process.stdout.write("skipped: the tests of the rules require promtool (Debian package prometheus)\n");
else {
  check(promtoolResult.status === 0, `alert rules: ${promtoolResult.stdout}${promtoolResult.stderr}`);
  await compareWithJmxExporter(runWorkload, process.argv.at(2));
}
process.exitCode = printTotals();
