import { expect } from "chai";
import { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import type { EnsembleConfig } from "../../../../src/server/config/serverConfig.ts";
import { olderListWarning } from "../../../../src/server/peers/olderList.ts";

const line = (sid: number): string => `server.${sid}=127.0.0.1:${2000 + sid}:${3000 + sid}:participant`;
const three = [1, 2, 3].map(line).join("\n");

describe("a zoo.cfg whose member list differs from the one in the data", () => {
  function warningFor(inData: string, keys: Partial<EnsembleConfig> = {}): string | null {
    const tree = new DataTree(
      { digestEnabled: true, extendedTypesEnabled: false, emulate353TTLNodes: false },
      1,
    );
    tree.reset();
    tree.setData("/zookeeper/config", Buffer.from(inData), 0, 1n, 0n);
    const config = QuorumConfig.fromText(three);
    const ensemble = { config, configFile: "/nowhere/zoo.cfg", reconfigEnabled: true, ...keys };
    return olderListWarning(ensemble as EnsembleConfig, "/nowhere", tree);
  }

  it("causes a warning with the lines to write if the data contains a reconfiguration", () => {
    const warning = warningFor(`${line(1)}\n${line(2)}\nversion=100000005`);
    expect(warning).to.match(
      /zoo\.cfg has an older list .* write these lines into it: server\.1=.* server\.2=/,
    );
  });

  it("does not suggest the original ensemble's addresses if the data is a copy", () => {
    const warning = warningFor(`${three.replaceAll("127.0.0.1", "10.0.0.1")}\nversion=100000005`);
    expect(warning)
      .to.include("do not configure the original addresses")
      .and.not.include("write these lines");
  });

  it("causes no warning if the list is the same, was never committed, or is managed by hand", () => {
    const two = `${line(1)}\n${line(2)}\nversion=100000005`;
    expect(warningFor(`${three}\nversion=100000000`)).to.equal(null);
    expect(warningFor(two.replace("100000005", "0"))).to.equal(null);
    expect(warningFor(two, { reconfigEnabled: false })).to.equal(null);
    expect(warningFor("")).to.equal(null);
  });
});
