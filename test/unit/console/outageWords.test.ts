import { expect } from "chai";
import { describeServer, type Status } from "../../../src/console/outage/outageWords.ts";
import { clockTime } from "../../../src/console/timeWords.ts";
import type { LeaderSearch, Member, ServerEvent } from "../../../src/core/stats/feedForm.ts";

const now = Date.now();
const ago = (ms: number): string => clockTime(now - ms);

/** Returns the status shown in member 1's console when the members have the given roles. */
function statusOf(roles: Member["role"][], more: Partial<ServerEvent> = {}): Status {
  const members = roles.map((role, i) => ({ id: i + 1, address: "", role }));
  return describeServer({ id: 1, at: now, members, concerns: [], ...more });
}

/** Returns the status shown in member 1's console when member 3 is the leader. */
function statusWith(...changes: Partial<Member>[]): Status {
  const roles = ["follower", "follower", "leader"] as const;
  return statusOf([], { members: roles.map((role, i) => ({ id: i + 1, address: "", role, ...changes[i] })) });
}

const silent = [2, 3].map((id) => ({ id, forMs: 44_000 }));
const search: LeaderSearch = { forMs: 40_000, voters: 3, needed: 2, isQuorum: false, silent };

describe("The status bar", () => {
  it("does not report an ensemble-wide outage on a member that may only be partitioned", () => {
    expect(statusOf(["looking", "gone", "gone"], { search })).to.deep.equal({
      tone: "bad",
      title: "No leader for 40 seconds.",
      text: `Member 1 reaches 1 of 3 members; a quorum needs 2, so it cannot accept writes. No contact with members 2 and 3 since ${ago(44_000)}. They may still have a quorum.`,
    });
  });

  it("does not suggest another quorum if the other members report that they have none", () => {
    expect(statusOf(["looking", "looking", "gone"], { search }).text).not.to.contain("may still have");
  });

  it("reports a partition if the console can reach a leader that the local member cannot", () => {
    expect(statusOf(["looking", "follower", "leader"], { search })).to.include({
      title: "Partitioned for 44 seconds.",
      text: "Member 1 cannot reach the leader, member 3, and cannot accept writes.",
    });
  });

  it("does not report a partition based on the last update from a leader that just crashed", () => {
    const { title } = statusOf(["looking", "gone", "leader"], { search: { ...search, forMs: 2000 } });
    expect(title).to.equal("No leader for 2 seconds.");
  });

  it("does not mistake a member's start time for the start of the outage", () => {
    const { title, text } = statusOf(["looking", "gone", "gone"], { search, keptSince: now - 40_000 });
    expect(title).to.equal("No leader for at least 40 seconds.");
    expect(text).to.contain(`since ${ago(44_000)} or earlier.`);
  });

  it("refers to ensemble servers as members, including in /readyz reasons", () => {
    const concerns = ["no response from the leader (server 3)", "/data/server is full"];
    expect(statusOf(["follower", "follower", "leader"], { concerns }).text).to.equal(
      "No response from the leader (member 3). /data/server is full.",
    );
    expect(statusOf(["standalone"], { concerns: ["the server is stopping"] }).text).to.contain("The server");
  });

  it("names reachable members that cannot vote", () => {
    const { text } = statusOf(["looking"], { search: { ...search, silent: [], withoutData: [1, 2] } });
    expect(text).to.match(/cannot accept writes. Member 1 cannot vote: .* Member 2 cannot vote/);
  });

  it("lists members lost at different times separately and omits the quorum size for groups", () => {
    const lost = [
      { id: 2, forMs: 600_000 },
      { id: 4, forMs: 20_000 },
    ];
    const grouped = { forMs: 20_000, voters: 5, isQuorum: false, silent: lost };
    expect(statusOf(["looking"], { search: grouped }).text).to.equal(
      `Member 1 reaches 3 of 5 members; that is not a quorum, so it cannot accept writes. No contact with member 2 since ${ago(600_000)}, member 4 since ${ago(20_000)}.`,
    );
  });

  it("names a member that has lost contact with the leader", () => {
    const members: Member[] = [
      { id: 1, address: "", role: "leader" },
      { id: 2, address: "", role: "follower" },
      { id: 3, address: "", role: "gone", silentMs: 9000 },
    ];
    expect(statusOf([], { members })).to.deep.equal({
      tone: "warning",
      title: "Degraded.",
      text: `2 of 3 members are in the ensemble. The leader has had no contact with member 3 since ${ago(9000)}.`,
    });
  });

  it("reports blocked writes if the local member or its leader cannot commit", () => {
    expect(statusWith({ isStalled: true })).to.deep.equal({
      tone: "bad",
      title: "Writes blocked.",
      text: "Member 1 (follower) cannot commit writes.",
    });
    expect(statusWith({}, {}, { isStalled: true })).to.include({
      tone: "bad",
      text: "Member 3 (leader) cannot commit writes.",
    });
  });

  it("reports an outage if the leader is unresponsive or has stepped down", () => {
    expect(statusWith({}, {}, { silentMs: 5000 }).tone).to.equal("bad");
    expect(statusWith({}, {}, { role: "looking" }).tone).to.equal("bad");
  });

  it("does not report an outage because of a deposed leader", () => {
    const status = statusWith({}, { role: "leader", epoch: 2 }, { epoch: 1, isStalled: true });
    expect(status.title).to.equal("Degraded.");
  });

  it("does not count a member that just disconnected as healthy", () => {
    expect(statusWith({}, { role: "gone", silentMs: 100 }).title).to.equal("Degraded.");
  });

  it("keeps the last contact time stable when reports differ by milliseconds", () => {
    const silentMs = 70_000 + (now % 1000);
    const [first, second] = [0, 2].map((ms) => statusWith({}, { silentMs: silentMs + ms }).text);
    expect(second).to.equal(first);
  });

  it("counts an unknown member as neither up nor down", () => {
    expect(statusOf(["follower", "unknown", "leader"])).to.include({ tone: "good", title: "Serving." });
    expect(statusOf(["leader", "unknown", "gone"]).text).to.equal("Member 3 is not connected to the leader.");
    expect(statusOf(["follower", "follower", "leader"]).title).to.equal("Healthy.");
  });

  it("shows a server's health concerns", () => {
    const status = statusOf(["standalone"], { concerns: ["memory is full"] });
    expect(status).to.include({ tone: "warning", text: "Memory is full." });
  });

  it("reports an election as an outage only if it is slow", () => {
    const election = { ...search, isQuorum: true, silent: [] };
    const roles: Member["role"][] = ["looking", "looking", "looking"];
    expect(statusOf(roles, { search: { ...election, forMs: 300 } }).tone).to.equal("neutral");
    expect(statusOf(roles, { search: election }).text).to.equal(
      "Member 1 reaches 3 of 3 members; an election is in progress.",
    );
    expect(statusOf([...roles, "observer"], { search: election }).text).to.contain("3 of 3 voting members");
  });
});
