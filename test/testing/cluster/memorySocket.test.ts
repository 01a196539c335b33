import { once } from "node:events";
import { buffer } from "node:stream/consumers";
import { expect } from "chai";
import { createSocketPair } from "../../../src/testing/cluster/memorySocket.ts";

describe("MemorySocket", () => {
  it("does not deliver a reply while the request is being written", async () => {
    const [client, server] = createSocketPair(1, 2);
    const events: string[] = [];
    server.on("data", (chunk) => server.write(chunk));
    client.on("data", () => events.push("reply"));
    await new Promise(setImmediate);
    const reply = once(client, "data");
    client.write("vote");
    events.push("written");
    await reply;
    expect(events).to.deep.equal(["written", "reply"]);
  });

  it("delivers what was written before the writer was destroyed", async () => {
    const [client, server] = createSocketPair(1, 2);
    let text = "";
    server.on("data", (chunk) => (text += String(chunk)));
    client.write("a");
    client.write("b");
    client.destroy();
    await once(server, "close");
    expect(text).to.equal("ab");
  });

  it("holds writes while the reader is paused, and ends after all of them", async () => {
    const [client, server] = createSocketPair(1, 2);
    for (let i = 0; i < 10; i++) {
      client.write(Buffer.alloc(100_000));
      await new Promise(setImmediate);
    }
    expect(client.writableLength).to.be.above(500_000);
    client.end();
    expect(await buffer(server)).to.have.lengthOf(1_000_000);
  });
});
