import { expect } from "chai";
import { LevelTree } from "../../../src/console/tree/levelTree.ts";

/** Returns a tree with `/a`, `/b` and `/c`, in which `/b` is expanded and contains `/b/x` and `/b/y`. */
function openTree(): LevelTree {
  const tree = new LevelTree();
  tree.open("/");
  tree.setChildren("/", ["a", "b", "c"]);
  tree.open("/b");
  tree.setChildren("/b", ["x", "y"]);
  return tree;
}

const pathsOf = (tree: LevelTree, from = 0, to = Infinity): string[] =>
  tree.rows(from, to).map(({ path }) => path);

describe("the tree view", () => {
  it("has a row for each znode whose parent is expanded", () => {
    const tree = openTree();
    expect(pathsOf(tree)).to.deep.equal(["/", "/a", "/b", "/b/x", "/b/y", "/c"]);
    expect(tree.rowCount).to.equal(6);
    expect(tree.rows(4, 5)).to.deep.equal([
      { path: "/b/y", name: "y", depth: 3, place: 2, siblings: 2, isOpen: false, isNew: false },
    ]);
  });

  it("returns consistent rows for any range and knows the index of each row", () => {
    const tree = openTree();
    tree.open("/b/x");
    tree.setChildren("/b/x", ["1", "2", "3"]);
    tree.open("/c");
    tree.setChildren("/c", ["z"]);
    const all = pathsOf(tree);
    for (let from = 0; from < all.length; from++)
      for (let to = from; to <= all.length; to++)
        expect(pathsOf(tree, from, to)).to.deep.equal(all.slice(from, to));
    expect(all.map((path) => tree.indexOf(path))).to.deep.equal(all.map((_, index) => index));
  });

  it("clears names that the next user may not see, and shows them again once they are reloaded", () => {
    const tree = openTree();
    tree.forgetNames();
    expect([pathsOf(tree), tree.rowCount, tree.openPaths]).to.deep.equal([["/"], 1, ["/", "/b"]]);
    tree.setChildren("/", ["a", "b"]);
    tree.setChildren("/b", ["x"]);
    expect(pathsOf(tree)).to.deep.equal(["/", "/a", "/b", "/b/x"]);
  });

  it("marks added children as new and collapses deleted ones", () => {
    const tree = openTree();
    tree.setChildren("/", ["a", "bb", "c"]);
    expect(tree.rows(0, 9).filter(({ isNew }) => isNew)).to.have.lengthOf(1);
    expect(pathsOf(tree)).to.deep.equal(["/", "/a", "/bb", "/c"]);
    expect(tree.isOpen("/b")).to.equal(false);
    expect(tree.indexOf("/b/x")).to.equal(-1);
  });

  it("collapses a znode together with its descendants", () => {
    const tree = openTree();
    tree.open("/b/x");
    tree.close("/b");
    expect(tree.openPaths).to.deep.equal(["/"]);
    expect(tree.rowCount).to.equal(4);
  });
});
