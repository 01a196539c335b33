import { expect } from "chai";
import { PeerState, type Notification } from "../../../../../protocol/records/election.ts";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import { makeZxid } from "../../../../../protocol/zxidAndHex.ts";
import { decodeNotification } from "../../../../../src/core/zab/election/notifications.ts";
import type { Vote } from "../../../../../src/core/zab/election/types.ts";
import { VoterTable } from "../../../../../src/core/zab/election/voters.ts";
import type { ConfigConflictDetector } from "../../../../../src/core/zab/peer/configMismatchWarnings.ts";
import { LearnerManager, type LearnerManagerDeps } from "../../../../../src/core/zab/peer/learnerManager.ts";
import { PeerRole } from "../../../../../src/core/zab/peer/peerRole.ts";

const noop = (): void => undefined;

function setUp() {
  const clock = { monotonicMs: 0 };
  let hasDialed = false;
  const sids = new Set([1n, 2n, 3n]);
  const config = { version: 0n, votingMembers: sids, servers: sids };
  const role = new PeerRole();
  const voters = new VoterTable();
  const onRoleEnd = (): void => {
    const learner = role.learner ?? expect.fail("there is no learner");
    role.becomeEnding();
    manager.onLearnerEnd(learner, "closed");
    role.becomeLooking();
  };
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
      passwordSwitch: { getJoinDelayMs: () => 0 },
      lastLoggedZxid: 0n,
      applyDeferredTxns: () => undefined,
      data: { epochs: { accepted: 2, current: 1 }, lastZxid: 0n, corruption: null },
      canTruncate: true,
      receiveSnapshot: noop,
    },
    io: {
      report: noop,
      master: { dial: () => (hasDialed = true), flushToLeader: noop, disconnect: noop },
    },
    clock,
    role,
    voters,
    roleListener: { onRoleEnd },
  } as unknown as LearnerManagerDeps;
  const manager: LearnerManager = new LearnerManager(deps, () => 0, {
    onLeaderDisconnect: noop,
  } as unknown as ConfigConflictDetector);
  const follow = (leader: bigint, electionEpoch = 5n): void => {
    hasDialed = false;
    manager.start(leader, { leader, electionEpoch, peerEpoch: 2n, zxid: 0n } as Vote, false);
  };
  const awaitDial = (): void => {
    if (!hasDialed) clock.monotonicMs = role.learner?.nextDueMs ?? NaN;
    role.learner?.tick();
    hasDialed = false;
  };
  /** Returns the delay before an attempt in which the leader disconnects during the sync. */
  const failSync = (type: PacketType = PacketType.SNAP, leader = 2n, electionEpoch = 5n): number => {
    const startMs = clock.monotonicMs;
    follow(leader, electionEpoch);
    awaitDial();
    const { learner } = role;
    learner?.onConnect();
    learner?.handlePacket({ type: PacketType.LEADERINFO, zxid: makeZxid(2, 0), data: null, authinfo: null });
    learner?.handlePacket({ type, zxid: makeZxid(2, 5), data: null, authinfo: null });
    learner?.onConnectionLost("closed");
    return clock.monotonicMs - startMs;
  };
  /** Refuses every connection, and returns the time until the learner gives up. A proxy accepts it first. */
  const refuseConnections = (hasProxy = false): number => {
    const startMs = clock.monotonicMs;
    while (role.learner !== null) {
      awaitDial();
      if (hasProxy) role.learner.onConnect();
      role.learner.onConnectionLost("refused");
    }
    return clock.monotonicMs - startMs;
  };
  const receiveVote = (sid: bigint, electionEpoch: bigint): void => {
    const vote = decodeNotification(
      { state: PeerState.LOOKING, electionEpoch, zxid: 0n } as Notification,
      null,
    );
    voters.onNotification(sid, vote, true, 0);
    manager.onVote(sid, vote);
  };
  const loseConnection = (sid: bigint): void => {
    voters.onConnectionLost(sid, true);
    manager.onElectionConnectionLost(sid);
  };
  return { role, follow, failSync, refuseConnections, receiveVote, loseConnection };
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
    const { loseConnection, follow, refuseConnections } = setUp();
    follow(2n);
    loseConnection(2n);
    expect(refuseConnections(true)).to.equal(0);
  });

  it("connects to another leader without a delay, and backs off if that fails too", () => {
    const { failSync } = setUp();
    const delaysMs = [2n, 2n, 2n, 2n, 3n, 3n].map((leader) => failSync(PacketType.SNAP, leader));
    expect(delaysMs).to.deep.equal([0, 0, 0, 1000, 0, 1000]);
  });

  it("ends the backoff if the leader stops", () => {
    const { loseConnection, follow, failSync, refuseConnections } = setUp();
    for (let i = 0; i < 3; i++) failSync();
    follow(2n);
    loseConnection(2n);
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
        ({ follow, loseConnection }) => {
          follow(2n);
          loseConnection(2n);
        },
      ],
      "has closed its election connection before the decision": [
        420,
        ({ follow, loseConnection }) => {
          loseConnection(2n);
          follow(2n);
        },
      ],
      "has voted on a new connection": [
        2020,
        ({ follow, loseConnection, receiveVote }) => {
          loseConnection(2n);
          receiveVote(2n, 5n);
          follow(2n);
        },
      ],
      "was designated by a reconfiguration that closes the election connections": [
        2020,
        ({ follow, loseConnection }) => {
          follow(2n, -1n);
          loseConnection(2n);
        },
      ],
      "is not the member that has failed": [
        2020,
        ({ follow, loseConnection, receiveVote }) => {
          follow(2n);
          receiveVote(3n, 6n);
          loseConnection(3n);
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
