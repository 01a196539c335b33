import { expect } from "chai";
import { PeerState } from "../../../../../protocol/records/election.ts";
import { ElectionMetrics } from "../../../../../src/core/zab/peer/electionMetrics.ts";
import { stub } from "./fixtures.ts";

describe("ElectionMetrics", () => {
  function setUp() {
    const samples: string[] = [];
    const record = (name: string) => ({ add: (value: number) => samples.push(`${name} ${value}`) });
    const summaries = {
      electionTime: record("election"),
      unavailableTime: record("unavailable"),
      leaderUnavailableTime: record("leader"),
    };
    const clock = { monotonicMs: 0 };
    return { metrics: new ElectionMetrics(stub({ summaries }), stub(clock)), clock, samples };
  }

  it("records the election time of a voter, but not of an observer", () => {
    const { metrics, clock, samples } = setUp();
    clock.monotonicMs = 200;
    metrics.onElectionEnd(PeerState.OBSERVING);
    metrics.onElectionEnd(PeerState.FOLLOWING);
    expect(samples).to.deep.equal(["election 200"]);
  });

  it("measures the unavailable time from the end of the last role that served clients", () => {
    const { metrics, clock, samples } = setUp();
    for (const hasServed of [true, false]) {
      clock.monotonicMs += 100;
      metrics.onRoleEnd(hasServed);
    }
    metrics.onServing(false);
    metrics.onServing(true);
    expect(samples).to.deep.equal(["unavailable 100", "unavailable 100", "leader 100"]);
  });
});
