import { once } from "node:events";
import { createServer, request, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import { HttpRoutes, sendText } from "../../../src/server/http/httpRoutes.ts";
import { createLog } from "../../../src/server/log/log.ts";

describe("HTTP routes", () => {
  const lines: string[] = [];
  const log = createLog({
    level: "error",
    terminal: false,
    destination: { write: (line) => void lines.push(line) },
  });
  const routes = new HttpRoutes(log);
  routes.on("GET", "/readyz", ({ response, query }) => sendText(response, 200, `ready ${query.get("q")}`));
  routes.on("GET", "/commands/:name", ({ response, params }) =>
    sendText(response, 200, params["name"] ?? ""),
  );
  routes.on("POST", "/commands/:name", async ({ request: body, response }) =>
    sendText(response, 200, `got ${await text(body)}`),
  );
  routes.onHealthCheck("/health", ({ response }) => sendText(response, 503, "not ready"));
  routes.on("GET", "/broken", () => Promise.reject(new Error("no such thing")));
  const server = createServer((incoming, response) =>
    routes.answer(incoming, response, { identities: [], isSpare: false }),
  );

  before(async () => {
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
  });
  after(() => server.close());

  async function ask(method: string, path: string, body = ""): Promise<[IncomingMessage, string]> {
    const { port } = server.address() as AddressInfo;
    const asking = request({ port, host: "127.0.0.1", method, path, agent: false });
    asking.end(body);
    const [response] = (await once(asking, "response")) as [IncomingMessage];
    return [response, await text(response)];
  }

  it("handle GET, HEAD and POST with path and query parameters", async () => {
    expect((await ask("GET", "/readyz/?q=a%20b&q=c"))[1]).to.equal("ready a b\n");
    expect((await ask("GET", "/commands/st%61t"))[1]).to.equal("stat\n");
    expect((await ask("POST", "/commands/restore", "bytes"))[1]).to.equal("got bytes\n");
    const [head, body] = await ask("HEAD", "/readyz");
    expect([head.statusCode, body]).to.deep.equal([200, ""]);
  });

  it("answer OPTIONS on every path for load balancers, and with the status on health check paths", async () => {
    const answers = [];
    for (const path of ["/", "*", "/nowhere", "/commands/stat", "/health"]) {
      const [{ statusCode, headers }, body] = await ask("OPTIONS", path);
      answers.push([path, statusCode, headers.allow, body]);
    }
    expect(answers).to.deep.equal([
      ["/", 200, "GET, HEAD, OPTIONS", ""],
      ["*", 200, "GET, HEAD, OPTIONS", ""],
      ["/nowhere", 200, "GET, HEAD, OPTIONS", ""],
      ["/commands/stat", 200, "GET, HEAD, POST, OPTIONS", ""],
      ["/health", 503, undefined, "not ready\n"],
    ]);
  });

  it("reject unsupported methods and list the allowed ones", async () => {
    const refusals = [];
    for (const [method, path] of [
      ["POST", "/readyz"],
      ["PUT", "/commands/stat"],
      ["GET", "/%zz"],
      ["TRACE", "/readyz"],
      ["POST", "/nowhere"],
      ["PATCH", "/commands/stat"],
    ]) {
      const [{ statusCode, headers }, body] = await ask(method, path);
      refusals.push([statusCode, headers.allow, body]);
    }
    expect(refusals).to.deep.equal([
      [405, "GET, HEAD", "this path takes GET only\n"],
      [405, "GET, HEAD, POST", "this path takes GET and POST only\n"],
      [404, undefined, "there is nothing here; known paths: /readyz, /commands/:name, /health, /broken\n"],
      [403, undefined, "TRACE is not allowed\n"],
      [405, "GET, HEAD", "this path takes GET only\n"],
      [501, "GET, HEAD, POST", "this path takes GET and POST only\n"],
    ]);
  });

  it("respond with status 500 and log the cause if a handler fails", async () => {
    const [{ statusCode }, body] = await ask("GET", "/broken");
    expect([statusCode, body]).to.deep.equal([500, "the request failed; the server's log has the reason\n"]);
    expect(lines.join()).to.contain("no such thing");
  });
});
