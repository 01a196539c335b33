import { expect } from "chai";
import { reconcile } from "../../../src/cli/transfer/applyImportOrRestore.ts";
import { readServerTree } from "../../../src/cli/transfer/readServerTree.ts";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";

describe("reconcile", () => {
  let server: StartedServer;
  let zk: ZooKeeper;
  const readTree = () => readServerTree(zk, () => null);

  beforeEach(async () => {
    server = await startServer({ config: { enforceQuota: true } });
    zk = await connect(server.connectString);
  });

  afterEach(async () => {
    await zk.close();
    await server.stop();
  });

  /**
   * Restores the server to `tree` and returns the output lines. `concurrentWrite` simulates client activity
   * between the first read and the first write. `promptAnswers` are the user's responses to confirmation
   * prompts; an empty array disables prompting.
   */
  async function restore(
    tree: Awaited<ReturnType<typeof readTree>>,
    concurrentWrite: () => Promise<unknown>,
    promptAnswers: boolean[] = [],
    path = "/",
  ) {
    const isInteractive = promptAnswers.length > 0;
    const outputLines: string[] = [];
    let readCount = 0;
    const target = { tree, path, shouldPrune: true, isAncestorOnly: () => false };
    const code = await reconcile(zk, target, {
      skipConfirmation: !isInteractive,
      confirm: async () => promptAnswers.shift() ?? false,
      maxSequenceSkips: 100,
      signal: new AbortController().signal,
      print: (line) => void outputLines.push(line),
      readTree: async () => {
        const currentTree = await readTree();
        if (readCount++ === 0) await concurrentWrite();
        return currentTree;
      },
    });
    expect(code).to.equal(outputLines.at(-1)?.startsWith("done") === true ? 0 : 1);
    expect(promptAnswers).to.deep.equal([]);
    return outputLines;
  }

  it("rereads the tree if a client modifies a znode during the restore", async () => {
    await zk.create("/app", "wanted");
    const tree = await readTree();
    await zk.set("/app", "first");
    const outputLines = await restore(tree, () => zk.set("/app", "second"));
    expect(outputLines).to.deep.equal([
      "changes the data of 1 znode: /app",
      "/app was modified concurrently; recomputing the remaining changes",
      "done",
    ]);
    expect(Buffer.from((await zk.get("/app")).data).toString()).to.equal("wanted");
  });

  it("prompts again before deleting a znode that was created after the first prompt", async () => {
    await zk.create("/app", "wanted");
    const tree = await readTree();
    await zk.set("/app", "first");
    const outputLines = await restore(tree, async () => {
      await zk.set("/app", "second");
      await zk.create("/precious");
    }, [true, false]);
    expect(outputLines.slice(2)).to.deep.equal(["additional change: deletes 1 znode: /precious"]);
    expect(await zk.exists("/precious")).not.to.equal(null);
  });

  it("gives up after 10 attempts if a client keeps modifying a znode", async () => {
    await zk.create("/app", "wanted");
    const tree = await readTree();
    await zk.set("/app", "other");
    const readThenModify = async () => {
      const currentTree = await readTree();
      await zk.set("/app", "other");
      return currentTree;
    };
    const error: unknown = await reconcile(
      zk,
      { tree, path: "/", shouldPrune: true, isAncestorOnly: () => false },
      {
        skipConfirmation: true,
        maxSequenceSkips: 0,
        signal: new AbortController().signal,
        print: () => {},
        readTree: readThenModify,
      },
    ).catch((rejection: unknown) => rejection);
    expect(String(error)).to.include(
      "giving up after 10 attempts because /app was modified concurrently; stop the clients that write to it",
    );
  });

  it("reports that no changes were made if aborted while reading the tree", async () => {
    const tree = await readTree();
    const signal = AbortSignal.abort();
    const abortedRestore = reconcile(
      zk,
      { tree, path: "/", shouldPrune: true, isAncestorOnly: () => false },
      {
        skipConfirmation: true,
        maxSequenceSkips: 0,
        signal,
        readTree: () => readServerTree(zk, () => null, signal),
      },
    );
    const error: unknown = await abortedRestore.catch((rejection: unknown) => rejection);
    expect(error).to.include({ name: "ZabraError", message: "interrupted; no changes were made" });
  });

  it("does not prompt again for new children of a znode already confirmed for deletion", async () => {
    const tree = await readTree();
    await zk.create("/new");
    const outputLines = await restore(tree, () => zk.create("/new/child"), [true]);
    expect(outputLines.at(-1)).to.equal("done");
    expect(await zk.exists("/new")).to.equal(null);
  });

  it("keeps a concurrently created ephemeral znode whose parent is scheduled for deletion", async () => {
    const tree = await readTree();
    await zk.create("/new");
    const outputLines = await restore(tree, () => zk.create("/new/mine", "", { mode: "ephemeral" }));
    expect(outputLines.at(-1)).to.equal("done, except that active sessions prevent deleting 1 znode: /new");
    expect(await zk.ephemerals()).to.deep.equal(["/new/mine"]);
  });

  for (const isParentMissing of [true, false])
    it(`advances the sequence counter past a restored child if the parent ${isParentMissing ? "was deleted" : "was recreated"}`, async () => {
      const mode = "persistent-sequential";
      await zk.create("/jobs");
      for (let i = 0; i < 3; i++) await zk.create("/jobs/job-", "", { mode });
      const tree = await readTree();
      await zk.delete("/jobs", { recursive: true });
      if (!isParentMissing) await zk.create("/jobs");
      await restore(tree, async () => {}, [], "/jobs/job-0000000001");
      for (const sequence of isParentMissing ? [3, 4] : [2, 3])
        expect(await zk.create("/jobs/job-", "", { mode })).to.equal(`/jobs/job-000000000${sequence}`);
    });

  it("restores znodes even if the current quota is already exhausted", async () => {
    const limitsPath = "/zookeeper/quota/app/zookeeper_limits";
    for (const path of ["/app", "/app/a", "/app/b", "/zookeeper/quota/app"]) await zk.create(path);
    await zk.create("/zookeeper/quota/app/zookeeper_stats", "count=3,bytes=0");
    await zk.create(limitsPath, "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=3");
    const tree = await readTree();
    await zk.delete("/app/b");
    await zk.set(limitsPath, "count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2");
    await restore(tree, async () => {});
    expect(await zk.children("/app")).to.have.members(["a", "b"]);
    await zk.delete("/app/b");
    await zk.create("/app/new");
    const outputLines = await restore(tree, async () => {});
    expect(outputLines.slice(-2)).to.deep.equal(["/app/b: quota exceeded; freeing up quota first", "done"]);
    expect(await zk.children("/app")).to.have.members(["a", "b"]);
    expect(Buffer.from((await zk.get(limitsPath)).data).toString()).to.include("countHardLimit=3");
  });

  it("restores ACLs that have changed", async () => {
    const acl = [{ scheme: "world", id: "anyone", perms: "ra" }];
    await zk.create("/app", "", { acl });
    const tree = await readTree();
    await zk.setAcl("/app", "open");
    expect(await restore(tree, async () => undefined)).to.include("changes the ACL of 1 znode: /app");
    expect((await zk.getAcl("/app")).acl).to.deep.equal(acl);
  });
});
