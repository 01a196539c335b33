import { expect } from "chai";
import { ReadOnlyService } from "../../../../../src/core/zab/peer/readOnlyMode.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";
import { noop, stub } from "./fixtures.ts";

describe("ReadOnlyService", () => {
  function createService(
    isEnabled: boolean,
    tickTimeMs: number,
  ): { readOnly: ReadOnlyService; calls: string[] } {
    const calls: string[] = [];
    const readOnly = new ReadOnlyService(isEnabled, tickTimeMs, {
      report: () => undefined,
      clientListener: {
        startServing: (role) => {
          calls.push("serve");
          return new CoreHarness({ role }).server;
        },
        stopServing: () => void calls.push("end"),
      },
    });
    return { readOnly, calls };
  }

  it("starts serving after max(tickTime, 2 s) without a leader", () => {
    for (const [tickTimeMs, gracePeriodMs] of [
      [200, 2000],
      [3000, 3000],
    ]) {
      const { readOnly, calls } = createService(true, tickTimeMs);
      readOnly.tick(1_000_000);
      readOnly.onElectionStart(500);
      expect(readOnly.nextDueMs).to.equal(500 + gracePeriodMs);
      readOnly.tick(499 + gracePeriodMs);
      expect(calls).to.deep.equal([]);
      readOnly.tick(500 + gracePeriodMs);
      readOnly.tick(501 + gracePeriodMs);
      expect(calls).to.deep.equal(["serve"]);
      readOnly.stop();
      readOnly.stop();
      expect(calls).to.deep.equal(["serve", "end"]);
    }
  });

  it("does not start if a leader is found or read-only mode is disabled", () => {
    const { readOnly, calls } = createService(true, 2000);
    readOnly.onElectionStart(0);
    readOnly.stop();
    readOnly.tick(9000);
    readOnly.onElectionStart(10_000);
    expect(readOnly.nextDueMs).to.equal(12_000);
    const disabledFixture = createService(false, 2000);
    disabledFixture.readOnly.onElectionStart(0);
    disabledFixture.readOnly.tick(9_000_000);
    expect([calls, disabledFixture.calls, disabledFixture.readOnly.nextDueMs]).to.deep.equal([
      [],
      [],
      Number.POSITIVE_INFINITY,
    ]);
  });

  /** Returns the warnings of a service that has reached the end of its grace period three times. */
  function getWarnings(isTreeCommitted: boolean, localSessions: object | null): string[] {
    const warnings: string[] = [];
    const readOnly = new ReadOnlyService(true, 2000, {
      report: (_, message) => warnings.push(message),
      clientListener: { startServing: () => stub({ localSessions }), stopServing: noop },
    });
    readOnly.onElectionStart(0);
    for (const nowMs of [2000, 4000, 6000]) readOnly.tick(nowMs, isTreeCommitted);
    return warnings;
  }

  it("warns once if the tree may have uncommitted transactions", () => {
    expect(getWarnings(false, {})).to.have.length(1);
    expect(getWarnings(false, {})[0]).to.include("read-only mode is unavailable");
  });

  it("advises enabling local sessions only if they are disabled", () => {
    const hasAdvice = [null, {}].map((sessions) =>
      getWarnings(true, sessions)[0].includes("localSessionsEnabled"),
    );
    expect(hasAdvice).to.deep.equal([true, false]);
  });

  it("records the local sessions of a role only if read-only mode is enabled", () => {
    for (const isEnabled of [true, false]) {
      let hasListed = false;
      const getLocalBuckets = () => void (hasListed = true);
      createService(isEnabled, 2000).readOnly.onRoleEnd(stub({ localSessions: { getLocalBuckets } }));
      expect(hasListed).to.equal(isEnabled);
    }
  });
});
