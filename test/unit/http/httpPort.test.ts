import { EventEmitter, once } from "node:events";
import type { ServerResponse } from "node:http";
import { connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import { FileReserve } from "../../../src/server/limits/fileReserve.ts";
import { HttpConnection } from "../../../src/server/http/httpConnection.ts";
import { HttpPort } from "../../../src/server/http/httpPort.ts";
import { HttpRoutes, sendText, type HttpHandler } from "../../../src/server/http/httpRoutes.ts";
import { askHttp } from "../../support/askHttp.ts";
import { logTo } from "../../support/logTo.ts";

/** The port's connection limit, and the number of extra connections reserved for health checks. */
const most = 250;
const spare = 20;
/** The headers of a request, followed by only the first byte of its body. */
const halfRequest = "POST /restore HTTP/1.1\r\nHost: test\r\nContent-Length: 1000\r\n\r\n{";

describe("an HTTP port", () => {
  const log = logTo([]);
  let sockets: Socket[] = [];
  let port: HttpPort | null = null;

  afterEach(async () => {
    for (const socket of sockets) socket.destroy();
    sockets = [];
    await port?.close();
  });

  async function open(routes: HttpRoutes, limits = {}): Promise<number> {
    const options = { name: "test", idleMs: 30_000, tls: null, takesPlain: true, ...limits };
    port = new HttpPort(routes, new FileReserve(log, false), options, () => undefined);
    await port.open({ host: "127.0.0.1", port: 0 });
    return port.port;
  }

  async function connected(to: number, sent = ""): Promise<Socket> {
    const socket = connect(to, "127.0.0.1");
    socket.on("error", () => undefined);
    sockets.push(socket);
    await once(socket, "connect");
    socket.write(sent);
    return socket;
  }

  function routesWith(paths: Record<string, HttpHandler>): HttpRoutes {
    const routes = new HttpRoutes(log);
    routes.onHealthCheck("/readyz", ({ response }) => sendText(response, 200, "ready"));
    for (const [path, handler] of Object.entries(paths))
      for (const method of ["GET", "POST"] as const) routes.on(method, path, handler);
    return routes;
  }

  it("serves health checks while incomplete requests occupy all regular connections", async () => {
    const reading = new EventEmitter();
    const restore: HttpHandler = async ({ request }) => {
      reading.emit("one");
      await text(request).catch(() => undefined);
    };
    const to = await open(routesWith({ "/restore": restore, "/dump": () => undefined }));
    for (let i = 0; i < most; i++) {
      const isRead = once(reading, "one");
      await connected(to, halfRequest);
      await isRead;
    }
    for (let i = 0; i < 3; i++) expect((await askHttp(to, "/readyz")).body).to.equal("ready\n");
    const refused = await askHttp(to, "/dump");
    expect([refused.status, refused.body]).to.deep.equal([503, "too many connections are open; try again\n"]);
  });

  it("evicts an idle connection to accept a new one, but never one with a response in progress", async () => {
    const asked = new EventEmitter();
    const slow: HttpHandler = ({ response }) => void asked.emit("one", response);
    const to = await open(routesWith({ "/slow": slow }));
    const isAsked = once(asked, "one");
    const answer = askHttp(to, "/slow");
    const [response] = (await isAsked) as [ServerResponse];
    const idle: Socket[] = [];
    for (let i = 0; i < most + spare; i++) idle.push(await connected(to));
    const isOneClosed = Promise.race(idle.map((socket) => once(socket, "close")));
    expect((await askHttp(to, "/readyz")).status).to.equal(200);
    await isOneClosed;
    sendText(response, 200, "done");
    expect((await answer).body).to.equal("done\n");
  });

  it("never drops an upload that is making progress, however many are active", async () => {
    const half = Buffer.alloc(100_000);
    const reading = new EventEmitter();
    const restore: HttpHandler = async ({ request, response }) => {
      let bytes = 0;
      for await (const chunk of request) {
        bytes += (chunk as Buffer).length;
        if (bytes === half.length) reading.emit("half");
      }
      sendText(response, 200, "done");
    };
    const to = await open(routesWith({ "/restore": restore }));
    const uploads: Socket[] = [];
    for (let i = 0; i < most; i++) {
      const isHalf = once(reading, "half");
      const head = `POST /restore HTTP/1.1\r\nHost: test\r\nContent-Length: ${2 * half.length}\r\n\r\n`;
      const upload = await connected(to, head);
      upload.write(half);
      uploads.push(upload);
      await isHalf;
    }
    for (let i = 0; i <= spare; i++) await connected(to);
    expect((await askHttp(to, "/readyz")).status).to.equal(200);
    const answers = uploads.map(async (upload) => {
      upload.write(half);
      const [answer] = (await once(upload, "data")) as [Buffer];
      return answer.toString().slice(0, 15);
    });
    expect(new Set(await Promise.all(answers))).to.deep.equal(new Set(["HTTP/1.1 200 OK"]));
  });

  it("closes a connection that does not finish sending its request headers", async () => {
    const to = await open(routesWith({}), { headMs: 20 });
    const late = await connected(to, "GET /readyz HTTP/1.1\r\n");
    late.resume();
    await once(late, "close");
  });

  it("closes an idle connection, but not while the server is preparing the response", async () => {
    const work: HttpHandler = async ({ request, response }) => {
      // Node emits the idle timeout, but only the port may act on it.
      await once(request.socket, "timeout");
      await once(request.socket, "timeout");
      sendText(response, 200, "worked");
    };
    const to = await open(routesWith({ "/work": work }), { idleMs: 20 });
    expect((await askHttp(to, "/work")).body).to.equal("worked\n");
    const silent = await connected(to);
    silent.resume();
    await once(silent, "close");
  });
});

describe("the transfer rate of an HTTP connection", () => {
  it("decays while the client transfers nothing, and resets at each new phase", async () => {
    const socket = connect({ port: 1, host: "127.0.0.1", autoSelectFamily: false, lookup: () => undefined });
    socket.on("error", () => undefined);
    const connection = new HttpConnection(socket, false, 0);
    const speeds = [10, 1000, 30_000].map((nowMs) => Math.round(connection.speed(nowMs)));
    expect(speeds).to.deep.equal([102_400, 1024, 34]);
    connection.isReady(socket, [], 30_000);
    expect(Math.round(connection.speed(31_000))).to.equal(1024);
    socket.destroy();
  });
});
