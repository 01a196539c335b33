import { expect } from "chai";
import { ignoreError } from "../../src/client/ignoreError.ts";
import * as client from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { getRejection } from "./rejection.ts";

type Recipe = (zk: client.ZooKeeper, path: string, options: client.AclOptions) => Promise<unknown>;

/** Each entry runs a recipe without cleaning up its znodes. */
const recipes: Record<string, Recipe> = {
  lock: client.lock,
  tryLock: client.tryLock,
  elect: client.elect,
  readLock: client.readLock,
  writeLock: client.writeLock,
  joinGroup: client.joinGroup,
  leaderLatch: async (zk, path, options) => client.leaderLatch(zk, path, options).next(),
  semaphore: (zk, path, options) => client.semaphore(zk, path, { ...options, leases: 2 }),
  doubleBarrier: (zk, path, options) => client.doubleBarrier(zk, path, { ...options, members: 1 }),
  barrier: async (zk, path, options) => client.barrier(zk, path, options).raise(),
  counter: async (zk, path, options) => client.counter(zk, path, options).add(),
  writeOnce: (zk, path, options) => client.writeOnce(zk, [{ check: "/" }], { ...options, receipts: path }),
  async queue(zk, path, options) {
    const pendingTake = client.queue(zk, path, options).take();
    pendingTake.catch(() => {});
    // Wait until the consumer is blocked, so that the znodes it creates while waiting are checked too.
    while (((await zk.exists(`${path}-locks/takers`))?.numChildren ?? 0) === 0) await zk.sync();
    await client.queue(zk, path, options).put("job");
    await pendingTake;
  },
};

/**
 * Records the `acl` option of every create by `zk` in the returned array, so that short-lived znodes can be
 * checked too.
 */
function recordAcls(zk: client.ZooKeeper): unknown[] {
  const acls: unknown[] = [];
  const [create, multi] = [zk.create.bind(zk), zk.multi.bind(zk)];
  zk.create = (path, data, options) => {
    acls.push(options?.acl);
    return create(path, data, options);
  };
  zk.multi = (ops, options) => {
    for (const op of ops) if ("create" in op) acls.push(op.acl);
    return multi(ops, options);
  };
  return acls;
}

describe("a recipe with the acl option", () => {
  let server: TestServer;
  let owner: client.ZooKeeper;
  let otherUser: client.ZooKeeper;

  const connectAs = (user: string): Promise<client.ZooKeeper> =>
    client.connect(server.connectString, { auth: [{ scheme: "digest", auth: `${user}:secret` }] });

  async function listTree(path: string): Promise<string[]> {
    const names = await owner.children(path).catch(() => []);
    return [path, ...(await Promise.all(names.map((name) => listTree(`${path}/${name}`)))).flat()];
  }

  before(async () => {
    server = await startTestServer();
  });
  after(() => server.stop());
  beforeEach(async () => {
    [owner, otherUser] = await Promise.all([connectAs("owner"), connectAs("stranger")]);
  });
  afterEach(() => Promise.all([owner.close(), otherUser.close()]));

  for (const [name, runRecipe] of Object.entries(recipes)) {
    it(`applies the ACL to every znode that ${name} creates, including parents`, async () => {
      const acls = recordAcls(owner);
      await runRecipe(owner, `/${name}/a/b`, { acl: "creator" });
      expect(new Set(acls)).to.deep.equal(new Set(["creator"]));
      await owner.sync();
      const [rootPath, ...paths] = await listTree(`/${name}`);
      expect(paths).to.include(`/${name}/a/b`);
      for (const path of [rootPath, ...paths])
        expect(await getRejection(otherUser.get(path)), path).to.be.instanceOf(client.NoAuthError);
      for (const path of paths)
        expect(await getRejection(otherUser.delete(path)), path).to.be.instanceOf(client.NoAuthError);
      if (name !== "queue")
        expect(await getRejection(runRecipe(otherUser, `/${name}/a/b`, {}))).to.be.instanceOf(
          client.NoAuthError,
        );
    });
  }

  it("rejects queue put() and take() from an unauthorized client", async () => {
    await client.queue(owner, "/private/jobs", { acl: "creator" }).put("job");
    const jobs = client.queue(otherUser, "/private/jobs");
    expect(await getRejection(jobs.put("other"))).to.be.instanceOf(client.NoAuthError);
    expect(await getRejection(jobs.take())).to.be.instanceOf(client.NoAuthError);
  });

  it("hands off a lock between two identities listed in the ACL", async () => {
    const aclPromises = [owner, otherUser].map(async (zk, i) => {
      await zk.create(`/identity-${i}`, "", { acl: "creator" });
      return (await zk.getAcl(`/identity-${i}`)).acl;
    });
    const acl = (await Promise.all(aclPromises)).flat();
    const firstLock = await client.lock(owner, "/shared/lock", { acl });
    const pendingLock = client.lock(otherUser, "/shared/lock", { acl });
    await firstLock.release();
    expect((await pendingLock).token > firstLock.token).to.equal(true);
  });

  it("keeps the ACL of an existing parent", async () => {
    await owner.create("/existing");
    const heldLock = await client.lock(owner, "/existing", { acl: "creator" });
    expect((await owner.getAcl("/existing")).acl[0].scheme).to.equal("world");
    expect((await owner.getAcl(heldLock.path)).acl[0].scheme).to.equal("digest");
  });

  it("works with pre-created paths whose parent denies CREATE permission", async () => {
    for (const name of ["jobs", "jobs-locks", "leases"])
      await owner.create(`/provisioned/${name}`, "", { parents: true });
    await owner.setAcl("/provisioned", "read");
    await recipes["queue"](owner, "/provisioned/jobs", { acl: "creator" });
    await recipes["semaphore"](owner, "/provisioned/leases", { acl: "creator" });
    expect(await getRejection(client.lock(owner, "/provisioned/missing"))).to.be.instanceOf(
      client.NoAuthError,
    );
  });

  it("rejects an ACL that would prevent releasing the lock", async () => {
    for (const acl of ["read", [], [{ scheme: "world", id: "anyone", perms: "crw" }]] as const)
      expect(String(await getRejection(client.lock(owner, "/unusable", { acl })))).to.match(
        /^TypeError: acl is .*at least "cdrw"$/,
      );
    expect(await owner.exists("/unusable")).to.equal(null);
  });

  it("prevents takeover of a released lock's path if the parent has a persistent child", async () => {
    await owner.create("/billing/keep", "", { acl: "creator", parents: true });
    await (await client.lock(owner, "/billing/lock", { acl: "creator" })).release();
    // Simulate the server deleting the empty container.
    await owner.delete("/billing/lock").catch(ignoreError(client.NoNodeError, undefined));
    expect(await getRejection(otherUser.delete("/billing"))).to.be.instanceOf(client.NotEmptyError);
    expect(await getRejection(otherUser.delete("/billing/keep"))).to.be.instanceOf(client.NoAuthError);
    expect(await getRejection(client.lock(otherUser, "/billing/lock"))).to.be.instanceOf(client.NoAuthError);
  });
});
