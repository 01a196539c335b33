import { expect } from "chai";
import zookeeper from "node-zookeeper-client";
import { getLoadFactor } from "../harness/loadFactor.ts";
import { encodeCreateBody, encodeInt, encodeString, Op, openAcl, RawClient } from "../harness/rawClient.ts";
import { connectClient, decodeLong } from "./nodeClient.ts";
import { TestServer } from "./testServer.ts";

const { CreateMode } = zookeeper;

describe("session handling with node-zookeeper-client", () => {
  let server: TestServer;

  afterEach(() => server.stop());

  it("clamps the session timeout to between 2 and 20 ticks", async () => {
    server = await TestServer.start({ config: { tickTime: 1000 } });
    const negotiateTimeout = async (sessionTimeout: number): Promise<number> =>
      (await server.createClient({ sessionTimeout })).client.getSessionTimeout();
    expect(await negotiateTimeout(1)).to.equal(2_000);
    expect(await negotiateTimeout(5_000)).to.equal(5_000);
    expect(await negotiateTimeout(1_000_000)).to.equal(20_000);
  });

  it("keeps a session and its ephemeral node across a connection loss", async () => {
    server = await TestServer.start();
    const { client, proxy } = await server.createProxiedClient();
    await client.create("/here", "", CreateMode.EPHEMERAL);
    const { sessionId } = client;
    const reconnectPromise = client.waitForState("connected");
    proxy.disconnect();
    await reconnectPromise;
    expect(client.sessionId).to.equal(sessionId);
    expect(await client.exists("/here")).to.not.equal(null);
  });

  it("keeps data, sessions, ephemeral nodes and watches across a server restart", async () => {
    server = await TestServer.start({ onDisk: true });
    const { client, proxy } = await server.createProxiedClient();
    await client.create("/data", "kept");
    const lastMzxid = (await client.setData("/data", "kept well")).mzxid;
    await client.create("/here", "", CreateMode.EPHEMERAL);
    const childWatch = await client.watchExists("/data/child");
    const { sessionId } = client;
    const reconnectPromise = client.waitForState("connected");
    await server.restart();
    await reconnectPromise;
    expect(client.sessionId).to.equal(sessionId);
    const { data, stat } = await client.getData("/data");
    expect(data).to.equal("kept well");
    expect(decodeLong(stat.mzxid)).to.equal(decodeLong(lastMzxid));
    const ephemeralStat = await client.exists("/here");
    expect(ephemeralStat === null ? null : decodeLong(ephemeralStat.ephemeralOwner)).to.equal(sessionId);

    const otherClient = await server.createClient();
    await otherClient.create("/data/child");
    expect((await childWatch.event).name).to.equal("NODE_CREATED");
    const { event } = await otherClient.watchExists("/here");
    await server.close(client);
    expect((await event).name).to.equal("NODE_DELETED");
    expect(proxy.target).to.equal(server.runningServer.port);
  });

  it("continues sequential node numbering after a restart", async () => {
    server = await TestServer.start({ onDisk: true });
    const { client } = await server.createProxiedClient();
    await client.create("/queue");
    await client.create("/queue/n-", "", CreateMode.PERSISTENT_SEQUENTIAL);
    await client.remove("/queue/n-0000000000");
    const reconnectPromise = client.waitForState("connected");
    await server.restart();
    await reconnectPromise;
    expect(await client.create("/queue/n-", "", CreateMode.PERSISTENT_SEQUENTIAL)).to.equal(
      "/queue/n-0000000001",
    );
  });

  it("lets a second client take over a session using the session ID and password", async () => {
    server = await TestServer.start();
    const { client: firstClient, proxy } = await server.createProxiedClient();
    await firstClient.create("/here", "", CreateMode.EPHEMERAL);
    const secondClient = await connectClient(server.runningServer.connectString, {
      sessionId: firstClient.client.getSessionId(),
      sessionPassword: firstClient.client.getSessionPassword(),
    });
    expect(secondClient.sessionId).to.equal(firstClient.sessionId);
    proxy.partition();
    const otherClient = await server.createClient();
    const { value, event } = await otherClient.watchExists("/here");
    expect(value).to.not.equal(null);
    await secondClient.close();
    await event;
    const expiryPromise = firstClient.waitForState("expired");
    proxy.heal();
    await expiryPromise;
    server.untrack(firstClient);
  });

  it("expires the session of a partitioned client", async () => {
    server = await TestServer.start({ config: { tickTime: 100, maxSessionTimeout: 60_000 } });
    const otherClient = await server.createClient({ sessionTimeout: 60_000 });
    const { client, proxy } = await server.createProxiedClient({ sessionTimeout: 500 * getLoadFactor() });
    await client.create("/here", "", CreateMode.EPHEMERAL);
    const { event } = await otherClient.watchExists("/here");
    proxy.partition();
    expect((await event).name).to.equal("NODE_DELETED");
    const expiryPromise = client.waitForState("expired");
    proxy.heal();
    await expiryPromise;
    server.untrack(client);
  });

  it("processes every request that a client sent before disconnecting", async () => {
    server = await TestServer.start();
    const otherClient = await server.createClient();
    const rawClient = await RawClient.open(server.runningServer.port);
    await rawClient.connect();
    // Send more requests than the server's per-client in-flight limit.
    const requestCount = 5000;
    const { event } = await otherClient.watchExists(`/n${requestCount}`);
    for (let xid = 1; xid <= requestCount; xid++)
      rawClient.send(xid, Op.create, encodeCreateBody(`/n${xid}`));
    rawClient.socket.end();
    expect((await event).name).to.equal("NODE_CREATED");
    expect((await otherClient.getChildren("/")).length).to.equal(requestCount + 1);
  });

  const failureModes: [string, (rawClient: RawClient) => void][] = [
    ["whose process has died", (rawClient) => rawClient.close()],
    ["that stops sending but keeps its connection open", () => undefined],
  ];
  for (const [description, injectFailure] of failureModes) {
    it(`expires the session of a client ${description}`, async () => {
      server = await TestServer.start({ config: { tickTime: 100, maxSessionTimeout: 60_000 } });
      const otherClient = await server.createClient({ sessionTimeout: 60_000 });
      const rawClient = await RawClient.open(server.runningServer.port);
      expect(await rawClient.connect(500)).to.equal(true);
      const body = [encodeString("/here"), encodeString(""), openAcl, encodeInt(CreateMode.EPHEMERAL)];
      expect((await rawClient.request(1, Op.create, ...body)).err).to.equal(0);
      const { value, event } = await otherClient.watchExists("/here");
      expect(value === null ? null : decodeLong(value.ephemeralOwner)).to.equal(rawClient.sessionId);
      injectFailure(rawClient);
      expect((await event).name).to.equal("NODE_DELETED");
      expect(await rawClient.nextFrame(), "the connection is closed").to.equal(null);

      // The session cannot be resumed with its ID and password: the server replies with session ID 0 and
      // closes the connection.
      const resumingClient = await RawClient.open(server.runningServer.port);
      await resumingClient.connect(500, rawClient.sessionId, rawClient.password);
      expect({ sessionId: resumingClient.sessionId, timeoutMs: resumingClient.timeoutMs }).to.deep.equal({
        sessionId: 0n,
        timeoutMs: 0,
      });
      expect(await resumingClient.nextFrame()).to.equal(null);
    });
  }
});
