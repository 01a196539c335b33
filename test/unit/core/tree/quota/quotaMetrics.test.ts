import { expect } from "chai";
import type { QuotaGauges } from "../../../../../src/core/metrics/serverView.ts";
import { DataTree } from "../../../../../src/core/tree/dataTree.ts";
import { collectQuotaGauges } from "../../../../../src/core/tree/quota/quotaMetrics.ts";
import { openAcl } from "../../../../harness/coreClient.ts";
import { defaultPrepOptions } from "../../../../harness/coreHarness.ts";
import { scaleDown } from "../../../../harness/sampling.ts";

/**
 * Builds a tree with the given nodes, whose paths are relative to /zookeeper/quota. Parents must precede
 * their children.
 */
function createQuotaTree(nodes: readonly (readonly [path: string, data: string | null])[]): DataTree {
  const tree = new DataTree(defaultPrepOptions);
  let zxid = 0n;
  for (const [path, data] of nodes) {
    const bytes = data === null ? null : new TextEncoder().encode(data);
    expect(tree.create(`/zookeeper/quota${path}`, bytes, openAcl, 0n, -1, ++zxid, 0n)).to.equal(0);
  }
  return tree;
}

/** Runs the `collectQuotaGauges` generator to completion and returns the final totals. */
function computeGauges(tree: DataTree): QuotaGauges {
  const gauges = Array.from(collectQuotaGauges(tree)).pop();
  return gauges ?? expect.fail("quotaGauges yielded no totals");
}

describe("collectQuotaGauges", () => {
  it("sums quotas per namespace, preferring hard limits to soft limits", () => {
    const gauges = computeGauges(
      createQuotaTree([
        ["/a", ""],
        ["/a/zookeeper_limits", "count=1,bytes=2=;byteHardLimit=9223372036854775806;countHardLimit=3"],
        ["/a/zookeeper_stats", "made anew: /a is empty"],
        ["/a/b", ""],
        ["/a/b/zookeeper_limits", "count=10,bytes=20"],
        ["/a/b/zookeeper_stats", "made anew: /a/b is too"],
      ]),
    );
    expect([...gauges.countLimits]).to.deep.equal([["a", 13n]]);
    expect([...gauges.bytesLimits]).to.deep.equal([["a", 9223372036854775806n + 20n - 2n ** 64n]]);
    expect([...gauges.countUsages]).to.deep.equal([["a", 0n]]);
    expect([...gauges.bytesUsages]).to.deep.equal([["a", 0n]]);
  });

  it("reports a limit of -1 for an empty zookeeper_limits node", () => {
    const gauges = computeGauges(
      createQuotaTree([
        ["/empty", ""],
        ["/empty/zookeeper_limits", ""],
        ["/null", ""],
        ["/null/zookeeper_limits", null],
        ["/inner", ""],
        ["/inner/zookeeper_limits", "count=1,bytes=1"],
        ["/inner/zookeeper_limits/child", ""],
      ]),
    );
    expect([...gauges.countLimits]).to.deep.equal([["empty", -1n]]);
  });

  it("reflects quotas that are changed or deleted after the tree is loaded", () => {
    const tree = createQuotaTree([
      ["/a", ""],
      ["/a/zookeeper_limits", "count=1,bytes=2"],
      ["/a/zookeeper_limits/child", ""],
      ["/b", ""],
      ["/b/zookeeper_limits", "count=3,bytes=4"],
      ["/c", ""],
      ["/c/zookeeper_limits", "count=5,bytes=6"],
    ]);
    tree.finishLoad();
    tree.delete("/zookeeper/quota/a/zookeeper_limits/child", 100n);
    tree.delete("/zookeeper/quota/b/zookeeper_limits", 101n);
    tree.setData("/zookeeper/quota/c/zookeeper_limits", new TextEncoder().encode("count=7"), 1, 102n, 0n);
    expect(Object.fromEntries(computeGauges(tree).countLimits)).to.deep.equal({ a: 1n, c: 7n });
  });

  it("yields control periodically when there are many quotas", () => {
    const quotaNodes = Array.from({ length: 1000 }, (_, i): [string, string][] => [
      [`/${i}`, ""],
      [`/${i}/zookeeper_limits`, "count=1,bytes=1"],
    ]);
    const steps = Array.from(collectQuotaGauges(createQuotaTree(quotaNodes.flat())));
    expect(steps.filter((step) => step === undefined).length).to.be.greaterThan(20);
    expect(steps.pop()?.countLimits.size).to.equal(1000);
  });

  it("handles deeply nested quota paths", () => {
    const depth = scaleDown(12_000);
    const nodes: [string, string][] = [];
    let path = "";
    // Alternate between two names. Paths are compared from the end, so with a single name every level would
    // look the same.
    for (let level = 0; level < depth; level++) nodes.push([(path += level % 2 === 0 ? "/d" : "/e"), ""]);
    nodes.push([`${path}/zookeeper_limits`, "count=7,bytes=8"]);
    const tree = createQuotaTree(nodes);
    expect([...computeGauges(tree).countLimits]).to.deep.equal([["d", 7n]]);
    tree.finishLoad();
    expect(tree.findQuotaPrefix(`${path}/below`)).to.equal(path);
  }).timeout(30_000);
});
