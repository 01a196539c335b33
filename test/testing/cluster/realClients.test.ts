import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:tls";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import zookeeper from "node-zookeeper-client";
import { codeOf, NodeClient } from "../../client/nodeClient.ts";
import { createBody, frame, int, long, RawClient, text } from "../../support/rawClient.ts";
import { EngineClient, Op, withEngine } from "./engineClient.ts";

const tls = fileURLToPath(new URL("../../fixtures/tls/", import.meta.url));
const nodeExists = -110;

/** Connects an unmodified client with a short retry delay. */
async function nodeClient(connectString: string): Promise<NodeClient> {
  const client = new NodeClient(zookeeper.createClient(connectString, { spinDelay: 10, retries: 1 }));
  const connected = client.until("connected");
  client.client.connect();
  await connected;
  return client;
}

describe("a test cluster with unmodified clients", () => {
  it(
    "drops the reply to a create, so the client's retry fails with NodeExists",
    withEngine({}, async (engine) => {
      const client = await nodeClient(engine.connectString);
      const fault = engine.faults.add({ do: "lose-reply", on: { op: "create" } });
      expect(await codeOf(client.create("/lock", "", zookeeper.CreateMode.EPHEMERAL))).to.equal(nodeExists);
      expect(fault.hits).to.have.lengthOf(1);
      expect(engine.sessions()).to.have.lengthOf(1);
      expect(engine.sessions()[0].ephemerals).to.deep.equal(["/lock"]);
      client.client.close();
    }),
  );

  it(
    "expires a session, deletes its ephemeral znode and notifies the client on reconnect",
    withEngine({}, async (engine) => {
      const client = await nodeClient(engine.connectString);
      const other = await EngineClient.connect(engine.connectString);
      await client.create("/mine", "", zookeeper.CreateMode.EPHEMERAL);
      const [{ ephemerals, id }] = engine.sessions();
      expect(ephemerals).to.deep.equal(["/mine"]);
      const expired = client.until("expired");
      await engine.expire(id);
      expect(await other.has("/mine")).to.equal(false);
      await expired;
      client.client.close();
      other.close();
    }),
  );

  it(
    "disconnects a client without ending its session",
    withEngine({}, async (engine) => {
      const client = await nodeClient(engine.connectString);
      const { sessionId } = client;
      const back = client.until("disconnected").then(() => client.until("connected"));
      await engine.disconnect("all");
      await back;
      expect(client.sessionId).to.equal(sessionId);
      client.client.close();
    }),
  );

  it(
    "drops a reply over TLS",
    withEngine(
      {
        config: {
          "client.portUnification": true,
          "ssl.keyStore.location": `${tls}server.pem`,
          "ssl.trustStore.location": `${tls}ca.pem`,
          "ssl.clientAuth": "none",
        },
      },
      async (engine) => {
        const socket = connect({
          port: Number(engine.connectString.split(":")[1]),
          host: "127.0.0.1",
          ca: readFileSync(`${tls}ca.pem`),
          checkServerIdentity: () => undefined,
        });
        await once(socket, "secureConnect");
        const client = new RawClient(socket);
        await client.connect();
        engine.faults.add({ do: "lose-reply", on: { op: "create", path: "/b" } });
        client.send(1, Op.create, createBody("/a"));
        client.send(2, Op.create, createBody("/b"));
        expect((await client.next())?.xid).to.equal(1);
        expect(await client.next()).to.equal(null);
        const other = await EngineClient.connect(engine.connectString);
        expect(await other.has("/b")).to.equal(true);
        other.close();
      },
    ),
  );

  it(
    "passes malformed frames and four-letter commands through to the server",
    withEngine({}, async (engine) => {
      const client = await EngineClient.connect(engine.connectString);
      client.raw.socket.write(int(-5));
      expect(await client.raw.next()).to.equal(null);
      const asking = await EngineClient.open(engine.connectString);
      const answer = once(asking.raw.socket, "data");
      asking.raw.socket.end("ruok");
      expect(String((await answer)[0])).to.equal("imok");
    }),
  );

  it(
    "hides an internal client and exempts it from ACLs and faults",
    withEngine({}, async (engine) => {
      const owner = await EngineClient.connect(engine.connectString);
      const onlyReader = Buffer.concat([int(1), int(1), text("world"), text("anyone")]);
      await owner.ask(Op.create, Buffer.concat([text("/a"), int(0), onlyReader, int(0)]));
      engine.faults.add({ do: "drop-request", times: 0 });
      const inside = engine.members[0].connectInside();
      inside.write(frame(int(0), long(0n), int(10_000), long(0n), int(16), Buffer.alloc(16)));
      await once(inside, "data");
      inside.write(frame(int(1), int(Op.set), text("/a"), text("x"), int(-1)));
      const [reply]: Buffer[] = await once(inside, "data");
      expect(reply.readInt32BE(16)).to.equal(0);
      expect(engine.sessions().map(({ id }) => id)).to.deep.equal([owner.session]);
      inside.destroy();
      owner.close();
    }),
  );

  it(
    "sends large replies in full to a slow reader",
    withEngine({}, async (engine) => {
      const client = await EngineClient.connect(engine.connectString);
      const data = Buffer.alloc(1_000_000, 7);
      expect((await client.ask(Op.create, createBody("/long", data)))?.err).to.equal(0);
      client.raw.socket.pause();
      for (let count = 0; count < 20; count++) client.send(Op.get, text("/long"), Buffer.from([0]));
      const other = await EngineClient.connect(engine.connectString);
      expect(await other.has("/long")).to.equal(true);
      client.raw.socket.resume();
      for (let count = 0; count < 20; count++) {
        const reply = await client.raw.next();
        expect(reply?.body.subarray(4, 4 + data.length).equals(data)).to.equal(true);
      }
      client.close();
      other.close();
    }),
  );
});
