import { expect } from "chai";
import {
  noVote,
  notificationVersion,
  PeerState,
  type Notification,
} from "../../../../../protocol/records/election.ts";
import { VoteVersion } from "../../../../../protocol/records/extensions.ts";
import { FastLeaderElection } from "../../../../../src/core/zab/election/fastLeaderElection.ts";
import { decodeNotification } from "../../../../../src/core/zab/election/notifications.ts";
import { VoterTable } from "../../../../../src/core/zab/election/voters.ts";
import type {
  DataLossReason,
  ElectionConfig,
  ElectionState,
} from "../../../../../src/core/zab/election/types.ts";
import { defaultEnsembleConfig } from "../../../../harness/defaultOptions.ts";
import { createMajorityConfig } from "./simulatedEnsemble.ts";

const threeVoterConfig = createMajorityConfig([1n, 2n, 3n]);
const noDatabase = { zxid: -1n, epoch: -1n, dataLoss: "noDatabase" } as const;

/** Wraps a `FastLeaderElection` and records its notifications, decisions and configuration changes. */
class TestPeer {
  readonly sent: [bigint, Notification][] = [];
  readonly decisions: [PeerState, bigint][] = [];
  readonly adoptedConfigs: [bigint, boolean][] = [];
  readonly lookingSids: bigint[] = [];
  suspectCandidacyCount = 0;
  readonly election: FastLeaderElection;
  readonly #sid: bigint;
  readonly #zxid: bigint;
  readonly #config: ElectionConfig;
  readonly #isParticipant: boolean;
  readonly #isSuspect: boolean;
  readonly #isEarlyCandidate: boolean;
  readonly #epoch: bigint;
  readonly #hasOverride: boolean;
  readonly #dataLoss: DataLossReason | null;

  constructor(
    sid = 2n,
    {
      zxid = 5n,
      config = threeVoterConfig,
      isParticipant = true,
      reconfigEnabled = false,
      isSuspect = false,
      isEarlyCandidate = false,
      epoch = 1n,
      hasOverride = false,
      dataLoss = null as DataLossReason | null,
    } = {},
  ) {
    this.#epoch = epoch;
    this.#dataLoss = dataLoss;
    this.#hasOverride = hasOverride;
    this.#isSuspect = isSuspect;
    this.#isEarlyCandidate = isEarlyCandidate;
    this.#sid = sid;
    this.#zxid = zxid;
    this.#config = config;
    this.#isParticipant = isParticipant;
    this.election = new FastLeaderElection(
      new VoterTable(),
      this.#getElectionState(),
      { committed: config, lastSeen: null },
      {
        send: (to, notification) => this.sent.push([to, notification]),
        onDecided: (state, vote) => this.decisions.push([state, vote.leader]),
        adoptConfig: (newConfig, shouldRestart) =>
          this.adoptedConfigs.push([newConfig.version, shouldRestart]),
        onVoterLooking: (lookingSid) => this.lookingSids.push(lookingSid),
        onSuspectCandidacy: () => this.suspectCandidacyCount++,
      },
      { ...defaultEnsembleConfig, reconfigEnabled, deferralTimeoutMs: 5000 },
    );
  }

  #getElectionState(): ElectionState {
    return {
      sid: this.#sid,
      isParticipant: this.#isParticipant,
      lastLoggedZxid: this.#zxid,
      currentEpoch: this.#epoch,
      dataLoss: this.#dataLoss,
      hasOverride: this.#hasOverride,
      isSuspect: this.#isSuspect,
      isEarlyCandidate: this.#isEarlyCandidate,
    };
  }

  startElection(nowMs = 0): this {
    this.election.startElection(this.#getElectionState(), { committed: this.#config, lastSeen: null }, nowMs);
    return this;
  }

  /**
   * Returns the notifications sent since the last call, formatted as `recipient: leader zxid round epoch`.
   */
  takeSent(): string[] {
    return this.sent
      .splice(0)
      .map(
        ([to, { leader, zxid, electionEpoch, peerEpoch }]) =>
          `${to}: ${leader} ${zxid} ${electionEpoch} ${peerEpoch}`,
      );
  }

  receive(
    from: bigint,
    vote: Partial<Notification>,
    nowMs = 0,
    senderConfig: ElectionConfig | null = null,
  ): void {
    const defaults = { leader: from, zxid: 5n, electionEpoch: 1n, peerEpoch: 1n, state: PeerState.LOOKING };
    const notification = { ...defaults, version: notificationVersion, config: "", ...vote };
    this.election.handleNotification(from, decodeNotification(notification, senderConfig), nowMs);
  }
}

describe("FastLeaderElection after the leader has failed", () => {
  /** Returns server 2, which follows server 3. */
  function follow(sids: bigint[]): TestPeer {
    const peer = new TestPeer(2n, { config: createMajorityConfig(sids) }).startElection();
    for (const sid of sids) if (sid !== 2n) peer.receive(sid, { leader: 3n });
    peer.election.tick(200);
    expect(peer.decisions.splice(0)).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
    return peer;
  }
  const vote = { leader: 2n, electionEpoch: 2n };

  /** Starts a finalize wait, into which server 3 sends a better vote from the previous round. */
  function interruptWait(peer: TestPeer, nowMs: number): void {
    peer.receive(1n, vote, nowMs);
    peer.receive(3n, { electionEpoch: 1n }, nowMs + 5);
    peer.election.tick(nowMs + 205);
  }

  it("decides despite a better vote from a voter that is stuck in an earlier round", () => {
    const peer = follow([1n, 2n, 3n]).startElection(1000);
    for (const nowMs of [1000, 4000]) interruptWait(peer, nowMs);
    expect(peer.decisions).to.deep.equal([]);
    interruptWait(peer, 7000);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 2n]]);
  });

  it("waits again for a better candidate from an earlier round that has restarted", () => {
    const peer = follow([1n, 2n, 3n]).startElection(1000);
    peer.receive(1n, vote, 1000);
    peer.receive(3n, { electionEpoch: 1n }, 1005);
    peer.election.onConnectionLost(3n, 1010);
    peer.receive(3n, { electionEpoch: 1n }, 6900);
    interruptWait(peer, 7000);
    peer.receive(3n, { electionEpoch: 2n }, 7300);
    peer.election.tick(7500);
    expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
  });

  it("decides without the finalize wait once all other voters agree", () => {
    const peer = follow([1n, 2n, 3n, 4n, 5n]);
    peer.election.onConnectionLost(3n, 1000);
    peer.startElection(1000);
    for (const sid of [1n, 4n]) peer.receive(sid, vote, 1001);
    expect(peer.decisions).to.deep.equal([]);
    peer.receive(5n, vote, 1002);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 2n]]);
  });

  it("ends the finalize wait when the connection to the leader is lost", () => {
    const peer = follow([1n, 2n, 3n]).startElection(1000);
    peer.receive(1n, vote, 1001);
    expect(peer.decisions).to.deep.equal([]);
    peer.election.onConnectionLost(3n, 1002);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 2n]]);
  });

  it("waits for a leader whose connection was lost long before the election", () => {
    const peer = follow([1n, 2n, 3n]);
    peer.election.onConnectionLost(3n, 500);
    peer.startElection(1000).receive(1n, vote, 1001);
    expect(peer.decisions).to.deep.equal([]);
  });

  it("waits for a leader that has reconnected", () => {
    const peer = follow([1n, 2n, 3n]);
    peer.election.onConnectionLost(3n, 1000);
    peer.receive(3n, { state: PeerState.LEADING }, 1000);
    peer.startElection(1000).receive(1n, vote, 1001);
    expect(peer.decisions).to.deep.equal([]);
  });
});

