import { readFileSync } from "node:fs";
import { expect } from "chai";
import { EnsembleRun } from "./ensemble/ensembleRun.ts";
import { mutants } from "./ensemble/mutants/mutants.ts";
import { workloads, type WorkloadName } from "./ensemble/workloads/workloads.ts";

// SEEDS sets the number of seeds. .ci/run uses more, and npm run simulate does longer runs.
const seeds = Number(process.env["SEEDS"] ?? 1);

/** A seed with default settings and busy clients, one of which emulates the Java client. */
const plain = { seed: 3, servers: 3, settings: { variationRate: 0 } };

describe("an ensemble under faults", function () {
  this.timeout(240_000);

  for (let seed = 1; seed <= seeds; seed++) {
    it(`loses no data, stays consistent and eventually recovers: seed ${seed}`, async () => {
      const result = await new EnsembleRun({ seed, seconds: 12, servers: seed % 2 === 0 ? 5 : 3 }).run();
      expect(result.violations, result.trace.slice(-60).join("\n")).to.deep.equal([]);
      expect(result.acked).to.be.above(20);
    });
  }

  it("passes every workload's check and exercises its target case", async () => {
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

  it("returns no stale reply from a deposed leader that is unaware of its successor", async () => {
    const { violations, met } = await new EnsembleRun({
      ...plain,
      seconds: 40,
      kinds: ["deposeLeader"],
    }).run();
    expect(violations).to.deep.equal([]);
    expect([...met.keys()]).to.include("requests to a deposed leader");
  });

  it("repairs a single corrupt server, and waits if all servers are corrupt", async () => {
    const cases = { corruptOne: "repairs", corruptSeveral: "corrupt servers that wait for a quorum" };
    for (const [kind, expected] of Object.entries(cases)) {
      const { violations, met } = await new EnsembleRun({ ...plain, seconds: 12, kinds: [kind] }).run();
      expect(violations).to.deep.equal([]);
      expect([...met.keys()]).to.include(expected);
    }
  });

  it("is deterministic for a given seed", async () => {
    const [one, other] = [
      await new EnsembleRun({ seed: 77, seconds: 6 }).run(),
      await new EnsembleRun({ seed: 77, seconds: 6 }).run(),
    ];
    expect(one.trace).to.deep.equal(other.trace);
    expect(one.digest).to.equal(other.digest);
    expect(one.acked).to.equal(other.acked);
  });

  it("has mutant patches that still apply to the source", () => {
    for (const { file, before } of Object.values(mutants).flatMap(({ patches = [] }) => patches))
      expect(readFileSync(new URL(`../../src/core/${file}`, import.meta.url), "utf8"), file).to.include(
        before,
      );
  });

  it("detects disks that acknowledge writes that are not durable", async () => {
    let violations: readonly string[] = [];
    for (let seed = 1; seed <= 10 && violations.length === 0; seed++)
      violations = (
        await new EnsembleRun({ ...plain, seed, seconds: 12, lyingDisks: true, kinds: ["powerLoss"] }).run()
      ).violations;
    expect(violations).to.have.length.above(0);
  });
});
