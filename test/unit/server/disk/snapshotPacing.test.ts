import { createHook } from "node:async_hooks";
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

  /** Returns how many of 100 slices start after a pause, while the event loop idles that long before each. */
  async function countPauses(idleMsPerSlice: number): Promise<number> {
    let [idleTime, pauseCount] = [0, 0];
    const original =
      Object.getOwnPropertyDescriptor(performance.nodeTiming, "idleTime") ?? expect.fail("no idleTime");
    Object.defineProperty(performance.nodeTiming, "idleTime", { configurable: true, get: () => idleTime });
    const hook = createHook({ init: (_id, type) => void (isCounting && type === "Timeout" && pauseCount++) });
    let isCounting = false;
    hook.enable();
    try {
      const getNextSliceSize = createSlicePacer();
      for (let slice = 0; slice < 100; slice++) {
        idleTime += idleMsPerSlice;
        isCounting = true;
        const nextSlice = getNextSliceSize(false);
        isCounting = false;
        await nextSlice;
      }
      return pauseCount;
    } finally {
      hook.disable();
      Object.defineProperty(performance.nodeTiming, "idleTime", original);
    }
  }

  it("skips pauses in proportion to the event loop's idle time", async () => {
    expect([await countPauses(0), await countPauses(0.125), await countPauses(1)]).to.deep.equal([
      100, 50, 0,
    ]);
  });
});
