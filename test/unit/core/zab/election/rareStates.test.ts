// Election rules that depend on states that the scenarios cannot set up, or cannot observe.
import { expect } from "chai";
import {
  noVote,
  notificationVersion,
  PeerState,
  type Notification,
} from "../../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../../protocol/records/extensions.ts";
import { FastLeaderElection } from "../../../../../src/core/zab/election/fastLeaderElection.ts";
import { expireReports } from "../../../../../src/core/zab/election/memberListGuard.ts";
import { decodeNotification } from "../../../../../src/core/zab/election/notifications.ts";
import { VoterTable } from "../../../../../src/core/zab/election/voters.ts";
import type {
  ElectionConfig,
  ElectionConfigs,
  ElectionState,
} from "../../../../../src/core/zab/election/types.ts";
import { Oracle } from "../../../../../src/core/zab/quorum/oracle.ts";
import { defaultEnsembleConfig } from "../../../../harness/defaultOptions.ts";
import { createMajorityConfig } from "./simulatedEnsemble.ts";

const { LOOKING, FOLLOWING, LEADING, OBSERVING } = PeerState;
const deferralTimeoutMs = 5000;
const empty = { lastLoggedZxid: 0n, currentEpoch: 0n, dataLoss: "empty" } as const;
const noDatabase = { lastLoggedZxid: -1n, currentEpoch: -1n, dataLoss: "noDatabase" } as const;
const observer = { sid: 9n, isParticipant: false };
const noCandidate = { zxid: noVote, peerEpoch: noVote };

/** Starts an election on server 2 of the voters 1, 2 and 3, unless the arguments say otherwise. */
function start(
  initialState: Partial<ElectionState> = {},
  otherConfigs: Partial<ElectionConfigs> = {},
  reconfigEnabled = false,
) {
  const state = {
    sid: 2n,
    isParticipant: true,
    lastLoggedZxid: 5n,
    currentEpoch: 1n,
    dataLoss: null,
    ...initialState,
  };
  const configs = { committed: createMajorityConfig([1n, 2n, 3n], 1n), lastSeen: null, ...otherConfigs };
  const sent: Notification[] = [];
  const ignore = () => undefined;
  const voters = new VoterTable();
  const election = new FastLeaderElection(
    voters,
    state,
    configs,
    {
      send: (_, vote) => sent.push(vote),
      onDecided: ignore,
      adoptConfig: ignore,
      onVoterLooking: ignore,
      onSuspectCandidacy: ignore,
    },
    { ...defaultEnsembleConfig, reconfigEnabled, deferralTimeoutMs },
  );
  const restart = (nowMs: number, changes: Partial<ElectionState> = {}) =>
    election.startElection({ ...state, ...changes }, configs, nowMs);
  const receive = (
    sid: bigint,
    vote: Partial<Notification & { senderConfig: ElectionConfig }> = {},
    nowMs = 0,
  ) => {
    const defaults = { state: LOOKING, leader: sid, zxid: 5n, peerEpoch: 1n, electionEpoch: 1n };
    const envelope = { version: notificationVersion, config: "" };
    const received = decodeNotification({ ...defaults, ...envelope, ...vote }, vote.senderConfig ?? null);
    election.handleNotification(sid, received, nowMs);
  };
  const joinServer3 = () => {
    receive(1n, { state: FOLLOWING, leader: 3n });
    receive(3n, { state: LEADING });
    expect(election.state).to.equal(state.isParticipant ? FOLLOWING : OBSERVING);
  };
  restart(0);
  return { election, voters, sent, restart, receive, joinServer3 };
}

