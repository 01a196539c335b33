import { expect } from "chai";
import { anonymousObserverSid, type InitialMessage } from "../../../../../protocol/records/election.ts";
import {
  classifyIncomingConnection,
  shouldKeepOutgoingConnection,
  VoteSendQueue,
} from "../../../../../src/core/zab/election/connectionRules.ts";

describe("an election connection of server 3", () => {
  it("is kept after dialing only if the other server has a smaller ID", () => {
    expect([2n, 4n].map((sid) => shouldKeepOutgoingConnection(3n, sid))).to.deep.equal([true, false]);
  });

  for (const [title, sid, kind] of [
    ["is kept if it comes from a larger ID, even an unknown one", 4n, "keep"],
    ["is dialed back if it comes from a smaller known ID", 2n, "dialBack"],
    ["is rejected if it comes from a smaller unknown ID", 1n, "refuse"],
    ["is rejected if it comes from an observer without an ID", anonymousObserverSid, "refuse"],
    ["stays idle if it comes from the same ID", 3n, "silent"],
  ] as const)
    it(title, () => {
      const decision = classifyIncomingConnection(3n, { sid } as InitialMessage, (id) => id === 2n);
      expect(decision.kind).to.equal(kind);
    });
});

describe("VoteSendQueue", () => {
  it("has nothing to repeat on the first connection", () => {
    const queue = new VoteSendQueue<string>();
    queue.onConnected(1n);
    expect([queue.pendingSids, queue.take(1n)]).to.deep.equal([[], null]);
  });

  it("repeats the last vote on a new connection, unless a newer vote is pending", () => {
    const queue = new VoteSendQueue<string>();
    queue.put(1n, "first");
    expect([queue.take(1n), queue.take(1n)]).to.deep.equal(["first", null]);
    queue.onConnected(1n);
    expect(queue.take(1n)).to.equal("first");
    queue.put(1n, "second");
    queue.onConnected(1n);
    expect(queue.take(1n)).to.equal("second");
  });
});
