import { rmSync } from "node:fs";
import { fail, printTotals, recordResult, totals } from "../../../test/harness/results.ts";
import type { EnsembleMember, LoadedEnsemble } from "./members.ts";
import { summarizeMixedSyncs } from "./syncSummary.ts";

/** A test loop that runs rounds against a newly created ensemble. */
export interface TestLoop {
  readonly ensemble: LoadedEnsemble;
  /** Directory that holds the members' files. It is retained if a round fails. */
  readonly dir: string;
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
  const { ensemble, dir, maxRounds, deadlineMs } = loop;
  const members: readonly EnsembleMember[] = ensemble.members;
  const roundCounts = new Map<string, number>();
  process.stdout.write(`${loop.getTitle()}\n`);
  try {
    for (const member of members) await member.launch();
    await Promise.all(members.map((member) => member.waitUntilServing()));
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
    for (const member of members) await member.server?.kill();
  }
  process.stdout.write(`${[...roundCounts].map(([name, count]) => `${name} ${count}`).join(", ")}\n`);
  process.stdout.write(summarizeMixedSyncs(members));
  process.stdout.write(`${ensemble.ackedCount} writes acknowledged\n`);
  if (totals.failed === 0) rmSync(dir, { recursive: true, force: true });
  process.exit(printTotals());
}
