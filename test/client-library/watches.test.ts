import { expect } from "chai";
import { formatHex } from "../../protocol/longs.ts";
import {
  cacheTree,
  connect,
  lock,
  UnimplementedError,
  SessionExpiredError,
  type Watch,
  type WatchEvent,
  type ZooKeeper,
} from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { rejection } from "./rejection.ts";

/** Reads up to `count` events, formatted as `type path`. */
async function read(watch: Watch, count: number): Promise<string[]> {
  const events: string[] = [];
  while (events.length < count) {
    const { value, done } = await watch.next();
    if (done === true) return [...events, "end"];
    events.push(`${value.type} ${value.path}`);
  }
  return events;
}

describe("client library watch", () => {
  let server: TestServer;
  let zk: ZooKeeper;
  let other: ZooKeeper;

  before(async () => {
    server = await startTestServer();
  });

  beforeEach(async () => {
    zk = await connect(server.connectString);
    other = await connect(server.connectString);
  });

  afterEach(async () => {
    await server.liftFault();
    await zk.close();
    await other.close();
    await server.reset();
  });

  after(() => server.stop());

  const cut = async (): Promise<void> => {
    await server.disconnect(formatHex(zk.session.id));
  };

  it("reports changes to a znode and its children", async () => {
    const watch = zk.watch("/a");
    await other.create("/a");
    await other.set("/a", "x");
    await other.create("/a/b");
    await other.set("/a/b", "x");
    await other.delete("/a", { recursive: true });
    expect(await read(watch, 5)).to.deep.equal([
      "created /a",
      "changed /a",
      "children /a",
      "children /a",
      "deleted /a",
    ]);
  });

  it("reports changes to descendants when recursive", async () => {
    const watch = zk.watch("/a", { recursive: true });
    const all = zk.watch("/", { recursive: true });
    const plain = zk.watch("/a/b");
    await other.create("/a/b/c", "", { parents: true });
    await other.create("/ax");
    await other.set("/a/b", "x");
    expect(await read(watch, 4)).to.deep.equal([
      "created /a",
      "created /a/b",
      "created /a/b/c",
      "changed /a/b",
    ]);
    expect((await read(all, 5))[3]).to.equal("created /ax");
    expect(await read(plain, 3)).to.deep.equal(["created /a/b", "children /a/b", "changed /a/b"]);
  });

  it("includes the zxid of the change in the event", async () => {
    const watch = zk.watch("/a");
    await other.create("/a");
    const { value } = await watch.next();
    expect(value?.zxid).to.equal((await other.exists("/a"))?.czxid);
  });

  it("is registered before a subsequent read, so it misses no later change", async () => {
    await other.create("/a", "0");
    const watch = zk.watch("/a");
    const { stat } = await zk.get("/a");
    await other.set("/a", "1");
    const { value } = await watch.next();
    expect(value?.zxid).to.be.greaterThan(Number(stat.mzxid));
  });

  it("reports missed events and continues after a reconnect", async () => {
    const watch = zk.watch("/a");
    await zk.exists("/a");
    // The event is still in flight when the connection is lost.
    await server.fault({ do: "delay-event", ms: 60_000 });
    await other.create("/a");
    await cut();
    await server.liftFault();
    expect(await read(watch, 1)).to.deep.equal(["missed /a"]);
    await other.set("/a", "x");
    expect(await read(watch, 1)).to.deep.equal(["changed /a"]);
  });

  it("reports no missed events if nothing was written while disconnected", async () => {
    const watch = zk.watch("/a");
    await zk.exists("/a");
    await cut();
    await zk.exists("/a");
    await other.create("/a");
    expect(await read(watch, 1)).to.deep.equal(["created /a"]);
  });

  it("reports missed events if the consumer falls too far behind", async () => {
    const watch = zk.watch("/a");
    await other.create("/a");
    for (let i = 0; i < 20; i++)
      await Promise.all(Array.from({ length: 501 }, async () => other.set("/a", "x")));
    await zk.exists("/a");
    expect((await read(watch, 1))[0]).to.equal("missed /a");
    await watch.return();
  });

  it("is removed from the server when its last consumer stops", async () => {
    const watches = async (): Promise<number | undefined> =>
      (await server.sessions()).find(({ id }) => id === formatHex(zk.session.id))?.watches;
    const first = zk.watch("/a");
    const second = zk.watch("/a");
    await zk.exists("/a");
    const before = await watches();
    expect(before).to.be.greaterThan(0);
    await first.return();
    await zk.exists("/a");
    expect(await watches()).to.equal(before);
    await other.create("/a");
    const seen: WatchEvent["type"][] = [];
    for await (const { type } of second) {
      seen.push(type);
      break;
    }
    expect(seen).to.deep.equal(["created"]);
    await zk.exists("/a");
    expect(await watches()).to.equal(0);
    expect(await read(second, 1)).to.deep.equal(["end"]);
  });

  it("keeps working when a watch with the other mode is added and removed on the same path", async () => {
    await other.create("/a");
    const recursive = zk.watch("/a", { recursive: true });
    const plain = zk.watch("/a");
    await zk.create("/a/b");
    expect(await read(recursive, 1)).to.deep.equal(["created /a/b"]);
    await recursive.return();
    await zk.delete("/a/b");
    await zk.set("/a", "x");
    expect(await read(plain, 3)).to.deep.equal(["children /a", "children /a", "changed /a"]);
    await plain.return();
    await zk.exists("/a");
    expect((await server.sessions(zk.session.id))[0].watches).to.equal(0);
  });

  it("causes a cache to fail if the server does not support persistent watches", async () => {
    await server.fault({ do: "error", code: "Unimplemented", on: { op: "watch" } });
    expect(await rejection(cacheTree(zk, "/a"))).to.be.instanceOf(UnimplementedError);
  });

  it("causes a lock to fail and clean up if the server does not support persistent watches", async () => {
    await server.fault({ do: "error", code: "Unimplemented", on: { op: "watch" } });
    expect(await rejection(lock(zk, "/a"))).to.be.instanceOf(UnimplementedError);
    await lock(other, "/a");
  });

  it("reports missed events if a connection is lost before the watch is restored", async () => {
    const watch = zk.watch("/a");
    await zk.create("/b");
    await server.fault({ do: "delay-event", ms: 60_000 });
    await other.create("/a");
    // After a failed attempt, the client checks for data loss with an exists and a sync.
    await server.fault({ do: "reset", on: { op: "connect" } });
    const lost = await server.fault({ do: "reset", on: { op: "multi" } });
    await other.setAcl("/", [{ scheme: "world", id: "anyone", perms: "cdwa" }]);
    await cut();
    await zk.children("/b");
    await server.liftFault();
    await other.set("/a", "x");
    expect(lost.hits).to.have.length(1);
    expect(await read(watch, 1)).to.deep.equal(["missed /a"]);
  });

  it("ends when the session is closed and rejects when the session expires", async () => {
    const watch = zk.watch("/a");
    const reading = read(watch, 1);
    const lost = rejection(other.watch("/a").next());
    await server.expire(formatHex(other.session.id));
    expect(await lost).to.be.instanceOf(SessionExpiredError);
    expect(await rejection(other.watch("/a").next())).to.be.instanceOf(SessionExpiredError);
    await zk.close();
    expect(await reading).to.deep.equal(["end"]);
  });

  it("reports paths relative to the chroot", async () => {
    await other.create("/app");
    const inside = await connect(`${server.connectString}/app`);
    const watch = inside.watch("/", { recursive: true });
    await other.create("/app/a");
    await other.set("/app", "x");
    expect(await read(watch, 2)).to.deep.equal(["created /a", "changed /"]);
    await inside.close();
  });
});
