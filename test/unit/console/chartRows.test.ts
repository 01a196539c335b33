import { expect } from "chai";
import { chartRows, lonePlaces } from "../../../src/console/charts/chartRows.ts";
import type { Figure } from "../../../src/console/happenings.ts";

const at = 1_700_000_000_000;

function figure(heardMs: number, when = at + heardMs): Figure {
  return {
    kind: "figures",
    at: when,
    heardMs,
    requestsPerSecond: 1,
    readsPerSecond: 1,
    writesPerSecond: 0,
    latencyMs: null,
    fsyncMs: null,
    sessions: 1,
    connections: 1,
    watches: 0,
    znodes: 5,
    dataBytes: 27,
    outstanding: 0,
    memoryBytes: 1,
  };
}

describe("chart rows", () => {
  const axis = { start: at, stepMs: 1000, slots: 7 };
  const heardIn = (figures: readonly Figure[]): (number | undefined)[] =>
    chartRows(figures, axis, at).map((row) => row?.heardMs);

  it("leave a gap where no data was received", () => {
    const figures = [0, 1000, 5000, 6000].map((heardMs) => figure(heardMs));
    expect(heardIn(figures)).to.deep.equal([0, 1000, undefined, undefined, undefined, 5000, 6000]);
  });

  it("keep their order when the server's clock is set back", () => {
    const figures = [figure(0), figure(1000), figure(2000, at - 3_600_000)];
    expect(heardIn(figures).slice(0, 3)).to.deep.equal([0, 1000, 2000]);
  });

  it("leave no gap for a late sample or an idle period", () => {
    const figures = [figure(990), figure(2010), { ...figure(6000), forMs: 3990 }];
    expect(heardIn(figures).slice(1)).to.deep.equal([990, 2010, 2010, 6000, 6000, 6000]);
  });

  it("use the mean rate and the maximum latency for a longer slot", () => {
    const slow = { ...figure(2000), readsPerSecond: 5, latencyMs: { p50: 1, p99: 2, max: 900 } };
    const [row] = chartRows(
      [figure(1000), slow, figure(3000), figure(4000)],
      { start: at + 10_000, stepMs: 10_000, slots: 1 },
      at,
    );
    expect([row?.readsPerSecond, row?.latencyMs?.max]).to.deep.equal([2, 900]);
  });

  it("show isolated values as points", () => {
    expect(lonePlaces([1, null, 2, 3, undefined, 0])).to.deep.equal([0, 5]);
  });
});
