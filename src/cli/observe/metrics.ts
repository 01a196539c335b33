import { define } from "../../core/metrics/metricDefinition.ts";
import { formatLabeledSamples, formatSingleSample } from "../../server/admin/prometheus/format.ts";
import { formatStartTime } from "../../server/admin/prometheus/processMetrics.ts";
import { observerStates, type VerificationStatus } from "./outputFormat.ts";

export const observerMetrics = {
  observerState: define("gauge", "zabra_observer_state", "zabra", {
    description: "1 for the current state, otherwise 0. The `state` label names the state.",
    help: "Current state of the observer (1 for the active state, 0 otherwise)",
  }),
  comparedTotal: define("counter", "zabra_compared_total", "zabra", {
    description: "Transactions that matched the leader's digest, plus znodes that matched a voter's copy.",
    help: "Successful comparisons with the ensemble",
  }),
  observerAclsComparedTotal: define("counter", "zabra_observer_acls_compared_total", "zabra", {
    description: "Znodes that matched the ensemble, including their ACLs.",
    help: "Znodes that matched the ensemble, including their ACLs",
  }),
  observerAclsSkippedTotal: define("counter", "zabra_observer_acls_skipped_total", "zabra", {
    description: "Znodes that the observer could not fully read.",
    help: "Znodes that the observer could not fully read",
  }),
  observerOutlier: define("gauge", "zabra_observer_outlier", "zabra", {
    description: "1 for each voter that disagrees with the majority. The `server` label is its ID.",
    help: "Set to 1 for each voter that disagrees with the majority",
  }),
};

/** Removes the per-namespace metric samples, whose labels reveal the names of top-level znodes. */
export function omitZnodeNames(text: string): string {
  return text.replace(/^\w+_per_namespace\w*\{[^\n]*\n/gm, "");
}

/** Returns the metrics that only the observer has, and the start time, which reveals its restarts. */
export function formatMetrics({
  state,
  compared,
  aclsCompared,
  aclsSkipped,
  outliers,
}: VerificationStatus): string {
  return [
    formatStartTime(),
    formatSingleSample(observerMetrics.comparedTotal, compared),
    formatSingleSample(observerMetrics.observerAclsComparedTotal, aclsCompared),
    formatSingleSample(observerMetrics.observerAclsSkippedTotal, aclsSkipped),
    formatLabeledSamples(
      observerMetrics.observerState,
      "state",
      observerStates.map((candidate) => [candidate, Number(candidate === state)]),
    ),
    formatLabeledSamples(
      observerMetrics.observerOutlier,
      "server",
      outliers.map((id) => [String(id), 1]),
    ),
  ].join("");
}
