import { expect } from "chai";
import { EnsembleRun } from "./ensemble/ensembleRun.ts";
import { workloads, type WorkloadName } from "./ensemble/workloads/workloads.ts";

// SEEDS: how many. .ci/run has more of them, and npm run simulate longer ones.
const seeds = Number(process.env["SEEDS"] ?? 1);

describe("an ensemble under faults", function () {
  this.timeout(240_000);

  for (let seed = 1; seed <= seeds; seed++) {
    it(`loses nothing, agrees on everything, and is well again in the end: seed ${seed}`, async () => {
      const result = await new EnsembleRun({ seed, seconds: 12, servers: seed % 2 === 0 ? 5 : 3 }).run();
      expect(result.violations, result.trace.slice(-60).join("\n")).to.deep.equal([]);
      expect(result.acked).to.be.above(100);
    });
  }

  it("passes the check of each workload, and meets its case", async () => {
    const all = Object.keys(workloads) as WorkloadName[];
    const { violations, met } = await new EnsembleRun({
      seed: 3,
      seconds: 10,
      kinds: ["killOne"],
      workloads: all,
    }).run();
    expect(violations).to.deep.equal([]);
    expect([...met.keys()]).to.include.members([
      "sets by version",
      "sequence numbers",
      "events of children",
      "locks taken",
      "transfers",
      "TTLs ended",
      "containers emptied",
      "events of persistent watches",
      "writes with a login",
      "writes refused without a login",
    ]);
  });

  it("gets no old answer from a leader that does not know its successor", async () => {
    const { violations, met } = await new EnsembleRun({
      seed: 3,
      seconds: 15,
      kinds: ["deposeLeader"],
    }).run();
    expect(violations).to.deep.equal([]);
    expect([...met.keys()]).to.include("questions to a deposed leader");
  });

  it("repairs one damaged server, and lets all wait if all are damaged", async () => {
    const cases = { rotOne: "repairs", rotAll: "damaged servers that wait for a quorum" };
    for (const [kind, expected] of Object.entries(cases)) {
      const { violations, met } = await new EnsembleRun({ seed: 3, seconds: 8, kinds: [kind] }).run();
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

  it("would show disks that acknowledge what is not durable", async () => {
    let violations: readonly string[] = [];
    for (let seed = 1; seed <= 10 && violations.length === 0; seed++)
      violations = (await new EnsembleRun({ seed, seconds: 12, lyingDisks: true }).run()).violations;
    expect(violations).to.have.length.above(0);
  });
});
