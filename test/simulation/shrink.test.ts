import { expect } from "chai";
import { overrideFileSystem, type Mutant } from "./ensemble/mutants/mutant.ts";
import { formatFailureReport, shrink, type MinimizedRun } from "./ensemble/shrink.ts";
import { EnsembleSimulation, type SimulationOptions, type SimulationResult } from "./ensemble/simulation.ts";

/** Startup overlooks the logs. Only a restart exposes this bug, so the smallest run still has a fault. */
const mutant: Mutant = {
  wrapDisk: (disk) =>
    overrideFileSystem(disk, {
      list: async (directory) =>
        (await disk.list(directory))?.filter(({ name }) => !name.startsWith("log.")) ?? null,
    }),
};
const initialSeconds = 8;
const initialClients = 4;

async function findFirstFailure(): Promise<MinimizedRun> {
  for (let seed = 1; seed <= 10; seed++) {
    const options: SimulationOptions = {
      seed,
      servers: 3,
      seconds: initialSeconds,
      clients: initialClients,
      mutant,
      faultKinds: ["restartAllAtOnce"],
    };
    const result = await new EnsembleSimulation(options).run();
    if (result.violations.length > 0) return { options, result };
  }
  throw new Error("no seed detected the mutant");
}

function countFaults({ faults }: SimulationResult): number {
  return [...faults.values()].reduce((sum, count) => sum + count, 0);
}

describe("shrink", function () {
  this.timeout(120_000);

  it("reduces a failing simulation to a smaller run that still fails", async () => {
    const { options, result } = await findFirstFailure();
    const minimized = await shrink(options, result);
    const { seconds = 0, clients = 0 } = minimized.options;
    const sizes = [seconds, clients, countFaults(minimized.result)];
    const initialSizes = [initialSeconds, initialClients, countFaults(result)];
    expect(sizes).not.to.deep.equal(initialSizes);
    for (const [i, size] of sizes.entries()) expect(size).to.be.at.most(initialSizes[i]);
    const replay = await new EnsembleSimulation(minimized.options).run();
    expect(replay.violations).to.have.length.above(0).and.to.deep.equal(minimized.result.violations);
    const reportLines = formatFailureReport(minimized).split("\n");
    expect(reportLines[0]).to.match(
      new RegExp(`^seed ${options.seed}, ${seconds} seconds, ${clients} clients, `),
    );
    expect(reportLines).to.include.members([...replay.violations]);
    expect(reportLines.some((line) => line.includes("fault: "))).to.equal(true);
  });
});
