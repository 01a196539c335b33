import { setImmediate as nextIteration } from "node:timers/promises";
import { expect } from "chai";
import { FlushScheduler, maxAcceptsPerFlush } from "../../../../src/server/runtime/flushScheduler.ts";

describe("FlushScheduler", () => {
  let flushCount: number;
  let scheduler: FlushScheduler;

  beforeEach(() => {
    const noop = () => undefined;
    flushCount = 0;
    scheduler = new FlushScheduler({ core: null });
    scheduler.setDeps({
      storage: { flush: noop, flushIfDue: () => false, hasBufferedTxns: false },
      clients: { flushOutput: () => void flushCount++ },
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

  it("keeps flushing while every iteration accepts a connection", async () => {
    for (let i = 0; i < 3 * maxAcceptsPerFlush; i++) {
      scheduler.onConnectionAccepted();
      await nextIteration();
    }
    expect(flushCount).to.equal(3);
  });
});
