import { Socket } from "node:net";
import { expect } from "chai";
import { ClientConnection } from "../../../../src/core/requests/clients/clientConnection.ts";
import { ClientSocket, type ClientSocketDeps } from "../../../../src/server/net/clientSocket.ts";

/** The size of one socket read. After 16 reads (1 MiB), a maximum-size frame is still missing three bytes. */
const chunkBytes = 65_536;
const maxFrameBytes = 0xfffff;

/**
 * A ClientSocket wrapping an unconnected socket, with a fake server core that accepts frames while
 * `isAccepting` is true.
 */
class SocketFixture implements ClientSocketDeps {
  readonly maxFrameBytes = maxFrameBytes;
  readonly maxOutboundBytes = 1 << 20;
  readonly frameLengths: number[] = [];
  readonly queuedBytes: number[] = [];
  readonly socket = new Socket();
  readonly client: ClientSocket;
  isAccepting = true;
  /** Whether frames are treated as writes, whose replies are deferred. */
  isWriteMode = false;

  /** Resolves once the core has been notified that the client disconnected. */
  readonly disconnectPromise: Promise<void>;
  #resolveDisconnect: () => void = () => undefined;

  constructor() {
    this.disconnectPromise = new Promise((resolve) => (this.#resolveDisconnect = resolve));
    const origin = { remoteAddress: "127.0.0.1", remotePort: 1, secure: false, authIds: [] };
    const connection = new ClientConnection(origin, 0);
    // Simulate a completed handshake, so that input is not parsed as a four-letter command.
    connection.phase = "open";
    this.client = new ClientSocket(this.socket, connection, this, false);
  }

  onPartialFrame(sizeBytes: number): void {
    this.queuedBytes.push(sizeBytes);
  }

  receive(bytes: Uint8Array): void {
    for (let offset = 0; offset < bytes.length; offset += chunkBytes)
      this.socket.emit("data", bytes.subarray(offset, offset + chunkBytes));
  }

  handleFrame(connection: ClientConnection, _bytes: Uint8Array, start: number, end: number): boolean {
    this.frameLengths.push(end - start);
    if (this.isWriteMode) connection.outstandingCount++;
    return this.isAccepting;
  }

  isLeaseValid = true;
  canFlush(): boolean {
    return this.isLeaseValid;
  }

  /** Queues four bytes of output as the core would. Returns the sizes of all later socket writes. */
  queueOutput(): number[] {
    const writeSizes: number[] = [];
    this.socket.write = (bytes: Uint8Array | string) => writeSizes.push(bytes.length) > 0;
    this.client.connection.out.writeInt(0);
    this.client.connection.flushing = true;
    return writeSizes;
  }

  readonly core = this;
  readonly clock = { update: () => undefined };
  readonly flusher = { onInputProcessed: () => undefined };
  /** Whether the fake scheduler admits the client in the current event-loop iteration. */
  hasCapacity = true;
  readonly scheduler = {
    tryAdmit: () => this.hasCapacity,
    enqueue: (client: ClientSocket) => void setImmediate(() => client.processDeferred()),
  };
  onCrash(error: unknown): void {
    throw error;
  }
  onDisconnect(): void {
    this.#resolveDisconnect();
  }
  touch(): void {}
  close(): void {}
  onBadLength(): void {}
  onLargeOutput(): void {}
  onOutputDrained(): void {}
  onClose(): void {}
  getArgumentBytes = (): number => 0;
  readonly commands: string[] = [];
  runCommand = (_: ClientConnection, command: string): null => {
    this.commands.push(command);
    return null;
  };
}

function createFrame(length: number): Buffer {
  const frame = Buffer.alloc(4 + length);
  frame.writeInt32BE(length);
  return frame;
}

describe("ClientSocket", () => {
  for (const missingBytes of [1, 2, 3, 4])
    it(`keeps reading when a maximum-size frame is missing its last ${missingBytes} bytes`, () => {
      const fixture = new SocketFixture();
      const fullFrame = createFrame(maxFrameBytes);
      fixture.receive(fullFrame.subarray(0, fullFrame.length - missingBytes));
      expect(fixture.socket.isPaused()).to.equal(false);
      fixture.receive(fullFrame.subarray(fullFrame.length - missingBytes));
      expect(fixture.frameLengths).to.deep.equal([maxFrameBytes]);
      expect(fixture.queuedBytes.at(-1)).to.equal(fullFrame.length - missingBytes);
      fixture.socket.destroy();
    });

  it("releases the send buffer of an inactive client after a flush", () => {
    const { client, socket } = new SocketFixture();
    socket.write = (): boolean => true;
    const { out } = client.connection;
    const capacities = [false, true].map((isActive) => {
      client.isActive = isActive;
      out.writeInt(1);
      client.flush();
      return out.capacity;
    });
    expect(capacities).to.deep.equal([0, 256]);
  });

  it("pauses the socket until the buffered complete frames have been processed", async () => {
    const fixture = new SocketFixture();
    fixture.isAccepting = false;
    fixture.receive(createFrame(8));
    const fullFrame = createFrame(maxFrameBytes);
    fixture.receive(createFrame(16));
    fixture.receive(fullFrame.subarray(0, fullFrame.length - 1));
    expect(fixture.socket.isPaused()).to.equal(true);
    fixture.isAccepting = true;
    fixture.client.resume();
    await new Promise((resolve) => setImmediate(resolve));
    expect(fixture.frameLengths).to.deep.equal([8, 16]);
    expect(fixture.socket.isPaused()).to.equal(false);
    fixture.receive(fullFrame.subarray(-1));
    expect(fixture.frameLengths).to.deep.equal([8, 16, maxFrameBytes]);
    fixture.socket.destroy();
  });

  it("processes a large burst of writes over several event-loop iterations", async () => {
    const fixture = new SocketFixture();
    fixture.isWriteMode = true;
    const frameCount = 1000;
    fixture.receive(Buffer.concat(Array.from({ length: frameCount }, () => createFrame(8))));
    let iterations = 0;
    for (let previousCount = 0; fixture.frameLengths.length < frameCount; iterations++) {
      expect(fixture.frameLengths.length - previousCount).to.be.within(1, 100);
      previousCount = fixture.frameLengths.length;
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(iterations).to.be.greaterThan(5);
    expect(fixture.frameLengths).to.have.length(frameCount);
    fixture.socket.destroy();
  });

  describe("when the scheduler's budget for the event-loop iteration is exhausted", () => {
    it("buffers the client's data and delivers it in order in a later iteration", async () => {
      const fixture = new SocketFixture();
      fixture.hasCapacity = false;
      fixture.receive(createFrame(8));
      fixture.hasCapacity = true;
      fixture.receive(createFrame(9));
      expect(fixture.frameLengths).to.deep.equal([]);
      await new Promise((resolve) => setImmediate(resolve));
      expect(fixture.frameLengths).to.deep.equal([8, 9]);
      fixture.socket.destroy();
    });

    it("responds to a four-letter command in a later iteration", async () => {
      const fixture = new SocketFixture();
      fixture.client.connection.phase = "new";
      fixture.hasCapacity = false;
      fixture.receive(Buffer.from("ruok"));
      expect(fixture.commands).to.deep.equal([]);
      await new Promise((resolve) => setImmediate(resolve));
      expect(fixture.commands).to.deep.equal(["ruok"]);
      fixture.socket.destroy();
    });

    it("notifies the core of a disconnect in a later iteration", async () => {
      const fixture = new SocketFixture();
      fixture.hasCapacity = false;
      let isDisconnected = false;
      void fixture.disconnectPromise.then(() => (isDisconnected = true));
      fixture.socket.emit("end");
      await Promise.resolve();
      expect(isDisconnected).to.equal(false);
      await fixture.disconnectPromise;
      fixture.socket.destroy();
    });
  });

  describe("with output waiting in the flush queue", () => {
    let fixture: SocketFixture;
    let writeSizes: number[];
    beforeEach(() => {
      fixture = new SocketFixture();
      writeSizes = fixture.queueOutput();
    });
    afterEach(() => void fixture.socket.destroy());

    it("sends the output to a client that half-closes the connection", () => {
      fixture.socket.emit("end");
      expect(writeSizes).to.deep.equal([4]);
    });

    it("sends a notification as soon as the client sends a request", () => {
      fixture.receive(createFrame(8));
      expect(writeSizes).to.deep.equal([4]);
      expect(fixture.client.connection.flushing).to.equal(false);
    });

    it("holds delayed output while the session's lease needs renewal", () => {
      const { client } = fixture;
      fixture.isLeaseValid = false;
      client.flushQueuedOutput(true);
      // A second queue entry for the same connection must not release the output either.
      client.flushQueuedOutput(false);
      expect(writeSizes).to.deep.equal([]);
      expect(client.connection.flushing).to.equal(false);
      fixture.isLeaseValid = true;
      client.connection.flushing = true;
      client.flushQueuedOutput(true);
      expect(writeSizes).to.deep.equal([4]);
    });
  });

  it("distinguishes replies to idle and active clients from notifications", () => {
    const fixture = new SocketFixture();
    const { client } = fixture;
    expect(client.outputKind).to.equal("notification");
    fixture.receive(createFrame(8));
    expect(client.outputKind).to.equal("idleReply");
    client.isActive = true;
    expect(client.outputKind).to.equal("activeReply");
    client.flush();
    expect(client.outputKind).to.equal("notification");
    fixture.socket.destroy();
  });

  for (const eventName of ["end", "error"])
    it(`executes all writes from a client that disconnects without waiting for replies (${eventName})`, async () => {
      const fixture = new SocketFixture();
      fixture.isWriteMode = true;
      const frameCount = 1000;
      fixture.receive(Buffer.concat(Array.from({ length: frameCount }, () => createFrame(8))));
      fixture.socket.emit(eventName, new Error("reset"));
      const initialCount = fixture.frameLengths.length;
      expect(initialCount).to.be.lessThan(frameCount);
      await fixture.disconnectPromise;
      expect(fixture.frameLengths).to.have.length(frameCount);
      fixture.socket.destroy();
    });
});
