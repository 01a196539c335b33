import { expect } from "chai";
import type { Member, RoleEvent, TxnEvent, VoteEvent } from "../../../src/core/stats/feedForm.ts";
import { joined, withoutPaths, type Happening, type Told } from "../../../src/console/happenings.ts";

const at = 1_700_000_000_000;
const members: readonly Member[] = [{ id: 1, role: "follower", address: "127.0.0.1:2888" }];
const vote: VoteEvent = {
  kind: "vote",
  at,
  from: 1,
  for: 3,
  round: 2,
  epoch: 1,
  zxid: "0x100000007",
  state: "looking",
};
const role: RoleEvent = { kind: "role", at, id: 1, role: "follower", epoch: 1, leader: 3 };
const proposal = { step: "proposal", id: 3, afterMs: 0 } as const;
const commit = { step: "commit", id: 3, afterMs: 1.5 } as const;
const txn: TxnEvent = {
  kind: "txn",
  at,
  zxid: "0x100000008",
  type: "setData",
  path: "/a",
  session: "0x1",
  bytes: 10,
  steps: [proposal, commit],
};

function hear(before: readonly Happening[], told: readonly Told[], heardMs = 5): readonly Happening[] {
  return joined(before, told, { heardMs, members });
}

describe("the page's event history", () => {
  it("deduplicates repeated votes and roles, keeping their original arrival times", () => {
    const before = hear([], [vote, role]);
    const again = hear(
      before,
      [
        { ...vote, isPast: true },
        { ...role, isPast: true },
        { ...role, at: at + 1 },
      ],
      9,
    );
    expect(again.map(({ heardMs }) => heardMs)).to.deep.equal([5, 5, 9]);
  });

  it("distinguishes past events from live events", () => {
    const [past, now] = hear(
      [],
      [
        { ...vote, isPast: true },
        { ...vote, from: 2 },
      ],
    );
    expect([past.heardMs, now.heardMs]).to.deep.equal([-Infinity, 5]);
  });

  it("combines the leader's steps with the timestamp from the page's own server", () => {
    const steps = [proposal, { step: "ack", id: 3, afterMs: 0.2 } as const, commit];
    const atLeader = { ...txn, at: at + 70_000, steps };
    const { path: _, ...hidden } = atLeader;
    const heard = { heardMs: 7, members };
    for (const all of [
      joined(hear([], [txn]), [hidden], heard, false),
      hear(joined([], [hidden], heard, false), [txn]),
    ])
      expect(all.map(({ heardMs: __, ...each }) => each)).to.deep.equal([{ ...txn, steps, members }]);
  });

  it("keeps a committed transaction when a slower member reports it as pending", () => {
    const waiting: TxnEvent = {
      kind: "txn",
      at,
      zxid: txn.zxid,
      type: "unknown",
      session: "0x0",
      bytes: 10,
      steps: [proposal],
    };
    expect(hear(hear([], [txn]), [waiting])[0]).to.include({ type: "setData", session: "0x1", path: "/a" });
    expect(hear(hear([], [waiting]), [txn])[0]).to.include({ type: "setData", session: "0x1", path: "/a" });
  });

  it("drops all paths when the user changes", () => {
    const multi: TxnEvent = {
      ...txn,
      zxid: "0x100000009",
      type: "multi",
      parts: [{ type: "create", path: "/b" }],
    };
    expect(JSON.stringify(withoutPaths(hear([], [txn, multi, vote])))).not.to.match(/"\/[ab]"/);
  });
});
