import { expect } from "chai";
import { zxidOf } from "../../../../../protocol/longs.ts";
import { EpochAgreement } from "../../../../../src/core/zab/discovery/epochAgreement.ts";
import { MajorityQuorum } from "../../../../../src/core/quorum/quorumVerifier.ts";

const patienceMs = 1000;
const observer = 9n;
const callsMsMin = 100;
const leaderSummary = { currentEpoch: 3, lastZxid: zxidOf(3, 7) };

/**
 * Creates an `EpochAgreement` for server 3 with the given voters (1, 2 and 3 by default), and records the
 * effects that it emits.
 */
function agreement(
  voters: readonly bigint[] = [1n, 2n, 3n],
  lastSeen: readonly bigint[] | null = null,
  acceptedEpoch = 3,
): { agreement: EpochAgreement; done: string[] } {
  const done: string[] = [];
  const committed = new MajorityQuorum(voters);
  const newer = lastSeen === null ? null : new MajorityQuorum(lastSeen);
  const made = new EpochAgreement(
    { ...leaderSummary, sid: 3n, acceptedEpoch },
    {
      isMember: (sid) => voters.includes(sid) || sid === observer,
      isQuorum: (sids) => committed.containsQuorum(sids) && (newer?.containsQuorum(sids) ?? true),
      votesNow: (sid) => voters.includes(sid),
      mayHaveMore: (sid) => voters.includes(sid),
    },
    {
      writeAcceptedEpoch: (epoch) => done.push(`write acceptedEpoch ${epoch}`),
      sendLeaderInfo: (sid, epoch) => done.push(`LEADERINFO ${epoch} to ${sid}`),
      writeCurrentEpoch: (epoch) => done.push(`write currentEpoch ${epoch}`),
      synchronise: (sid) => done.push(`synchronise ${sid}`),
      established: (epoch) => done.push(`established ${epoch}`),
      drop: (sid) => done.push(`drop ${sid}`),
      giveUp: (reason) => done.push(reason),
    },
    patienceMs,
    0,
    callsMsMin,
  );
  return { agreement: made, done };
}

const older = { currentEpoch: 3, lastZxid: zxidOf(3, 5) };

