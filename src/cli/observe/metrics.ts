import {
  formatFamilyHeader,
  formatSample,
  formatSingleSample,
} from "../../server/admin/prometheus/format.ts";
import { observerStates, type VerificationStatus } from "./outputFormat.ts";

/** Removes the per-namespace metric samples, whose labels reveal the names of top-level znodes. */
export function omitZnodeNames(text: string): string {
  return text.replace(/^\w+_per_namespace\w*\{[^\n]*\n/gm, "");
}

/** Returns the metrics that only the observer has. */
export function formatMetrics({
  state,
  compared,
  aclsCompared,
  aclsSkipped,
  outliers,
}: VerificationStatus): string {
  return [
    formatSingleSample(
      "zabra_compared_total",
      "counter",
      compared,
      "Successful comparisons with the ensemble",
    ),
    formatSingleSample(
      "zabra_observer_acls_compared_total",
      "counter",
      aclsCompared,
      "Znodes that matched the ensemble, including their ACLs",
    ),
    formatSingleSample(
      "zabra_observer_acls_skipped_total",
      "counter",
      aclsSkipped,
      "Znodes that the observer could not fully read",
    ),
    formatFamilyHeader(
      "zabra_observer_state",
      "gauge",
      "Current state of the observer (1 for the active state, 0 otherwise)",
    ),
    ...observerStates.map((candidate) =>
      formatSample("zabra_observer_state", Number(candidate === state), { state: candidate }),
    ),
    formatFamilyHeader(
      "zabra_observer_outlier",
      "gauge",
      "Set to 1 for each voter that disagrees with the majority",
    ),
    ...outliers.map((id) => formatSample("zabra_observer_outlier", 1, { server: String(id) })),
  ].join("");
}
