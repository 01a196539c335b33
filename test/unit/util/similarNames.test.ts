import { expect } from "chai";
import { findSimilarName } from "../../../src/util/similarNames.ts";

describe("findSimilarName", () => {
  const names = ["sasl", "tls", "--port", "--data-dir", "--keytab", "watch", "maxSize", "sessionTimeoutMs"];

  for (const [input, expected] of [
    ["ssl", "tls"],
    ["tsl", "tls"],
    ["--prot", "--port"],
    ["--datadir", "--data-dir"],
    ["--data-dri", "--data-dir"],
    ["sessionTimeout", "sessionTimeoutMs"],
  ])
    it(`suggests ${expected} for ${input}`, () => expect(findSimilarName(input, names)).to.equal(expected));

  it("suggests no name with another meaning", () => {
    expect(findSimilarName("ssl", ["sasl"])).to.equal(undefined);
    for (const input of ["--sort", "--data", "--key", "batch", "minSize", "session", "ttl"])
      expect(findSimilarName(input, names), input).to.equal(undefined);
  });
});
