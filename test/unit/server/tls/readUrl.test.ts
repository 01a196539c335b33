import { once } from "node:events";
import { createServer, type RequestListener, type Server, type ServerResponse } from "node:http";
import { expect } from "chai";
import { readUrl } from "../../../../src/server/tls/revocation/readUrl.ts";

/** A DER value with three content bytes. */
const value = Buffer.from("30030c0161", "hex");

describe("readUrl", () => {
  let server: Server;
  let url: string;

  async function serve(answer: RequestListener): Promise<void> {
    server = createServer(answer).listen(0, "127.0.0.1");
    await once(server, "listening");
    const address = server.address();
    url = `http://127.0.0.1:${typeof address === "object" ? address?.port : ""}`;
  }

  /** Writes `bytes` repeatedly until the client disconnects. */
  function sendForEver(response: ServerResponse, bytes: Buffer): void {
    while (!response.destroyed && response.write(bytes));
    if (!response.destroyed) response.once("drain", () => sendForEver(response, bytes));
  }

  afterEach(() => {
    server.closeAllConnections();
    server.close();
  });

  it("stops reading after one DER value", async () => {
    await serve((_request, response) => {
      response.write(value);
      sendForEver(response, Buffer.alloc(10_000));
    });
    const found = await readUrl(url);
    expect(Buffer.from(found).subarray(0, value.length)).to.deep.equal(value);
  });

  it("aborts an endless response at the size limit", async () => {
    await serve((_request, response) => sendForEver(response, Buffer.alloc(100_000, "<br>")));
    expect(await readUrl(url).catch(String)).to.match(/more than 20000000 bytes/);
    expect(await readUrl(url, value).catch(String)).to.match(/more than 1000000 bytes/);
  });

  it("resends the POST body after a redirect", async () => {
    await serve((request, response) => {
      if (request.url === "/") response.writeHead(302, { location: "/next" }).end();
      else request.pipe(response);
    });
    expect(Buffer.from(await readUrl(url, value))).to.deep.equal(value);
  });

  it("fails on a redirect loop", async () => {
    await serve((_request, response) => response.writeHead(301, { location: "/" }).end());
    expect(await readUrl(url).catch(String)).to.match(/another place more than 5 times/);
  });
});
