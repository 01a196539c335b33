import { expect } from "chai";
import { ErrorCode } from "../../../../../protocol/errorCodes.ts";
import {
  LearnerSessionTracker,
  SessionTracker,
  UpgradeableSessionTracker,
  type Session,
} from "../../../../../src/core/requests/sessions/sessionTracker.ts";

const tickTimeMs = 2000;

describe("UpgradeableSessionTracker", () => {
  function expireAt(tracker: UpgradeableSessionTracker, nowMs: number, maxCount?: number): bigint[] {
    const expiredIds: bigint[] = [];
    const expireSession = (session: Session): void => {
      expiredIds.push(session.id);
      tracker.remove(session);
    };
    tracker.expireDue(nowMs, { expireSession }, maxCount);
    return expiredIds;
  }

  it("tracks and expires local and global sessions separately on a leader", () => {
    const tracker = new UpgradeableSessionTracker(new SessionTracker(tickTimeMs, 0), tickTimeMs, 0);
    tracker.createLocal(1n, 4000, 0);
    tracker.create(2n, 4000, 0);
    tracker.createLocal(3n, 4000, 0);
    expect([tracker.count, tracker.localCount, tracker.globalCount]).to.deep.equal([3, 2, 1]);
    expect([tracker.get(1n)?.local, tracker.get(2n)?.local, tracker.get(4n)]).to.deep.equal([
      true,
      false,
      undefined,
    ]);
    expect(tracker.getLocalBuckets().map(({ elements }) => elements.size)).to.deep.equal([2]);
    expect(tracker.getBuckets().map(({ elements }) => elements.size)).to.deep.equal([1]);
    expect(expireAt(tracker, 5999)).to.deep.equal([]);
    expect(expireAt(tracker, 6000, 2)).to.deep.equal([1n, 3n]);
    expect(expireAt(tracker, 6000)).to.deep.equal([2n]);
    expect(tracker.count).to.equal(0);
  });

  it("preserves a session's owner and timeout on upgrade()", () => {
    const globalTracker = new SessionTracker(tickTimeMs, 0);
    const tracker = new UpgradeableSessionTracker(globalTracker, tickTimeMs, 0);
    const owner = {};
    const session = tracker.createLocal(1n, 4000, 0);
    tracker.setOwner(session, owner);
    session.timeoutMs = 8000;
    tracker.upgrade(session, 1000);
    expect([session.local, session.initialTimeoutMs, globalTracker.get(1n) === session]).to.deep.equal([
      false,
      4000,
      true,
    ]);
    expect([tracker.localCount, tracker.globalCount, tracker.get(1n) === session]).to.deep.equal([
      0,
      1,
      true,
    ]);
    expect(tracker.checkOwner(session, {})).to.equal(ErrorCode.SESSIONMOVED);
    expect(tracker.checkOwner(session, owner)).to.equal(ErrorCode.OK);
    expect(expireAt(tracker, 9999)).to.deep.equal([]);
    expect(expireAt(tracker, 10_000)).to.deep.equal([1n]);
  });

  it("reports a session's touches to the leader only after the session is upgraded", () => {
    const learnerTracker = new LearnerSessionTracker(() => 7);
    const tracker = new UpgradeableSessionTracker(learnerTracker, tickTimeMs, 0);
    const session = tracker.createLocal(1n, 4000, 0);
    expect(tracker.touch(session, 1000)).to.equal(true);
    expect([learnerTracker.drainTouches(), tracker.globalCount]).to.deep.equal([[], 7]);
    tracker.upgrade(session, 1000);
    expect(learnerTracker.drainTouches()).to.deep.equal([{ sessionId: 1n, timeout: 4000 }]);
    expect(tracker.touch(session, 2000)).to.equal(true);
    expect(learnerTracker.drainTouches()).to.have.length(1);
    // After the upgrade, the leader is responsible for expiring the session.
    expect([tracker.nextDueMs, expireAt(tracker, 99_999)]).to.deep.equal([2000, []]);
  });

  it("keeps a disconnected local session until it times out", () => {
    const tracker = new UpgradeableSessionTracker(new LearnerSessionTracker(() => 0), tickTimeMs, 0);
    const session = tracker.createLocal(1n, 4000, 0);
    tracker.onDetach(session);
    expect(tracker.get(1n)).to.equal(session);
    const globalSession = tracker.create(2n, 4000, 0);
    tracker.onDetach(globalSession);
    expect(tracker.get(2n)).to.equal(undefined);
    expect(expireAt(tracker, 6000)).to.deep.equal([1n]);
    expect(tracker.touch(session, 6000)).to.equal(false);
  });
});
