import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  LatencyHistogram,
  ticksBetween,
  ticksOf,
  ticksPerMs,
} from "../../../../src/core/stats/latencyHistogram.ts";
import { ServerMetrics } from "../../../../src/core/stats/serverMetrics.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";
import { leaderRole } from "../../../support/leaderRole.ts";

describe("LatencyHistogram", () => {
  it("counts each latency in the lowest bucket that covers it, from 50 µs to 10 s", () => {
    const bounds = new LatencyHistogram().buckets.map(([bound]) => bound);
    expect([bounds[0], bounds.at(-2), bounds.at(-1)]).to.deep.equal([0.00005, 10, Infinity]);
    for (const [i, bound] of bounds.entries()) {
      const below = i === 0 ? 0 : Math.round(bounds[i - 1] * 1000 * ticksPerMs) + 1;
      const last = bound === Infinity ? below + 12_345_678 : Math.round(bound * 1000 * ticksPerMs);
      for (const ticks of [below, last]) {
        const histogram = new LatencyHistogram();
        histogram.add(ticks, 2);
        const counts = histogram.buckets.map(([, count]) => count);
        expect(counts, `${ticks} ticks`).to.deep.equal(bounds.map((_, at) => (at < i ? 0 : 2)));
        expect(histogram.sumSeconds).to.be.closeTo((ticks * 2) / ticksPerMs / 1000, 1e-9);
      }
    }
  });

  it("measures correctly across a wraparound of the tick counter", () => {
    const lap = 2 ** 30 / ticksPerMs;
    const at = (exactMs: number): number => ticksOf({ exactMs, monotonicMs: 0, wallMs: 0 });
    expect(ticksBetween(at(lap - 1), at(lap + 2))).to.equal(3 * ticksPerMs);
  });
});

describe("leader latencies", () => {
  it("are measured from a write to its reply and from each proposal to its acks", () => {
    const metrics = new ServerMetrics(() => 0);
    metrics.export();
    const harness = new CoreHarness({ role: leaderRole(), state: { metrics } });
    const client = harness.session();
    const { latencies } = metrics;
    const counts = (): (readonly number[])[] =>
      [latencies?.write, latencies?.quorumAck].map((each) => (each?.buckets ?? []).map(([, count]) => count));
    const [writesBefore] = counts();
    client.send(OpCode.setData, { path: "/", data: null, version: -1 });
    harness.pump();
    harness.clock.monotonicMs += 30;
    harness.settle();
    const [writes, acks] = counts();
    expect(writes).to.deep.equal(acks);
    // 30 ms falls between the 25 ms and 50 ms bucket bounds.
    expect(writes.map((count, i) => count - writesBefore[i])).to.deep.equal(
      writes.map((_, i) => (i < 9 ? 0 : 1)),
    );
  });
});
