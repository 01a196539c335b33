import { expect } from "chai";
import zookeeper from "node-zookeeper-client";
import { connect, queue } from "../../src/client/node/nodeClient.ts";
import { noNode } from "../../src/core/tree/nodeRef.ts";
import { startCluster } from "../../src/testing/cluster/testCluster.ts";
import { startTestServer, type TestServer, type TreeSpec } from "../../src/testing/startTestServer.ts";
import { SuperuserClient } from "../../src/testing/znodes/superuserClient.ts";
import { TestTree, TreeCounters } from "../../src/testing/znodes/testTree.ts";
import { connectClient, decodeLong, type NodeClient } from "../client/nodeClient.ts";
import { scaleDown } from "../harness/sampling.ts";

const sequentialFlag = 2;
const ephemeralFlag = 1;

describe("the test server's tree API", () => {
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

  const getErrorMessage = async (promise: Promise<unknown>): Promise<string> =>
    promise.then(
      () => "resolved",
      (error: Error) => error.message,
    );

  it("round-trips queue items through tree() and load()", async () => {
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
    expect(await getErrorMessage(server.load({ "/a": { ...item, queueItem: "edited" } }))).to.equal(
      '/a: "queueItem" does not match "base64"; remove one of the two fields',
    );
  });

  it("returns znode data from tree() as text or base64", async () => {
    await client.create("/a", "text");
    await client.create("/a/empty");
    await client.create("/a/mine", "x", ephemeralFlag);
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
    expect(await getErrorMessage(server.tree("a"))).to.equal(
      'invalid znode path "a"; expected a path such as "/a/b"',
    );
  });

  it("creates missing parents and updates existing znodes in load()", async () => {
    await client.create("/a", "old");
    const changeWatch = await client.watchData("/a");
    await server.load({ "/a": "new", "/b/c/d": { data: "deep" } });
    expect((await changeWatch.event).name).to.equal("NODE_DATA_CHANGED");
    expect(await server.tree()).to.deep.equal({ "/a": "new", "/b": "", "/b/c": "", "/b/c/d": "deep" });
    expect((await client.getData("/a")).stat.version).to.equal(1);
  });

  it("advances sequence counters past the sequential znodes created by load()", async () => {
    for (let i = 0; i < 4; i++) await client.create("/job-", "", sequentialFlag);
    const tree = await server.tree();
    await server.reset();
    const otherServer = await startTestServer();
    const otherClient = await connectClient(otherServer.connectString);
    try {
      await otherServer.load({
        "/job-0000000002": tree["/job-0000000002"],
        "/jobs": "",
        "/jobs/job-0000000001": "",
      });
      expect(await otherClient.create("/job-", "", sequentialFlag)).to.equal("/job-0000000003");
      expect(await otherClient.create("/jobs/job-", "", sequentialFlag)).to.equal("/jobs/job-0000000002");
    } finally {
      await otherClient.close();
      await otherServer.stop();
    }
  });

  it("loads an ephemeral znode only if its session is alive", async () => {
    const session = `0x${client.sessionId.toString(16)}`;
    await server.load({ "/mine": { data: "x", ephemeral: session } });
    const { stat } = await client.getData("/mine");
    expect(decodeLong(stat.ephemeralOwner)).to.equal(client.sessionId);
    const expiredOwnerTree = { "/other": { data: "x", ephemeral: "0x1234" } };
    expect(await getErrorMessage(server.load(expiredOwnerTree))).to.match(
      /^\/other: session 0x1234 has ended; remove the "ephemeral" field/,
    );
    expect(await server.tree()).to.have.all.keys("/mine");
  });

  it("rejects a Map or invalid base64 in load()", async () => {
    const load = (tree: unknown): Promise<string> => getErrorMessage(server.load(tree as TreeSpec));
    expect(await load(new Map([["/a", "text"]]))).to.match(/^a tree must be an object keyed by path/);
    expect(await load({ "/a": { base64: "AAAAB" } })).to.match(/^\/a: invalid base64 value/);
    expect(await server.tree()).to.deep.equal({});
  });

  it("accepts an ephemeral owner as a decimal string or a bigint", async () => {
    const zk = await connect(server.connectString);
    const { id } = zk.session;
    await server.load({ "/a": { ephemeral: String(id) }, "/b": { ephemeral: id } } as unknown as TreeSpec);
    expect(await zk.ephemerals()).to.deep.equal(["/a", "/b"]);
    await zk.close();
  });

  it("deletes all znodes on reset() without disconnecting clients", async () => {
    await client.create("/a", "x");
    const firstPath = await client.create("/n-", "", sequentialFlag);
    const initialMzxid = decodeLong((await client.getData("/a")).stat.mzxid);
    const deletionWatch = await client.watchExists("/a");
    await server.reset();
    expect((await deletionWatch.event).name).to.equal("NODE_DELETED");
    expect(await server.tree()).to.deep.equal({});
    const secondPath = await client.create("/n-", "", sequentialFlag);
    expect(Number(secondPath.slice(3))).to.be.greaterThan(Number(firstPath.slice(3)));
    expect(decodeLong((await client.getData(secondPath)).stat.mzxid) > initialMzxid).to.equal(true);
  });

  it("removes quotas on reset()", async () => {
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

  it("restores znode data, ACLs and ephemeral owners on rollback()", async () => {
    const readOnlyAcl = new zookeeper.ACL(zookeeper.Permission.READ, zookeeper.Id.ANYONE_ID_UNSAFE);
    await client.create("/kept", "kept");
    await client.create("/set", "old");
    await client.create("/gone", "gone");
    await client.create("/gone/below", "below");
    await client.create("/mine", "x", ephemeralFlag);
    await client.create("/container", "", 4);
    const initialTree = await server.tree();
    const unchangedZnode = await client.getData("/kept");
    const id = await server.checkpoint();

    await client.setData("/set", "new");
    await client.setAcl("/kept", [readOnlyAcl]);
    await client.remove("/gone/below");
    await client.remove("/gone");
    await client.remove("/mine");
    await client.remove("/container");
    await client.create("/extra");
    const creationWatch = await client.watchExists("/gone");
    const changeWatch = await client.watchData("/set");
    await server.rollback(id);

    expect((await creationWatch.event).name).to.equal("NODE_CREATED");
    expect((await changeWatch.event).name).to.equal("NODE_DATA_CHANGED");
    expect(await server.tree()).to.deep.equal(initialTree);
    expect((await client.getAcl("/kept"))[0].permission).to.equal(31);
    expect((await client.getData("/kept")).stat.mzxid).to.deep.equal(unchangedZnode.stat.mzxid);
    expect(decodeLong((await client.getData("/mine")).stat.ephemeralOwner)).to.equal(client.sessionId);
  });

  it("keeps versions and sequence numbers increasing after rollback()", async () => {
    await client.create("/queue", "a");
    await client.create("/queue/n-", "", sequentialFlag);
    await client.setData("/queue", "b");
    const id = await server.checkpoint();
    const { stat } = await client.getData("/queue");
    await client.setData("/queue", "c");
    const lastPath = await client.create("/queue/n-", "", sequentialFlag);
    await client.removeRecursive("/queue");
    await server.rollback(id);
    const restoredZnode = await client.getData("/queue");
    expect(restoredZnode.data).to.equal("b");
    expect(restoredZnode.stat.version).to.be.greaterThan(stat.version + 1);
    expect(decodeLong(restoredZnode.stat.mzxid) > decodeLong(stat.mzxid)).to.equal(true);
    expect(await client.getChildren("/queue")).to.deep.equal(["n-0000000000"]);
    const nextPath = await client.create("/queue/n-", "", sequentialFlag);
    expect(Number(nextPath.slice(-10))).to.be.greaterThan(Number(lastPath.slice(-10)));
  });

  it("does not restore the ephemeral znodes of a closed session on rollback()", async () => {
    const owner = await connectClient(server.connectString);
    await owner.create("/theirs", "", ephemeralFlag);
    await client.create("/mine", "", ephemeralFlag);
    const id = await server.checkpoint();
    await owner.close();
    await client.remove("/mine");
    await server.rollback(id);
    expect(await server.tree()).to.have.all.keys("/mine");
  });

  it("resolves load() only after every server has applied the changes", async () => {
    const cluster = await startCluster({ servers: 3 });
    const superuserClient = new SuperuserClient(cluster.members);
    try {
      const tree = new TestTree(superuserClient, new TreeCounters(), 1_000_000);
      for (let round = 0; round < 20; round++) {
        await tree.load({ [`/n${round}`]: "" });
        const membersWithZnode = cluster.members.filter(
          ({ core }) => core !== null && core.tree.find(`/n${round}`) !== noNode,
        );
        expect(membersWithZnode).to.have.lengthOf(3);
      }
    } finally {
      superuserClient.close();
      await cluster.stop();
    }
  });

  it("handles a large tree in load(), reset() and rollback()", async () => {
    const paths = Array.from({ length: scaleDown(100_000) }, (_, index) => `/p${index % 100}/n${index}`);
    await server.load(Object.fromEntries(paths.map((path) => [path, "data"])));
    const id = await server.checkpoint();
    await server.reset();
    expect(await server.tree()).to.deep.equal({});
    await server.rollback(id);
    expect(Object.keys(await server.tree())).to.have.lengthOf(paths.length + 100);
    expect((await client.getData("/p99/n99")).data).to.equal("data");
  }).timeout(120_000);
});
