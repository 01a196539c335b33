import { expect } from "chai";
import { maxExpirationsPerTick } from "../../../../../src/core/requests/clients/sessionExpiry.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";
import { createLeaderRole } from "../../../../harness/leaderRole.ts";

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

describe("SessionExpiry on a leader whose learner owns the sessions", () => {
  const [timeoutMs, graceMs] = [4000, 7800];

  function setUp(sessionCount = 1) {
    const harness = new CoreHarness({ role: createLeaderRole() });
    const { clock, server } = harness;
    server.options.sessionPasswords.decideAlone([]);
    const requestedMs: number[] = [];
    const learner = { reportedMs: -Infinity, requestReport: (ms: number) => void requestedMs.push(ms) };
    server.expiry.addLearner(learner, learner);
    const sessions = Array.from({ length: sessionCount }, (_, i) =>
      server.sessions.create(BigInt(i + 1), timeoutMs, clock.monotonicMs),
    );
    for (const session of sessions) server.sessions.setOwner(session, learner);
    harness.advance(sessions[0].expiryMs - clock.monotonicMs);
    const report = (): void => {
      learner.reportedMs = clock.monotonicMs;
      server.expiry.onReport();
      harness.advance(0);
    };
    return { harness, server, learner, sessions, requestedMs, report };
  }

  it("requests a report at the deadline, and expires the session when it arrives", () => {
    const { sessions, requestedMs, report } = setUp();
    expect([sessions[0].closing, requestedMs]).to.deep.equal([false, [sessions[0].expiryMs]]);
    report();
    expect(sessions[0].closing).to.equal(true);
  });

  it("expires the session after the grace if no report arrives", () => {
    const { harness, sessions } = setUp();
    harness.advance(graceMs - 1);
    expect(sessions[0].closing).to.equal(false);
    harness.advance(1);
    expect(sessions[0].closing).to.equal(true);
  });

  it("keeps a session that a late report lists, and then needs another report", () => {
    const { harness, server, learner, sessions, report } = setUp();
    harness.advance(graceMs - 1);
    server.expiry.onActivity(learner, 1n, timeoutMs);
    report();
    harness.advance(timeoutMs + 2000);
    expect(sessions[0].closing).to.equal(false);
  });

  it("lists a session that waits for a report under its deadline", () => {
    const { server, sessions } = setUp();
    expect(server.expiry.getBuckets()).to.deep.equal([
      { expiryMs: sessions[0].expiryMs, elements: new Set(sessions) },
    ]);
  });

  it("expires the reported sessions in batches", () => {
    const { harness, sessions, report } = setUp(maxExpirationsPerTick + 1);
    report();
    expect(sessions.filter(({ closing }) => !closing)).to.have.length(1);
    harness.advance(0);
    expect(sessions.every(({ closing }) => closing)).to.equal(true);
  });
});
