import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { expect } from "chai";
import { sendChunks, waitForChunkSlot } from "../../../../src/server/net/chunkedResponse.ts";

const textChunk = "x".repeat(64 * 1024);

describe("sendChunks", () => {
  let server: Server;
  let client: Socket;
  let socket: Socket;
  let generatedCount: number;
  let generatorClosed: Promise<void>;

  beforeEach(async () => {
    generatedCount = 0;
    server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    client = connect({
      port: (server.address() as AddressInfo).port,
      host: "127.0.0.1",
      allowHalfOpen: true,
    });
    [socket] = (await once(server, "connection")) as [Socket];
    client.on("error", () => undefined);
    socket.on("error", () => undefined);
    socket.resume();
  });

  afterEach(() => {
    client.destroy();
    socket.destroy();
    server.close();
  });

  /**
   * Returns a generator of `count` chunks. `generatorClosed` resolves when the generator finishes or is
   * closed.
   */
  function generateChunks(count: number): Generator<string, string> {
    let resolveClosed: () => void = () => undefined;
    generatorClosed = new Promise((resolve) => (resolveClosed = resolve));
    return (function* () {
      try {
        for (; generatedCount < count; generatedCount++) yield textChunk;
        return "end";
      } finally {
        resolveClosed();
      }
    })();
  }

  async function countReceivedBytes(): Promise<number> {
    let receivedBytes = 0;
    client.on("data", (chunk: Buffer) => (receivedBytes += chunk.length));
    await once(client, "end");
    return receivedBytes;
  }

  it("writes a short response immediately", () => {
    let isSent = false;
    sendChunks(socket, generateChunks(0), () => (isSent = true));
    expect(isSent).to.equal(true);
    expect(socket.bytesWritten).to.equal("end".length);
  });

  it("yields to the event loop after each chunk", async () => {
    const receivedBytesPromise = countReceivedBytes();
    let iterations = 0;
    let isSent = false;
    sendChunks(socket, generateChunks(50), () => {
      isSent = true;
      socket.end();
    });
    while (!isSent) {
      const previousCount = generatedCount;
      await new Promise((resolve) => setImmediate(resolve));
      expect(generatedCount - previousCount).to.be.within(0, 1);
      iterations++;
    }
    expect(iterations).to.be.greaterThan(49);
    expect(await receivedBytesPromise).to.equal(50 * textChunk.length + "end".length);
  });

  it("generates one chunk per event-loop iteration, regardless of the number of clients", async () => {
    const extraSockets: Socket[] = [];
    for (let count = 0; count < 8; count++) {
      const extraClient = connect((server.address() as AddressInfo).port, "127.0.0.1").resume();
      const [serverSocket] = (await once(server, "connection")) as [Socket];
      extraSockets.push(extraClient, serverSocket);
      serverSocket.resume();
    }
    client.resume();
    let pendingResponses = 9;
    const count = 20;
    const createCompletionHandler = (target: Socket) => (): void => {
      pendingResponses--;
      target.end();
    };
    for (const target of [socket, ...extraSockets.filter((_, i) => i % 2 === 1)]) {
      const response = (function* () {
        for (let chunkIndex = 0; chunkIndex < count; chunkIndex++) {
          generatedCount++;
          yield textChunk;
        }
        return "end";
      })();
      sendChunks(target, response, createCompletionHandler(target));
    }
    expect(generatedCount).to.equal(1);
    while (pendingResponses > 0) {
      const previousCount = generatedCount;
      await new Promise((resolve) => setImmediate(resolve));
      expect(generatedCount - previousCount).to.be.within(0, 1);
    }
    expect(generatedCount).to.equal(9 * count);
    for (const target of extraSockets) target.destroy();
  });

  it("responds to a client that has half-closed the connection", async () => {
    const receivedBytesPromise = countReceivedBytes();
    sendChunks(socket, generateChunks(200), () => socket.end());
    client.end();
    expect(await receivedBytesPromise).to.equal(200 * textChunk.length + "end".length);
  });

  it("stops generating chunks if a slow client disconnects", async () => {
    let isSent = false;
    const count = 10_000;
    sendChunks(socket, generateChunks(count), () => (isSent = true));
    // The OS buffers a few megabytes, so wait until the socket signals backpressure.
    while (!socket.writableNeedDrain || generatedCount === 0)
      await new Promise((resolve) => setImmediate(resolve));
    client.destroy();
    await generatorClosed;
    expect(generatedCount).to.be.lessThan(count / 2);
    expect(isSent).to.equal(false);
  });

  it("stops generating chunks when the server closes the connection", async () => {
    let isSent = false;
    sendChunks(socket, generateChunks(10_000), () => (isSent = true));
    socket.destroySoon();
    client.resume();
    await generatorClosed;
    expect(isSent).to.equal(false);
  });
});

describe("sendChunks with an HTTP response", () => {
  it("stops without an error if an HTTP client disconnects between two chunks", async () => {
    const server = createHttpServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
    client.write("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n");
    const [, response] = await once(server, "request");
    let hasCompleted = false;
    function* generatePauses(): Generator<string, string> {
      for (;;) yield "";
    }
    sendChunks(response, generatePauses(), () => (hasCompleted = true));
    client.destroy();
    await once(response, "close");
    await waitForChunkSlot();
    server.close();
    expect(hasCompleted).to.equal(false);
  });
});
