import { once } from "node:events";
import { connect } from "node:net";
import { expect } from "chai";
import { nameAddresses } from "../support/names.ts";
import { TestEnsemble } from "./testEnsemble.ts";
import { skipUnless } from "../support/platform.ts";

/** Like a typical localhost, the host name resolves to one address of each family, IPv6 first. */
describe("servers with a dual-stack host name", function () {
  this.timeout(60_000);

  async function refusals(ports: readonly number[]): Promise<string[]> {
    const refused: string[] = [];
    for (const host of ["127.0.0.1", "::1"])
      for (const port of ports) {
        const socket = connect({ host, port });
        await once(socket, "connect").catch(() => refused.push(`${host} ${port}`));
        socket.destroy();
      }
    return refused;
  }

  it("form a quorum and listen on both addresses for the client, election and quorum ports", async function () {
    skipUnless(this, "ipv6");
    const lookup = nameAddresses({ "both.test": ["::1", "127.0.0.1"] });
    const ensemble = await TestEnsemble.make(2, [], { clientPortAddress: "both.test" }, "both.test");
    try {
      await ensemble.start();
      const leader = await ensemble.leader();
      const [, quorumPort, electionPort] = leader.line.split(":").map(Number);
      const refused = await refusals([leader.port, quorumPort, electionPort]);
      expect(refused).to.deep.equal([]);
    } finally {
      await ensemble.end();
      lookup.forget();
    }
  });
});
