import { expect } from "chai";
import { AckLatency } from "../../../../src/core/server/telemetry/ackLatency.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";

describe("AckLatency", () => {
  it("measures elapsed time correctly when the wall clock jumps", () => {
    const { metrics } = new CoreHarness().server;
    const clock = { monotonicMs: 1000, wallMs: 1_700_000_000_000 };
    const latency = new AckLatency(metrics, clock, 1, 0n);
    for (const correctionMs of [-3_600_000, 3_600_000]) {
      latency.proposed(1n);
      clock.monotonicMs += 7;
      clock.wallMs += 7 + correctionMs;
      latency.acked(2n, 1n);
      latency.committed(1n);
    }
    const values = new Map<string, number>();
    const put = (name: string, value: number | bigint): void => void values.set(name, Number(value));
    metrics.dump({ integer: put, double: put, text: () => undefined });
    const shown = [...values].filter(([name]) => /^(sum|cnt)_.*ack_latency/.test(name) && name.includes("2"));
    expect(shown.map(([, value]) => value)).to.have.members([14, 2]);
  });
});
