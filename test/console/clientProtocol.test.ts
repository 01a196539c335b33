import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { ErrorCode } from "../../protocol/errors.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { startServer } from "../../src/index.ts";
import { makeCertificate } from "../support/certificates.ts";
import { createBody, int, RawClient, text } from "../support/rawClient.ts";
import { AdminTestServer } from "../unit/server/admin/adminServer.ts";
import { closeCode, openRawWeb, openWeb } from "./webClient.ts";

const webOn = "zabra.console=true";

/** Sends `cons` to the client port and returns the output. */
async function cons(port: number): Promise<string> {
  const client = await RawClient.open(port);
  let answer = "";
  client.socket.on("data", (chunk: Buffer) => (answer += chunk.toString()));
  client.socket.write("cons");
  await once(client.socket, "close");
  return answer;
}

describe("ZooKeeper over WebSocket", () => {
  let server: AdminTestServer;
  const clients: RawClient[] = [];

  const start = async (...keys: string[]): Promise<void> => {
    server = await AdminTestServer.start([webOn, "4lw.commands.whitelist=*", ...keys]);
  };
  const open = async (...options: Parameters<typeof openRawWeb> extends [number, ...infer R] ? R : never) => {
    const opened = await openRawWeb(server.adminPort, ...options);
    clients.push(opened.client);
    return opened;
  };
  afterEach(async () => {
    for (const client of clients.splice(0)) client.close();
    await server.stop();
  });

  it("carries one frame per message and shows the client address in cons", async () => {
    await start();
    const { client } = await open();
    expect(await client.connect()).to.equal(true);
    expect((await client.ask(1, OpCode.create, createBody("/web", Buffer.from("here")))).err).to.equal(0);
    const other = await RawClient.open(server.port);
    await other.connect();
    const read = await other.ask(1, OpCode.getData, text("/web"), Buffer.from([0]));
    expect(read.body.subarray(4, 8).toString()).to.equal("here");
    other.close();
    const session = client.sessionId.toString(16);
    expect(await cons(server.port)).to.match(
      new RegExp(`^ /127\\.0\\.0\\.1:\\d+\\[1\\].*sid=0x${session},`, "m"),
    );
  });

  it("rejects all writes with zabra.console=read, without affecting the client port", async () => {
    server = await AdminTestServer.start(["zabra.console=read", "reconfigEnabled=true"]);
    const plain = await RawClient.open(server.port);
    clients.push(plain);
    await plain.connect();
    expect((await plain.ask(1, OpCode.create, createBody("/kept", Buffer.from("as is")))).err).to.equal(0);
    const { client } = await open();
    expect(await client.connect()).to.equal(true);
    const create = createBody("/new", Buffer.alloc(0));
    const remove = Buffer.concat([text("/kept"), int(-1)]);
    const head = (type: number, done: number): Buffer =>
      Buffer.concat([int(type), Buffer.from([done]), int(-1)]);
    const writes: [type: number, ...body: Buffer[]][] = [
      [OpCode.create, create],
      [OpCode.create2, create],
      [OpCode.createContainer, create],
      [OpCode.createTTL, create, int(0), int(1000)],
      [OpCode.delete, remove],
      [OpCode.deleteContainer, text("/kept")],
      [OpCode.setData, text("/kept"), text("other"), int(-1)],
      [OpCode.setACL, text("/kept"), int(1), int(1), text("world"), text("anyone"), int(-1)],
      [OpCode.multi, head(OpCode.delete, 0), remove, head(-1, 1)],
      [OpCode.reconfig, int(-1), text("1"), int(-1), int(-1), int(-1)],
      [999],
    ];
    const read = (xid: number) => client.ask(xid, OpCode.getData, text("/kept"), Buffer.from([0]));
    const before = await read(1);
    for (const [type, ...body] of writes) {
      const { err, body: rest } = await client.ask(2, type, ...body);
      expect([type, err, rest.length]).to.deep.equal([type, ErrorCode.NOTREADONLY, 0]);
    }
    expect((await client.ask(3, OpCode.sync, text("/"))).err).to.equal(0);
    expect((await read(4)).body).to.deep.equal(before.body);
    expect((await client.ask(5, OpCode.exists, text("/new"), Buffer.from([0]))).err).to.equal(
      ErrorCode.NONODE,
    );
    expect((await client.ask(6, OpCode.closeSession)).err).to.equal(0);
  });

  it("resumes a session that was created on the client port", async () => {
    await start();
    const before = await RawClient.open(server.port);
    await before.connect();
    before.close();
    const { client } = await open();
    expect(await client.connect(30_000, before.sessionId, before.password)).to.equal(true);
    expect(client.sessionId).to.equal(before.sessionId);
  });

  it("counts WebSocket clients toward maxClientCnxns", async () => {
    await start("maxClientCnxns=2");
    const first = await open();
    await first.client.connect();
    const plain = await RawClient.open(server.port);
    await plain.connect();
    const third = await open();
    expect(await third.client.nextFrame()).to.equal(null);
    plain.close();
  });

  it("disconnects a client that sends text or exceeds jute.maxbuffer, and logs the reason", async () => {
    await start("jute.maxbuffer=1000");
    const texting = await open();
    texting.web.send("hello");
    expect(await closeCode(texting.web)).to.equal(1003);
    const large = await open();
    await large.client.connect();
    large.web.send(Buffer.alloc(1001));
    await closeCode(large.web);
    expect(server.lines.join("\n")).to.contain("a frame length of 1001 is not in 0..jute.maxbuffer");
  });

  it("expires the session of an unresponsive client", async () => {
    await start("tickTime=50");
    const { client, web } = await open();
    await client.connect(100);
    await closeCode(web);
    const { client: back } = await open();
    await back.connect(100, client.sessionId, client.password);
    expect(back.sessionId).to.equal(0n);
  });

  it("applies backpressure to a client that stops reading, without losing replies", async () => {
    await start();
    const { client, web } = await open();
    await client.connect();
    const size = 500_000;
    await client.ask(1, OpCode.create, createBody("/big", Buffer.alloc(size)));
    web.pause();
    const asked = 200;
    for (let xid = 2; xid < 2 + asked; xid++)
      client.send(xid, OpCode.getData, text("/big"), Buffer.from([0]));
    const shown = new RegExp(`recved=(\\d+),sent=\\d+,sid=0x${client.sessionId.toString(16)}`);
    const received = Number(shown.exec(await cons(server.port))?.[1]);
    expect(received).to.be.within(2, 60);
    web.resume();
    for (let xid = 2; xid < 2 + asked; xid++) {
      const reply = await client.next();
      expect(reply?.xid).to.equal(xid);
      expect(reply?.body.length).to.be.greaterThan(size);
    }
  });

  it("accepts only loopback origins, listed hosts and requests without an Origin header", async () => {
    await start("admin.hostNames=tools.example");
    const url = `ws://127.0.0.1:${server.adminPort}/zk`;
    for (const origin of [
      "http://localhost:3000",
      "http://127.0.0.1",
      "https://[::1]:1",
      "https://tools.example",
    ])
      (await openWeb(url, { origin })).terminate();
    for (const origin of [
      "http://evil.example",
      "null",
      "http://127.0.0.1.evil.example",
      "file://",
      "http://10.0.0.1",
    ]) {
      const refusal = await openWeb(url, { origin }).then(
        () => "none",
        (error: Error) => error.message,
      );
      expect(refusal, origin).to.match(
        /^403 pages of .* may not open WebSockets here; name their host in admin\.hostNames/,
      );
    }
  });

  it("closes the connection of a rejected origin even if the peer leaves it half-open", async () => {
    await start();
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
    // Writing to a closed connection only fails on a later write, so keep writing.
    let failure: Error | null = null;
    socket.on("error", (error) => (failure = error));
    while (failure === null) await new Promise((resolve) => socket.write("x", resolve));
    expect(String(failure)).to.match(/ECONNRESET|EPIPE/);
  });

  it("ignores upgrade requests for other protocols", async () => {
    await start();
    const headers = {
      connection: "Upgrade, HTTP2-Settings",
      upgrade: "h2c",
      "http2-settings": "AAMAAABkAAQ",
    };
    const answer = await server.ask("/commands/ruok", { headers });
    expect([answer.status, answer.body]).to.deep.equal([200, (await server.ask("/commands/ruok")).body]);
    const posted = await server.ask("/commands/shed", {
      headers: { ...headers, authorization: "ip" },
      method: "POST",
      body: '{"percentage": 0}',
    });
    expect(posted.status, posted.body).to.equal(200);
  });

  it("answers a WebSocket handshake that has a body as an ordinary request", async () => {
    await start();
    const headers = {
      connection: "Upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
      "content-length": "2",
    };
    const { status } = await server.ask("/zk", { headers, body: "ab" });
    expect(status).to.equal((await server.ask("/zk")).status);
  });

  it("authenticates a client by its certificate", async () => {
    const [own, bob] = ["server", "bob"].map((name) => makeCertificate({ name }));
    const stores = ["keyStore.location=<DIR>/own.pem", "trustStore.location=<DIR>/trusted.pem"];
    const tls = ["admin.forceHttps=true", "admin.needClientAuth=true"];
    server = await AdminTestServer.start(
      [
        webOn,
        ...tls,
        ...stores.map((store) => `ssl.quorum.${store}`),
        "authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider",
      ],
      { "own.pem": own.pem, "trusted.pem": bob.certPem },
    );
    const certificate = { ca: own.certPem, key: bob.keyPem, cert: bob.certPem };
    const { client } = await open({ ...certificate, rejectUnauthorized: false }, "wss");
    await client.connect();
    const { body } = await client.ask(1, OpCode.whoAmI);
    expect(body.toString("latin1")).to.match(/x509.*CN=bob/s);
    const large = createBody("/large", Buffer.alloc(700_000));
    expect((await client.ask(2, OpCode.create, large)).err).to.equal(0);
    expect((await client.ask(3, OpCode.getData, text("/large"), Buffer.from([0]))).body.length).to.be.above(
      700_000,
    );
  });

  it("returns 404 unless zabra.console is set", async () => {
    server = await AdminTestServer.start();
    const refusal = await openWeb(`ws://127.0.0.1:${server.adminPort}/zk`).then(
      () => "none",
      (error: Error) => error.message,
    );
    expect(refusal).to.match(/^404 /);
  });

  it("closes client connections when the server stops", async () => {
    await start();
    const { client, web } = await open();
    await client.connect();
    const [code] = await Promise.all([closeCode(web), server.server.stop()]);
    expect(code).to.equal(1000);
  });

  it("keeps a session across a server restart", async () => {
    const dataDir = await mkdtemp(join(tmpdir(), "zabra-web-"));
    const config = { "zabra.console": true, "admin.serverPort": 0 };
    const first = await startServer({ dataDir, config });
    const before = await openRawWeb(first.adminPort);
    await before.client.connect();
    await before.client.ask(1, OpCode.create, createBody("/mine", Buffer.alloc(0), 1));
    await Promise.all([closeCode(before.web), first.stop()]);
    const second = await startServer({ dataDir, config });
    const { client } = await openRawWeb(second.adminPort);
    expect(await client.connect(30_000, before.client.sessionId, before.client.password)).to.equal(true);
    expect(client.sessionId).to.equal(before.client.sessionId);
    expect((await client.ask(1, OpCode.getData, text("/mine"), Buffer.from([0]))).err).to.equal(0);
    client.close();
    await second.stop();
    await rm(dataDir, { recursive: true, force: true });
    await start();
  });

  it("rejects a request with a truncated header, as the client port does", async () => {
    await start();
    const { client, web } = await open();
    await client.connect();
    web.send(int(1));
    await closeCode(web);
    expect(await client.nextFrame()).to.equal(null);
  });
});