describe("FastLeaderElection", () => {
  it("does not lead with the vote of a server that has since joined another leader", () => {
    const peer = new TestPeer(2n).startElection();
    peer.receive(1n, { leader: 2n });
    peer.receive(1n, { leader: 3n, zxid: 0n, electionEpoch: 0n, state: PeerState.FOLLOWING }, 10);
    peer.election.tick(1000);
    expect(peer.decisions).to.deep.equal([]);
  });

  // A reconfiguration resets ZooKeeper's round, but not the round in its replies.
  for (const electionEpoch of [0n, 1n, 3n])
    it(`requests the current vote once if a reply from round ${electionEpoch} may be late`, () => {
      const peer = new TestPeer(2n).startElection();
      const reply = { leader: 3n, zxid: 0n, electionEpoch, state: PeerState.FOLLOWING };
      peer.receive(1n, { leader: 2n });
      peer.takeSent();
      peer.receive(1n, reply, 10);
      expect(peer.takeSent()).to.deep.equal(["1: 2 5 0 1", "1: 2 5 1 1"]);
      peer.receive(1n, reply, 11);
      expect(peer.takeSent()).to.deep.equal([]);
    });

  it("joins a former leader only after a voter has repeated a reply that may be late", () => {
    const peer = new TestPeer(2n).startElection();
    const reply = { leader: 3n, zxid: 0n, electionEpoch: 0n, state: PeerState.FOLLOWING };
    peer.receive(3n, { ...reply, state: PeerState.LEADING });
    peer.receive(1n, { leader: 2n });
    peer.receive(1n, reply, 10);
    expect(peer.decisions).to.deep.equal([]);
    peer.receive(1n, reply, 11);
    expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
  });

  it("forgets a voter's former leader while it waits for the repeated reply", () => {
    const peer = new TestPeer(2n).startElection();
    const reply = { leader: 3n, zxid: 0n, electionEpoch: 0n, state: PeerState.FOLLOWING };
    peer.receive(1n, reply);
    peer.receive(1n, { leader: 2n });
    peer.receive(1n, reply, 10);
    peer.receive(3n, { ...reply, state: PeerState.LEADING }, 11);
    expect(peer.decisions).to.deep.equal([]);
  });

  it("resends its vote soon after a reply that may be late, however long it has been looking", () => {
    const peer = new TestPeer(2n).startElection();
    while (peer.election.deadlineMs < 10_000) peer.election.tick(peer.election.deadlineMs);
    peer.receive(1n, { leader: 1n, zxid: 6n }, 10_000);
    peer.receive(1n, { leader: 3n, zxid: 0n, electionEpoch: 0n, state: PeerState.FOLLOWING }, 10_010);
    expect(peer.election.deadlineMs).to.be.at.most(10_210);
  });

  it("does not lead without a database, even if former followers still vote for it", () => {
    for (const [options, decisions] of [
      [{}, [[PeerState.LEADING, 2n]]],
      [noDatabase, []],
    ] as const) {
      const peer = new TestPeer(2n, options).startElection();
      for (const sid of [1n, 3n]) peer.receive(sid, { leader: 2n, state: PeerState.FOLLOWING });
      expect(peer.decisions).to.deep.equal(decisions);
    }
  });

  it("does not count a peer with no database toward a digest mismatch override", () => {
    for (const [zxid, count] of [
      [4n, 1],
      [-1n, 0],
    ] as const) {
      const peer = new TestPeer(3n, { isSuspect: true, hasOverride: true }).startElection();
      peer.receive(1n, { zxid });
      peer.election.tick(6000);
      expect(peer.suspectCandidacyCount).to.equal(count);
    }
  });

  it("resends its vote at least every two seconds if it has no database", () => {
    const { election } = new TestPeer(2n, noDatabase).startElection();
    for (let count = 0; count < 10; count++) {
      const nowMs = election.deadlineMs;
      election.tick(nowMs);
      expect(election.deadlineMs - nowMs).to.be.within(200, 2000);
    }
  });

  it("loses quorum support only if a voter that it needs changes its vote", () => {
    const peer = new TestPeer().startElection();
    peer.receive(1n, { leader: 2n });
    peer.election.tick(200);
    peer.receive(3n, { leader: 3n }, 201);
    expect(peer.election.hasQuorumSupport).to.equal(true);
    peer.receive(1n, { leader: 3n }, 202);
    expect(peer.election.hasQuorumSupport).to.equal(false);
  });

  it("keeps the support of a needed observer that starts another election", () => {
    const peer = new TestPeer();
    const state = { sid: 2n, isParticipant: true, currentEpoch: 1n, lastLoggedZxid: 5n, dataLoss: null };
    peer.election.startElection(
      state,
      { committed: threeVoterConfig, lastSeen: createMajorityConfig([2n, 4n], 9n) },
      0,
    );
    for (const sid of [1n, 4n]) peer.receive(sid, { leader: 2n });
    peer.election.tick(200);
    peer.receive(4n, { leader: noVote, zxid: noVote, peerEpoch: noVote, electionEpoch: 2n }, 201);
    expect([peer.decisions, peer.election.hasQuorumSupport]).to.deep.equal([[[PeerState.LEADING, 2n]], true]);
  });

  it("loses quorum support if a voter starts a new round during the finalize wait", () => {
    const peer = new TestPeer().startElection();
    peer.receive(1n, { leader: 2n });
    peer.receive(1n, { leader: 3n, zxid: 4n, electionEpoch: 2n });
    peer.election.tick(200);
    expect([peer.decisions, peer.election.hasQuorumSupport]).to.deep.equal([
      [[PeerState.LEADING, 2n]],
      false,
    ]);
  });

  it("has quorum support as a designated leader until the other voters vote for another server", () => {
    const peer = new TestPeer();
    peer.election.setDesignatedLeader(2n, 5n, true);
    peer.receive(1n, { leader: 3n });
    expect(peer.election.hasQuorumSupport).to.equal(true);
    peer.receive(3n, { leader: 3n });
    expect(peer.election.hasQuorumSupport).to.equal(false);
  });

  it("lacks quorum support if the voters chose another server before it became the designated leader", () => {
    const peer = new TestPeer();
    for (const sid of [1n, 3n]) peer.receive(sid, { leader: 3n });
    peer.election.setDesignatedLeader(2n, 5n, true);
    expect(peer.election.hasQuorumSupport).to.equal(false);
  });

  it("sends its initial vote to all other voters", () => {
    const peer = new TestPeer().startElection();
    expect(peer.sent.map(([, { state, config }]) => [state, config])).to.deep.equal([
      [PeerState.LOOKING, threeVoterConfig.text],
      [PeerState.LOOKING, threeVoterConfig.text],
    ]);
    expect(peer.takeSent()).to.deep.equal(["1: 2 5 1 1", "3: 2 5 1 1"]);
  });

  it("prefers the higher epoch, then the higher zxid, then the higher server ID", () => {
    const betterVotes: Partial<Notification>[] = [
      { leader: 1n, peerEpoch: 2n, zxid: 0n },
      { leader: 1n, zxid: 6n },
      { leader: 3n },
    ];
    for (const vote of betterVotes) {
      const peer = new TestPeer().startElection();
      peer.takeSent();
      peer.receive(3n, vote);
      const { leader, zxid = 5n, peerEpoch = 1n } = vote;
      expect(peer.takeSent()).to.deep.equal([
        `1: ${leader} ${zxid} 1 ${peerEpoch}`,
        `3: ${leader} ${zxid} 1 ${peerEpoch}`,
      ]);
    }
    const peer = new TestPeer().startElection();
    peer.takeSent();
    peer.receive(3n, { leader: 3n, zxid: 4n });
    peer.receive(1n, { leader: 3n, peerEpoch: 0n, zxid: 9n });
    peer.receive(1n, { leader: 1n });
    expect(peer.takeSent()).to.deep.equal([]);
  });

  it("never prefers a server with zero weight", () => {
    const config = createMajorityConfig([1n, 2n, 3n], 0n, new Map([[3n, 0]]));
    const peer = new TestPeer(2n, { config }).startElection();
    peer.takeSent();
    peer.receive(3n, { leader: 3n, zxid: 100n });
    expect(peer.takeSent()).to.deep.equal([]);
  });

  it("counts a vote that arrived shortly before this server detected the loss of the leader", () => {
    for (const [detectedAtMs, isCounted] of [
      [1200, true],
      [1201, false],
    ] as const) {
      const peer = new TestPeer(1n).startElection();
      peer.receive(2n, { leader: 3n, state: PeerState.FOLLOWING });
      peer.receive(3n, { leader: 3n, state: PeerState.LEADING });
      expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
      peer.receive(2n, { leader: 2n, electionEpoch: 2n }, 1000);
      peer.takeSent();
      peer.startElection(detectedAtMs);
      const initialVotes = ["2: 1 5 2 1", "3: 1 5 2 1"];
      expect(peer.takeSent()).to.deep.equal(
        isCounted ? [...initialVotes, "2: 2 5 2 1", "3: 2 5 2 1"] : initialVotes,
      );
    }
  });

  it("leads if a quorum votes for it and no better vote arrives within 200 ms", () => {
    const peer = new TestPeer(3n).startElection();
    peer.receive(2n, { leader: 3n }, 10);
    peer.election.tick(209);
    expect(peer.decisions).to.deep.equal([]);
    expect(peer.election.deadlineMs).to.equal(210);
    peer.election.tick(210);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 3n]]);
  });

  it("switches to a better vote that arrives during the 200 ms finalize wait", () => {
    const peer = new TestPeer(2n).startElection();
    peer.receive(1n, { leader: 2n }, 0);
    peer.receive(1n, { leader: 2n }, 150);
    peer.election.tick(200);
    expect(peer.decisions).to.deep.equal([]);
    peer.takeSent();
    peer.receive(3n, {}, 300);
    expect(peer.takeSent()).to.deep.equal(["1: 3 5 1 1", "3: 3 5 1 1"]);
    peer.election.tick(500);
    expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
  });

  it("does not count votes for a different leader, zxid or epoch toward its quorum", () => {
    for (const vote of [{ zxid: 4n }, { peerEpoch: 0n }, { leader: 1n }]) {
      const peer = new TestPeer(2n).startElection();
      peer.receive(1n, { leader: 2n, ...vote }, 0);
      expect(peer.election.deadlineMs).to.equal(200);
      peer.election.tick(200);
      expect(peer.decisions).to.deep.equal([]);
    }
  });

  it("discards earlier votes when it adopts a newer round", () => {
    const peer = new TestPeer(2n, { config: createMajorityConfig([1n, 2n, 3n, 4n, 5n]) }).startElection();
    peer.receive(1n, { leader: 2n });
    peer.takeSent();
    peer.receive(3n, { leader: 1n, zxid: 4n, electionEpoch: 7n }, 10);
    expect(peer.election.logicalClock).to.equal(7n);
    expect(peer.takeSent()[0]).to.equal("1: 2 5 7 1");
    peer.receive(4n, { leader: 2n, electionEpoch: 7n }, 10);
    // If the vote from the older round still counted, there would be three votes, which is a quorum.
    peer.election.tick(210);
    expect(peer.decisions).to.deep.equal([]);
    peer.receive(5n, { leader: 2n, electionEpoch: 7n }, 210);
    peer.election.tick(410);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 2n]]);
  });

  it("wraps the logical clock around when it overflows a 64-bit integer", () => {
    const peer = new TestPeer(2n).startElection();
    const maxElectionEpoch = 2n ** 63n - 1n;
    peer.receive(3n, { leader: 3n, electionEpoch: maxElectionEpoch });
    peer.startElection().takeSent();
    expect(peer.election.logicalClock).to.equal(-(2n ** 63n));
    peer.receive(1n, { leader: 2n, electionEpoch: -(2n ** 63n) });
    peer.election.tick(200);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 2n]]);
  });

  it("ignores a worse vote from a newer round during the finalize wait", () => {
    const peer = new TestPeer(2n).startElection();
    peer.receive(1n, { leader: 2n });
    peer.receive(3n, { leader: 1n, zxid: 4n, electionEpoch: 7n }, 10);
    expect(peer.election.logicalClock).to.equal(1n);
    peer.election.tick(210);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 2n]]);
  });

  it("sends its current vote to a peer that is in an older round", () => {
    const peer = new TestPeer(2n).startElection().startElection();
    peer.takeSent();
    peer.receive(3n, { electionEpoch: 1n });
    expect(peer.takeSent()).to.deep.equal(["3: 2 5 2 1"]);
  });

  it("never elects a server outside the configuration, even if a quorum votes for it", () => {
    const peer = new TestPeer().startElection();
    for (const voter of [1n, 3n]) peer.receive(voter, { leader: 99n, zxid: 1000n });
    peer.election.tick(1000);
    expect(peer.decisions).to.deep.equal([]);
  });

  it("replies to a server outside the configuration without counting its vote", () => {
    const peer = new TestPeer(2n).startElection();
    peer.takeSent();
    peer.receive(99n, { leader: 99n, zxid: 1000n, electionEpoch: 50n });
    expect(peer.takeSent()).to.deep.equal(["99: 2 5 1 1"]);
    peer.receive(3n, { leader: 99n, zxid: 1000n });
    expect(peer.takeSent()).to.deep.equal([]);
    expect(peer.election.logicalClock).to.equal(1n);
  });

  it("joins an established leader once the leader and a quorum confirm it", () => {
    const peer = new TestPeer(1n).startElection();
    const leaderVote = { leader: 3n, zxid: 2n, electionEpoch: 9n, peerEpoch: 4n };
    peer.receive(2n, { ...leaderVote, state: PeerState.FOLLOWING });
    expect(peer.decisions).to.deep.equal([]);
    peer.receive(3n, { ...leaderVote, zxid: 1n, state: PeerState.LEADING });
    expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
    expect(peer.election.logicalClock).to.equal(9n);
  });

  it("does not join a leader until the leader itself reports LEADING", () => {
    const peer = new TestPeer(1n, { config: createMajorityConfig([1n, 2n, 3n, 4n, 5n]) }).startElection();
    for (const sid of [2n, 3n, 4n])
      peer.receive(sid, { leader: 5n, electionEpoch: 9n, state: PeerState.FOLLOWING });
    expect(peer.decisions).to.deep.equal([]);
  });

  it("replies to a LOOKING server with the current leader after the election", () => {
    const peer = new TestPeer(2n).startElection();
    peer.receive(3n, { leader: 3n }, 0);
    peer.election.tick(200);
    peer.election.onEstablished(6n);
    peer.takeSent();
    peer.receive(1n, { electionEpoch: 12n }, 1000);
    expect(peer.sent.map(([, { state }]) => state)).to.deep.equal([PeerState.FOLLOWING]);
    expect(peer.takeSent()).to.deep.equal(["1: 3 5 1 6"]);
    expect(peer.lookingSids).to.deep.equal([1n]);
    peer.receive(1n, { state: PeerState.FOLLOWING }, 1000);
    expect(peer.takeSent()).to.deep.equal([]);
  });

  it("resends its votes with exponential backoff from 200 ms up to one minute", () => {
    const peer = new TestPeer(1n).startElection();
    const delaysMs: number[] = [];
    for (let nowMs = 0; delaysMs.length < 11;) {
      delaysMs.push(peer.election.deadlineMs - nowMs);
      nowMs = peer.election.deadlineMs;
      peer.takeSent();
      peer.election.tick(nowMs);
      expect(peer.takeSent()).to.deep.equal(["2: 1 5 1 1", "3: 1 5 1 1"]);
    }
    expect(delaysMs).to.deep.equal([200, 400, 800, 1600, 3200, 6400, 12800, 25600, 51200, 60000, 60000]);
  });

  it("resends its votes even if worse votes keep arriving", () => {
    const peer = new TestPeer(3n).startElection();
    peer.takeSent();
    const resendTimesMs: number[] = [];
    for (let nowMs = 190; nowMs < 2000; nowMs += 190) {
      peer.receive(2n, { zxid: 4n }, nowMs);
      peer.election.tick(nowMs);
      if (peer.takeSent().length > 0) resendTimesMs.push(nowMs);
    }
    // The votes are resent after 400 ms, and again after another 800 ms.
    expect(resendTimesMs).to.deep.equal([570, 1520]);
  });

  it("discovers the leader as an observer without voting for itself", () => {
    const peer = new TestPeer(9n, { isParticipant: false }).startElection();
    expect(peer.takeSent()).to.deep.equal(
      [1n, 2n, 3n].map((sid) => `${sid}: ${noVote} ${noVote} 1 ${noVote}`),
    );
    peer.receive(2n, { leader: 3n, state: PeerState.FOLLOWING, electionEpoch: 4n });
    peer.receive(3n, { leader: 3n, state: PeerState.LEADING, electionEpoch: 4n });
    expect(peer.decisions).to.deep.equal([[PeerState.OBSERVING, 3n]]);
  });

  it("does not take the previous result of LOOKING voters for a decision as an observer, and keeps asking", () => {
    const { election, decisions } = new TestPeer(9n, { isParticipant: false }).startElection();
    const previousResult = {
      leader: 3n,
      zxid: 5n,
      electionEpoch: 2n,
      peerEpoch: 1n,
      state: PeerState.LOOKING,
    };
    for (let count = 0, nowMs = 0; count < 10; count++) {
      for (const sid of [1n, 2n])
        election.handleNotification(
          sid,
          decodeNotification({ ...previousResult, version: notificationVersion, config: "" }, null),
          nowMs,
        );
      expect(election.deadlineMs - nowMs).to.be.at.most(2000);
      nowMs = election.deadlineMs;
      election.tick(nowMs);
    }
    expect(decisions).to.deep.equal([]);
  });

  it("proposes no candidate while it is not a voter in the configuration", () => {
    const peer = new TestPeer(4n).startElection();
    expect(peer.takeSent()[0]).to.equal(`1: ${noVote} 5 1 1`);
  });

  it("ignores votes from servers that have no log", () => {
    const peer = new TestPeer(2n).startElection();
    peer.takeSent();
    peer.receive(3n, { zxid: -1n, peerEpoch: 9n });
    expect(peer.takeSent()).to.deep.equal([]);
  });

  it("elects itself if it is the only voter", () => {
    const peer = new TestPeer(1n, { config: createMajorityConfig([1n]) }).startElection();
    peer.election.tick(200);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 1n]]);
  });

  it("stops the election if it adopts a newer configuration with different members", () => {
    const newerConfig = createMajorityConfig([1n, 2n, 3n], 5n);
    const largerConfig = createMajorityConfig([1n, 2n, 3n, 4n], 6n);
    const peer = new TestPeer(2n, { reconfigEnabled: true }).startElection();
    peer.receive(1n, { leader: 2n }, 0, newerConfig);
    expect(peer.adoptedConfigs).to.deep.equal([[5n, false]]);
    expect(peer.election.deadlineMs).to.equal(200);
    peer.receive(3n, {}, 0, largerConfig);
    expect(peer.adoptedConfigs).to.deep.equal([
      [5n, false],
      [6n, true],
    ]);
    expect(peer.election.deadlineMs).to.equal(Number.POSITIVE_INFINITY);
    peer.receive(1n, { leader: 2n }, 0);
    peer.election.tick(1000);
    expect(peer.decisions).to.deep.equal([]);
  });

  it("ignores newer configurations if reconfig is disabled or the election is over", () => {
    const largerConfig = createMajorityConfig([1n, 2n, 3n, 4n], 6n);
    const peer = new TestPeer(2n).startElection();
    peer.receive(1n, { leader: 2n }, 0, largerConfig);
    peer.election.tick(200);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 2n]]);
    const soleVoter = new TestPeer(1n, {
      config: createMajorityConfig([1n]),
      reconfigEnabled: true,
    }).startElection();
    soleVoter.election.tick(200);
    soleVoter.receive(1n, {}, 300, largerConfig);
    expect([peer.adoptedConfigs, soleVoter.adoptedConfigs]).to.deep.equal([[], []]);
  });

  it("requires a quorum of both the committed and the last seen configuration", () => {
    const decisions: PeerState[] = [];
    const electionState = {
      sid: 3n,
      isParticipant: true,
      lastLoggedZxid: 5n,
      currentEpoch: 1n,
      dataLoss: null,
    };
    const configs = { committed: threeVoterConfig, lastSeen: createMajorityConfig([3n, 4n, 5n], 8n) };
    const election = new FastLeaderElection(
      new VoterTable(),
      electionState,
      configs,
      {
        send: () => {},
        onDecided: (state) => decisions.push(state),
        adoptConfig: () => {},
        onVoterLooking: () => {},
        onSuspectCandidacy: () => {},
      },
      defaultEnsembleConfig,
    );
    election.startElection(electionState, configs, 0);
    const vote = { leader: 3n, zxid: 5n, electionEpoch: 1n, peerEpoch: 1n, state: PeerState.LOOKING };
    const receiveVote = (sid: bigint): void =>
      election.handleNotification(sid, decodeNotification({ ...vote, version: 2, config: "" }, null), 0);
    receiveVote(1n);
    receiveVote(2n);
    expect(election.deadlineMs).to.equal(200);
    election.tick(200);
    expect(decisions).to.deep.equal([]);
    receiveVote(4n);
    election.tick(400);
    expect(decisions).to.deep.equal([PeerState.LEADING]);
  });

  it("joins an established leader using the committed configuration, not a newer uncommitted one", () => {
    const decisions: [PeerState, bigint][] = [];
    const electionState = {
      sid: 3n,
      isParticipant: true,
      lastLoggedZxid: 9n,
      currentEpoch: 1n,
      dataLoss: null,
    };
    const configs = { committed: threeVoterConfig, lastSeen: createMajorityConfig([1n, 3n], 8n) };
    const election = new FastLeaderElection(
      new VoterTable(),
      electionState,
      configs,
      {
        send: () => {},
        onDecided: (state, { leader }) => decisions.push([state, leader]),
        adoptConfig: () => {},
        onVoterLooking: () => {},
        onSuspectCandidacy: () => {},
      },
      defaultEnsembleConfig,
    );
    election.startElection(electionState, configs, 0);
    const vote = {
      leader: 2n,
      zxid: 5n,
      electionEpoch: 7n,
      peerEpoch: 2n,
      version: 2,
      config: "",
    };
    election.handleNotification(1n, decodeNotification({ ...vote, state: PeerState.FOLLOWING }, null), 0);
    expect(decisions).to.deep.equal([]);
    election.handleNotification(2n, decodeNotification({ ...vote, state: PeerState.LEADING }, null), 0);
    expect(decisions).to.deep.equal([[PeerState.FOLLOWING, 2n]]);
  });

  it("accepts a candidate with a shorter log if this server is not a voter", () => {
    const joiningPeer = new TestPeer(9n, { zxid: 7n }).startElection();
    expect(joiningPeer.takeSent()[0]).to.equal(`1: ${noVote} 7 1 1`);
    joiningPeer.receive(2n, {});
    expect(joiningPeer.takeSent()[0]).to.equal("1: 2 5 1 1");
  });

  it("waits for a new epoch before joining a leader if isEarlyCandidate is set", () => {
    const joiningPeer = new TestPeer(9n, {
      zxid: 7n,
      isEarlyCandidate: true,
      isParticipant: false,
    }).startElection();
    expect(joiningPeer.takeSent()[0]).to.equal("1: 9 7 1 1");
    const announceLeader = (peerEpoch: bigint): void => {
      joiningPeer.receive(1n, { leader: 2n, state: PeerState.FOLLOWING, peerEpoch });
      joiningPeer.receive(2n, { state: PeerState.LEADING, peerEpoch });
    };
    announceLeader(1n);
    expect(joiningPeer.decisions).to.deep.equal([]);
    announceLeader(2n);
    expect(joiningPeer.decisions).to.deep.equal([[PeerState.OBSERVING, 2n]]);
  });

  it("replies to another non-voter with an empty vote when running as an observer", () => {
    const observer = new TestPeer(9n, { isParticipant: false }).startElection();
    observer.takeSent();
    observer.receive(8n, {});
    expect(observer.takeSent()).to.deep.equal([`8: ${noVote} ${noVote} 1 ${noVote}`]);
  });

  it("adopts an older round once as a non-voter and does not reply, to avoid an endless exchange", () => {
    const observer = new TestPeer(9n, { isParticipant: false }).startElection().startElection();
    observer.takeSent();
    observer.receive(2n, { electionEpoch: 1n });
    expect(observer.takeSent()).to.deep.equal(["1: 2 5 1 1", "2: 2 5 1 1", "3: 2 5 1 1"]);
    observer.receive(1n, { electionEpoch: 0n });
    expect(observer.takeSent()).to.deep.equal([]);
    const voter = new TestPeer(3n).startElection().startElection();
    voter.takeSent();
    voter.receive(2n, { electionEpoch: 1n });
    expect(voter.takeSent()).to.deep.equal(["2: 3 5 2 1"]);
  });
});

