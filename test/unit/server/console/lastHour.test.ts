import { expect } from "chai";
import type { FiguresEvent } from "../../../../src/core/stats/feedForm.ts";
import { spanOf } from "../../../../src/core/stats/joinFigures.ts";
import { LastHour } from "../../../../src/server/console/lastHour.ts";
import type { WatchedTxn } from "../../../../src/server/console/txnWatch.ts";

function figuresAt(second: number, max = 1): FiguresEvent {
  const rates = { requestsPerSecond: 10, readsPerSecond: 0, writesPerSecond: 10 };
  const held = {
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
    latencyMs: { p50: 1, p99: 1, max },
    fsyncMs: null,
    ...rates,
    ...held,
  };
}

function txnAt(startMs: number, path: string, parts = 1): WatchedTxn {
  const part = { type: "create", path, acls: [] } as const;
  const common = { type: "multi", session: 1n, via: null, isCommitted: true, isTold: false } as const;
  return {
    zxid: BigInt(startMs),
    at: startMs,
    startMs,
    bytes: 1,
    steps: [],
    parts: Array(parts).fill(part),
    ...common,
  };
}

describe("a server's last hour of history", () => {
  it("keeps 1 s samples for ten minutes, then 10 s samples with stalls and gaps for up to an hour", () => {
    const hour = new LastHour();
    for (let second = 1; second <= 7200; second++)
      if (second <= 5003 || second > 5033)
        hour.addFigures(figuresAt(second, second === 4444 ? 900 : 1), second * 1000);
    const kept = hour.figures(7_200_000);
    expect(kept.slice(-600).every(({ forMs }) => forMs === undefined)).to.equal(true);
    expect(kept.length).to.be.within(890, 910);
    expect(kept.reduce((sum, each) => sum + spanOf(each), 0)).to.be.within(3_570_000, 3_580_000);
    expect(kept.filter(({ latencyMs }) => latencyMs?.max === 900).map(({ at }) => at)).to.deep.equal([
      4_450_000,
    ]);
    expect(kept.filter((each) => each.at > 5_003_000 && each.at - spanOf(each) < 5_033_000)).to.deep.equal(
      [],
    );
    expect(new Set(kept.map(({ writesPerSecond }) => writesPerSecond))).to.deep.equal(new Set([10]));
  });

  it("keeps the newest transactions and a sample that goes back an hour", () => {
    const hour = new LastHour();
    for (let ms = 50; ms <= 3_600_000; ms += 50) hour.addTxn(txnAt(ms, "/app/locks/lock-0000000001"));
    const times = hour.txns.map(({ at }) => at);
    expect(times.slice(0, 2)).to.deep.equal([50, 5050]);
    expect(times.at(-1000)).to.equal(3_600_000 - 999 * 50);
    expect(times.length).to.be.below(3500);
  });

  it("keeps fewer transactions if their paths are long", () => {
    const hour = new LastHour();
    for (let ms = 1000; ms <= 3_600_000; ms += 1000) hour.addTxn(txnAt(ms, "/".padEnd(1000, "x"), 10));
    expect(hour.txns.length * 10 * 1000 * 2).to.be.within(2e6, 3 * 1024 * 1024);
  });
});
