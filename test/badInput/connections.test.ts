import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { expect } from "chai";
import { measureMemoryUsage } from "../harness/memory.ts";
import {
  encodeCreateBody,
  encodeFrame,
  encodeInt,
  encodeLong,
  encodeString,
  Op,
  RawClient,
} from "../harness/rawClient.ts";
import { scaleDown } from "../harness/sampling.ts";
import {
  CanaryServer,
  encodeReadBody,
  encodeSetDataBody,
  expectClosed,
  expectServed,
  openSession,
  waitUntil,
} from "./canaryServer.ts";

const bytesPerMb = 1024 * 1024;
const handshakeFrame = encodeFrame(
  encodeInt(0),
  encodeLong(0n),
  encodeInt(10_000),
  encodeLong(0n),
  encodeInt(16),
  Buffer.alloc(16),
  Buffer.of(0),
);

/** Sends the chunks and returns everything that the server sends until it closes the connection. */
async function sendAndReadAll(port: number, ...parts: readonly Buffer[]): Promise<string> {
  const socket = connect(port, "127.0.0.1");
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  socket.on("error", () => undefined);
  await once(socket, "connect");
  socket.setNoDelay(true);
  for (const part of parts) await new Promise((resolve) => socket.write(part, resolve));
  if (!socket.destroyed) await once(socket, "close");
  return Buffer.concat(chunks).toString("latin1");
}

async function openSockets(port: number, count: number): Promise<Socket[]> {
  const sockets = Array.from({ length: count }, () => connect(port, "127.0.0.1"));
  for (const socket of sockets) socket.on("error", () => undefined);
  await Promise.all(sockets.map((socket) => once(socket, "connect")));
  return sockets;
}

async function countAliveConnections(port: number): Promise<number> {
  const response = await sendAndReadAll(port, Buffer.from("mntr"));
  return Number(/zk_num_alive_connections\s(\d+)/.exec(response)?.[1]);
}

