import { expect } from "chai";
import {
  encodeCreateBody,
  encodeFrame,
  encodeInt,
  encodeLong,
  encodeString,
  Op,
  RawClient,
} from "../harness/rawClient.ts";
import {
  CanaryServer,
  encodeReadBody,
  encodeSetDataBody,
  expectClosed,
  expectServed,
  openSession,
  waitUntil,
} from "./canaryServer.ts";

/** The maximum frame size (jute.maxbuffer). */
const maxFrameBytes = 0xfffff;
const headerBytes = 8;
/**
 * The opcodes under test. Excludes deleteContainer, for which the server closes the connection regardless of
 * the body.
 */
const opCodes = [1, 2, 3, 4, 5, 6, 7, 8, 9, 12, 14, 15, 16, 17, 18, 19, 21, 22, 101, 103, 104, 105, 106];

describe("a server that receives malformed or very large frames", () => {
  let fixture: CanaryServer;
  before(async () => {
    fixture = await CanaryServer.start();
  });
  afterEach(() => fixture.expectHealthy());
  after(() => fixture.stop());

  /** Builds a setData request for `path` whose frame is exactly `frameBytes` long. */
  function buildSetDataBody(path: string, frameBytes: number): Buffer {
    const overheadBytes = headerBytes + encodeSetDataBody(path, Buffer.alloc(0)).length;
    return encodeSetDataBody(path, Buffer.alloc(frameBytes - overheadBytes, 0x61));
  }

  it("enforces the jute.maxbuffer limit to the byte", async () => {
    const client = await openSession(fixture.server);
    await client.request(1, Op.create, encodeCreateBody("/large", Buffer.alloc(0)));
    const reply = await client.request(2, Op.setData, buildSetDataBody("/large", maxFrameBytes));
    expect(reply.err).to.equal(0);
    const readReply = await client.request(3, Op.getData, encodeReadBody("/large"));
    const dataBytes = maxFrameBytes - headerBytes - encodeSetDataBody("/large", Buffer.alloc(0)).length;
    expect(readReply.body.readInt32BE(0)).to.equal(dataBytes);
    client.send(4, Op.setData, buildSetDataBody("/large", maxFrameBytes + 1));
    await expectClosed(client);
    client.close();
  });

  for (const length of [-1, -2, -0x80000000, 0x7fffffff, maxFrameBytes + 1, 0x50555420]) {
    it(`closes the connection on a frame length of ${length}, before and after the handshake`, async () => {
      const sessionlessClient = await RawClient.open(fixture.port);
      sessionlessClient.socket.write(encodeInt(length));
      await expectClosed(sessionlessClient);
      const client = await openSession(fixture.server);
      client.socket.write(encodeInt(length));
      await expectClosed(client);
    });
  }

  it("closes the connection on a frame that is too short for a header", async () => {
    for (let length = 0; length < headerBytes; length++) {
      const client = await openSession(fixture.server);
      client.socket.write(encodeFrame(Buffer.alloc(length, 1)));
      await expectClosed(client);
    }
  });

  it("keeps the session open if a request contains an invalid length field", async () => {
    const client = await openSession(fixture.server);
    const invalidLengths = [0x7fffffff, -0x80000000, -2, 0x20000000, 0x00100000].map(encodeInt);
    const bodies = invalidLengths.flatMap((invalidLength) => [
      invalidLength,
      Buffer.concat([encodeString("/vector"), invalidLength]),
      Buffer.concat([encodeString("/vector"), encodeInt(0), invalidLength]),
      Buffer.concat([encodeLong(0n), invalidLength, encodeInt(0), encodeInt(0)]),
      Buffer.concat([encodeLong(0n), encodeInt(0), encodeInt(0), invalidLength]),
    ]);
    let xid = 0;
    for (const type of opCodes) {
      for (const body of bodies) client.send(++xid, type, body);
    }
    for (let expectedXid = 1; expectedXid <= xid; expectedXid++) {
      const reply = await client.next();
      expect(reply?.xid).to.equal(expectedXid);
    }
    await expectServed(client);
    client.close();
  });

  it("closes the connection if the handshake is truncated or has an invalid password length", async () => {
    const handshake = Buffer.concat([
      encodeInt(0),
      encodeLong(0n),
      encodeInt(10_000),
      encodeLong(0n),
      encodeInt(16),
      Buffer.alloc(16),
    ]);
    for (let length = 0; length < handshake.length; length++) {
      const client = await RawClient.open(fixture.port);
      client.socket.write(encodeFrame(handshake.subarray(0, length)));
      await expectClosed(client);
    }
    for (const length of [0x7fffffff, -2, 17]) {
      const client = await RawClient.open(fixture.port);
      client.socket.write(encodeFrame(handshake.subarray(0, 24), encodeInt(length), Buffer.alloc(16)));
      await expectClosed(client);
    }
  });

  it("closes the connection if it receives HTTP, TLS or garbage bytes", async () => {
    const tlsClientHello = Buffer.from("16030100050100000100", "hex");
    for (const bytes of [
      Buffer.from("GET / HTTP/1.1\r\nHost: zk\r\n\r\n"),
      tlsClientHello,
      Buffer.alloc(5000, 0xff),
    ]) {
      const client = await RawClient.open(fixture.port);
      client.socket.write(bytes);
      await expectClosed(client);
    }
  });

  it("handles very deep and very long paths", async () => {
    const client = await openSession(fixture.server);
    const depth = 2000;
    let path = "";
    for (let level = 0; level < depth; level++)
      client.send(level, Op.create, encodeCreateBody((path += "/d"), Buffer.alloc(0)));
    for (let level = 0; level < depth; level++) expect((await client.next())?.err).to.equal(0);
    const deepestPath = path;
    expect((await client.request(1, Op.exists, encodeReadBody(deepestPath))).err).to.equal(0);
    expect(
      (await client.request(2, Op.getAllChildrenNumber, encodeString("/d"))).body.readInt32BE(0),
    ).to.equal(depth - 1);
    for (let level = 0; level < depth; level++) {
      client.send(level, Op.delete, encodeString(path), encodeInt(-1));
      path = path.slice(0, -2);
    }
    for (let level = 0; level < depth; level++) expect((await client.next())?.err).to.equal(0);

    const longPath = `/${"n".repeat(500_000)}`;
    expect((await client.request(3, Op.create, encodeCreateBody(longPath, Buffer.alloc(0)))).err).to.equal(0);
    expect((await client.request(4, Op.getChildren, encodeReadBody("/"))).err).to.equal(0);
    expect((await client.request(5, Op.delete, encodeString(longPath), encodeInt(-1))).err).to.equal(0);
    // Expect NoNode, because the server looks up the parent before it validates the path.
    const slashOnlyPath = "/".repeat(100_000);
    expect(
      (await client.request(6, Op.create, encodeCreateBody(slashOnlyPath, Buffer.alloc(0)))).err,
    ).to.equal(-101);
    const dotSegmentPath = "/..".repeat(100_000);
    expect(
      (await client.request(7, Op.create, encodeCreateBody(dotSegmentPath, Buffer.alloc(0)))).err,
    ).to.equal(-101);
    client.close();
  });

  it("replies in order to thousands of requests pipelined in one write", async () => {
    const client = await openSession(fixture.server);
    await client.request(0, Op.create, encodeCreateBody("/pipelined", Buffer.of(1)));
    const count = 5000;
    const frames: Buffer[] = [];
    for (let xid = 1; xid <= count; xid++) {
      const isWrite = xid % 3 === 0;
      const body = isWrite
        ? encodeSetDataBody("/pipelined", Buffer.from(String(xid)))
        : encodeReadBody("/pipelined");
      frames.push(encodeFrame(encodeInt(xid), encodeInt(isWrite ? 5 : 4), body));
    }
    client.socket.write(Buffer.concat(frames));
    for (let xid = 1; xid <= count; xid++) {
      const reply = await client.next();
      expect({ xid: reply?.xid, err: reply?.err }).to.deep.equal({ xid, err: 0 });
      if (xid % 3 !== 1 || xid < 4) continue;
      const length = reply?.body.readInt32BE(0) ?? 0;
      expect(reply?.body.subarray(4, 4 + length).toString(), "the read sees the preceding write").to.equal(
        String(xid - 1),
      );
    }
    client.close();
  });

  it("closes only the connections that send random bytes after the handshake", async () => {
    let randomState = 12_345;
    const clients: RawClient[] = [];
    for (let count = 0; count < 50; count++) {
      const client = await openSession(fixture.server);
      const randomBytes = Buffer.alloc(2000);
      for (let i = 0; i < randomBytes.length; i++) {
        randomState = (Math.imul(randomState, 1_103_515_245) + 12_345) >>> 0;
        randomBytes[i] = randomState >>> 16;
      }
      randomBytes[0] |= 0x40;
      client.socket.write(randomBytes);
      clients.push(client);
    }
    for (const client of clients) {
      await waitUntil(async () => (await client.nextFrame()) === null, "the connection is closed");
      client.close();
    }
  });
});
