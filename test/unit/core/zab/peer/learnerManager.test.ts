import { expect } from "chai";
import { PeerState, type Notification } from "../../../../../protocol/records/election.ts";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import { makeZxid } from "../../../../../protocol/zxidAndHex.ts";
import type { Vote } from "../../../../../src/core/zab/election/types.ts";
import type { ConfigConflictDetector } from "../../../../../src/core/zab/peer/configMismatchWarnings.ts";
import { LearnerManager, type LearnerManagerDeps } from "../../../../../src/core/zab/peer/learnerManager.ts";

const noop = (): void => undefined;

function setUp() {
  const clock = { monotonicMs: 0 };
  let hasDialed = false;
  const sids = new Set([1n, 2n, 3n]);
  const config = { version: 0n, votingMembers: sids, servers: sids };
  const deps = {
    options: {
      sid: 1n,
      tickTimeMs: 2000,
      initLimit: 10,
      syncLimit: 5,
      connectDelayMs: 100,
      maxJuteLength: 1 << 20,
    },
    config: { isParticipant: true, committed: config, lastSeen: config },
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
  const follow = (leader: bigint, electionEpoch = 5n): void => {
    hasDialed = false;
    manager.start(leader, { leader, electionEpoch, peerEpoch: 2n, zxid: 0n } as Vote, false);
  };
  const awaitDial = (): void => {
    if (!hasDialed) clock.monotonicMs = manager.learner?.nextDueMs ?? NaN;
    manager.learner?.tick();
    hasDialed = false;
  };
  /** Returns the delay before an attempt in which the leader disconnects during the sync. */
  const failSync = (type: PacketType = PacketType.SNAP, leader = 2n, electionEpoch = 5n): number => {
    const startMs = clock.monotonicMs;
    follow(leader, electionEpoch);
    awaitDial();
    const { learner } = manager;
    learner?.onConnect();
    learner?.handlePacket({ type: PacketType.LEADERINFO, zxid: makeZxid(2, 0), data: null, authinfo: null });
    learner?.handlePacket({ type, zxid: makeZxid(2, 5), data: null, authinfo: null });
    learner?.onConnectionLost("closed");
    return clock.monotonicMs - startMs;
  };
  /** Refuses every connection, and returns the time until the learner gives up. A proxy accepts it first. */
  const refuseConnections = (hasProxy = false): number => {
    const startMs = clock.monotonicMs;
    while (manager.learner !== null) {
      awaitDial();
      if (hasProxy) manager.learner.onConnect();
      manager.learner.onConnectionLost("refused");
    }
    return clock.monotonicMs - startMs;
  };
  const receiveVote = (sid: bigint, electionEpoch: bigint): void =>
    manager.onNotification(sid, { state: PeerState.LOOKING, electionEpoch } as Notification);
  return { manager, follow, failSync, refuseConnections, receiveVote };
}

/** Returns the delays before nine consecutive attempts that fail. */
function measureRetryDelays(type: PacketType): number[] {
  const { failSync } = setUp();
  return Array.from({ length: 9 }, () => failSync(type));
}

describe("LearnerManager", () => {
  for (const type of ["DIFF", "SNAP"] as const)
    it(`retries every half tick while ${type} synchronizations keep failing`, () => {
      expect(measureRetryDelays(PacketType[type])).to.deep.equal([0, 0, 0, ...Array(6).fill(1000)]);
    });

  it("connects without a delay to a leader that is elected again", () => {
    const { failSync } = setUp();
    const delaysMs = [5n, 5n, 5n, 5n, 6n, 6n].map((round) => failSync(PacketType.SNAP, 2n, round));
    expect(delaysMs).to.deep.equal([0, 0, 0, 1000, 0, 1000]);
  });

  it("retries for a second after an election if a proxy closes its connections", () => {
    const { follow, refuseConnections } = setUp();
    follow(2n);
    expect(refuseConnections(true)).to.equal(1020);
    follow(2n);
    expect(refuseConnections(true)).to.equal(0);
  });

  it("does not retry through a proxy if the leader has stopped", () => {
    const { manager, follow, refuseConnections } = setUp();
    follow(2n);
    manager.onElectionConnectionLost(2n);
    expect(refuseConnections(true)).to.equal(0);
  });

  it("connects to another leader without a delay, and backs off if that fails too", () => {
    const { failSync } = setUp();
    const delaysMs = [2n, 2n, 2n, 2n, 3n, 3n].map((leader) => failSync(PacketType.SNAP, leader));
    expect(delaysMs).to.deep.equal([0, 0, 0, 1000, 0, 1000]);
  });

  it("ends the backoff if the leader stops", () => {
    const { manager, follow, failSync, refuseConnections } = setUp();
    for (let i = 0; i < 3; i++) failSync();
    follow(2n);
    manager.onElectionConnectionLost(2n);
    expect(refuseConnections()).to.equal(0);
  });

  describe("with a leader that refuses connections", () => {
    const cases: Record<string, [expectedMs: number, act: (context: ReturnType<typeof setUp>) => void]> = {
      "is still in the election that it has won": [
        2020,
        ({ follow, receiveVote }) => {
          follow(2n);
          receiveVote(2n, 5n);
        },
      ],
      "has started another election": [
        420,
        ({ follow, receiveVote }) => {
          follow(2n);
          receiveVote(2n, 6n);
        },
      ],
      "has closed its election connection": [
        420,
        ({ follow, manager }) => {
          follow(2n);
          manager.onElectionConnectionLost(2n);
        },
      ],
      "has closed its election connection before the decision": [
        420,
        ({ follow, manager }) => {
          manager.onElectionConnectionLost(2n);
          follow(2n);
        },
      ],
      "has voted on a new connection": [
        2020,
        ({ follow, manager, receiveVote }) => {
          manager.onElectionConnectionLost(2n);
          receiveVote(2n, 5n);
          follow(2n);
        },
      ],
      "was designated by a reconfiguration that closes the election connections": [
        2020,
        ({ follow, manager }) => {
          follow(2n, -1n);
          manager.onElectionConnectionLost(2n);
        },
      ],
      "is not the member that has failed": [
        2020,
        ({ follow, manager, receiveVote }) => {
          follow(2n);
          receiveVote(3n, 6n);
          manager.onElectionConnectionLost(3n);
        },
      ],
    };
    for (const [situation, [expectedMs, act]] of Object.entries(cases))
      it(`gives up after ${expectedMs} ms if the leader ${situation}`, () => {
        const context = setUp();
        act(context);
        expect(context.refuseConnections()).to.equal(expectedMs);
      });
  });
});
