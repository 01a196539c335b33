import { expect } from "chai";
import fc from "fast-check";
import { AvgMinMaxCounter } from "../../../../src/core/stats/avgMinMaxCounter.ts";
import { recentKeysMax } from "../../../../src/core/stats/metricSet.ts";
import { RecentValues } from "../../../../src/core/stats/recentQuantiles.ts";
import { ServerMetrics } from "../../../../src/core/stats/serverMetrics.ts";

describe("RecentValues", () => {
  it("estimates quantiles to within 1/32 of the exact value for any input", () => {
    fc.assert(
      fc.property(
        fc.array(fc.nat(2 ** 31 - 1), { minLength: 1 }),
        fc.double({ min: 0.01, max: 1, noNaN: true }),
        (list, q) => {
          const recent = new RecentValues();
          for (const value of list) recent.add(value, 1);
          const exact = list.toSorted((a, b) => a - b)[Math.max(0, Math.ceil(q * list.length) - 1)];
          const [found] = recent.quantiles([q]);
          expect(Math.abs(found - exact)).to.be.at.most(exact < 128 ? 0 : exact / 32);
        },
      ),
    );
  });

  it("drops a value after five calls to age and returns NaN once empty", () => {
    const recent = new RecentValues();
    expect(String(recent.quantiles([0.5]))).to.equal("NaN");
    recent.add(1000, 3);
    for (let i = 0; i < 4; i++) recent.age();
    recent.add(5, 1);
    expect(recent.quantiles([0.25, 1])[0]).to.equal(5);
    expect(recent.quantiles([1])[0]).to.be.closeTo(1000, 32);
    recent.age();
    expect(recent.quantiles([0.25, 1])).to.deep.equal([5, 5]);
    for (let i = 0; i < 5; i++) recent.age();
    expect(String(recent.quantiles([0.5]))).to.equal("NaN");
  });

  it("clamps out-of-range values to the nearest bound", () => {
    const recent = new RecentValues();
    recent.add(-5, 1);
    recent.add(1e12, 1);
    const [low, high] = recent.quantiles([0.5, 1]);
    expect(low).to.equal(0);
    expect(high).to.be.greaterThan(2e9);
  });

  it("receives every value added to a counter, including ranges and repeats", () => {
    const counter = new AvgMinMaxCounter("x");
    counter.keepRecent();
    counter.addRange(1, 6);
    counter.addMany(7, 5);
    expect(counter.recent?.quantiles([0.1, 0.5, 0.6])).to.deep.equal([1, 5, 7]);
  });
});

describe("exported metrics", () => {
  it("keep their values when srst resets the other metrics, and age together", () => {
    const metrics = new ServerMetrics(() => 0);
    metrics.export();
    metrics.counters.watchBytes.add(3);
    metrics.percentiles.readlatency.add(3);
    metrics.sets.readPerNamespace.add("a", 3);
    metrics.reset();
    expect(metrics.counters.watchBytes.value).to.equal(3);
    for (let i = 0; i < 6; i++) metrics.age();
    const { readlatency } = metrics.percentiles;
    for (const { recent } of [
      readlatency.summary,
      metrics.sets.readPerNamespace.of("a") ?? readlatency.summary,
    ])
      expect(String(recent?.quantiles([0.5]))).to.equal("NaN");
  });

  it("track quantiles for only the first namespaces to limit memory use", () => {
    const metrics = new ServerMetrics(() => 0);
    metrics.export();
    const { sets } = metrics;
    for (let i = 0; i <= recentKeysMax; i++) sets.readPerNamespace.add(`n${i}`, 3);
    const kept = Array.from(sets.readPerNamespace.entries()).filter(([, { recent }]) => recent !== null);
    expect(kept).to.have.length(recentKeysMax);
  });
});
