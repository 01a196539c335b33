import { expect } from "chai";
import type { MemberStatus } from "../../../src/cli/doctor/memberStatus.ts";
import { findDuplicate, findServingPeer } from "../../../src/cli/doctor/peerChecks.ts";

describe("the doctor's comparison of members", () => {
  const row = { address: "zk1:2181", id: 1, role: "follower", product: "Zabra", version: null };
  const serving: MemberStatus = { row, conditions: [] };
  const dialing: MemberStatus = { row, conditions: [{ code: "no_leader", text: "" }] };

  it("does not count a member that only tries to follow, or the server itself", () => {
    expect(findServingPeer(2, [dialing])).to.equal(undefined);
    expect(findServingPeer(1, [serving])).to.equal(undefined);
    expect(findServingPeer(2, [dialing, serving])).to.equal(row);
  });

  it("reports a duplicate only if both addresses keep their states", async () => {
    const find = (later: MemberStatus, isLeaderless: boolean): Promise<unknown> =>
      findDuplicate(
        1,
        [dialing, serving],
        async () => later,
        async () => isLeaderless,
      );
    expect(await find(serving, true)).to.equal(row);
    expect(await find(serving, false)).to.equal(undefined);
    expect(await find(dialing, true)).to.equal(undefined);
  });
});
