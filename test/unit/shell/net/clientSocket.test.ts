import { Socket } from "node:net";
import { expect } from "chai";
import { ClientConnection } from "../../../../src/core/server/clients/clientConnection.ts";
import { ClientSocket, type SocketHost } from "../../../../src/shell/net/clientSocket.ts";

/** As much as one read gives: 16 of them are 1 MiB, which is the longest frame but for three bytes of it. */
const chunkBytes = 65_536;
const frameBytesMax = 0xfffff;

/** A socket without a network, and a core that takes frames as long as it is told to. */
class Bench implements SocketHost {
  readonly frameBytesMax = frameBytesMax;
  readonly outboundBytesMax = 1 << 20;
  readonly lengths: number[] = [];
  readonly queuedBytes: number[] = [];
  readonly socket = new Socket();
  readonly client: ClientSocket;
  goesOn = true;
  /** Whether a frame is a write, whose answer has to wait. */
  writes = false;

  /** Once the core was told that the client has left. */
  readonly gone: Promise<void>;
  #leave: () => void = () => undefined;

  constructor() {
    this.gone = new Promise((resolve) => (this.#leave = resolve));
    const origin = { remoteAddress: "127.0.0.1", remotePort: 1, secure: false, authIds: [] };
    const connection = new ClientConnection(origin, 0);
    // Behind the handshake, where four-letter words are over.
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
  /** Whether the turn has room for one more client. */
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
    it(`continues to read for the last ${missing} bytes of the longest frame`, () => {
      const bench = new Bench();
      const whole = frameOf(frameBytesMax);
      bench.receive(whole.subarray(0, whole.length - missing));
      expect(bench.socket.isPaused()).to.equal(false);
      bench.receive(whole.subarray(whole.length - missing));
      expect(bench.lengths).to.deep.equal([frameBytesMax]);
      expect(bench.queuedBytes.at(-1)).to.equal(whole.length - missing);
      bench.socket.destroy();
    });

  it("keeps no outbox for a client that only pings", () => {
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

  it("stops reading while the core accepts no more, and reads again when only an unfinished frame is left", async () => {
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

  it("lets other clients have their turn after some of the many writes that one has sent at once", async () => {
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

  describe("in a turn that has no place left", () => {
    it("holds what the client sends, and hands it over in order in a later turn", async () => {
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

    it("answers a four-letter word in a later turn", async () => {
      const bench = new Bench();
      bench.client.connection.phase = "new";
      bench.hasPlace = false;
      bench.receive(Buffer.from("ruok"));
      expect(bench.words).to.deep.equal([]);
      await new Promise((resolve) => setImmediate(resolve));
      expect(bench.words).to.deep.equal(["ruok"]);
      bench.socket.destroy();
    });

    it("tells the core in a later turn that a client has left", async () => {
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
    it(`carries out all writes of a client that disconnects without waiting for their replies (${how})`, async () => {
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
