import { expect } from "chai";
import { CommitDelayTracker } from "../../../../../src/core/zab/learner/learner.ts";

describe("CommitDelayTracker", () => {
  it("measures how long the oldest proposal has been waiting", () => {
    const delayTracker = new CommitDelayTracker();
    delayTracker.sample(null, 0);
    expect(delayTracker.getDelayMs(null, 100)).to.equal(0);
    delayTracker.sample(7n, 100);
    delayTracker.sample(7n, 200);
    expect(delayTracker.getDelayMs(7n, 350)).to.equal(250);
    // The delay resets when a different proposal becomes the oldest.
    expect(delayTracker.getDelayMs(8n, 350)).to.equal(0);
  });
});
