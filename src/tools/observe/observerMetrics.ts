import type { GuestProof } from "../../core/stats/feedForm.ts";
import { singleText } from "../../shell/metrics/prometheusFormat.ts";

/** Removes the samples that are labeled with the name of a top-level znode. */
export function omitZnodeNames(text: string): string {
  return text.replace(/^\w+_per_namespace\w*\{[^\n]*\n/gm, "");
}

/** Returns the metrics that only the observer has. */
export function formatMetrics({ compared }: GuestProof): string {
  return singleText("zabra_compared_total", "counter", compared, "Successful comparisons with the ensemble");
}
