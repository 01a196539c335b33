import { deepStrictEqual } from "node:assert";
import { expect } from "chai";
import {
  cacheTree,
  connect,
  elect,
  follow,
  followLeader,
  queue,
  writeOnce,
  type CacheChange,
  type ZooKeeper,
} from "../../src/client/node/nodeClient.ts";
import { getSession } from "../../src/client/zooKeeper.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { getRejection } from "./rejection.ts";

describe("the client's results", () => {
  let server: TestServer;
  let zk: ZooKeeper;

  beforeEach(async () => {
    server = await startTestServer();
    zk = await connect(server.connectString);
  });

  afterEach(async () => {
    await zk.close();
    await server.stop();
  });

  /** Reads `/a` and a leader's znode in every way that returns both data and a stat. */
  async function readEveryWay(): Promise<{ data: Buffer; stat: object }[]> {
    const changes: CacheChange[] = [];
    const cache = await cacheTree(zk, "/a", { onChange: (change) => changes.push(change) });
    await elect(zk, "/leader", { data: (await zk.get("/a")).data });
    return [
      await zk.get("/a"),
      ...(await zk.multiRead([{ get: "/a" }])),
      (await follow(zk, "/a").next()).value,
      (await followLeader(zk, "/leader").next()).value,
      cache.znodes.get("/a"),
      changes[0],
    ] as { data: Buffer; stat: object }[];
  }

  for (const text of ["grün", "", null])
    it(`returns the data ${JSON.stringify(text)} as a Buffer that owns its memory`, async () => {
      await server.load({ "/a": text });
      for (const { data } of await readEveryWay()) {
        deepStrictEqual(data, Buffer.from(text ?? ""));
        expect(data.buffer.byteLength).to.equal(data.length);
      }
    });

  it("returns the messages of a queue item as Buffers", async () => {
    const jobs = queue(zk, "/jobs");
    await jobs.put("job");
    // Curator's item format, with no message.
    await zk.create("/jobs/queue-", Buffer.from("0001000102", "hex"), { mode: "persistent-sequential" });
    const [first, second] = [await jobs.take(), await jobs.take()];
    deepStrictEqual(
      [first.data, first.messages, second.data],
      [Buffer.from("job"), [Buffer.from("job")], Buffer.alloc(0)],
    );
  });

  it("returns stats that JSON.stringify writes without loss, and that equal plain objects", async () => {
    const ops = [
      { create: "/s-", mode: "ephemeral-sequential" },
      { set: "/a", data: "" },
    ] as const;
    const stats = [
      await zk.createOrSet("/a", ""),
      await zk.createOrSet("/a", ""),
      await zk.set("/a", ""),
      await zk.exists("/a"),
      await zk.setAcl("/a", "open"),
      ...[
        await zk.getAcl("/a"),
        await zk.childrenAndStat("/a"),
        ...(await zk.multi(ops)),
        ...((await writeOnce(zk, ops)) ?? []),
        ...(await readEveryWay()),
      ].map(({ stat }) => stat),
    ];
    for (const stat of stats) {
      const fields = { ...stat };
      deepStrictEqual(stat, fields);
      deepStrictEqual(structuredClone(stat), fields);
      expect(stat).to.deep.equal(fields);
      expect(stat).to.have.property("ctime").that.is.a("bigint");
      expect(JSON.stringify(stat)).to.equal(
        JSON.stringify(fields, (_, value: unknown) => (typeof value === "bigint" ? `${value}` : value)),
      );
    }
  });

  it("reports a missing znode from exists without rejecting the underlying call", async () => {
    const session = getSession(zk);
    const send = session.send.bind(session);
    let failureCount = 0;
    session.send = (call) => {
      const fail = call.fail.bind(call);
      call.fail = (reason) => {
        failureCount++;
        fail(reason);
      };
      send(call);
    };
    expect([await zk.exists("/missing"), failureCount]).to.deep.equal([null, 0]);
    await getRejection(zk.get("/missing"));
    expect(failureCount).to.equal(1);
  });

  it("gives a server's error the caller's stack, and leaves the stack trace limit unchanged", async () => {
    const limit = Error.stackTraceLimit;
    const readMissingZnode = async (): Promise<void> => void (await zk.get("/missing"));
    expect((await getRejection(readMissingZnode())).stack).to.include("readMissingZnode");
    expect(Error.stackTraceLimit).to.equal(limit);
  });
});
