import { expect } from "chai";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { askThenWrite } from "../../../src/cli/transfer/askThenWrite.ts";
import { readServer } from "../../../src/cli/transfer/readServer.ts";

describe("restoring a server to an earlier state", () => {
  let server: StartedServer;
  let zk: ZooKeeper;
  const read = () => readServer(zk, () => null);

  beforeEach(async () => {
    server = await startServer({ config: { enforceQuota: true } });
    zk = await connect(server.connectString);
  });

  afterEach(async () => {
    await zk.close();
    await server.stop();
  });

  /**
   * Restores the server to `tree`. `meanwhile` simulates client activity between the first read and the first
   * write. `answers` are the user's responses to confirmation prompts; if it is empty, there are no prompts.
   */
  async function bringBack(
    tree: Awaited<ReturnType<typeof read>>,
    meanwhile: () => Promise<unknown>,
    answers: boolean[] = [],
    path = "/",
  ) {
    const isAsked = answers.length > 0;
    const lines: string[] = [];
    let looks = 0;
    const wanted = { tree, path, deletes: true, isOnlyWay: () => false };
    const code = await askThenWrite(zk, wanted, {
      yes: !isAsked,
      ask: async () => answers.shift() ?? false,
      raisesMax: 100,
      signal: new AbortController().signal,
      say: (line) => void lines.push(line),
      read: async () => {
        const present = await read();
        if (looks++ === 0) await meanwhile();
        return present;
      },
    });
    expect(code).to.equal(lines.at(-1) === "done" ? 0 : 1);
    expect(answers).to.deep.equal([]);
    return lines;
  }

  it("rereads the tree if a client changes the same znode concurrently", async () => {
    await zk.create("/app", "wanted");
    const tree = await read();
    await zk.set("/app", "first");
    const lines = await bringBack(tree, () => zk.set("/app", "second"));
    expect(lines).to.deep.equal([
      "changes the data of 1 znode: /app",
      "/app has changed meanwhile; looking again at what is left",
      "done",
    ]);
    expect(Buffer.from((await zk.get("/app")).data).toString()).to.equal("wanted");
  });

  it("prompts again before deleting a znode that it has not listed", async () => {
    await zk.create("/app", "wanted");
    const tree = await read();
    await zk.set("/app", "first");
    const lines = await bringBack(tree, async () => {
      await zk.set("/app", "second");
      await zk.create("/precious");
    }, [true, false]);
    expect(lines.slice(2)).to.deep.equal(["not shown before: deletes 1 znode: /precious"]);
    expect(await zk.exists("/precious")).not.to.equal(null);
  });

  it("reports the znode whose concurrent changes prevent it from finishing", async () => {
    await zk.create("/app", "wanted");
    const tree = await read();
    await zk.set("/app", "other");
    const restless = async () => {
      const present = await read();
      await zk.set("/app", "other");
      return present;
    };
    const error: unknown = await askThenWrite(
      zk,
      { tree, path: "/", deletes: true, isOnlyWay: () => false },
      { yes: true, raisesMax: 0, signal: new AbortController().signal, say: () => {}, read: restless },
    ).catch((thrown: unknown) => thrown);
    expect(String(error)).to.include(
      "clients have changed /app in each of 10 tries: stop those that write there",
    );
  });

  it("reports that nothing changed if it is aborted while reading", async () => {
    const tree = await read();
    const signal = AbortSignal.abort();
    const stopped = askThenWrite(
      zk,
      { tree, path: "/", deletes: true, isOnlyWay: () => false },
      { yes: true, raisesMax: 0, signal, read: () => readServer(zk, () => null, signal) },
    );
    const error: unknown = await stopped.catch((thrown: unknown) => thrown);
    expect(error).to.include({ name: "ZabraError", message: "stopped; nothing has changed" });
  });

  it("does not prompt again for new children of a znode that is to be deleted", async () => {
    const tree = await read();
    await zk.create("/new");
    const lines = await bringBack(tree, () => zk.create("/new/child"), [true]);
    expect(lines.at(-1)).to.equal("done");
    expect(await zk.exists("/new")).to.equal(null);
  });

  it("keeps a new ephemeral child of a znode that is to be deleted", async () => {
    const tree = await read();
    await zk.create("/new");
    const lines = await bringBack(tree, () => zk.create("/new/mine", "", { mode: "ephemeral" }));
    expect(lines.at(-1)).to.equal("done");
    expect(await zk.ephemerals()).to.deep.equal(["/new/mine"]);
  });

  for (const isGone of [true, false])
    it(`restores a sequential child without later name collisions if its parent ${isGone ? "is gone" : "is new"}`, async () => {
      const mode = "persistent-sequential";
      await zk.create("/jobs");
      for (let i = 0; i < 3; i++) await zk.create("/jobs/job-", "", { mode });
      const tree = await read();
      await zk.delete("/jobs", { recursive: true });
      if (!isGone) await zk.create("/jobs");
      await bringBack(tree, async () => {}, [], "/jobs/job-0000000001");
      for (const number of isGone ? [3, 4] : [2, 3])
        expect(await zk.create("/jobs/job-", "", { mode })).to.equal(`/jobs/job-000000000${number}`);
    });

  it("succeeds even if a lowered quota or a znode that is to be deleted leaves no headroom", async () => {
    const limits = "/zookeeper/quota/app/zookeeper_limits";
    for (const path of ["/app", "/app/a", "/app/b", "/zookeeper/quota/app"]) await zk.create(path);
    await zk.create("/zookeeper/quota/app/zookeeper_stats", "count=3,bytes=0");
    await zk.create(limits, "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=3");
    const tree = await read();
    await zk.delete("/app/b");
    await zk.set(limits, "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2");
    await bringBack(tree, async () => {});
    expect(await zk.children("/app")).to.have.members(["a", "b"]);
    await zk.delete("/app/b");
    await zk.create("/app/new");
    const lines = await bringBack(tree, async () => {});
    expect(lines.slice(-2)).to.deep.equal(["/app/b: a quota is exceeded; making room there first", "done"]);
    expect(await zk.children("/app")).to.have.members(["a", "b"]);
    expect(Buffer.from((await zk.get(limits)).data).toString()).to.include("countHardLimit=3");
  });

  it("restores ACLs that have changed", async () => {
    const acl = [{ scheme: "world", id: "anyone", perms: "ra" }];
    await zk.create("/app", "", { acl });
    const tree = await read();
    await zk.setAcl("/app", "open");
    expect(await bringBack(tree, async () => undefined)).to.include("changes the ACL of 1 znode: /app");
    expect((await zk.getAcl("/app")).acl).to.deep.equal(acl);
  });
});
