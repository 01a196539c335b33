import { expect } from "chai";
import { findNearestAncestor, getPathAcls } from "../../../../src/console/feed/pathAcls.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";

describe("the ACLs along a path", () => {
  const depth = 400;
  const getAcl = (level: number) => [{ perms: 1, id: { scheme: "ip", id: `10.0.0.${level % 3}` } }];
  let tree: DataTree;

  beforeEach(() => {
    tree = new DataTree({ digestEnabled: true, extendedTypesEnabled: false, emulate353TTLNodes: false }, 1);
    for (let level = 1; level <= depth; level++)
      tree.create("/a".repeat(level), null, getAcl(level), 0n, -1, BigInt(level), 0n);
  });

  it("end at the nearest existing ancestor", () => {
    for (const level of [0, 1, 2, 199, depth])
      for (const rest of ["/x", "/x/a", "//a", "/x".repeat(50)])
        expect(findNearestAncestor(tree, "/a".repeat(level) + rest).replace(/\/$/, "")).to.equal(
          "/a".repeat(level),
        );
    expect(getPathAcls(tree, "/a/a/x/y")).to.deep.equal([getAcl(2), getAcl(1), tree.getAcl(tree.find("/"))]);
    expect(getPathAcls(tree, "no slash")).to.deep.equal([tree.getAcl(tree.find("/"))]);
  });

  it("take few lookups for a deep path", () => {
    const find = tree.find.bind(tree);
    let lookupCount = 0;
    tree.find = (path) => (lookupCount++, find(path));
    expect(getPathAcls(tree, "/a".repeat(depth) + "/x".repeat(90))).to.have.length(4);
    expect(lookupCount).to.be.below(15);
  });
});
