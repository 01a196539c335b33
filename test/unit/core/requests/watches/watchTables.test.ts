import { expect } from "chai";
import { ErrorCode } from "../../../../../protocol/errorCodes.ts";
import { AddWatchMode, WatcherType } from "../../../../../protocol/flags.ts";
import {
  maxRemovalBatch,
  WatcherMode,
  WatchTables,
  WatchTriggers,
  type WatchPath,
} from "../../../../../src/core/requests/watches/watchManager.ts";
import { FakeWatcher, RecordingWatchListener } from "./fakeWatcher.ts";

const { CHILDREN, DATA, ANY, PERSISTENT, PERSISTENT_RECURSIVE } = WatcherType;

describe("WatchTables", () => {
  const kinds = ["data", "child", "persistent", "recursive"] as const;
  type WatchKind = (typeof kinds)[number];

  function createTables(kind: WatchKind, path: WatchPath, watcher: FakeWatcher): WatchTables<FakeWatcher> {
    const tables = new WatchTables<FakeWatcher>();
    if (kind === "data") tables.data.add(path, watcher, WatcherMode.STANDARD);
    if (kind === "child") tables.child.add(path, watcher, WatcherMode.STANDARD);
    if (kind === "persistent") tables.addWatch(path, watcher, AddWatchMode.PERSISTENT);
    if (kind === "recursive") tables.addWatch(path, watcher, AddWatchMode.PERSISTENT_RECURSIVE);
    return tables;
  }

  const cases: [type: number, kinds: readonly WatchKind[]][] = [
    [CHILDREN, ["child"]],
    [DATA, ["data"]],
    [ANY, kinds],
    [PERSISTENT, ["persistent"]],
    [PERSISTENT_RECURSIVE, ["recursive"]],
  ];
  for (const [type, matchingKinds] of cases) {
    it(`finds and removes only ${matchingKinds.join(", ")} watches for watcher type ${type}`, () => {
      for (const kind of kinds) {
        for (const path of ["/n", "", null, "junk"]) {
          const watcher = new FakeWatcher("a");
          const tables = createTables(kind, path, watcher);
          const initialCount = tables.watchCount;
          const expected = matchingKinds.includes(kind) ? ErrorCode.OK : ErrorCode.NOWATCHER;
          expect(tables.checkWatches(path, type, watcher), kind).to.equal(expected);
          expect(tables.checkWatches(path, type, new FakeWatcher("b"))).to.equal(ErrorCode.NOWATCHER);
          expect(tables.removeWatches("/other", type, watcher)).to.equal(ErrorCode.NOWATCHER);
          expect(tables.removeWatches(path, type, watcher), kind).to.equal(expected);
          expect(tables.watchCount).to.equal(expected === ErrorCode.OK ? 0 : initialCount);
          expect(tables.checkWatches(path, type, watcher)).to.equal(ErrorCode.NOWATCHER);
        }
      }
    });
  }

  it("removes data and child watches of every mode for watcher type ANY", () => {
    const watcher = new FakeWatcher("a");
    const tables = createTables("persistent", "/n", watcher);
    tables.addWatch("/n", watcher, AddWatchMode.PERSISTENT_RECURSIVE);
    tables.child.add("/n", watcher, WatcherMode.STANDARD);
    expect(tables.watchCount).to.equal(2);
    expect(tables.removeWatches("/n", ANY, watcher)).to.equal(ErrorCode.OK);
    expect([tables.watchCount, tables.data.watcherCount, tables.child.watcherCount]).to.deep.equal([0, 0, 0]);
  });

  it("returns MARSHALLINGERROR for unknown types and modes", () => {
    const watcher = new FakeWatcher("a");
    const tables = createTables("data", "/n", watcher);
    for (const type of [0, 6, -1]) {
      expect(tables.checkWatches("/n", type, watcher)).to.equal(ErrorCode.MARSHALLINGERROR);
      expect(tables.removeWatches("/n", type, watcher)).to.equal(ErrorCode.MARSHALLINGERROR);
    }
    for (const mode of [-1, 2]) {
      expect(tables.addWatch("/m", watcher, mode)).to.equal(ErrorCode.MARSHALLINGERROR);
    }
    expect(tables.watchCount).to.equal(1);
  });

  it("removes a closed connection's data and child watches", () => {
    const watcher = new FakeWatcher("a");
    const tables = createTables("persistent", "/n", watcher);
    tables.removeWatcher(watcher);
    expect(tables.watchCount).to.equal(0);
  });

  it("sends no events to a closed connection while removing its watches in batches", () => {
    const tables = new WatchTables<FakeWatcher>();
    const [closedWatcher, otherWatcher] = [new FakeWatcher("gone"), new FakeWatcher("other")];
    const count = 3 * maxRemovalBatch;
    for (let i = 0; i < count; i++) tables.data.add(`/${i}`, closedWatcher, WatcherMode.STANDARD);
    tables.data.add("/", closedWatcher, WatcherMode.PERSISTENT_RECURSIVE);
    tables.data.add(`/${count - 1}`, otherWatcher, WatcherMode.STANDARD);
    closedWatcher.stale = true;
    tables.removeWatcher(closedWatcher);
    expect(tables.data.pathCount).to.equal(count + 1 - maxRemovalBatch);
    expect([tables.watchCount, tables.hasPendingRemovals]).to.deep.equal([1, true]);
    // Trigger three paths: one that `otherWatcher` already watched, one that `otherWatcher` starts watching
    // now, and one that only `closedWatcher` watches.
    tables.data.add(`/${count - 2}`, otherWatcher, WatcherMode.STANDARD);
    const listener = new RecordingWatchListener();
    for (const i of [1, 2, 3]) new WatchTriggers(tables, listener).onDataChange(`/${count - i}`, "");
    expect(listener.take()).to.deep.equal([`other 3 /${count - 1} `, `other 3 /${count - 2} `]);
    tables.data.add(`/${count - 3}`, otherWatcher, WatcherMode.STANDARD);
    for (let batchCount = 0; tables.hasPendingRemovals; batchCount++) {
      expect(batchCount).to.be.below(4);
      tables.removeBatch();
    }
    expect([tables.watchCount, tables.data.pathCount]).to.deep.equal([1, 1]);
    expect(tables.data.contains(`/${count - 3}`, otherWatcher, WatcherMode.STANDARD)).to.equal(true);
  });
});
