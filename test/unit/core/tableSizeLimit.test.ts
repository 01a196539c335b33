import { expect } from "chai";
import { WatcherMode, WatchManager } from "../../../src/core/requests/watches/watchManager.ts";

describe("a table that outgrows a native Map", () => {
  it("keeps 8.5 million watches while as many are replaced", function () {
    this.timeout(300_000);
    const count = 8_500_000;
    const [watches, watcher] = [new WatchManager(), { stale: false, lastTriggerId: 0 }];
    // Standard watches use their paths only as keys, and numbers take much less time and memory.
    const toPath = (index: number): string => index as unknown as string;
    for (let i = 0; i < 2 * count; i++) {
      watches.add(toPath(i), watcher, WatcherMode.STANDARD);
      if (i >= count) watches.remove(toPath(i - count), watcher, null);
    }
    expect([watches.pathCount, watches.getWatchCount(watcher)]).to.deep.equal([count, count]);
    const isWatched = (index: number): boolean => watches.contains(toPath(index), watcher, null);
    expect([count - 1, count, 2 * count - 1].map(isWatched)).to.deep.equal([false, true, true]);
  });
});
