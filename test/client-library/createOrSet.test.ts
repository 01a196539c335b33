import { expect } from "chai";
import { connect, NoNodeError, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { getRejection } from "./rejection.ts";

describe("zk.createOrSet", () => {
  let server: TestServer;
  let zk: ZooKeeper;
  const readText = async (path: string): Promise<string> =>
    new TextDecoder().decode((await zk.get(path)).data);

  beforeEach(async () => {
    server = await startTestServer();
    zk = await connect(server.connectString);
  });

  afterEach(async () => {
    await zk.close();
    await server.stop();
  });

  it("creates a missing znode and updates an existing znode", async () => {
    expect(await zk.createOrSet("/a", "1")).to.deep.equal(await zk.exists("/a"));
    expect((await zk.createOrSet("/a", "2")).version).to.equal(1);
    expect(await readText("/a")).to.equal("2");
  });

  it("creates parents only on request, and applies the ACL only to new znodes", async () => {
    const acl = [{ scheme: "world", id: "anyone", perms: "cdrw" }];
    expect(await getRejection(zk.createOrSet("/a/b", "1"))).to.be.instanceOf(NoNodeError);
    await zk.createOrSet("/a/b", "1", { parents: true, acl });
    await zk.createOrSet("/a/b", "2", { acl: "read" });
    for (const path of ["/a", "/a/b"]) expect((await zk.getAcl(path)).acl).to.deep.equal(acl);
  });

  it("updates a znode without permission to create it", async () => {
    await zk.create("/a/b", "1", { parents: true });
    await zk.setAcl("/a", "read");
    await zk.createOrSet("/a/b", "2");
    expect(await readText("/a/b")).to.equal("2");
  });

  it("rejects an invalid ACL even if the znode exists", async () => {
    await zk.create("/a", "1");
    expect(await getRejection(zk.createOrSet("/a", "2", { acl: "all" as "open" }))).to.be.instanceOf(
      TypeError,
    );
    expect(await readText("/a")).to.equal("1");
  });

  it("applies each of several concurrent calls exactly once", async () => {
    const calls = [0, 1, 2, 3].map((i) => zk.createOrSet("/a/b/c", `${i}`, { parents: true }));
    expect((await Promise.all(calls)).map(({ version }) => version)).to.have.members([0, 1, 2, 3]);
  });

  it("applies overlapping calls in order", async () => {
    const first = zk.createOrSet("/a", "1");
    const second = zk.createOrSet("/a", "2");
    await zk.exists("/");
    await Promise.all([first, second, zk.createOrSet("/a", "3")]);
    const calls = [zk.createOrSet("/b", "1"), zk.createOrSet("/b", "2")];
    await calls[0];
    await Promise.all([...calls, zk.createOrSet("/b", "3")]);
    expect([await readText("/a"), await readText("/b")]).to.deep.equal(["3", "3"]);
  });

  it("retries if a parent is deleted before the znode is created", async () => {
    const result = zk.createOrSet("/a/b", "1", { parents: true });
    // Keep a delete in flight behind each request of the call, until one removes the new parent.
    let isDeleted = false;
    while (!isDeleted)
      isDeleted = await zk.delete("/a").then(
        () => true,
        (error: unknown) => (error instanceof NoNodeError ? false : Promise.reject(error)),
      );
    expect((await result).version).to.equal(0);
    expect(await readText("/a/b")).to.equal("1");
  });
});
