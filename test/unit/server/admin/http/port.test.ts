import { EventEmitter, once } from "node:events";
import type { ServerResponse } from "node:http";
import { connect, type Socket } from "node:net";
import { expect } from "chai";
import { HttpConnection, HttpPort } from "../../../../../src/server/admin/http/httpServer.ts";
import { HttpRouter, sendText, type HttpHandler } from "../../../../../src/server/admin/http/router.ts";
import { DescriptorReserve } from "../../../../../src/server/runtime/limits/fileDescriptors.ts";
import { sendHttpRequest } from "../../../../harness/httpClient.ts";
import { createRecordingLogger } from "../../../../harness/recordingLogger.ts";

/** The port's connection limit, and the number of extra connections reserved for health checks. */
const maxConnections = 250;
const reservedConnections = 20;

describe("HttpPort", () => {
  const log = createRecordingLogger([]);
  let sockets: Socket[] = [];
  let port: HttpPort | null = null;

  afterEach(async () => {
    for (const socket of sockets) socket.destroy();
    sockets = [];
    await port?.close();
  });

  async function openPort(router: HttpRouter, limits = {}): Promise<number> {
    const options = { name: "test", idleTimeoutMs: 30_000, tls: null, allowsPlaintext: true, ...limits };
    port = new HttpPort(router, new DescriptorReserve(log, false), options, () => undefined);
    await port.open({ host: "127.0.0.1", port: 0 });
    return port.port;
  }

  async function openSocket(portNumber: number, initialData = ""): Promise<Socket> {
    const socket = connect(portNumber, "127.0.0.1");
    socket.on("error", () => undefined);
    sockets.push(socket);
    await once(socket, "connect");
    socket.write(initialData);
    return socket;
  }

  function createRouter(handlers: Record<string, HttpHandler>): HttpRouter {
    const router = new HttpRouter(log);
    router.addHealthCheck("/readyz", ({ response }) => sendText(response, 200, "ready"));
    for (const [path, handler] of Object.entries(handlers))
      for (const method of ["GET", "POST"] as const) router.addRoute(method, path, handler);
    return router;
  }

  it("serves health checks while incomplete requests occupy all regular connections", async () => {
    // Enough data to keep each connection above the minimum throughput for longer than the test can take.
    // Otherwise, on a slow machine, the port would evict the oldest connections and admit the last request.
    const partialBody = Buffer.alloc(200_000);
    const events = new EventEmitter();
    const handleRestore: HttpHandler = ({ request }) => {
      let receivedBytes = 0;
      request.on("data", (chunk: Buffer) => {
        receivedBytes += chunk.length;
        if (receivedBytes === partialBody.length) events.emit("one");
      });
    };
    const portNumber = await openPort(createRouter({ "/restore": handleRestore, "/dump": () => undefined }));
    for (let i = 0; i < maxConnections; i++) {
      const readPromise = once(events, "one");
      const head = `POST /restore HTTP/1.1\r\nHost: test\r\nContent-Length: ${2 * partialBody.length}\r\n\r\n`;
      (await openSocket(portNumber, head)).write(partialBody);
      await readPromise;
    }
    for (let i = 0; i < 3; i++)
      expect((await sendHttpRequest(portNumber, "/readyz")).body).to.equal("ready\n");
    const rejectedResponse = await sendHttpRequest(portNumber, "/dump");
    expect([rejectedResponse.status, rejectedResponse.body]).to.deep.equal([
      503,
      "too many connections; try again later\n",
    ]);
  });

  it("evicts only idle connections when the connection limit is reached", async () => {
    const events = new EventEmitter();
    const handleSlowRequest: HttpHandler = ({ response }) => void events.emit("one", response);
    const portNumber = await openPort(createRouter({ "/slow": handleSlowRequest }));
    const requestPromise = once(events, "one");
    const reply = sendHttpRequest(portNumber, "/slow");
    const [response] = (await requestPromise) as [ServerResponse];
    const idleSockets: Socket[] = [];
    for (let i = 0; i < maxConnections + reservedConnections; i++)
      idleSockets.push(await openSocket(portNumber));
    const firstClosePromise = Promise.race(idleSockets.map((socket) => once(socket, "close")));
    expect((await sendHttpRequest(portNumber, "/readyz")).status).to.equal(200);
    await firstClosePromise;
    sendText(response, 200, "done");
    expect((await reply).body).to.equal("done\n");
  });

  it("does not evict uploads in progress when the connection limit is reached", async () => {
    const halfBody = Buffer.alloc(100_000);
    const events = new EventEmitter();
    const handleRestore: HttpHandler = async ({ request, response }) => {
      let receivedBytes = 0;
      for await (const chunk of request) {
        receivedBytes += (chunk as Buffer).length;
        if (receivedBytes === halfBody.length) events.emit("half");
      }
      sendText(response, 200, "done");
    };
    const portNumber = await openPort(createRouter({ "/restore": handleRestore }));
    const uploadSockets: Socket[] = [];
    for (let i = 0; i < maxConnections; i++) {
      const halfReadPromise = once(events, "half");
      const requestHead = `POST /restore HTTP/1.1\r\nHost: test\r\nContent-Length: ${2 * halfBody.length}\r\n\r\n`;
      const uploadSocket = await openSocket(portNumber, requestHead);
      uploadSocket.write(halfBody);
      uploadSockets.push(uploadSocket);
      await halfReadPromise;
    }
    for (let i = 0; i <= reservedConnections; i++) await openSocket(portNumber);
    expect((await sendHttpRequest(portNumber, "/readyz")).status).to.equal(200);
    const statusLinePromises = uploadSockets.map(async (uploadSocket) => {
      uploadSocket.write(halfBody);
      const [reply] = (await once(uploadSocket, "data")) as [Buffer];
      return reply.toString().slice(0, 15);
    });
    expect(new Set(await Promise.all(statusLinePromises))).to.deep.equal(new Set(["HTTP/1.1 200 OK"]));
  });

  it("closes a connection that does not finish sending its request headers", async () => {
    const portNumber = await openPort(createRouter({}), { headersTimeoutMs: 20 });
    const stalledSocket = await openSocket(portNumber, "GET /readyz HTTP/1.1\r\n");
    stalledSocket.resume();
    await once(stalledSocket, "close");
  });

  it("does not apply the idle timeout while a handler is running", async () => {
    const handleLongRequest: HttpHandler = async ({ request, response }) => {
      // Shorten the timeout only now, because on a slow machine it could fire before the request arrives.
      await once(request.socket.setTimeout(20), "timeout");
      await once(request.socket.setTimeout(20), "timeout");
      sendText(response, 200, `restarted the timeout of ${request.socket.timeout} ms`);
    };
    const portNumber = await openPort(createRouter({ "/work": handleLongRequest }));
    expect((await sendHttpRequest(portNumber, "/work")).body).to.equal("restarted the timeout of 30000 ms\n");
  });

  it("closes an idle connection after the idle timeout", async () => {
    const portNumber = await openPort(createRouter({}), { idleTimeoutMs: 20, headersTimeoutMs: 3_600_000 });
    const idleSocket = await openSocket(portNumber);
    idleSocket.resume();
    await once(idleSocket, "close");
  });
});

describe("HttpConnection.getThroughput", () => {
  it("decays while the connection is idle", async () => {
    const socket = connect({ port: 1, host: "127.0.0.1", autoSelectFamily: false, lookup: () => undefined });
    socket.on("error", () => undefined);
    const connection = new HttpConnection(socket, false, 0);
    const rates = [10, 1000, 30_000].map((nowMs) => Math.round(connection.getThroughput(nowMs)));
    expect(rates).to.deep.equal([102_400, 1024, 34]);
    connection.onReady(socket, undefined, 30_000);
    expect(Math.round(connection.getThroughput(31_000))).to.equal(1024);
    socket.destroy();
  });
});
