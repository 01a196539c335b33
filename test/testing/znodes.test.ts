import { expect } from "chai";
import zookeeper from "node-zookeeper-client";
import { noNode } from "../../src/core/tree/nodeRef.ts";
import { startEngine } from "../../src/testing/cluster/testEngine.ts";
import { SuperClient } from "../../src/testing/znodes/superClient.ts";
import { connect, queue } from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer, type TreeForm } from "../../src/testing/startTestServer.ts";
import { TestTree } from "../../src/testing/znodes/testTree.ts";
import { TreeCounters } from "../../src/testing/znodes/treeCounters.ts";
import { connectClient, long, type NodeClient } from "../client/nodeClient.ts";
import { slice } from "../support/slice.ts";

const sequential = 2;
const ephemeral = 1;

describe("the znodes of a test server", () => {
  let server: TestServer;
  let client: NodeClient;

  beforeEach(async () => {
    server = await startTestServer();
    client = await connectClient(server.connectString);
  });

  afterEach(async () => {
    await client.close();
    await server.stop();
  });

  const rejection = async (promise: Promise<unknown>): Promise<string> =>
    promise.then(
      () => "resolved",
      (error: Error) => error.message,
    );

  it("show the text of queue items, in a format that load also accepts", async () => {
    await using zk = await connect(server.connectString);
    const jobs = queue(zk, "/jobs");
    await jobs.put("resize 17.png");
    await jobs.put(new Uint8Array([0]));
    const tree = await server.tree("/jobs");
    const item = { base64: "AAEAAQEAAAANcmVzaXplIDE3LnBuZwI=", queueItem: "resize 17.png" };
    expect(Object.values(tree)).to.deep.equal([item, { base64: "AAEAAQEAAAABAAI=" }]);
    await server.reset();
    await server.load({ ...tree, "/jobs/queue-0000000000": { queueItem: "loaded" }, "/copy": item });
    expect(await server.tree()).to.deep.include({ "/copy": item });
    expect(new TextDecoder().decode((await jobs.take()).data)).to.equal("loaded");
    expect(await rejection(server.load({ "/a": { ...item, queueItem: "edited" } }))).to.equal(
      "/a: queueItem and base64 differ; leave one of them out",
    );
  });

  it("are returned as text or base64, with the owning session if ephemeral", async () => {
    await client.create("/a", "text");
    await client.create("/a/empty");
    await client.create("/a/mine", "x", ephemeral);
    await server.load({ "/b": { base64: "//4=" }, "/c": { base64: "AAAABQ==" } });
    const session = `0x${client.sessionId.toString(16)}`;
    expect(await server.tree()).to.deep.equal({
      "/a": "text",
      "/a/empty": "",
      "/a/mine": { data: "x", ephemeral: session },
      "/b": { base64: "//4=" },
      "/c": { base64: "AAAABQ==" },
    });
    expect(await server.tree("/a")).to.have.all.keys("/a/empty", "/a/mine");
    expect(await server.tree("/nothing")).to.deep.equal({});
    expect(await rejection(server.tree("a"))).to.equal('"a" is no path of a znode; write one such as "/a/b"');
  });

  it("are created with their parents on load, or updated if they exist", async () => {
    await client.create("/a", "old");
    const changed = await client.watchData("/a");
    await server.load({ "/a": "new", "/b/c/d": { data: "deep" } });
    expect((await changed.event).name).to.equal("NODE_DATA_CHANGED");
    expect(await server.tree()).to.deep.equal({ "/a": "new", "/b": "", "/b/c": "", "/b/c/d": "deep" });
    expect((await client.getData("/a")).stat.version).to.equal(1);
  });

  it("do not collide with sequential znodes created after a load", async () => {
    for (let i = 0; i < 4; i++) await client.create("/job-", "", sequential);
    const tree = await server.tree();
    await server.reset();
    const other = await startTestServer();
    const there = await connectClient(other.connectString);
    try {
      await other.load({
        "/job-0000000002": tree["/job-0000000002"],
        "/jobs": "",
        "/jobs/job-0000000001": "",
      });
      expect(await there.create("/job-", "", sequential)).to.equal("/job-0000000003");
      expect(await there.create("/jobs/job-", "", sequential)).to.equal("/jobs/job-0000000002");
    } finally {
      await there.close();
      await other.stop();
    }
  });

  it("can be loaded as ephemeral only for a live session", async () => {
    const session = `0x${client.sessionId.toString(16)}`;
    await server.load({ "/mine": { data: "x", ephemeral: session } });
    const { stat } = await client.getData("/mine");
    expect(long(stat.ephemeralOwner)).to.equal(client.sessionId);
    const other = { "/other": { data: "x", ephemeral: "0x1234" } };
    expect(await rejection(server.load(other))).to.match(/^\/other: session 0x1234 has ended; leave/);
    expect(await server.tree()).to.have.all.keys("/mine");
  });

  it("are rejected if their format would lose data", async () => {
    const load = (form: unknown): Promise<string> => rejection(server.load(form as TreeForm));
    expect(await load(new Map([["/a", "text"]]))).to.match(/^a tree is an object of paths/);
    expect(await load({ "/a": { base64: "AAAAB" } })).to.match(/^\/a: base64 is not base64/);
    expect(await server.tree()).to.deep.equal({});
  });

  it("accept the owning session's ID in any format", async () => {
    const zk = await connect(server.connectString);
    const { id } = zk.session;
    await server.load({ "/a": { ephemeral: String(id) }, "/b": { ephemeral: id } } as unknown as TreeForm);
    expect(await zk.ephemerals()).to.deep.equal(["/a", "/b"]);
    await zk.close();
  });

  it("are deleted by a reset, which keeps clients connected and zxids increasing", async () => {
    await client.create("/a", "x");
    const first = await client.create("/n-", "", sequential);
    const before = long((await client.getData("/a")).stat.mzxid);
    const gone = await client.watchExists("/a");
    await server.reset();
    expect((await gone.event).name).to.equal("NODE_DELETED");
    expect(await server.tree()).to.deep.equal({});
    const second = await client.create("/n-", "", sequential);
    expect(Number(second.slice(3))).to.be.greaterThan(Number(first.slice(3)));
    expect(long((await client.getData(second)).stat.mzxid) > before).to.equal(true);
  });

  it("lose their quotas on a reset", async () => {
    await server.stop();
    await client.close();
    server = await startTestServer({ config: { enforceQuota: true } });
    client = await connectClient(server.connectString);
    await client.create("/a");
    await client.mkdirp("/zookeeper/quota/a");
    await client.create(
      "/zookeeper/quota/a/zookeeper_limits",
      "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2",
    );
    await client.create("/zookeeper/quota/a/zookeeper_stats", "count=0,bytes=0");
    await client.create("/a/1");
    await server.reset();
    await client.create("/a");
    for (const name of ["1", "2", "3"]) await client.create(`/a/${name}`);
    expect(await client.getChildren("/zookeeper/quota")).to.deep.equal([]);
  });

  it("are restored by a rollback with their names, data, ACLs, types and owners", async () => {
    const readOnly = new zookeeper.ACL(zookeeper.Permission.READ, zookeeper.Id.ANYONE_ID_UNSAFE);
    await client.create("/kept", "kept");
    await client.create("/set", "old");
    await client.create("/gone", "gone");
    await client.create("/gone/below", "below");
    await client.create("/mine", "x", ephemeral);
    await client.create("/container", "", 4);
    const before = await server.tree();
    const kept = await client.getData("/kept");
    const id = await server.checkpoint();

    await client.setData("/set", "new");
    await client.setAcl("/kept", [readOnly]);
    await client.remove("/gone/below");
    await client.remove("/gone");
    await client.remove("/mine");
    await client.remove("/container");
    await client.create("/extra");
    const restored = await client.watchExists("/gone");
    const changed = await client.watchData("/set");
    await server.rollback(id);

    expect((await restored.event).name).to.equal("NODE_CREATED");
    expect((await changed.event).name).to.equal("NODE_DATA_CHANGED");
    expect(await server.tree()).to.deep.equal(before);
    expect((await client.getAcl("/kept"))[0].permission).to.equal(31);
    expect((await client.getData("/kept")).stat.mzxid).to.deep.equal(kept.stat.mzxid);
    expect(long((await client.getData("/mine")).stat.ephemeralOwner)).to.equal(client.sessionId);
  });

  it("keep increasing versions and sequence numbers after a rollback", async () => {
    await client.create("/queue", "a");
    await client.create("/queue/n-", "", sequential);
    await client.setData("/queue", "b");
    const id = await server.checkpoint();
    const { stat } = await client.getData("/queue");
    await client.setData("/queue", "c");
    const last = await client.create("/queue/n-", "", sequential);
    await client.removeRecursive("/queue");
    await server.rollback(id);
    const restored = await client.getData("/queue");
    expect(restored.data).to.equal("b");
    expect(restored.stat.version).to.be.greaterThan(stat.version + 1);
    expect(long(restored.stat.mzxid) > long(stat.mzxid)).to.equal(true);
    expect(await client.getChildren("/queue")).to.deep.equal(["n-0000000000"]);
    const next = await client.create("/queue/n-", "", sequential);
    expect(Number(next.slice(-10))).to.be.greaterThan(Number(last.slice(-10)));
  });

  it("are not restored by a rollback if they were ephemeral and their session has ended", async () => {
    const other = await connectClient(server.connectString);
    await other.create("/theirs", "", ephemeral);
    await client.create("/mine", "", ephemeral);
    const id = await server.checkpoint();
    await other.close();
    await client.remove("/mine");
    await server.rollback(id);
    expect(await server.tree()).to.have.all.keys("/mine");
  });

  it("are identical on every server when a call returns", async () => {
    const engine = await startEngine({ servers: 3 });
    const inside = new SuperClient(engine.members);
    try {
      const tree = new TestTree(inside, new TreeCounters(), 1_000_000);
      for (let round = 0; round < 20; round++) {
        await tree.load({ [`/n${round}`]: "" });
        const having = engine.members.filter(
          ({ core }) => core !== null && core.tree.find(`/n${round}`) !== noNode,
        );
        expect(having).to.have.lengthOf(3);
      }
    } finally {
      inside.close();
      await engine.stop();
    }
  });

  it("can be loaded, read, reset and rolled back in the tens of thousands", async () => {
    const paths = Array.from({ length: slice(100_000) }, (_, index) => `/p${index % 100}/n${index}`);
    await server.load(Object.fromEntries(paths.map((path) => [path, "data"])));
    const id = await server.checkpoint();
    await server.reset();
    expect(await server.tree()).to.deep.equal({});
    await server.rollback(id);
    expect(Object.keys(await server.tree())).to.have.lengthOf(paths.length + 100);
    expect((await client.getData("/p99/n99")).data).to.equal("data");
  }).timeout(120_000);
});
