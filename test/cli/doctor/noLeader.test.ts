import { expect } from "chai";
import { createNoLeaderFinding, noteUnreachablePeers } from "../../../src/cli/doctor/quorumChecks.ts";
import { formatRemedy } from "../../../src/cli/doctor/remedy.ts";

describe("the doctor's advice if all members are reachable but have no leader", () => {
  it("names the override instead of the configuration if members have lost data", () => {
    const { next } = createNoLeaderFinding({ detail: "", possibleDataLoss: true, isCorrupt: false }, []);
    expect(next).to.include("a file named initialize").and.not.include("server.N");
  });
});

describe("the doctor's advice if a member is unreachable", () => {
  it("names DNS only if the member's name does not resolve", () => {
    const state = { detail: "", possibleDataLoss: false, isCorrupt: false };
    const [unresolved, refused] = (["unresolved", undefined] as const).map((problem) => {
      const { cause, next } = createNoLeaderFinding(state, [
        { sid: 2n, address: "zk2:3888", error: "failed", isRejected: false, problem },
      ]);
      return `${cause} ${formatRemedy(next)}`;
    });
    expect(unresolved).to.include("DNS does not resolve zk2:3888").and.include("hosts file");
    expect(refused).not.to.include("DNS");
  });

  it("also names DNS on an elected leader that waits for that member", () => {
    const [{ next }] = noteUnreachablePeers([
      { sid: 2n, address: "zk2:3888", error: "failed", isRejected: false, problem: "unresolved" },
    ]);
    expect(next).to.include("restore DNS");
  });
});
