import type { ServerMetrics } from "../../core/stats/serverMetrics.ts";
import type { ServerView } from "../../core/stats/serverView.ts";
import type { CertificateEnds, HealthAnswer } from "../views/healthAnswer.ts";
import { processText, type GcTimes } from "./processMetrics.ts";
import { gaugesText, metricsText } from "./apacheMetrics.ts";
import type { LatencyHistogram } from "../../core/stats/latencyHistogram.ts";
import { certificateUsers, healthCodes, takesWrites } from "../../core/stats/healthReasons.ts";
import { familyText, sampleText, singleText } from "./prometheusFormat.ts";

/** What the exporter shows. */
export interface ScrapeSource {
  /** Null while the server has no role. Its gauges are then left out, as in Apache. */
  view(): ServerView | null;
  /** Null until the data is loaded. */
  metrics(): ServerMetrics | null;
  /** The answer to `/readyz`. */
  health(): HealthAnswer;
  certificateEnds(): CertificateEnds;
  /** How often the member has repaired its data. Null or absent unless the server is one. */
  repairCount?(): number | null;
  /** Null with metricsProvider.exportJvmInfo=false. The names `jvm_*` and `process_*` are then left out. */
  readonly gc: GcTimes | null;
}

/**
 * Yields the text of `/metrics`, with pauses (see `Lines`). The server may change between two pauses, so a
 * family belongs to its own moment.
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
 * Keeps the samples with some names, and yields the other texts as pauses. Apache's servlet does the same for
 * `?name[]=a&name[]=b`. A name is that of a sample, such as `readlatency_count`. A family without a sample is
 * left out (CollectorRegistry.filteredMetricFamilySamples).
 *
 * @param texts Whole lines, each family with its comments first.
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

/** Yields how the server is. Only Zabra has these metrics, and the latencies below. */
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

/** Yields latencies as histograms, which tell more than the summaries of a lifetime. */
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
