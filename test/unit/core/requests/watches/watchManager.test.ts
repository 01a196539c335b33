import { expect } from "chai";
import fc from "fast-check";
import { EventType } from "../../../../../protocol/flags.ts";
import {
  WatcherMode,
  WatchManager,
  type WatchPath,
} from "../../../../../src/core/requests/watches/watchManager.ts";
import { collectSteps } from "../../../../harness/steps.ts";
import { FakeWatcher, RecordingWatchListener } from "./fakeWatcher.ts";

const { STANDARD, PERSISTENT, PERSISTENT_RECURSIVE } = WatcherMode;
const modes = [STANDARD, PERSISTENT, PERSISTENT_RECURSIVE];

describe("WatchManager", () => {
  let manager: WatchManager<FakeWatcher>;
  let listener: RecordingWatchListener;
  let watcherA: FakeWatcher;
  let watcherB: FakeWatcher;
  let triggerId = 0;

  beforeEach(() => {
    manager = new WatchManager();
    listener = new RecordingWatchListener();
    watcherA = new FakeWatcher("a");
    watcherB = new FakeWatcher("b");
  });

  function triggerWatches(path: string): string[] {
    manager.trigger(path, ++triggerId, EventType.NodeDataChanged, "acl", listener);
    return listener.take().map((event) => event.split(" ")[0]);
  }

  it("consumes a standard watch and keeps persistent watches", () => {
    manager.add("/n", watcherA, STANDARD);
    manager.add("/n", watcherB, PERSISTENT);
    expect(triggerWatches("/n")).to.deep.equal(["a", "b"]);
    expect(triggerWatches("/n")).to.deep.equal(["b"]);
  });

  it("notifies a connection only once, even if several of its watches match", () => {
    for (const mode of modes) manager.add("/p/n", watcherA, mode);
    manager.add("/p", watcherA, PERSISTENT_RECURSIVE);
    manager.add("/", watcherA, PERSISTENT_RECURSIVE);
    expect(triggerWatches("/p/n")).to.deep.equal(["a"]);
    expect(manager.contains("/p/n", watcherA, STANDARD)).to.equal(false);
    expect(manager.contains("/p/n", watcherA, PERSISTENT)).to.equal(true);
  });

  it("triggers recursive watches on the changed path and on its ancestors", () => {
    manager.add("/a", watcherA, PERSISTENT_RECURSIVE);
    manager.add("/", watcherB, PERSISTENT_RECURSIVE);
    expect(triggerWatches("/a")).to.deep.equal(["a", "b"]);
    expect(triggerWatches("/a/x/y")).to.deep.equal(["a", "b"]);
    expect(triggerWatches("/ax")).to.deep.equal(["b"]);
    expect(triggerWatches("/")).to.deep.equal(["b"]);
  });

  it("does not trigger standard or persistent watches on an ancestor", () => {
    manager.add("/a", watcherA, STANDARD);
    manager.add("/a", watcherA, PERSISTENT);
    manager.add("/a", watcherB, PERSISTENT_RECURSIVE);
    expect(triggerWatches("/a/x")).to.deep.equal(["b"]);
    expect(manager.contains("/a", watcherA, STANDARD)).to.equal(true);
  });

  it("never triggers a watch on the empty path", () => {
    manager.add("", watcherA, STANDARD);
    manager.add("", watcherB, PERSISTENT_RECURSIVE);
    expect(triggerWatches("/")).to.deep.equal([]);
    expect(triggerWatches("")).to.deep.equal([]);
    expect(triggerWatches("/x")).to.deep.equal([]);
    expect(manager.watchCount).to.equal(2);
  });

  it("does not notify a connection twice for the same trigger ID", () => {
    manager.add("/n", watcherA, STANDARD);
    manager.add("/n", watcherB, STANDARD);
    watcherA.lastTriggerId = 1e9;
    expect(manager.trigger("/n", 1e9, EventType.NodeDeleted, "acl", listener)).to.equal(2);
    expect(listener.take()).to.deep.equal(["b 2 /n acl"]);
    expect(manager.watchCount).to.equal(0);
  });

  it("ignores watches from a closed connection", () => {
    watcherA.stale = true;
    expect(manager.add("/n", watcherA, STANDARD)).to.equal(false);
    expect(manager.watchCount).to.equal(0);
  });

  it("allows a connection to be removed while it is being notified", () => {
    manager.add("/n", watcherA, STANDARD);
    manager.add("/n", watcherB, PERSISTENT);
    const removingListener = {
      notify: (): void => {
        manager.removeWatcher(watcherA);
        manager.removeWatcher(watcherB);
      },
      recordTrigger: (): void => undefined,
    };
    manager.trigger("/n", ++triggerId, EventType.NodeDataChanged, "", removingListener);
    expect([manager.watchCount, manager.pathCount, manager.watcherCount]).to.deep.equal([0, 0, 0]);
    expect(triggerWatches("/n")).to.deep.equal([]);
  });

  it("omits a watcher whose last watch has fired or was removed", () => {
    manager.add("/n", watcherA, STANDARD);
    triggerWatches("/n");
    expect([manager.watchCount, manager.pathCount, manager.watcherCount]).to.deep.equal([0, 0, 0]);
    expect(listByWatcher(manager)).to.deep.equal([]);
    manager.add("/n", watcherA, STANDARD);
    expect(manager.watcherCount).to.equal(1);
    manager.remove("/n", watcherA, STANDARD);
    expect(manager.watcherCount).to.equal(0);
  });

  it("lists paths in the same order as ZooKeeper's recorded wchp and wchc output", () => {
    // The expected order comes from the recordings in golden/4lw/leader and golden/4lw/follower.
    manager.add("/rec/s2/none", watcherA, STANDARD);
    manager.add("/rec/s2/a", watcherA, STANDARD);
    manager.add("/rec/s0/a", watcherB, STANDARD);
    manager.add("/rec/s0/none", watcherB, STANDARD);
    expect(listByWatcher(manager)).to.deep.equal([
      [watcherA, ["/rec/s2/a", "/rec/s2/none"]],
      [watcherB, ["/rec/s0/none", "/rec/s0/a"]],
    ]);
    const watchersByPath = listByPath(manager).map(([path, watchers]) => [path, [...watchers]]);
    expect(watchersByPath).to.deep.include.members([
      ["/rec/s2/a", [watcherA]],
      ["/rec/s0/none", [watcherB]],
    ]);
  });

  it("looks up only ancestors that may have a recursive watch", () => {
    const depth = 500;
    const path = "/ab".repeat(depth);
    const manager = new WatchManager<FakeWatcher>();
    const watcher = new FakeWatcher("a");
    manager.add("/ab", watcher, PERSISTENT_RECURSIVE);
    manager.add("/elsewhere", watcher, PERSISTENT_RECURSIVE);
    let hashedCharCount = 0;
    const { get } = Map.prototype as { get: (this: unknown, key: unknown) => unknown };
    Map.prototype.get = function (this: unknown, key: unknown): unknown {
      if (typeof key === "string") hashedCharCount += key.length;
      return get.call(this, key);
    };
    try {
      expect(manager.trigger(path, 1, EventType.NodeDataChanged, "", new RecordingWatchListener())).to.equal(
        1,
      );
    } finally {
      Map.prototype.get = get;
    }
    expect(hashedCharCount).to.be.within(path.length, 2 * path.length);
  });

  it("matches a reference model for random operations", () => {
    const paths = ["/", "/a", "/a/b", "/a/b/c", "/ab", "", null, "junk"];
    const operationArbitrary = fc.record({
      kind: fc.constantFrom("add", "add", "add", "remove", "removeAll", "gone", "fire", "fire"),
      path: fc.constantFrom<WatchPath>(...paths),
      watcherIndex: fc.nat(2),
      mode: fc.constantFrom(...modes),
    });
    fc.assert(
      fc.property(fc.array(operationArbitrary, { maxLength: 60 }), (operations) => {
        const manager = new WatchManager<FakeWatcher>();
        const model = new Map<string, number>();
        const watchers = ["a", "b", "c"].map((name) => new FakeWatcher(name));
        const recordingListener = new RecordingWatchListener();
        for (const [step, { kind, path, watcherIndex, mode }] of operations.entries()) {
          const watcher = watchers[watcherIndex];
          const key = `${watcher.name} ${path ?? "(null)"}`;
          const currentModes = model.get(key) ?? 0;
          const updateModel = (remainingModes: number): unknown =>
            remainingModes === 0 ? model.delete(key) : model.set(key, remainingModes);
          if (kind === "add") {
            expect(manager.add(path, watcher, mode)).to.equal((currentModes & mode) === 0);
            updateModel(currentModes | mode);
          } else if (kind === "remove") {
            expect(manager.remove(path, watcher, mode)).to.equal((currentModes & mode) !== 0);
            updateModel(currentModes & ~mode);
          } else if (kind === "removeAll") {
            expect(manager.remove(path, watcher, null)).to.equal(currentModes !== 0);
            updateModel(0);
          } else if (kind === "gone") {
            manager.removeWatcher(watcher);
            for (const modelKey of model.keys())
              if (modelKey.startsWith(`${watcher.name} `)) model.delete(modelKey);
          } else if (path !== null && path !== "" && path !== "junk") {
            const expected = triggerModelWatches(model, path);
            expect(
              manager.trigger(path, step + 1, EventType.NodeDataChanged, "", recordingListener),
            ).to.equal(expected.length);
            const notifiedNames = recordingListener.take().map((event) => event.split(" ")[0]);
            expect(notifiedNames.toSorted()).to.deep.equal(expected.toSorted());
          }
          expect(manager.watchCount).to.equal(model.size);
          expect(manager.pathCount).to.equal(
            new Set([...model.keys()].map((modelKey) => modelKey.slice(2))).size,
          );
          expect(manager.contains(path, watcher, null)).to.equal(model.has(key));
        }
        expect(formatWatches(listByWatcher(manager))).to.deep.equal([...model.keys()].toSorted());
        const pairs = listByPath(manager).flatMap(([watchPath, pathWatchers]) =>
          [...pathWatchers].map((watcher) => `${watcher.name} ${watchPath ?? "(null)"}`),
        );
        expect(pairs.toSorted()).to.deep.equal([...model.keys()].toSorted());
      }),
      { numRuns: 300 },
    );
  });
});

