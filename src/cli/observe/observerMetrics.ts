import { familyText, sampleText, singleText } from "../../server/metrics/prometheusFormat.ts";
import { observerStates, type Evidence } from "./evidence.ts";

/** Removes the samples that are labeled with the name of a top-level znode. */
export function omitZnodeNames(text: string): string {
  return text.replace(/^\w+_per_namespace\w*\{[^\n]*\n/gm, "");
}

/** Returns the metrics that only the observer has. */
export function formatMetrics({ state, compared, aclsCompared, aclsSkipped, outliers }: Evidence): string {
  return [
    singleText("zabra_compared_total", "counter", compared, "Successful comparisons with the ensemble"),
    singleText(
      "zabra_observer_acls_compared_total",
      "counter",
      aclsCompared,
      "Znodes found equal, with their ACLs",
    ),
    singleText(
      "zabra_observer_acls_skipped_total",
      "counter",
      aclsSkipped,
      "Znodes that the observer could not fully read",
    ),
    familyText("zabra_observer_state", "gauge", "1 for the observer's current state"),
    ...observerStates.map((each) =>
      sampleText("zabra_observer_state", Number(each === state), { state: each }),
    ),
    familyText("zabra_observer_outlier", "gauge", "1 for each voter that disagrees with the others"),
    ...outliers.map((id) => sampleText("zabra_observer_outlier", 1, { server: String(id) })),
  ].join("");
}
