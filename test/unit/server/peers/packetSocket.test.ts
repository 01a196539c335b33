import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { expect } from "chai";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { PacketType, QuorumPacket } from "../../../../protocol/records/quorum.ts";
import { writePacket } from "../../../../src/core/zab/packetWriter.ts";
import { PacketSocket } from "../../../../src/server/peers/packetSocket.ts";

describe("a learner-leader connection", () => {
  let server: Server;
  let near: Socket;
  let far: Socket;

  beforeEach(async () => {
    server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const address = server.address();
    if (address === null || typeof address === "string") throw new Error("no port");
    const accepted = once(server, "connection");
    far = connect(address.port, "127.0.0.1");
    [near] = (await accepted) as [Socket];
  });

  afterEach(() => {
    far.destroy();
    near.destroy();
    server.close();
  });

  it("pauses reading while its owner is full, and resumes where it stopped", async () => {
    const told: string[] = [];
    let isFull = false;
    let heard = (): void => undefined;
    const next = (): Promise<void> => new Promise((resolve) => (heard = resolve));
    const socket = new PacketSocket(near, 1000, {
      enter: () => undefined,
      take: (run) => run(),
      heard: () => undefined,
      isFull: () => isFull,
      held: (isHeld) => void told.push(isHeld ? "held" : "read"),
      packet: ({ zxid }) => {
        told.push(`packet ${zxid}`);
        isFull = zxid === 1n;
        heard();
      },
      drained: () => undefined,
      lost: (reason) => void told.push(reason),
    });
    const send = (zxid: bigint): void =>
      void far.write(QuorumPacket.encode({ type: PacketType.COMMIT, zxid, data: null, authinfo: null }));
    let heardNow = next();
    send(1n);
    await heardNow;
    expect([near.isPaused(), told]).to.deep.equal([true, ["packet 1", "held"]]);
    send(2n);
    socket.goOn();
    expect(near.isPaused()).to.equal(true);
    heardNow = next();
    isFull = false;
    socket.goOn();
    await heardNow;
    expect([near.isPaused(), told]).to.deep.equal([false, ["packet 1", "held", "read", "packet 2"]]);
    socket.destroy();
  });

  it("reports when the other side reads too slowly, and when it has caught up", async () => {
    far.pause();
    let drained = (): void => undefined;
    const isDrained = new Promise<void>((resolve) => (drained = resolve));
    const socket = new PacketSocket(near, 1000, {
      enter: () => undefined,
      take: (run) => run(),
      heard: () => undefined,
      isFull: () => false,
      held: () => undefined,
      drained: () => drained(),
      packet: () => undefined,
      lost: () => undefined,
    });
    expect(socket.isBackedUp).to.equal(false);
    const out = new JuteWriter(1 << 20);
    // Write more than the OS buffers can hold.
    for (let i = 0; i < 64 && !socket.isBackedUp; i++) {
      writePacket(out, PacketType.PROPOSAL, 1n, new Uint8Array(1 << 20));
      socket.flush(out);
    }
    expect(socket.isBackedUp).to.equal(true);
    far.resume();
    await isDrained;
    socket.destroy();
  });

  it("accepts packets up to its owner's limit, even above ZooKeeper's default", async () => {
    const data = new Uint8Array(3 << 20);
    const told = new Promise((resolve) => {
      const socket = new PacketSocket(near, data.length, {
        enter: () => undefined,
        take: (run) => run(),
        heard: () => undefined,
        isFull: () => false,
        held: () => undefined,
        drained: () => undefined,
        packet: (packet) => resolve(packet.data?.length),
        lost: resolve,
      });
      expect(socket.isBackedUp).to.equal(false);
    });
    far.write(QuorumPacket.encode({ type: PacketType.PROPOSAL, zxid: 1n, data, authinfo: null }));
    expect(await told).to.equal(data.length);
  });

  it("enables TCP keep-alive when its owner probes it", () => {
    const asked: unknown[] = [];
    const setKeepAlive = near.setKeepAlive.bind(near);
    near.setKeepAlive = (...options) => {
      asked.push(options);
      return setKeepAlive(...options);
    };
    const socket = new PacketSocket(near, 1000, {
      enter: () => undefined,
      take: (run) => run(),
      heard: () => undefined,
      isFull: () => false,
      held: () => undefined,
      drained: () => undefined,
      packet: () => undefined,
      lost: () => undefined,
    });
    expect(asked).to.deep.equal([]);
    socket.probe();
    expect(asked).to.deep.equal([[true, 1000]]);
    socket.destroy();
  });
});
