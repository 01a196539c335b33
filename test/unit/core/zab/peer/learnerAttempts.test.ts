import { expect } from "chai";
import { PeerState } from "../../../../../protocol/records/election.ts";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import { makeZxid } from "../../../../../protocol/zxidAndHex.ts";
import { VoterTable } from "../../../../../src/core/zab/election/voters.ts";
import type { Learner } from "../../../../../src/core/zab/learner/learner.ts";
import { LearnerManager } from "../../../../../src/core/zab/peer/learnerManager.ts";
import { PeerRole } from "../../../../../src/core/zab/peer/peerRole.ts";
import { createConfig, noop, override, stub } from "./fixtures.ts";

const tickTimeMs = 2000;
const observer = { sid: 9n, isParticipant: false };
const members = "1,2,3,9:observer";

/** Creates the manager of a server whose log ends at 1:5. The voters are 1, 2 and 3. */
function setUp({
  sid = 1n,
  isParticipant = true,
  proposed = members,
  hasObserverMasters = false,
  unlistedObserver = null as object | null,
  canTruncate = true,
  observerReconnectDelayMs = 0,
  joinDelayMs = 0,
} = {}) {
  const clock = { monotonicMs: 0 };
  const events: string[] = [];
  const config = { isParticipant, committed: createConfig(members), lastSeen: createConfig(proposed) };
  const data = {
    epochs: { accepted: 2, current: 1 },
    lastZxid: makeZxid(1, 5),
    corruption: null,
    unlistedObserver,
  };
  const timeouts = { tickTimeMs, initLimit: 10, syncLimit: 5, connectDelayMs: 100, observerReconnectDelayMs };
  const role = new PeerRole();
  const endRole = (reason: string): void => {
    const learner = role.learner ?? expect.fail("there is no learner");
    role.becomeEnding();
    manager.onLearnerEnd(learner, reason);
    role.becomeLooking();
  };
  const manager: LearnerManager = new LearnerManager(
    stub({
      options: { ...timeouts, sid, hasObserverMasters, maxJuteLength: 1 << 20 },
      config,
      history: {
        passwordSwitch: { getJoinDelayMs: () => joinDelayMs },
        data,
        canTruncate,
        needsSnapshot: false,
        lastLoggedZxid: data.lastZxid,
      },
      io: {
        report: (_: string, message: string) => events.push(message),
        master: { dial: noop, flushToLeader: noop, disconnect: () => events.push("disconnect") },
      },
      clock,
      role,
      voters: new VoterTable(),
      roleListener: {
        onRoleEnd: ({ reason }: { reason: string }) => (events.push(reason), endRole(reason)),
      },
    }),
    () => 0.25,
    stub({ onLeaderDisconnect: () => events.push("closed by the leader") }),
  );
  /** Starts an attempt with a leader whose log ends at 1:3, and returns the learner. */
  function follow(leader = 3n, peerEpoch = 1n) {
    manager.start(leader, stub({ leader, electionEpoch: 5n, peerEpoch, zxid: makeZxid(1, 3) }), false);
    return stub<Learner>(role.learner ?? {});
  }
  /** Ends an attempt, as if the learner had reached this state. */
  function endAttempt(state: object): void {
    override(role.learner, state);
    endRole("closed");
  }
  /** Refuses all connections, and returns how many the learner has tried. */
  function countDials(): number {
    let count = 0;
    while (role.learner !== null) {
      count++;
      role.learner.onConnectionLost("refused");
      clock.monotonicMs = role.learner?.nextDueMs ?? clock.monotonicMs;
      role.learner?.tick();
    }
    return count;
  }
  return { manager, config, events, follow, endAttempt, countDials };
}

