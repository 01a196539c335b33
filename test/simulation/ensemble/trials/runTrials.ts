import { SeededRandom } from "../../random.ts";
import type { ViolationReporter } from "../oracles/reporter.ts";
import { CommitTrial } from "./commitTrial.ts";
import { DiscoveryTrial } from "./discoveryTrial.ts";
import { ElectionTrial } from "./electionTrial.ts";
import type { TrialContext } from "./trial.ts";

const trialKinds = [
  { name: "an election trial", Trial: ElectionTrial, count: 70 },
  { name: "a discovery trial", Trial: DiscoveryTrial, count: 70 },
  { name: "a commit trial", Trial: CommitTrial, count: 15 },
];

interface TrialReporter extends ViolationReporter {
  trace(sid: bigint, message: string): void;
}

/**
 * Runs the state machines of the election, the synchronization and the commit from random initial states. An
 * ensemble needs several overlapping faults to reach most of those states.
 */
export function runTrials(seed: number, reporter: TrialReporter): void {
  const random = new SeededRandom(Math.imul(seed, 0x9e3779b1));
  for (const { name, Trial, count } of trialKinds)
    for (let i = 0; i < count; i++) {
      const steps: (() => string)[] = [];
      const context: TrialContext = {
        random,
        trace: (describe) => void steps.push(describe),
        recordCase: (caseName) => reporter.recordCase(caseName),
      };
      try {
        new Trial(context).run();
      } catch (error) {
        for (const describe of steps) reporter.trace(0n, describe());
        return reporter.reportViolation(`in ${name}: ${String(error)}`);
      }
    }
}
