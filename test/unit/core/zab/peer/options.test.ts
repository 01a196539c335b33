import { expect } from "chai";
import { getMinConnectWaitMs } from "../../../../../src/core/zab/peer/options.ts";
import { stub } from "./fixtures.ts";

describe("getMinConnectWaitMs", () => {
  it("returns two ticks unless leader.maxTimeToWaitForEpoch is set", () => {
    const waitsMs = [-1, 500].map((maxTimeToWaitForEpochMs) =>
      getMinConnectWaitMs(stub({ tickTimeMs: 2000, maxTimeToWaitForEpochMs })),
    );
    expect(waitsMs).to.deep.equal([4000, 500]);
  });
});
