// Runner-independent tests that each project runs against the installed package.
const { strict: assert } = require("node:assert");
const { once } = require("node:events");
const { mkdtempSync, readFileSync, rmSync } = require("node:fs");
const { get } = require("node:http");
const { connect } = require("node:net");
const { tmpdir } = require("node:os");
const { join } = require("node:path");
const { text } = require("node:stream/consumers");
const tls = require("node:tls");
const zookeeper = require("node-zookeeper-client");
const zabra = require("zabra");

const { startTestServer } = zabra;

/** The minimum session timeout for a tickTime of 100. */
const sessionTimeoutMs = 200;

const fromCallback = (run) =>
  new Promise((resolve, reject) => run((error, value) => (error ? reject(error) : resolve(value))));

/** Runs a callback with a connected client. */
async function withClient(server, run) {
  const client = zookeeper.createClient(server.connectString, { sessionTimeout: 4000, spinDelay: 10 });
  const connected = once(client, "connected");
  client.connect();
  await connected;
  await run(client);
  const closed = once(client, "disconnected");
  client.close();
  await closed;
}

const writeZnode = (server) =>
  withClient(server, (client) => fromCallback((done) => client.create("/kept", Buffer.from("text"), done)));

async function verifyZnode(server) {
  await withClient(server, async (client) => {
    const data = await fromCallback((done) => client.getData("/kept", null, done));
    assert.equal(data.toString(), "text");
  });
}

async function testInMemory(startServer) {
  const servers = await Promise.all([startServer(), startServer()]);
  for (const server of servers) {
    await writeZnode(server);
    await verifyZnode(server);
    await server.stop();
  }
}

async function testPersistence(startServer) {
  const dataDir = mkdtempSync(join(tmpdir(), "zabra-package-"));
  try {
    const first = await startServer({ dataDir });
    await writeZnode(first);
    await first.stop();
    const second = await startServer({ dataDir });
    await verifyZnode(second);
    await second.stop();
    await assert.rejects(
      startServer({ dataDir, config: { secureClientPort: 0 } }),
      /ssl\.keyStore\.location/,
    );
  } finally {
    rmSync(dataDir, { recursive: true });
  }
}

async function testTls(startServer) {
  const pem = join(__dirname, "server.pem");
  const config = { secureClientPort: 0, "ssl.keyStore.location": pem, "ssl.clientAuth": "none" };
  const server = await startServer({ config });
  const socket = tls.connect({ port: server.securePort, host: "127.0.0.1", ca: readFileSync(pem) });
  socket.write("ruok");
  const [response] = await once(socket, "data");
  assert.equal(response.toString(), "imok");
  socket.destroy();
  await server.stop();
}

/** One client writes. Another stays idle, and the server expires its session in real time. */
async function exerciseWithFakeTimers(server) {
  await writeZnode(server);
  const socket = connect(server.port, "127.0.0.1");
  const request = Buffer.alloc(49);
  request.writeInt32BE(45, 0);
  request.writeInt32BE(sessionTimeoutMs, 16);
  request.writeInt32BE(16, 28);
  socket.write(request);
  const [response] = await once(socket, "data");
  assert.equal(response.readInt32BE(8), sessionTimeoutMs);
  await once(socket, "close");
}

/** Injects a fault: a create is applied, but its reply is lost. */
async function testFaultInjection() {
  const server = await startTestServer();
  try {
    const fault = await server.fault({ do: "lose-reply", on: { op: "create" } });
    await withClient(server, async (client) => {
      const reconnected = once(client, "disconnected").then(() => once(client, "connected"));
      const created = fromCallback((done) => client.create("/kept", Buffer.from("text"), done));
      await assert.rejects(created, /CONNECTION_LOSS/);
      await reconnected;
    });
    assert.equal(fault.hits.length, 1);
    assert.deepEqual(await server.tree(), { "/kept": "text" });
    const [response] = await once(get(`${server.control}/tree`), "response");
    assert.equal(await text(response), '{"/kept":"text"}\n');
  } finally {
    await server[Symbol.asyncDispose]();
  }
}

/** Uses the package's own client, which throws the package's error classes. */
async function testBundledClient(startServer) {
  const server = await startServer();
  const zk = await zabra.connect(server.connectString);
  try {
    await zk.create("/kept", "text");
    assert.equal(new TextDecoder().decode((await zk.get("/kept")).data), "text");
    await assert.rejects(zk.get("/none"), zabra.NoNodeError);
    const lock = await zabra.lock(zk, "/lock");
    assert.equal(lock.lost.aborted, false);
    await lock.release();
  } finally {
    await zk.close();
    await server.stop();
  }
}

/**
 * `timers` installs and removes the runner's fake timers and clocks. It must not fake process.nextTick, which
 * clients need.
 */
exports.createTestCases = (startServer, timers) => ({
  "serves from memory": () => testInMemory(startServer),
  "persists data across a restart": () => testPersistence(startServer),
  "accepts TLS connections": () => testTls(startServer),
  "includes a client": () => testBundledClient(startServer),
  "supports fault injection": testFaultInjection,
  "starts and serves while timers are faked": async () => {
    timers.useFakeTimers();
    const server = await startServer({ config: { tickTime: 100 } });
    await exerciseWithFakeTimers(server);
    await server.stop();
    timers.useRealTimers();
  },
  "keeps serving when timers are faked after startup": async () => {
    const server = await startServer({ config: { tickTime: 100 } });
    timers.useFakeTimers();
    await exerciseWithFakeTimers(server);
    timers.useRealTimers();
    await server.stop();
  },
});
