import { expect } from "chai";
import type { ZooKeeperServer } from "../../../../src/core/server/zooKeeperServer.ts";
import { TreeCompaction } from "../../../../src/server/runtime/treeCompaction.ts";

type Context = ConstructorParameters<typeof TreeCompaction>[0];

describe("TreeCompaction", () => {
  const partMs = 0.3;
  let isServing = true;
  let [begun, parts, released] = [0, 0, 0];

  beforeEach(() => {
    isServing = true;
    [begun, parts, released] = [0, 0, 0];
  });

  /** A fake tree compaction with twenty steps, each of which keeps the thread busy. */
  function* compact(): Generator<undefined, number> {
    begun++;
    for (let i = 0; i < 20; i++) {
      for (const end = performance.now() + partMs; performance.now() < end;);
      parts++;
      yield undefined;
    }
    return 7;
  }

  function compactionOf(tree: { compact: typeof compact }): TreeCompaction {
    const context = {
      life: {
        get isServing() {
          return isServing;
        },
        guarded: <T>(run: () => T): T => run(),
      },
      machines: { core: { tree } as unknown as ZooKeeperServer, metrics: null, peer: null },
    };
    return new TreeCompaction(context as unknown as Context, () => void released++);
  }

  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

  it("yields to clients between steps and reports when it has released memory", async () => {
    const compaction = compactionOf({ compact });
    compaction.start();
    expect(parts).to.be.within(1, 19);
    compaction.start();
    while (released === 0) await turn();
    expect([begun, parts]).to.deep.equal([1, 20]);
    compaction.start();
    expect(begun, "right after the last one").to.equal(1);
  });

  it("stops when the server stops", async () => {
    compactionOf({ compact }).start();
    isServing = false;
    const before = parts;
    await turn();
    await turn();
    expect([parts, released]).to.deep.equal([before, 0]);
  });
});
