import { expect } from "chai";
import { EventType } from "../../../protocol/flags.ts";
import { ConnectionLimits } from "../../../src/core/requests/limits/connectionLimits.ts";
import { LearnerSessionTracker } from "../../../src/core/requests/sessions/sessionTracker.ts";
import { WatcherMode, WatchManager } from "../../../src/core/requests/watches/watchManager.ts";
import { DataTree } from "../../../src/core/tree/dataTree.ts";
import { noNode } from "../../../src/core/tree/nodeRef.ts";
import { containerOwner, encodeTtlOwner } from "../../../src/core/tree/znode/ephemeralOwner.ts";

const idleCount = 2000;

interface Table {
  add(index: number): unknown;
  delete(index: number): unknown;
}

/** Counts the repeated deletions of keys from large native tables. Each lengthens the key's chain. */
function countRepeatedDeletions(run: () => void): number {
  const keys: unknown[] = [];
  const restoreCallbacks = [Map.prototype, Set.prototype].map((prototype) => {
    const original = Reflect.get(prototype, "delete");
    prototype.delete = function (key: unknown): boolean {
      const isDeleted = original.call(this, key);
      if (isDeleted && this.size > idleCount / 2) keys.push(key);
      return isDeleted;
    };
    return () => (prototype.delete = original);
  });
  try {
    run();
  } finally {
    for (const restore of restoreCallbacks) restore();
  }
  return keys.length - new Set(keys).size;
}

function createZnodeTable(getOwner: (index: number) => bigint, prefix = "/n"): Table {
  const tree = new DataTree({ extendedTypesEnabled: true, emulate353TTLNodes: false, digestEnabled: true });
  // These calls enable the indexes that are built on demand.
  tree.hasDigestId("");
  tree.hasNonAsciiPaths();
  return {
    add: (i) => {
      tree.create(
        prefix + i,
        null,
        [{ perms: 31, id: { scheme: "digest", id: `u${i}:x` } }],
        getOwner(i),
        -1,
        1n,
        1n,
      );
      // The second lookup caches the path.
      expect([tree.find(prefix + i), tree.find(prefix + i)]).not.to.include(noNode);
    },
    delete: (i) => {
      tree.delete(prefix + i, 1n);
      expect(tree.find(prefix + i)).to.equal(noNode);
    },
  };
}

const tableFactories: Record<string, () => Table> = {
  "the watches of a connection": () => {
    const [watches, watcher] = [new WatchManager(), { stale: false, lastTriggerId: 0 }];
    const listener = { notify: () => {}, recordTrigger: () => {} };
    return {
      add: (i) => watches.add(`/${i}`, watcher, WatcherMode.STANDARD),
      delete: (i) => watches.trigger(`/${i}`, 1, EventType.NodeDataChanged, null, listener),
    };
  },
  "the watchers of a path": () => {
    const watches = new WatchManager();
    const watchers = Array.from({ length: idleCount + 1 }, () => ({ stale: false, lastTriggerId: 0 }));
    return {
      add: (i) => watches.add("/a", watchers[i], WatcherMode.PERSISTENT),
      delete: (i) => watches.remove("/a", watchers[i], null),
    };
  },
  "znodes with their own ACLs": () => createZnodeTable(() => 0n),
  "non-ASCII paths": () => createZnodeTable(() => 0n, "/é"),
  "owners of ephemeral znodes": () => createZnodeTable((i) => BigInt(i + 1)),
  containers: () => createZnodeTable(() => containerOwner),
  "TTL znodes": () => createZnodeTable(() => encodeTtlOwner(1000n)),
  "the sessions of a learner": () => {
    const tracker = new LearnerSessionTracker(() => 0);
    const connect = (i: number): ReturnType<typeof tracker.create> => tracker.create(BigInt(i), 1000, 0);
    return { add: connect, delete: (i) => tracker.onDetach(connect(i)) };
  },
  "client addresses": () => {
    const limits = new ConnectionLimits(0, 0);
    const origin = { remotePort: 1, secure: false, authIds: [] };
    return {
      add: (i) => limits.admit({ ...origin, remoteAddress: `fd00::${i}` }),
      delete: (i) => limits.release({ ...origin, remoteAddress: `fd00::${i}` }),
    };
  },
};

describe("a key that is repeatedly deleted and added", () => {
  for (const [name, createTable] of Object.entries(tableFactories))
    it(`does not accumulate deleted slots among ${name}`, () => {
      const table = createTable();
      for (let i = 0; i < idleCount; i++) table.add(i);
      const churn = (): void => {
        for (let round = 0; round < 1000; round++) {
          table.add(idleCount);
          table.delete(idleCount);
        }
      };
      churn();
      expect(countRepeatedDeletions(churn)).to.equal(0);
    });
});
