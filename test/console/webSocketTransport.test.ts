import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { ErrorCode } from "../../protocol/errorCodes.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { startServer } from "../../src/index.ts";
import { createCertificate } from "../harness/certificates.ts";
import { CreateFlags, encodeCreateBody, encodeInt, encodeString, RawClient } from "../harness/rawClient.ts";
import { AdminTestServer } from "../unit/server/admin/adminServer.ts";
import { openRawWebSocketClient, openWebSocket, waitForCloseCode } from "./webSocketClient.ts";

const consoleSetting = "zabra.console=true";

/** Sends `cons` to the client port and returns the output. */
async function runConsCommand(port: number): Promise<string> {
  const client = await RawClient.open(port);
  let output = "";
  client.socket.on("data", (chunk: Buffer) => (output += chunk.toString()));
  client.socket.write("cons");
  await once(client.socket, "close");
  return output;
}

describe("the WebSocket transport", () => {
  let server: AdminTestServer;
  const clients: RawClient[] = [];

  const startAdminServer = async (...settings: string[]): Promise<void> => {
    server = await AdminTestServer.start([consoleSetting, "4lw.commands.whitelist=*", ...settings]);
  };
  const openConnection = async (
    ...options: Parameters<typeof openRawWebSocketClient> extends [number, ...infer R] ? R : never
  ) => {
    const connection = await openRawWebSocketClient(server.adminPort, ...options);
    clients.push(connection.client);
    return connection;
  };
  afterEach(async () => {
    for (const client of clients.splice(0)) client.close();
    await server.stop();
  });

  it("carries one ZooKeeper frame per WebSocket message", async () => {
    await startAdminServer();
    const { client } = await openConnection();
    expect(await client.connect()).to.equal(true);
    expect(
      (await client.request(1, OpCode.create, encodeCreateBody("/web", Buffer.from("here")))).err,
    ).to.equal(0);
    const tcpClient = await RawClient.open(server.port);
    await tcpClient.connect();
    const getDataReply = await tcpClient.request(1, OpCode.getData, encodeString("/web"), Buffer.from([0]));
    expect(getDataReply.body.subarray(4, 8).toString()).to.equal("here");
    tcpClient.close();
    const sessionIdHex = client.sessionId.toString(16);
    expect(await runConsCommand(server.port)).to.match(
      new RegExp(`^ /127\\.0\\.0\\.1:\\d+\\[1\\].*sid=0x${sessionIdHex},`, "m"),
    );
  });

  it("resumes only sessions without ephemeral znodes if zabra.console=read", async () => {
    server = await AdminTestServer.start(["zabra.console=read"]);
    const open = async () => (await openConnection()).client;
    const owner = await RawClient.openSession(server.port);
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

  it("rejects all writes with NOTREADONLY if zabra.console=read", async () => {
    server = await AdminTestServer.start(["zabra.console=read", "reconfigEnabled=true"]);
    const tcpClient = await RawClient.open(server.port);
    clients.push(tcpClient);
    await tcpClient.connect();
    expect(
      (await tcpClient.request(1, OpCode.create, encodeCreateBody("/kept", Buffer.from("as is")))).err,
    ).to.equal(0);
    const { client } = await openConnection();
    expect(await client.connect()).to.equal(true);
    const createRequest = encodeCreateBody("/new", Buffer.alloc(0));
    const deleteRequest = Buffer.concat([encodeString("/kept"), encodeInt(-1)]);
    const encodeMultiHeader = (type: number, doneFlag: number): Buffer =>
      Buffer.concat([encodeInt(type), Buffer.from([doneFlag]), encodeInt(-1)]);
    const writeRequests: [type: number, ...body: Buffer[]][] = [
      [OpCode.create, createRequest],
      [OpCode.create2, createRequest],
      [OpCode.createContainer, createRequest],
      [OpCode.createTTL, createRequest, encodeInt(0), encodeInt(1000)],
      [OpCode.delete, deleteRequest],
      [OpCode.deleteContainer, encodeString("/kept")],
      [OpCode.setData, encodeString("/kept"), encodeString("other"), encodeInt(-1)],
      [
        OpCode.setACL,
        encodeString("/kept"),
        encodeInt(1),
        encodeInt(1),
        encodeString("world"),
        encodeString("anyone"),
        encodeInt(-1),
      ],
      [OpCode.multi, encodeMultiHeader(OpCode.delete, 0), deleteRequest, encodeMultiHeader(-1, 1)],
      [OpCode.reconfig, encodeInt(-1), encodeString("1"), encodeInt(-1), encodeInt(-1), encodeInt(-1)],
      [999],
    ];
    const readZnode = (xid: number) =>
      client.request(xid, OpCode.getData, encodeString("/kept"), Buffer.from([0]));
    const original = await readZnode(1);
    for (const [type, ...body] of writeRequests) {
      const { err, body: replyBody } = await client.request(2, type, ...body);
      expect([type, err, replyBody.length]).to.deep.equal([type, ErrorCode.NOTREADONLY, 0]);
    }
    expect((await client.request(3, OpCode.sync, encodeString("/"))).err).to.equal(0);
    expect((await readZnode(4)).body).to.deep.equal(original.body);
    expect((await client.request(5, OpCode.exists, encodeString("/new"), Buffer.from([0]))).err).to.equal(
      ErrorCode.NONODE,
    );
    expect((await client.request(6, OpCode.closeSession)).err).to.equal(0);
  });

  it("resumes a session that was created on the client port", async () => {
    await startAdminServer();
    const original = await RawClient.open(server.port);
    await original.connect();
    original.close();
    const { client } = await openConnection();
    expect(await client.connect(30_000, original.sessionId, original.password)).to.equal(true);
    expect(client.sessionId).to.equal(original.sessionId);
  });

  it("counts WebSocket clients toward maxClientCnxns", async () => {
    await startAdminServer("maxClientCnxns=2");
    const first = await openConnection();
    await first.client.connect();
    const tcpClient = await RawClient.open(server.port);
    await tcpClient.connect();
    const thirdConnection = await openConnection();
    expect(await thirdConnection.client.nextFrame()).to.equal(null);
    tcpClient.close();
  });

  it("disconnects a client that sends a text message or exceeds jute.maxbuffer", async () => {
    await startAdminServer("jute.maxbuffer=1000");
    const textSender = await openConnection();
    textSender.ws.send("hello");
    expect(await waitForCloseCode(textSender.ws)).to.equal(1003);
    const oversizedSender = await openConnection();
    await oversizedSender.client.connect();
    oversizedSender.ws.send(Buffer.alloc(1001));
    await waitForCloseCode(oversizedSender.ws);
    expect(server.warnings.join("\n")).to.contain("frame length 1001 is negative or exceeds jute.maxbuffer");
  });

  it("expires the session of an unresponsive client", async () => {
    await startAdminServer("tickTime=50");
    const { client, ws } = await openConnection();
    await client.connect(100);
    await waitForCloseCode(ws);
    const { client: reconnectedClient } = await openConnection();
    await reconnectedClient.connect(100, client.sessionId, client.password);
    expect(reconnectedClient.sessionId).to.equal(0n);
  });

  it("applies backpressure to a client that stops reading", async () => {
    await startAdminServer();
    const { client, ws } = await openConnection();
    await client.connect();
    const sizeBytes = 500_000;
    await client.request(1, OpCode.create, encodeCreateBody("/big", Buffer.alloc(sizeBytes)));
    ws.pause();
    const requestCount = 200;
    for (let xid = 2; xid < 2 + requestCount; xid++)
      client.send(xid, OpCode.getData, encodeString("/big"), Buffer.from([0]));
    const statsPattern = new RegExp(`recved=(\\d+),sent=\\d+,sid=0x${client.sessionId.toString(16)}`);
    const receivedCount = Number(statsPattern.exec(await runConsCommand(server.port))?.[1]);
    expect(receivedCount).to.be.within(2, 60);
    ws.resume();
    for (let xid = 2; xid < 2 + requestCount; xid++) {
      const reply = await client.next();
      expect(reply?.xid).to.equal(xid);
      expect(reply?.body.length).to.be.greaterThan(sizeBytes);
    }
  });

  it("rejects origins that are neither loopback nor listed in admin.hostNames", async () => {
    await startAdminServer("admin.hostNames=tools.example");
    const url = `ws://127.0.0.1:${server.adminPort}/zk`;
    for (const origin of [
      "http://localhost:3000",
      "http://127.0.0.1",
      "https://[::1]:1",
      "https://tools.example",
    ])
      (await openWebSocket(url, { origin })).terminate();
    for (const origin of [
      "http://evil.example",
      "null",
      "http://127.0.0.1.evil.example",
      "file://",
      "http://10.0.0.1",
    ]) {
      const errorMessage = await openWebSocket(url, { origin }).then(
        () => "none",
        (error: Error) => error.message,
      );
      expect(errorMessage, origin).to.match(
        /^403 WebSocket connections from origin .* are not allowed; add its host to admin\.hostNames/,
      );
    }
  });

  it("closes the socket after rejecting an origin, even if the peer keeps it half-open", async () => {
    await startAdminServer();
    const socket = connect({ port: server.adminPort, host: "127.0.0.1", allowHalfOpen: true });
    const headers = [
      "Host: localhost",
      "Origin: http://evil.example",
      "Connection: Upgrade",
      "Upgrade: websocket",
    ];
    socket.write(["GET /zk HTTP/1.1", ...headers, "", ""].join("\r\n"));
    socket.resume();
    await once(socket, "end");
    // Verify that the server has fully closed the socket. The first write to a closed connection may succeed,
    // so keep writing until a write fails.
    let writeError: Error | null = null;
    socket.on("error", (error) => (writeError = error));
    while (writeError === null) await new Promise((resolve) => socket.write("x", resolve));
    expect(String(writeError)).to.match(/ECONNRESET|EPIPE/);
  });

  it("treats an upgrade request for another protocol as an ordinary HTTP request", async () => {
    await startAdminServer();
    const headers = {
      connection: "Upgrade, HTTP2-Settings",
      upgrade: "h2c",
      "http2-settings": "AAMAAABkAAQ",
    };
    const response = await server.request("/commands/ruok", { headers });
    expect([response.status, response.body]).to.deep.equal([
      200,
      (await server.request("/commands/ruok")).body,
    ]);
    const postResponse = await server.request("/commands/shed", {
      headers: { ...headers, authorization: "ip" },
      method: "POST",
      body: '{"percentage": 0}',
    });
    expect(postResponse.status, postResponse.body).to.equal(200);
  });

  it("treats a WebSocket handshake that has a body as an ordinary HTTP request", async () => {
    await startAdminServer();
    const headers = {
      connection: "Upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
      "content-length": "2",
    };
    const { status } = await server.request("/zk", { headers, body: "ab" });
    expect(status).to.equal((await server.request("/zk")).status);
  });

  it("authenticates a client by its TLS certificate", async () => {
    const [serverCert, bobCert] = ["server", "bob"].map((name) => createCertificate({ name }));
    const storeSettings = ["keyStore.location=<DIR>/own.pem", "trustStore.location=<DIR>/trusted.pem"];
    const tlsSettings = ["admin.forceHttps=true", "admin.needClientAuth=true"];
    server = await AdminTestServer.start(
      [
        consoleSetting,
        ...tlsSettings,
        ...storeSettings.map((store) => `ssl.quorum.${store}`),
        "authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider",
      ],
      { "own.pem": serverCert.pem, "trusted.pem": bobCert.certPem },
    );
    const tlsCredentials = { ca: serverCert.certPem, key: bobCert.keyPem, cert: bobCert.certPem };
    const { client } = await openConnection({ ...tlsCredentials, rejectUnauthorized: false }, "wss");
    await client.connect();
    const { body } = await client.request(1, OpCode.whoAmI);
    expect(body.toString("latin1")).to.match(/x509.*CN=bob/s);
    const largeRequest = encodeCreateBody("/large", Buffer.alloc(700_000));
    expect((await client.request(2, OpCode.create, largeRequest)).err).to.equal(0);
    expect(
      (await client.request(3, OpCode.getData, encodeString("/large"), Buffer.from([0]))).body.length,
    ).to.be.above(700_000);
  });

  it("returns 404 unless zabra.console is set", async () => {
    server = await AdminTestServer.start();
    const errorMessage = await openWebSocket(`ws://127.0.0.1:${server.adminPort}/zk`).then(
      () => "none",
      (error: Error) => error.message,
    );
    expect(errorMessage).to.match(/^404 /);
  });

  it("closes client connections when the server stops", async () => {
    await startAdminServer();
    const { client, ws } = await openConnection();
    await client.connect();
    const [code] = await Promise.all([waitForCloseCode(ws), server.server.stop()]);
    expect(code).to.equal(1000);
  });

  it("keeps a session across a server restart", async () => {
    const dataDir = await mkdtemp(join(tmpdir(), "zabra-web-"));
    const config = { "zabra.console": true, "admin.serverPort": 0 };
    const first = await startServer({ dataDir, config });
    const original = await openRawWebSocketClient(first.adminPort);
    await original.client.connect();
    await original.client.request(1, OpCode.create, encodeCreateBody("/mine", Buffer.alloc(0), 1));
    await Promise.all([waitForCloseCode(original.ws), first.stop()]);
    const second = await startServer({ dataDir, config });
    const { client } = await openRawWebSocketClient(second.adminPort);
    expect(await client.connect(30_000, original.client.sessionId, original.client.password)).to.equal(true);
    expect(client.sessionId).to.equal(original.client.sessionId);
    expect((await client.request(1, OpCode.getData, encodeString("/mine"), Buffer.from([0]))).err).to.equal(
      0,
    );
    client.close();
    await second.stop();
    await rm(dataDir, { recursive: true, force: true });
    await startAdminServer();
  });

  it("closes the connection on a request with a truncated header", async () => {
    await startAdminServer();
    const { client, ws } = await openConnection();
    await client.connect();
    ws.send(encodeInt(1));
    await waitForCloseCode(ws);
    expect(await client.nextFrame()).to.equal(null);
  });
});
