import { once } from "node:events";
import { expect } from "chai";
import { formatHex, toHexString } from "../../protocol/zxidAndHex.ts";
import {
  encodeAcl,
  encodeCreateBody,
  encodeInt,
  encodeString,
  RawClient,
  requests,
} from "../harness/rawClient.ts";
import { AdminTestServer } from "../unit/server/admin/adminServer.ts";
import { FeedReader } from "./feedReader.ts";
import { openWebSocket, waitForCloseCode } from "./webSocketClient.ts";

const OpCode = { create: 1, delete: 2, exists: 3, setData: 5, setACL: 7, getChildren: 8, closeSession: -11 };
const emptyData = Buffer.alloc(0);
const superDigestSetting = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
/** An ACL that grants access only to bob:secret. */
const bobOnlyAcl = [
  encodeInt(1),
  encodeInt(31),
  encodeString("digest"),
  encodeString("bob:fyVmFCwVbTJYrznoSu1koqYEYF0="),
];

describe("the console feed", () => {
  let server: AdminTestServer;
  const clients: RawClient[] = [];
  const readers: FeedReader[] = [];

  const startAdminServer = async (...settings: string[]): Promise<void> => {
    server = await AdminTestServer.start(["zabra.console=true", ...settings]);
  };
  const openClient = async (timeoutMs?: number): Promise<RawClient> => {
    const client = await RawClient.open(server.port);
    clients.push(client);
    await client.connect(timeoutMs);
    return client;
  };
  const openFeed = async (
    ...args: Parameters<typeof FeedReader.open> extends [number, ...infer R] ? R : never
  ) => {
    const reader = await FeedReader.open(server.adminPort, ...args);
    readers.push(reader);
    return reader;
  };
  afterEach(async () => {
    for (const { ws } of readers.splice(0)) ws.terminate();
    for (const client of clients.splice(0)) client.close();
    await server.stop();
  });

  it("reports a client that keeps reconnecting", async () => {
    await startAdminServer("jute.maxbuffer=1000");
    for (let count = 0; count < 5; count++) {
      const client = await openClient();
      client.submit(requests.setData("/zookeeper", "x".repeat(1000)));
      await client.nextFrame();
    }
    const feed = await openFeed(await openClient());
    const { concerns } = await feed.waitForEvent("server");
    expect(concerns.join()).to.match(/at 127\.0\.0\.1 keeps reconnecting.* setData request for \/zookeeper /);
  });

  it("reports server status, metrics and the steps of each transaction", async () => {
    await startAdminServer();
    const consoleClient = await openClient();
    const feed = await openFeed(consoleClient);
    expect(await feed.waitForEvent("access")).to.deep.equal({ kind: "access", login: "free" });
    const status = await feed.waitForEvent("server");
    expect(status).to.include({ id: 0, role: "standalone", clientPort: server.port });
    expect(status.members).to.have.lengthOf(1);
    const { zxid } = await consoleClient.request(
      1,
      OpCode.create,
      encodeCreateBody("/a", Buffer.from("text")),
    );
    const txn = await feed.waitForEvent("txn");
    expect(txn).to.include({ type: "create", path: "/a", zxid: `0x${zxid.toString(16)}` });
    expect(txn.session).to.equal(formatHex(consoleClient.sessionId));
    expect(txn.steps.map(({ step, id }) => [step, id])).to.deep.equal([
      ["proposal", 0],
      ["ack", 0],
      ["commit", 0],
    ]);
    const metrics = await feed.waitForEvent("figures", ({ writesPerSecond }) => writesPerSecond > 0);
    expect(metrics.latencyMs?.max).to.be.greaterThan(0);
    expect(metrics.sessions).to.equal(1);
  });

  it("reports read latency and the watchers of a path", async () => {
    await startAdminServer();
    const consoleClient = await openClient();
    const feed = await openFeed(consoleClient);
    await feed.waitForEvent("figures");
    await consoleClient.request(1, OpCode.exists, encodeString("/"), Buffer.from([1]));
    await consoleClient.request(2, OpCode.getChildren, encodeString("/"), Buffer.from([1]));
    const { latencyMs } = await feed.waitForEvent("figures", ({ readsPerSecond }) => readsPerSecond > 0);
    expect(latencyMs?.p50).to.be.greaterThan(0);
    const response = await feed.query({ what: "watchers", path: "/" });
    expect(response).to.have.property("total", 1);
    expect(response).to.have.property("watchers").with.lengthOf(2);
  });

  it("samples at most 20 transactions per second and aggregates the rest", async () => {
    await startAdminServer();
    const consoleClient = await openClient();
    const feed = await openFeed(consoleClient);
    await feed.waitForEvent("server");
    const writeCount = 500;
    for (let xid = 1; xid <= writeCount; xid++)
      consoleClient.send(xid, OpCode.create, encodeCreateBody(`/n${xid}`));
    for (let xid = 1; xid <= writeCount; xid++) await consoleClient.next();
    const countTxns = (): number =>
      feed.events.reduce(
        (total, event) => total + (event.kind === "txn" ? 1 : event.kind === "counted" ? event.txns : 0),
        0,
      );
    while (countTxns() < writeCount) await once(feed.ws, "message");
    expect(countTxns()).to.equal(writeCount);
    const intervalCount = feed.events.filter(({ kind }) => kind === "figures").length;
    expect(feed.events.filter(({ kind }) => kind === "txn").length).to.be.within(1, 20 * (intervalCount + 2));
  });

  it("hides paths that the session cannot read, even after they are deleted", async () => {
    await startAdminServer();
    const consoleClient = await openClient();
    const bobClient = await openClient();
    await bobClient.request(
      -4,
      100,
      encodeInt(0),
      encodeString("digest"),
      Buffer.concat([encodeInt(10), Buffer.from("bob:secret")]),
    );
    const feed = await openFeed(consoleClient);
    await feed.waitForEvent("server");
    const createRequest = Buffer.concat([encodeString("/hidden"), encodeInt(0), ...bobOnlyAcl, encodeInt(0)]);
    expect((await bobClient.request(1, OpCode.create, createRequest)).err).to.equal(0);
    expect(
      (
        await bobClient.request(
          2,
          OpCode.setData,
          encodeString("/hidden"),
          encodeInt(1),
          Buffer.from("x"),
          encodeInt(-1),
        )
      ).err,
    ).to.equal(0);
    await bobClient.request(3, OpCode.exists, encodeString("/hidden"), Buffer.from([1]));
    expect((await feed.query({ what: "watchers", path: "/hidden" })) as object).to.have.property("error");
    bobClient.send(4, OpCode.delete, encodeString("/hidden"), encodeInt(-1));
    await feed.waitForEvent("txn", ({ type }) => type === "delete");
    const timeline = await feed.query({ what: "session", id: formatHex(bobClient.sessionId) });
    expect(JSON.stringify(timeline)).to.contain("watchFired");
    expect(JSON.stringify([feed.events, timeline])).not.to.contain("hidden");
    const bobFeed = await openFeed(bobClient, { digest: "bob:secret" });
    await bobFeed.waitForEvent("server");
    expect(
      JSON.stringify(await bobFeed.query({ what: "session", id: formatHex(bobClient.sessionId) })),
    ).to.contain("/hidden");
  });

  it("hides paths that are protected only by an ancestor's ACL", async () => {
    await startAdminServer();
    const consoleClient = await openClient();
    const bobClient = await openClient();
    await bobClient.request(
      -4,
      100,
      encodeInt(0),
      encodeString("digest"),
      Buffer.concat([encodeInt(10), Buffer.from("bob:secret")]),
    );
    const feed = await openFeed(consoleClient);
    await feed.waitForEvent("server");
    const encodeProtectedCreate = (path: string): Buffer =>
      Buffer.concat([encodeString(path), encodeInt(0), ...bobOnlyAcl, encodeInt(0)]);
    const watchFlag = Buffer.from([1]);
    // Set the first watch before any ACL protects the path.
    await bobClient.request(1, OpCode.exists, encodeString("/closed/open/name-4711"), watchFlag);
    await bobClient.request(2, OpCode.create, encodeProtectedCreate("/closed"));
    await bobClient.request(3, OpCode.create, encodeCreateBody("/closed/open"));
    await bobClient.request(4, OpCode.create, encodeCreateBody("/closed/open/name-4711", emptyData, 1));
    await bobClient.request(5, OpCode.exists, encodeString("/closed/open/name-4711"), watchFlag);
    await bobClient.request(
      6,
      OpCode.setData,
      encodeString("/closed/open/name-4711"),
      encodeInt(1),
      Buffer.from("x"),
      encodeInt(-1),
    );
    const id = formatHex(bobClient.sessionId);
    const dumpVisibleData = async (reader: FeedReader): Promise<string> =>
      JSON.stringify([
        await reader.query({ what: "session", id }),
        await reader.query({ what: "watchers", path: "/closed/open/name-4711" }),
        reader.events,
      ]);
    const bobFeed = await openFeed(bobClient, { digest: "bob:secret" });
    await feed.waitForEvent("txn", ({ type }) => type === "setData");
    expect(await dumpVisibleData(feed))
      .to.contain("watchFired")
      .and.to.match(/"ephemerals":1/);
    expect(
      (await feed.query({ what: "watchers", path: "/closed/open/name-4711" })) as object,
    ).to.have.property("error");
    for (const [xid, path] of ["/closed/open/name-4711", "/closed/open", "/closed"].entries())
      await bobClient.request(10 + xid, OpCode.delete, encodeString(path), encodeInt(-1));
    await bobClient.request(13, OpCode.create, encodeCreateBody("/closed"));
    await feed.waitForEvent("txn", ({ type, path }) => type === "create" && path === "/closed");
    expect(
      (await dumpVisibleData(feed)).replaceAll('"path":"/closed/open/name-4711","watchers"', ""),
    ).not.to.contain("name-4711");
    expect(await dumpVisibleData(bobFeed)).to.match(/watchFired","path":"\/closed\/open\/name-4711/);
  });

  for (const deleteCount of [0, 100])
    it(`hides a path that exists only within a multi that deletes ${deleteCount} other znodes`, async () => {
      await startAdminServer();
      const [consoleClient, bobClient] = [await openClient(), await openClient()];
      await bobClient.execute(requests.auth("digest", "bob:secret"));
      const otherPaths = Array.from({ length: deleteCount }, (_, index) => `/other-${index}`);
      await bobClient.execute(requests.multi(otherPaths.map((path) => requests.create(path))));
      const feed = await openFeed(consoleClient);
      await feed.waitForEvent("server");
      // The watch is set before /closed exists, and fires while /closed is private.
      await bobClient.exists("/closed/name-4711", true);
      const { zxid } = await bobClient.execute(
        requests.multi([
          requests.create("/closed", "", 0, Buffer.concat(bobOnlyAcl)),
          requests.create("/closed/name-4711"),
          ...[...otherPaths, "/closed/name-4711", "/closed"].map((path) => requests.delete(path)),
        ]),
      );
      const txn = await feed.waitForEvent("txn", (event) => event.zxid === formatHex(zxid));
      expect(txn.parts?.slice(0, 2)).to.deep.equal([{ type: "create" }, { type: "create" }]);
      const timeline = await feed.query({ what: "session", id: formatHex(bobClient.sessionId) });
      expect(JSON.stringify(timeline)).to.contain("watchFired").and.not.contain("name-4711");
    });

  it("reports a session's watches and event timeline", async () => {
    await startAdminServer("tickTime=50");
    const consoleClient = await openClient();
    const feed = await openFeed(consoleClient);
    await feed.waitForEvent("server");
    const otherClient = await openClient(200);
    const id = formatHex(otherClient.sessionId);
    await otherClient.request(1, OpCode.create, encodeCreateBody("/mine", emptyData, 1));
    await otherClient.request(2, OpCode.exists, encodeString("/mine"), Buffer.from([1]));
    const sessionList = await feed.query({ what: "sessions", from: 0, count: 10, filter: id.slice(-6) });
    expect(sessionList).to.include({ matching: 1, total: 2 });
    const watchersResponse = await feed.query({ what: "watchers", path: "/mine" });
    expect(watchersResponse).to.deep.include({ total: 1 });
    expect(JSON.stringify(watchersResponse)).to.contain(id);
    // The client sends nothing further, so its session expires.
    await feed.waitForEvent("txn", ({ type, session }) => type === "closeSession" && session === id);
    const sessionResponse = await feed.query({ what: "session", id });
    expect(sessionResponse).to.have.nested.property("session.state", "ended");
    const firstStatus = feed.events.find(({ kind }) => kind === "server");
    expect(
      "notedSince" in sessionResponse &&
        firstStatus?.kind === "server" &&
        sessionResponse.notedSince <= firstStatus.at,
    ).to.equal(true);
    const events = ("timeline" in sessionResponse ? sessionResponse.timeline : []).map(({ event }) => event);
    expect(events).to.include.members(["created", "watchSet", "disconnected", "expired"]);
    expect(await feed.query({ what: "session", id: "0x7" })).to.have.property("error");
  });

  it("omits a session that closes while the session list is being paginated", async () => {
    await startAdminServer();
    const consoleClient = await openClient();
    const otherClients = [await openClient(), await openClient(), await openClient()];
    const feed = await openFeed(consoleClient);
    await feed.waitForEvent("server");
    const fetchPage = async (from: number): Promise<string[]> => {
      const response = await feed.query({ what: "sessions", from, count: 2, filter: "" });
      return "sessions" in response ? response.sessions.map(({ id }) => id) : [];
    };
    const ids = [consoleClient, ...otherClients].map(({ sessionId }) => formatHex(sessionId)).sort();
    expect(await fetchPage(0)).to.deep.equal(ids.slice(0, 2));
    const lastClient = otherClients.find(({ sessionId }) => formatHex(sessionId) === ids[3]);
    await lastClient?.request(1, OpCode.closeSession);
    expect(await fetchPage(2)).to.deep.equal([ids[2]]);
    expect(await fetchPage(0)).to.deep.equal(ids.slice(0, 2));
  });

  it("keeps running when a client watches an invalid path", async () => {
    await startAdminServer();
    const consoleClient = await openClient();
    const feed = await openFeed(consoleClient);
    await feed.waitForEvent("server");
    const invalidPaths = ["abc", "a/b", "/a/", "//", "", "/x".repeat(400_000)];
    for (const [i, path] of invalidPaths.entries())
      expect(
        (await consoleClient.request(i, OpCode.exists, encodeString(path), Buffer.from([1]))).err,
      ).to.equal(path === "" ? 0 : -101);
    const sessionResponse = await feed.query({ what: "session", id: formatHex(consoleClient.sessionId) });
    expect(JSON.stringify(sessionResponse)).to.contain('"path":"abc"').and.to.have.length.below(10_000);
  });

  it("redacts secrets from the configuration", async () => {
    await startAdminServer(superDigestSetting, "sasl.user.bob=hunter2");
    const feed = await openFeed(await openClient());
    const response = await feed.query({ what: "configuration" });
    expect(response).to.have.property("settings");
    expect(JSON.stringify(response)).to.contain("tickTime");
    expect(JSON.stringify(response)).not.to.match(/hunter2|D\/InIHSb7/);
  });

  it("asks a local client for credentials only if it would reject made-up ones", async () => {
    await startAdminServer("clientPortAddress=0.0.0.0");
    const client = await openClient();
    expect(await (await openFeed(client)).waitForEvent("access")).to.include({ login: "free" });
    await client.execute(requests.setACL("/", encodeAcl([1, "world", "anyone"])));
    expect(await (await openFeed(client)).waitForEvent("access")).to.include({ login: "needed" });
  });

  for (const [state, fields, headers] of [
    ["free", {}, {}],
    ["given", { login: "digest bob:secret" }, { "x-forwarded-for": "10.9.8.7" }],
  ] as const)
    it(`withdraws ${state} admin access from an open console when the ACL of / is restricted`, async () => {
      await startAdminServer("clientPortAddress=0.0.0.0", superDigestSetting);
      const client = await openClient();
      await client.execute(requests.auth("digest", "super:test"));
      if (state === "given") await client.execute(requests.setACL("/", Buffer.concat(bobOnlyAcl)));
      const feed = await openFeed(client, fields, headers);
      const superFeed = await openFeed(client, { login: "digest super:test" }, { forwarded: "for=unknown" });
      await Promise.all([feed.waitForEvent("server"), superFeed.waitForEvent("server")]);
      expect(await feed.waitForEvent("access")).to.include({ login: state });
      await client.execute(requests.setACL("/", encodeAcl([1, "world", "anyone"])));
      expect(await feed.query({ what: "configuration" })).to.have.property("error");
      await feed.waitForEvent("access", ({ login }) => login === "needed");
      await superFeed.waitForEvent("txn", ({ type }) => type === "setACL");
      expect(await feed.query({ what: "transactions", count: 1 })).to.have.property("error");
      expect(feed.events.filter(({ kind }) => kind === "txn")).to.deep.equal([]);
    });

  it("throttles wrong superuser passwords in the handshake, but not other users", async () => {
    await startAdminServer(superDigestSetting);
    const client = await openClient();
    const guess = (): Promise<FeedReader> => openFeed(client, { digest: "super:guess" });
    for (let i = 0; i < 5; i++) await (await guess()).waitForEvent("access");
    const closeCodes = Array.from({ length: 10 }, async () => waitForCloseCode((await guess()).ws));
    expect(await Promise.race(closeCodes)).to.equal(1013);
    expect(server.warnings).to.include("AdminServer: wrong or refused logins: 1 from 127.0.0.1");
    await (await openFeed(client, { digest: "alice:secret" })).waitForEvent("access");
  });

  it("requires AdminServer credentials for sensitive queries from remote clients", async () => {
    await startAdminServer(superDigestSetting);
    const consoleClient = await openClient();
    const remoteHeaders = { "x-forwarded-for": "10.9.8.7" };
    const feed = await openFeed(consoleClient, { login: "digest super:wrong" }, remoteHeaders);
    expect(await feed.waitForEvent("access")).to.include({ login: "needed" });
    await feed.waitForEvent("server");
    for (const queryType of ["configuration", "sessions", "session"] as const)
      expect(
        await feed.query({ what: queryType, from: 0, count: 1, filter: "", id: "0x1" } as never),
      ).to.have.property("error");
    const otherClient = await openClient();
    for (const client of [consoleClient, otherClient])
      await client.request(1, OpCode.exists, encodeString("/"), Buffer.from([1]));
    const watchersResponse = await feed.query({ what: "watchers", path: "/" });
    expect(watchersResponse).to.have.property("total", 2);
    expect(JSON.stringify(watchersResponse))
      .to.contain(toHexString(consoleClient.sessionId))
      .and.not.contain(toHexString(otherClient.sessionId));
    await consoleClient.request(2, OpCode.create, encodeCreateBody("/a"));
    await feed.waitForEvent("figures", ({ writesPerSecond }) => writesPerSecond > 0);
    expect(feed.events.some(({ kind }) => kind === "txn")).to.equal(false);
    feed.ws.send(JSON.stringify({ login: "digest super:test" }));
    await feed.waitForEvent("access", ({ login }) => login === "given");
    expect(await feed.query({ what: "configuration" })).to.have.property("settings");
  });

  it("closes the WebSocket with code 1008 on a wrong password, invalid message or closed session", async () => {
    await startAdminServer();
    const consoleClient = await openClient();
    const wrongPasswordFeed = await openFeed(consoleClient, { password: "00".repeat(16) });
    expect(await waitForCloseCode(wrongPasswordFeed.ws)).to.equal(1008);
    const socket = await openWebSocket(`ws://127.0.0.1:${server.adminPort}/console/feed`);
    socket.send("[]");
    expect(await waitForCloseCode(socket)).to.equal(1008);
    const feed = await openFeed(consoleClient);
    await feed.waitForEvent("server");
    consoleClient.send(1, OpCode.closeSession);
    expect(await waitForCloseCode(feed.ws)).to.equal(1008);
  });
});
