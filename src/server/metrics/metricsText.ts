import type { ServerMetrics } from "../../core/stats/serverMetrics.ts";
import type { ServerView } from "../../core/stats/serverView.ts";
import type { CertificateEnds, HealthAnswer } from "../views/healthAnswer.ts";
import { processText, type GcTimes } from "./processMetrics.ts";
import { gaugesText, metricsText } from "./apacheMetrics.ts";
import type { LatencyHistogram } from "../../core/stats/latencyHistogram.ts";
import { certificateUsers, healthCodes, takesWrites } from "../../core/stats/healthReasons.ts";
import { familyText, sampleText, singleText } from "./prometheusFormat.ts";

/** The data sources of the exporter. */
export interface ScrapeSource {
  /** Null while the server has no role, in which case its gauges are omitted, as in ZooKeeper. */
  view(): ServerView | null;
  /** Null until the data is loaded. */
  metrics(): ServerMetrics | null;
  /** Returns the `/readyz` response. */
  health(): HealthAnswer;
  certificateEnds(): CertificateEnds;
  /**
   * Number of times the member has repaired its data. Null or absent if the server is not an ensemble member.
   */
  repairCount?(): number | null;
  /**
   * Null if metricsProvider.exportJvmInfo=false, in which case the `jvm_*` and `process_*` metrics are
   * omitted.
   */
  readonly gc: GcTimes | null;
}

/**
 * Yields the `/metrics` response, with pauses (see `Lines`). Server state can change during a pause, so
 * different metric families may reflect different points in time.
 */
export function* scrape(source: ScrapeSource): Generator<string> {
  const view = source.view();
  if (view !== null && view.mode !== null) yield* gaugesText(view);
  const metrics = source.metrics();
  if (metrics !== null) yield* metricsText(metrics);
  yield* healthText(source.health(), source.certificateEnds());
  const repairs = source.repairCount?.() ?? null;
  if (repairs !== null)
    yield singleText(
      "zabra_repairs",
      "gauge",
      repairs,
      "How often this member has repaired its damaged data",
    );
  if (metrics !== null) yield* latenciesText(metrics);
  if (source.gc !== null) yield* processText(source.gc);
}

/**
 * Filters the output to samples with the given names, yielding pauses for the rest. This matches how
 * ZooKeeper's servlet handles `?name[]=a&name[]=b`. Names refer to samples, such as `readlatency_count`. A
 * family with no matching sample is omitted (CollectorRegistry.filteredMetricFamilySamples).
 *
 * @param texts Complete lines, with each family's comment lines before its samples.
 */
export function* onlyNames(texts: Iterable<string>, names: ReadonlySet<string>): Generator<string> {
  let comments = "";
  for (const text of texts) {
    let kept = "";
    for (const [line] of text.matchAll(/[^\n]*\n/g)) {
      if (line.startsWith("#")) {
        comments = line.startsWith("# HELP") ? line : comments + line;
      } else if (names.has(line.slice(0, line.search(/[{ ]/)))) {
        kept += comments + line;
        comments = "";
      }
    }
    yield kept;
  }
}

/** Yields the health metrics. These and the latency histograms below are specific to Zabra. */
function* healthText(health: HealthAnswer, ends: CertificateEnds): Generator<string> {
  const codes = new Set<string>(health.codes);
  yield singleText(
    "zabra_ready",
    "gauge",
    takesWrites(health.codes) ? 1 : 0,
    "Whether a write would succeed now",
  );
  yield (
    familyText("zabra_role", "gauge", "1 for the role that the server has") +
    sampleText("zabra_role", 1, { role: health.role })
  );
  yield (
    familyText("zabra_health_code", "gauge", "1 for each code that /readyz names") +
    healthCodes.map((code) => sampleText("zabra_health_code", codes.has(code) ? 1 : 0, { code })).join("")
  );
  const users = certificateUsers.filter((user) => ends[user] !== Infinity);
  if (users.length === 0) return;
  const name = "zabra_certificate_expiration_timestamp_seconds";
  yield (
    familyText(name, "gauge", "When the certificate that this server shows expires") +
    users.map((user) => sampleText(name, ends[user] / 1000, { shown_to: user })).join("")
  );
}

/** Yields latencies as histograms, which are more informative than lifetime summaries. */
function* latenciesText({ latencies }: ServerMetrics): Generator<string> {
  if (latencies === null) return;
  const { read, write, quorumAck, fsync } = latencies;
  yield histogramText("zabra_read_seconds", read, "From the arrival of a read to its reply");
  yield histogramText("zabra_write_seconds", write, "From the arrival of a write to its reply");
  yield histogramText("zabra_quorum_ack_seconds", quorumAck, "From a proposal to the acks of a quorum");
  yield histogramText("zabra_fsync_seconds", fsync, "Syncs of the transaction log");
}

function histogramText(name: string, { buckets, sumSeconds }: LatencyHistogram, help: string): string {
  let text = familyText(name, "histogram", help);
  for (const [bound, count] of buckets)
    text += sampleText(`${name}_bucket`, count, { le: bound === Infinity ? "+Inf" : String(bound) });
  const [, count] = buckets[buckets.length - 1];
  return `${text}${sampleText(`${name}_count`, count)}${sampleText(`${name}_sum`, sumSeconds)}`;
}
