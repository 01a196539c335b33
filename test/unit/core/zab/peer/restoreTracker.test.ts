import { expect } from "chai";
import type { Leader } from "../../../../../src/core/zab/leader/leader.ts";
import { RestoreTracker } from "../../../../../src/core/zab/peer/restoreTracker.ts";
import { noop, stub } from "./fixtures.ts";

const deadlineMs = 1000;

/** Returns a leader whose learners 1, 2 and so on are in these phases. */
function createLeader(...phases: string[]): Leader {
  const learners = phases.map((phase, i) => ({ sid: BigInt(i + 1), phase, isServing: phase === "serving" }));
  return stub({ learners: Object.assign(learners, { get: (sid: bigint) => learners.at(Number(sid) - 1) }) });
}

describe("RestoreTracker", () => {
  let clock: { monotonicMs: number };
  let results: boolean[];
  let tracker: RestoreTracker;

  beforeEach(() => {
    [clock, results] = [{ monotonicMs: 0 }, []];
    const io = { disk: { deleteLogs: noop }, report: noop };
    tracker = new RestoreTracker(stub({ initLimit: 1, tickTimeMs: deadlineMs }), stub(io), stub(clock));
    tracker.begin(9n, createLeader("serving", "serving", "syncing"), (isRestored) =>
      results.push(isRestored),
    );
  });

  it("is durable from the next established role until it ends", () => {
    tracker.checkCompletion(null);
    expect([tracker.isInProgress, tracker.isDurable]).to.deep.equal([true, false]);
    tracker.onEstablished(true);
    expect([tracker.isInProgress, tracker.isDurable]).to.deep.equal([true, true]);
    tracker.checkCompletion(null);
    expect([tracker.isInProgress, tracker.isDurable, results]).to.deep.equal([false, false, [true]]);
  });

  it("ignores later roles once it has ended", () => {
    tracker.end(true);
    tracker.onEstablished(true);
    expect(results).to.deep.equal([true]);
  });

  it("fails if another leader has reverted the restore", () => {
    tracker.onEstablished(false);
    expect(results).to.deep.equal([false]);
  });

  it("waits only for the members that were serving", () => {
    tracker.onEstablished(true);
    tracker.checkCompletion(createLeader("serving"));
    expect(results).to.deep.equal([]);
    tracker.checkCompletion(createLeader("serving", "serving"));
    expect(results).to.deep.equal([true]);
  });

  it("waits past the deadline only for a member that is synchronizing", () => {
    tracker.onEstablished(true);
    clock.monotonicMs = deadlineMs;
    tracker.checkCompletion(createLeader("serving", "syncing"));
    expect(results).to.deep.equal([]);
    tracker.checkCompletion(createLeader("serving"));
    expect(results).to.deep.equal([true]);
  });
});
