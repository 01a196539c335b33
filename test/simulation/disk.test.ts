import { expect } from "chai";
import { StorageSimulation, type StorageStats } from "./storageSimulation.ts";

/**
 * SEEDS=n runs n seeds (the nightly run uses 300). SEED=n runs only that seed, to reproduce a failure.
 */
const firstSeed = Number(process.env["SEED"] ?? 1);
const seedCount = process.env["SEED"] === undefined ? Number(process.env["SEEDS"] ?? 1) : 1;
const stepCount = 60;

describe("storage crash simulation", function () {
  this.timeout(Math.max(this.timeout(), seedCount * 20_000));

  const totals: StorageStats = {
    txns: 0,
    crashPoints: 0,
    restarts: 0,
    snapshots: 0,
    purged: 0,
    tornTails: 0,
    faults: 0,
  };

  it(`recovers all acknowledged writes without phantom writes (${seedCount} seeds starting at ${firstSeed})`, async () => {
    for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
      try {
        const counts = await new StorageSimulation(seed).run(stepCount);
        for (const name of Object.keys(totals) as (keyof StorageStats)[]) totals[name] += counts[name];
      } catch (error) {
        throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : String(error)}`, {
          cause: error,
        });
      }
    }
  });

  // Fewer seeds give no meaningful statistics. .ci/run also runs this file with more.
  if (seedCount >= 10)
    it("exercises crashes, snapshots, purges, torn writes and I/O faults across the seeds", () => {
      for (const [name, count] of Object.entries(totals))
        expect(count, name).to.be.greaterThan(seedCount / 10);
    });
});
