import { expect } from "chai";
import { OpCode } from "../../protocol/index.ts";
import { formatHex } from "../../protocol/longs.ts";
import { connect, ConnectionLossError, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { Call } from "../../src/client/call.ts";
import { sessionOf } from "../../src/client/zooKeeper.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { rejection } from "./rejection.ts";

describe("a request that makes the server close the connection", () => {
  let server: TestServer;
  let zk: ZooKeeper;

  beforeEach(async () => {
    server = await startTestServer({ config: { "jute.maxbuffer": 200_000 } });
    zk = await connect(server.connectString);
    await zk.create("/a");
  });

  afterEach(async () => {
    await server.liftFault();
    await zk.close();
    await server.stop();
  });

  it("fails only its own caller if it exceeds the server's size limit", async () => {
    const before = zk.set("/a", "before");
    const long = rejection(
      zk.multiRead(Array.from({ length: 4000 }, () => ({ get: `/${"x".repeat(300)}` }))),
    );
    const write = rejection(zk.set("/a", new Uint8Array(2_000_000)));
    const after = zk.set("/a", "after");
    expect((await before).version).to.equal(1);
    for (const error of [await long, await write]) {
      expect(error).to.be.instanceOf(ConnectionLossError);
      expect(error.message).to.match(
        /the connection was lost at a request of \d{7} bytes; .* jute\.maxbuffer/,
      );
    }
    expect((await after).version).to.equal(2);
  });

  it("fails after several attempts if it is small, while other requests succeed", async () => {
    await server.load({ "/bad": "", "/a": "" });
    const fault = await server.fault({ do: "reset", on: { op: "get", path: "/bad" }, times: 0 });
    const bad = rejection(zk.get("/bad"));
    const good = await Promise.all(["/a", "/"].map(async (path) => zk.exists(path)));
    expect(good).not.to.include(null);
    const error = await bad;
    expect(error).to.be.instanceOf(ConnectionLossError).and.to.include({ path: "/bad" });
    expect(error.message).to.equal("/bad: the connection was lost at this request repeatedly");
    expect(fault.hits).to.have.length(8);
  });

  it("leaves queued requests with the data they had when they were submitted", async () => {
    const data = new Uint8Array([1]);
    await server.load({ "/b": "" });
    const long = rejection(zk.set("/a", new Uint8Array(2_000_000)));
    const behind = zk.set("/b", data);
    data[0] = 2;
    await long;
    await behind;
    expect((await zk.get("/b")).data).to.deep.equal(new Uint8Array([1]));
  });

  it("is split into smaller requests if it restores many watches", async () => {
    const watches = Array.from({ length: 600 }, (_, i) => zk.watch(`/a/${i}-${"ä".repeat(200)}`));
    const last = zk.watch("/a");
    await zk.exists("/a");
    await server.disconnect(formatHex(zk.session.id));
    await zk.exists("/a");
    await zk.set("/a", "new");
    const seen = new Set<string>();
    while (!seen.has("changed")) seen.add((await last.next()).value?.type ?? "end");
    await Promise.all(watches.map(async (watch) => watch.return()));
  });

  it("does not affect other requests if it cannot be serialized", async () => {
    const record = {
      path: "/a",
      get watch(): boolean {
        throw new RangeError("no more memory");
      },
    };
    const call = new Call(OpCode.getData, "/a", record);
    const read = zk.exists("/a");
    sessionOf(zk).send(call);
    expect((await rejection(call.answer)).message).to.equal("no more memory");
    expect(await read).not.to.equal(null);
    expect(await zk.exists("/a")).not.to.equal(null);
  });
});
