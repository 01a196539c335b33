import { expect } from "chai";
import type { ElectionStatus, MemberStatus, ServerEvent } from "../../../../../src/console/messages/feed.ts";
import { formatTime } from "../../../../../src/console/web/format.ts";
import {
  describeServer,
  type StatusBarContent,
} from "../../../../../src/console/web/layout/statusBarText.ts";

const now = Date.now();
const formatTimeAgo = (ms: number): string => formatTime(now - ms);

/** Returns the status shown in member 1's console when the members have the given roles. */
function getStatus(roles: MemberStatus["role"][], overrides: Partial<ServerEvent> = {}): StatusBarContent {
  const members = roles.map((role, i) => ({ id: i + 1, address: "", role }));
  return describeServer({ id: 1, at: now, members, concerns: [], ...overrides });
}

/** Returns the status shown in member 1's console when member 3 is the leader. */
function getStatusWithLeader(...memberOverrides: Partial<MemberStatus>[]): StatusBarContent {
  const roles = ["follower", "follower", "leader"] as const;
  return getStatus([], {
    members: roles.map((role, i) => ({ id: i + 1, address: "", role, ...memberOverrides[i] })),
  });
}

const unresponsiveMembers = [2, 3].map((id) => ({ id, forMs: 44_000 }));
const electionStatus: ElectionStatus = {
  forMs: 40_000,
  voters: 3,
  needed: 2,
  isQuorum: false,
  silent: unresponsiveMembers,
};

