import { expect } from "chai";
import {
  ConnectionThrottle,
  getConnectCost,
  type ConnectionThrottleOptions,
} from "../../../../../src/core/requests/limits/connectionLimits.ts";
import { defaultConnectionThrottleOptions } from "../../../../harness/defaultOptions.ts";

describe("ConnectionThrottle", () => {
  function createThrottle(settings: Partial<ConnectionThrottleOptions>): ConnectionThrottle {
    return new ConnectionThrottle({ ...defaultConnectionThrottleOptions, ...settings }, 0);
  }

  /**
   * Sends connection requests of weight 1 at `nowMs` until one is rejected, and returns the number admitted
   * (at most 1000).
   */
  function countAdmitted(throttle: ConnectionThrottle, nowMs: number): number {
    let count = 0;
    while (count < 1000 && throttle.checkLimit(1, nowMs, 0.999)) count++;
    return count;
  }

  it("accepts every connection if no token limit is configured", () => {
    const throttle = createThrottle({});
    expect(countAdmitted(throttle, 0)).to.equal(1000);
    expect([throttle.deficit, throttle.dropChance]).to.deep.equal([0, 0]);
  });

  it("refills fillCount tokens per fillTimeMs, up to maxTokens", () => {
    const throttle = createThrottle({ maxTokens: 10, fillTimeMs: 100, fillCount: 3 });
    expect(countAdmitted(throttle, 0)).to.equal(10);
    expect(throttle.deficit).to.equal(10);
    expect(countAdmitted(throttle, 100)).to.equal(0);
    expect(countAdmitted(throttle, 101)).to.equal(3);
    expect(countAdmitted(throttle, 201)).to.equal(0);
    // The 199 ms since the last refill are worth 5.97 tokens, which rounds down to 5.
    expect(countAdmitted(throttle, 300)).to.equal(5);
    expect(countAdmitted(throttle, 100000)).to.equal(10);
  });

  it("consumes no tokens when it rejects a connection", () => {
    const throttle = createThrottle({ maxTokens: 5, fillTimeMs: 1000 });
    expect(throttle.checkLimit(3, 0, 0)).to.equal(true);
    expect(throttle.checkLimit(3, 0, 0)).to.equal(false);
    expect(throttle.deficit).to.equal(3);
    expect(throttle.checkLimit(2, 0, 0)).to.equal(true);
  });

  it("treats a fill time of 0 as 1", () => {
    const throttle = createThrottle({ maxTokens: 2, fillTimeMs: 0, fillCount: 0 });
    expect(countAdmitted(throttle, 0)).to.equal(2);
    expect(countAdmitted(throttle, 50)).to.equal(0);
    expect(throttle.deficit).to.equal(2);
  });

  it("raises dropChance when the token bucket is empty and lowers it when full", () => {
    const settings = { maxTokens: 2, fillTimeMs: 1000, fillCount: 2, freezeTimeMs: 10 };
    const throttle = createThrottle({ ...settings, dropIncrease: 0.4, dropDecrease: 0.1 });
    expect(countAdmitted(throttle, 0)).to.equal(2);
    throttle.checkLimit(1, 10, 0.99);
    expect(throttle.dropChance).to.equal(0);
    throttle.checkLimit(1, 11, 0.99);
    throttle.checkLimit(1, 12, 0.99);
    expect(throttle.dropChance).to.equal(0.4);
    throttle.checkLimit(1, 30, 0.99);
    throttle.checkLimit(1, 50, 0.99);
    expect(throttle.dropChance).to.equal(1);
    // The bucket is full again. checkLimit() lowers the drop chance and applies the new value before taking
    // any tokens.
    expect(throttle.checkLimit(1, 2000, 0.89)).to.equal(false);
    expect(throttle.dropChance).to.equal(0.9);
    expect(throttle.deficit).to.equal(0);
    expect(throttle.checkLimit(1, 2005, 0.9)).to.equal(true);
    expect(throttle.deficit).to.equal(1);
    // One token is missing, so the bucket is neither empty nor full.
    throttle.checkLimit(1, 2030, 0.1);
    expect(throttle.dropChance).to.equal(0.9);
  });

  it("lowers the drop chance if the token deficit is within decreaseRatio", () => {
    const throttle = createThrottle({
      maxTokens: 3,
      fillTimeMs: 1000,
      fillCount: 1,
      freezeTimeMs: 10,
      dropIncrease: 0.5,
      dropDecrease: 0.5,
      decreaseRatio: 0.5,
    });
    countAdmitted(throttle, 0);
    throttle.checkLimit(1, 11, 0.99);
    expect(throttle.dropChance).to.equal(0.5);
    // After one token is refilled, the deficit is 2, which is within the threshold of round(3 * 0.5) = 2.
    expect(throttle.checkLimit(1, 1500, 0)).to.equal(true);
    expect(throttle.dropChance).to.equal(0);
  });
});

describe("getConnectCost", () => {
  it("returns the weight for each type of connection request", () => {
    expect(getConnectCost(null, true, true)).to.equal(1);
    const weights = { global: 3, local: 1, renew: 2 };
    expect(getConnectCost(weights, true, true)).to.equal(2);
    expect(getConnectCost(weights, false, true)).to.equal(1);
    expect(getConnectCost(weights, false, false)).to.equal(3);
  });
});
