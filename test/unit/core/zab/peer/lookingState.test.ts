import { expect } from "chai";
import { PeerState } from "../../../../../protocol/records/election.ts";
import { VoteSender } from "../../../../../src/core/zab/election/voteDelivery.ts";

function setUp(): { sender: VoteSender; sentRounds: bigint[]; sendVote: (round: bigint) => void } {
  const sentRounds: bigint[] = [];
  const sender = new VoteSender(200, (_sid, { electionEpoch }) => sentRounds.push(electionEpoch));
  const voteFields = {
    state: PeerState.LOOKING,
    leader: 1n,
    zxid: 0n,
    peerEpoch: 1n,
    version: 2,
    config: "",
  };
  return {
    sender,
    sentRounds,
    sendVote: (electionEpoch) => sender.send(2n, { ...voteFields, electionEpoch }),
  };
}

describe("VoteSender", () => {
  it("withholds votes for one second and then sends only the newest", () => {
    const { sender, sentRounds, sendVote } = setUp();
    sender.withholdVotes(0);
    sendVote(1n);
    sendVote(2n);
    sender.tick(999);
    expect([sentRounds, sender.nextDueMs]).to.deep.equal([[], 1000]);
    sender.tick(1000);
    expect(sentRounds).to.deep.equal([2n]);
  });

  it("sends a withheld vote as soon as a notification arrives", () => {
    const { sender, sentRounds, sendVote } = setUp();
    sender.withholdVotes(0);
    sendVote(1n);
    sender.onNotificationReceived(10);
    expect(sentRounds).to.deep.equal([1n]);
  });

  it("does not withhold votes if a notification has just arrived", () => {
    const { sender, sentRounds, sendVote } = setUp();
    sender.onNotificationReceived(0);
    sender.withholdVotes(10);
    sendVote(1n);
    expect(sentRounds).to.deep.equal([1n]);
  });
});