describe("the status bar", () => {
  it("notes that unreachable members may still have a quorum", () => {
    expect(getStatus(["looking", "gone", "gone"], { search: electionStatus })).to.deep.equal({
      tone: "bad",
      title: "No leader for 40 seconds.",
      text: `Member 1 can reach 1 of 3 members; a quorum needs 2, so this member cannot accept writes. No contact with members 2 and 3 since ${formatTimeAgo(44_000)}. The unreachable members may still have a quorum.`,
    });
  });

  it("does not suggest a quorum elsewhere if another member also has no leader", () => {
    expect(getStatus(["looking", "looking", "gone"], { search: electionStatus }).text).not.to.contain(
      "may still have",
    );
  });

  it("reports a partition if the console can reach the leader but the member cannot", () => {
    expect(getStatus(["looking", "follower", "leader"], { search: electionStatus })).to.include({
      title: "Partitioned for 44 seconds.",
      text: "Member 1 cannot accept writes because it cannot reach the leader (member 3).",
    });
  });

  it("does not report a partition during the first seconds of an election", () => {
    const { title } = getStatus(["looking", "gone", "leader"], {
      search: { ...electionStatus, forMs: 2000 },
    });
    expect(title).to.equal("No leader for 2 seconds.");
  });

  it("shows a minimum outage duration if the member started during the outage", () => {
    const { title, text } = getStatus(["looking", "gone", "gone"], {
      search: electionStatus,
      keptSince: now - 40_000,
    });
    expect(title).to.equal("No leader for at least 40 seconds.");
    expect(text).to.contain(`since ${formatTimeAgo(44_000)} or earlier.`);
  });

  it('replaces "server N" with "member N" in health messages', () => {
    const healthWarnings = ["no response from the leader (server 3)", "/data/server is full"];
    expect(getStatus(["follower", "follower", "leader"], { concerns: healthWarnings }).text).to.equal(
      "No response from the leader (member 3). /data/server is full.",
    );
    expect(getStatus(["standalone"], { concerns: ["the server is stopping"] }).text).to.contain("The server");
  });

  it("lists reachable members that cannot vote because they have no data", () => {
    const { text } = getStatus(["looking"], {
      search: { ...electionStatus, silent: [], withoutData: [1, 2] },
    });
    expect(text).to.match(/cannot accept writes. Member 1 cannot vote: .* Member 2 cannot vote/);
  });

  it("shows separate last contact times for members that were lost at different times", () => {
    const unreachableMembers = [
      { id: 2, forMs: 600_000 },
      { id: 4, forMs: 20_000 },
    ];
    const hierarchicalElection = { forMs: 20_000, voters: 5, isQuorum: false, silent: unreachableMembers };
    expect(getStatus(["looking"], { search: hierarchicalElection }).text).to.equal(
      `Member 1 can reach 3 of 5 members; that is not a quorum, so this member cannot accept writes. No contact with member 2 since ${formatTimeAgo(600_000)}, member 4 since ${formatTimeAgo(20_000)}.`,
    );
  });

  it("names a member that has lost contact with the leader", () => {
    const members: MemberStatus[] = [
      { id: 1, address: "", role: "leader" },
      { id: 2, address: "", role: "follower" },
      { id: 3, address: "", role: "gone", silentMs: 9000 },
    ];
    expect(getStatus([], { members })).to.deep.equal({
      tone: "warning",
      title: "Degraded.",
      text: `2 of 3 members are active. The leader has had no contact with member 3 since ${formatTimeAgo(9000)}.`,
    });
  });

  it("reports blocked writes if the local member or its leader cannot commit", () => {
    expect(getStatusWithLeader({ isStalled: true })).to.deep.equal({
      tone: "bad",
      title: "Writes blocked.",
      text: "Member 1 (follower) cannot commit writes.",
    });
    expect(getStatusWithLeader({}, {}, { isStalled: true })).to.include({
      tone: "bad",
      text: "Member 3 (leader) cannot commit writes.",
    });
  });

  it("reports an outage if the leader is unresponsive or has stepped down", () => {
    expect(getStatusWithLeader({}, {}, { silentMs: 5000 }).tone).to.equal("bad");
    expect(getStatusWithLeader({}, {}, { role: "looking" }).tone).to.equal("bad");
  });

  it("does not report an outage if only a former leader is stalled", () => {
    const status = getStatusWithLeader({}, { role: "leader", epoch: 2 }, { epoch: 1, isStalled: true });
    expect(status.title).to.equal("Degraded.");
  });

  it("does not count a replaced leader as active", () => {
    expect(getStatusWithLeader({}, { role: "leader", epoch: 2 }, { epoch: 1 })).to.include({
      title: "Degraded.",
      text: "2 of 3 members are active. Member 3 is not connected to the leader.",
    });
  });

  it("does not count a member that just disconnected as healthy", () => {
    expect(getStatusWithLeader({}, { role: "gone", silentMs: 100 }).title).to.equal("Degraded.");
  });

  it("shows a stable last contact time despite millisecond jitter between reports", () => {
    const unresponsiveMs = 70_000 + (now % 1000);
    const [first, second] = [0, 2].map(
      (ms) => getStatusWithLeader({}, { silentMs: unresponsiveMs + ms }).text,
    );
    expect(second).to.equal(first);
  });

  it("treats a member with an unknown role as neither up nor down", () => {
    expect(getStatus(["follower", "unknown", "leader"])).to.include({ tone: "good", title: "Serving." });
    expect(getStatus(["leader", "unknown", "gone"]).text).to.equal(
      "Member 3 is not connected to the leader.",
    );
    expect(getStatus(["follower", "follower", "leader"]).title).to.equal("Healthy.");
  });

  it("shows the server's health warnings", () => {
    const status = getStatus(["standalone"], { concerns: ["memory is full"] });
    expect(status).to.include({ tone: "warning", text: "Memory is full." });
  });

  it("reports an election as an outage only if the election takes too long", () => {
    const quorateElection = { ...electionStatus, isQuorum: true, silent: [] };
    const roles: MemberStatus["role"][] = ["looking", "looking", "looking"];
    expect(getStatus(roles, { search: { ...quorateElection, forMs: 300 } }).tone).to.equal("neutral");
    expect(getStatus(roles, { search: quorateElection }).text).to.equal(
      "Member 1 can reach 3 of 3 members; an election is in progress.",
    );
    expect(getStatus([...roles, "observer"], { search: quorateElection }).text).to.contain(
      "3 of 3 voting members",
    );
  });
});
