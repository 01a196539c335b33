import { expect } from "chai";
import { EnsembleSimulation } from "./ensemble/simulation.ts";
import { workloads, type WorkloadName } from "./ensemble/workloads/registry.ts";

// SEEDS sets the number of seeds to run, and .ci/run uses more than the default. For longer runs, use `npm
// run simulate`.
const seedCount = Number(process.env["SEEDS"] ?? 1);

/**
 * Run options with default server settings. Seed 3 produces high-traffic clients, one of which emulates the
 * Java client.
 */
const defaultRunOptions = { seed: 3, servers: 3, settings: { variationRate: 0 } };

/** Injects one kind of fault with consecutive seeds until a run reaches all the cases. No run may fail. */
async function runUntilCases(
  faultKind: string,
  seconds: number,
  caseNames: string[],
  extraOptions: { workloads?: WorkloadName[] } = {},
): Promise<void> {
  for (let seed = defaultRunOptions.seed; seed <= 15; seed++) {
    const options = { ...defaultRunOptions, ...extraOptions, seed, seconds, faultKinds: [faultKind] };
    const { violations, caseCounts } = await new EnsembleSimulation(options).run();
    expect(violations, `seed ${seed}`).to.deep.equal([]);
    if (caseNames.every((name) => caseCounts.has(name))) return;
  }
  expect.fail(`no seed reached all of these cases: ${caseNames.join(", ")}`);
}

describe("EnsembleSimulation", function () {
  this.timeout(240_000);

  for (let seed = 1; seed <= seedCount; seed++) {
    it(`finds no safety or liveness violations under random faults (seed ${seed})`, async () => {
      const result = await new EnsembleSimulation({
        seed,
        seconds: 12,
        servers: seed % 2 === 0 ? 5 : 3,
      }).run();
      expect(result.violations, result.trace.slice(-60).join("\n")).to.deep.equal([]);
      expect(result.ackedRequests).to.be.above(20);
    });
  }

  it("runs all workloads together without violations", async () => {
    const caseNames = [
      "conditional updates",
      "sequential znodes created",
      "child listings",
      "locks acquired",
      "transfers",
      "TTL znodes expired",
      "containers emptied",
      "persistent watches set",
      "watch events",
      "random requests",
      "authenticated writes",
      "unauthenticated writes rejected",
    ];
    await runUntilCases("killOne", 10, caseNames, { workloads: Object.keys(workloads) as WorkloadName[] });
  });

  it("finds no stale replies from a deposed leader", async () => {
    await runUntilCases("deposeLeader", 40, ["requests to a deposed leader"]);
  });

  it("finds no violations when one or several servers have corrupt data", async () => {
    await runUntilCases("corruptOne", 12, ["repairs"]);
    await runUntilCases("corruptSeveral", 12, ["corrupt servers waiting for a quorum"]);
  });

  it("stays available if the leader pauses repeatedly", async () => {
    const { violations, caseCounts } = await new EnsembleSimulation({
      seed: 4,
      recurringFaults: "only",
    }).run();
    expect(violations).to.deep.equal([]);
    expect([...caseCounts.keys()]).to.include.members([
      "recurring faults: leaderPauses",
      "dead sessions expired under a recurring fault",
    ]);
  });

  it("is deterministic for a given seed", async () => {
    const options = { seed: 77, seconds: 6, shouldHashOutput: true };
    const [firstRun, secondRun] = [
      await new EnsembleSimulation(options).run(),
      await new EnsembleSimulation(options).run(),
    ];
    expect(firstRun.trace).to.deep.equal(secondRun.trace);
    expect(firstRun.digest).to.equal(secondRun.digest);
    expect(firstRun.ackedRequests).to.equal(secondRun.ackedRequests);
  });

  it("detects disks that acknowledge writes before they are durable", async () => {
    let violations: readonly string[] = [];
    for (let seed = 1; seed <= 10 && violations.length === 0; seed++)
      violations = (
        await new EnsembleSimulation({
          ...defaultRunOptions,
          seed,
          seconds: 12,
          hasLyingDisks: true,
          faultKinds: ["powerLoss"],
        }).run()
      ).violations;
    expect(violations).to.have.length.above(0);
  });
});
