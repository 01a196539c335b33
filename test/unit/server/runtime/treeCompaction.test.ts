import { expect } from "chai";
import type { ZooKeeperServer } from "../../../../src/core/requests/zooKeeperServer.ts";
import { TreeCompactor } from "../../../../src/server/runtime/treeCompaction.ts";

type Context = ConstructorParameters<typeof TreeCompactor>[0];

describe("TreeCompactor", () => {
  const stepMs = 0.3;
  let isServing = true;
  let [startCount, stepCount, releaseCount] = [0, 0, 0];

  beforeEach(() => {
    isServing = true;
    [startCount, stepCount, releaseCount] = [0, 0, 0];
  });

  /** A fake tree compaction with twenty steps, each of which keeps the thread busy. */
  function* compact(): Generator<undefined, number> {
    startCount++;
    for (let i = 0; i < 20; i++) {
      for (const endMs = performance.now() + stepMs; performance.now() < endMs;);
      stepCount++;
      yield undefined;
    }
    return 7;
  }

  function createCompactor(tree: { compact: typeof compact }): TreeCompactor {
    const context = {
      lifecycle: {
        get isServing() {
          return isServing;
        },
        runGuarded: <T>(callback: () => T): T => callback(),
      },
      stateMachines: { core: { tree } as unknown as ZooKeeperServer, metrics: null, peer: null },
    };
    return new TreeCompactor(context as unknown as Context, () => void releaseCount++);
  }

  const waitForNextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

  it("spreads a compaction over several event-loop iterations", async () => {
    const compactor = createCompactor({ compact });
    compactor.start(true);
    expect(stepCount).to.be.within(1, 19);
    compactor.start(true);
    while (releaseCount === 0) await waitForNextIteration();
    expect([startCount, stepCount]).to.deep.equal([1, 20]);
    compactor.start(true);
    expect(startCount, "a compaction should not start right after the previous one").to.equal(1);
  });

  it("abandons a compaction when the server stops serving", async () => {
    createCompactor({ compact }).start(true);
    isServing = false;
    const stepsBeforeStop = stepCount;
    await waitForNextIteration();
    await waitForNextIteration();
    expect([stepCount, releaseCount]).to.deep.equal([stepsBeforeStop, 0]);
  });
});
