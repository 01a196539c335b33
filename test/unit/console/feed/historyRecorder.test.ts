import { expect } from "chai";
import { FeedHistory } from "../../../../src/console/feed/historyRecorder.ts";
import type { TracedTxn } from "../../../../src/console/feed/txnTracer.ts";
import { getSampleDurationMs, type MetricsEvent } from "../../../../src/console/messages/feed.ts";

function createSample(second: number, maxLatencyMs = 1): MetricsEvent {
  const rates = { requestsPerSecond: 10, readsPerSecond: 0, writesPerSecond: 10 };
  const gauges = {
    sessions: 1,
    connections: 1,
    watches: 0,
    znodes: 5,
    dataBytes: 9,
    outstanding: 0,
    memoryBytes: 1,
  };
  return {
    kind: "figures",
    at: second * 1000,
    latencyMs: { p50: 1, p99: 1, max: maxLatencyMs },
    fsyncMs: null,
    ...rates,
    ...gauges,
  };
}

function createTxn(startMs: number, path: string, opCount = 1): TracedTxn {
  const op = { type: "create", path, acls: [] } as const;
  const commonFields = {
    type: "multi",
    session: 1n,
    via: null,
    cause: null,
    isCommitted: true,
    isReported: false,
  } as const;
  return {
    zxid: BigInt(startMs),
    at: startMs,
    startMs,
    bytes: 1,
    steps: [],
    parts: Array(opCount).fill(op),
    ...commonFields,
  };
}

describe("FeedHistory", () => {
  it("downsamples metrics older than ten minutes while preserving latency spikes and gaps", () => {
    const history = new FeedHistory();
    for (let second = 1; second <= 7200; second++)
      if (second <= 5003 || second > 5033)
        history.addSample(createSample(second, second === 4444 ? 900 : 1), second * 1000);
    const samples = history.getSamples(7_200_000);
    expect(samples.slice(-600).every(({ forMs }) => forMs === undefined)).to.equal(true);
    expect(samples.length).to.be.within(890, 910);
    expect(samples.reduce((sum, sample) => sum + getSampleDurationMs(sample), 0)).to.be.within(
      3_570_000,
      3_580_000,
    );
    expect(samples.filter(({ latencyMs }) => latencyMs?.max === 900).map(({ at }) => at)).to.deep.equal([
      4_450_000,
    ]);
    expect(
      samples.filter(
        (sample) => sample.at > 5_003_000 && sample.at - getSampleDurationMs(sample) < 5_033_000,
      ),
    ).to.deep.equal([]);
    expect(new Set(samples.map(({ writesPerSecond }) => writesPerSecond))).to.deep.equal(new Set([10]));
  });

  it("keeps all recent transactions and samples older transactions", () => {
    const history = new FeedHistory();
    for (let ms = 50; ms <= 3_600_000; ms += 50) history.addTxn(createTxn(ms, "/app/locks/lock-0000000001"));
    const timestamps = history.txns.map(({ at }) => at);
    expect(timestamps.slice(0, 2)).to.deep.equal([50, 5050]);
    expect(timestamps.at(-1000)).to.equal(3_600_000 - 999 * 50);
    expect(timestamps.length).to.be.below(3500);
  });

  it("keeps fewer transactions if their paths are long", () => {
    const history = new FeedHistory();
    for (let ms = 1000; ms <= 3_600_000; ms += 1000) history.addTxn(createTxn(ms, "/".padEnd(1000, "x"), 10));
    expect(history.txns.length * 10 * 1000 * 2).to.be.within(2e6, 3 * 1024 * 1024);
  });
});
