import { readFileSync } from "node:fs";
import { expect } from "chai";
import { EnsembleRun } from "./ensemble/ensembleRun.ts";
import { mutants } from "./ensemble/mutants/mutants.ts";
import { workloads, type WorkloadName } from "./ensemble/workloads/workloads.ts";

// SEEDS: how many. .ci/run has more of them, and npm run simulate longer ones.
const seeds = Number(process.env["SEEDS"] ?? 1);

/** A seed with busy clients, one of which is Java's, and with usual settings. */
const plain = { seed: 3, servers: 3, settings: { variationRate: 0 } };

describe("an ensemble under faults", function () {
  this.timeout(240_000);

  for (let seed = 1; seed <= seeds; seed++) {
    it(`loses nothing, agrees on everything, and is well again in the end: seed ${seed}`, async () => {
      const result = await new EnsembleRun({ seed, seconds: 12, servers: seed % 2 === 0 ? 5 : 3 }).run();
      expect(result.violations, result.trace.slice(-60).join("\n")).to.deep.equal([]);
      expect(result.acked).to.be.above(20);
    });
  }

  it("passes the check of each workload, and meets its case", async () => {
    const all = Object.keys(workloads) as WorkloadName[];
    const { violations, met } = await new EnsembleRun({
      ...plain,
      seconds: 10,
      kinds: ["killOne"],
      workloads: all,
    }).run();
    expect(violations).to.deep.equal([]);
    expect([...met.keys()]).to.include.members([
      "sets by version",
      "sequence numbers",
      "lists of children",
      "locks taken",
      "transfers",
      "TTLs ended",
      "containers emptied",
      "persistent watches set",
      "watch events",
      "random requests",
      "writes with a login",
      "writes refused without a login",
    ]);
  });

  it("gets no old answer from a leader that does not know its successor", async () => {
    const { violations, met } = await new EnsembleRun({
      ...plain,
      seconds: 40,
      kinds: ["deposeLeader"],
    }).run();
    expect(violations).to.deep.equal([]);
    expect([...met.keys()]).to.include("requests to a deposed leader");
  });

  it("repairs one damaged server, and lets all wait if all are damaged", async () => {
    const cases = { corruptOne: "repairs", corruptSeveral: "corrupt servers that wait for a quorum" };
    for (const [kind, expected] of Object.entries(cases)) {
      const { violations, met } = await new EnsembleRun({ ...plain, seconds: 12, kinds: [kind] }).run();
      expect(violations).to.deep.equal([]);
      expect([...met.keys()]).to.include(expected);
    }
  });

  it("does the same again from the same seed", async () => {
    const [one, other] = [
      await new EnsembleRun({ seed: 77, seconds: 6 }).run(),
      await new EnsembleRun({ seed: 77, seconds: 6 }).run(),
    ];
    expect(one.trace).to.deep.equal(other.trace);
    expect(one.digest).to.equal(other.digest);
    expect(one.acked).to.equal(other.acked);
  });

  it("has mutants whose patches fit the source", () => {
    for (const { file, before } of Object.values(mutants).flatMap(({ patches = [] }) => patches))
      expect(readFileSync(new URL(`../../src/core/${file}`, import.meta.url), "utf8"), file).to.include(
        before,
      );
  });

  it("would show disks that acknowledge what is not durable", async () => {
    let violations: readonly string[] = [];
    for (let seed = 1; seed <= 10 && violations.length === 0; seed++)
      violations = (
        await new EnsembleRun({ ...plain, seed, seconds: 12, lyingDisks: true, kinds: ["powerLoss"] }).run()
      ).violations;
    expect(violations).to.have.length.above(0);
  });
});
