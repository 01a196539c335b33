import { formatJavaDouble } from "../../../core/jvm/doubles.ts";
import type { MetricDefinition, MetricType } from "../../../core/metrics/metricDefinition.ts";

/**
 * Formats lines in the Prometheus text format, version 0.0.4
 * (io.prometheus.client.exporter.common.TextFormat). A family is the set of samples with the same metric
 * name.
 */

/** The content type, as sent by ZooKeeper's exporter. */
export const expositionContentType = "text/plain; version=0.0.4; charset=utf-8";

const familyTypes: Readonly<Record<MetricType, string>> = {
  counter: "counter",
  gauge: "gauge",
  summary: "summary",
  "percentile summary": "summary",
  "keyed counter": "counter",
  "keyed gauge": "gauge",
  "keyed summary": "summary",
  "keyed percentile summary": "summary",
  histogram: "histogram",
  text: "untyped",
};

/** Labels of a sample, by name. */
export type Labels = Readonly<Record<string, string>>;

/** Returns the HELP and TYPE lines of a family. */
export function formatFamilyHeader({ name, type, options }: MetricDefinition): string {
  return `# HELP ${name} ${options.help ?? name}\n# TYPE ${name} ${familyTypes[type]}\n`;
}

export function formatSample(name: string, value: number, labels: Labels = emptyLabels): string {
  return `${name}${formatLabels(labels)} ${formatValue(value)}\n`;
}

/** Formats a family that consists of a single sample. */
export function formatSingleSample(metric: MetricDefinition, value: number, labels?: Labels): string {
  return formatFamilyHeader(metric) + formatSample(metric.name, value, labels);
}

/** Formats a family that has a sample for each value of one label. */
export function formatLabeledSamples(
  metric: MetricDefinition,
  label: string,
  samples: readonly (readonly [labelValue: string, value: number])[],
): string {
  const lines = samples.map(([labelValue, value]) =>
    formatSample(metric.name, value, { [label]: labelValue }),
  );
  return formatFamilyHeader(metric) + lines.join("");
}

const emptyLabels: Labels = {};

function formatLabels(labels: Labels): string {
  let text = "";
  for (const name in labels)
    text += `${text === "" ? "{" : ","}${name}="${escapeLabelValue(labels[name] ?? "")}"`;
  return text === "" ? "" : `${text}}`;
}

function escapeLabelValue(value: string): string {
  return /[\\"\n]/.test(value)
    ? value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n")
    : value;
}

/** Formats a value like Collector.doubleToGoString, which differs from Java's format only for infinities. */
function formatValue(value: number): string {
  if (value === Infinity) return "+Inf";
  return value === -Infinity ? "-Inf" : formatJavaDouble(value);
}
