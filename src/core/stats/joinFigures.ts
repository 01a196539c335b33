import type { FiguresEvent, Quantiles } from "./feedForm.ts";

/** Returns the length, in ms, of the period ending at `at` that a metrics sample covers. */
export function spanOf({ forMs = 1000 }: Pick<FiguresEvent, "forMs">): number {
  return forMs;
}

/**
 * Merges two consecutive metrics samples. Rates are averaged. Latencies and outstanding requests take the
 * value of the worst second, so that a stall remains visible. All other values come from the later sample.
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
