import { expect } from "chai";
import { EnsembleRun } from "./ensemble/ensembleRun.ts";
import { mutants } from "./ensemble/mutants/mutants.ts";
import type { RunOptions, RunResult } from "./ensemble/runOptions.ts";
import { shrink, storyOf, type Shrunk } from "./ensemble/shrink.ts";

const mutant = mutants["any server alone elects itself"];
const secondsAtFirst = 8;
const clientsAtFirst = 4;

async function firstFailure(): Promise<Shrunk> {
  for (let seed = 1; seed <= 10; seed++) {
    const options: RunOptions = {
      seed,
      servers: 3,
      seconds: secondsAtFirst,
      clients: clientsAtFirst,
      mutant,
    };
    const result = await new EnsembleRun(options).run();
    if (result.violations.length > 0) return { options, result };
  }
  throw new Error("the mutant was not found");
}

function faultsOf({ faults }: RunResult): number {
  return [...faults.values()].reduce((sum, times) => sum + times, 0);
}

describe("a failing simulation run", function () {
  this.timeout(120_000);

  it("shrinks to a smaller run that still fails and reports its trace", async () => {
    const { options, result } = await firstFailure();
    const shrunk = await shrink(options, result);
    const { seconds = 0, clients = 0 } = shrunk.options;
    const sizes = [seconds, clients, faultsOf(shrunk.result)];
    const before = [secondsAtFirst, clientsAtFirst, faultsOf(result)];
    expect(sizes).not.to.deep.equal(before);
    for (const [i, size] of sizes.entries()) expect(size).to.be.at.most(before[i]);
    const again = await new EnsembleRun(shrunk.options).run();
    expect(again.violations).to.have.length.above(0).and.to.deep.equal(shrunk.result.violations);
    const story = storyOf(shrunk).split("\n");
    expect(story[0]).to.match(new RegExp(`^seed ${options.seed}, ${seconds} seconds, ${clients} clients, `));
    expect(story).to.include.members([...again.violations]);
    expect(story.some((line) => line.includes("fault: "))).to.equal(true);
  });
});
