import { readdirSync, readFileSync } from "node:fs";
import { expect } from "chai";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { formatQuorumServer, parseQuorumServer } from "../../../../../src/core/zab/quorum/quorumServer.ts";
import { ZabraError } from "../../../../../src/util/zabraError.ts";

/** Returns every configuration string found in a recorded notification or NEWLEADER packet. */
function loadRecordedConfigs(): Set<string> {
  const goldenDir = new URL("../../../../golden/peer/", import.meta.url);
  const configTexts = new Set<string>();
  for (const file of readdirSync(goldenDir).filter((name) => name.endsWith(".jsonl"))) {
    for (const [, hex] of readFileSync(new URL(file, goldenDir), "utf8").matchAll(/"hex": "([0-9a-f]+)"/g)) {
      const [text] =
        /server\.\d+=[^\0]*\nversion=[0-9a-f]+/.exec(Buffer.from(hex, "hex").toString("latin1")) ?? [];
      if (text !== undefined) configTexts.add(text);
    }
  }
  return configTexts;
}

const hierarchicalLines = [
  "server.1=a:1:2:participant",
  "server.2=a:3:4:participant",
  "server.3=a:5:6:participant",
  "server.4=a:7:8:participant",
  "server.5=a:9:10:observer",
  "group.1=1:2",
  "group.2=3:4",
  "weight.1=1",
  "weight.2=1",
  "weight.3=3",
  "weight.4=0",
  "version=1f",
];

describe("QuorumConfig", () => {
  it("serializes byte for byte like ZooKeeper", () => {
    const configTexts = [...loadRecordedConfigs()];
    expect(configTexts.length).to.be.greaterThan(8);
    for (const text of configTexts) expect(QuorumConfig.fromText(text).text).to.equal(text);
  });

  it("round-trips the secure client address that ZooKeeper 3.10 adds to server entries", () => {
    for (const [suffix, expected] of [
      [";2181;2281", ";0.0.0.0:2181;0.0.0.0:2281"],
      [";;[::1]:2281", ";;[::1]:2281"],
      [";c:2181;", ";c:2181"],
      [";;", ""],
    ])
      expect(formatQuorumServer(parseQuorumServer(1n, `a:2:3${suffix}`))).to.equal(
        `a:2:3:participant${expected}`,
      );
  });

  it("parses voters, observers and the version", () => {
    const config = QuorumConfig.fromText(
      "server.2=b:2:3\nserver.10=[::1]:2:3:observer;2181\nserver.1=a:2:3:PARTICIPANT;c:5\nversion=100000000",
    );
    expect([...config.votingMembers]).to.have.members([1n, 2n]);
    expect(config.version).to.equal(1n << 32n);
    expect(config.text).to.equal(
      "server.1=a:2:3:participant;c:5\nserver.2=b:2:3:participant\nserver.10=[::1]:2:3:observer;0.0.0.0:2181\nversion=100000000",
    );
    expect(config.fileText).to.equal(
      "server.10=[::1]:2:3:observer;0.0.0.0:2181\nserver.1=a:2:3:participant;c:5\nserver.2=b:2:3:participant",
    );
  });

  it("requires a majority of the voters and does not count observers", () => {
    const config = QuorumConfig.fromText(
      "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nserver.4=d:1:2:observer",
    );
    expect(config.containsQuorum(new Set([1n, 4n, 9n]))).to.equal(false);
    expect(config.containsQuorum(new Set([1n, 3n]))).to.equal(true);
    expect(config.getWeight(4n)).to.equal(1);
  });

  it("requires a weighted majority in a majority of groups for hierarchical quorums", () => {
    const config = QuorumConfig.fromText(hierarchicalLines.join("\n"));
    expect(config.text).to.equal(hierarchicalLines.join("\n"));
    const isQuorum = (...sids: bigint[]): boolean => config.containsQuorum(new Set(sids));
    expect(isQuorum(1n, 2n)).to.equal(false);
    expect(isQuorum(1n, 3n)).to.equal(false);
    expect(isQuorum(1n, 2n, 4n)).to.equal(false);
    expect(isQuorum(1n, 2n, 3n)).to.equal(true);
    expect(isQuorum()).to.equal(false);
    expect([4n, 3n, 5n].map((sid) => config.getWeight(sid))).to.deep.equal([0, 3, 0]);
  });

  it("ignores a group with zero weight", () => {
    const lines = ["server.1=a:1:2", "server.2=a:3:4", "group.1=1", "group.2=2", "weight.2=0"];
    const config = QuorumConfig.fromText(lines.join("\n"));
    expect(config.containsQuorum(new Set([1n]))).to.equal(true);
    expect(config.containsQuorum(new Set([2n]))).to.equal(false);
  });

  it("returns true from hasSameMembers() if either the servers or the versions match", () => {
    const originalConfig = QuorumConfig.fromText("server.1=a:1:2\nserver.2=b:1:2\nversion=1");
    const equivalentConfig = QuorumConfig.fromText("server.2=b:1:2:participant\nserver.1=a:1:2\nversion=2");
    const differentConfig = QuorumConfig.fromText("server.1=a:1:2\nserver.2=b:1:3\nversion=2");
    expect([
      originalConfig.hasSameMembers(equivalentConfig),
      originalConfig.hasSameMembers(differentConfig),
      equivalentConfig.hasSameMembers(differentConfig),
    ]).to.deep.equal([true, false, true]);
  });

  it("rejects invalid text with a specific error message", () => {
    const invalidCases: [string, RegExp][] = [
      ["server.1=a:1", /2 parts/],
      ["server.1=a:1:2:participant:x", /5 parts/],
      ["server.1=a:1:2;3;4;5", /too many ';' separators/],
      ["server.1=a:1:2;;tls", /'tls' is not a valid port/],
      ["server.1=a:1:1", /must differ/],
      ["server.1=a:x:2", /'x' is not a valid port/],
      ["server.1=a:1:70000", /'70000' is not a valid port/],
      ["server.1=a:1:2:leader", /'leader' must be participant or observer/],
      ["server.1=[::1:1:2", /IPv6/],
      ["server.1=a:1:2:observer|b:1:2:participant", /must specify the same role/],
      ["server.x=a:1:2", /'x' is not an integer/],
      ["server.-9223372036854775808=a:1:2", /stands for no server/],
      ["server.1=a:1:2;b:c:3", /not a valid client address/],
      ["server.1=a:1:2\ngroup.1=1\ngroup.2=1", /in both group.1 and group.2/],
      ["server.1=a:1:2\nserver.2=a:3:4\ngroup.1=1", /server.2 does not belong to any group/],
      ["server.1=a:1:2\ngroup.1=1:7", /group.1 includes server 7/],
      ["server.1=a:1:2\nversion=g", /not a hexadecimal/],
      ["server.1", /not a key=value line/],
    ];
    for (const [text, message] of invalidCases)
      expect(() => QuorumConfig.fromText(text), text).to.throw(ZabraError, message);
  });

  it("serializes a server's multiple addresses sorted by host", () => {
    const server = parseQuorumServer(1n, "b:1:2|a:3:4:observer;9");
    expect(formatQuorumServer(server)).to.equal("a:3:4|b:1:2:observer;0.0.0.0:9");
  });
});
