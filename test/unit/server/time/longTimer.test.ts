import { expect } from "chai";
import { LongTimer, timerMsMax } from "../../../../src/server/time/longTimer.ts";

describe("LongTimer", () => {
  let delaysMs: number[] = [];
  let due: () => void = () => undefined;

  const setTimer = (run: () => void, delayMs: number): NodeJS.Timeout => {
    delaysMs.push(delayMs);
    due = run;
    return setTimeout(() => undefined, 0);
  };

  beforeEach(() => {
    delaysMs = [];
  });

  it("splits a month-long delay into intervals that Node supports and fires once", () => {
    let calls = 0;
    const monthMs = 31 * 24 * 3_600_000;
    new LongTimer(monthMs, () => calls++, setTimer);
    due();
    expect([delaysMs, calls]).to.deep.equal([[timerMsMax, monthMs - timerMsMax], 0]);
    due();
    expect([delaysMs.length, calls]).to.deep.equal([2, 1]);
  });

  it("uses a single timer for the maximum delay that Node supports", () => {
    new LongTimer(timerMsMax, () => undefined, setTimer);
    due();
    expect(delaysMs).to.deep.equal([timerMsMax]);
  });
});