describe("a server with misbehaving clients", () => {
  let fixture: CanaryServer;
  beforeEach(async () => {
    fixture = await CanaryServer.start();
  });
  afterEach(async () => {
    await fixture.expectHealthy();
    await fixture.stop();
  });

  /** Waits until only the canary client's connection and the `mntr` connection remain. */
  async function waitForOtherConnectionsToClose(): Promise<void> {
    await waitUntil(
      async () => (await countAliveConnections(fixture.port)) === 2,
      "the other connections are closed",
    );
  }

  async function waitForMemoryRelease(baselineBytes: number): Promise<void> {
    await waitUntil(
      () => measureMemoryUsage() < baselineBytes + 8 * bytesPerMb,
      "memory usage returns to the baseline",
    );
  }

  it("leaks no connections or memory when thousands of connections are opened and dropped", async () => {
    const payloads = [
      Buffer.alloc(0),
      Buffer.of(0, 0),
      encodeInt(0xfffff),
      handshakeFrame.subarray(0, 20),
      handshakeFrame,
      Buffer.concat([handshakeFrame, encodeInt(1000)]),
      Buffer.from("ruo"),
    ];
    const runRound = async (): Promise<void> => {
      const sockets = await openSockets(fixture.port, 200);
      sockets.forEach((socket, index) => {
        socket.write(payloads[index % payloads.length]);
        // Reset half of the connections and close the rest normally.
        if (index % 2 === 0) socket.resetAndDestroy();
        else socket.destroy();
      });
      // Drain the accept queue. Connections are accepted in order, so once this query is answered, the server
      // has accepted all the sockets above.
      await countAliveConnections(fixture.port);
    };
    await runRound();
    await waitForOtherConnectionsToClose();
    const baselineBytes = measureMemoryUsage();
    for (let round = 0; round < scaleDown(49); round++) await runRound();
    await waitForOtherConnectionsToClose();
    await waitForMemoryRelease(baselineBytes);
  }).timeout(60_000);

  it("serves a client that sends one byte at a time", async () => {
    const client = await RawClient.open(fixture.port);
    client.socket.setNoDelay(true);
    const bytes = Buffer.concat([
      handshakeFrame,
      encodeFrame(encodeInt(1), encodeInt(3), encodeReadBody("/")),
    ]);
    for (const byte of bytes) await new Promise((resolve) => client.socket.write(Buffer.of(byte), resolve));
    expect((await client.nextFrame())?.readInt32BE(4)).to.equal(10_000);
    expect((await client.next())?.xid).to.equal(1);
    client.close();
  });

  it("closes the connection when the client half-closes it", async () => {
    for (const bytes of [Buffer.alloc(0), Buffer.of(0, 0, 0), handshakeFrame.subarray(0, 30)]) {
      const client = await RawClient.open(fixture.port);
      client.socket.end(bytes);
      await expectClosed(client);
    }
    await waitForOtherConnectionsToClose();
  });

  it("does not allocate a buffer for a whole frame before the payload arrives", async () => {
    const sockets: Socket[] = [];
    for (let count = 0; count < 5; count++) sockets.push(...(await openSockets(fixture.port, 200)));
    const baselineBytes = measureMemoryUsage();
    for (const socket of sockets) socket.write(Buffer.concat([encodeInt(0xfffff), Buffer.alloc(100)]));
    await fixture.expectHealthy();
    expect(measureMemoryUsage() - baselineBytes).to.be.below(20 * bytesPerMb);
    for (const socket of sockets) socket.destroy();
    await waitForOtherConnectionsToClose();
  });

  for (const isQueuedBehindWrite of [false, true]) {
    const titleSuffix = isQueuedBehindWrite ? " (queued behind a write)" : "";
    it(`applies backpressure to a client that does not read its replies${titleSuffix}`, async () => {
      const client = await openSession(fixture.server);
      await client.request(1, Op.create, encodeCreateBody("/megabyte", Buffer.alloc(1_000_000)));
      const baselineBytes = measureMemoryUsage();
      client.socket.pause();
      const frames = Array.from({ length: 2000 }, (_, xid) =>
        encodeFrame(encodeInt(xid), encodeInt(4), encodeReadBody("/megabyte")),
      );
      if (isQueuedBehindWrite)
        frames.unshift(
          encodeFrame(encodeInt(1), encodeInt(5), encodeSetDataBody("/witness/none", Buffer.of(1))),
        );
      client.socket.write(Buffer.concat(frames));
      for (let i = 0; i < 50; i++) await fixture.expectHealthy();
      expect(measureMemoryUsage() - baselineBytes).to.be.below(120 * bytesPerMb);
      // The replies are delayed rather than lost, and they arrive once the client resumes reading.
      client.socket.resume();
      if (isQueuedBehindWrite) expect((await client.next())?.err).to.equal(-101);
      for (let xid = 0; xid < 150; xid++) {
        const reply = await client.next();
        expect({ xid: reply?.xid, length: reply?.body.length }).to.deep.equal({ xid, length: 1_000_072 });
      }
      client.close();
      await waitForOtherConnectionsToClose();
      await waitForMemoryRelease(baselineBytes);
    });
  }

  it("rejects a multiRead with a multi-gigabyte response without closing the session", async () => {
    const client = await openSession(fixture.server);
    await client.request(1, Op.create, encodeCreateBody("/megabyte", Buffer.alloc(1_000_000)));
    const readOp = Buffer.concat([encodeInt(4), Buffer.of(0), encodeInt(-1), encodeReadBody("/megabyte")]);
    const multiReadBody = Buffer.concat([
      ...Array.from({ length: 20_000 }, () => readOp),
      encodeInt(-1),
      Buffer.of(1),
      encodeInt(-1),
    ]);
    const reply = await client.request(2, Op.multiRead, multiReadBody);
    expect({ err: reply.err, length: reply.body.length }).to.deep.equal({ err: -8, length: 0 });
    await expectServed(client);
    client.close();
    await waitForOtherConnectionsToClose();
  });

  it("disconnects a client with too many unread watch events", async () => {
    const watcher = await openSession(fixture.server);
    const path = `/${"p".repeat(8000)}`;
    const writer = await openSession(fixture.server);
    await writer.request(1, Op.create, encodeCreateBody(path, Buffer.alloc(0)));
    const baselineBytes = measureMemoryUsage();
    await watcher.request(1, Op.addWatch, encodeString(path), encodeInt(0));
    watcher.socket.pause();
    const body = encodeSetDataBody(path, Buffer.alloc(0));
    const batchSize = 500;
    let isDisconnected = false;
    for (let sentCount = 0; sentCount < 30_000 && !isDisconnected; sentCount += batchSize) {
      for (let xid = 0; xid < batchSize; xid++) writer.send(xid, Op.setData, body);
      for (let xid = 0; xid < batchSize; xid++) expect((await writer.next())?.err).to.equal(0);
      isDisconnected = (await countAliveConnections(fixture.port)) === 3;
    }
    expect(isDisconnected, "the watcher is disconnected").to.equal(true);
    watcher.close();
    writer.close();
    await waitForOtherConnectionsToClose();
    await waitForMemoryRelease(baselineBytes);
  }).timeout(60_000);

  it("recognizes a four-letter command only in the first four bytes of a connection", async () => {
    const { port } = fixture;
    expect(await sendAndReadAll(port, Buffer.from("ruok"))).to.equal("imok");
    expect(await sendAndReadAll(port, Buffer.from("r"), Buffer.from("u"), Buffer.from("ok"))).to.equal(
      "imok",
    );
    expect(await sendAndReadAll(port, Buffer.from("ruok\r\n"))).to.equal("imok");
    expect(await sendAndReadAll(port, Buffer.from("ruokruokruok"))).to.equal("imok");
    expect(
      await sendAndReadAll(port, Buffer.concat([Buffer.from("ruok"), Buffer.alloc(100_000, 0xff)])),
    ).to.equal("imok");
    expect(await sendAndReadAll(port, Buffer.concat([Buffer.from("ruok"), handshakeFrame]))).to.equal("imok");
    expect(await sendAndReadAll(port, Buffer.from("nope"))).to.equal("");
    expect(await sendAndReadAll(port, Buffer.concat([encodeInt(4), Buffer.from("ruok")]))).to.equal("");
    const client = await openSession(fixture.server);
    client.socket.write("ruok");
    await expectClosed(client);
    await waitForOtherConnectionsToClose();
  });

  it("answers 500 concurrent four-letter commands", async () => {
    const responses = await Promise.all(
      Array.from({ length: 500 }, (_, index) =>
        sendAndReadAll(fixture.port, Buffer.from(index % 2 === 0 ? "srvr" : "cons")),
      ),
    );
    expect(responses.every((response) => response.length > 10)).to.equal(true);
    await waitForOtherConnectionsToClose();
  });
});

