import { expect } from "chai";
import { PeerState } from "../../../../../protocol/records/election.ts";
import { decodeNotification } from "../../../../../src/core/zab/election/notifications.ts";
import type { Vote } from "../../../../../src/core/zab/election/types.ts";
import { VoterTable } from "../../../../../src/core/zab/election/voters.ts";
import { isSameVote } from "../../../../../src/core/zab/election/votes.ts";

const proposal: Vote = {
  leader: 3n,
  zxid: 5n,
  electionEpoch: 1n,
  peerEpoch: 1n,
  state: PeerState.LOOKING,
  version: 0,
};
const reply: Vote = { ...proposal, state: PeerState.FOLLOWING };

describe("two votes for the same leader", () => {
  for (const [title, a, b, isSame] of [
    ["differ by zxid if only one server is LOOKING", proposal, { ...reply, zxid: 6n }, false],
    ["differ by round if the servers are LOOKING", proposal, { ...proposal, electionEpoch: 2n }, false],
    ["differ by epoch if neither reply has a version", reply, { ...reply, peerEpoch: 2n }, false],
    ["are the same if only one reply has a version", reply, { ...reply, peerEpoch: 2n, version: 2 }, true],
  ] as const)
    it(title, () => {
      expect([isSameVote(a, b), isSameVote(b, a)]).to.deep.equal([isSame, isSame]);
    });
});

describe("VoterTable", () => {
  const decode = (vote: Vote) => decodeNotification({ ...vote, config: "" }, null);

  it("does not offer the leader in a FOLLOWING reply as a proposal", () => {
    const voters = new VoterTable();
    voters.update(1n).round.vote = decode(reply);
    voters.update(2n).round.vote = decode(proposal);
    expect(voters.getProposals()).to.deep.equal([decode(proposal)]);
  });

  it("records the contact with a server only while it is a member", () => {
    const voters = new VoterTable();
    voters.onNotification(7n, decode(proposal), true, 100);
    voters.onNotification(7n, decode(proposal), false, 200);
    voters.onConnectionLost(7n, false);
    const { process, connection } = voters.get(7n);
    expect([process.lastContactMs, connection.isLost]).to.deep.equal([100, false]);
  });

  it("keeps no record of a server that is not a member", () => {
    const voters = new VoterTable();
    voters.onNotification(7n, decode(proposal), false, 0);
    voters.onConnectionLost(7n, false);
    expect([...voters.sids]).to.deep.equal([]);
  });
});
