import { expect } from "chai";
import { createBody, int, long, openAcl, text } from "../../support/rawClient.ts";
import { EngineClient, Op, withEngine } from "./engineClient.ts";

const createContainer = 19;
const createTtl = 21;
const ttlMode = 5;
const containerMode = 4;

const ttlBody = (path: string, ttlMs: bigint): Buffer =>
  Buffer.concat([text(path), int(0), openAcl, int(ttlMode), long(ttlMs)]);

describe("the virtual clock", () => {
  for (const servers of [1, 3])
    it(
      `expires a disconnected session exactly at its timeout, with ${servers} servers`,
      withEngine({ servers, clock: "virtual" }, async (engine, events) => {
        for (const { connectString } of engine.members) {
          const client = await EngineClient.connect(connectString, 100);
          expect(client.raw.timeoutMs).to.equal(100);
          const other = await EngineClient.connect(connectString);
          await client.create("/mine", 1);
          client.close();
          await engine.advance(99);
          expect(await other.has("/mine")).to.equal(true);
          await engine.advance(1);
          expect(await other.has("/mine")).to.equal(false);
          expect(
            events.filter(({ what, session }) => what === "expired" && session === client.session),
          ).to.have.lengthOf(1);
          const late = await EngineClient.again(connectString, client);
          expect(late.raw.sessionId).to.equal(0n);
          late.close();
          other.close();
        }
      }),
    );

  it(
    "does not expire connected sessions on any server",
    withEngine({ servers: 3, clock: "virtual" }, async (engine) => {
      const clients = [];
      for (const { connectString } of engine.members)
        clients.push(await EngineClient.connect(connectString, 100));
      await engine.advance(30 * 24 * 3_600_000);
      for (const client of clients) expect(await client.has("/")).to.equal(true);
      expect(engine.sessions().map(({ silentMs }) => silentMs)).to.deep.equal([0, 0, 0]);
      for (const client of clients) client.close();
    }),
  );

  it(
    "deletes TTL and container znodes in order of expiry",
    withEngine({ clock: "virtual" }, async (engine) => {
      const client = await EngineClient.connect(engine.connectString);
      expect((await client.ask(createTtl, ttlBody("/later", 5000n)))?.err).to.equal(0);
      expect((await client.ask(createTtl, ttlBody("/sooner", 1000n)))?.err).to.equal(0);
      const container = Buffer.concat([text("/container"), int(0), openAcl, int(containerMode)]);
      expect((await client.ask(createContainer, container))?.err).to.equal(0);
      expect((await client.ask(createTtl, ttlBody("/container/child", 2000n)))?.err).to.equal(0);
      await client.get("/later", true);
      await client.get("/sooner", true);
      await client.get("/container", true);
      await engine.advance(999);
      expect(await client.has("/sooner")).to.equal(true);
      await engine.advance(10_000);
      const deleted = [];
      for (let count = 0; count < 3; count++)
        deleted.push((await client.raw.next())?.body.subarray(12).toString());
      expect(deleted).to.deep.equal(["/sooner", "/container", "/later"]);
      client.close();
    }),
  );

  it(
    "does not move unless it is advanced",
    withEngine({ clock: "virtual" }, async (engine) => {
      const client = await EngineClient.connect(engine.connectString, 100);
      client.close();
      const other = await EngineClient.connect(engine.connectString, 100);
      // Let more real time pass than any session timeout in this test.
      engine.faults.add({ do: "delay", ms: 400, on: { op: "create" } });
      expect((await other.ask(Op.create, createBody("/a")))?.err).to.equal(0);
      expect(engine.sessions()).to.have.lengthOf(2);
      other.close();
    }),
  );

  it(
    "must be enabled before time can be advanced",
    withEngine({}, async (engine) => {
      const error = await engine.advance(1).catch((caught: unknown) => caught);
      expect(String(error)).to.contain('start with clock "virtual"');
    }),
  );
});