describe("a server with connection limits", () => {
  it("enforces maxClientCnxns during a connection storm without affecting existing clients", async () => {
    const fixture = await CanaryServer.start({ config: { maxClientCnxns: 10 } });
    try {
      const clients = await Promise.all(Array.from({ length: 300 }, () => RawClient.open(fixture.port)));
      const connectResults = await Promise.all(clients.map((client) => client.connect().catch(() => false)));
      expect(connectResults.filter((isAccepted) => isAccepted)).to.have.length(9);
      await fixture.expectHealthy();
      for (const client of clients) client.close();
      await waitUntil(async () => {
        const client = await RawClient.open(fixture.port);
        const isConnected = await client.connect().catch(() => false);
        if (isConnected) await expectServed(client);
        client.close();
        return isConnected;
      }, "a connection slot is available");
      await fixture.expectHealthy();
    } finally {
      await fixture.stop();
    }
  });

  it("closes a connection that does not complete the handshake in time", async () => {
    const fixture = await CanaryServer.start({ config: { "nio.sessionlessCnxnTimeout": 300 } });
    try {
      for (const bytes of [Buffer.alloc(0), handshakeFrame.subarray(0, 10)]) {
        const client = await RawClient.open(fixture.port);
        client.socket.write(bytes);
        await expectClosed(client);
      }
      await fixture.expectHealthy();
    } finally {
      await fixture.stop();
    }
  });
});
