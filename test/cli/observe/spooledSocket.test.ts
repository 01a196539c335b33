import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { expect } from "chai";
import { SpooledSocket, type SpoolListener } from "../../../src/cli/observe/snapshotLimitsAndSpooling.ts";

describe("SpooledSocket", () => {
  let tempDir: string;
  beforeEach(() => (tempDir = mkdtempSync(join(tmpdir(), "zabra-spool-"))));
  afterEach(() => rmSync(tempDir, { recursive: true, force: true }));

  async function openSpooledConnection(
    path: string,
    overrides: Partial<SpoolListener> = {},
  ): Promise<[Socket, Socket, SpooledSocket]> {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const observerSocket = connect((server.address() as AddressInfo).port, "127.0.0.1");
    const [leaderSocket] = (await once(server, "connection")) as [Socket];
    server.close();
    leaderSocket.on("error", () => undefined);
    const noopListener = { onData: () => undefined, isBusy: () => false, onError: () => undefined };
    return [
      leaderSocket,
      observerSocket,
      new SpooledSocket(observerSocket, path, { ...noopListener, ...overrides }),
    ];
  }

  it("delivers all spooled data even if the leader disconnects before the data is consumed", async () => {
    const [leaderSocket, observerSocket, spool] = await openSpooledConnection(join(tempDir, "received"));
    const bytes = randomBytes(24 * 1024 * 1024);
    leaderSocket.end(bytes);
    await once(observerSocket, "close");
    expect([spool.pendingBytes, readdirSync(tempDir)]).to.deep.equal([bytes.length, []]);
    expect((await buffer(spool)).equals(bytes)).to.equal(true);
  });

  it("preserves byte order when the consumer pauses intermittently", async () => {
    const [leaderSocket, , spool] = await openSpooledConnection(join(tempDir, "received"));
    const bytes = randomBytes(8 * 1024 * 1024);
    const chunks: Buffer[] = [];
    spool.on("data", (chunk: Buffer) => {
      if (chunks.push(chunk) % 5 > 0) return;
      spool.pause();
      setImmediate(() => spool.resume());
    });
    leaderSocket.end(bytes);
    await once(spool, "end");
    spool.destroy();
    expect(Buffer.concat(chunks).equals(bytes)).to.equal(true);
  });

  it("closes the connection if the spool file cannot be written", async () => {
    const errors: unknown[] = [];
    const [leaderSocket] = await openSpooledConnection(join(tempDir, "missing", "received"), {
      onError: (error) => errors.push(error),
    });
    leaderSocket.resume().write("SNAP");
    await once(leaderSocket, "close").catch(() => undefined);
    expect(errors).to.have.length(1);
  });
});