describe("epoch agreement", () => {
  it("proceeds from the first connections through persisted epochs to an established leader", () => {
    const { agreement: leader, done } = agreement();
    const said = (): string[] => done.splice(0);
    expect(said()).to.deep.equal([]);
    leader.calls(1n, 3, true);
    expect(said()).to.deep.equal(["write acceptedEpoch 4"]);
    leader.calls(2n, 2, true);
    expect(said()).to.deep.equal([]);
    leader.acceptedEpochWritten(10);
    expect(said()).to.deep.equal(["LEADERINFO 4 to 1", "LEADERINFO 4 to 2"]);
    leader.ackEpoch(1n, older, 0);
    expect(said()).to.deep.equal(["write currentEpoch 4"]);
    leader.currentEpochWritten(20);
    expect(said()).to.deep.equal(["synchronise 1"]);
    leader.ackEpoch(2n, older, 0);
    expect(said()).to.deep.equal(["synchronise 2"]);
    expect(leader.newLeaderAck(1n, zxidOf(4, 0))).to.equal(true);
    expect(said()).to.deep.equal(["established 4"]);
    expect([leader.isEstablished, leader.deadlineMs]).to.deep.equal([true, Number.POSITIVE_INFINITY]);
    expect(leader.newLeaderAck(2n, zxidOf(4, 0))).to.equal(true);
    expect(said()).to.deep.equal([]);
  });

  it("chooses an epoch above every learner's accepted epoch, including an observer's", () => {
    const { agreement: leader, done } = agreement();
    leader.calls(9n, 8, false);
    expect(done).to.deep.equal([]);
    leader.calls(2n, 5, true);
    expect(done).to.deep.equal(["write acceptedEpoch 9"]);
    leader.calls(1n, 20, true);
    expect(leader.epoch).to.equal(9);
  });

  it("does not let non-members raise the epoch or any learner push it near the maximum", () => {
    const { agreement: leader, done } = agreement();
    leader.calls(99n, 0x7ffffffe, false);
    leader.calls(98n, 100, true);
    expect(leader.epoch).to.equal(4);
    for (const epoch of [0x7fffffff, 0x7ffffffe, 2 ** 30 + 1]) {
      leader.calls(observer, epoch, false);
      expect(done.splice(0)).to.deep.equal(["drop 9"]);
    }
    expect(leader.epoch).to.equal(4);
    // A high epoch from an earlier incarnation of the ensemble is accepted.
    leader.calls(2n, 1_000_000, true);
    expect(done).to.deep.equal(["write acceptedEpoch 1000001"]);
  });

  it("continues near the maximum epoch if the ensemble is already there, and reports exhaustion", () => {
    const { agreement: late, done } = agreement([1n, 2n, 3n], null, 0x7ffffff0);
    late.calls(2n, 0x7ffffff3, true);
    expect(done).to.deep.equal([`write acceptedEpoch ${0x7ffffff4}`]);
    const { agreement: last, done: given } = agreement([1n, 2n, 3n], null, 0x7fffffff);
    last.calls(2n, 3, true);
    last.tick(0);
    expect(given).to.have.length(1);
    expect(given[0]).to.match(/^no epoch is left: /);
  });

  it("gives up early if no learner has connected and enough voters are still LOOKING", () => {
    const { agreement: leader, done } = agreement([1n, 2n, 3n, 4n, 5n]);
    // These are late votes from voters that may be about to connect.
    for (const sid of [1n, 2n, 4n]) leader.looks(sid, callsMsMin - 1);
    leader.looks(1n, callsMsMin);
    leader.tick(callsMsMin);
    expect([leader.deadlineMs, done]).to.deep.equal([patienceMs, []]);
    leader.looks(2n, callsMsMin + 5);
    expect(leader.deadlineMs).to.equal(callsMsMin + 5);
    leader.tick(callsMsMin + 5);
    expect(done).to.deep.equal(["no quorum has called in time"]);
  });

  it("also gives up early in later phases if too few servers remain for the others to join", () => {
    const { agreement: leader, done } = agreement([1n, 2n, 3n, 4n, 5n]);
    for (const sid of [1n, 2n]) leader.calls(sid, 3, true);
    leader.acceptedEpochWritten(10);
    for (const sid of [1n, 2n]) leader.ackEpoch(sid, older, 0);
    leader.currentEpochWritten(20);
    done.length = 0;
    leader.looks(4n, callsMsMin);
    expect(leader.deadlineMs, "it can join three").to.equal(patienceMs + 20);
    leader.left(2n);
    leader.progressed(callsMsMin);
    leader.looks(2n, callsMsMin);
    leader.progressed(callsMsMin);
    leader.tick(callsMsMin);
    expect(done).to.deep.equal(["no quorum has synchronised in time"]);
  });

  it("does not give up if a quorum has just connected", () => {
    const { agreement: leader, done } = agreement();
    leader.looks(1n, callsMsMin);
    leader.calls(1n, 3, true);
    leader.looks(2n, callsMsMin);
    leader.tick(callsMsMin);
    expect([leader.deadlineMs, done]).to.deep.equal([patienceMs, ["write acceptedEpoch 4"]]);
  });

  it("does not announce an epoch until it is on disk", () => {
    const { agreement: leader, done } = agreement();
    leader.calls(1n, 3, true);
    leader.calls(2n, 3, true);
    leader.ackEpoch(1n, older, 0);
    expect(done).to.deep.equal(["write acceptedEpoch 4"]);
    leader.acceptedEpochWritten(0);
    leader.ackEpoch(1n, older, 0);
    leader.ackEpoch(2n, older, 0);
    expect(done.slice(3)).to.deep.equal(["write currentEpoch 4"]);
    expect(leader.newLeaderAck(1n, zxidOf(4, 0))).to.equal(false);
  });

  it("sends the epoch immediately to learners that connect late", () => {
    const { agreement: leader, done } = agreement();
    leader.calls(1n, 3, true);
    leader.acceptedEpochWritten(0);
    leader.ackEpoch(1n, older, 0);
    leader.currentEpochWritten(0);
    leader.newLeaderAck(1n, zxidOf(4, 0));
    done.length = 0;
    leader.calls(2n, 4, true);
    leader.ackEpoch(2n, { currentEpoch: -1, lastZxid: 0n }, 0);
    expect(done).to.deep.equal(["LEADERINFO 4 to 2", "synchronise 2"]);
  });

  it("rejects a learner whose epoch or zxid is newer than the leader's", () => {
    for (const ahead of [
      { currentEpoch: 4, lastZxid: 0n },
      { currentEpoch: 3, lastZxid: zxidOf(3, 8) },
    ]) {
      const { agreement: leader, done } = agreement();
      leader.calls(1n, 3, true);
      leader.acceptedEpochWritten(0);
      leader.ackEpoch(1n, ahead, 0);
      expect(done.at(-1)).to.equal("drop 1");
      leader.currentEpochWritten(0);
      expect(done.at(-1)).to.equal("drop 1");
    }
  });

  it("does not count servers that already accepted the epoch, have no log, or do not vote", () => {
    const { agreement: leader, done } = agreement([1n, 2n, 3n]);
    leader.calls(1n, 3, true);
    leader.calls(2n, 3, true);
    leader.calls(9n, 3, false);
    leader.acceptedEpochWritten(0);
    done.length = 0;
    leader.ackEpoch(1n, { currentEpoch: -1, lastZxid: zxidOf(3, 1) }, 0);
    leader.ackEpoch(2n, { currentEpoch: 0, lastZxid: -1n }, 0);
    leader.ackEpoch(9n, older, 0);
    expect(done).to.deep.equal([]);
  });

  it("ignores an ack for the NEWLEADER of another epoch", () => {
    const { agreement: leader } = agreement();
    leader.calls(1n, 3, true);
    leader.acceptedEpochWritten(0);
    leader.ackEpoch(1n, older, 0);
    leader.currentEpochWritten(0);
    expect(leader.newLeaderAck(1n, zxidOf(3, 0))).to.equal(false);
    expect(leader.newLeaderAck(1n, zxidOf(4, 1))).to.equal(false);
    expect(leader.isEstablished).to.equal(false);
  });

  it("also requires a quorum of a newer configuration in every phase until established", () => {
    const { agreement: leader, done } = agreement([1n, 2n, 3n], [3n, 4n, 5n]);
    leader.calls(1n, 3, true);
    expect(done).to.deep.equal([]);
    leader.calls(4n, 3, true);
    leader.acceptedEpochWritten(0);
    leader.ackEpoch(1n, older, 0);
    leader.ackEpoch(4n, older, 0);
    leader.currentEpochWritten(0);
    leader.newLeaderAck(1n, zxidOf(4, 0));
    expect(leader.isEstablished).to.equal(false);
    leader.newLeaderAck(4n, zxidOf(4, 0));
    expect(leader.isEstablished).to.equal(true);
  });

  it("gives up if no quorum connects, acknowledges the epoch or synchronizes in time", () => {
    const waiting = agreement();
    waiting.agreement.tick(patienceMs - 1);
    expect(waiting.done).to.deep.equal([]);
    waiting.agreement.tick(patienceMs);
    expect(waiting.done).to.deep.equal(["no quorum has called in time"]);
    waiting.agreement.calls(1n, 3, true);
    expect(waiting.done.length).to.equal(1);

    const following = agreement();
    following.agreement.calls(1n, 3, true);
    following.agreement.acceptedEpochWritten(500);
    following.agreement.tick(patienceMs);
    following.agreement.tick(patienceMs + 500);
    expect(following.done.at(-1)).to.equal("no quorum has taken the new epoch over in time");

    const synchronising = agreement();
    synchronising.agreement.calls(1n, 3, true);
    synchronising.agreement.acceptedEpochWritten(0);
    synchronising.agreement.ackEpoch(1n, older, 0);
    synchronising.agreement.currentEpochWritten(100);
    synchronising.agreement.tick(patienceMs + 100);
    expect(synchronising.done.at(-1)).to.equal("no quorum has synchronised in time");
  });

  it("waits only for its own disk if the leader is the only voter", () => {
    const { agreement: leader, done } = agreement([3n]);
    leader.acceptedEpochWritten(0);
    leader.currentEpochWritten(0);
    expect(done).to.deep.equal(["write acceptedEpoch 4", "write currentEpoch 4", "established 4"]);
  });
});
