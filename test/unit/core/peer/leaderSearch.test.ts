import { expect } from "chai";
import { LeaderSearch } from "../../../../src/core/peer/leaderSearch.ts";
import { LateCommits } from "../../../../src/core/zab/learner/lateCommits.ts";

describe("LeaderSearch", () => {
  it("spans multiple elections and ends only when clients are served", () => {
    const search = new LeaderSearch();
    search.begin(1000);
    search.begin(4000);
    expect(search.forMs(6000)).to.equal(5000);
    search.served();
    expect(search.forMs(7000)).to.equal(0);
    search.begin(8000);
    expect(search.forMs(8500)).to.equal(500);
  });

  it("reports voters that have been unresponsive since shortly before the search began", () => {
    const search = new LeaderSearch();
    search.heard(2n, 500);
    search.heard(3n, 950);
    search.begin(1000);
    expect(search.silent([2n, 3n, 4n], 100)).to.deep.equal([2n, 4n]);
    search.heard(4n, 1200);
    expect(search.silent([2n, 3n, 4n], 100)).to.deep.equal([2n]);
  });
});

describe("LateCommits", () => {
  it("measures how long the oldest proposal has been waiting", () => {
    const watch = new LateCommits();
    watch.look(null, 0);
    expect(watch.waitedMs(null, 100)).to.equal(0);
    watch.look(7n, 100);
    watch.look(7n, 200);
    expect(watch.waitedMs(7n, 350)).to.equal(250);
    // A newer proposal has only just started waiting.
    expect(watch.waitedMs(8n, 350)).to.equal(0);
  });
});
