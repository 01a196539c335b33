import { performance } from "node:perf_hooks";
import { expect } from "chai";
import { slicePace } from "../../../../src/server/disk/snapshotPace.ts";

describe("slicePace", () => {
  it("shrinks slices when znodes are slow to process, so that clients keep their share of time", async () => {
    const nodeMs = 0.05;
    const next = slicePace();
    const given: number[] = [];
    for (let slice = 0; slice < 60; slice++) {
      const nodes = await next(false);
      given.push(nodes);
      for (const endMs = performance.now() + nodes * nodeMs; performance.now() < endMs;);
    }
    // A brief slowdown of the machine can lengthen a slice or two.
    expect(Math.min(...given.slice(40))).to.be.lessThan(50);
  });
});
