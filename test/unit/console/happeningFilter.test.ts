import { expect } from "chai";
import type { Happening } from "../../../src/console/happenings.ts";
import { matches } from "../../../src/console/transactions/happeningFilter.ts";

const heard = { at: 1_700_000_000_000, heardMs: 5, members: [] };

describe("the transaction filter", () => {
  it("never hides a gap in the feed", () => {
    const gap: Happening = { kind: "gap", since: heard.at - 9000, ...heard };
    const counted: Happening = { kind: "counted", txns: 3, ...heard };
    expect([matches(gap, "writes", "/app"), matches(counted, "writes", "/app")]).to.deep.equal([true, false]);
  });
});
