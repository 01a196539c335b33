import { expect } from "chai";
import { describeMismatchCauses } from "../../../../../src/core/requests/maintenance/digestVerification.ts";

describe("the hint for a digest mismatch", () => {
  it("names the charset only as a possibility, and only if a path is not ASCII", () => {
    const [ascii, other] = [false, true].map((isFound) =>
      describeMismatchCauses({ hasDeferredDigests: false, hasNonAsciiPaths: () => isFound }),
    );
    expect(ascii).to.include("cause is unknown").and.include("missed a restore").and.not.include("charset");
    expect(other)
      .to.include(ascii)
      .and.match(/charset .* is one possible cause/);
  });
});
