import { expect } from "chai";
import { LargeRequestLimiter } from "../../../../../src/core/requests/limits/outstandingAndLargeRequests.ts";

describe("LargeRequestLimiter", () => {
  it("is disabled if the threshold is not positive", () => {
    for (const thresholdBytes of [-1, 0, -7]) {
      const limiter = new LargeRequestLimiter(thresholdBytes, 10);
      expect(limiter.canReceive(1e6)).to.equal(true);
      expect(limiter.admit(1e6)).to.equal(0);
      expect(limiter.bytes).to.equal(0);
    }
  });

  it("admits requests above the threshold until their total size reaches the maximum", () => {
    const limiter = new LargeRequestLimiter(100, 250);
    expect(limiter.admit(100)).to.equal(0);
    expect(limiter.admit(101)).to.equal(101);
    expect(limiter.canReceive(149)).to.equal(true);
    expect(limiter.canReceive(150)).to.equal(false);
    expect(limiter.canReceive(100)).to.equal(true);
    expect(limiter.admit(150)).to.equal(null);
    expect(limiter.admit(149)).to.equal(149);
    expect(limiter.bytes).to.equal(250);
    limiter.release(101);
    limiter.release(0);
    expect(limiter.bytes).to.equal(149);
    expect(limiter.canReceive(101)).to.equal(true);
  });
});
