import { rmSync } from "node:fs";
import { fail, printTotals, recordResult, totals } from "../../../test/harness/results.ts";
import type { Ensemble } from "../../harness/ensemble.ts";
import type { VerifiedLoad } from "../../harness/load.ts";
import { summarizeMixedSyncs } from "../../harness/syncs.ts";

/** A test loop that runs rounds against a newly created ensemble. */
export interface TestLoop {
  /** The ensemble's directory is retained if a round fails. */
  readonly ensemble: Ensemble;
  readonly load: VerifiedLoad;
  /**
   * Returns a description of the seed and members, which is printed at the start of the loop and in each
   * failure line.
   */
  getTitle(): string;
  /** Runs one round and returns the name of the injected fault. Rejects if a check fails. */
  runRound(roundNumber: number): Promise<string>;
  readonly maxRounds: number;
  readonly deadlineMs: number;
}

/**
 * Launches the members, runs rounds until one fails or a limit is reached, prints a summary, and exits the
 * process.
 */
export async function runRounds(loop: TestLoop): Promise<never> {
  const { ensemble, load, maxRounds, deadlineMs } = loop;
  const { dir, members } = ensemble;
  const roundCounts = new Map<string, number>();
  process.stdout.write(`${loop.getTitle()}\n`);
  try {
    await ensemble.start();
    for (
      let roundNumber = 0;
      roundNumber < maxRounds && Date.now() < deadlineMs && totals.failed === 0;
      roundNumber++
    ) {
      try {
        const name = await loop.runRound(roundNumber);
        roundCounts.set(name, (roundCounts.get(name) ?? 0) + 1);
        recordResult(true);
      } catch (error) {
        fail(error, `round ${roundNumber}, ${loop.getTitle()}: `, `\ndata directory retained: ${dir}`);
      }
    }
  } finally {
    await ensemble.kill();
  }
  process.stdout.write(`${[...roundCounts].map(([name, count]) => `${name} ${count}`).join(", ")}\n`);
  process.stdout.write(summarizeMixedSyncs(members));
  process.stdout.write(`${load.ackedCount} writes acknowledged\n`);
  if (totals.failed === 0) rmSync(dir, { recursive: true, force: true });
  process.exit(printTotals());
}
