import { expect } from "chai";
import { TreeModel } from "../../../../../src/console/web/tree/model.ts";

/** Returns a tree with `/a`, `/b` and `/c`, in which `/b` is expanded and contains `/b/x` and `/b/y`. */
function createExpandedTree(): TreeModel {
  const tree = new TreeModel();
  tree.expand("/");
  tree.setChildren("/", ["a", "b", "c"]);
  tree.expand("/b");
  tree.setChildren("/b", ["x", "y"]);
  return tree;
}

const getRowPaths = (tree: TreeModel, from = 0, to = Infinity): string[] =>
  tree.getRows(from, to).map(({ path }) => path);

describe("TreeModel", () => {
  it("has a row for each znode whose parent is expanded", () => {
    const tree = createExpandedTree();
    expect(getRowPaths(tree)).to.deep.equal(["/", "/a", "/b", "/b/x", "/b/y", "/c"]);
    expect(tree.rowCount).to.equal(6);
    expect(tree.getRows(4, 5)).to.deep.equal([
      { path: "/b/y", name: "y", depth: 3, position: 2, siblingCount: 2, isExpanded: false, isNew: false },
    ]);
  });

  it("returns the matching slice of the full row list from getRows(from, to)", () => {
    const tree = createExpandedTree();
    tree.expand("/b/x");
    tree.setChildren("/b/x", ["1", "2", "3"]);
    tree.expand("/c");
    tree.setChildren("/c", ["z"]);
    const allPaths = getRowPaths(tree);
    for (let from = 0; from < allPaths.length; from++)
      for (let to = from; to <= allPaths.length; to++)
        expect(getRowPaths(tree, from, to)).to.deep.equal(allPaths.slice(from, to));
    expect(allPaths.map((path) => tree.indexOf(path))).to.deep.equal(allPaths.map((_, index) => index));
  });

  it("updates the rows when setChildren() adds or removes children", () => {
    const tree = createExpandedTree();
    tree.setChildren("/", ["a", "bb", "c"]);
    expect(tree.getRows(0, 9).filter(({ isNew }) => isNew)).to.have.lengthOf(1);
    expect(getRowPaths(tree)).to.deep.equal(["/", "/a", "/bb", "/c"]);
    expect(tree.isExpanded("/b")).to.equal(false);
    expect(tree.indexOf("/b/x")).to.equal(-1);
  });

  it("handles 20,000 expanded levels", () => {
    const [tree, depth] = [new TreeModel(), 20_000];
    const deepestPath = "/a".repeat(depth);
    for (let level = 0; level < depth; level++) {
      const path = deepestPath.slice(0, 2 * level) || "/";
      tree.expand(path);
      tree.setChildren(path, ["a", "b"]);
    }
    expect([tree.rowCount, tree.indexOf(deepestPath), tree.indexOf("/b")]).to.deep.equal([
      2 * depth + 1,
      depth,
      2 * depth,
    ]);
    expect(getRowPaths(tree, depth, depth + 2)).to.deep.equal([deepestPath, `${deepestPath.slice(0, -1)}b`]);
    tree.collapse("/a");
    expect(tree.expandedPaths).to.deep.equal(["/"]);
  });

  it("collapses a znode together with its descendants", () => {
    const tree = createExpandedTree();
    tree.expand("/b/x");
    tree.collapse("/b");
    expect(tree.expandedPaths).to.deep.equal(["/"]);
    expect(tree.rowCount).to.equal(4);
  });
});
