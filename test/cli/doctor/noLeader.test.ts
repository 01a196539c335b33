import { expect } from "chai";
import { createNoLeaderFinding } from "../../../src/cli/doctor/quorumChecks.ts";

describe("the doctor's advice if all members are reachable but have no leader", () => {
  it("names the override instead of the configuration if members have lost data", () => {
    const { next } = createNoLeaderFinding({ detail: "", possibleDataLoss: true, isCorrupt: false }, []);
    expect(next).to.include("a file named initialize").and.not.include("server.N");
  });
});
