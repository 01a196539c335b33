import { expect } from "chai";
import { PathPattern } from "../../../src/testing/cluster/faults.ts";

describe("PathPattern", () => {
  for (const [pattern, path, isMatch] of [
    ["/a", "/a", true],
    ["/a", "/a/b", false],
    ["/a/*", "/a/b", true],
    ["/a/*", "/a", false],
    ["/a/*", "/a/b/c", false],
    ["/a/**", "/a/b/c", true],
    ["/a/**", "/a", false],
    ["/a/**", "/ab/c", false],
    ["/**", "/a", true],
    ["/**/lock", "/a/b/lock", true],
    ["/**/lock", "/lock", true],
    ["/a/lock-*", "/a/lock-7", true],
    ["/a/lock-*", "/a/b/lock-7", false],
    ["/a.b", "/a-b", false],
    ["/", "/", true],
  ] as const)
    it(`${pattern} ${isMatch ? "matches" : "does not match"} ${path}`, () => {
      expect(new PathPattern(pattern).matches({ path, isSequential: false })).to.equal(isMatch);
    });

  it("accounts for the sequence suffix when matching a sequential create", () => {
    expect(new PathPattern("/queue/*").matches({ path: "/queue/", isSequential: true })).to.equal(true);
    expect(new PathPattern("/queue/*").matches({ path: "/queue/", isSequential: false })).to.equal(false);
    expect(new PathPattern("/queue/n-").matches({ path: "/queue/n-", isSequential: true })).to.equal(true);
  });
});
