import { expect } from "chai";
import { CoreHarness } from "../../../../harness/coreHarness.ts";

describe("SessionExpiry after an event-loop stall", () => {
  function setUp() {
    const harness = new CoreHarness({ tickTimeMs: 10, minSessionTimeoutMs: 20, maxSessionTimeoutMs: 20 });
    harness.autoLog = true;
    const { clock, server } = harness;
    const { sessionId } = harness.createSession();
    const isAlive = (): boolean => server.timeouts.has(sessionId);
    const stall = (ms: number): void => {
      clock.monotonicMs += ms;
      server.expiry.onStall(clock.monotonicMs - ms, clock.monotonicMs, ms);
      harness.advance(0);
    };
    const measureDelayMs = (): number => {
      const startMs = clock.monotonicMs;
      while (isAlive()) harness.advance(Math.max(1, server.nextDueMs - clock.monotonicMs));
      return clock.monotonicMs - startMs;
    };
    return { harness, isAlive, stall, measureDelayMs };
  }

  it("defers expiry by twice the stall, in which learners recover from the same stall", () => {
    const { stall, measureDelayMs } = setUp();
    stall(450);
    expect(measureDelayMs()).to.equal(900);
  });

  it("defers expiry by at most two seconds", () => {
    const { stall, measureDelayMs } = setUp();
    stall(60_000);
    expect(measureDelayMs()).to.equal(2000);
  });

  it("keeps expiring sessions under repeated stalls", () => {
    const { harness, isAlive, stall } = setUp();
    for (let i = 0; i < 3; i++) {
      stall(400);
      harness.advance(50);
    }
    expect(isAlive()).to.equal(false);
  });
});
