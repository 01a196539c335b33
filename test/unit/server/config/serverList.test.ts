import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { formatConfig } from "../../../../src/cli/serve/printConfigCommand.ts";
import { loadConfig, type LoadedConfig } from "../../../../src/server/config/loadConfig.ts";
import { join } from "../../../harness/portablePaths.ts";

describe("loadConfig for an ensemble member", () => {
  let dir: string;
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-member-"));
    writeFileSync(join(dir, "myid"), "1");
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));

  const load = (text: string): LoadedConfig => {
    const file = join(dir, "zoo.cfg");
    writeFileSync(file, `dataDir=${dir}\ninitLimit=9\nsyncLimit=9\n${text}`);
    return loadConfig({ file });
  };

  it("only warns if no client port is configured", () => {
    const { config, warnings } = load("server.1=127.0.0.1:1:2\nserver.2=b:1:2");
    expect(config.network.clientAddress).to.equal(null);
    expect(warnings.join("\n")).to.match(
      /neither clientPort nor secureClientPort is set.*clients cannot connect/,
    );
    expect(() => load("")).to.throw(/clientPort: neither this setting nor secureClientPort is set/);
  });

  for (const [address, clientHost, isCompatible] of [
    ["localhost", "127.0.0.1", true],
    ["127.0.0.1", "localhost", true],
    ["zk1.example.com", "10.0.0.1", true],
    ["10.0.0.2", "10.0.0.1", false],
    ["10.0.0.2", "0.0.0.0", false],
  ] as const) {
    it(`${isCompatible ? "accepts" : "rejects"} clientPortAddress=${address} if the client host in server.N is ${clientHost}`, () => {
      const text = `clientPort=9\nclientPortAddress=${address}\nserver.1=127.0.0.1:1:2;${clientHost}:9\nserver.2=b:1:2`;
      if (isCompatible)
        expect(load(text).config.network.clientAddress).to.deep.equal({ host: clientHost, port: 9 });
      else expect(() => load(text)).to.throw(/clientPort=9: does not match the client address in server\.1/);
    });
  }

  for (const [text, message] of [
    ["", /line 5: dynamicConfigFile=.*the file lists no servers; add server\.N lines/],
    ["server-1=a:1:2", /dynamic line 1: server-1 is missing a dot; use server\.1=a:1:2/],
    ["group_1=1", /dynamic line 1: group_1 is missing a dot; use group\.1=1/],
    [
      "server.1=a:1:2 server.2=b:1:2",
      /dynamic line 1: .*: found another setting \(server\.2\) on the same line/,
    ],
  ] as const) {
    it(`rejects a dynamic configuration file that contains only ${JSON.stringify(text)}`, () => {
      const dynamicFile = join(dir, "dynamic");
      writeFileSync(dynamicFile, text);
      expect(() => load(`clientPort=9\ndynamicConfigFile=${dynamicFile}`)).to.throw(message);
    });
  }

  it("rejects a myid that is not a plain number, and does not print a long one", () => {
    const loadMyid = (text: string) => () => {
      writeFileSync(join(dir, "myid"), text);
      load("server.1=127.0.0.1:1:2\nserver.2=b:1:2");
    };
    expect(loadMyid("id: 1")).to.throw('myid: "id: 1" is not a number');
    expect(loadMyid("1".repeat(100_000))).to.throw("myid: a string of 100000 characters is not a number");
  });

  for (const text of ["# a note\n1", " 1 \r\n"]) {
    it(`reads the server ID from a myid file that contains ${JSON.stringify(text)}`, () => {
      writeFileSync(join(dir, "myid"), text);
      expect(load("server.1=127.0.0.1:1:2\nserver.2=b:1:2").config.ensemble?.sid).to.equal(1n);
    });
  }

  it("warns if two members share an address", () => {
    const baseServers = "server.1=127.0.0.1:1:2;9\nserver.2=b:1:2\n";
    expect(load(`${baseServers}server.3=a:3:4`).warnings).to.deep.equal([]);
    expect(load(`${baseServers}server.3=b:3:2`).warnings.join()).to.match(
      /line 6: server\.3 uses the same address \(b:2\) as server\.2; correct the address of server 3$/,
    );
  });

  it("records the dynamic file and line number of each server.N for formatConfig()", () => {
    const dynamicFile = join(dir, "dynamic");
    writeFileSync(dynamicFile, "server.1=127.0.0.1:1:2;127.0.0.1:9\nserver.2=b:1:2\n");
    const printedLines = formatConfig(load(`dynamicConfigFile=${dynamicFile}`)).split("\n");
    expect(printedLines).to.include.members([
      `server.1=127.0.0.1:1:2;127.0.0.1:9  # ${dynamicFile} line 1`,
      `server.2=b:1:2  # ${dynamicFile} line 2`,
      "clientPort=9  # server.1",
      "clientPortAddress=127.0.0.1  # server.1",
    ]);
  });
});
