import { canAcceptWrites, certificateAudiences, healthCodes } from "../../../core/metrics/healthChecks.ts";
import type { LatencyHistogram } from "../../../core/metrics/latencyHistogram.ts";
import type { MetricDefinition } from "../../../core/metrics/metricDefinition.ts";
import { ensembleMetrics, treeMetrics } from "../../../core/metrics/metricTable.ts";
import { readGauges } from "../../../core/metrics/mntr.ts";
import {
  isKeyedByNamespace,
  type ServerMetrics,
  type SingleMetric,
} from "../../../core/metrics/serverMetrics.ts";
import type { ServerView } from "../../../core/metrics/serverView.ts";
import { clearInterval, setInterval } from "../../../node/realTime.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import { getMetricsClaims } from "../../config/configuredPorts.ts";
import type { MetricsPortConfig } from "../../config/serverConfig.ts";
import { sendChunks } from "../../net/chunkedResponse.ts";
import { createListenError } from "../../net/listenErrors.ts";
import type { UsageByLimit } from "../../runtime/limits/memoryMonitor.ts";
import { getPackageVersion } from "../../runtime/productVersion.ts";
import { joinIntoChunks } from "../fourLetter/textChunks.ts";
import { createHostCheck } from "../hostAndOriginChecks.ts";
import type { AdminContext } from "../http/context.ts";
import { HttpPort } from "../http/httpServer.ts";
import { HttpRouter, type HttpExchange } from "../http/router.ts";
import { getReadiness, type CertificateExpiries, type HealthResponse } from "../status/health.ts";
import { warningCodes } from "../status/healthWarnings.ts";
import { AdminTls } from "../tls.ts";
import {
  expositionContentType,
  formatFamilyHeader,
  formatLabeledSamples,
  formatSample,
  formatSingleSample,
  type Labels,
} from "./format.ts";
import { healthMetrics } from "./metricTable.ts";
import { namingOf310, namingOf39, type MetricNaming } from "./naming.ts";
import { GcMonitor, renderProcessMetrics } from "./processMetrics.ts";

/** Quantiles of basic summaries (PrometheusMetricsProvider.PrometheusSummary). */
const basicQuantiles = [0.5];

/** Number of samples rendered between pauses (see `Lines`). Samples with quantiles take the longest. */
const samplesPerStep = 16;

/**
 * Yields the gauges of a server that is serving requests, with pauses (see `Lines`). As in ZooKeeper, the set
 * of gauges depends on the role. Quota gauges carry their znode name in the `key` label.
 */
function* renderGauges(view: ServerView): Generator<string> {
  let text = "";
  const appendGauge = (gauge: MetricDefinition, value: number): void => {
    text += formatSingleSample(gauge, value);
  };
  for (const _step of readGauges(view, appendGauge)) yield "";
  // On a follower without observers, ZooKeeper's mntr omits this gauge, but its exporter reports 0.
  if (view.mode === "follower" && view.getQuorumGauges()?.syncedObservers === null)
    appendGauge(ensembleMetrics.syncedObservers, 0);
  yield text;
  for (const quotas of view.canSeeNamespaces ? view.getQuotaGauges() : []) {
    if (quotas === undefined) {
      yield "";
      continue;
    }
    yield* renderQuotaGauge(treeMetrics.quotaCountLimitPerNamespace, quotas.countLimits);
    yield* renderQuotaGauge(treeMetrics.quotaBytesLimitPerNamespace, quotas.bytesLimits);
    yield* renderQuotaGauge(treeMetrics.quotaCountUsagePerNamespace, quotas.countUsages);
    yield* renderQuotaGauge(treeMetrics.quotaBytesUsagePerNamespace, quotas.bytesUsages);
  }
}

function* renderQuotaGauge(
  gauge: MetricDefinition,
  valueByKey: ReadonlyMap<string, bigint>,
): Generator<string> {
  yield formatFamilyHeader(gauge);
  yield* mapWithPauses(valueByKey, ([key, value]) => formatSample(gauge.name, Number(value), { key }));
}

/**
 * Yields the server's counters and summaries, with pauses (see `Lines`). All roles report the same metrics.
 */
