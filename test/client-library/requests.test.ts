import { getEventListeners } from "node:events";
import { expect } from "chai";
import {
  BadArgumentsError,
  BadVersionError,
  connect,
  NodeExistsError,
  NoNodeError,
  NotEmptyError,
  type ZooKeeper,
  ZooKeeperError,
} from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { getRejection } from "./rejection.ts";

const decodeText = (data: Uint8Array): string => new TextDecoder().decode(data);

describe("the ZooKeeper client", () => {
  let server: TestServer;
  let zk: ZooKeeper;

  before(async () => {
    server = await startTestServer();
  });

  beforeEach(async () => {
    zk = await connect(server.connectString);
  });

  afterEach(async () => {
    await zk.close();
    await server.reset();
  });

  after(() => server.stop());

  it("creates, reads, updates and deletes a znode", async () => {
    expect(await zk.create("/a", "text")).to.equal("/a");
    const { data, stat } = await zk.get("/a");
    expect(Object.getPrototypeOf(data)).to.equal(Buffer.prototype);
    expect(decodeText(data)).to.equal("text");
    expect(stat.version).to.equal(0);
    expect(stat.mzxid).to.be.a("bigint");
    expect((await zk.set("/a", new Uint8Array([1, 2]), { version: 0 })).version).to.equal(1);
    expect([...(await zk.get("/a")).data]).to.deep.equal([1, 2]);
    expect((await zk.exists("/a"))?.dataLength).to.equal(2);
    await zk.delete("/a", { version: 1 });
    expect(await zk.exists("/a")).to.equal(null);
  });

  it("lists children in sorted order", async () => {
    for (const name of ["c", "a", "b"]) await zk.create(`/${name}`);
    expect(await zk.children("/")).to.deep.equal(["a", "b", "c", "zookeeper"]);
    expect(await zk.children("/a")).to.deep.equal([]);
  });

  it("creates znodes in every create mode", async () => {
    expect(await zk.create("/s-", "", { mode: "persistent-sequential" })).to.match(/^\/s-\d{10}$/);
    await zk.create("/d");
    expect(await zk.create("/d/", "", { mode: "persistent-sequential" })).to.match(/^\/d\/\d{10}$/);
    const path = await zk.create("/q-", "x", { mode: "ephemeral-sequential" });
    expect((await zk.exists(path))?.ephemeralOwner).to.equal(zk.session.id);
    await zk.create("/c", "", { mode: "container" });
    await zk.create("/t", "", { ttlMs: 1000 });
    expect(await server.tree()).to.include.all.keys("/c", "/t");
    const invalidModeError = getRejection(zk.create("/x", "", { mode: "sequential" as "ephemeral" }));
    expect((await invalidModeError).message).to.match(/^invalid mode "sequential": use one of persistent,/);
  });

  it("creates missing parents if the parents option is set", async () => {
    await zk.create("/a/b/c", "x", { parents: true });
    expect(decodeText((await zk.get("/a/b/c")).data)).to.equal("x");
    await zk.create("/a/b/d", "y", { parents: true, acl: "read" });
    expect(await zk.children("/a/b")).to.deep.equal(["c", "d"]);
    expect(await getRejection(zk.create("/a/b/d", "", { parents: true }))).to.be.instanceOf(NodeExistsError);
    expect(await getRejection(zk.create("/e/f"))).to.be.instanceOf(NoNodeError);
  });

  it("sets and reads ACLs", async () => {
    await zk.create("/a", "", { acl: "read" });
    expect((await zk.getAcl("/a")).acl).to.deep.equal([{ scheme: "world", id: "anyone", perms: "r" }]);
    await zk.create("/b");
    await zk.setAcl("/b", [{ scheme: "world", id: "anyone", perms: "rwa" }]);
    const { acl, stat } = await zk.getAcl("/b");
    expect(acl).to.deep.equal([{ scheme: "world", id: "anyone", perms: "rwa" }]);
    expect(stat.aversion).to.equal(1);
  });

  it("deletes a subtree if the recursive option is set", async () => {
    await server.load({ "/a": "", "/a/b": "", "/a/b/c": "", "/a/d": "", "/ax": "" });
    expect(await getRejection(zk.delete("/a"))).to.be.instanceOf(NotEmptyError);
    await zk.delete("/a", { recursive: true });
    expect(await server.tree()).to.have.all.keys("/ax");
    expect(await getRejection(zk.delete("/a", { recursive: true }))).to.be.instanceOf(NoNodeError);
    expect(await getRejection(zk.delete("/", { recursive: true }))).to.be.instanceOf(BadArgumentsError);
    expect(await server.tree()).to.have.all.keys("/ax");
  });

  it("applies multi() operations atomically", async () => {
    await zk.create("/a", "old");
    await zk.create("/c");
    const results = await zk.multi([
      { check: "/a", version: 0 },
      { create: "/b", data: "x" },
      { set: "/a", data: "y" },
      { delete: "/c" },
    ]);
    expect(results.map(({ path, stat }) => [path, stat?.version])).to.deep.equal([
      [undefined, undefined],
      ["/b", 0],
      [undefined, 1],
      [undefined, undefined],
    ]);
    const failingMulti = zk.multi([{ delete: "/b" }, { check: "/a", version: 7 }, { delete: "/a" }]);
    const error = await getRejection(failingMulti);
    expect(error).to.be.instanceOf(BadVersionError);
    expect(error).to.include({ path: "/a", code: -103 });
    expect(await server.tree()).to.deep.equal({ "/a": "y", "/b": "x" });
  });

  it("reads several znodes with one multiRead() call", async () => {
    await server.load({ "/a": "x", "/a/d": "", "/a/c": "" });
    const [data, children, missingResult] = await zk.multiRead([
      { get: "/a" },
      { children: "/a" },
      { get: "/b" },
    ]);
    expect("data" in data && decodeText(data.data)).to.equal("x");
    expect(children).to.deep.equal({ children: ["c", "d"] });
    expect(missingResult.error).to.be.instanceOf(NoNodeError).and.to.include({ path: "/b" });
    const { children: names, stat } = await zk.childrenAndStat("/a");
    expect([names, stat.numChildren]).to.deep.equal([["c", "d"], 2]);
  });

  it("includes the ZooKeeper error name, code and path in errors", async () => {
    const error = await getRejection(zk.get("/none"));
    expect(error).to.be.instanceOf(ZooKeeperError).and.instanceOf(NoNodeError);
    expect(error).to.include({ name: "NoNodeError", code: -101, path: "/none" });
    expect(error.message).to.equal("/none: znode does not exist");
    expect(error.stack, "the stack trace includes the caller").to.include("requests.test.ts");
    expect(await getRejection(zk.get("none"))).to.include({
      name: "BadArgumentsError",
      code: -8,
      path: "none",
    });
  });

  it("honors the chroot in ephemerals() and countBelow()", async () => {
    const chrootZk = await connect(`${server.connectString}/app`);
    await server.load({ "/app/a/b": "", "/app/ax": "" });
    await chrootZk.create("/a/mine", "", { mode: "ephemeral" });
    await chrootZk.create("/axe", "", { mode: "ephemeral" });
    expect(await chrootZk.ephemerals()).to.deep.equal(["/a/mine", "/axe"]);
    expect(await chrootZk.ephemerals("/a")).to.deep.equal(["/a/mine"]);
    expect(await zk.ephemerals()).to.deep.equal([]);
    expect(await chrootZk.countBelow("/")).to.equal(5);
    await chrootZk.close();
  });

  it("rejects an oversized path without sending the request", async () => {
    const error = await getRejection(zk.get(`/${"a".repeat(2_000_000)}`));
    expect(error.message).to.match(/^invalid znode path: got a string of 2000001 characters; /);
  });

  it("resolves paths relative to the chroot", async () => {
    const chrootZk = await connect(`${server.connectString}/app/one`);
    expect(await chrootZk.create("/a", "x", { parents: true })).to.equal("/a");
    expect(await chrootZk.children("/")).to.deep.equal(["a"]);
    expect(await chrootZk.create("/", "", { mode: "persistent-sequential" })).to.match(/^\/\d{10}$/);
    const [{ path }] = await chrootZk.multi([{ create: "/b" }]);
    expect(path).to.equal("/b");
    expect(await getRejection(chrootZk.get("/c"))).to.include({ path: "/c" });
    await chrootZk.close();
    expect(await zk.children("/app/one")).to.include.members(["a", "b"]);
  });

  it("adds only one abort listener to a signal shared by many requests", async () => {
    const { signal } = new AbortController();
    const pendingResult = Promise.all(Array.from({ length: 20 }, async () => zk.exists("/", { signal })));
    expect(getEventListeners(signal, "abort")).to.have.length(1);
    await pendingResult;
    expect(getEventListeners(signal, "abort")).to.have.length(0);
  });

  it("rejects an aborted request with the signal's reason", async () => {
    const reason = new Error("enough");
    expect(await getRejection(zk.get("/", { signal: AbortSignal.abort(reason) }))).to.equal(reason);
    await server.fault({ do: "silence" });
    const controller = new AbortController();
    const pendingResult = getRejection(zk.get("/", { signal: controller.signal }));
    controller.abort(reason);
    expect(await pendingResult).to.equal(reason);
    await server.liftFault();
  });
});
