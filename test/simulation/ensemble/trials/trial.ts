import type { SeededRandom } from "../../random.ts";

/** What a trial needs from the simulation. */
export interface TrialContext {
  readonly random: SeededRandom;
  /** Records a step. `describe` is called only if the trial fails. */
  trace(describe: () => string): void;
  recordCase(caseName: string): void;
}

/** Ends the trial with a violation unless `condition` holds. */
export function check(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Error(message);
}
