import { expect } from "chai";
import type { HistoryCallback } from "../../../../src/core/storage/catchUpReader.ts";
import { HistoryReadQueue } from "../../../../src/core/zab/leader/learnerSyncer.ts";

describe("HistoryReadQueue", () => {
  /**
   * Creates a `HistoryReadQueue` and logs its disk reads and results to `events`. Each read stays pending
   * until the test calls `completeRead()`.
   */
  function createFixture(): {
    readonly queue: HistoryReadQueue<{ isClosed: boolean }>;
    readonly events: string[];
    request(name: string): { isClosed: boolean };
    completeRead(sizeBytes: number | null): void;
  } {
    const queue = new HistoryReadQueue<{ isClosed: boolean }>(1000);
    const events: string[] = [];
    const pendingReads: HistoryCallback[] = [];
    const requestHistory = (name: string): { isClosed: boolean } => {
      const learner = { isClosed: false };
      queue.enqueue(
        learner,
        (maxBytes, done) => {
          events.push(`${name} budget ${maxBytes}`);
          pendingReads.push(done);
        },
        (history) => void events.push(`${name} received ${history?.[0].data.length ?? "none"}`),
      );
      return learner;
    };
    const completeRead = (sizeBytes: number | null): void =>
      pendingReads.shift()?.(sizeBytes === null ? null : [{ zxid: 1n, data: new Uint8Array(sizeBytes) }]);
    return { queue, events, request: requestHistory, completeRead };
  }

  it("reads for one learner at a time, within the remaining memory budget", () => {
    const { queue, events, request: requestHistory, completeRead } = createFixture();
    const learnerA = requestHistory("a");
    requestHistory("b");
    expect(events).to.deep.equal(["a budget 1000"]);
    // Each transaction counts as its size plus 200 bytes of overhead.
    completeRead(100);
    completeRead(null);
    requestHistory("c");
    completeRead(300);
    queue.release(learnerA);
    requestHistory("d");
    expect(events.slice(1)).to.deep.equal([
      "a received 100",
      "b budget 700",
      "b received none",
      "c budget 700",
      "c received 300",
      "d budget 500",
    ]);
  });

  it("skips learners that have disconnected", () => {
    const { queue, events, request: requestHistory, completeRead } = createFixture();
    const [learnerA, learnerB] = [requestHistory("a"), requestHistory("b")];
    requestHistory("c");
    for (const learner of [learnerA, learnerB]) {
      learner.isClosed = true;
      queue.release(learner);
    }
    completeRead(6);
    expect(events).to.deep.equal(["a budget 1000", "c budget 1000"]);
  });
});
