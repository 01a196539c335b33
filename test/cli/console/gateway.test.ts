import { expect } from "chai";
import { commands } from "../../../src/cli/arguments/commandTable.ts";
import { parseArguments } from "../../../src/cli/arguments/parser.ts";
import { EnsembleTarget } from "../../../src/cli/console/ensembleTarget.ts";
import { GatewayServer } from "../../../src/cli/console/gatewayServer.ts";
import { parseConsoleOptions } from "../../../src/cli/console/options.ts";
import { matchMembers, parseMemberLines } from "../../../src/cli/console/serverProber.ts";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import type { ProbeResult } from "../../../src/console/messages/probe.ts";
import { startTestServer, type TestServer } from "../../../src/testing/startTestServer.ts";
import { openRawWebSocketClient, openWebSocket } from "../../console/webSocketClient.ts";
import { findFreePort } from "../../harness/freePorts.ts";
import { sendHttpRequest } from "../../harness/httpClient.ts";
import { CreateFlags, RawClient } from "../../harness/rawClient.ts";
import { runCli } from "../cliProcess.ts";

const getErrorMessage = (promise: Promise<unknown>): Promise<string> =>
  promise.then(() => "no error", String);

describe("zabra console", () => {
  let server: TestServer;
  let gateway: GatewayServer | undefined;
  let gatewayUrl: URL;
  const clients: ZooKeeper[] = [];

  async function startGateway(...args: string[]): Promise<void> {
    const { ensembles: ensembleOptions, isReadOnly } = parseConsoleOptions(
      parseArguments(commands.console, args),
    );
    const ensembles = ensembleOptions.map((options) => new EnsembleTarget(options));
    for (const ensemble of ensembles) await ensemble.check();
    gateway = new GatewayServer(ensembles, isReadOnly);
    gatewayUrl = new URL(await gateway.listen(0));
  }
  const getSocketUrl = (ensembleNumber = 1): string =>
    new URL(`../${ensembleNumber}/zk`, gatewayUrl).href.replace("http", "ws");
  async function openSession(ensembleNumber = 1): Promise<ZooKeeper> {
    clients.push(await connect(getSocketUrl(ensembleNumber)));
    return clients[clients.length - 1];
  }
  const sendGetRequest = (path: string, headers = {}): ReturnType<typeof sendHttpRequest> =>
    sendHttpRequest(Number(gatewayUrl.port), path.startsWith("/") ? path : `${gatewayUrl.pathname}${path}`, {
      headers,
    });

  afterEach(async () => {
    await Promise.all(clients.splice(0).map((zk) => zk.close()));
    gateway?.close();
    await server.stop();
  });

  it("rejects requests with a missing URL secret or an unexpected Host or Origin header", async () => {
    server = await startTestServer();
    await startGateway(server.connectString);
    expect((await sendGetRequest("place.json")).status).to.equal(200);
    const rejectedResponses = [
      await sendGetRequest("/"),
      await sendGetRequest(`/${"0".repeat(32)}/1/place.json`),
      await sendGetRequest("place.json", { host: "example.invalid" }),
      await sendGetRequest("place.json", { origin: "http://127.0.0.1:1" }),
    ];
    expect(rejectedResponses.map(({ status }) => status)).to.deep.equal([403, 403, 403, 403]);
    expect(await getErrorMessage(openWebSocket(`ws://${gatewayUrl.host}/x/1/zk`))).to.contain(
      "403 the secret",
    );
    expect(await getErrorMessage(openWebSocket(getSocketUrl(), { origin: "http://localhost:1" }))).to.contain(
      "403 cross-origin requests are not allowed",
    );
    expect((await sendGetRequest(`word.json?server=${server.connectString}&word=crst`)).status).to.equal(400);
    expect((await sendGetRequest(`word.json?server=127.0.0.1:${gatewayUrl.port}&word=mntr`)).status).to.equal(
      400,
    );
  });

  it("uses credentials only for the ensemble selected with --for", async () => {
    server = await startTestServer();
    const chrootAddress = `${server.connectString}/zookeeper`;
    await startGateway(
      server.connectString,
      chrootAddress,
      "--for",
      chrootAddress,
      "--auth",
      "digest:bob:secret",
    );
    const acl = [{ scheme: "auth", id: "", perms: "r" }];
    await (await openSession(2)).create("/bobs", "his", { acl });
    expect(await getErrorMessage((await openSession(1)).get("/bobs"))).to.contain("NoAuth");
    const { body } = await sendGetRequest(new URL("../2/place.json", gatewayUrl).pathname);
    expect(body).to.contain("digest:bob").and.not.to.contain("secret");
  });

  it("rejects writes when started with --read", async () => {
    server = await startTestServer();
    await startGateway(server.connectString, "--read");
    const zk = await openSession();
    expect(await getErrorMessage(zk.create("/no"))).to.contain("NotReadOnly");
    expect(await zk.children("/")).to.deep.equal(["zookeeper"]);
  });

  it("resumes only its own sessions when started with --read", async () => {
    server = await startTestServer();
    await startGateway(server.connectString, "--read");
    const { port, pathname } = new URL(getSocketUrl());
    const open = async () => (await openRawWebSocketClient(Number(port), {}, "ws", pathname)).client;
    const owner = await RawClient.openSession(Number(server.connectString.split(":")[1]));
    await owner.create("/lock", "", CreateFlags.ephemeral);
    const intruder = await open();
    await intruder.connect(4000, owner.sessionId, owner.password);
    expect(intruder.timeoutMs).to.equal(0);
    expect(await owner.exists("/lock")).to.equal(true);
    await owner.closeSession();
    const [reader, resumedReader] = [await open(), await open()];
    await reader.connect();
    await resumedReader.connect(30_000, reader.sessionId, reader.password);
    expect(resumedReader.sessionId).to.equal(reader.sessionId);
    await resumedReader.closeSession();
  });

  it("keeps the session and its credentials when failing over to another server", async () => {
    server = await startTestServer({ servers: 3 });
    const [firstServer, secondServer, thirdServer] = server.servers;
    await startGateway(
      `${firstServer.connectString},${secondServer.connectString}`,
      "--auth",
      "digest:bob:secret",
    );
    const zk = await openSession();
    await zk.create("/bobs", "his", { acl: [{ scheme: "auth", id: "", perms: "r" }] });
    await firstServer.stop();
    expect((await zk.get("/bobs")).stat.dataLength).to.equal(3);
    const probeResult: ProbeResult = JSON.parse((await sendGetRequest("servers.json")).body);
    expect(
      probeResult.servers.map(({ id, address }) => [id, address.replace("localhost", "127.0.0.1")]),
    ).to.deep.equal(
      [firstServer, secondServer, thirdServer].map(({ id, connectString }) => [String(id), connectString]),
    );
    expect(probeResult.servers.map(({ role }) => role).toSorted()).to.deep.equal([
      "follower",
      "gone",
      "leader",
    ]);
    expect(probeResult).to.include({ voters: 3, needed: 2 }).and.not.to.have.property("leaderlessAt");
  });

  it("reports a startup error if the server is unreachable or the chroot is missing", async () => {
    server = await startTestServer();
    const address = `127.0.0.1:${await findFreePort()}`;
    const { code, stdout, stderr } = await runCli("console", address);
    expect([code, stdout]).to.deep.equal([1, ""]);
    expect(stderr).to.match(new RegExp(`^zabra console: [^\n]*nothing is listening on ${address}\n$`));
    expect(await getErrorMessage(startGateway(`${server.connectString}/app`))).to.contain(
      "the chroot znode /app does not exist",
    );
  });
});

describe("member discovery in zabra console", () => {
  it("connects to the other members' secure ports if the seed address uses a secure port", async () => {
    const members = parseMemberLines([1, 2].map((id) => `server.${id}=127.0.0.${id}:1:2;2181;2281`));
    const targets = await matchMembers([{ host: "127.0.0.1", port: 2281 }], members);
    expect(targets.map(({ server }) => `${server.host}:${server.port}`)).to.deep.equal([
      "127.0.0.1:2281",
      "127.0.0.2:2281",
    ]);
  });

  it("uses only the seed address if its port matches no member, as with port forwarding", async () => {
    const members = parseMemberLines(
      [1, 2, 3].map((id) => `server.${id}=127.0.0.${id}:1:2:participant;0.0.0.0:2181`),
    );
    const discoverHosts = async (port: number): Promise<string[]> =>
      (await matchMembers([{ host: "127.0.0.1", port }], members)).map(({ server }) => server.host);
    expect(await discoverHosts(2181)).to.deep.equal(["127.0.0.1", "127.0.0.2", "127.0.0.3"]);
    expect(await discoverHosts(12_181)).to.deep.equal(["127.0.0.1"]);
  });
});
