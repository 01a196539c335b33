import { mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { startServer, type Log, type StartedServer, type StartOptions } from "../../src/index.ts";
import { BuiltinStubs } from "../harness/builtinStubs.ts";
import { hasFeature } from "../harness/platform.ts";
import { encodeCreateBody, encodeString, RawClient } from "../harness/rawClient.ts";
import { stubSyncs } from "../harness/syncStub.ts";

const createOpCode = 1;
const existsOpCode = 3;
const data = Buffer.alloc(400, "x");

const encodeCreate = (path: string): Buffer => encodeCreateBody(path, data);

const encodeExists = (path: string): Buffer => Buffer.concat([encodeString(path), Buffer.of(0)]);

/** Returns a logger that appends fatal messages to `messages` and discards all others. */
function createFatalLogger(messages: string[]): Log {
  const noop = (): void => undefined;
  const fatal = (fields: unknown, message?: unknown): void => void messages.push(String(message ?? fields));
  return { trace: noop, debug: noop, info: noop, warn: noop, error: noop, fatal };
}

describe("an embedded server with a failing disk", () => {
  let tempDir: string;
  let dataDir: string;
  let logDir: string;
  let movedLogDir: string;
  let servers: StartedServer[];

  beforeEach(async () => {
    tempDir = await mkdtemp(join(tmpdir(), "zabra-failing-"));
    dataDir = join(tempDir, "data");
    logDir = join(tempDir, "logs", "version-2");
    movedLogDir = join(tempDir, "aside");
    servers = [];
  });

  afterEach(async () => {
    await Promise.all(servers.map((server) => server.stop()));
    await rm(tempDir, { recursive: true, force: true });
  });

  async function start(options: StartOptions): Promise<StartedServer> {
    const server = await startServer(options);
    servers.push(server);
    return server;
  }

  /**
   * Starts a server that rotates its transaction log after every kilobyte, so that it soon has to create a
   * new log file.
   */
  const startServerWithSmallLogs = (fatalMessages: string[] = []): Promise<StartedServer> =>
    start({
      dataDir,
      config: { dataLogDir: join(tempDir, "logs"), txnLogSizeLimitInKb: 1, preAllocSize: 1 },
      log: createFatalLogger(fatalMessages),
    });

  async function openSession(server: StartedServer): Promise<RawClient> {
    const client = await RawClient.open(server.port);
    expect(await client.connect(60_000)).to.equal(true);
    return client;
  }

  /**
   * Creates /n<first>, /n<first + 1>, … until the server closes the connection. Returns the number of
   * acknowledged creates.
   */
  async function createUntilClosed(client: RawClient, firstIndex: number): Promise<number> {
    for (let createdCount = 0; ; createdCount++) {
      if (createdCount === 1_000) throw new Error("the server did not fail after 1,000 writes");
      client.send(firstIndex + createdCount, createOpCode, encodeCreate(`/n${firstIndex + createdCount}`));
      const reply = await client.next();
      if (reply === null) return createdCount;
      expect({ xid: reply.xid, err: reply.err }).to.deep.equal({ xid: firstIndex + createdCount, err: 0 });
    }
  }

  /**
   * Replaces the log directory with a regular file, so that not even root can create files under that path.
   */
  async function injectDiskFailure(): Promise<void> {
    await rename(logDir, movedLogDir);
    await writeFile(logDir, "in the way");
  }

  async function clearDiskFailure(): Promise<void> {
    await rm(logDir);
    await rename(movedLogDir, logDir);
  }

  it("exits with code 20 if the transaction log cannot be written", async () => {
    const fatalMessages: string[] = [];
    const server = await startServerWithSmallLogs(fatalMessages);
    const otherServer = await start({ dataDir: join(tempDir, "neighbour") });
    const [client, watcher, otherClient] = [
      await openSession(server),
      await openSession(server),
      await openSession(otherServer),
    ];
    for (let i = 1; i <= 10; i++)
      expect((await client.request(i, createOpCode, encodeCreate(`/n${i}`))).err).to.equal(0);
    await injectDiskFailure();
    const extraAckCount = await createUntilClosed(client, 11);

    expect(await server.closed).to.deep.equal({ exitCode: 20 });
    expect(await watcher.nextFrame(), "other clients are disconnected too").to.equal(null);
    await server.stop();
    expect(await server.closed, "a later stop() does not change the exit code").to.deep.equal({
      exitCode: 20,
    });
    expect(fatalMessages).to.have.lengthOf(1);
    expect(fatalMessages[0]).to.include(join(tempDir, "logs"));
    // Windows does not report ENOTDIR.
    if (hasFeature("posix")) expect(fatalMessages[0]).to.include("ENOTDIR").and.include("permissions");
    const connectError: unknown = await RawClient.open(server.port).catch((error: unknown) => error);
    expect(connectError).to.have.property("code", "ECONNREFUSED");
    expect(
      (await otherClient.request(1, createOpCode, encodeCreate("/alive"))).err,
      "the other server is unaffected",
    ).to.equal(0);
    otherClient.close();

    await clearDiskFailure();
    const restartedServer = await startServerWithSmallLogs();
    const reader = await openSession(restartedServer);
    for (let i = 1; i <= 10 + extraAckCount; i++)
      expect((await reader.request(i, existsOpCode, encodeExists(`/n${i}`))).err, `/n${i}`).to.equal(0);
    reader.close();
  });

  it("does not acknowledge in-flight writes that failed to reach the disk", async () => {
    const server = await startServerWithSmallLogs();
    const client = await openSession(server);
    expect((await client.request(1, createOpCode, encodeCreate("/n1"))).err).to.equal(0);
    await injectDiskFailure();
    const sentCount = 300;
    for (let i = 2; i <= sentCount; i++) client.send(i, createOpCode, encodeCreate(`/n${i}`));
    let ackCount = 1;
    for (let reply = await client.next(); reply !== null; reply = await client.next()) {
      expect(reply.xid).to.equal(++ackCount);
      // A failed write gets no reply, not even an error, because it may still have reached the log.
      expect(reply.err).to.equal(0);
      // All writes may have been flushed before the failure took effect, so send one more to trigger it.
      if (ackCount === sentCount) client.send(sentCount + 1, createOpCode, encodeCreate("/last"));
    }
    expect(await server.closed).to.deep.equal({ exitCode: 20 });
    await clearDiskFailure();
    const restartedServer = await startServerWithSmallLogs();
    const reader = await openSession(restartedServer);
    for (let i = 1; i <= Math.min(ackCount, sentCount); i++)
      expect((await reader.request(i, existsOpCode, encodeExists(`/n${i}`))).err, `/n${i}`).to.equal(0);
    reader.close();
  });

  it("exits with code 10 if a snapshot cannot be written", async () => {
    const fatalMessages: string[] = [];
    const server = await start({
      dataDir,
      config: { dataLogDir: join(tempDir, "logs"), snapCount: 2 },
      log: createFatalLogger(fatalMessages),
    });
    const client = await openSession(server);
    await rm(join(dataDir, "version-2"), { recursive: true });
    await writeFile(join(dataDir, "version-2"), "");
    await createUntilClosed(client, 1);
    expect(await server.closed).to.deep.equal({ exitCode: 10 });
    expect(fatalMessages.join()).to.include(dataDir);
  });

  it("exits with code 20 if the disk fails during shutdown", async () => {
    const server = await start({ dataDir });
    const client = await openSession(server);
    const stubs = new BuiltinStubs();
    let failSyncs = (): void => undefined;
    const failure = new Promise<void>((resolve) => (failSyncs = resolve));
    const syncStartedPromise = new Promise<void>((resolve) => {
      stubSyncs(stubs, (_, fail) => {
        void failure.then(() => fail(new Error("EIO: i/o error")));
        resolve();
      });
    });
    try {
      client.send(1, createOpCode, encodeCreate("/lost"));
      await syncStartedPromise;
      const stopPromise = server.stop();
      failSyncs();
      await stopPromise;
    } finally {
      stubs.restore();
    }
    expect(await server.closed).to.deep.equal({ exitCode: 20 });
    expect(await client.next(), "nothing was acknowledged").to.equal(null);
  });
});
