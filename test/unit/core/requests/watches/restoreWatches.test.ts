import { expect } from "chai";
import { ErrorCode } from "../../../../../protocol/errorCodes.ts";
import {
  advanceSetWatches,
  restoreWatches,
  type SetWatchesLists,
} from "../../../../../src/core/requests/pipeline/watchRequests.ts";
import { WatcherMode, WatchTables } from "../../../../../src/core/requests/watches/watchManager.ts";
import { FakeWatcher } from "./fakeWatcher.ts";

const { STANDARD, PERSISTENT, PERSISTENT_RECURSIVE } = WatcherMode;
const emptyLists = { dataWatches: [], existWatches: [], childWatches: [] };

describe("setWatches", () => {
  // /old has mzxid 5 and pzxid 6, and /new has mzxid 20 and pzxid 21. "" is an alias for the root.
  const mzxids: Record<string, bigint> = { "/old": 5n, "/new": 20n, "": 0n, "/": 0n };
  const pzxids: Record<string, bigint> = { "/old": 6n, "/new": 21n, "": 30n, "/": 30n };
  const zxidLookup = {
    getMzxid: (path: string): bigint | null => mzxids[path] ?? null,
    getPzxid: (path: string): bigint | null => pzxids[path] ?? null,
  };

  function runSetWatches(lists: Partial<SetWatchesLists>) {
    const tables = new WatchTables<FakeWatcher>();
    const watcher = new FakeWatcher("a");
    const events: string[] = [];
    const deps = {
      ...zxidLookup,
      sendEvent: (type: number, path: string): void => void events.push(`${type} ${path}`),
    };
    const steps = restoreWatches(tables, watcher, { relativeZxid: 10n, ...emptyLists, ...lists }, deps);
    const code = advanceSetWatches(steps, Infinity);
    return { tables, watcher, events, code };
  }

  it("sends missed events for data watches", () => {
    const { tables, watcher, events, code } = runSetWatches({ dataWatches: ["/gone", "/new", "/old", ""] });
    expect(code).to.equal(ErrorCode.OK);
    expect(events).to.deep.equal(["2 /gone", "3 /new"]);
    expect(tables.data.contains("/old", watcher, STANDARD)).to.equal(true);
    expect(tables.data.contains("", watcher, STANDARD)).to.equal(true);
    expect(tables.watchCount).to.equal(2);
  });

  it("sends NodeCreated for every exists watch on an existing node", () => {
    const { tables, watcher, events } = runSetWatches({ existWatches: ["/gone", "/new", "/old", ""] });
    expect(events).to.deep.equal(["1 /new", "1 /old", "1 "]);
    expect(tables.data.contains("/gone", watcher, STANDARD)).to.equal(true);
    expect(tables.watchCount).to.equal(1);
  });

  it("sends missed events for child watches based on pzxid", () => {
    const { tables, watcher, events } = runSetWatches({ childWatches: ["/gone", "/new", "/old", ""] });
    expect(events).to.deep.equal(["2 /gone", "4 /new", "4 "]);
    expect(tables.child.contains("/old", watcher, STANDARD)).to.equal(true);
    expect(tables.watchCount).to.equal(1);
  });

  it("sends no events if the node has not changed since relativeZxid", () => {
    expect(runSetWatches({ relativeZxid: 20n, dataWatches: ["/new"] }).events).to.deep.equal([]);
    expect(runSetWatches({ relativeZxid: 19n, dataWatches: ["/new"] }).events).to.deep.equal(["3 /new"]);
    expect(
      runSetWatches({ relativeZxid: 1n << 62n, dataWatches: ["/new"], childWatches: ["/new"] }).events,
    ).to.deep.equal([]);
  });

  it("restores persistent and recursive watches without sending events", () => {
    const { tables, watcher, events } = runSetWatches({
      persistentWatches: ["/new", null],
      persistentRecursiveWatches: ["/gone"],
    });
    expect(events).to.deep.equal([]);
    expect(tables.data.contains("/new", watcher, PERSISTENT)).to.equal(true);
    expect(tables.child.contains("/new", watcher, PERSISTENT)).to.equal(true);
    expect(tables.data.contains(null, watcher, PERSISTENT)).to.equal(true);
    expect(tables.data.contains("/gone", watcher, PERSISTENT_RECURSIVE)).to.equal(true);
    expect(tables.child.contains("/gone", watcher, null)).to.equal(false);
  });

  it("processes data, exists and child watches in that order", () => {
    const lists = { dataWatches: ["/new"], existWatches: ["/new"], childWatches: ["/new"] };
    expect(runSetWatches(lists).events).to.deep.equal(["3 /new", "1 /new", "4 /new"]);
  });

  it("returns MARSHALLINGERROR for a null list but keeps the watches already restored", () => {
    const allLists: SetWatchesLists = {
      relativeZxid: 10n,
      dataWatches: ["/new"],
      existWatches: ["/new"],
      childWatches: ["/new"],
      persistentWatches: ["/x"],
      persistentRecursiveWatches: ["/x"],
    };
    const cases: [keyof SetWatchesLists, events: number, watches: number][] = [
      ["dataWatches", 0, 0],
      ["existWatches", 1, 0],
      ["childWatches", 2, 0],
      ["persistentWatches", 3, 0],
      ["persistentRecursiveWatches", 3, 2],
    ];
    for (const [listName, eventCount, watchCount] of cases) {
      const { tables, events, code } = runSetWatches({ ...allLists, [listName]: null });
      expect(code, listName).to.equal(ErrorCode.MARSHALLINGERROR);
      expect(events.length, listName).to.equal(eventCount);
      expect(tables.watchCount, listName).to.equal(watchCount);
    }
  });

  it("returns MARSHALLINGERROR for a null path in a data, exists or child watch list", () => {
    for (const listName of ["dataWatches", "existWatches", "childWatches"]) {
      const { code, events } = runSetWatches({ [listName]: ["/gone", null, "/new"] });
      expect(code, listName).to.equal(ErrorCode.MARSHALLINGERROR);
      expect(events.length, listName).to.be.lessThan(2);
    }
  });
});
