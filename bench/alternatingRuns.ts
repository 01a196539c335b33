import type { LoadRun } from "../src/cli/bench/loadRun.ts";
import { waitUntilIdle } from "./servers.ts";

/** A server or ensemble under test, together with its prepared load generator run. */
export interface Trial<Candidate> {
  readonly candidate: Candidate;
  readonly run: LoadRun;
}

/** Reverses the order in odd rounds, so that no server always runs right after the same competitor. */
export function orderForRound<T>(candidates: readonly T[], round: number): readonly T[] {
  return round % 2 === 0 ? candidates : candidates.toReversed();
}

/**
 * Measures the servers in alternating intervals of a few seconds, because disk and host performance can
 * change within minutes. Before each interval, waits for all servers to finish background work such as
 * snapshots.
 */
export async function runAlternating<Candidate>(
  trials: readonly Trial<Candidate>[],
  rounds: number,
  pids: readonly number[],
  measure: (trial: Trial<Candidate>) => Promise<void>,
): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    for (const trial of orderForRound(trials, round)) {
      await waitUntilIdle(pids);
      await measure(trial);
    }
  }
  for (const { run } of trials) run.destroy();
}
