import type { FiguresEvent, Quantiles } from "./feedForm.ts";

/** Returns the time before `at` that figures tell of, in ms. */
export function spanOf({ forMs = 1000 }: Pick<FiguresEvent, "forMs">): number {
  return forMs;
}

/**
 * Joins figures with those that follow them. Rates are means. Times and waiting requests are those of the
 * worst second, so that a stall stays in sight. All else is as it was at the end.
 */
export function joinFigures<Later extends FiguresEvent>(first: FiguresEvent, later: Later): Later {
  const forMs = spanOf(first) + spanOf(later);
  const mean = (rate: `${"requests" | "reads" | "writes"}PerSecond`): number =>
    Math.round((100 * (first[rate] * spanOf(first) + later[rate] * spanOf(later))) / forMs) / 100;
  return {
    ...later,
    forMs,
    requestsPerSecond: mean("requestsPerSecond"),
    readsPerSecond: mean("readsPerSecond"),
    writesPerSecond: mean("writesPerSecond"),
    latencyMs: worst(first.latencyMs, later.latencyMs),
    fsyncMs: worst(first.fsyncMs, later.fsyncMs),
    outstanding: Math.max(first.outstanding, later.outstanding),
  };
}

function worst(one: Quantiles | null, other: Quantiles | null): Quantiles | null {
  if (one === null || other === null) return one ?? other;
  return {
    p50: Math.max(one.p50, other.p50),
    p99: Math.max(one.p99, other.p99),
    max: Math.max(one.max, other.max),
  };
}
