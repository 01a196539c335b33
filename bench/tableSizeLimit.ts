// Checks that a watch table holds 8.5 million entries under churn, at which a native Map throws. Takes a few
// minutes.
//
//   npx tsx bench/tableSizeLimit.ts
import { WatcherMode, WatchManager } from "../src/core/requests/watches/watchManager.ts";
import { printTotals, report } from "../test/harness/results.ts";

const count = 8_500_000;
const [watches, watcher] = [new WatchManager(), { stale: false, lastTriggerId: 0 }];
for (let i = 0; i < 2 * count; i++) {
  watches.add(`/${i}`, watcher, WatcherMode.STANDARD);
  if (i >= count) watches.remove(`/${i - count}`, watcher, null);
}
const isWatched = (index: number): boolean => watches.contains(`/${index}`, watcher, null);
report(watches.pathCount === count && watches.getWatchCount(watcher) === count, `${count} watches remain`);
report(!isWatched(count - 1) && isWatched(count) && isWatched(2 * count - 1), "only the newest ones remain");
process.exit(printTotals());
