import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { setImmediate as nextIteration } from "node:timers/promises";
import { connect as connectTls, TLSSocket } from "node:tls";
import { expect } from "chai";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { PacketType, QuorumPacket } from "../../../../protocol/records/quorum.ts";
import { writePacket } from "../../../../src/core/zab/packetCodec.ts";
import {
  maxWriteBytes,
  PacketSocket,
  type PacketSocketListener,
} from "../../../../src/server/peers/packetSocket.ts";
import { createCertificate } from "../../../harness/certificates.ts";

const idleListener: PacketSocketListener = {
  updateClock: () => undefined,
  dispatch: (callback) => callback(),
  onData: () => undefined,
  isFull: () => false,
  onPauseChange: () => undefined,
  onPacket: () => undefined,
  onDrain: () => undefined,
  onConnectionLost: () => undefined,
};

describe("PacketSocket", () => {
  let server: Server;
  let localSocket: Socket;
  let remoteSocket: Socket;

  beforeEach(async () => {
    server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const address = server.address();
    if (address === null || typeof address === "string")
      throw new Error("the server is not listening on a TCP port");
    const connectionPromise = once(server, "connection");
    remoteSocket = connect(address.port, "127.0.0.1");
    [localSocket] = (await connectionPromise) as [Socket];
  });

  afterEach(() => {
    remoteSocket.destroy();
    localSocket.destroy();
    server.close();
  });

  for (const transport of ["TCP", "TLS"])
    it(`does not overwrite output that a ${transport} socket has not sent yet`, async () => {
      if (transport === "TLS") {
        const { pem } = createCertificate({ name: "server" });
        localSocket = new TLSSocket(localSocket, { isServer: true, key: pem, cert: pem });
        remoteSocket = connectTls({ socket: remoteSocket, rejectUnauthorized: false });
        await once(remoteSocket, "secureConnect");
      }
      const socket = new PacketSocket(localSocket, 1000, idleListener);
      const out = new JuteWriter();
      const chunks: Buffer[] = [];
      while (!socket.isBackedUp) {
        const chunk = Buffer.alloc(3000, chunks.length);
        chunks.push(chunk);
        out.writeBytes(chunk);
        socket.flush(out);
        if (chunks.length % 3 === 0) await nextIteration();
      }
      localSocket.end();
      expect((await buffer(remoteSocket)).equals(Buffer.concat(chunks))).to.equal(true);
    });

  for (const ending of ["onDrain", "end()", "write()"])
    it(`sends a large output in order and in bounded writes before ${ending}`, async () => {
      const socket = new PacketSocket(localSocket, 1000, {
        ...idleListener,
        onDrain: () => {
          if (ending === "onDrain") localSocket.end();
        },
      });
      // The last write is too short to cause a drain event.
      const parts = [Buffer.alloc(2 * maxWriteBytes + 10, "abcdefg"), Buffer.from("second")];
      const out = new JuteWriter();
      for (const part of parts) {
        out.writeBytes(part);
        socket.flush(out);
      }
      expect(localSocket.writableLength).to.be.at.most(maxWriteBytes);
      expect(socket.isBackedUp).to.equal(true);
      if (ending === "write()") {
        parts.push(Buffer.from("third"));
        void socket.write(parts[2]).then(() => localSocket.end());
      }
      if (ending === "end()") socket.end();
      expect((await buffer(remoteSocket)).equals(Buffer.concat(parts))).to.equal(true);
    });

  it("pauses reading while isFull() returns true", async () => {
    const events: string[] = [];
    let isFull = false;
    let onPacket = (): void => undefined;
    const waitForPacket = (): Promise<void> => new Promise((resolve) => (onPacket = resolve));
    const socket = new PacketSocket(localSocket, 1000, {
      ...idleListener,
      isFull: () => isFull,
      onPauseChange: (isPaused) => void events.push(isPaused ? "held" : "read"),
      onPacket: ({ zxid }) => {
        events.push(`packet ${zxid}`);
        isFull = zxid === 1n;
        onPacket();
      },
      onConnectionLost: (reason) => void events.push(reason),
    });
    const send = (zxid: bigint): void =>
      void remoteSocket.write(
        QuorumPacket.encode({ type: PacketType.COMMIT, zxid, data: null, authinfo: null }),
      );
    let packetPromise = waitForPacket();
    send(1n);
    await packetPromise;
    expect([localSocket.isPaused(), events]).to.deep.equal([true, ["packet 1", "held"]]);
    send(2n);
    socket.updateBackpressure();
    expect(localSocket.isPaused()).to.equal(true);
    packetPromise = waitForPacket();
    isFull = false;
    socket.updateBackpressure();
    await packetPromise;
    expect([localSocket.isPaused(), events]).to.deep.equal([false, ["packet 1", "held", "read", "packet 2"]]);
    socket.destroy();
  });

  it("sets isBackedUp when the peer stops reading", async () => {
    remoteSocket.pause();
    let onDrain = (): void => undefined;
    const drainPromise = new Promise<void>((resolve) => (onDrain = resolve));
    const socket = new PacketSocket(localSocket, 1000, {
      ...idleListener,
      onDrain: () => onDrain(),
    });
    expect(socket.isBackedUp).to.equal(false);
    const writer = new JuteWriter(1 << 20);
    // Write more than the OS buffers can hold.
    for (let i = 0; i < 64 && !socket.isBackedUp; i++) {
      writePacket(writer, PacketType.PROPOSAL, 1n, new Uint8Array(1 << 20));
      socket.flush(writer);
    }
    expect(socket.isBackedUp).to.equal(true);
    remoteSocket.resume();
    await drainPromise;
    socket.destroy();
  });

  it("accepts a packet up to the configured limit, even above ZooKeeper's default", async () => {
    const data = new Uint8Array(3 << 20);
    const receivedLengthPromise = new Promise((resolve) => {
      const socket = new PacketSocket(localSocket, data.length, {
        ...idleListener,
        onPacket: (packet) => resolve(packet.data?.length),
        onConnectionLost: resolve,
      });
      expect(socket.isBackedUp).to.equal(false);
    });
    remoteSocket.write(QuorumPacket.encode({ type: PacketType.PROPOSAL, zxid: 1n, data, authinfo: null }));
    expect(await receivedLengthPromise).to.equal(data.length);
  });

  it("enables TCP keep-alive only when enableKeepAlive() is called", () => {
    const keepAliveCalls: unknown[] = [];
    const setKeepAlive = localSocket.setKeepAlive.bind(localSocket);
    localSocket.setKeepAlive = (...options) => {
      keepAliveCalls.push(options);
      return setKeepAlive(...options);
    };
    const socket = new PacketSocket(localSocket, 1000, idleListener);
    expect(keepAliveCalls).to.deep.equal([]);
    socket.enableKeepAlive();
    expect(keepAliveCalls).to.deep.equal([[true, 1000]]);
    socket.destroy();
  });
});
