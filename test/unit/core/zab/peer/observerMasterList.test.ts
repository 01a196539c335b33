import { expect } from "chai";
import { ObserverMasterList } from "../../../../../src/core/zab/peer/observerMasterSelection.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { stub } from "./fixtures.ts";

const createConfig = (sids: readonly number[]): QuorumConfig =>
  QuorumConfig.fromText(
    [...sids.map((sid) => `server.${sid}=h${sid}:1:2`), "server.9=h9:1:2:observer"].join("\n"),
  );

describe("ObserverMasterList", () => {
  it("sets hasWrapped after cycling through all voters", () => {
    const masters = new ObserverMasterList(() => 0.999);
    const config = createConfig([1, 2, 3]);
    const choices = Array.from({ length: 5 }, () => masters.next(config));
    expect(choices.map((choice) => choice?.sid)).to.deep.equal([3n, 2n, 1n, 3n, 2n]);
    expect(choices.map((choice) => choice?.hasWrapped)).to.deep.equal([false, false, false, true, false]);
  });

  it("restarts from a random voter when the configuration changes", () => {
    let randomValue = 0;
    const masters = new ObserverMasterList(() => randomValue);
    expect(masters.next(createConfig([1, 2, 3]))?.sid).to.equal(1n);
    randomValue = 0.5;
    expect(masters.next(createConfig([4, 5, 6]))).to.deep.equal({ sid: 5n, hasWrapped: false });
  });

  it("has no master without voters", () => {
    expect(new ObserverMasterList(() => 0).next(stub({ votingMembers: [] }))).to.equal(null);
  });
});
