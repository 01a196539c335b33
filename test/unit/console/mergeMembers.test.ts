import { expect } from "chai";
import { formatLag, mergeMembers } from "../../../src/console/mergeMembers.ts";
import type { Member } from "../../../src/core/stats/feedForm.ts";

type Role = Member["role"];

const membersOf = (...roles: Role[]): Member[] => roles.map((role, i) => ({ id: i + 1, address: "", role }));

/** Builds the report of member `id` about members 1, 2 and 3. */
function report(id: number, epoch: number, ...roles: Role[]) {
  return { id, epoch, role: roles[id - 1], members: membersOf(...roles) };
}

function mergedRoles(...reports: ReturnType<typeof report>[]): Role[] {
  return mergeMembers(membersOf("unknown", "unknown", "unknown"), reports).map(({ role }) => role);
}

describe("mergeMembers", () => {
  it("uses the other members' reports while the page's own member hangs", () => {
    const reports = [
      report(2, 1, "unknown", "follower", "leader"),
      report(3, 1, "gone", "follower", "leader"),
    ];
    expect(mergedRoles(...reports)).to.deep.equal(["gone", "follower", "leader"]);
  });

  it("does not show reachable members as down on the page of a partitioned member", () => {
    const reports = [report(1, 1, "looking", "gone", "gone"), report(3, 1, "gone", "follower", "leader")];
    expect(mergedRoles(...reports)).to.deep.equal(["looking", "follower", "leader"]);
  });

  it("identifies the leader through a follower if the leader's console is unreachable", () => {
    const reports = [report(1, 1, "looking", "gone", "gone"), report(2, 1, "unknown", "follower", "leader")];
    expect(mergedRoles(...reports)).to.deep.equal(["looking", "follower", "leader"]);
  });

  it("prefers the leader of the newest epoch", () => {
    const reports = [report(1, 1, "leader", "gone", "gone"), report(3, 2, "gone", "follower", "leader")];
    expect(mergedRoles(...reports)[1]).to.equal("follower");
  });

  it("leaves a member unknown if no report covers it", () => {
    const roles: Role[] = ["follower", "unknown", "leader"];
    expect(mergedRoles(report(1, 1, ...roles))).to.deep.equal(roles);
  });

  it("ignores the leader's stale entry for a member that reports a different role", () => {
    const leader = report(2, 1, "gone", "leader");
    leader.members[0] = { ...leader.members[0], silentMs: 300 };
    const own = report(1, 1, "follower", "leader");
    expect(mergeMembers(own.members, [own, leader])[0]).to.deep.equal(own.members[0]);
  });

  it("takes a follower's lag from the leader", () => {
    const leader = report(2, 1, "follower", "leader");
    leader.members[0] = { ...leader.members[0], behindTxns: 7 };
    const [follower] = mergeMembers(leader.members, [report(1, 1, "follower", "leader"), leader]);
    expect(follower.behindTxns).to.equal(7);
  });
});

describe("formatLag", () => {
  const follower: Member = { id: 1, address: "", role: "follower", epoch: 2, behindTxns: 0 };

  it("explains a zxid from the previous epoch", () => {
    expect(formatLag({ ...follower, zxid: "0x100000011" })).to.equal("in sync (new epoch)");
    expect(formatLag({ ...follower, zxid: "0x200000001" })).to.equal("in sync");
  });

  it("reports that a member has lost its leader", () => {
    expect(formatLag({ ...follower, silentMs: 5000 })).to.equal("no contact with the leader for 5 seconds");
    expect(formatLag({ id: 1, address: "", role: "looking" })).to.equal("no leader");
  });
});
