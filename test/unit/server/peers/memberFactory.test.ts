import { expect } from "chai";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import type { EnsembleConfig } from "../../../../src/server/config/serverConfig.ts";
import { checkStaleMembership } from "../../../../src/server/config/staleMembership.ts";

const formatServerLine = (sid: number): string =>
  `server.${sid}=127.0.0.1:${2000 + sid}:${3000 + sid}:participant`;
const threeServerConfig = [1, 2, 3].map(formatServerLine).join("\n");

describe("checkStaleMembership", () => {
  function getWarning(storedConfig: string, overrides: Partial<EnsembleConfig> = {}): string | null {
    const tree = new DataTree(
      { digestEnabled: true, extendedTypesEnabled: false, emulate353TTLNodes: false },
      1,
    );
    tree.reset();
    tree.setData("/zookeeper/config", Buffer.from(storedConfig), 0, 1n, 0n);
    const config = QuorumConfig.fromText(threeServerConfig);
    const ensemble = { config, configFile: "/nowhere/zoo.cfg", reconfigEnabled: true, ...overrides };
    return checkStaleMembership(ensemble as EnsembleConfig, "/nowhere", tree);
  }

  it("suggests the server.N lines from /zookeeper/config if zoo.cfg is outdated", () => {
    const warning = getWarning(`${formatServerLine(1)}\n${formatServerLine(2)}\nversion=100000005`);
    expect(warning).to.match(
      /zoo\.cfg has an older list .* write these lines to the file: server\.1=.* server\.2=/,
    );
  });

  it("does not suggest the stored addresses if the data was copied from another ensemble", () => {
    const warning = getWarning(`${threeServerConfig.replaceAll("127.0.0.1", "10.0.0.1")}\nversion=100000005`);
    expect(warning)
      .to.include("do not configure the original addresses")
      .and.not.include("write these lines");
  });

  it("returns null if the stored membership is identical or uncommitted, or reconfig is disabled", () => {
    const twoServerConfig = `${formatServerLine(1)}\n${formatServerLine(2)}\nversion=100000005`;
    expect(getWarning(`${threeServerConfig}\nversion=100000000`)).to.equal(null);
    expect(getWarning(twoServerConfig.replace("100000005", "0"))).to.equal(null);
    expect(getWarning(twoServerConfig, { reconfigEnabled: false })).to.equal(null);
    expect(getWarning("")).to.equal(null);
  });
});
