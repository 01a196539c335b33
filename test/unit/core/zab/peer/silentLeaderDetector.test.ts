import { expect } from "chai";
import { PeerState } from "../../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../../protocol/records/extensions.ts";
import { decodeNotification } from "../../../../../src/core/zab/election/notifications.ts";
import { VoterTable } from "../../../../../src/core/zab/election/voters.ts";
import { SilentLeaderDetector } from "../../../../../src/core/zab/peer/silentLeaderDetector.ts";
import { createConfig, stub } from "./fixtures.ts";

const { preVoteRequest, preVoteReply } = VoteVersion;
const timeoutMs = 1200;

/** Creates the detector of server 1, which last heard from its leader, server 3, at time 0. */
function setUp({ isParticipant = true, leaderTimeoutMs = timeoutMs, announcedMs = timeoutMs } = {}) {
  const clock = { monotonicMs: 0 };
  const events: string[] = [];
  const probes: (() => void)[] = [];
  const learner = {
    silentSinceMs: 0,
    leaderTimeoutMs: announcedMs,
    epoch: 2,
    master: { sid: 3n },
    fail: () => events.push("leave"),
  };
  const role = { learner: learner as object | null, leader: null as object | null };
  const config = { isParticipant, committed: createConfig("1,2,3") };
  const election = {
    state: PeerState.FOLLOWING as PeerState,
    currentVote: { leader: 3n, peerEpoch: 2n },
    sendVote: (sid: bigint, version: number) =>
      events.push(`${version === preVoteReply ? "reply" : "vote"} to ${sid}`),
  };
  const options = { sid: 1n, leaderTimeoutMs, syncLimit: 5, tickTimeMs: 2000 };
  const io = { disk: { probe: (done: () => void) => probes.push(done) } };
  const backoffEvents: string[] = [];
  const backoff = {
    computeTimeoutMs: () => leaderTimeoutMs,
    onLongSilence: () => backoffEvents.push("long silence"),
    onLeaderLeft: () => backoffEvents.push("left"),
  };
  const detector = new SilentLeaderDetector(
    stub({ options, config, io, clock, role, voters: new VoterTable(), election, backoff }),
  );
  const tick = (): void => {
    clock.monotonicMs = detector.nextDueMs;
    detector.tick();
  };
  const receive = (sid: bigint, fields: object = {}): void =>
    detector.handlePreVote(
      sid,
      decodeNotification(
        stub({ version: preVoteRequest, leader: 3n, zxid: 0n, peerEpoch: 2n, ...fields }),
        null,
      ),
    );
  return {
    detector,
    clock,
    events,
    backoffEvents,
    backoff,
    probes,
    learner,
    role,
    config,
    election,
    tick,
    receive,
  };
}

