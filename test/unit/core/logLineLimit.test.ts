import { expect } from "chai";
import { LineLimit } from "../../../src/core/logLineLimit.ts";

describe("LineLimit", () => {
  it("allows one line per subject per interval and reports the number suppressed", () => {
    const lines = new LineLimit(1000, 10);
    expect([lines.take("a", 0), lines.take("a", 1), lines.take("a", 999)]).to.deep.equal([0, null, null]);
    expect(lines.take("b", 999), "another subject is heard at once").to.equal(2);
    expect(lines.take("a", 1000)).to.equal(0);
  });

  it("limits the total number of lines across all subjects", () => {
    const lines = new LineLimit(1000, 3);
    const taken = Array.from({ length: 100 }, (_, i) => lines.take(`${i}`, 0)).filter((one) => one !== null);
    expect(taken).to.have.length(3);
    expect(lines.take("later", 1000)).to.equal(97);
  });
});
