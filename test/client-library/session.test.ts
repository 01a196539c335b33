import { expect } from "chai";
import {
  connect,
  ConnectionLossError,
  SessionExpiredError,
  type ZooKeeper,
} from "../../src/client/node/nodeClient.ts";
import { formatHex } from "../../protocol/longs.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { rejection } from "./rejection.ts";
import { patience } from "../support/patience.ts";

const idOf = (zk: ZooKeeper): string => formatHex(zk.session.id);

describe("client library session", () => {
  let server: TestServer;
  let zk: ZooKeeper;

  before(async () => {
    server = await startTestServer();
  });

  beforeEach(async () => {
    zk = await connect(server.connectString);
  });

  afterEach(async () => {
    await server.liftFault();
    await zk.close();
    await server.reset();
  });

  after(() => server.stop());

  it("exposes its ID and state, and ends on close()", async () => {
    expect(zk.session.id).not.to.equal(0n);
    expect(zk.session.state).to.equal("connected");
    await zk.create("/mine", "", { mode: "ephemeral" });
    const last = zk.create("/last");
    await zk.close();
    expect(await last).to.equal("/last");
    expect(await server.tree()).to.have.all.keys("/last");
    expect(zk.session.state).to.equal("closed");
    expect((await zk.closed).reason).to.equal("closed");
    expect(await rejection(zk.get("/"))).to.be.instanceOf(SessionExpiredError);
    await zk.close();
  });

  it("is closed at the end of an await using block", async () => {
    let ended: Promise<{ reason: string }>;
    {
      await using other = await connect(server.connectString);
      ended = other.closed;
      await other.create("/mine", "", { mode: "ephemeral" });
    }
    expect((await ended).reason).to.equal("closed");
    expect(await zk.exists("/mine")).to.equal(null);
  });

  it("survives a connection loss", async () => {
    const { id } = zk.session;
    await zk.create("/mine", "", { mode: "ephemeral" });
    await server.disconnect(idOf(zk));
    expect((await zk.exists("/mine"))?.ephemeralOwner).to.equal(id);
    expect(zk.session).to.include({ id, state: "connected" });
  });

  it("never resends a write whose reply was lost", async () => {
    const fault = await server.fault({ do: "lose-reply", on: { op: "create" }, times: 1 });
    const error = await rejection(zk.create("/q-", "", { mode: "persistent-sequential" }));
    expect(error).to.be.instanceOf(ConnectionLossError).and.to.include({ path: "/q-", code: -4 });
    expect(fault.hits).to.have.length(1);
    expect(Object.keys(await server.tree())).to.have.length(1);
  });

  it("resends reads after a reconnect, then sends queued writes", async () => {
    await zk.create("/a", "old");
    await server.fault({ do: "lose-reply", on: { op: "get" }, times: 1 });
    const read = zk.get("/a");
    // The second write is issued while the client is disconnected.
    const write = rejection(zk.set("/a", "lost")).then(() => zk.set("/a", "new"));
    expect(new TextDecoder().decode((await read).data)).to.match(/^(old|lost)$/);
    await write;
    expect(await server.tree()).to.deep.equal({ "/a": "new" });
  });

  it("rejects pending and new requests after it expires", async () => {
    await server.fault({ do: "silence", on: { session: idOf(zk) } });
    const write = rejection(zk.create("/a"));
    const read = rejection(zk.get("/"));
    await server.expire(idOf(zk));
    await server.liftFault();
    expect((await zk.closed).reason).to.equal("expired");
    expect(await read).to.be.instanceOf(SessionExpiredError);
    expect(await write).to.be.instanceOf(ConnectionLossError);
    expect(await rejection(zk.get("/"))).to.be.instanceOf(SessionExpiredError);
    expect(zk.session.state).to.equal("expired");
  });

  it("detects an unresponsive server", async () => {
    await using strict = await startTestServer({ config: { minSessionTimeout: 300 } });
    await using quick = await connect(strict.connectString, {
      sessionTimeoutMs: Math.round(300 * patience()),
    });
    const fault = await strict.fault({ do: "silence", times: 1 });
    const stat = await quick.exists("/");
    expect(stat?.version).to.equal(0);
    expect(fault.hits).to.have.length(1);
  });

  it("fails to open with a descriptive error when no server is reachable", async () => {
    const gone = await startTestServer();
    await gone.stop();
    const error = await rejection(connect(gone.connectString, { sessionTimeoutMs: 100 }));
    expect(error).to.be.instanceOf(ConnectionLossError);
    expect(error.message).to.match(/^no server of 127\.0\.0\.1:\d+ lets the client in: connect ECONNREFUSED/);
    const reason = new Error("enough");
    const controller = new AbortController();
    const opening = rejection(connect(gone.connectString, { signal: controller.signal }));
    controller.abort(reason);
    expect(await opening).to.equal(reason);
    expect((await rejection(connect("a:b"))).message).to.match(/^"a:b" in the connect string is no server; /);
  });

  it("closes while the server is down", async () => {
    const gone = await startTestServer();
    const lonely = await connect(gone.connectString);
    await gone.stop();
    const write = rejection(lonely.create("/a"));
    await lonely.close();
    expect(await write).to.be.instanceOf(ConnectionLossError);
    expect((await lonely.closed).reason).to.equal("closed");
    expect(await rejection(lonely.delete("/a"))).to.be.instanceOf(SessionExpiredError);
  });

  it("fails over to another server when the current server stops", async () => {
    await using three = await startTestServer({ servers: 3 });
    await using moving = await connect(three.connectString);
    const { id } = moving.session;
    await moving.create("/mine", "", { mode: "ephemeral" });
    for (const { id: number } of three.servers) {
      await three.server(number).stop();
      expect((await moving.exists("/mine"))?.ephemeralOwner).to.equal(id);
      await moving.set("/mine", `without ${number}`).catch((error: unknown) => {
        if (!(error instanceof ConnectionLossError)) throw error;
      });
      await three.server(number).start();
    }
    expect(moving.session.id).to.equal(id);
  });
});
