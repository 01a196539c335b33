import { expect } from "chai";
import { drawStrike, SeededDraws } from "../../../src/testing/cluster/chaos.ts";
import { EngineClient, Op, withEngine } from "./engineClient.ts";

/** With this seed, the first session hits every kind of fault within 20 requests, without any long delay. */
const seed = 1672;

/**
 * Sends 20 writes from each of two clients, reconnecting after every disconnect. Returns the faults injected
 * into each session.
 */
async function struck(pingCount: number): Promise<string[][]> {
  const bySession = new Map<string | undefined, string[]>();
  await withEngine({ chaos: seed }, async (engine, events) => {
    const clients = [];
    for (let count = 0; count < 2; count++) clients.push(await EngineClient.connect(engine.connectString));
    for (const { session } of clients) bySession.set(session, []);
    for (let round = 0; round < 20; round++)
      for (const [which, client] of clients.entries()) {
        for (let pings = 0; pings < pingCount; pings++) await client.ask(Op.ping);
        if ((await client.set("/", String(round))) !== null) continue;
        clients[which] = await EngineClient.again(engine.connectString, client);
      }
    for (const client of clients) client.close();
    for (const event of events)
      if (event.what === "fault") bySession.get(event.session)?.push(String(event.do));
  })();
  return [...bySession.values()];
}

describe("chaos mode", () => {
  it("injects the same faults per session for a given seed, regardless of pings and connects", async () => {
    const expected = [["drop-request", "lose-reply", "drop-request", "delay"], ["drop-request"]];
    expect(await struck(0)).to.deep.equal(expected);
    expect(await struck(2)).to.deep.equal(expected);
  });

  it("injects one of three faults into 1 in 30 requests, with delays of at most 200 ms", () => {
    const draws = new SeededDraws("any");
    const strikes = Array.from({ length: 60_000 }, () => drawStrike(draws)).filter(
      (strike) => strike !== null,
    );
    expect(strikes.length).to.be.within(1800, 2200);
    for (const kind of ["lose-reply", "drop-request", "delay"])
      expect(strikes.filter((strike) => strike.do === kind).length).to.be.within(550, 800);
    expect(Math.max(...strikes.map(({ ms }) => ms))).to.be.within(150, 200);
  });
});
