import { expect } from "chai";
import { makeZxid } from "../../../../../protocol/zxidAndHex.ts";
import { EpochAgreement, type QuorumView } from "../../../../../src/core/zab/leader/epochAgreement.ts";
import { MajorityQuorum } from "../../../../../src/core/zab/quorum/quorumConfig.ts";

const timeoutMs = 1000;
const observerSid = 9n;
const connectGraceMs = 100;
const abandonedReason = "voters that this server needs are electing or have elected another leader";
const leaderSummary = { currentEpoch: 3, lastZxid: makeZxid(3, 7) };

/**
 * Creates an `EpochAgreement` for server 3 with the given voters (1, 2 and 3 by default), and records the
 * effects that it emits.
 */
function createAgreement(
  voters: readonly bigint[] = [1n, 2n, 3n],
  lastSeenVoters: readonly bigint[] | null = null,
  acceptedEpoch = 3,
  { currentEpoch = 3, quorumView = {} as Partial<QuorumView> } = {},
): { agreement: EpochAgreement; actions: string[] } {
  const actions: string[] = [];
  const committedQuorum = new MajorityQuorum(voters);
  const lastSeenQuorum = lastSeenVoters === null ? null : new MajorityQuorum(lastSeenVoters);
  const agreement = new EpochAgreement(
    { ...leaderSummary, sid: 3n, acceptedEpoch, currentEpoch },
    {
      isMember: (sid) => voters.includes(sid) || sid === observerSid,
      isQuorum: (sids) =>
        committedQuorum.containsQuorum(sids) && (lastSeenQuorum?.containsQuorum(sids) ?? true),
      isVoter: (sid) => voters.includes(sid),
      couldHaveCommittedExtraTxns: (sid) => voters.includes(sid),
      ...quorumView,
    },
    {
      writeAcceptedEpoch: (epoch) => actions.push(`write acceptedEpoch ${epoch}`),
      sendLeaderInfo: (sid, epoch) => actions.push(`LEADERINFO ${epoch} to ${sid}`),
      writeCurrentEpoch: (epoch) => actions.push(`write currentEpoch ${epoch}`),
      syncLearner: (sid) => actions.push(`synchronize ${sid}`),
      onEstablished: (epoch) => actions.push(`established ${epoch}`),
      disconnect: (sid) => actions.push(`drop ${sid}`),
      stepDown: (reason) => actions.push(reason),
    },
    timeoutMs,
    0,
    connectGraceMs,
  );
  return { agreement, actions };
}

const olderSummary = { currentEpoch: 3, lastZxid: makeZxid(3, 5) };

