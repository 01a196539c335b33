import { expect } from "chai";
import { CallDelay } from "../../../../src/server/disk/syncTimes.ts";

describe("CallDelay", () => {
  let nowMs = 0;
  let delay: CallDelay;

  beforeEach(() => {
    nowMs = 0;
    delay = new CallDelay(() => nowMs);
  });

  const measure = (delayMs: number, elapsedMs = 5): Promise<void> =>
    delay.measure(elapsedMs, async () => void (nowMs += delayMs));

  it("subtracts the latency of a call without disk I/O from a measured time", async () => {
    expect(delay.without(9)).to.equal(9);
    await measure(4);
    expect(delay.without(9)).to.equal(5);
    expect(delay.without(0.5), "a call that has hardly waited").to.equal(0.5);
  });

  it("carries the remainder of a long delay over to later measurements, so that the sum is right", async () => {
    await measure(12);
    expect(delay.without(10)).to.equal(0);
    nowMs += 100;
    await measure(1);
    expect([delay.without(8), delay.without(8)]).to.deep.equal([5, 7]);
  });

  it("measures only periodically, and never after fast calls", async () => {
    await measure(4);
    await measure(2);
    expect(delay.without(9), "too early").to.equal(5);
    nowMs += 100;
    await measure(2, 0.2);
    expect(delay.without(9), "after a quick call").to.equal(5);
    await measure(2);
    expect(delay.without(9)).to.equal(7);
  });

  it("keeps the last delay if a call fails, and measures again later", async () => {
    await measure(4);
    nowMs += 100;
    await delay.measure(5, () => Promise.reject(new Error("closed")));
    expect(delay.without(9)).to.equal(5);
    nowMs += 100;
    await measure(1);
    expect(delay.without(9)).to.equal(8);
  });
});