describe("a server that may be missing writes", () => {
  it("waits for no voter if it is an empty observer", () => {
    const { election, receive } = start({ ...observer, ...empty });
    receive(1n);
    expect(election.awaitedVoters).to.deep.equal([]);
  });

  it("has abstained if it has no database, even as a voter of only the proposed configuration", () => {
    const { election, joinServer3 } = start(
      { sid: 4n, ...noDatabase },
      { lastSeen: createMajorityConfig([1n, 4n], 2n) },
    );
    joinServer3();
    expect(election.hasAbstained).to.equal(true);
  });

  it("does not postpone its resend for a new round if it is an observer without a database", () => {
    const { election, receive } = start({ ...observer, ...noDatabase });
    receive(1n, {}, 150);
    receive(1n, { electionEpoch: 2n }, 300);
    expect(election.deadlineMs).to.equal(400);
  });

  it("does not vote for standalone data if it has lost its logs", () => {
    const { election, receive } = start({ ...empty, dataLoss: "lostLogs" });
    receive(1n, { peerEpoch: 0n });
    expect(election.awaitedVoters).to.deep.equal([1n, 3n]);
  });

  it("does not vote for standalone data if it has a part of an ensemble's history", () => {
    const { election, receive } = start({ ...empty, lastLoggedZxid: 1n << 32n });
    receive(1n, { peerEpoch: 0n });
    expect(election.awaitedVoters).to.deep.equal([1n, 3n]);
  });

  it("does not vote for standalone data once another voter has withheld its data", () => {
    const { election, receive } = start(empty);
    receive(3n, noCandidate);
    receive(1n, { peerEpoch: 0n });
    expect(election.awaitedVoters).to.deep.equal([1n, 3n]);
  });

  it("is not elected by votes with the override that name another epoch", () => {
    const { election, receive } = start({ currentEpoch: 0n, dataLoss: "lostLogs" });
    const vote = { leader: 2n, version: VoteVersion.override };
    for (const electionEpoch of [0n, 1n])
      for (const sid of [1n, 3n]) receive(sid, { ...vote, peerEpoch: -1n, electionEpoch });
    expect(election.awaitedVoters).to.deep.equal([2n]);
  });

  it("ignores a proposed configuration that is not newer than the committed one", () => {
    const { election, receive } = start(empty, { lastSeen: createMajorityConfig([2n, 4n, 5n], 1n) });
    for (const electionEpoch of [0n, 1n])
      for (const sid of [1n, 3n]) receive(sid, { leader: 3n, electionEpoch });
    election.tick(200);
    expect(election.state).to.equal(FOLLOWING);
  });
});

describe("a server with a digest mismatch", () => {
  /** Returns whether server 2 becomes a candidate if server 1 has a mismatch too, and server 3 sends `vote`. */
  function isCandidateAfter(vote: Partial<Notification>): boolean {
    const { election, receive } = start({ isSuspect: true });
    receive(1n, noCandidate);
    receive(3n, vote);
    election.tick(deferralTimeoutMs);
    return !election.isCandidacyDeferred;
  }

  it("does not wait for a voter without a database", () => {
    expect(isCandidateAfter({ zxid: -1n, peerEpoch: -1n })).to.equal(true);
  });

  it("waits for a voter with standalone data, or with an epoch but no transactions", () => {
    expect(isCandidateAfter({ zxid: 3n, peerEpoch: 0n })).to.equal(false);
    expect(isCandidateAfter({ zxid: 0n, peerEpoch: 1n })).to.equal(false);
  });

  it("does not count a follower toward the quorum that its override needs", () => {
    const { election, receive } = start({ isSuspect: true, hasOverride: true });
    receive(1n, { state: FOLLOWING, leader: 3n });
    election.tick(deferralTimeoutMs);
    expect(election.isCandidacyDeferred).to.equal(true);
  });

  it("has no candidacy to defer as an observer or a non-voter", () => {
    for (const state of [{ isParticipant: false }, { sid: 4n }])
      expect(start({ ...state, isSuspect: true }).election.isCandidacyDeferred).to.equal(false);
  });

  it("runs with its own zxid, not with a higher zxid from an earlier vote for it", () => {
    const { election, sent, receive } = start({ isSuspect: true, hasOverride: true });
    receive(1n, { leader: 2n, zxid: 9n });
    election.tick(deferralTimeoutMs);
    expect(sent.at(-1)).to.include({ leader: 2n, zxid: 5n });
  });

  it("defers for the whole timeout again if its tree was healthy in between", () => {
    const { election, restart, receive } = start({ isSuspect: true, hasOverride: true });
    receive(1n, noCandidate);
    election.tick(deferralTimeoutMs);
    expect(election.isCandidacyDeferred).to.equal(false);
    restart(6000, { isSuspect: false });
    restart(7000);
    receive(1n, { ...noCandidate, electionEpoch: 3n }, 7000);
    election.tick(7000 + deferralTimeoutMs - 1);
    expect(election.isCandidacyDeferred).to.equal(true);
  });

  it("does not replace the version of a pre-vote with its override", () => {
    const { election, sent } = start({ isSuspect: true, hasOverride: true });
    election.sendVote(1n, VoteVersion.preVoteReply);
    expect(sent.at(-1)?.version).to.equal(VoteVersion.preVoteReply);
  });
});