describe("EpochAgreement", () => {
  it("establishes a new epoch once a quorum completes each phase", () => {
    const { agreement, actions } = createAgreement();
    const takeActions = (): string[] => actions.splice(0);
    expect(takeActions()).to.deep.equal([]);
    agreement.handleLearnerInfo(1n, 3, true);
    expect(takeActions()).to.deep.equal(["write acceptedEpoch 4"]);
    agreement.handleLearnerInfo(2n, 2, true);
    expect(takeActions()).to.deep.equal([]);
    agreement.onAcceptedEpochWritten(10);
    expect(takeActions()).to.deep.equal(["LEADERINFO 4 to 1", "LEADERINFO 4 to 2"]);
    agreement.handleAckEpoch(1n, olderSummary, 0);
    expect(takeActions()).to.deep.equal(["write currentEpoch 4"]);
    agreement.onCurrentEpochWritten(20);
    expect(takeActions()).to.deep.equal(["synchronize 1"]);
    agreement.handleAckEpoch(2n, olderSummary, 0);
    expect(takeActions()).to.deep.equal(["synchronize 2"]);
    expect(agreement.handleNewLeaderAck(1n, makeZxid(4, 0))).to.equal(true);
    expect(takeActions()).to.deep.equal(["established 4"]);
    expect([agreement.isEstablished, agreement.deadlineMs]).to.deep.equal([true, Number.POSITIVE_INFINITY]);
    expect(agreement.handleNewLeaderAck(2n, makeZxid(4, 0))).to.equal(true);
    expect(takeActions()).to.deep.equal([]);
  });

  it("chooses an epoch above every learner's accepted epoch, including an observer's", () => {
    const { agreement, actions } = createAgreement();
    agreement.handleLearnerInfo(9n, 8, false);
    expect(actions).to.deep.equal([]);
    agreement.handleLearnerInfo(2n, 5, true);
    expect(actions).to.deep.equal(["write acceptedEpoch 9"]);
    agreement.handleLearnerInfo(1n, 20, true);
    expect(agreement.epoch).to.equal(9);
  });

  it("does not let non-members raise the epoch or any learner push it near the maximum", () => {
    const { agreement, actions } = createAgreement();
    agreement.handleLearnerInfo(99n, 0x7ffffffe, false);
    agreement.handleLearnerInfo(98n, 100, true);
    expect(agreement.epoch).to.equal(4);
    for (const epoch of [0x7fffffff, 0x7ffffffe, 2 ** 30 + 1]) {
      agreement.handleLearnerInfo(observerSid, epoch, false);
      expect(actions.splice(0)).to.deep.equal(["drop 9"]);
    }
    expect(agreement.epoch).to.equal(4);
    // A high but plausible epoch, such as one left over from a previous deployment, is still accepted.
    agreement.handleLearnerInfo(2n, 1_000_000, true);
    expect(actions).to.deep.equal(["write acceptedEpoch 1000001"]);
  });

  it("steps down only when the epoch range is fully exhausted", () => {
    const { agreement: nearMaxAgreement, actions } = createAgreement([1n, 2n, 3n], null, 0x7ffffff0);
    nearMaxAgreement.handleLearnerInfo(2n, 0x7ffffff3, true);
    expect(actions).to.deep.equal([`write acceptedEpoch ${0x7ffffff4}`]);
    const { agreement: exhaustedAgreement, actions: exhaustedActions } = createAgreement(
      [1n, 2n, 3n],
      null,
      0x7fffffff,
    );
    exhaustedAgreement.handleLearnerInfo(2n, 3, true);
    exhaustedAgreement.tick(0);
    expect(exhaustedActions).to.have.length(1);
    expect(exhaustedActions[0]).to.match(/^the epoch range is exhausted; /);
  });

  it("gives up early if no learner has connected and enough voters are still LOOKING", () => {
    const { agreement, actions } = createAgreement([1n, 2n, 3n, 4n, 5n]);
    // Votes received during the grace period are ignored, because those voters may still be about to connect.
    for (const sid of [1n, 2n, 4n]) agreement.onVoterLooking(sid, connectGraceMs - 1);
    agreement.onVoterLooking(1n, connectGraceMs);
    agreement.tick(connectGraceMs);
    expect([agreement.deadlineMs, actions]).to.deep.equal([timeoutMs, []]);
    agreement.onVoterLooking(2n, connectGraceMs + 5);
    expect(agreement.deadlineMs).to.equal(connectGraceMs + 5);
    agreement.tick(connectGraceMs + 5);
    expect(actions).to.deep.equal([abandonedReason]);
  });

  it("waits for a LOOKING observer that only the proposed configuration needs", () => {
    const { agreement } = createAgreement([1n, 2n, 3n], [3n, observerSid]);
    agreement.handleLearnerInfo(1n, 3, true);
    agreement.onVoterLooking(observerSid, connectGraceMs);
    expect(agreement.deadlineMs).to.equal(timeoutMs);
  });

  it("gives up early during sync if too few voters remain connected to reach a quorum", () => {
    const { agreement, actions } = createAgreement([1n, 2n, 3n, 4n, 5n]);
    for (const sid of [1n, 2n]) agreement.handleLearnerInfo(sid, 3, true);
    agreement.onAcceptedEpochWritten(10);
    for (const sid of [1n, 2n]) agreement.handleAckEpoch(sid, olderSummary, 0);
    agreement.onCurrentEpochWritten(20);
    actions.length = 0;
    agreement.onVoterLooking(4n, connectGraceMs);
    expect(agreement.deadlineMs, "server 4 can still join the other three").to.equal(timeoutMs + 20);
    agreement.onDisconnect(2n);
    agreement.onSyncProgress(connectGraceMs);
    agreement.onVoterLooking(2n, connectGraceMs);
    agreement.onSyncProgress(connectGraceMs);
    agreement.tick(connectGraceMs);
    expect(actions).to.deep.equal([abandonedReason]);
  });

  it("steps down after the grace period if its voters have voted for another server", () => {
    const { agreement, actions } = createAgreement();
    agreement.onSupportLost(connectGraceMs - 1);
    expect(agreement.deadlineMs).to.equal(timeoutMs);
    agreement.onSupportLost(connectGraceMs);
    agreement.tick(connectGraceMs);
    expect([agreement.isAbandoned, actions]).to.deep.equal([true, [abandonedReason]]);
  });

  it("ignores changed votes while a quorum is connected", () => {
    const { agreement } = createAgreement();
    agreement.handleLearnerInfo(1n, 3, true);
    agreement.onAcceptedEpochWritten(10);
    agreement.onSupportLost(connectGraceMs);
    expect(agreement.deadlineMs).to.equal(timeoutMs + 10);
  });

  it("ignores LOOKING votes if a quorum has just connected", () => {
    const { agreement, actions } = createAgreement();
    agreement.onVoterLooking(1n, connectGraceMs);
    agreement.handleLearnerInfo(1n, 3, true);
    agreement.onVoterLooking(2n, connectGraceMs);
    agreement.tick(connectGraceMs);
    expect([agreement.deadlineMs, actions]).to.deep.equal([timeoutMs, ["write acceptedEpoch 4"]]);
  });

  it("does not announce an epoch until it is on disk", () => {
    const { agreement, actions } = createAgreement();
    agreement.handleLearnerInfo(1n, 3, true);
    agreement.handleLearnerInfo(2n, 3, true);
    agreement.handleAckEpoch(1n, olderSummary, 0);
    expect(actions).to.deep.equal(["write acceptedEpoch 4"]);
    agreement.onAcceptedEpochWritten(0);
    agreement.handleAckEpoch(1n, olderSummary, 0);
    agreement.handleAckEpoch(2n, olderSummary, 0);
    expect(actions.slice(3)).to.deep.equal(["write currentEpoch 4"]);
    expect(agreement.handleNewLeaderAck(1n, makeZxid(4, 0))).to.equal(false);
  });

  it("sends the epoch immediately to learners that connect late", () => {
    const { agreement, actions } = createAgreement();
    agreement.handleLearnerInfo(1n, 3, true);
    agreement.onAcceptedEpochWritten(0);
    agreement.handleAckEpoch(1n, olderSummary, 0);
    agreement.onCurrentEpochWritten(0);
    agreement.handleNewLeaderAck(1n, makeZxid(4, 0));
    actions.length = 0;
    agreement.handleLearnerInfo(2n, 4, true);
    agreement.handleAckEpoch(2n, { currentEpoch: -1, lastZxid: 0n }, 0);
    expect(actions).to.deep.equal(["LEADERINFO 4 to 2", "synchronize 2"]);
  });

  it("rejects a learner whose epoch or zxid is newer than the leader's", () => {
    for (const newerSummary of [
      { currentEpoch: 4, lastZxid: 0n },
      { currentEpoch: 3, lastZxid: makeZxid(3, 8) },
    ]) {
      const { agreement, actions } = createAgreement();
      agreement.handleLearnerInfo(1n, 3, true);
      agreement.onAcceptedEpochWritten(0);
      agreement.handleAckEpoch(1n, newerSummary, 0);
      expect(actions.at(-1)).to.equal("drop 1");
      agreement.onCurrentEpochWritten(0);
      expect(actions.at(-1)).to.equal("drop 1");
    }
  });

  it("ignores ACKEPOCH from observers, empty servers and servers that already accepted the epoch", () => {
    const { agreement, actions } = createAgreement([1n, 2n, 3n]);
    agreement.handleLearnerInfo(1n, 3, true);
    agreement.handleLearnerInfo(2n, 3, true);
    agreement.handleLearnerInfo(9n, 3, false);
    agreement.onAcceptedEpochWritten(0);
    actions.length = 0;
    agreement.handleAckEpoch(1n, { currentEpoch: -1, lastZxid: makeZxid(3, 1) }, 0);
    agreement.handleAckEpoch(2n, { currentEpoch: 0, lastZxid: -1n }, 0);
    agreement.handleAckEpoch(9n, olderSummary, 0);
    expect(actions).to.deep.equal([]);
  });

  it("ignores a NEWLEADER ack with the wrong zxid", () => {
    const { agreement } = createAgreement();
    agreement.handleLearnerInfo(1n, 3, true);
    agreement.onAcceptedEpochWritten(0);
    agreement.handleAckEpoch(1n, olderSummary, 0);
    agreement.onCurrentEpochWritten(0);
    expect(agreement.handleNewLeaderAck(1n, makeZxid(3, 0))).to.equal(false);
    expect(agreement.handleNewLeaderAck(1n, makeZxid(4, 1))).to.equal(false);
    expect(agreement.isEstablished).to.equal(false);
  });

  it("requires a quorum of both the committed and the last seen configuration in every phase", () => {
    const { agreement, actions } = createAgreement([1n, 2n, 3n], [3n, 4n, 5n]);
    agreement.handleLearnerInfo(1n, 3, true);
    expect(actions).to.deep.equal([]);
    agreement.handleLearnerInfo(4n, 3, true);
    agreement.onAcceptedEpochWritten(0);
    agreement.handleAckEpoch(1n, olderSummary, 0);
    agreement.handleAckEpoch(4n, olderSummary, 0);
    agreement.onCurrentEpochWritten(0);
    agreement.handleNewLeaderAck(1n, makeZxid(4, 0));
    expect(agreement.isEstablished).to.equal(false);
    agreement.handleNewLeaderAck(4n, makeZxid(4, 0));
    expect(agreement.isEstablished).to.equal(true);
  });

  it("steps down if any phase times out without a quorum", () => {
    const connectFixture = createAgreement();
    connectFixture.agreement.tick(timeoutMs - 1);
    expect(connectFixture.actions).to.deep.equal([]);
    connectFixture.agreement.tick(timeoutMs);
    expect(connectFixture.actions).to.deep.equal(["timed out waiting for a quorum to connect"]);
    connectFixture.agreement.handleLearnerInfo(1n, 3, true);
    expect(connectFixture.actions.length).to.equal(1);

    const epochFixture = createAgreement();
    epochFixture.agreement.handleLearnerInfo(1n, 3, true);
    epochFixture.agreement.onAcceptedEpochWritten(500);
    epochFixture.agreement.tick(timeoutMs);
    epochFixture.agreement.tick(timeoutMs + 500);
    expect(epochFixture.actions.at(-1)).to.equal(
      "timed out waiting for a quorum to acknowledge the new epoch",
    );

    const syncFixture = createAgreement();
    syncFixture.agreement.handleLearnerInfo(1n, 3, true);
    syncFixture.agreement.onAcceptedEpochWritten(0);
    syncFixture.agreement.handleAckEpoch(1n, olderSummary, 0);
    syncFixture.agreement.onCurrentEpochWritten(100);
    syncFixture.agreement.tick(timeoutMs + 100);
    expect(syncFixture.actions.at(-1)).to.equal("timed out waiting for a quorum to sync");
  });

  it("establishes the epoch without learners if the leader is the only voter", () => {
    const { agreement, actions } = createAgreement([3n]);
    agreement.onAcceptedEpochWritten(0);
    agreement.onCurrentEpochWritten(0);
    expect(actions).to.deep.equal(["write acceptedEpoch 4", "write currentEpoch 4", "established 4"]);
  });
});

