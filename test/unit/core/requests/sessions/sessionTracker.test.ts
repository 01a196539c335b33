import { expect } from "chai";
import { ErrorCode } from "../../../../../protocol/errorCodes.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import {
  applySessionTxn,
  SessionTracker,
  type Session,
  type SessionTimeouts,
} from "../../../../../src/core/requests/sessions/sessionTracker.ts";

describe("SessionTracker", () => {
  let tracker: SessionTracker;
  let expiredIds: bigint[];
  const listener = { expireSession: (session: Session): void => void expiredIds.push(session.id) };

  beforeEach(() => {
    tracker = new SessionTracker(2000, 0);
    expiredIds = [];
  });

  function expireAt(nowMs: number, maxCount?: number): bigint[] {
    expiredIds = [];
    tracker.expireDue(nowMs, listener, maxCount);
    return expiredIds;
  }

  it("expires a session within one tick after its timeout", () => {
    tracker.create(1n, 4000, 0);
    tracker.create(2n, 4000, 1999);
    tracker.create(3n, 4000, 2000);
    expect(expireAt(5999)).to.deep.equal([]);
    expect(expireAt(6000)).to.deep.equal([1n, 2n]);
    expect(expireAt(7999)).to.deep.equal([]);
    expect(expireAt(8000)).to.deep.equal([3n]);
  });

  it("extends a session by its current timeout on touch()", () => {
    const session = tracker.create(1n, 4000, 0);
    expect(tracker.touch(session, 3000)).to.equal(true);
    expect(expireAt(7999)).to.deep.equal([]);
    session.timeoutMs = 10000;
    tracker.touch(session, 7999);
    expect(tracker.nextDueMs).to.equal(8000);
    expect(expireAt(17999)).to.deep.equal([]);
    expect(expireAt(18000)).to.deep.equal([1n]);
  });

  it("tracks an expired session as closing until it is removed", () => {
    const session = tracker.create(1n, 4000, 0);
    expireAt(6000);
    expect(session.closing).to.equal(true);
    expect(tracker.touch(session, 6000)).to.equal(false);
    expect([tracker.count, tracker.get(1n)]).to.deep.equal([1, session]);
    expect(tracker.remove(session)).to.equal(true);
    expect(tracker.remove(session)).to.equal(false);
    expect([tracker.count, tracker.get(1n)]).to.deep.equal([0, undefined]);
    expect(tracker.touch(session, 6000)).to.equal(false);
    expect(expireAt(99999)).to.deep.equal([]);
  });

  it("does not revive a removed session on touch()", () => {
    const session = tracker.create(1n, 4000, 0);
    tracker.remove(session);
    expect(tracker.touch(session, 100)).to.equal(false);
    expect(expireAt(99999)).to.deep.equal([]);
  });

  it("returns the existing session if create() is called with the same ID", () => {
    const session = tracker.create(1n, 4000, 0);
    expect(tracker.create(1n, 9000, 1000)).to.equal(session);
    expect([tracker.count, session.timeoutMs, session.expiryMs]).to.deep.equal([1, 4000, 12000]);
  });

  it("rejects touch() for an expired session that expireDue() has not processed yet", () => {
    const sessions = Array.from({ length: 1000 }, (_, i) => tracker.create(BigInt(i), 4000, 0));
    expect(expireAt(6000, 300)).to.have.lengthOf(300);
    expect(tracker.nextDueMs).to.equal(0);
    expect(tracker.touch(sessions[999], 6000)).to.equal(false);
    tracker.remove(sessions[998]);
    const remainingIds = expireAt(6000);
    expect(remainingIds).to.have.lengthOf(699);
    expect([remainingIds[0], remainingIds[698]]).to.deep.equal([300n, 999n]);
    expect(tracker.nextDueMs).to.equal(8000);
  });

  it("returns SESSIONMOVED from checkOwner() if another server owns the session", () => {
    const localOwner = {};
    const remoteOwner = {};
    const session = tracker.create(1n, 4000, 0);
    expect(tracker.checkOwner(undefined, localOwner)).to.equal(ErrorCode.UNKNOWNSESSION);
    expect(tracker.checkOwner(session, localOwner)).to.equal(ErrorCode.OK);
    expect(tracker.checkOwner(session, remoteOwner)).to.equal(ErrorCode.SESSIONMOVED);
    expect(tracker.setOwner(session, remoteOwner)).to.equal(ErrorCode.OK);
    expect(tracker.checkOwner(session, remoteOwner)).to.equal(ErrorCode.OK);
    session.closing = true;
    expect(tracker.checkOwner(session, remoteOwner)).to.equal(ErrorCode.SESSIONEXPIRED);
    expect(tracker.setOwner(session, localOwner)).to.equal(ErrorCode.SESSIONEXPIRED);
    tracker.remove(session);
    expect(tracker.checkOwner(session, remoteOwner)).to.equal(ErrorCode.UNKNOWNSESSION);
    expect(tracker.setOwner(session, localOwner)).to.equal(ErrorCode.SESSIONEXPIRED);
    expect(tracker.setOwner(undefined, localOwner)).to.equal(ErrorCode.SESSIONEXPIRED);
  });

  it("lists all buckets in expiry order, including empty buckets", () => {
    const session = tracker.create(1n, 4000, 0);
    tracker.create(2n, 30000, 0);
    tracker.touch(session, 2000);
    const buckets = tracker
      .getBuckets()
      .map(({ expiryMs, elements }) => [expiryMs, [...elements].map(({ id }) => id)]);
    expect(buckets).to.deep.equal([
      [6000, []],
      [8000, [1n]],
      [32000, [2n]],
    ]);
  });

  it("starts with the sessions restored from the snapshot and the log", () => {
    const timeouts: SessionTimeouts = new Map();
    applySessionTxn(timeouts, OpCode.createSession, 1n, 4000);
    applySessionTxn(timeouts, OpCode.createSession, -2n, 8000);
    applySessionTxn(timeouts, OpCode.createSession, 3n, 4000);
    applySessionTxn(timeouts, OpCode.setData, 1n, 0);
    applySessionTxn(timeouts, OpCode.closeSession, 3n, 0);
    expect([...timeouts]).to.deep.equal([
      [1n, 4000],
      [-2n, 8000],
    ]);
    tracker = new SessionTracker(2000, 100, false, timeouts);
    expect(tracker.get(-2n)?.timeoutMs).to.equal(8000);
    expect(expireAt(6000)).to.deep.equal([1n]);
  });
});