describe("a learner's attempt", () => {
  it("is logged with the role and the observer master", () => {
    for (const [options, message] of [
      [{}, "FOLLOWING: the leader is server 3"],
      [
        { ...observer, hasObserverMasters: true },
        "OBSERVING: the leader is server 3, syncing from observer master 1",
      ],
    ] as const) {
      const { events, follow } = setUp(options);
      follow();
      expect(events).to.deep.equal([message]);
    }
  });

  it("waits only syncLimit for discovery if it is a follower's first attempt", () => {
    for (const [options, previousState, ticks] of [
      [{}, null, 5],
      [{}, { server: {} }, 5],
      [{}, {}, 10],
      [observer, null, 10],
    ] as const) {
      const { follow, endAttempt } = setUp(options);
      if (previousState !== null) {
        follow();
        endAttempt(previousState);
      }
      const learner = follow();
      learner.onConnect();
      expect(learner.nextDueMs).to.equal(ticks * tickTimeMs);
    }
  });

  it("dials as often as a voter if the observer is a proposed voter", () => {
    const [voterCount, proposedCount, observerCount] = [{}, { ...observer, proposed: "1,9" }, observer].map(
      (options) => {
        const { follow, countDials } = setUp(options);
        follow();
        return countDials();
      },
    );
    expect(proposedCount).to.equal(voterCount).and.to.be.above(observerCount);
  });

  it("dials less often only if the elected leader has stopped or has started another election", () => {
    const countDialsAfter = (event: (manager: LearnerManager) => void): number => {
      const { manager, follow, countDials } = setUp();
      follow();
      event(manager);
      return countDials();
    };
    const usualCount = countDialsAfter(noop);
    const notify = (sid: bigint, state: number, electionEpoch: bigint) => (manager: LearnerManager) =>
      manager.onVote(sid, stub({ state, electionEpoch }));
    expect(countDialsAfter(notify(3n, PeerState.LOOKING, 6n))).to.be.below(usualCount);
    for (const event of [
      notify(3n, PeerState.LEADING, 6n),
      notify(3n, PeerState.LOOKING, 5n),
      notify(2n, PeerState.LOOKING, 6n),
      (manager: LearnerManager) => manager.onElectionConnectionLost(2n),
    ])
      expect(countDialsAfter(event)).to.equal(usualCount);
  });

  it("waits for the grace of an earlier leader only if this server can vote", () => {
    const observer = { sid: 9n, isParticipant: false };
    const isWaiting = [{}, observer, { ...observer, proposed: "1,2,3,9" }].map(
      (options) => setUp({ ...options, joinDelayMs: 7777 }).follow().nextDueMs === 7777,
    );
    expect(isWaiting).to.deep.equal([true, false, true]);
  });

  it("keeps waiting for that grace if it suspects the leader", () => {
    const learner = setUp({ joinDelayMs: 7777 }).follow();
    learner.suspectLeader();
    expect(learner.nextDueMs).to.equal(7777);
  });

  it("requires a snapshot if the log cannot be truncated", () => {
    const { events, follow } = setUp({ canTruncate: false });
    const learner = follow(3n, 2n);
    learner.onConnect();
    for (const type of [PacketType.LEADERINFO, PacketType.DIFF])
      learner.handlePacket({ type, zxid: makeZxid(2, 0), data: null, authinfo: null });
    expect(events.join()).to.include("expected SNAP");
  });

  it("counts as closed by the leader only if it has connected", () => {
    for (const isConnected of [true, false]) {
      const { events, follow, endAttempt } = setUp();
      follow();
      endAttempt({ isConnected });
      expect(events.includes("closed by the leader")).to.equal(isConnected);
    }
  });

  it("does not accept observers once it has ended", () => {
    const { manager } = setUp({ hasObserverMasters: true });
    manager.onFollowing(stub(), 2);
    expect(manager.observerMaster).to.equal(null);
  });
});

describe("an observer's choice of a master", () => {
  /** Returns the master and the delay of each of seven attempts that fail. */
  function listMasters(options: object): string {
    const { follow, endAttempt } = setUp({
      ...observer,
      hasObserverMasters: true,
      observerReconnectDelayMs: 40,
      ...options,
    });
    return Array.from({ length: 7 }, (_, i) => {
      // Alternating leaders avoid the backoff.
      const { master, nextDueMs } = follow(i % 2 === 0 ? 3n : 2n);
      endAttempt({});
      return `${master.port === "quorum" ? "leader" : master.sid}${nextDueMs === 10 ? "+delay" : ""}`;
    }).join(" ");
  }

  it("alternates with the leader once all observer masters have failed", () => {
    expect(listMasters({})).to.equal("1 2 3 leader+delay 1+delay leader+delay 2");
  });

  it("never includes the leader's port if the observer is unlisted", () => {
    expect(listMasters({ unlistedObserver: {} })).to.equal("1 2 3 1+delay 2 3 1+delay");
  });

  it("is the leader without observer masters, or if the observer is a proposed voter", () => {
    for (const options of [{ hasObserverMasters: false }, { proposed: "1,9" }])
      expect(listMasters(options)).to.equal(Array(7).fill("leader+delay").join(" "));
  });

  it("is the leader if the configuration has no voters", () => {
    const { config, follow } = setUp({ ...observer, hasObserverMasters: true, unlistedObserver: {} });
    config.committed = stub({ votingMembers: new Set() });
    expect(follow().master).to.include({ sid: 3n, port: "quorum" });
  });
});

describe("a proposed voter whose log is ahead of the leader's", () => {
  const proposedVoter = { sid: 9n, proposed: "1,9" };

  for (const [title, options, leaderEpoch, state, isAhead] of [
    ["becomes a candidate if a new leader rejects it", proposedVoter, 1n, { epoch: 2 }, true],
    ["is no candidate after it has served", proposedVoter, 1n, { epoch: 2, server: {} }, false],
    ["is no candidate if it has received no epoch", proposedVoter, 1n, { epoch: 0 }, false],
    ["is no candidate if the leader was designated", proposedVoter, -1n, { epoch: 2 }, false],
    ["is no candidate if the leader was established", proposedVoter, 1n, { epoch: 1 }, false],
    ["is no candidate if the leader has a later epoch", proposedVoter, 2n, { epoch: 3 }, false],
    ["is no early candidate if it is a committed voter", {}, 1n, { epoch: 2 }, false],
    ["is no candidate if the proposal was dropped", { sid: 9n }, 1n, { epoch: 2 }, false],
  ] as const)
    it(title, () => {
      const { manager, follow, endAttempt } = setUp(options);
      follow(3n, leaderEpoch);
      endAttempt(state);
      expect(manager.isAhead).to.equal(isAhead);
    });
});