describe("FastLeaderElection on a server with no data", () => {
  const emptyVote = { zxid: 0n, peerEpoch: 0n };
  const createEmptyPeer = (options = {}): TestPeer =>
    new TestPeer(2n, { zxid: 0n, epoch: 0n, dataLoss: "empty", ...options }).startElection();
  /** Sends a voter's first vote, and its vote in the round that the empty server then starts. */
  const takePart = (peer: TestPeer, sid: bigint, vote: Partial<Notification>): void => {
    peer.receive(sid, vote);
    peer.election.tick(peer.election.deadlineMs);
    peer.receive(sid, { ...vote, electionEpoch: peer.election.logicalClock });
  };
  const waitForDecisions = (peer: TestPeer): unknown => {
    peer.election.tick(10_000);
    return peer.decisions;
  };

  for (const [title, vote] of [
    ["has transactions", {}],
    ["has an epoch but no transactions", { zxid: 0n }],
  ] as const)
    it(`abstains while one peer is down and the other peer ${title}`, () => {
      const peer = createEmptyPeer();
      takePart(peer, 1n, vote);
      expect(waitForDecisions(peer)).to.deep.equal([]);
      expect(peer.takeSent().filter((line) => !/: 2 0 [12] 0$/.test(line))).to.deep.equal([]);
      expect(peer.election.awaitedVoters).to.deep.equal([3n]);
    });

  it("does not take a vote that a new connection repeats as proof that the voter takes part", () => {
    const peer = createEmptyPeer();
    const oldVote = { zxid: 1n, electionEpoch: 4n };
    peer.receive(3n, oldVote);
    // Server 1 lags behind, and joins every round. Server 3 repeats its vote on each new connection.
    for (let i = 0; i < 3; i++) {
      peer.receive(1n, { electionEpoch: peer.election.logicalClock });
      peer.receive(3n, oldVote);
      peer.election.tick(peer.election.deadlineMs);
    }
    expect(waitForDecisions(peer)).to.deep.equal([]);
    expect(peer.election.awaitedVoters).to.deep.equal([3n]);
    peer.receive(3n, { zxid: 9n, electionEpoch: peer.election.logicalClock });
    expect(waitForDecisions(peer)).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
  });

  for (const [title, versions, electionEpoch, decisions] of [
    [
      "leads if both have the override",
      [VoteVersion.override, VoteVersion.override],
      2n,
      [[PeerState.LEADING, 2n]],
    ],
    ["abstains if one lacks the override", [VoteVersion.override, notificationVersion], 2n, []],
    ["abstains if their votes may be old", [VoteVersion.override, VoteVersion.override], 1n, []],
  ] as const)
    it(`is elected by two voters after losing its logs, and ${title}`, () => {
      const peer = createEmptyPeer({ dataLoss: "lostLogs", zxid: 9n });
      const vote = { leader: 2n, zxid: 9n, peerEpoch: 0n };
      for (const round of [1n, electionEpoch])
        for (const [i, sid] of [1n, 3n].entries())
          peer.receive(sid, { ...vote, version: versions[i], electionEpoch: round });
      expect(waitForDecisions(peer)).to.deep.equal(decisions);
    });

  it("repeats its vote once for a voter with the override that proposes worse data", () => {
    const peer = createEmptyPeer({ dataLoss: "lostLogs", zxid: 9n });
    peer.takeSent();
    for (let i = 0; i < 2; i++) peer.receive(1n, { zxid: 8n, peerEpoch: 0n, version: VoteVersion.override });
    peer.receive(3n, { zxid: 9n, peerEpoch: 0n, version: VoteVersion.override });
    expect(peer.takeSent()).to.deep.equal(["1: 2 9 1 0"]);
  });

  it("does not trust a repeated vote that reports no database", () => {
    const peer = createEmptyPeer();
    peer.receive(3n, { zxid: -1n, peerEpoch: -1n });
    takePart(peer, 1n, {});
    expect([waitForDecisions(peer), peer.election.awaitedVoters]).to.deep.equal([[], [3n]]);
  });

  it("joins a new round without supporting a candidate if it has no database", () => {
    const peer = createEmptyPeer(noDatabase);
    peer.takeSent();
    peer.receive(1n, { electionEpoch: 4n });
    expect(peer.takeSent()).to.deep.equal(["1: 2 -1 4 -1", "3: 2 -1 4 -1"]);
  });

  it("abstains if it has only a standalone snapshot and a peer has an epoch", () => {
    const peer = createEmptyPeer({ zxid: 9n });
    takePart(peer, 1n, { zxid: 0x1_0000_0005n });
    expect(waitForDecisions(peer)).to.deep.equal([]);
    expect(peer.election.awaitedVoters).to.deep.equal([3n]);
  });

  it("abstains after its first synchronization was interrupted", () => {
    const peer = createEmptyPeer({ zxid: 0x1_0000_0009n });
    takePart(peer, 1n, { zxid: 0x1_0000_0005n });
    expect(waitForDecisions(peer)).to.deep.equal([]);
  });

  for (const [title, vote, leader] of [
    ["is also empty", emptyVote, 1n],
    ["has no database", { zxid: -1n, peerEpoch: -1n }, 1n],
    ["has corrupt data", { zxid: -1n, peerEpoch: 0n }, null],
    ["has a digest mismatch", { leader: 2n, zxid: noVote, peerEpoch: noVote }, null],
  ] as const)
    it(`${leader === null ? "abstains" : "votes"} if one peer has data and the other peer ${title}`, () => {
      const peer = createEmptyPeer();
      takePart(peer, 1n, {});
      takePart(peer, 3n, vote);
      peer.election.tick(1000);
      expect(waitForDecisions(peer)).to.deep.equal(leader === null ? [] : [[PeerState.FOLLOWING, leader]]);
      expect(peer.election.hasAbstained).to.equal(false);
    });

  it("withdraws its vote for an empty server after learning that the ensemble has data", () => {
    const peer = createEmptyPeer();
    peer.receive(3n, emptyVote);
    peer.receive(1n, { leader: 2n, zxid: noVote, peerEpoch: noVote }, 100);
    expect(waitForDecisions(peer)).to.deep.equal([]);
  });

  it("does not elect an empty server after a voter with standalone data goes down", () => {
    const peer = createEmptyPeer();
    peer.receive(1n, { peerEpoch: 0n });
    peer.startElection().receive(3n, { ...emptyVote, electionEpoch: 2n });
    expect(waitForDecisions(peer)).to.deep.equal([]);
  });

  it("votes for a server with standalone data without waiting for all voters", () => {
    const peer = createEmptyPeer();
    peer.receive(1n, { peerEpoch: 0n });
    expect(waitForDecisions(peer)).to.deep.equal([[PeerState.FOLLOWING, 1n]]);
  });

  it("abstains after following a repeated vote from the ensemble's first election", () => {
    const peer = createEmptyPeer();
    peer.receive(3n, emptyVote);
    peer.election.tick(200);
    takePart(peer.startElection(300), 1n, { electionEpoch: 2n });
    expect(waitForDecisions(peer)).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
    expect(peer.election.awaitedVoters).to.deep.equal([3n]);
  });

  it("stays in the round while the other voters exchange their votes", () => {
    const peer = createEmptyPeer();
    for (const sid of [1n, 3n]) peer.receive(sid, {});
    expect(peer.election.logicalClock).to.equal(1n);
  });

  for (const options of [{ dataLoss: "lostLogs" }, { dataLoss: "corrupt", zxid: -1n }, noDatabase]) {
    it(`abstains even if all voters take part (${options.dataLoss})`, () => {
      const peer = createEmptyPeer(options);
      takePart(peer, 1n, {});
      takePart(peer, 3n, emptyVote);
      expect(waitForDecisions(peer)).to.deep.equal([]);
      expect(peer.sent.filter(([, { leader }]) => leader !== 2n)).to.deep.equal([]);
    });

    it(`stays out of the epoch quorum only until it has synchronized (${options.dataLoss})`, () => {
      const peer = createEmptyPeer(options);
      peer.receive(1n, { leader: 3n, state: PeerState.FOLLOWING });
      peer.receive(3n, { state: PeerState.LEADING });
      expect(peer.election.hasAbstained).to.equal(true);
      peer.election.onEstablished(1n);
      peer.election.setDesignatedLeader(1n, 6n, true);
      expect(peer.election.hasAbstained).to.equal(false);
    });
  }

  it("does not respond to repeated votes as an observer without a database", () => {
    const peer = new TestPeer(4n, { ...noDatabase, isParticipant: false }).startElection();
    peer.receive(1n, { electionEpoch: 5n });
    peer.takeSent();
    peer.receive(2n, { electionEpoch: 3n });
    peer.receive(1n, { electionEpoch: 5n });
    expect(peer.takeSent()).to.deep.equal([]);
  });

  it("votes if the operator override has cleared the state", () => {
    const peer = createEmptyPeer({ dataLoss: null });
    peer.receive(1n, {});
    expect(waitForDecisions(peer)).to.deep.equal([[PeerState.FOLLOWING, 1n]]);
  });

  it("keeps hasAbstained set after joining an established leader", () => {
    const peer = createEmptyPeer();
    peer.receive(1n, { leader: 3n, state: PeerState.FOLLOWING });
    peer.receive(3n, { state: PeerState.LEADING });
    expect([peer.decisions, peer.election.hasAbstained]).to.deep.equal([[[PeerState.FOLLOWING, 3n]], true]);
  });

  it("does not lead even if former followers still vote for it", () => {
    const peer = createEmptyPeer();
    for (const sid of [1n, 3n]) peer.receive(sid, { leader: 2n, state: PeerState.FOLLOWING });
    expect(peer.decisions).to.deep.equal([]);
  });
});

