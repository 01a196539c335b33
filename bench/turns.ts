import type { LoadRun } from "../src/cli/bench/benchRun.ts";
import { untilIdle } from "./serverProcess.ts";

/** A server or ensemble, and the load that is prepared for it. */
export interface Turn<Contender> {
  readonly contender: Contender;
  readonly run: LoadRun;
}

/**
 * Measures concurrently running servers in alternating intervals of a few seconds, because disk and host
 * performance can change within minutes. Each interval starts only when none of the processes has background
 * work left, such as a snapshot.
 */
export async function inTurns<Contender>(
  turns: readonly Turn<Contender>[],
  rounds: number,
  pids: readonly number[],
  measure: (turn: Turn<Contender>) => Promise<void>,
): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    // Reverse the order every other round, so that no server always runs right after the same competitor.
    for (const turn of round % 2 === 0 ? turns : turns.toReversed()) {
      await untilIdle(pids);
      await measure(turn);
    }
  }
  for (const { run } of turns) run.drop();
}