describe("SilentLeaderDetector", () => {
  it("is never due if either timeout is 0", () => {
    for (const options of [{ leaderTimeoutMs: 0 }, { announcedMs: 0 }])
      expect(setUp(options).detector.nextDueMs).to.equal(Infinity);
  });

  it("probes the disk of a follower once per silence, and never that of an observer", () => {
    for (const isParticipant of [true, false]) {
      const { probes, tick } = setUp({ isParticipant });
      tick();
      probes.at(0)?.();
      tick();
      expect(probes).to.have.length(Number(isParticipant));
    }
  });

  it("repeats a slow probe only while the same leader is silent", () => {
    for (const change of ["none", "heard", "replaced"]) {
      const { clock, probes, learner, role, tick } = setUp();
      tick();
      clock.monotonicMs += 500;
      if (change === "heard") learner.silentSinceMs = clock.monotonicMs;
      if (change === "replaced") role.learner = null;
      probes[0]();
      expect(probes).to.have.length(change === "none" ? 2 : 1);
    }
  });

  it("neither sends pre-votes, replies nor agrees while it probes the disk", () => {
    const { events, tick, receive } = setUp();
    for (let i = 0; i < 4; i++) {
      tick();
      receive(2n);
    }
    expect(events).to.deep.equal(["vote to 2", "vote to 3"]);
  });

  it("leaves for a newer epoch only after its own timeout, and only if a voter reports it", () => {
    const { events, tick, receive } = setUp();
    const newerEpoch = { version: preVoteReply, peerEpoch: 3n };
    for (let i = 0; i < 3; i++) {
      receive(2n, newerEpoch);
      tick();
    }
    receive(9n, newerEpoch);
    expect(events).to.not.include("leave");
    receive(2n, newerEpoch);
    expect(events).to.include("leave");
  });

  for (const [title, state, preVote, shouldReply] of [
    ["does not agree while it hears the same leader", PeerState.FOLLOWING, {}, false],
    ["agrees if it has another leader", PeerState.FOLLOWING, { leader: 2n }, true],
    ["agrees if it has the same leader in a later epoch", PeerState.FOLLOWING, { peerEpoch: 1n }, true],
    ["agrees if it is LOOKING", PeerState.LOOKING, {}, true],
    ["does not reply to a reply", PeerState.LOOKING, { version: preVoteReply }, false],
    ["replies if it is that leader", PeerState.LEADING, {}, true],
  ] as const)
    it(title, () => {
      const { events, role, election, receive } = setUp();
      election.state = state;
      if (state !== PeerState.FOLLOWING) role.learner = null;
      receive(2n, preVote);
      expect(events).to.deep.equal(shouldReply ? ["reply to 2"] : []);
    });

  it("does not agree between the end of its role and its next election", () => {
    const { events, role, receive } = setUp();
    role.learner = null;
    receive(2n);
    expect(events).to.deep.equal([]);
  });

  it("ends the silence only for a reply of its own leader that leads the same epoch", () => {
    const replies = [
      [3n, PeerState.LEADING, 2n],
      [3n, PeerState.LOOKING, 2n],
      [3n, PeerState.LEADING, 3n],
      [2n, PeerState.LEADING, 2n],
    ] as const;
    const dueTimesMs = replies.map(([sid, state, peerEpoch]) => {
      const { detector, clock, receive } = setUp();
      clock.monotonicMs = 500;
      receive(sid, { version: preVoteReply, state, peerEpoch });
      return detector.nextDueMs;
    });
    expect(dueTimesMs).to.deep.equal([1100, 600, 600, 600]);
  });

  it("reports a silence of the whole timeout once, and the leader that it leaves only as a voter", () => {
    for (const isParticipant of [true, false]) {
      const { backoffEvents, tick, receive } = setUp({ isParticipant });
      for (let i = 0; i < 4; i++) tick();
      receive(2n, { version: preVoteReply, peerEpoch: 3n });
      expect(backoffEvents).to.deep.equal(isParticipant ? ["long silence", "left"] : ["long silence"]);
    }
  });

  it("does not extend the sessions by the part of syncLimit that a backoff has already waited", () => {
    const { detector, clock, backoff, probes, role, election, tick, receive } = setUp();
    backoff.computeTimeoutMs = () => 9000;
    while (clock.monotonicMs < 9000) tick();
    receive(2n, { version: preVoteReply, peerEpoch: 3n });
    role.learner = null;
    probes[0]();
    election.state = PeerState.LOOKING;
    receive(2n);
    expect(detector.formerEpochRemainingMs).to.equal(1000);
  });

  it("makes a leader check its quorum only while the pre-votes of a quorum are recent", () => {
    const { detector, clock, events, role, receive } = setUp();
    Object.assign(role, { learner: null, leader: { checkQuorum: () => events.push("check") } });
    for (const sid of [2n, 3n]) receive(sid);
    for (const nowMs of [0, timeoutMs]) {
      clock.monotonicMs = nowMs;
      detector.stepDownIfReplaced();
    }
    expect(events).to.deep.equal(["check"]);
  });

  it("knows that the former epoch continues only if the election was early", () => {
    for (const state of [PeerState.LOOKING, PeerState.FOLLOWING]) {
      const { detector, election, receive } = setUp();
      election.state = state;
      receive(2n);
      expect(detector.formerEpochRemainingMs > 0).to.equal(state === PeerState.LOOKING);
    }
  });
});