/**
 * Reference implementation of `trigger()` that scans the whole model. Returns the names of the watchers to
 * notify and removes the standard watches on `path`.
 */
function triggerModelWatches(model: Map<string, number>, path: string): string[] {
  const notifiedNames = new Set<string>();
  for (const [key, currentModes] of model) {
    const name = key[0];
    const watchedPath = key.slice(2);
    if (watchedPath === path) {
      notifiedNames.add(name);
      if ((currentModes & ~STANDARD) === 0) model.delete(key);
      else model.set(key, currentModes & ~STANDARD);
    } else if ((currentModes & PERSISTENT_RECURSIVE) !== 0 && watchedPath.startsWith("/")) {
      if (path.startsWith(watchedPath === "/" ? "/" : `${watchedPath}/`)) notifiedNames.add(name);
    }
  }
  return [...notifiedNames];
}

function formatWatches(pathsByWatcher: Iterable<[FakeWatcher, readonly WatchPath[]]>): string[] {
  return [...pathsByWatcher]
    .flatMap(([watcher, paths]) => paths.map((watchPath) => `${watcher.name} ${watchPath ?? "(null)"}`))
    .toSorted();
}

/** Collects the output of `iterateByWatcher()` into an array of `[watcher, paths]` pairs. */
function listByWatcher(manager: WatchManager<FakeWatcher>): [FakeWatcher, WatchPath[]][] {
  return Array.from(manager.iterateByWatcher(), ([watcher, paths]) => [watcher, collectSteps(paths)]);
}

/** Collects the output of `iterateByPath()` into an array of `[path, watchers]` pairs. */
function listByPath(manager: WatchManager<FakeWatcher>): [WatchPath, Iterable<FakeWatcher>][] {
  return collectSteps(manager.iterateByPath());
}
