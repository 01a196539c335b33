import { Socket } from "node:net";
import { expect } from "chai";
import { ClientConnection } from "../../../../src/core/server/clients/clientConnection.ts";
import { ClientSocket, type SocketHost } from "../../../../src/server/net/clientSocket.ts";

/** The size of one socket read. 16 reads make 1 MiB, which is three bytes short of the longest frame. */
const chunkBytes = 65_536;
const frameBytesMax = 0xfffff;

/** A socket without a network, and a fake core that accepts frames while `goesOn` is true. */
class Bench implements SocketHost {
  readonly frameBytesMax = frameBytesMax;
  readonly outboundBytesMax = 1 << 20;
  readonly lengths: number[] = [];
  readonly queuedBytes: number[] = [];
  readonly socket = new Socket();
  readonly client: ClientSocket;
  goesOn = true;
  /** Whether frames are treated as writes, whose replies are deferred. */
  writes = false;

  /** Resolves once the core has been notified that the client disconnected. */
  readonly gone: Promise<void>;
  #leave: () => void = () => undefined;

  constructor() {
    this.gone = new Promise((resolve) => (this.#leave = resolve));
    const origin = { remoteAddress: "127.0.0.1", remotePort: 1, secure: false, authIds: [] };
    const connection = new ClientConnection(origin, 0);
    // Skip past the handshake, after which four-letter commands are not recognized.
    connection.phase = "open";
    this.client = new ClientSocket(this.socket, connection, this, false);
  }

  queued(bytes: number): void {
    this.queuedBytes.push(bytes);
  }

  receive(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += chunkBytes)
      this.socket.emit("data", bytes.subarray(at, at + chunkBytes));
  }

  frame(connection: ClientConnection, _bytes: Uint8Array, start: number, end: number): boolean {
    this.lengths.push(end - start);
    if (this.writes) connection.outstandingCount++;
    return this.goesOn;
  }

  readonly core = this;
  readonly clock = { enter: () => undefined };
  readonly turn = { handedOver: () => undefined };
  /** Whether the current event-loop iteration has capacity for another client. */
  hasPlace = true;
  readonly turns = {
    takePlace: () => this.hasPlace,
    wait: (client: ClientSocket) => void setImmediate(() => client.goOn()),
  };
  crashed(error: unknown): void {
    throw error;
  }
  disconnected(): void {
    this.#leave();
  }
  close(): void {}
  badLength(): void {}
  hasRead(): void {}
  released(): void {}
  extraBytes = (): number => 0;
  readonly words: string[] = [];
  answer = (_: ClientConnection, word: string): null => {
    this.words.push(word);
    return null;
  };
}

function frameOf(length: number): Buffer {
  const frame = Buffer.alloc(4 + length);
  frame.writeInt32BE(length);
  return frame;
}

describe("ClientSocket", () => {
  for (const missing of [1, 2, 3, 4])
    it(`keeps reading to get the last ${missing} bytes of the longest frame`, () => {
      const bench = new Bench();
      const whole = frameOf(frameBytesMax);
      bench.receive(whole.subarray(0, whole.length - missing));
      expect(bench.socket.isPaused()).to.equal(false);
      bench.receive(whole.subarray(whole.length - missing));
      expect(bench.lengths).to.deep.equal([frameBytesMax]);
      expect(bench.queuedBytes.at(-1)).to.equal(whole.length - missing);
      bench.socket.destroy();
    });

  it("retains no send buffer for a client that only pings", () => {
    const { client, socket } = new Bench();
    socket.write = (): boolean => true;
    const { out } = client.connection;
    const capacities = [false, true].map((isAtWork) => {
      client.isAtWork = isAtWork;
      out.writeInt(1);
      client.flush();
      return out.capacity;
    });
    expect(capacities).to.deep.equal([0, 256]);
  });

  it("stops reading under backpressure from the core, and resumes when only a partial frame is left", async () => {
    const bench = new Bench();
    bench.goesOn = false;
    bench.receive(frameOf(8));
    const whole = frameOf(frameBytesMax);
    bench.receive(frameOf(16));
    bench.receive(whole.subarray(0, whole.length - 1));
    expect(bench.socket.isPaused()).to.equal(true);
    bench.goesOn = true;
    bench.client.resume();
    await new Promise((resolve) => setImmediate(resolve));
    expect(bench.lengths).to.deep.equal([8, 16]);
    expect(bench.socket.isPaused()).to.equal(false);
    bench.receive(whole.subarray(-1));
    expect(bench.lengths).to.deep.equal([8, 16, frameBytesMax]);
    bench.socket.destroy();
  });

  it("yields to other clients partway through a large burst of writes from one client", async () => {
    const bench = new Bench();
    bench.writes = true;
    const sent = 1000;
    bench.receive(Buffer.concat(Array.from({ length: sent }, () => frameOf(8))));
    let turns = 0;
    for (let before = 0; bench.lengths.length < sent; turns++) {
      expect(bench.lengths.length - before).to.be.within(1, 100);
      before = bench.lengths.length;
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(turns).to.be.greaterThan(5);
    expect(bench.lengths).to.have.length(sent);
    bench.socket.destroy();
  });

  describe("when the event-loop iteration has no capacity left", () => {
    it("buffers the client's data and delivers it in order in a later iteration", async () => {
      const bench = new Bench();
      bench.hasPlace = false;
      bench.receive(frameOf(8));
      bench.hasPlace = true;
      bench.receive(frameOf(9));
      expect(bench.lengths).to.deep.equal([]);
      await new Promise((resolve) => setImmediate(resolve));
      expect(bench.lengths).to.deep.equal([8, 9]);
      bench.socket.destroy();
    });

    it("answers a four-letter command in a later iteration", async () => {
      const bench = new Bench();
      bench.client.connection.phase = "new";
      bench.hasPlace = false;
      bench.receive(Buffer.from("ruok"));
      expect(bench.words).to.deep.equal([]);
      await new Promise((resolve) => setImmediate(resolve));
      expect(bench.words).to.deep.equal(["ruok"]);
      bench.socket.destroy();
    });

    it("notifies the core of a disconnect in a later iteration", async () => {
      const bench = new Bench();
      bench.hasPlace = false;
      let isGone = false;
      void bench.gone.then(() => (isGone = true));
      bench.socket.emit("end");
      await Promise.resolve();
      expect(isGone).to.equal(false);
      await bench.gone;
      bench.socket.destroy();
    });
  });

  for (const how of ["end", "error"])
    it(`executes all writes from a client that disconnects without waiting for replies (${how})`, async () => {
      const bench = new Bench();
      bench.writes = true;
      const sent = 1000;
      bench.receive(Buffer.concat(Array.from({ length: sent }, () => frameOf(8))));
      bench.socket.emit(how, new Error("reset"));
      const takenAtOnce = bench.lengths.length;
      expect(takenAtOnce).to.be.lessThan(sent);
      await bench.gone;
      expect(bench.lengths).to.have.length(sent);
      bench.socket.destroy();
    });
});
