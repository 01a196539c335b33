import { expect } from "chai";
import type { Member, TxnEvent } from "../../../src/core/stats/feedForm.ts";
import type { Scene } from "../../../src/console/ensemble/scene.ts";
import { writeStory } from "../../../src/console/ensemble/writeStory.ts";

function member(id: number, role: Member["role"]): Member {
  return { id, role, address: `127.0.0.1:${2887 + id}` };
}

const three = [member(1, "follower"), member(2, "follower"), member(3, "leader")];

/** A write submitted through member 1, whose disk is faster than member 2's. */
const txn: TxnEvent = {
  kind: "txn",
  at: 1_700_000_000_000,
  zxid: "0x100000005",
  type: "setData",
  path: "/config/db",
  session: "0x100001d5f6e0001",
  via: 1,
  bytes: 80,
  steps: [
    { step: "proposal", id: 3, afterMs: 0.1 },
    { step: "ack", id: 3, afterMs: 0.5 },
    { step: "ack", id: 1, afterMs: 0.9 },
    { step: "commit", id: 3, afterMs: 1 },
    { step: "ack", id: 2, afterMs: 4 },
  ],
};

function sentences(scenes: readonly Scene[]): readonly string[] {
  return scenes.map(({ sentence }) => sentence);
}

describe("The write animation", () => {
  it("follows the write from the client through its member and the leader to a quorum and back", () => {
    const { scenes, client, zxid } = writeStory(txn, three, 1);
    expect(sentences(scenes)).to.deep.equal([
      "A client asks member 1 to update /config/db.",
      "Only the leader orders writes, so member 1 forwards the request to member 3.",
      "The leader assigns zxid 0x100000005 and proposes the write to its followers.",
      "The leader syncs the write to disk: 1 of 3.",
      "Member 1 syncs the write to disk and acknowledges it: 2 of 3, a quorum.",
      "A quorum has the write on disk, so the leader commits it and notifies all members.",
      "Member 1 returns the result to the client. The commit did not wait for member 2.",
    ]);
    expect(scenes[2].messages.map(({ from, to, label }) => [from, to, label])).to.deep.equal([
      [3, 1, "PROPOSAL"],
      [3, 2, "PROPOSAL"],
    ]);
    expect([client, zxid]).to.deep.equal([{ session: txn.session, at: 1 }, txn.zxid]);
  });

  it("omits timings and ack order on an observer, which receives neither", () => {
    const { scenes, isOpen } = writeStory({ ...txn, steps: [] }, [...three, member(254, "observer")], null);
    expect(isOpen).to.equal(false);
    expect(scenes.map(({ chapter }) => chapter)).to.deep.equal([
      "Request",
      "Proposal",
      "Ack",
      "Commit",
      "Reply",
    ]);
    expect(scenes.map(({ afterMs }) => afterMs)).to.deep.equal([null, null, null, null, null]);
    expect(scenes[2].messages).to.deep.equal([]);
    expect(scenes[3].messages.at(-1)).to.include({ to: 254, label: "INFORM" });
  });

  it("shows no messages to followers that are unknown to an observer", () => {
    const members = [
      member(1, "unknown"),
      member(2, "unknown"),
      member(3, "leader"),
      member(254, "observer"),
    ];
    const { scenes } = writeStory({ ...txn, steps: [] }, members, null);
    expect(scenes.flatMap(({ messages }) => messages).map(({ to }) => to)).to.deep.equal([254]);
    expect(scenes.at(-1)?.marks.get(1)).to.deep.equal({ isUnknown: true });
  });

  it("shows the state of the write on each member's card", () => {
    const { scenes } = writeStory(txn, three, 1);
    const entries = scenes.map(({ marks }) =>
      [1, 2, 3].map((id) => marks.get(id)?.entry ?? "none").join(" "),
    );
    expect(entries).to.deep.equal([
      "none none none",
      "none none none",
      "received received received",
      "received received synced",
      "synced received synced",
      "committed committed committed",
      "committed committed committed",
    ]);
  });

  it("skips the forwarding step if the client is connected to the leader", () => {
    const { scenes } = writeStory(txn, three, 3);
    expect(scenes.map(({ chapter }) => chapter)).not.to.include("Forward");
    expect(scenes[0].sentence).to.equal("A client asks member 3, the leader, to update /config/db.");
  });

  it("does not guess which member the client is connected to", () => {
    const { scenes, client } = writeStory(txn, three, null);
    expect(scenes[0].sentence).to.equal(
      "A client asks to update /config/db. The request reaches the leader, member 3.",
    );
    expect(scenes.at(-1)?.messages).to.deep.equal([]);
    expect(client).to.equal(null);
  });

  it("sends no messages to a member that is down", () => {
    const members = [three[0], member(2, "gone"), three[2]];
    const { scenes } = writeStory(txn, members, 1);
    expect(scenes.flatMap(({ messages }) => messages.map(({ to }) => to))).not.to.include(2);
    expect(scenes.at(-1)?.marks.get(2)).to.deep.equal({ isGone: true });
  });

  it("shows only the completed steps until a quorum has acknowledged the write", () => {
    const { scenes, isOpen } = writeStory({ ...txn, steps: txn.steps.slice(0, 2) }, three, 1);
    expect(scenes.at(-1)?.sentence).to.equal("The leader syncs the write to disk: 1 of 3.");
    expect(isOpen).to.equal(true);
  });

  it("does not wait for a write from an earlier epoch", () => {
    const { scenes, isOpen } = writeStory({ ...txn, steps: txn.steps.slice(0, 2) }, three, 1, 2);
    expect(scenes.at(-1)?.sentence).to.match(/^The leader stepped down before the commit\./);
    expect(isOpen).to.equal(false);
  });

  it("treats a standalone server as a quorum of one", () => {
    const steps = txn.steps.filter(({ id }) => id === 3).map((step) => ({ ...step, id: 0 }));
    const { scenes } = writeStory({ ...txn, steps }, [member(0, "standalone")], null);
    expect(sentences(scenes)).to.deep.equal([
      "A client asks the server to update /config/db.",
      "The server assigns zxid 0x100000005 and appends the write to its log.",
      "The write is synced to disk. A standalone server needs no other acks.",
      "The write is committed and visible to all clients.",
      "The server returns the result to the client.",
    ]);
  });

  it("escapes characters that would change how a path is displayed", () => {
    const { scenes } = writeStory({ ...txn, path: "/a\u202eb" }, three, 1);
    expect(scenes[0].sentence).to.equal("A client asks member 1 to update /a\\u202eb.");
  });
});
