import { seriesViolationPrefix } from "./failoverSeries.ts";
import { recurringViolationPrefix } from "./faults/recurringFaults.ts";
import { EnsembleSimulation, type SimulationOptions, type SimulationResult } from "./simulation.ts";
import { storageViolationPrefix } from "./storage/storageExercise.ts";

/** Maximum number of shrinking attempts, so that a failure is reported quickly. */
const maxAttempts = 120;

/** A run that reproduces an earlier failure with fewer faults, fewer clients and a shorter duration. */
export interface MinimizedRun {
  readonly options: SimulationOptions;
  readonly result: SimulationResult;
}

/**
 * Minimizes a failing run by reducing its duration, non-default settings and clients, and then removing
 * faults one at a time.
 */
export async function shrink(options: SimulationOptions, result: SimulationResult): Promise<MinimizedRun> {
  let smallestRun: MinimizedRun = { options, result };
  // These parts of a run do not depend on its faults and clients.
  const prefixes = [storageViolationPrefix, seriesViolationPrefix, recurringViolationPrefix];
  if (prefixes.some((prefix) => result.violations.at(0)?.startsWith(prefix))) return smallestRun;
  let attempts = 0;
  const tryCandidate = async (candidate: SimulationOptions): Promise<boolean> => {
    if (++attempts > maxAttempts) return false;
    const candidateResult = await new EnsembleSimulation({
      ...candidate,
      hasStorageExercise: false,
      hasFailoverSeries: false,
      recurringFaults: "skip",
    }).run();
    // Reject a candidate that fails differently or injects more faults. Either can happen, because changing
    // the duration or the client count changes the random sequence.
    if (
      getFailureSignature(candidateResult) !== getFailureSignature(result) ||
      candidateResult.faultCount > smallestRun.result.faultCount
    )
      return false;
    smallestRun = { options: candidate, result: candidateResult };
    return true;
  };
  for (let seconds = Math.floor((options.seconds ?? 30) / 2); seconds >= 2; seconds = Math.floor(seconds / 2))
    if (!(await tryCandidate({ ...smallestRun.options, seconds }))) break;
  const resetToDefaults = (names: readonly string[]): SimulationOptions => ({
    ...smallestRun.options,
    settings: { ...smallestRun.options.settings, ...Object.fromEntries(names.map((name) => [name, null])) },
  });
  for (
    let batchSize = smallestRun.result.settings.size;
    batchSize >= 1;
    batchSize = Math.floor(batchSize / 3)
  ) {
    const names = [...smallestRun.result.settings.keys()];
    for (let start = 0; start < names.length; start += batchSize)
      await tryCandidate(resetToDefaults(names.slice(start, start + batchSize)));
  }
  for (const clients of [1, 2]) if (await tryCandidate({ ...smallestRun.options, clients })) break;
  for (let faultIndex = smallestRun.result.faultCount - 1; faultIndex >= 0; faultIndex--) {
    const skippedFaults = new Set([...(smallestRun.options.skippedFaults ?? []), faultIndex]);
    await tryCandidate({ ...smallestRun.options, skippedFaults });
  }
  return smallestRun;
}

/**
 * Returns the first violation with numbers, paths and client names removed. Shrinking compares signatures so
 * that it does not drift to a different failure.
 */
export function getFailureSignature({ violations }: SimulationResult): string {
  return (violations.at(0) ?? "").replace(/^\w+ (\(.*?\) )?|0x\w+|\/\S+|\d+/g, "").slice(0, 60);
}

/** Formats the end of the trace up to the first violation, followed by all violations. */
export function formatFailureReport({ options, result }: MinimizedRun): string {
  const endIndex = result.trace.findIndex((line) => line.endsWith(result.violations[0])) + 1;
  const { seconds = 30, clients = 4, skippedFaults = new Set() } = options;
  return [
    `seed ${options.seed}, ${seconds} seconds, ${clients} clients, ${skippedFaults.size} faults skipped:`,
    describeSettings(result),
    ...result.trace.slice(Math.max(0, endIndex - 120), endIndex),
    ...result.violations,
  ].join("\n");
}

export function describeSettings({ settings }: SimulationResult): string {
  return (
    "non-default settings: " +
    `${[...settings].map(([name, value]) => `${name}=${String(value)}`).join(", ") || "none"}`
  );
}
