import { expect } from "chai";
import { ConfigActivator } from "../../../../../src/core/zab/peer/configActivation.ts";
import { ConfigStore } from "../../../../../src/core/zab/peer/configStore.ts";
import { createConfig, noop, stub } from "./fixtures.ts";

/** Creates the activator of server 1, which follows `leader` among the voters 1, 2 and 3. */
function setUp({ leader = 3n, isReconfigEnabled = true, unlistedObserver = null as object | null } = {}) {
  const calls: string[] = [];
  const files = { saveCommitted: noop, saveProposed: noop };
  const store = new ConfigStore(1n, createConfig("1,2,3", 1n), null, true, isReconfigEnabled, stub(files));
  const activator = new ConfigActivator(
    store,
    stub({ data: { unlistedObserver }, writeConfigNode: () => calls.push("write znode") }),
    stub({ report: noop, network: { onReconfigured: () => calls.push("reconnect") } }),
    stub({ currentVote: { leader }, setConfigs: noop }),
    stub(),
  );
  return { activator, store, calls };
}

describe("ConfigActivator", () => {
  for (const [title, config, shouldLeaveRole] of [
    ["adds a voter", createConfig("1,2,3,4", 2n), false],
    ["changes this server's role", createConfig("1:observer,2,3", 2n), true],
    ["removes the leader", createConfig("1,2", 2n), true],
    ["makes the leader an observer", createConfig("1,2,3:observer", 2n), true],
    ["changes the leader's address", createConfig("1,2,3", 2n, "other"), true],
  ] as const)
    it(`${shouldLeaveRole ? "ends" : "keeps"} the role if a configuration ${title}`, () => {
      const { activator } = setUp();
      expect(activator.activate(config, null, 2n)).to.equal(shouldLeaveRole);
      expect(activator.takeDesignatedLeader()).to.equal(null);
    });

  it("ends the role if the previous configuration did not list the leader", () => {
    expect(setUp({ leader: 4n }).activator.activate(createConfig("1,2,3,4", 2n), null, 2n)).to.equal(true);
  });

  it("hands over to the same leader only if this server's role changes", () => {
    for (const [members, designatedLeader] of [
      ["1,2,3,4", null],
      ["1:observer,2,3", { leader: 3n, zxid: 2n }],
    ] as const) {
      const { activator } = setUp();
      expect(activator.activate(createConfig(members, 2n), 3n, 2n)).to.equal(designatedLeader !== null);
      expect(activator.takeDesignatedLeader()).to.deep.equal(designatedLeader);
    }
  });

  it("keeps the role and the connections if only the version changes", () => {
    const { activator, calls } = setUp();
    expect(activator.activate(createConfig("1,2,3", 2n), 2n, 2n)).to.equal(false);
    expect(activator.adopt(createConfig("1,2,3", 3n))).to.equal(false);
    expect(calls).to.deep.equal(["write znode", "write znode"]);
  });

  it("does nothing if reconfiguration is disabled", () => {
    const { activator, calls } = setUp({ isReconfigEnabled: false });
    expect([activator.activate(createConfig("1,2", 2n), null, 2n), calls]).to.deep.equal([false, []]);
  });

  it("derives the configuration of an unlisted observer from the leader's", () => {
    const localConfig = createConfig("2,3,1:observer");
    const { activator, store } = setUp({ unlistedObserver: { deriveLocalConfig: () => localConfig } });
    activator.setLastSeenConfig(createConfig("2,3", 2n));
    expect(store.committed).to.equal(localConfig);
  });
});
