import { expect } from "chai";
import { zxidOf } from "../../../../protocol/longs.ts";
import { PacketType } from "../../../../protocol/records/quorum.ts";
import type { Vote } from "../../../../src/core/election/vote.ts";
import type { EnsembleMismatch } from "../../../../src/core/peer/ensembleMismatch.ts";
import { MasterFinder, type MasterFinderParts } from "../../../../src/core/peer/masterFinder.ts";

const ignore = (): void => undefined;

/** Returns the delay before each attempt, if the leader sends this packet and then closes the connection. */
function delaysMs(type: PacketType): number[] {
  const clock = { monotonicMs: 0 };
  let hasDialed = false;
  const parts = {
    setup: { sid: 1n, tickTimeMs: 2000, initLimit: 10, syncLimit: 5, juteLengthMax: 1 << 20 },
    config: { isParticipant: true, committed: { version: 0n, votingMembers: new Set([1n]) } },
    history: {
      data: { epochs: { accepted: 2, current: 1 }, lastZxid: 0n, damage: null },
      canBeCut: true,
      receiveSnapshot: ignore,
    },
    ports: {
      report: ignore,
      master: { dial: () => (hasDialed = true), flushToLeader: ignore, hangUp: ignore },
    },
    clock,
    owner: { roleOver: () => finder.ended("closed") },
  } as unknown as MasterFinderParts;
  const finder: MasterFinder = new MasterFinder(parts, () => 0, {
    leftBy: ignore,
  } as unknown as EnsembleMismatch);
  return Array.from({ length: 9 }, () => {
    const startMs = clock.monotonicMs;
    hasDialed = false;
    finder.begin(2n, { peerEpoch: 2n, zxid: 0n } as Vote, false);
    const { learner } = finder;
    if (!hasDialed) clock.monotonicMs = learner?.nextDueMs ?? NaN;
    learner?.tick();
    learner?.connected();
    learner?.packet({ type: PacketType.LEADERINFO, zxid: zxidOf(2, 0), data: null, authinfo: null });
    learner?.packet({ type, zxid: zxidOf(2, 5), data: null, authinfo: null });
    learner?.lost("closed");
    return clock.monotonicMs - startMs;
  });
}

describe("MasterFinder", () => {
  it("backs off up to half of initLimit while snapshots keep failing", () => {
    expect(delaysMs(PacketType.SNAP)).to.deep.equal([0, 0, 0, 1000, 2000, 4000, 8000, 10_000, 10_000]);
  });

  it("waits only half a tick after other failures", () => {
    expect(delaysMs(PacketType.DIFF)).to.deep.equal([0, 0, 0, 1000, 1000, 1000, 1000, 1000, 1000]);
  });
});
