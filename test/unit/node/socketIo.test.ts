import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, type Duplex } from "node:stream";
import { buffer } from "node:stream/consumers";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { expect } from "chai";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { isPoisonEnabled } from "../../../protocol/poison.ts";
import { enableDirectIo } from "../../../src/node/socketInput.ts";
import { writeOutput, writeParts } from "../../../src/node/socketOutput.ts";
import { skipUnless } from "../../harness/platform.ts";

const idleReceiver = { onInput: () => undefined, canBorrowInput: () => false };

function send(socket: Duplex, fd: number | null, bytes: Uint8Array, out = new JuteWriter()): void {
  out.writeBytes(bytes);
  writeOutput(socket, fd, out, writeParts, true);
}

describe("direct socket I/O", () => {
  let client: Socket;
  let accepted: Socket;
  let received: Uint8Array[];

  function enable(): number {
    const fd = enableDirectIo(accepted, {
      onInput: (bytes, start, end) => received.push(bytes.subarray(start, end)),
      canBorrowInput: () => false,
    });
    if (fd === null) throw new Error(`direct I/O is unavailable on Node ${process.version}`);
    return fd;
  }

  before(function () {
    // Sockets have no file descriptors on Windows.
    if (process.platform === "win32") this.skip();
  });

  beforeEach(async () => {
    received = [];
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    client = connect((server.address() as AddressInfo).port, "127.0.0.1");
    [accepted] = await once(server, "connection");
    server.close();
  });

  afterEach(() => {
    client.destroy();
    accepted.destroy();
  });

  it("delivers all input before the end event, across a pause, and never overwrites it", async () => {
    const data = randomBytes(1_000_000);
    accepted.on("data", () => expect.fail("the stream received data"));
    enable();
    accepted.pause();
    await new Promise((resolve) => client.write(data.subarray(0, 10), resolve));
    await new Promise(setImmediate);
    await new Promise(setImmediate);
    expect(received).to.deep.equal([]);
    client.end(data.subarray(10));
    accepted.resume();
    await once(accepted, "end");
    expect(Buffer.concat(received).equals(data)).to.equal(true);
  });

  it("keeps the order of the output when the kernel's buffer is full", async () => {
    const fd = enable();
    const chunks = Array.from({ length: 200 }, () => randomBytes(100_000));
    const out = new JuteWriter();
    for (const chunk of chunks) send(accepted, fd, chunk, out);
    expect(accepted.writableLength).to.be.above(0);
    accepted.end();
    expect((await buffer(client)).equals(Buffer.concat(chunks))).to.equal(true);
  });

  it("does not write to a file that reuses the descriptor of a destroyed socket", () => {
    const fd = enable();
    const dir = mkdtempSync(join(tmpdir(), "zabra-direct-io-"));
    const fileFds: number[] = [];
    try {
      accepted.on("error", () => undefined).destroy();
      // The kernel assigns the lowest free descriptor.
      while (!fileFds.includes(fd) && fileFds.length < 500) fileFds.push(openSync(join(dir, "log"), "a"));
      expect(fileFds).to.include(fd);
      send(accepted, fd, Buffer.from("reply"));
      expect(readFileSync(join(dir, "log"), "utf8")).to.equal("");
    } finally {
      for (const fileFd of fileFds) closeSync(fileFd);
      rmSync(dir, { recursive: true });
    }
  });

  it("reports a write to a reset connection as an error event", async () => {
    const fd = enable();
    accepted.pause();
    await once(client.resetAndDestroy(), "close");
    const failure = once(accepted, "error");
    send(accepted, fd, Buffer.from("reply"));
    expect((await failure)[0].code).to.be.oneOf(["EPIPE", "ECONNRESET"]);
  });

  it("is not enabled for a socket with unread input", () => {
    accepted.unshift(Buffer.from("a"));
    expect(enableDirectIo(accepted, idleReceiver)).to.equal(null);
  });

  it("is not enabled for a stream without a file descriptor", () => {
    expect(enableDirectIo(new PassThrough(), idleReceiver)).to.equal(null);
  });
});

describe("direct input of a TLS socket", () => {
  const pem = readFileSync(new URL("../../fixtures/tls/server.pem", import.meta.url));
  let client: Socket;
  let accepted: Socket;

  beforeEach(async function () {
    skipUnless(this, "posix");
    const server = createTlsServer({ key: pem, cert: pem }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    client = connectTls({ host: "127.0.0.1", port, rejectUnauthorized: false });
    [accepted] = await once(server, "secureConnection");
    server.close();
  });

  afterEach(() => {
    client?.destroy();
    accepted?.destroy();
  });

  /** Sends data, and returns what arrives each way at a receiver that pauses after every chunk. */
  async function transfer(data: Buffer): Promise<{ direct: Buffer; streamed: Buffer }> {
    const [direct, streamed]: Uint8Array[][] = [[], []];
    accepted.on("data", (chunk) => streamed.push(chunk));
    const fd = enableDirectIo(accepted, {
      onInput: (bytes, start, end) => {
        direct.push(bytes.subarray(start, end));
        accepted.pause();
        setImmediate(() => accepted.resume());
      },
      canBorrowInput: () => false,
    });
    expect(fd, "a direct write would not be encrypted").to.equal(null);
    client.end(data);
    await once(accepted, "end");
    return { direct: Buffer.concat(direct), streamed: Buffer.concat(streamed) };
  }

  it("delivers all decrypted input before the end event, across pauses", async () => {
    const data = randomBytes(1_000_000);
    const { direct, streamed } = await transfer(data);
    expect(direct.equals(data)).to.equal(true);
    expect(streamed).to.have.lengthOf(0);
  });

  it("falls back to the stream if Node lacks the internal method", async () => {
    Object.defineProperty(Reflect.get(accepted, "_handle"), "useUserBuffer", { value: undefined });
    const data = randomBytes(100_000);
    const { direct, streamed } = await transfer(data);
    expect(streamed.equals(data)).to.equal(true);
    expect(direct).to.have.lengthOf(0);
  });
});

describe("writeOutput", () => {
  for (const size of [100, 100_000, 1_000_000])
    it(`lets a stream keep ${size} bytes after it has completed the write`, () => {
      const chunks = [randomBytes(size), randomBytes(size)];
      const written: Buffer[] = [];
      const stream = new PassThrough({
        transform(chunk, _encoding, callback) {
          written.push(chunk);
          callback();
        },
      });
      const out = new JuteWriter();
      for (const chunk of chunks) send(stream, null, chunk, out);
      expect(Buffer.concat(written).equals(Buffer.concat(chunks))).to.equal(true);
    });

  it("retains only the queued bytes for a reader that has stalled", () => {
    const stream = new PassThrough({ transform: () => undefined });
    const queued: Uint8Array[] = [];
    stream.write("earlier output");
    const out = new JuteWriter();
    out.writeBytes(new Uint8Array(20));
    writeOutput(stream, null, out, (_, parts) => queued.push(...parts), true);
    expect(queued.map(({ buffer }) => buffer.byteLength)).to.deep.equal([20]);
  });
});

describe("released memory", () => {
  it("is poisoned in tests", () => {
    const out = new JuteWriter();
    out.writeInt(1);
    const view = out.view();
    out.clear();
    expect(isPoisonEnabled, "run the tests with npm test").to.equal(true);
    expect([...view]).to.deep.equal([0xee, 0xee, 0xee, 0xee]);
  });
});
