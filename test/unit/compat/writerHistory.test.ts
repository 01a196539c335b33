import { expect } from "chai";
import { WriterHistory } from "../../../compat/faults/failover/writerHistory.ts";

/** Returns the history of a writer with batches of two, whose writes returned the given names or failed. */
function createHistory(results: readonly (string | null)[], library = "kazoo"): WriterHistory {
  const history = new WriterHistory(library, "/w", 2);
  for (const [number, name] of results.entries())
    history.record(name === null ? "failed" : "ok", [String(number), `/w/writes/${name}`], 0);
  return history;
}

describe("the history of a writer in the failover check", () => {
  it("accepts writes that took effect once and in order", () => {
    expect(createHistory(["0-09", "1-10"]).findViolations(["1-10", "0-09"])).to.deep.equal([]);
  });

  it("accepts a failed write whether or not it took effect", () => {
    expect(createHistory([null, null]).findViolations(["0-00"])).to.deep.equal([]);
  });

  it("reports a lost write", () => {
    expect(createHistory(["0-00"]).findViolations([])).to.deep.equal([
      "/w: write 0 returned 0-00, but created nothing",
    ]);
  });

  it("reports a repeated write", () => {
    expect(createHistory(["0-01"]).findViolations(["0-00", "0-01"])).to.deep.equal([
      "/w: write 0 took effect twice",
    ]);
  });

  it("reports reordered writes", () => {
    expect(createHistory(["0-01", "1-00"]).findViolations(["0-01", "1-00"])).to.deep.equal([
      "/w: write 0 took effect after write 1",
    ]);
  });

  it("allows goroutines to reorder writes only within a batch", () => {
    const names = ["0-01", "1-00", "2-02"];
    expect(createHistory(names, "go").findViolations(names)).to.deep.equal([]);
    const lateNames = ["0-00", "1-02", "2-01"];
    expect(createHistory(lateNames, "go").findViolations(lateNames)).to.have.length(1);
  });

  it("measures the longest gap that ends after the fault", () => {
    const history = new WriterHistory("kazoo", "/w", 1);
    for (const timeMs of [0, 900, 1000, 1300, 1310]) history.record("ok", ["0", "0-00"], timeMs);
    expect(history.getLongestGapMs(1100)).to.equal(300);
  });
});