function* renderMetrics(
  metrics: ServerMetrics,
  canSeeNamespaces: boolean,
  naming = namingOf39,
): Generator<string> {
  for (const definition of metrics.collect()) {
    const { metric } = definition;
    const isHidden = !canSeeNamespaces && isKeyedByNamespace(definition.name);
    const family = naming.rename(definition);
    const { name } = family;
    yield formatFamilyHeader(family);
    if (metric.kind === "set")
      yield* mapWithPauses(isHidden ? [] : metric.entries(), ([key, keyedMetric]) =>
        formatSamples(name, keyedMetric, { key }, naming),
      );
    else yield formatSamples(name, metric, {}, naming);
    yield "";
  }
}

function formatSamples(name: string, metric: SingleMetric, labels: Labels, naming: MetricNaming): string {
  if (metric.kind === "counter") return formatSample(name, metric.value, labels);
  const isAdvancedSummary = metric.kind === "percentiles";
  const { window, count, sum } = isAdvancedSummary ? metric.summary : metric;
  const quantiles = isAdvancedSummary ? naming.quantiles : basicQuantiles;
  const values = window?.getQuantiles(quantiles) ?? [];
  return (
    quantiles
      .map((quantile, i) => formatSample(name, values[i] ?? NaN, { ...labels, quantile: String(quantile) }))
      .join("") +
    formatSample(`${name}_count`, count, labels) +
    formatSample(`${name}_sum`, sum, labels)
  );
}

function* mapWithPauses<T>(elements: Iterable<T>, format: (element: T) => string): Generator<string> {
  let count = 0;
  for (const element of elements) {
    yield format(element);
    if (++count % samplesPerStep === 0) yield "";
  }
}

/** The data sources of the exporter. */
interface ScrapeSource {
  /**
   * Returns the server view, or null during startup or an election. As in ZooKeeper, the server gauges are
   * then omitted.
   */
  getView(): ServerView | null;
  /** Returns the counters and summaries, or null until the server has loaded its data. */
  getMetrics(): ServerMetrics | null;
  /** Returns the `/readyz` response. */
  getHealth(): HealthResponse;
  getCertificateExpiries(): CertificateExpiries;
  getUsageByLimit(): UsageByLimit;
  getDisconnectCounts(): Iterable<readonly [reason: string, count: number]>;
  /**
   * Number of times the member has repaired its data. Null or absent if the server is not an ensemble member.
   */
  getRepairCount?(): number | null;
  /**
   * Source of GC metrics. Null if metricsProvider.exportJvmInfo=false, which disables all `jvm_*` and
   * `process_*` metrics.
   */
  readonly gcMonitor: GcMonitor | null;
}

/**
 * Yields the `/metrics` response, with pauses (see `Lines`). Server state can change during a pause, so
 * different metric families may reflect different points in time.
 */
export function* scrape(source: ScrapeSource, naming = namingOf39): Generator<string> {
  const view = source.getView();
  if (view !== null && view.mode !== null) yield* renderGauges(view);
  const metrics = source.getMetrics();
  // Without a view, the ACL of `/` is unknown.
  if (metrics !== null) yield* renderMetrics(metrics, view?.canSeeNamespaces === true, naming);
  yield* renderHealth(source.getHealth(), source.getCertificateExpiries());
  yield formatLabeledSamples(healthMetrics.disconnectsTotal, "reason", [...source.getDisconnectCounts()]);
  const repairCount = source.getRepairCount?.() ?? null;
  if (repairCount !== null) yield formatSingleSample(healthMetrics.repairs, repairCount);
  yield formatSingleSample(healthMetrics.buildInfo, 1, { version: getPackageVersion() });
  const usageByLimit = source.getUsageByLimit();
  yield formatMemoryLimits(usageByLimit);
  if (metrics !== null) yield* renderLatencies(metrics);
  if (source.gcMonitor !== null) yield* renderProcessMetrics(source.gcMonitor, usageByLimit, naming);
}

function formatMemoryLimits(usageByLimit: UsageByLimit): string {
  const formatGauge = (metric: MetricDefinition, field: "used" | "limit"): string =>
    formatLabeledSamples(
      metric,
      "limit",
      Array.from(usageByLimit, ([name, usage]) => [name, Math.round(usage[field])]),
    );
  return (
    formatGauge(healthMetrics.memoryUsedBytes, "used") + formatGauge(healthMetrics.memoryLimitBytes, "limit")
  );
}

