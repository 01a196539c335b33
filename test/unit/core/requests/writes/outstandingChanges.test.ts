import { expect } from "chai";
import { JavaHashSet } from "../../../../../src/core/jvm/hashSet.ts";
import {
  PendingEphemerals,
  PendingNode,
  splitSessionId,
} from "../../../../../src/core/requests/writes/outstandingChanges.ts";
import { noNode } from "../../../../../src/core/tree/nodeRef.ts";
import { StatBlock, StatOffset } from "../../../../../src/core/tree/znode/statLayout.ts";

describe("PendingEphemerals", () => {
  it("discards changes once they are applied to the tree", () => {
    const ephemerals = new PendingEphemerals();
    const stat = new StatBlock(1);
    stat.setLong(StatOffset.ephemeralOwner, 5n);
    for (const changeNumber of [1, 2, 3])
      ephemerals.record(new PendingNode(`/${changeNumber}`, 0, noNode, [], stat, 0), changeNumber);
    const getPendingPaths = (): string[] => {
      const paths = new JavaHashSet();
      ephemerals.applyTo(paths, splitSessionId(5n));
      return paths.toArray();
    };
    expect(getPendingPaths()).to.deep.equal(["/1", "/2", "/3"]);
    ephemerals.discardThrough(2);
    expect(getPendingPaths()).to.deep.equal(["/3"]);
    ephemerals.discardThrough(3);
    expect(getPendingPaths()).to.deep.equal([]);
  });

  it("applies only the requested session's changes in applyTo()", () => {
    const ephemerals = new PendingEphemerals();
    for (let changeNumber = 1; changeNumber <= 100; changeNumber++) {
      const stat = new StatBlock(1);
      stat.setLong(StatOffset.ephemeralOwner, BigInt(changeNumber));
      ephemerals.record(new PendingNode(`/${changeNumber}`, 0, noNode, [], stat, 0), changeNumber);
    }
    const getCounts = (): number[] =>
      [1n, 50n, 100n].map((id) => {
        const paths = new JavaHashSet();
        ephemerals.applyTo(paths, splitSessionId(id));
        return paths.size;
      });
    expect(getCounts()).to.deep.equal([1, 1, 1]);
    ephemerals.discardAfter(99);
    ephemerals.discardThrough(1);
    expect(getCounts()).to.deep.equal([0, 1, 0]);
  });
});