describe("a voter that reports a zxid below -1", () => {
  const vote = { zxid: -2n, peerEpoch: -1n };

  it("is no candidate that a server with a digest mismatch waits for", () => {
    const { election, receive } = start({ isSuspect: true });
    for (const sid of [1n, 3n]) receive(sid, vote);
    election.tick(deferralTimeoutMs);
    expect(election.isCandidacyDeferred).to.equal(false);
  });

  it("may have data that an empty server waits for", () => {
    const { election, receive } = start(empty);
    for (const electionEpoch of [0n, 1n]) {
      receive(1n, { electionEpoch });
      receive(3n, { ...vote, electionEpoch });
    }
    expect(election.awaitedVoters).to.deep.equal([3n]);
  });
});

describe("a LOOKING server", () => {
  it("does not count an OBSERVING voter toward a leader's quorum", () => {
    const { election, receive } = start();
    receive(1n, { state: OBSERVING, leader: 3n });
    receive(3n, { state: LEADING });
    expect(election.state).to.equal(LOOKING);
  });

  it("does not end its finalize wait for a later zxid without a candidate", () => {
    const { election, receive } = start();
    receive(1n, { leader: 2n });
    receive(3n, { leader: noVote, zxid: 9n });
    election.tick(200);
    expect(election.state).to.equal(LEADING);
  });

  it("keeps no record of a server that is not a member", () => {
    const { election, voters, receive } = start();
    receive(7n);
    election.onConnectionLost(7n, 0);
    expect([...voters.sids]).to.have.members([1n, 2n, 3n]);
  });
});

describe("the support of a candidate", () => {
  /** Returns server 2 with the votes of server 1, and of server 4 from the proposed configuration. */
  function startWithQuorum() {
    const peer = start({}, { lastSeen: createMajorityConfig([2n, 4n], 2n) });
    for (const sid of [1n, 4n]) peer.receive(sid, { leader: 2n });
    expect(peer.election.hasQuorumSupport).to.equal(true);
    return peer;
  }

  for (const [title, sid, leader, isElected] of [
    ["ends if a proposed voter votes for another server after the election", 4n, 3n, true],
    ["ends if a proposed voter has no candidate during the election", 4n, noVote, false],
    ["ends if a committed voter has no candidate after the election", 1n, noVote, true],
  ] as const)
    it(title, () => {
      const { election, receive } = startWithQuorum();
      if (isElected) election.tick(200);
      receive(sid, { leader }, 200);
      expect(election.hasQuorumSupport).to.equal(false);
    });
});

describe("a server that has joined a leader", () => {
  it("keeps its vote if a reconfiguration designates the same leader", () => {
    const { election, joinServer3 } = start();
    joinServer3();
    const { currentVote } = election;
    election.setDesignatedLeader(3n, 9n, false);
    expect([election.state, election.currentVote]).to.deep.equal([OBSERVING, currentVote]);
  });

  it("names that leader to a non-voter, even if it is an observer", () => {
    const { sent, receive, joinServer3 } = start(observer);
    joinServer3();
    receive(8n);
    expect(sent.at(-1)).to.include({ state: OBSERVING, leader: 3n });
  });

  it("does not count replies from before its next election, even from a later round", () => {
    const { election, restart, receive, joinServer3 } = start();
    joinServer3();
    receive(1n, { state: FOLLOWING, leader: 3n, electionEpoch: 5n });
    receive(3n, { state: LEADING, electionEpoch: 5n });
    restart(0);
    expect(election.state).to.equal(LOOKING);
  });
});

