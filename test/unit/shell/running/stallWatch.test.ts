import { expect } from "chai";
import { StallWatch } from "../../../../src/shell/running/stallWatch.ts";

const standStill = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

describe("StallWatch", () => {
  it("gives back all of a stall, also of one that begins right after the last question", () => {
    const watch = new StallWatch(2000);
    watch.start();
    watch.take(0);
    standStill(400);
    expect(watch.take(0)).to.be.at.least(399);
    watch.stop();
  });

  it("knows of no stall from a time in which it did not watch", () => {
    const watch = new StallWatch(2000);
    watch.start();
    watch.stop();
    standStill(400);
    expect(watch.take(400)).to.equal(0);
  });
});
