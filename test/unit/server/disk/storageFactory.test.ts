import { performance } from "node:perf_hooks";
import { expect } from "chai";
import { createSlicePacer } from "../../../../src/server/disk/snapshotPacing.ts";

describe("createSlicePacer", () => {
  it("serializes fewer znodes per slice when serialization is slow", async () => {
    const timePerNodeMs = 0.05;
    const getNextSliceSize = createSlicePacer();
    const sliceSizes: number[] = [];
    for (let slice = 0; slice < 60; slice++) {
      const nodeCount = await getNextSliceSize(false);
      sliceSizes.push(nodeCount);
      for (const endMs = performance.now() + nodeCount * timePerNodeMs; performance.now() < endMs;);
    }
    // Check the minimum because timing noise can distort individual slice sizes.
    expect(Math.min(...sliceSizes.slice(40))).to.be.lessThan(50);
  });
});