describe("FastLeaderElection while the member lists differ", () => {
  const config = createMajorityConfig([1n, 2n, 3n, 4n, 5n]);
  const following = { state: PeerState.FOLLOWING, leader: 3n, peerEpoch: 2n };
  const leading = { ...following, state: PeerState.LEADING };

  /** Returns server 1 in the finalize wait, with the votes of the two new servers. */
  function startWithNewQuorum(): TestPeer {
    const peer = new TestPeer(1n, { config }).startElection();
    for (const sid of [4n, 5n]) peer.receive(sid, { leader: 5n }, 0, config);
    return peer;
  }

  function runUntil({ election }: TestPeer, endMs: number): void {
    while (election.deadlineMs <= endMs) election.tick(election.deadlineMs);
  }

  it("waits until a voter that has reported a leader with a disjoint quorum votes again", () => {
    const peer = startWithNewQuorum();
    peer.receive(2n, following, 0, threeVoterConfig);
    for (let nowMs = 0; nowMs < 66_000; nowMs += 2000) {
      if (nowMs === 60_000) {
        expect([peer.decisions, peer.election.conflictingVoters]).to.deep.equal([[], [2n]]);
        peer.receive(2n, { leader: 5n }, nowMs, config);
      }
      // The candidate is running, so it resends its vote.
      peer.receive(5n, { leader: 5n }, nowMs, config);
      runUntil(peer, nowMs + 2000);
    }
    expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 5n]]);
  });

  it("does not complete the quorum of a second leader", () => {
    const peer = startWithNewQuorum();
    peer.receive(2n, following, 0, threeVoterConfig);
    peer.receive(5n, { state: PeerState.LEADING }, 0, config);
    runUntil(peer, 1000);
    expect(peer.decisions).to.deep.equal([]);
  });

  it("waits for LOOKING voters only if they form a quorum of their list", () => {
    const decisionCounts = [[2n], [2n, 3n]].map((sids) => {
      const peer = startWithNewQuorum();
      for (const sid of sids) peer.receive(sid, {}, 0, threeVoterConfig);
      runUntil(peer, 1000);
      return peer.decisions.length;
    });
    expect(decisionCounts).to.deep.equal([1, 0]);
  });

  it("joins a leader whose list includes this server", () => {
    const peer = startWithNewQuorum();
    peer.receive(2n, following, 0, threeVoterConfig);
    peer.receive(3n, leading, 0, threeVoterConfig);
    expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 3n]]);
  });

  it("does not complete the quorum of the leader's list with its own vote", () => {
    const peer = new TestPeer(1n, { config }).startElection();
    peer.receive(3n, { leader: 3n }, 0, threeVoterConfig);
    peer.receive(3n, { leader: 3n, state: PeerState.LEADING }, 0, threeVoterConfig);
    runUntil(peer, 1000);
    expect(peer.decisions).to.deep.equal([]);
  });

  it("waits for a LOOKING voter that has a quorum with an unlisted candidate", () => {
    const peer = new TestPeer(1n, { config: createMajorityConfig([1n, 2n, 4n]) }).startElection();
    peer.receive(4n, { leader: 4n }, 0, createMajorityConfig([1n, 2n, 4n]));
    peer.receive(2n, { leader: 3n }, 0, threeVoterConfig);
    runUntil(peer, 1000);
    expect([peer.decisions, peer.election.conflictingVoters]).to.deep.equal([[], [2n]]);
  });

  it("does not lead with the vote of a server that has moved on to an unlisted candidate", () => {
    const peer = new TestPeer(3n).startElection();
    peer.receive(2n, { leader: 3n }, 0, config);
    peer.receive(2n, { leader: 4n }, 10, config);
    runUntil(peer, 1000);
    expect(peer.decisions).to.deep.equal([]);
  });

  it("does not count the votes of a round that the voters with the other list have left", () => {
    const leader = new TestPeer(3n, { config }).startElection();
    for (const sid of [1n, 2n]) leader.receive(sid, { leader: 3n }, 0, threeVoterConfig);
    for (const sid of [4n, 5n]) leader.receive(sid, { leader: 3n }, 0, config);
    for (const sid of [1n, 2n]) leader.receive(sid, { leader: 2n, electionEpoch: 2n }, 10, threeVoterConfig);
    runUntil(leader, 1000);
    expect(leader.decisions).to.deep.equal([]);
  });

  it("does not mistake the previous leader in a reply to an unlisted server for a candidate", () => {
    const peer = new TestPeer(5n, { config }).startElection();
    for (const sid of [3n, 4n]) peer.receive(sid, { leader: 5n }, 0, config);
    peer.receive(1n, { leader: 2n }, 0, threeVoterConfig);
    runUntil(peer, 1000);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 5n]]);
  });

  it("is not delayed by the later round of a voter whose vote does not count", () => {
    const peer = startWithNewQuorum();
    peer.receive(2n, { zxid: -1n, electionEpoch: 5n }, 10, threeVoterConfig);
    runUntil(peer, 210);
    expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 5n]]);
  });

  it("stops finalizing if a supporter rejoins a leader with a disjoint quorum", () => {
    const peer = new TestPeer().startElection();
    peer.receive(1n, { leader: 2n }, 0, threeVoterConfig);
    peer.receive(3n, { leader: 2n }, 0, config);
    peer.receive(3n, { state: PeerState.FOLLOWING, leader: 5n, zxid: 4n, electionEpoch: 0n }, 10, config);
    runUntil(peer, 1000);
    expect(peer.decisions).to.deep.equal([]);
  });

  for (const isRunning of [true, false])
    it(`${isRunning ? "keeps proposing a running" : "stops proposing a stopped"} candidate during a conflict`, () => {
      const peer = new TestPeer(2n).startElection();
      for (let nowMs = 0; nowMs < 10_000; nowMs += 2500) {
        peer.receive(1n, { leader: 4n }, nowMs, createMajorityConfig([1n, 2n, 4n]));
        if (isRunning || nowMs === 0) peer.receive(3n, { leader: 3n }, nowMs, threeVoterConfig);
        runUntil(peer, nowMs + 2500);
      }
      expect([peer.decisions, peer.sent.at(-1)?.[1].leader]).to.deep.equal([[], isRunning ? 3n : 2n]);
    });

  it("stops proposing a candidate that has returned as an observer", () => {
    const otherConfig = createMajorityConfig([1n, 2n, 4n]);
    const peer = new TestPeer(2n).startElection();
    peer.receive(1n, { leader: 4n }, 0, otherConfig);
    peer.receive(3n, { leader: 3n }, 0, threeVoterConfig);
    for (let nowMs = 0; nowMs < 10_000; nowMs += 2500) {
      peer.receive(1n, { leader: 4n }, nowMs, otherConfig);
      peer.receive(3n, { leader: noVote }, nowMs, otherConfig);
      runUntil(peer, nowMs + 2500);
    }
    expect(peer.sent.at(-1)?.[1].leader).to.equal(2n);
  });

  it("stops proposing a silent candidate if the voters with the other list are in an older epoch", () => {
    const peer = new TestPeer(2n, { config }).startElection();
    peer.receive(1n, { peerEpoch: 0n }, 0, createMajorityConfig([1n, 2n, 4n, 5n, 6n]));
    peer.receive(5n, { leader: 3n }, 0, config);
    expect(peer.sent.at(-1)?.[1].leader).to.equal(3n);
    runUntil(peer, 15_000);
    expect(peer.sent.at(-1)?.[1].leader).to.equal(2n);
  });

  it("stops proposing such a candidate as quickly late in an election", () => {
    const peer = new TestPeer(2n, { config }).startElection();
    runUntil(peer, 60_000);
    peer.receive(1n, { peerEpoch: 0n }, 60_000, createMajorityConfig([1n, 2n, 4n, 5n, 6n]));
    peer.receive(5n, { leader: 3n }, 60_000, config);
    expect(peer.sent.at(-1)?.[1].leader).to.equal(3n);
    runUntil(peer, 70_000);
    expect(peer.sent.at(-1)?.[1].leader).to.equal(2n);
  });

  it("does not join the leader of a one-voter list", () => {
    const peer = new TestPeer().startElection();
    peer.receive(3n, leading, 0, createMajorityConfig([3n]));
    expect(peer.decisions).to.deep.equal([]);
  });

  for (const [title, sids, peerEpoch] of [
    ["is in an older epoch", [3n], 0n],
    ["needs one of the same voters", [1n, 2n, 3n, 4n], 2n],
  ] as const)
    it(`does not wait for a leader that ${title}`, () => {
      const peer = startWithNewQuorum();
      peer.receive(3n, { ...leading, peerEpoch }, 0, createMajorityConfig(sids));
      runUntil(peer, 1000);
      expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 5n]]);
    });
});

