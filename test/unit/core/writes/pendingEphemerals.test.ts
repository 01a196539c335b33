import { expect } from "chai";
import { JavaHashSet } from "../../../../src/core/java/javaHashSet.ts";
import { PendingEphemerals, ownerOf } from "../../../../src/core/writes/pendingEphemerals.ts";
import { PendingNode } from "../../../../src/core/writes/pendingNode.ts";
import { noNode } from "../../../../src/core/tree/nodeRef.ts";
import { StatBlock, StatOffset } from "../../../../src/core/znode/statLayout.ts";

describe("PendingEphemerals", () => {
  it("discards changes once they are applied to the tree", () => {
    const owned = new PendingEphemerals();
    const stat = new StatBlock(1);
    stat.setLong(StatOffset.ephemeralOwner, 5n);
    for (const number of [1, 2, 3])
      owned.changed(new PendingNode(`/${number}`, 0, noNode, [], stat, 0), number);
    const left = (): string[] => {
      const paths = new JavaHashSet();
      owned.applyTo(paths, ownerOf(5n));
      return paths.toArray();
    };
    expect(left()).to.deep.equal(["/1", "/2", "/3"]);
    owned.applied(2);
    expect(left()).to.deep.equal(["/3"]);
    owned.applied(3);
    expect(left()).to.deep.equal([]);
  });

  it("considers only the changes of the requested session", () => {
    const owned = new PendingEphemerals();
    for (let number = 1; number <= 100; number++) {
      const stat = new StatBlock(1);
      stat.setLong(StatOffset.ephemeralOwner, BigInt(number));
      owned.changed(new PendingNode(`/${number}`, 0, noNode, [], stat, 0), number);
    }
    const counts = (): number[] =>
      [1n, 50n, 100n].map((id) => {
        const paths = new JavaHashSet();
        owned.applyTo(paths, ownerOf(id));
        return paths.size;
      });
    expect(counts()).to.deep.equal([1, 1, 1]);
    owned.cutBehind(99);
    owned.applied(1);
    expect(counts()).to.deep.equal([0, 1, 0]);
  });
});
