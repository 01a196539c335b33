import { expect } from "chai";
import type { MemberStatus, TxnEvent } from "../../../../../src/console/messages/feed.ts";
import { buildWriteAnimation, type Frame } from "../../../../../src/console/web/ensemble/animations.ts";

function createMember(id: number, role: MemberStatus["role"]): MemberStatus {
  return { id, role, address: `127.0.0.1:${2887 + id}` };
}

const threeMembers = [createMember(1, "follower"), createMember(2, "follower"), createMember(3, "leader")];

/** A write submitted through member 1. The leader (member 3) commits it before member 2 acknowledges it. */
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

function getCaptions(frames: readonly Frame[]): readonly string[] {
  return frames.map(({ caption }) => caption);
}

describe("buildWriteAnimation", () => {
  for (const [cause, phase] of [
    ["expiry", "Expiry"],
    ["cleanup", "Cleanup"],
  ] as const)
    it(`shows no client for a transaction whose cause is ${cause}`, () => {
      const { frames, client } = buildWriteAnimation({ ...txn, cause }, threeMembers, 1);
      expect(frames.map((frame) => frame.phase)).to.deep.equal([phase, "Proposal", "Ack", "Ack", "Commit"]);
      expect(client).to.equal(null);
    });

  it("captions each step of a write from the client's request to the reply", () => {
    const { frames, client, zxid } = buildWriteAnimation(txn, threeMembers, 1);
    expect(getCaptions(frames)).to.deep.equal([
      "A client asks member 1 to update /config/db.",
      "Only the leader orders writes, so member 1 forwards the request to member 3.",
      "The leader assigns zxid 0x100000005 and proposes the write to its followers.",
      "The leader syncs the write to disk (1 of 3 acks).",
      "Member 1 syncs the write to disk and acknowledges it (2 of 3 acks, quorum reached).",
      "A quorum has persisted the write, so the leader commits it and notifies all members.",
      "Member 1 returns the result to the client. The commit did not wait for member 2.",
    ]);
    expect(frames[2].messages.map(({ from, to, label }) => [from, to, label])).to.deep.equal([
      [3, 1, "PROPOSAL"],
      [3, 2, "PROPOSAL"],
    ]);
    expect([client, zxid]).to.deep.equal([{ session: txn.session, memberId: 1 }, txn.zxid]);
  });

  it("omits timings and acks for a write seen by an observer", () => {
    const { frames, isInProgress } = buildWriteAnimation(
      { ...txn, steps: [] },
      [...threeMembers, createMember(254, "observer")],
      null,
    );
    expect(isInProgress).to.equal(false);
    expect(frames.map(({ phase }) => phase)).to.deep.equal(["Request", "Proposal", "Ack", "Commit", "Reply"]);
    expect(frames.map(({ elapsedMs }) => elapsedMs)).to.deep.equal([null, null, null, null, null]);
    expect(frames[2].messages).to.deep.equal([]);
    expect(frames[3].messages.at(-1)).to.include({ to: 254, label: "INFORM" });
  });

  it("draws no messages to members whose role is unknown", () => {
    const members = [
      createMember(1, "unknown"),
      createMember(2, "unknown"),
      createMember(3, "leader"),
      createMember(254, "observer"),
    ];
    const { frames } = buildWriteAnimation({ ...txn, steps: [] }, members, null);
    expect(frames.flatMap(({ messages }) => messages).map(({ to }) => to)).to.deep.equal([254]);
    expect(frames.at(-1)?.memberStates.get(1)).to.deep.equal({ isUnknown: true });
  });

  it("tracks whether each member has received, synced or committed the write", () => {
    const { frames } = buildWriteAnimation(txn, threeMembers, 1);
    const entryStates = frames.map(({ memberStates }) =>
      [1, 2, 3].map((id) => memberStates.get(id)?.logState ?? "none").join(" "),
    );
    expect(entryStates).to.deep.equal([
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
    const { frames } = buildWriteAnimation(txn, threeMembers, 3);
    expect(frames.map(({ phase }) => phase)).not.to.include("Forward");
    expect(frames[0].caption).to.equal("A client asks member 3 (the leader) to update /config/db.");
  });

  it("omits the client if the member that received the request is unknown", () => {
    const { frames, client } = buildWriteAnimation(txn, threeMembers, null);
    expect(frames[0].caption).to.equal(
      "A client sends a request to update /config/db. The request reaches the leader (member 3).",
    );
    expect(frames.at(-1)?.messages).to.deep.equal([]);
    expect(client).to.equal(null);
  });

  for (const role of ["unknown", "looking"] as const)
    it(`does not assume that a member in the role ${role} took part`, () => {
      const members = [threeMembers[0], createMember(2, role), threeMembers[2]];
      const steps = txn.steps.filter(({ id }) => id !== 2);
      const { frames } = buildWriteAnimation({ ...txn, steps }, members, 1);
      expect(frames.flatMap(({ messages }) => messages.map(({ to }) => to))).not.to.include(2);
      expect(frames.at(-1)?.memberStates.get(2)).to.deep.equal({ isUnknown: true });
    });

  it("draws no messages to a member that is down", () => {
    const members = [threeMembers[0], createMember(2, "gone"), threeMembers[2]];
    const { frames } = buildWriteAnimation(txn, members, 1);
    expect(frames.flatMap(({ messages }) => messages.map(({ to }) => to))).not.to.include(2);
    expect(frames.at(-1)?.memberStates.get(2)).to.deep.equal({ isUnreachable: true });
  });

  it("shows only the completed steps of a write that is still awaiting a quorum", () => {
    const { frames, isInProgress } = buildWriteAnimation(
      { ...txn, steps: txn.steps.slice(0, 2) },
      threeMembers,
      1,
    );
    expect(frames.at(-1)?.caption).to.equal("The leader syncs the write to disk (1 of 3 acks).");
    expect(isInProgress).to.equal(true);
  });

  it("ends the animation of an uncommitted write once a new epoch begins", () => {
    const { frames, isInProgress } = buildWriteAnimation(
      { ...txn, steps: txn.steps.slice(0, 2) },
      threeMembers,
      1,
      2,
    );
    expect(frames.at(-1)?.caption).to.match(/^The leader stepped down before the commit\./);
    expect(isInProgress).to.equal(false);
  });

  it("treats a standalone server as a quorum of one", () => {
    const steps = txn.steps.filter(({ id }) => id === 3).map((step) => ({ ...step, id: 0 }));
    const { frames } = buildWriteAnimation({ ...txn, steps }, [createMember(0, "standalone")], null);
    expect(getCaptions(frames)).to.deep.equal([
      "A client asks the server to update /config/db.",
      "The server assigns zxid 0x100000005 and appends the write to its log.",
      "The write is synced to disk. A standalone server needs no other acks.",
      "The write is committed and visible to all clients.",
      "The server returns the result to the client.",
    ]);
  });

  it("escapes bidirectional override characters in the path", () => {
    const { frames } = buildWriteAnimation({ ...txn, path: "/a\u202eb" }, threeMembers, 1);
    expect(frames[0].caption).to.equal("A client asks member 1 to update /a\\u202eb.");
  });
});