describe("FastLeaderElection on a server with a digest mismatch", () => {
  const createSuspectPeer = (): TestPeer => new TestPeer(3n, { isSuspect: true }).startElection();

  it("votes for an up-to-date peer instead of itself", () => {
    const peer = createSuspectPeer();
    // The placeholder vote ranks below every real vote. It proposes the recipient as the candidate, because a
    // ZooKeeper peer only accepts votes for valid voters.
    expect(peer.takeSent()).to.deep.equal([`1: 1 ${noVote} 1 ${noVote}`, `2: 2 ${noVote} 1 ${noVote}`]);
    peer.receive(1n, {}, 10);
    expect(peer.takeSent()).to.deep.equal(["1: 1 5 1 1", "2: 1 5 1 1"]);
    peer.election.tick(210);
    expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 1n]]);
    expect([peer.suspectCandidacyCount, peer.election.deadlineMs]).to.deep.equal([0, Infinity]);
  });

  it("votes neither for itself nor for a peer with an older log", () => {
    const peer = createSuspectPeer();
    peer.takeSent();
    peer.receive(1n, { zxid: 4n });
    peer.receive(1n, { zxid: 9n, peerEpoch: 0n });
    peer.receive(2n, { leader: 3n });
    peer.receive(1n, { zxid: 4n, electionEpoch: 2n });
    expect(peer.takeSent()).to.deep.equal([`1: 1 ${noVote} 2 ${noVote}`, `2: 2 ${noVote} 2 ${noVote}`]);
    for (const sid of [1n, 2n])
      peer.receive(sid, { leader: 3n, electionEpoch: 2n, state: PeerState.FOLLOWING });
    expect(peer.decisions).to.deep.equal([]);
  });

  const mismatchVote = { leader: 3n, zxid: noVote, peerEpoch: noVote };

  for (const [title, votes, count] of [
    ["waits if one peer is down and the other peer is behind", [{ zxid: 4n }], 0],
    ["waits if one peer is down and the other peer also has a mismatch", [mismatchVote], 0],
    ["waits if the only peer with an intact tree is behind", [mismatchVote, { zxid: 4n }], 0],
    ["runs for leader if every voter has a mismatch", [mismatchVote, mismatchVote], 1],
    [
      "runs for leader if every voter has a mismatch or is empty",
      [mismatchVote, { zxid: 0n, peerEpoch: 0n }],
      1,
    ],
  ] as const)
    it(title, () => {
      const peer = createSuspectPeer();
      for (const [i, vote] of votes.entries()) peer.receive(BigInt(i + 1), vote);
      for (let nowMs = 0; nowMs < 600_000; nowMs = peer.election.deadlineMs) peer.election.tick(nowMs);
      expect(peer.suspectCandidacyCount).to.equal(count);
    });

  it("runs for leader after the deferral timeout if the operator override is set", () => {
    const peer = new TestPeer(3n, { isSuspect: true, hasOverride: true }).startElection();
    // Without contact with other voters, the server waits indefinitely.
    for (let nowMs = 0; nowMs < 60_000; nowMs = peer.election.deadlineMs) peer.election.tick(nowMs);
    expect(peer.suspectCandidacyCount).to.equal(0);
    peer.receive(1n, { zxid: 4n }, 60_000);
    for (let nowMs = 60_000; nowMs < 65_000; nowMs = peer.election.deadlineMs) peer.election.tick(nowMs);
    expect([peer.suspectCandidacyCount, peer.election.deadlineMs]).to.deep.equal([0, 65_000]);
    peer.takeSent();
    peer.election.tick(65_000);
    expect([peer.suspectCandidacyCount, peer.takeSent()]).to.deep.equal([1, ["1: 3 5 1 1", "2: 3 5 1 1"]]);
    peer.receive(1n, { leader: 3n }, 65_010);
    peer.election.tick(65_210);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 3n]]);
  });

  it("waits only 200 ms before running for leader again after a failed candidacy", () => {
    const peer = createSuspectPeer();
    for (const sid of [1n, 2n]) peer.receive(sid, mismatchVote);
    peer.election.tick(5000);
    peer.startElection(6000);
    for (const sid of [1n, 2n]) peer.receive(sid, { ...mismatchVote, electionEpoch: 2n }, 6010);
    peer.election.tick(6209);
    expect(peer.suspectCandidacyCount).to.equal(1);
    peer.election.tick(6210);
    expect(peer.suspectCandidacyCount).to.equal(2);
  });

  it("joins an established leader even if that leader was elected with an older log", () => {
    const peer = createSuspectPeer();
    const leaderVote = { leader: 2n, zxid: 1n, electionEpoch: 7n, peerEpoch: 1n };
    peer.receive(1n, { ...leaderVote, state: PeerState.FOLLOWING });
    peer.receive(2n, { ...leaderVote, state: PeerState.LEADING });
    expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 2n]]);
  });

  it("votes for a peer without a mismatch even if it could form a quorum by itself", () => {
    const config: ElectionConfig = { ...threeVoterConfig, containsQuorum: (sids) => sids.has(3n) };
    const peer = new TestPeer(3n, { isSuspect: true, config }).startElection();
    peer.election.tick(1000);
    expect(peer.decisions).to.deep.equal([]);
    peer.receive(1n, {}, 1000);
    peer.election.tick(1200);
    expect(peer.decisions).to.deep.equal([[PeerState.FOLLOWING, 1n]]);
  });

  it("does not defer its candidacy if it is the only server", () => {
    const peer = new TestPeer(3n, { isSuspect: true, config: createMajorityConfig([3n]) }).startElection();
    peer.election.tick(200);
    expect(peer.decisions).to.deep.equal([[PeerState.LEADING, 3n]]);
  });
});
