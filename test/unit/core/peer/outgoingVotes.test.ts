import { expect } from "chai";
import { PeerState } from "../../../../protocol/records/election.ts";
import { OutgoingVotes } from "../../../../src/core/peer/outgoingVotes.ts";

function setUp(): { votes: OutgoingVotes; sent: bigint[]; vote: (round: bigint) => void } {
  const sent: bigint[] = [];
  const votes = new OutgoingVotes(200, (_sid, { electionEpoch }) => sent.push(electionEpoch));
  const fields = { state: PeerState.LOOKING, leader: 1n, zxid: 0n, peerEpoch: 1n, version: 2, config: "" };
  return { votes, sent, vote: (electionEpoch) => votes.send(2n, { ...fields, electionEpoch }) };
}

describe("the votes of a leader that has lost its quorum", () => {
  it("are withheld for a second, and then only the newest is sent", () => {
    const { votes, sent, vote } = setUp();
    votes.withhold(0);
    vote(1n);
    vote(2n);
    votes.tick(999);
    expect([sent, votes.nextDueMs]).to.deep.equal([[], 1000]);
    votes.tick(1000);
    expect(sent).to.deep.equal([2n]);
  });

  it("are sent as soon as a notification arrives", () => {
    const { votes, sent, vote } = setUp();
    votes.withhold(0);
    vote(1n);
    votes.onReceived(10);
    expect(sent).to.deep.equal([1n]);
  });

  it("are not withheld if a notification has just arrived", () => {
    const { votes, sent, vote } = setUp();
    votes.onReceived(0);
    votes.withhold(10);
    vote(1n);
    expect(sent).to.deep.equal([1n]);
  });
});