describe("the finalize wait after server 3 has led", () => {
  const vote = { leader: 2n, electionEpoch: 2n };

  function startWait(reconfigEnabled = false) {
    const peer = start({}, {}, reconfigEnabled);
    peer.joinServer3();
    peer.restart(0);
    peer.receive(1n, vote);
    return peer;
  }

  it("is not skipped if the connection to another server is lost", () => {
    const { election } = startWait();
    election.onConnectionLost(1n, 0);
    expect(election.state).to.equal(LOOKING);
  });

  it("is not skipped once a new configuration has stopped the election", () => {
    const { election, receive } = startWait(true);
    receive(1n, { ...vote, senderConfig: createMajorityConfig([1n, 2n], 2n) });
    election.onConnectionLost(3n, 0);
    expect(election.state).to.equal(LOOKING);
  });

  for (const [title, betterVote] of [
    ["ends if a voter that was stuck in an older round joins this round", { electionEpoch: 2n }],
    ["ends if a voter that was stuck in an older round leads", { state: LEADING }],
  ] as const)
    it(title, () => {
      const { election, receive } = startWait();
      receive(3n);
      receive(1n, vote, 6000);
      receive(3n, betterVote, 6000);
      election.tick(6200);
      expect(election.state).to.not.equal(LEADING);
    });
});

describe("a server with an oracle that does not authorize it", () => {
  const committed = createMajorityConfig([1n, 2n], 1n);

  it("does not lead because a LEADING reply names it", () => {
    const { election, receive } = start({}, { committed, oracle: new Oracle(() => false) });
    receive(1n, { state: LEADING, leader: 2n, zxid: 4n });
    expect(election.state).to.equal(LOOKING);
  });

  it("joins without a quorum only on the leader's own reply", () => {
    const oracle = new Oracle(() => false);
    const lastSeen = createMajorityConfig([1n, 2n, 3n], 2n);
    const { election, receive } = start({}, { committed, lastSeen, oracle });
    oracle.isNeeded = false;
    receive(1n, { state: LEADING });
    oracle.isNeeded = true;
    receive(3n, { state: FOLLOWING, leader: 1n });
    expect(election.state).to.equal(LOOKING);
    receive(1n, { state: LEADING });
    expect(election.state).to.equal(FOLLOWING);
  });
});

describe("a server whose voters report another member list", () => {
  it("lists the conflicting voters in the order of their IDs", () => {
    const { election, receive } = start({}, { committed: createMajorityConfig([1n, 2n, 3n, 4n, 5n], 1n) });
    const senderConfig = createMajorityConfig([4n, 5n], 1n);
    for (const sid of [5n, 4n]) receive(sid, { zxid: 4n, senderConfig });
    for (const sid of [1n, 3n]) receive(sid, { leader: 2n });
    expect(election.conflictingVoters).to.deep.equal([4n, 5n]);
  });

  it("does not drop a silent candidate that is a voter only in the proposed configuration", () => {
    const { election, receive } = start({}, { lastSeen: createMajorityConfig([2n, 4n], 2n) });
    receive(1n, { leader: 4n, senderConfig: createMajorityConfig([1n, 2n, 4n]) });
    election.tick(6000);
    expect(election.logicalClock).to.equal(1n);
  });
});

describe("a report of another member list", () => {
  it("expires after five seconds, unless its voter has a leader", () => {
    const voters = new VoterTable();
    const report = { config: {} as ElectionConfig, candidate: 2n, hasOtherVoters: true, receivedMs: 0 };
    voters.update(2n).looking.report = { ...report, hasLeader: false };
    voters.update(3n).looking.report = { ...report, hasLeader: true };
    const reporters = [4999, 5000].map((nowMs) => {
      expireReports(voters, nowMs);
      return voters.filter(({ looking }) => looking.report !== null);
    });
    expect(reporters).to.deep.equal([[2n, 3n], [3n]]);
  });
});
