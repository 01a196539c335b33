import { expect } from "chai";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import { makeZxid } from "../../../../../protocol/zxidAndHex.ts";
import type { Vote } from "../../../../../src/core/zab/election/types.ts";
import type { ConfigConflictDetector } from "../../../../../src/core/zab/peer/configMismatchWarnings.ts";
import { LearnerManager, type LearnerManagerDeps } from "../../../../../src/core/zab/peer/learnerManager.ts";

const noop = (): void => undefined;

/**
 * Returns the delays before nine consecutive connection attempts. In each attempt, the leader sends a packet
 * of the given `type` and then closes the connection.
 */
function measureRetryDelays(type: PacketType, maxTimeToWaitForEpochMs = -1): number[] {
  const clock = { monotonicMs: 0 };
  let hasDialed = false;
  const deps = {
    options: {
      sid: 1n,
      tickTimeMs: 2000,
      initLimit: 10,
      syncLimit: 5,
      maxJuteLength: 1 << 20,
      maxTimeToWaitForEpochMs,
    },
    config: { isParticipant: true, committed: { version: 0n, votingMembers: new Set([1n]) } },
    history: {
      data: { epochs: { accepted: 2, current: 1 }, lastZxid: 0n, corruption: null },
      canTruncate: true,
      receiveSnapshot: noop,
    },
    io: {
      report: noop,
      master: { dial: () => (hasDialed = true), flushToLeader: noop, disconnect: noop },
    },
    clock,
    roleListener: { onRoleEnd: () => manager.onLearnerEnd("closed") },
  } as unknown as LearnerManagerDeps;
  const manager: LearnerManager = new LearnerManager(deps, () => 0, {
    onLeaderDisconnect: noop,
  } as unknown as ConfigConflictDetector);
  return Array.from({ length: 9 }, () => {
    const startMs = clock.monotonicMs;
    hasDialed = false;
    manager.start(2n, { peerEpoch: 2n, zxid: 0n } as Vote, false);
    const { learner } = manager;
    if (!hasDialed) clock.monotonicMs = learner?.nextDueMs ?? NaN;
    learner?.tick();
    learner?.onConnect();
    learner?.handlePacket({ type: PacketType.LEADERINFO, zxid: makeZxid(2, 0), data: null, authinfo: null });
    learner?.handlePacket({ type, zxid: makeZxid(2, 5), data: null, authinfo: null });
    learner?.onConnectionLost("closed");
    return clock.monotonicMs - startMs;
  });
}

describe("LearnerManager", () => {
  for (const type of ["DIFF", "SNAP"] as const)
    it(`retries every half tick while ${type} synchronizations keep failing`, () => {
      expect(measureRetryDelays(PacketType[type])).to.deep.equal([0, 0, 0, ...Array(6).fill(1000)]);
    });

  it("connects before a leader with a short leader.maxTimeToWaitForEpoch gives up", () => {
    expect(Math.max(...measureRetryDelays(PacketType.SNAP, 300))).to.equal(150);
  });

  it("still backs off if leader.maxTimeToWaitForEpoch is 0", () => {
    expect(measureRetryDelays(PacketType.SNAP, 0).at(-1)).to.equal(50);
  });
});
