import { expect } from "chai";
import { connect, lock, tryLock, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { startTestServer, type TestServer } from "../../src/testing/startTestServer.ts";
import { waitFor } from "../harness/poll.ts";

const pollOptions = { timeoutMs: 10_000, intervalMs: 5 };

describe("tryLock", () => {
  let server: TestServer;
  let zk: ZooKeeper;
  let other: ZooKeeper;

  beforeEach(async () => {
    server = await startTestServer();
    [zk, other] = await Promise.all([connect(server.connectString), connect(server.connectString)]);
  });

  afterEach(async () => {
    await Promise.all([zk.close(), other.close()]);
    await server.stop();
  });

  it("acquires a free lock, which then blocks lock()", async () => {
    const held = await tryLock(zk, "/lock", { data: "me" });
    expect(String((await other.get(held?.path ?? "")).data)).to.equal("me");
    const waiter = lock(other, "/lock");
    await waitFor("the waiter", async () => (await zk.children("/lock")).length === 2, pollOptions);
    await held?.release();
    expect((await waiter).token > (held?.token ?? 0n)).to.equal(true);
  });

  it("resolves with null if the lock is held, and leaves no lock node", async () => {
    const held = await lock(other, "/lock");
    expect(await tryLock(zk, "/lock")).to.equal(null);
    expect(Object.keys(await server.tree("/lock")).filter((path) => path !== "/lock")).to.deep.equal([
      held.path,
    ]);
    await held.release();
    expect(await tryLock(zk, "/lock")).to.not.equal(null);
  });

  it("grants a free lock to exactly one of several concurrent callers", async () => {
    const results = await Promise.all([zk, other, zk, other].map((client) => tryLock(client, "/lock")));
    expect(results.filter((held) => held !== null)).to.have.length(1);
  });
});
