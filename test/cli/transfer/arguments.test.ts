import { expect } from "chai";
import { parseRecoveryTarget } from "../../../src/cli/storedData/pointInTime.ts";

describe("parseRecoveryTarget", () => {
  it("parses ISO 8601 values for --time, defaulting to the local time zone", () => {
    const localMidnightMs = new Date(2030, 4, 1).getTime();
    for (const time of ["2030-05-01", "2030-05-01T00:00:00", "2030-05-01 00:00"])
      expect(parseRecoveryTarget(undefined, time), time).to.deep.equal({ timeMs: localMidnightMs });
    expect(parseRecoveryTarget(undefined, "2030-05-01T14:30:00Z")).to.deep.equal({
      timeMs: Date.UTC(2030, 4, 1, 14, 30),
    });
    for (const time of ["1", "14:30", "01/05/2030", "2030-05-01T25:00"])
      expect(() => parseRecoveryTarget(undefined, time), time).to.throw(`--time ${time} is not a valid time`);
  });
});
