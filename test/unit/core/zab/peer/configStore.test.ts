import { expect } from "chai";
import { ConfigStore } from "../../../../../src/core/zab/peer/configStore.ts";
import { Oracle } from "../../../../../src/core/zab/quorum/oracle.ts";
import type { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { createConfig, stub } from "./fixtures.ts";

/** Creates the store of server 1, whose committed configuration has version 2. */
function setUp(lastSeen: QuorumConfig | null = null, isReconfigEnabled = true) {
  const writes: string[] = [];
  const files = {
    saveProposed: ({ version }: QuorumConfig) => writes.push(`propose ${version}`),
    saveCommitted: ({ version }: QuorumConfig, isLastSeen: boolean) =>
      writes.push(`commit ${version} ${isLastSeen}`),
  };
  return {
    store: new ConfigStore(1n, createConfig("1,2,3", 2n), lastSeen, true, isReconfigEnabled, stub(files)),
    writes,
  };
}

describe("ConfigStore", () => {
  it("ignores a stored proposal that is older than the committed configuration", () => {
    const { store } = setUp(createConfig("1,2", 1n));
    expect([store.lastSeen, store.electionConfigs.lastSeen]).to.deep.equal([store.committed, null]);
    expect(store.lastSeen.version).to.equal(2n);
  });

  it("stores each proposal once", () => {
    const { store, writes } = setUp();
    for (let i = 0; i < 2; i++) store.setLastSeenConfig(createConfig("1,2", 3n));
    expect(writes).to.deep.equal(["propose 3"]);
  });

  it("commits only newer configurations, and keeps a proposal that is newer still", () => {
    const { store, writes } = setUp(createConfig("1,2", 4n));
    const hasChanged = [2n, 3n, 5n].map((version) => store.commit(createConfig("1,3", version)));
    expect(hasChanged).to.deep.equal([false, true, false]);
    expect(writes).to.deep.equal(["commit 3 false", "commit 5 true"]);
  });

  it("stores nothing if reconfiguration is disabled", () => {
    const { store, writes } = setUp(null, false);
    store.setLastSeenConfig(createConfig("1,2", 3n));
    expect([store.commit(createConfig("1,2", 3n)), writes]).to.deep.equal([false, []]);
  });

  it("reports a role change once", () => {
    const { store } = setUp();
    store.commit(createConfig("1:observer,2,3", 3n));
    expect([store.updateRole(), store.updateRole()]).to.deep.equal([true, false]);
  });

  it("has ambiguous zxids only with an oracle and two voters", () => {
    const oracle = new Oracle(() => true);
    const hasAmbiguousZxids = (members: string, arbiter: Oracle | null) =>
      new ConfigStore(1n, createConfig(members), null, true, false, stub(), arbiter).hasAmbiguousZxids;
    expect([
      hasAmbiguousZxids("1,2", oracle),
      hasAmbiguousZxids("1,2", null),
      hasAmbiguousZxids("1,2,3", oracle),
    ]).to.deep.equal([true, false, false]);
  });
});
