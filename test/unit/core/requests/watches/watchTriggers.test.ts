import { expect } from "chai";
import { AddWatchMode } from "../../../../../protocol/flags.ts";
import {
  WatcherMode,
  WatchTables,
  WatchTriggers,
} from "../../../../../src/core/requests/watches/watchManager.ts";
import { FakeWatcher, RecordingWatchListener } from "./fakeWatcher.ts";

const { STANDARD } = WatcherMode;

describe("WatchTriggers", () => {
  let tables: WatchTables<FakeWatcher>;
  let listener: RecordingWatchListener;
  let watcherA: FakeWatcher;
  let watcherB: FakeWatcher;

  beforeEach(() => {
    tables = new WatchTables();
    listener = new RecordingWatchListener();
    watcherA = new FakeWatcher("a");
    watcherB = new FakeWatcher("b");
  });

  it("fires the node's data watches before the parent's child watches on create", () => {
    tables.child.add("/p", watcherA, STANDARD);
    tables.data.add("/p/n", watcherB, STANDARD);
    tables.data.add("/p/n", watcherA, STANDARD);
    new WatchTriggers(tables, listener).onCreate("/p/n", "own", "parent");
    expect(listener.events).to.deep.equal(["b 1 /p/n own", "a 1 /p/n own", "a 4 /p parent"]);
    expect(listener.counts).to.deep.equal(["1 x2", "4 x1"]);
    expect(tables.watchCount).to.equal(0);
  });

  it("sends one NodeDeleted event to a connection with both data and child watches", () => {
    tables.data.add("/p/n", watcherA, STANDARD);
    tables.child.add("/p/n", watcherA, STANDARD);
    tables.child.add("/p/n", watcherB, STANDARD);
    tables.child.add("/p", watcherA, STANDARD);
    new WatchTriggers(tables, listener).onDelete("/p/n", "own", "parent");
    expect(listener.events).to.deep.equal(["a 2 /p/n own", "b 2 /p/n own", "a 4 /p parent"]);
    expect(listener.counts).to.deep.equal(["2 x1", "2 x2", "4 x1"]);
    expect(tables.watchCount).to.equal(0);
  });

  it("sends one NodeDeleted event to a connection with both recursive and child watches", () => {
    tables.addWatch("/p", watcherA, AddWatchMode.PERSISTENT_RECURSIVE);
    tables.child.add("/p/n", watcherA, STANDARD);
    new WatchTriggers(tables, listener).onDelete("/p/n", "own", "parent");
    expect(listener.events).to.deep.equal(["a 2 /p/n own"]);
  });

  it("sends NodeChildrenChanged to persistent watches but not to recursive watches", () => {
    tables.addWatch("/p", watcherA, AddWatchMode.PERSISTENT_RECURSIVE);
    tables.addWatch("/p", watcherB, AddWatchMode.PERSISTENT);
    new WatchTriggers(tables, listener).onCreate("/p/n", "own", "parent");
    expect(listener.take()).to.deep.equal(["a 1 /p/n own", "b 4 /p parent"]);
    new WatchTriggers(tables, listener).onCreate("/p/n/m", "own", "parent");
    expect(listener.take()).to.deep.equal(["a 1 /p/n/m own"]);
    new WatchTriggers(tables, listener).onDelete("/p", "own", "parent");
    expect(listener.take()).to.deep.equal(["a 2 /p own", "b 2 /p own"]);
    new WatchTriggers(tables, listener).onCreate("/p", "own", "parent");
    expect(listener.take()).to.deep.equal(["a 1 /p own", "b 1 /p own"]);
  });

  it("fires child watches on /, not on the empty path, for a top-level node", () => {
    tables.child.add("/", watcherA, STANDARD);
    tables.child.add("", watcherB, STANDARD);
    new WatchTriggers(tables, listener).onCreate("/n", "own", "parent");
    expect(listener.events).to.deep.equal(["a 4 / parent"]);
  });

  it("fires only data watches on setData", () => {
    tables.data.add("/n", watcherA, STANDARD);
    tables.child.add("/n", watcherB, STANDARD);
    new WatchTriggers(tables, listener).onDataChange("/n", "own");
    new WatchTriggers(tables, listener).onDataChange("/n", "own");
    expect(listener.events).to.deep.equal(["a 3 /n own"]);
    expect(listener.counts).to.deep.equal(["3 x1"]);
  });
});
