import { expect } from "chai";
import { PeerState } from "../../../../../protocol/records/election.ts";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import { FastLeaderElection } from "../../../../../src/core/zab/election/fastLeaderElection.ts";
import { decodeNotification } from "../../../../../src/core/zab/election/notifications.ts";
import { VoterTable } from "../../../../../src/core/zab/election/voters.ts";
import { Oracle } from "../../../../../src/core/zab/quorum/oracle.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { defaultEnsembleConfig } from "../../../../harness/defaultOptions.ts";
import { createMajorityConfig } from "../election/simulatedEnsemble.ts";
import {
  epochZxid,
  formatServerLine,
  LeaderFixture,
  openSession,
  startEstablishedLeader,
} from "../leader/leaderFixture.ts";

const twoServerConfig = QuorumConfig.fromText([1, 2].map(formatServerLine).join("\n"));

/** A stub oracle that returns the value of `isAllowed` and counts its queries. */
class StubOracle {
  isAllowed = false;
  queryCount = 0;
  readonly oracle = new Oracle(() => {
    this.queryCount++;
    return this.isAllowed;
  });
}

describe("a server in a two-server ensemble with an oracle", () => {
  let stub: StubOracle;

  beforeEach(() => {
    stub = new StubOracle();
  });

  describe("in an election", () => {
    const electionState = {
      sid: 1n,
      isParticipant: true,
      lastLoggedZxid: 5n,
      currentEpoch: 1n,
      dataLoss: null,
    };

    function startElection(sids: readonly bigint[] = [1n, 2n]): {
      election: FastLeaderElection;
      decisions: string[];
    } {
      const decisions: string[] = [];
      const configs = { committed: createMajorityConfig(sids), lastSeen: null, oracle: stub.oracle };
      const election = new FastLeaderElection(
        new VoterTable(),
        electionState,
        configs,
        {
          send: () => undefined,
          onDecided: (state, { leader }) => decisions.push(`${state} ${leader}`),
          adoptConfig: () => undefined,
          onVoterLooking: () => undefined,
          onSuspectCandidacy: () => undefined,
        },
        defaultEnsembleConfig,
      );
      election.startElection(electionState, configs, 0);
      return { election, decisions };
    }

    function receiveVote(election: FastLeaderElection, state: PeerState, leader: bigint): void {
      const vote = { leader, zxid: 9n, electionEpoch: 7n, peerEpoch: 2n };
      election.handleNotification(
        2n,
        decodeNotification({ ...vote, state, version: 2, config: "" }, null),
        10,
      );
    }

    it("elects itself after 200 ms if the oracle allows it", () => {
      stub.isAllowed = true;
      const { election, decisions } = startElection();
      election.tick(election.deadlineMs - 1);
      expect(decisions).to.have.length(0);
      election.tick(election.deadlineMs);
      expect(decisions).to.have.length(1);
      expect(election.state).to.equal(PeerState.LEADING);
    });

    it("queries the oracle again each time the wait for votes times out", () => {
      const { election, decisions } = startElection();
      for (let i = 0; i < 3; i++) election.tick(election.deadlineMs);
      expect(decisions).to.have.length(0);
      stub.isAllowed = true;
      election.tick(election.deadlineMs);
      expect(election.state).to.equal(PeerState.LEADING);
    });

    it("follows a server that is already leading, regardless of the oracle", () => {
      for (const isAllowed of [false, true]) {
        stub.isAllowed = isAllowed;
        const { election, decisions } = startElection();
        receiveVote(election, PeerState.LEADING, 2n);
        expect(election.state, decisions.join()).to.equal(PeerState.FOLLOWING);
      }
    });

    it("does not join a leader based only on a follower's notification", () => {
      const { election } = startElection();
      receiveVote(election, PeerState.FOLLOWING, 1n);
      receiveVote(election, PeerState.FOLLOWING, 2n);
      expect(election.state).to.equal(PeerState.LOOKING);
    });

    it("requires the usual majority if there are three voters", () => {
      stub.isAllowed = true;
      const { election } = startElection([1n, 2n, 3n]);
      for (let i = 0; i < 3; i++) election.tick(election.deadlineMs);
      receiveVote(election, PeerState.LEADING, 2n);
      expect(election.state).to.equal(PeerState.LOOKING);
      expect(stub.queryCount).to.equal(0);
    });
  });

  describe("as a leader", () => {
    function startLeader(): ReturnType<typeof startEstablishedLeader> {
      const configs = {
        committed: twoServerConfig,
        lastSeen: twoServerConfig,
        isReconfigEnabled: false,
        oracle: stub.oracle,
      };
      const ensemble = startEstablishedLeader({ configs });
      openSession(ensemble);
      return ensemble;
    }

    /** Advances time far enough for the leader to check its quorum and detect lost followers. */
    function advancePastQuorumCheck(fixture: LeaderFixture): void {
      for (let i = 0; i < 2; i++) fixture.advance(500);
    }

    it("starts serving without a follower if the oracle allows it", () => {
      stub.isAllowed = true;
      const configs = {
        committed: twoServerConfig,
        lastSeen: twoServerConfig,
        isReconfigEnabled: false,
        oracle: stub.oracle,
      };
      const fixture = new LeaderFixture({ configs });
      fixture.completeDiskOps();
      expect(fixture.harness).to.not.equal(null);
      advancePastQuorumCheck(fixture);
      expect(fixture.stepDownReason).to.equal(null);
    });

    it("steps down after losing its follower unless the oracle allows it to continue", () => {
      for (const isAllowed of [false, true]) {
        stub = new StubOracle();
        const { fixture, follower } = startLeader();
        fixture.leader.learners.onConnectionLost(follower, "closed");
        stub.isAllowed = isAllowed;
        advancePastQuorumCheck(fixture);
        expect(fixture.stepDownReason).to.equal(
          isAllowed ? null : "too few followers are reachable to form a quorum",
        );
      }
    });

    it("requires the follower's ack again once the follower rejoins", () => {
      const { fixture, follower } = startLeader();
      stub.isAllowed = true;
      const { server } = fixture.core;
      fixture.write("/a");
      fixture.core.markLogged(epochZxid + 2n);
      expect(server.outstandingProposals, "the follower has not acknowledged the write").to.equal(1);
      fixture.leader.learners.onConnectionLost(follower, "closed");
      advancePastQuorumCheck(fixture);
      expect(server.outstandingProposals).to.equal(0);
      fixture.write("/b");
      fixture.core.markLogged(epochZxid + 3n);
      expect(server.outstandingProposals).to.equal(0);
      const rejoinedFollower = fixture.addLearner(2n);
      expect(rejoinedFollower.isForwarding).to.equal(true);
      const { queryCount } = stub;
      fixture.write("/c");
      fixture.core.markLogged(epochZxid + 4n);
      expect([server.outstandingProposals, stub.queryCount]).to.deep.equal([1, queryCount]);
      fixture.send(rejoinedFollower, PacketType.ACK, epochZxid + 4n);
      expect(server.outstandingProposals).to.equal(0);
    });

    it("commits without a follower only after the write is on its own disk", () => {
      const { fixture, follower } = startLeader();
      stub.isAllowed = true;
      const { server } = fixture.core;
      fixture.write("/a");
      fixture.leader.learners.onConnectionLost(follower, "closed");
      advancePastQuorumCheck(fixture);
      expect(server.outstandingProposals).to.equal(1);
      fixture.core.markLogged(epochZxid + 2n);
      expect(server.outstandingProposals).to.equal(0);
    });

    it("commits a pending write once the oracle grants permission again", () => {
      const { fixture, follower } = startLeader();
      stub.isAllowed = true;
      fixture.leader.learners.onConnectionLost(follower, "closed");
      advancePastQuorumCheck(fixture);
      stub.isAllowed = false;
      fixture.write("/a");
      fixture.core.markLogged(epochZxid + 2n);
      expect(fixture.core.server.outstandingProposals).to.equal(1);
      stub.isAllowed = true;
      advancePastQuorumCheck(fixture);
      expect(fixture.core.server.outstandingProposals).to.equal(0);
    });

    it("steps down when the oracle withdraws its permission", () => {
      const { fixture, follower } = startLeader();
      stub.isAllowed = true;
      fixture.leader.learners.onConnectionLost(follower, "closed");
      advancePastQuorumCheck(fixture);
      stub.isAllowed = false;
      advancePastQuorumCheck(fixture);
      expect(fixture.stepDownReason).to.equal("too few followers are reachable to form a quorum");
    });

    it("needs the oracle again after stepping down", () => {
      const { fixture } = startLeader();
      expect(stub.oracle.isNeeded).to.equal(false);
      fixture.leader.stepDown("for a test");
      expect(stub.oracle.isNeeded).to.equal(true);
    });
  });
});
