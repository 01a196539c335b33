import { expect } from "chai";
import { AckLatencySampler } from "../../../../../src/core/requests/telemetry/proposalAndLogMetrics.ts";
import { CoreHarness } from "../../../../harness/coreHarness.ts";

describe("AckLatencySampler", () => {
  it("measures elapsed time correctly when the wall clock jumps", () => {
    const { metrics } = new CoreHarness().server;
    const clock = { monotonicMs: 1000, wallMs: 1_700_000_000_000 };
    const sampler = new AckLatencySampler(metrics, clock, 1, 0n);
    for (const correctionMs of [-3_600_000, 3_600_000]) {
      sampler.recordProposal(1n);
      clock.monotonicMs += 7;
      clock.wallMs += 7 + correctionMs;
      sampler.recordAck(2n, 1n);
      sampler.recordCommit(1n);
    }
    const values = new Map<string, number>();
    const recordValue = (name: string, value: number | bigint): void => void values.set(name, Number(value));
    metrics.dump({ writeInteger: recordValue, writeDouble: recordValue, writeString: () => undefined });
    const ackMetrics = [...values].filter(
      ([name]) => /^(sum|cnt)_.*ack_latency/.test(name) && name.includes("2"),
    );
    expect(ackMetrics.map(([, value]) => value)).to.have.members([14, 2]);
  });
});
