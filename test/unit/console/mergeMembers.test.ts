import { expect } from "chai";
import { mergeMembers } from "../../../src/console/mergeMembers.ts";
import type { Member } from "../../../src/core/stats/feedForm.ts";

type Role = Member["role"];

const membersOf = (...roles: Role[]): Member[] => roles.map((role, i) => ({ id: i + 1, address: "", role }));

/** What member `id` reports of the members 1, 2 and 3. */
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

  it("does not show reachable members as gone on the page of a partitioned member", () => {
    const reports = [report(1, 1, "looking", "gone", "gone"), report(3, 1, "gone", "follower", "leader")];
    expect(mergedRoles(...reports)).to.deep.equal(["looking", "follower", "leader"]);
  });

  it("learns of the leader from a follower if the leader's console is unreachable", () => {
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

  it("takes a follower's lag from the leader", () => {
    const leader = report(2, 1, "follower", "leader");
    leader.members[0] = { ...leader.members[0], behindTxns: 7 };
    const [follower] = mergeMembers(leader.members, [report(1, 1, "follower", "leader"), leader]);
    expect(follower.behindTxns).to.equal(7);
  });
});
