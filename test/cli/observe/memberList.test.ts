import { expect } from "chai";
import { commands } from "../../../src/cli/arguments/commandTable.ts";
import { parseArguments } from "../../../src/cli/arguments/parser.ts";
import { MemberList, rewriteLocalAddresses } from "../../../src/cli/observe/discoverEnsemble.ts";
import { chooseObserverId } from "../../../src/cli/observe/observerId.ts";
import { parseObserveOptions } from "../../../src/cli/observe/options.ts";
import { QuorumConfig } from "../../../src/core/zab/quorum/quorumConfig.ts";
import type { QuorumServer } from "../../../src/core/zab/quorum/quorumServer.ts";

const parseConfig = (...lines: string[]): QuorumConfig => QuorumConfig.fromText(lines.join("\n"));
const parseServers = (...lines: string[]): QuorumServer[] => [...parseConfig(...lines).servers.values()];
const getVoterHosts = ({ voters }: MemberList): string[] => voters.map(({ addresses: [{ host }] }) => host);

describe("MemberList", () => {
  it("assigns the observer an unused ID that is higher than all voter IDs", () => {
    expect(chooseObserverId(parseServers("server.1=a:1:2", "server.3=b:1:2"))).to.equal(254n);
    expect(chooseObserverId(parseServers("server.1=a:1:2", "server.254=b:1:2:observer"))).to.equal(253n);
    expect(chooseObserverId(parseServers("server.1001=a:1:2", "server.1002=b:1:2:observer"))).to.equal(1003n);
  });

  it("rejects an --id that is not higher than all voter IDs", () => {
    expect(() => new MemberList(parseServers("server.7=a:1:2"), [], 7n)).to.throw("use --id 254");
    expect(new MemberList(parseServers("server.7=a:1:2"), [], 8n).sid).to.equal(8n);
  });

  it("replaces wildcard and loopback hosts with the user-supplied address", () => {
    const servers = parseServers("server.1=0.0.0.0:1:2", "server.2=localhost:1:2", "server.3=c:1:2");
    expect(servers.map((server) => rewriteLocalAddresses(server, "zk1").addresses[0].host)).to.deep.equal([
      "zk1",
      "zk1",
      "c",
    ]);
  });

  it("keeps known and user-supplied addresses when applying a newer configuration", () => {
    const explicitServers = parseServers("server.2=tunnel:1:2");
    const memberList = new MemberList(
      [...parseServers("server.1=a:1:2", "server.3=c:1:2"), ...explicitServers],
      explicitServers,
    );
    const newServerLines = ["server.1=0.0.0.0:1:2", "server.2=b:1:2", "server.4=d:1:2", "server.254=e:1:2"];
    const config = memberList.update(parseConfig(...newServerLines, "version=200000007"), null);
    expect(getVoterHosts(memberList)).to.deep.equal(["a", "tunnel", "d"]);
    expect([config.version, config.servers.get(254n)?.isParticipant]).to.deep.equal([0n, false]);
  });
});

describe("parseObserveOptions", () => {
  const parseOptions = (commandLine: string) =>
    parseObserveOptions(parseArguments(commands.observe, commandLine.split(" ").filter(Boolean)));

  it("parses --for, --max-snapshot and repeated --server options", () => {
    const commandLine = "a,b:1 --for 8h --max-snapshot 1.5GB --server 1=a:2888:3888 --server=2=b:2888:3888";
    const { addresses, durationMs, maxSnapshotBytes, servers } = parseOptions(commandLine);
    expect(addresses.map(({ port }) => port)).to.deep.equal([2181, 1]);
    expect([durationMs, maxSnapshotBytes, servers.length]).to.deep.equal([8 * 3_600_000, 1.5e9, 2]);
  });

  for (const [commandLine, hint] of [
    ["", "zabra observe zk1:2181"],
    ["a --for 8", "90s, 8h or 7d"],
    ["a --max-snapshot much", "500m or 2g"],
    ["a --server zk1:2181", "1=zk1:2888:3888"],
    ["a/app", "without a path"],
    ["a --port 70000", "1 to 65535"],
  ])
    it(`rejects the arguments "${commandLine}" with a usage hint`, () => {
      expect(() => parseOptions(commandLine)).to.throw(hint);
    });
});
