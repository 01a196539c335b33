import { once } from "node:events";
import { createServer, request, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import { sendJson } from "../../../../src/server/admin/json.ts";

/** 30 MB in total, which is more than the buffers of both sockets can hold. */
const elementCount = 30_000;
const element = "x".repeat(1000);

describe("large AdminServer responses", () => {
  let made = 0;
  let isClosed = false;
  /** Number of event-loop iterations that it took to generate the response. */
  let turns = 0;
  let sent: Promise<void> | null = null;

  function* elements(): Generator<string> {
    try {
      for (made = 0; made < elementCount; made++) yield element;
    } finally {
      isClosed = true;
    }
  }

  const server = createServer((_, response: ServerResponse) => {
    const count = (): void => {
      turns++;
      if (!isClosed) setImmediate(count);
    };
    count();
    sent = sendJson(response, [["list", { elements: elements() }]]);
  });

  beforeEach(async () => {
    turns = 0;
    isClosed = false;
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
  });
  afterEach(() => {
    server.closeAllConnections();
    server.close();
  });

  async function ask(): Promise<IncomingMessage> {
    const { port } = server.address() as AddressInfo;
    const asking = request({ port, host: "127.0.0.1", agent: false });
    asking.on("error", () => undefined).end();
    const [response] = (await once(asking, "response")) as [IncomingMessage];
    return response;
  }

  it("are generated in chunks, so that other clients are served in between", async () => {
    const body = await text(await ask());
    expect((JSON.parse(body) as { list: string[] }).list).to.have.length(elementCount);
    // Each chunk is at least 64 KB.
    expect(turns).to.be.greaterThan(100);
  });

  it("pause while the client is not reading, and stop when it disconnects", async () => {
    const response = await ask();
    response.pause();
    await untilStill(() => made);
    expect(made).to.be.lessThan(elementCount);
    response.destroy();
    await sent;
    expect(isClosed).to.equal(true);
    expect(made).to.be.lessThan(elementCount);
  });
});

/** Resolves once a value has been unchanged for many event-loop iterations. */
async function untilStill(read: () => number): Promise<void> {
  let last = -1;
  for (let still = 0; still < 1000; still++) {
    await new Promise((resolve) => setImmediate(resolve));
    if (read() !== last) still = 0;
    last = read();
  }
}
