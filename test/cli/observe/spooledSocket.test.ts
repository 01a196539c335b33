import { expect } from "chai";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { SpooledSocket, type SpoolHost } from "../../../src/cli/observe/spooledSocket.ts";

describe("the disk spool for the leader's socket", () => {
  let folder: string;
  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), "zabra-spool-"))));
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  async function open(path: string, host: Partial<SpoolHost> = {}): Promise<[Socket, Socket, SpooledSocket]> {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const own = connect((server.address() as AddressInfo).port, "127.0.0.1");
    const [leader] = (await once(server, "connection")) as [Socket];
    server.close();
    leader.on("error", () => undefined);
    const quiet = { received: () => undefined, isBusy: () => false, failed: () => undefined };
    return [leader, own, new SpooledSocket(own, path, { ...quiet, ...host })];
  }

  it("buffers all data while there is no reader, and delivers it after the leader disconnects", async () => {
    const [leader, own, spool] = await open(join(folder, "received"));
    const bytes = randomBytes(24 * 1024 * 1024);
    leader.end(bytes);
    await once(own, "close");
    expect([spool.waitingBytes, readdirSync(folder)]).to.deep.equal([bytes.length, []]);
    expect((await buffer(spool)).equals(bytes)).to.equal(true);
  });

  it("preserves the order when the reader pauses intermittently", async () => {
    const [leader, , spool] = await open(join(folder, "received"));
    const bytes = randomBytes(8 * 1024 * 1024);
    const chunks: Buffer[] = [];
    spool.on("data", (chunk: Buffer) => {
      if (chunks.push(chunk) % 5 > 0) return;
      spool.pause();
      setImmediate(() => spool.resume());
    });
    leader.end(bytes);
    await once(spool, "end");
    spool.destroy();
    expect(Buffer.concat(chunks).equals(bytes)).to.equal(true);
  });

  it("closes the connection if its file cannot be written", async () => {
    const errors: unknown[] = [];
    const [leader] = await open(join(folder, "missing", "received"), {
      failed: (error) => errors.push(error),
    });
    leader.resume().write("SNAP");
    await once(leader, "close").catch(() => undefined);
    expect(errors).to.have.length(1);
  });
});
