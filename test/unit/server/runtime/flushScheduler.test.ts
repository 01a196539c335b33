import { setImmediate as nextIteration } from "node:timers/promises";
import { expect } from "chai";
import { FlushScheduler, maxAcceptsPerFlush } from "../../../../src/server/runtime/flushScheduler.ts";

describe("FlushScheduler", () => {
  let flushCount: number;
  let hasBacklog: boolean;
  let scheduler: FlushScheduler;

  beforeEach(() => {
    const noop = () => undefined;
    flushCount = 0;
    hasBacklog = false;
    scheduler = new FlushScheduler({ core: null });
    scheduler.setDeps({
      storage: { flush: noop, flushIfDue: () => false, hasBufferedTxns: false },
      clients: {
        flushOutput: () => {
          flushCount++;
          return hasBacklog;
        },
      },
      memoryGuard: { onBytesReceived: noop, recordActivity: noop },
      tickTimer: { update: noop },
    });
  });
  afterEach(() => scheduler.stop());

  it("flushes at the end of the iteration", async () => {
    scheduler.request();
    await nextIteration();
    expect(flushCount).to.equal(1);
  });

  it("postpones the flush until an iteration accepts no connection", async () => {
    for (let i = 0; i < 3; i++) {
      scheduler.request();
      scheduler.onConnectionAccepted();
      await nextIteration();
    }
    expect(flushCount).to.equal(0);
    await nextIteration();
    expect(flushCount).to.equal(1);
  });

  it("flushes at once after a log sync, unless a busy server is accepting connections", async () => {
    const countFlushesOfSync = (isBusy: boolean, isAccepting: boolean): number => {
      hasBacklog = isBusy;
      scheduler.run();
      flushCount = 0;
      if (isAccepting) scheduler.onConnectionAccepted();
      scheduler.onLogSynced();
      return flushCount;
    };
    expect(countFlushesOfSync(false, true)).to.equal(1);
    expect(countFlushesOfSync(true, false)).to.equal(1);
    expect(countFlushesOfSync(true, true)).to.equal(0);
    await nextIteration();
    await nextIteration();
    expect(flushCount).to.equal(1);
  });

  it("keeps flushing while every iteration accepts a connection", async () => {
    for (let i = 0; i < 3 * maxAcceptsPerFlush; i++) {
      scheduler.onConnectionAccepted();
      await nextIteration();
    }
    expect(flushCount).to.equal(3);
  });
});
