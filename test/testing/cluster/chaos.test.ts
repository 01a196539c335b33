import { expect } from "chai";
import { pickRandomFault, SeededRandom } from "../../../src/testing/cluster/faults.ts";
import { ClusterClient, Op, withCluster } from "./clusterClient.ts";

/**
 * A seed for which the first session encounters every kind of fault within 20 requests, with no long delays.
 */
const seed = 1672;

/**
 * Sends 20 writes from each of two clients, with `pingCount` pings before each write, and reconnects after
 * every disconnect. Returns the faults injected into each session.
 */
async function collectFaults(pingCount: number): Promise<string[][]> {
  const faultsBySession = new Map<string | undefined, string[]>();
  await withCluster({ chaos: seed }, async (cluster, events) => {
    const clients = [];
    for (let count = 0; count < 2; count++) clients.push(await ClusterClient.connect(cluster.connectString));
    for (const { sessionIdHex } of clients) faultsBySession.set(sessionIdHex, []);
    for (let round = 0; round < 20; round++)
      for (const [index, client] of clients.entries()) {
        for (let i = 0; i < pingCount; i++) await client.request(Op.ping);
        if ((await client.set("/", String(round))) !== null) continue;
        clients[index] = await ClusterClient.resume(cluster.connectString, client);
      }
    for (const client of clients) client.close();
    for (const event of events)
      if (event.what === "fault") faultsBySession.get(event.session)?.push(String(event.do));
  })();
  return [...faultsBySession.values()];
}

describe("chaos mode", () => {
  it("injects a reproducible sequence of faults for a given seed", async () => {
    const expected = [["drop-request", "lose-reply", "drop-request", "delay"], ["drop-request"]];
    expect(await collectFaults(0)).to.deep.equal(expected);
    expect(await collectFaults(2)).to.deep.equal(expected);
  });

  it("injects a random fault into about 1 in 30 requests", () => {
    const random = new SeededRandom("any");
    const faults = Array.from({ length: 60_000 }, () => pickRandomFault(random)).filter(
      (fault) => fault !== null,
    );
    expect(faults.length).to.be.within(1800, 2200);
    for (const kind of ["lose-reply", "drop-request", "delay"])
      expect(faults.filter((fault) => fault.do === kind).length).to.be.within(550, 800);
    expect(Math.max(...faults.map(({ ms }) => ms))).to.be.within(150, 200);
  });
});
