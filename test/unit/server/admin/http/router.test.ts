import { once } from "node:events";
import { createServer, request, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import { HttpRouter, sendText } from "../../../../../src/server/admin/http/router.ts";
import { createLog } from "../../../../../src/server/log/logger.ts";

describe("HttpRouter", () => {
  const logLines: string[] = [];
  const log = createLog({
    level: "error",
    terminal: false,
    destination: { write: (line) => void logLines.push(line) },
  });
  const router = new HttpRouter(log);
  router.addRoute("GET", "/readyz", ({ response, query }) =>
    sendText(response, 200, `ready ${query.get("q")}`),
  );
  router.addRoute("GET", "/commands/:name", ({ response, params }) =>
    sendText(response, 200, params["name"] ?? ""),
  );
  router.addRoute("POST", "/commands/:name", async ({ request: body, response }) =>
    sendText(response, 200, `got ${await text(body)}`),
  );
  router.addHealthCheck("/health", ({ response }) => sendText(response, 503, "not ready"));
  router.addRoute("GET", "/broken", () => Promise.reject(new Error("no such thing")));
  const server = createServer((incomingRequest, response) =>
    router.handle(incomingRequest, response, { certificates: undefined, isOverLimit: false }),
  );

  before(async () => {
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
  });
  after(() => server.close());

  async function sendRequest(method: string, path: string, body = ""): Promise<[IncomingMessage, string]> {
    const { port } = server.address() as AddressInfo;
    const clientRequest = request({ port, host: "127.0.0.1", method, path, agent: false });
    clientRequest.end(body);
    const [response] = (await once(clientRequest, "response")) as [IncomingMessage];
    return [response, await text(response)];
  }

  it("routes GET, HEAD and POST requests with path and query parameters", async () => {
    expect((await sendRequest("GET", "/readyz/?q=a%20b&q=c"))[1]).to.equal("ready a b\n");
    expect((await sendRequest("GET", "/commands/st%61t"))[1]).to.equal("stat\n");
    expect((await sendRequest("POST", "/commands/restore", "bytes"))[1]).to.equal("got bytes\n");
    const [headResponse, body] = await sendRequest("HEAD", "/readyz");
    expect([headResponse.statusCode, body]).to.deep.equal([200, ""]);
  });

  it("responds to OPTIONS requests on every path", async () => {
    const responses = [];
    for (const path of ["/", "*", "/nowhere", "/commands/stat", "/health"]) {
      const [{ statusCode, headers }, body] = await sendRequest("OPTIONS", path);
      responses.push([path, statusCode, headers.allow, body]);
    }
    expect(responses).to.deep.equal([
      ["/", 200, "GET, HEAD, OPTIONS", ""],
      ["*", 200, "GET, HEAD, OPTIONS", ""],
      ["/nowhere", 200, "GET, HEAD, OPTIONS", ""],
      ["/commands/stat", 200, "GET, HEAD, POST, OPTIONS", ""],
      ["/health", 503, undefined, "not ready\n"],
    ]);
  });

  it("rejects unsupported methods with an Allow header", async () => {
    const rejections = [];
    for (const [method, path] of [
      ["POST", "/readyz"],
      ["PUT", "/commands/stat"],
      ["GET", "/%zz"],
      ["TRACE", "/readyz"],
      ["POST", "/nowhere"],
      ["PATCH", "/commands/stat"],
    ]) {
      const [{ statusCode, headers }, body] = await sendRequest(method, path);
      rejections.push([statusCode, headers.allow, body]);
    }
    expect(rejections).to.deep.equal([
      [405, "GET, HEAD", "this path only supports GET\n"],
      [405, "GET, HEAD, POST", "this path only supports GET and POST\n"],
      [404, undefined, "not found; known paths: /readyz, /commands/:name, /health, /broken\n"],
      [403, undefined, "TRACE is not allowed\n"],
      [405, "GET, HEAD", "this path only supports GET\n"],
      [501, "GET, HEAD, POST", "this path only supports GET and POST\n"],
    ]);
  });

  it("responds with 500 and logs the error if a handler fails", async () => {
    const [{ statusCode }, body] = await sendRequest("GET", "/broken");
    expect([statusCode, body]).to.deep.equal([
      500,
      "internal server error; see the server log for details\n",
    ]);
    expect(logLines.join()).to.contain("no such thing");
  });
});
