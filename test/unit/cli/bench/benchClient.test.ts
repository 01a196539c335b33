import { once } from "node:events";
import { createServer, type AddressInfo, type Server } from "node:net";
import { expect } from "chai";
import { LoadClient } from "../../../../src/cli/bench/benchClient.ts";
import { createRequest, getRequest } from "../../../../src/cli/bench/benchWorks.ts";
import { frame, int, long } from "../../../support/rawClient.ts";

const data = Buffer.from("data");
const stat = Buffer.alloc(68);
const get = getRequest("/n", data);

/** Starts a fake server that sends `reply` in response to a session's first request (xid 1). */
async function answering(reply: Buffer): Promise<Server> {
  const session = frame(int(0), int(10_000), long(1n), int(16), Buffer.alloc(16), Buffer.of(0));
  const server = createServer((socket) => {
    let frames = 0;
    socket.on("data", () => socket.write(frames++ === 0 ? session : reply));
    socket.on("error", () => socket.destroy());
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return server;
}

async function asked(reply: Buffer, request = get): Promise<string> {
  const server = await answering(reply);
  const { port } = server.address() as AddressInfo;
  const client = await LoadClient.open({ host: "127.0.0.1", port });
  const told = await client.ask(request).then(
    () => "fine",
    (error: unknown) => (error instanceof Error ? error.message : "?"),
  );
  client.drop();
  server.close();
  return told;
}

const header = (xid: number, err = 0): Buffer => Buffer.concat([int(xid), long(5n), int(err)]);

describe("the load generator client", () => {
  it("accepts a correct reply", async () => {
    expect(await asked(frame(header(1), int(4), data, stat))).to.equal("fine");
  });

  const lies: Record<string, Buffer> = {
    "another xid": frame(header(2), int(4), data, stat),
    "an error": frame(header(1, -101)),
    "other data": frame(header(1), int(4), Buffer.from("dita"), stat),
    "too little": frame(header(1), int(4), data),
    "no whole header": frame(int(1)),
  };
  for (const [what, reply] of Object.entries(lies)) {
    it(`rejects a bad reply: ${what}`, async () => {
      expect(await asked(reply)).to.match(
        /getData \/n was answered|which is out of order|a reply has 4 bytes/,
      );
    });
  }

  it("rejects a create reply with the wrong path", async () => {
    const reply = frame(header(1), int(2), Buffer.from("/x"));
    expect(await asked(reply, createRequest("/n", data))).to.match(/other bytes/);
  });

  it("returns immediately if the deadline has already passed", async () => {
    const server = await answering(Buffer.alloc(0));
    const { port } = server.address() as AddressInfo;
    const client = await LoadClient.open({ host: "127.0.0.1", port });
    const count = await client.run({ request: () => get, outstanding: 1, untilMs: 0 });
    client.drop();
    server.close();
    expect(count).to.equal(0);
  });

  it("reports a server that disconnects", async () => {
    const server = createServer((socket) => socket.destroy());
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const told = await LoadClient.open({ host: "127.0.0.1", port }).then(
      () => "open",
      () => "refused",
    );
    server.close();
    expect(told).to.equal("refused");
  });
});
