import { expect } from "chai";
import { StallDetector } from "../../../../src/server/runtime/pauseMonitor.ts";

const blockThread = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

describe("StallDetector", () => {
  it("reports the full duration of a stall that starts right after takeStallMs()", () => {
    const detector = new StallDetector(2000);
    detector.start();
    detector.takeStallMs(0);
    blockThread(400);
    expect(detector.takeStallMs(0)).to.be.at.least(399);
    detector.stop();
  });

  it("does not report a stall that occurs after stop()", () => {
    const detector = new StallDetector(2000);
    detector.start();
    detector.stop();
    blockThread(400);
    expect(detector.takeStallMs(400)).to.equal(0);
  });
});