describe("EpochAgreement after it has sent LEADERINFO to server 1", () => {
  const newerSummary = { currentEpoch: 3, lastZxid: makeZxid(3, 9) };

  function sendLeaderInfo(options: Parameters<typeof createAgreement>[3] = {}) {
    const { agreement, actions } = createAgreement([1n, 2n, 3n], null, 3, options);
    agreement.handleLearnerInfo(1n, 3, true);
    agreement.onAcceptedEpochWritten(0);
    actions.length = 0;
    return { agreement, actions };
  }

  it("ignores an ACKEPOCH from a server that is not connected", () => {
    const { agreement, actions } = sendLeaderInfo();
    agreement.handleAckEpoch(2n, olderSummary, 0);
    expect(actions).to.deep.equal([]);
  });

  it("ignores a second ACKEPOCH", () => {
    const { agreement, actions } = sendLeaderInfo();
    agreement.handleAckEpoch(1n, { ...olderSummary, currentEpoch: -1 }, 0);
    agreement.handleAckEpoch(1n, olderSummary, 0);
    expect(actions).to.deep.equal([]);
  });

  it("does not count a voter that has connected as an observer", () => {
    const { agreement, actions } = sendLeaderInfo();
    agreement.onDisconnect(1n);
    agreement.handleLearnerInfo(2n, 3, false);
    agreement.handleAckEpoch(2n, olderSummary, 0);
    expect(actions).to.deep.equal(["LEADERINFO 4 to 2"]);
    agreement.onSupportLost(connectGraceMs);
    expect(agreement.isAbandoned).to.equal(true);
  });

  it("does not compare the log of a learner that had already accepted the epoch", () => {
    const { agreement, actions } = sendLeaderInfo({ currentEpoch: -1 });
    agreement.handleAckEpoch(1n, { ...newerSummary, currentEpoch: -1 }, 0);
    expect(actions).to.deep.equal([]);
  });

  it("ignores a current epoch that is written after it has stepped down", () => {
    const { agreement, actions } = sendLeaderInfo();
    agreement.handleAckEpoch(1n, olderSummary, 0);
    agreement.tick(2 * timeoutMs);
    agreement.onCurrentEpochWritten(2 * timeoutMs);
    expect(actions).to.deep.equal(["write currentEpoch 4", "timed out writing the epoch to disk"]);
  });

  describe("and to a non-voter that may have committed more transactions", () => {
    let summarySids: bigint[];

    function addAheadLearner() {
      const couldHaveCommittedExtraTxns: QuorumView["couldHaveCommittedExtraTxns"] = (_, summaryBySid) => {
        summarySids = [...summaryBySid.keys()];
        return true;
      };
      const { agreement, actions } = sendLeaderInfo({ quorumView: { couldHaveCommittedExtraTxns } });
      agreement.handleLearnerInfo(observerSid, 3, true);
      agreement.handleAckEpoch(observerSid, newerSummary, 0);
      actions.length = 0;
      return { agreement, actions };
    }

    it("synchronizes that server once a quorum has acknowledged the epoch without it", () => {
      const { agreement, actions } = addAheadLearner();
      agreement.handleAckEpoch(1n, olderSummary, 0);
      agreement.onCurrentEpochWritten(0);
      expect(actions).to.deep.equal(["write currentEpoch 4", "synchronize 1", "synchronize 9"]);
    });

    it("takes a repeated acceptance neither as evidence nor as a reason to wait longer", () => {
      const { agreement, actions } = addAheadLearner();
      agreement.handleAckEpoch(1n, { ...olderSummary, currentEpoch: -1 }, connectGraceMs - 1);
      expect(summarySids).to.deep.equal([3n, observerSid]);
      agreement.tick(connectGraceMs);
      expect(actions).to.deep.equal(["drop 9"]);
    });
  });
});

describe("EpochAgreement while it writes the accepted epoch", () => {
  it("ignores an ACKEPOCH, because it has not sent LEADERINFO", () => {
    const { agreement, actions } = createAgreement();
    agreement.handleLearnerInfo(1n, 3, true);
    agreement.handleAckEpoch(1n, olderSummary, 0);
    agreement.onAcceptedEpochWritten(0);
    expect(actions).to.deep.equal(["write acceptedEpoch 4", "LEADERINFO 4 to 1"]);
  });

  it("does not continue if the write completes after the timeout", () => {
    const { agreement, actions } = createAgreement();
    agreement.handleLearnerInfo(1n, 3, true);
    agreement.tick(timeoutMs);
    agreement.onAcceptedEpochWritten(timeoutMs);
    expect(actions).to.deep.equal(["write acceptedEpoch 4", "timed out writing the epoch to disk"]);
  });
});