/**
 * Keeps only the samples with the given names (such as `readlatency_count`), as ZooKeeper's servlet does for
 * `?name[]=a&name[]=b` (CollectorRegistry.filteredMetricFamilySamples). Families with no matching sample are
 * omitted. A chunk with no match is yielded as an empty string (see `Lines`).
 *
 * @param chunks Complete lines, with each family's comment lines before its samples.
 */
function* filterByName(chunks: Iterable<string>, names: ReadonlySet<string>): Generator<string> {
  let comments = "";
  for (const text of chunks) {
    let output = "";
    for (const [line] of text.matchAll(/[^\n]*\n/g)) {
      if (line.startsWith("#")) {
        comments = line.startsWith("# HELP") ? line : comments + line;
      } else if (names.has(line.slice(0, line.search(/[{ ]/)))) {
        output += comments + line;
        comments = "";
      }
    }
    yield output;
  }
}

/** Yields the health metrics. These and the latency histograms below are specific to Zabra. */
function* renderHealth(health: HealthResponse, expiries: CertificateExpiries): Generator<string> {
  const codes = new Set<string>(health.codes);
  yield formatSingleSample(healthMetrics.ready, canAcceptWrites(health.codes) ? 1 : 0);
  yield formatSingleSample(healthMetrics.role, 1, { role: health.role });
  yield formatLabeledSamples(
    healthMetrics.healthCode,
    "code",
    healthCodes.map((code) => [code, codes.has(code) ? 1 : 0]),
  );
  const activeWarnings = new Set(health.warnings?.map(({ code }) => code));
  yield formatLabeledSamples(
    healthMetrics.healthWarning,
    "code",
    warningCodes.map((code) => [code, activeWarnings.has(code) ? 1 : 0]),
  );
  const audiences = certificateAudiences.filter((audience) => expiries[audience] !== Infinity);
  if (audiences.length === 0) return;
  yield formatLabeledSamples(
    healthMetrics.certificateExpirationTimestampSeconds,
    "shown_to",
    audiences.map((audience) => [audience, expiries[audience] / 1000]),
  );
}

/** Yields latency histograms, which unlike cumulative summaries show changes over time. */
function* renderLatencies({ latencies }: ServerMetrics): Generator<string> {
  if (latencies === null) return;
  const { read, write, quorumAck, fsync } = latencies;
  yield formatHistogram(healthMetrics.readSeconds, read);
  yield formatHistogram(healthMetrics.writeSeconds, write);
  yield formatHistogram(healthMetrics.quorumAckSeconds, quorumAck);
  yield formatHistogram(healthMetrics.fsyncSeconds, fsync);
}

function formatHistogram(metric: MetricDefinition, { buckets, sumSeconds }: LatencyHistogram): string {
  const { name } = metric;
  let text = formatFamilyHeader(metric);
  for (const [upperBound, count] of buckets)
    text += formatSample(`${name}_bucket`, count, {
      le: upperBound === Infinity ? "+Inf" : String(upperBound),
    });
  const [, count] = buckets[buckets.length - 1];
  return `${text}${formatSample(`${name}_count`, count)}${formatSample(`${name}_sum`, sumSeconds)}`;
}

/**
 * Rotation interval of the sliding window for quantiles. Five intervals match ZooKeeper's ten-minute window.
 */
export const windowRotationMs = 120_000;

/** Idle timeout. Prometheus typically scrapes every 15 or 60 seconds over the same connection. */
const idleTimeoutMs = 120_000;

/** The open ports of the Prometheus exporter. */
export interface MetricsExporter {
  /** The plaintext port if it is open, otherwise the TLS port. */
  readonly port: number;
  close(): Promise<void>;
}

/**
 * Starts the Prometheus exporter. Returns null if it is disabled or none of its ports can be opened. A port
 * that cannot be opened is logged as a warning.
 *
 * DIFFERS: ZooKeeper exits with code 1 if the port is in use. Zabra keeps running because it is already
 * serving clients, and the failed scrapes are visible in Prometheus.
 */
export async function startMetricsExporter(context: AdminContext): Promise<MetricsExporter | null> {
  const { config, log, stateMachines } = context;
  // `zabra observe` collects metrics, but serves them on the AdminServer's port.
  if (config.metrics === null || config.metrics.ports.length === 0) return null;
  const gcMonitor = config.metrics.exportJvmInfo ? new GcMonitor() : null;
  const router = new HttpRouter(log, createHostCheck(context, config.metrics.ports[0].address.host));
  addMetricsRoute(router, context, gcMonitor);
  const openAttempts = config.metrics.ports.map((port) => openPort(port, router, context));
  const openPorts = (await Promise.all(openAttempts)).filter((port) => port !== null);
  if (openPorts.length === 0) return null;
  gcMonitor?.start();
  const rotationTimer = setInterval(() => stateMachines.metrics?.rotateWindow(), windowRotationMs);
  rotationTimer.unref();
  return {
    port: openPorts[0].port,
    close: async () => {
      clearInterval(rotationTimer);
      gcMonitor?.stop();
      await Promise.all(openPorts.map((port) => port.close()));
    },
  };
}

export const metricsPath = "/metrics";

/** Adds the `/metrics` route. If `gcMonitor` is null, process metrics are omitted. */
export function addMetricsRoute(
  router: HttpRouter,
  context: AdminContext,
  gcMonitor: GcMonitor | null,
): void {
  const { stateMachines } = context;
  const scrapeSource: ScrapeSource = {
    getView: () => context.getView(),
    getMetrics: () => stateMachines.metrics,
    getHealth: () => getReadiness(context.getHealthSources()),
    getCertificateExpiries: () => context.getHealthSources().getCertificateExpiries(),
    getUsageByLimit: () => context.getHealthSources().memoryMonitor.getUsageByLimit(),
    getDisconnectCounts: () => context.getHealthSources().clients.disconnects?.countByCode ?? [],
    getRepairCount: () => stateMachines.peer?.repairCount ?? null,
    gcMonitor,
  };
  const naming = context.config.metrics?.usesNamesOf310 === true ? namingOf310 : namingOf39;
  const collectMetrics = (): Iterable<string> => {
    const lines = scrape(scrapeSource, naming);
    return context.unlistedObserver?.exportMetrics(lines) ?? lines;
  };
  for (const method of ["GET", "POST"] as const)
    router.addRoute(method, metricsPath, (exchange) => handleScrape(exchange, collectMetrics));
}

async function openPort(
  { address, tls }: MetricsPortConfig,
  router: HttpRouter,
  { config, descriptors, log }: AdminContext,
): Promise<HttpPort | null> {
  const scheme = tls === null ? "http" : "https";
  let httpPort: HttpPort | null = null;
  try {
    const acceptor = tls === null ? null : new AdminTls(tls, log, "metrics");
    const options = {
      name: "metrics",
      idleTimeoutMs,
      tls: acceptor,
      allowsPlaintext: tls?.allowsPlaintext ?? true,
    };
    httpPort = new HttpPort(router, descriptors, options, (text) => log.warn(text));
    await httpPort.open(address);
  } catch (error) {
    const claim = getMetricsClaims(config).find(({ port }) => port === address.port);
    const reason = getErrorMessage(claim === undefined ? error : createListenError(claim, error));
    log.warn(`the Prometheus exporter cannot listen on ${scheme} port ${address.port}: ${reason}`);
    await httpPort?.close();
    return null;
  }
  log.info(
    { port: httpPort.port },
    `Prometheus exporter listening on ${scheme} port ${httpPort.port} at /metrics`,
  );
  return httpPort;
}

function handleScrape(
  { request, response, query }: HttpExchange,
  collectMetrics: () => Iterable<string>,
): void {
  response.setHeader("Content-Type", expositionContentType);
  if (request.method === "HEAD") return void response.end();
  const names = new Set(query.getAll("name[]"));
  const lines = names.size === 0 ? collectMetrics() : filterByName(collectMetrics(), names);
  sendChunks(response, joinIntoChunks(lines), () => response.end());
}
