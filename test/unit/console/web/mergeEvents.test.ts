import { expect } from "chai";
import type { MemberStatus, RoleEvent, TxnEvent, VoteEvent } from "../../../../src/console/messages/feed.ts";
import {
  mergeEvents,
  type EnsembleEvent,
  type ReceivedEvent,
} from "../../../../src/console/web/mergeEvents.ts";

const baseTime = 1_700_000_000_000;
const members: readonly MemberStatus[] = [{ id: 1, role: "follower", address: "127.0.0.1:2888" }];
const voteEvent: VoteEvent = {
  kind: "vote",
  at: baseTime,
  from: 1,
  for: 3,
  round: 2,
  epoch: 1,
  zxid: "0x100000007",
  state: "looking",
};
const roleEvent: RoleEvent = { kind: "role", at: baseTime, id: 1, role: "follower", epoch: 1, leader: 3 };
const proposal = { step: "proposal", id: 3, afterMs: 0 } as const;
const commit = { step: "commit", id: 3, afterMs: 1.5 } as const;
const txn: TxnEvent = {
  kind: "txn",
  at: baseTime,
  zxid: "0x100000008",
  type: "setData",
  path: "/a",
  session: "0x1",
  bytes: 10,
  steps: [proposal, commit],
};

function receiveEvents(
  history: readonly ReceivedEvent[],
  incomingEvents: readonly EnsembleEvent[],
  receivedMs = 5,
): readonly ReceivedEvent[] {
  return mergeEvents(history, incomingEvents, { receivedMs, members });
}

describe("the console's event history", () => {
  it("deduplicates repeated vote and role events, keeping the first arrival time", () => {
    const history = receiveEvents([], [voteEvent, roleEvent]);
    const merged = receiveEvents(
      history,
      [
        { ...voteEvent, isPast: true },
        { ...roleEvent, isPast: true },
        { ...roleEvent, at: baseTime + 1 },
      ],
      9,
    );
    expect(merged.map(({ receivedMs }) => receivedMs)).to.deep.equal([5, 5, 9]);
  });

  it("sets receivedMs to -Infinity for events marked isPast", () => {
    const [pastEvent, liveEvent] = receiveEvents(
      [],
      [
        { ...voteEvent, isPast: true },
        { ...voteEvent, from: 2 },
      ],
    );
    expect([pastEvent.receivedMs, liveEvent.receivedMs]).to.deep.equal([-Infinity, 5]);
  });

  it("merges the leader's and the connected server's events for the same transaction", () => {
    const steps = [proposal, { step: "ack", id: 3, afterMs: 0.2 } as const, commit];
    const leaderEvent = { ...txn, at: baseTime + 70_000, steps };
    const { path: _path, ...redactedEvent } = leaderEvent;
    const mergeOptions = { receivedMs: 7, members };
    for (const events of [
      mergeEvents(receiveEvents([], [txn]), [redactedEvent], mergeOptions, false),
      receiveEvents(mergeEvents([], [redactedEvent], mergeOptions, false), [txn]),
    ])
      expect(events.map(({ receivedMs: _receivedMs, ...event }) => event)).to.deep.equal([
        { ...txn, steps, members },
      ]);
  });

  it("keeps a committed transaction when a slower member reports it as pending", () => {
    const pendingTxn: TxnEvent = {
      kind: "txn",
      at: baseTime,
      zxid: txn.zxid,
      type: "unknown",
      session: "0x0",
      bytes: 10,
      steps: [proposal],
    };
    expect(receiveEvents(receiveEvents([], [txn]), [pendingTxn])[0]).to.include({
      type: "setData",
      session: "0x1",
      path: "/a",
    });
    expect(receiveEvents(receiveEvents([], [pendingTxn]), [txn])[0]).to.include({
      type: "setData",
      session: "0x1",
      path: "/a",
    });
  });
});
