import { expect } from "chai";
import { StallWatch } from "../../../../src/server/runtime/stallWatch.ts";

const standStill = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

describe("StallWatch", () => {
  it("reports the full length of a stall, even one that starts right after the last query", () => {
    const watch = new StallWatch(2000);
    watch.start();
    watch.take(0);
    standStill(400);
    expect(watch.take(0)).to.be.at.least(399);
    watch.stop();
  });

  it("does not report a stall that occurred while it was stopped", () => {
    const watch = new StallWatch(2000);
    watch.start();
    watch.stop();
    standStill(400);
    expect(watch.take(400)).to.equal(0);
  });
});
