import { expect } from "chai";
import { electionStory } from "../../../src/console/ensemble/electionStory.ts";
import type { Member, RoleEvent, VoteEvent } from "../../../src/core/stats/feedForm.ts";

const at = 1_700_000_000_000;

const members = [1, 2, 3].map((id): Member => ({ id, role: "unknown", address: `127.0.0.1:${2887 + id}` }));

/** Builds a vote in the first epoch. All votes have the same zxid unless `last` overrides it. */
function vote(from: number, candidate: number, last: Partial<VoteEvent> = {}): VoteEvent {
  const zxid = "0x100000007";
  return { kind: "vote", at, from, for: candidate, round: 2, epoch: 1, zxid, state: "looking", ...last };
}

function role(id: number, name: RoleEvent["role"], epoch = 1): RoleEvent {
  return { kind: "role", at: at + 230, id, role: name, epoch };
}

function told(events: readonly (VoteEvent | RoleEvent)[], before: number | null = 3): readonly string[] {
  return electionStory({ at, self: 1, before, events }, members).scenes.map(({ sentence }) => sentence);
}

describe("the election animation", () => {
  it("runs from the loss of the leader to the election of the next one", () => {
    const events = [
      role(1, "looking"),
      vote(1, 1),
      vote(2, 2),
      vote(1, 2),
      vote(2, 2),
      role(1, "follower", 2),
    ];
    expect(told(events)).to.deep.equal([
      "Member 1 loses contact with the leader, member 3, and starts an election.",
      "Members 1 and 2 first vote for themselves.",
      "Member 1 changes its vote to member 2: both are at zxid 0x100000007, so the higher server ID wins.",
      "Members 1 and 2 vote for member 2. 2 of 3 is a quorum, so it is elected.",
      "Member 2 leads epoch 2. Followers synchronize with it, and writes resume.",
    ]);
  });

  it("explains a vote change by epoch, then zxid, then server ID", () => {
    const later = { epoch: 2, zxid: "0x200000001" };
    expect(told([vote(2, 2), vote(2, 1, later)])[2]).to.equal(
      "Member 2 changes its vote to member 1: it has a higher epoch (2 versus 1).",
    );
    expect(told([vote(2, 2), vote(2, 1, { zxid: "0x100000008" })])[2]).to.equal(
      "Member 2 changes its vote to member 1: it has a higher zxid (0x100000008).",
    );
  });

  it("draws no vote messages to members that may be partitioned", () => {
    const { scenes } = electionStory({ at, self: 1, before: 1, events: [vote(1, 1)] }, members);
    expect(scenes.flatMap(({ messages }) => messages)).to.deep.equal([]);
  });

  it("does not count an observer as a voter, even while its role is unknown", () => {
    const observer: Member = { id: 4, role: "unknown", isObserver: true, address: "127.0.0.1:2891" };
    const events = [vote(1, 1), vote(2, 1), vote(4, 4)];
    const { scenes } = electionStory({ at, self: 1, before: null, events }, [...members, observer]);
    expect(scenes.at(-1)?.tally).to.include({ yes: 2, voters: 3 });
    expect(scenes.flatMap(({ messages }) => messages).some(({ to }) => to === 4)).to.equal(false);
  });

  it("includes members that already follow a leader", () => {
    const events = [vote(1, 1), vote(2, 3, { state: "follower" }), vote(3, 3, { state: "leader" })];
    expect(told(events, null).slice(0, 3)).to.deep.equal([
      "Member 1 has no leader and starts an election.",
      "Member 1 votes for itself, and member 2 already follows member 3, and member 3 is already the leader.",
      "Members 2 and 3 vote for member 3. 2 of 3 is a quorum, so it is elected.",
    ]);
  });

  it("omits late votes for the winner but shows a better candidate", () => {
    const early = [vote(1, 1), vote(2, 2), vote(1, 2)];
    expect(told([...early, vote(3, 3), vote(3, 2)], null)).to.have.length(4);
    const sentences = told([...early, vote(3, 3), vote(2, 3), vote(1, 3), role(1, "follower", 2)], null);
    expect(sentences.at(-2)).to.equal(
      "Members 2 and 3 vote for member 3. 2 of 3 is a quorum, so it is elected.",
    );
    expect(sentences.at(-1)).to.match(/^Member 3 leads epoch 2/);
  });

  it("uses the epoch and leader from the role event, and marks silent members as unknown", () => {
    const end: RoleEvent = { ...role(1, "follower", 4), leader: 2 };
    const events = [role(1, "looking", 3), vote(1, 1), role(1, "read-only", 3), end];
    const { scenes, isOpen } = electionStory({ at, self: 1, before: null, events }, members);
    expect(scenes.at(-1)?.sentence).to.match(/^Member 2 leads epoch 4\./);
    expect(scenes.at(-1)?.marks.get(3)).to.deep.equal({ isUnknown: true });
    expect(isOpen).to.equal(false);
    const waiting = electionStory({ at, self: 1, before: null, events: events.slice(0, -1) }, members);
    expect(waiting.isOpen).to.equal(true);
  });

  it("shows the former leader again when a member votes for it", () => {
    const events = [vote(1, 1), vote(2, 3), vote(1, 3)];
    const { scenes } = electionStory({ at, self: 1, before: 3, events }, members);
    expect(scenes[0].marks.get(3)).to.deep.equal({ isGone: true });
    expect(scenes.at(-1)?.chapter).to.equal("Quorum");
    expect(scenes.at(-1)?.marks.get(3)).to.equal(undefined);
  });

  it("does not count a member twice", () => {
    const { scenes } = electionStory({ at, self: 1, before: 3, events: [vote(2, 2), vote(2, 2)] }, members);
    expect(scenes.at(-1)?.tally).to.deep.equal({ yes: 1, voters: 3, what: "vote for member 2" });
    expect(scenes).to.have.length(2);
  });
});
