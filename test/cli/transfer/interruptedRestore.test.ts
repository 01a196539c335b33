import { createHash } from "node:crypto";
import { expect } from "chai";
import { reconcile } from "../../../src/cli/transfer/applyImportOrRestore.ts";
import { createSubtreeFilter, readServerTree } from "../../../src/cli/transfer/readServerTree.ts";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import type { AclSpec } from "../../../src/client/operationCodec.ts";
import type { Tree } from "../../../src/core/tree/tree.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";

const computeDigest = (user: string): string =>
  `${user}:${createHash("sha1").update(`${user}:secret`).digest("base64")}`;
const createUserAcl = (user: string): AclSpec => [
  { scheme: "digest", id: computeDigest(user), perms: "cdrwa" },
];

describe("an interrupted restore", () => {
  let server: StartedServer;
  let adminClient: ZooKeeper;
  let anonymousClient: ZooKeeper;
  const clients: ZooKeeper[] = [];

  async function connectAs(user?: string): Promise<ZooKeeper> {
    const zk = await connect(server.connectString);
    clients.push(zk);
    if (user !== undefined) await zk.addAuth("digest", `${user}:secret`);
    return zk;
  }

  beforeEach(async () => {
    server = await startServer({
      config: { "DigestAuthenticationProvider.superDigest": computeDigest("super") },
    });
    adminClient = await connectAs("super");
    anonymousClient = await connectAs();
  });

  afterEach(async () => {
    for (const zk of clients.splice(0)) await zk.close();
    await server.stop();
  });

  /**
   * Backs up /vault with the given ACL and sequence counter, and then deletes /vault. Returns a function that
   * restores the backup.
   */
  async function backUpAndDeleteVault(acl: AclSpec, sequenceCounter = 0, addZnodes?: (tree: Tree) => void) {
    await adminClient.create("/vault", "backed up", { acl });
    const validTree = await readServerTree(adminClient, createSubtreeFilter(["/vault"]));
    const invalidTree = await readServerTree(adminClient, createSubtreeFilter(["/vault"]));
    await adminClient.delete("/vault");
    addZnodes?.(validTree);
    for (const tree of [validTree, invalidTree])
      tree.create("/vault/item", null, null, 0n, sequenceCounter + 1, 9n, 1n);
    // The server rejects this znode, which interrupts the restore before the final ACLs are set.
    const invalidAcl = [{ perms: 1, id: { scheme: "unknown", id: "" } }];
    invalidTree.create("/vault/item/invalid", new Uint8Array(600_000), invalidAcl, 0n, 1, 10n, 1n);
    const { signal } = new AbortController();
    return async (zk: ZooKeeper, { isInterrupted }: { isInterrupted: boolean }): Promise<string> => {
      const tree = isInterrupted ? invalidTree : validTree;
      const outputLines: string[] = [];
      const restorePromise = reconcile(
        zk,
        { tree, path: "/vault", shouldPrune: true, isAncestorOnly: () => false },
        {
          skipConfirmation: true,
          maxSequenceSkips: Infinity,
          signal,
          print: (line) => outputLines.push(line),
          readTree: () => readServerTree(zk, createSubtreeFilter(["/vault"])),
        },
      );
      if (isInterrupted) expect(await restorePromise.catch(String)).to.include("/vault/item/invalid");
      else expect(await restorePromise).to.equal(0);
      expect(outputLines.join("\n")).not.to.include("was modified concurrently");
      return outputLines.join("\n");
    };
  }

  const readVault = (zk: ZooKeeper): Promise<string> =>
    zk.get("/vault").then(
      ({ data }) => Buffer.from(data).toString(),
      (error: Error) => error.name,
    );

  it("keeps a new znode protected even if advancing its sequence counter takes several transactions", async () => {
    const restore = await backUpAndDeleteVault(createUserAcl("app"), 2100);
    expect(await restore(adminClient, { isInterrupted: true })).to.include("may have a restricted ACL");
    const appClient = await connectAs("app");
    expect([await readVault(anonymousClient), await readVault(appClient)]).to.deep.equal([
      "NoAuthError",
      "backed up",
    ]);
    await restore(adminClient, { isInterrupted: false });
    await appClient.create("/vault/new");
  });

  for (const user of ["super", "operator"])
    it(`does not expose restored data through a znode's previous open ACL (user ${user})`, async () => {
      const restore = await backUpAndDeleteVault(createUserAcl("app"));
      await adminClient.create("/vault", "live");
      const zk = await connectAs(user);
      await restore(zk, { isInterrupted: true });
      expect([await readVault(anonymousClient), await readVault(zk)]).to.deep.equal([
        "NoAuthError",
        "backed up",
      ]);
      await restore(zk, { isInterrupted: false });
      expect((await adminClient.getAcl("/vault")).acl).to.have.length(1);
      expect(await readVault(await connectAs("app"))).to.equal("backed up");
    });

  for (const [name, acl] of [
    ["user", createUserAcl("app")],
    ["address", [{ scheme: "ip", id: "10.0.0.0/8", perms: "cdrwa" }]],
  ] as const)
    it(`changes nothing if an unauthenticated session would expose the data of another ${name}`, async () => {
      const restore = await backUpAndDeleteVault(acl);
      await adminClient.create("/vault", "live");
      const before = await adminClient.getAcl("/vault");
      expect(await restore(await connectAs(), { isInterrupted: false }).catch(String)).to.include(
        "/vault: an unauthenticated session",
      );
      expect(await adminClient.getAcl("/vault")).to.deep.equal(before);
    });

  it("changes nothing if the ACL of a new parent would lock the session out", async () => {
    const restore = await backUpAndDeleteVault(createUserAcl("app"), 0, (tree) => {
      const acl = [{ perms: 31, id: { scheme: "digest", id: computeDigest("app") } }];
      tree.create("/vault/parent", null, acl, 0n, 1, 7n, 1n);
      tree.create("/vault/parent/child", null, acl, 0n, 1, 8n, 1n);
    });
    await adminClient.create("/vault", "live");
    const before = await adminClient.getAcl("/vault");
    expect(await restore(await connectAs("operator"), { isInterrupted: false }).catch(String)).to.include(
      "/vault/parent: the new znode's ACL",
    );
    expect(await adminClient.getAcl("/vault")).to.deep.equal(before);
    await restore(await connectAs("app"), { isInterrupted: false });
    expect(await readVault(adminClient)).to.equal("backed up");
  });

  it("restricts a znode to an ip ACL and resumes without the digest scheme", async () => {
    await Promise.all(clients.splice(0).map((zk) => zk.close()));
    await server.stop();
    server = await startServer({ config: { "DigestAuthenticationProvider.enabled": false } });
    adminClient = await connectAs();
    const acl = [{ scheme: "ip", id: "127.0.0.0/8", perms: "r" }] as const;
    const restore = await backUpAndDeleteVault(acl);
    await adminClient.create("/vault", "live");
    await restore(await connectAs(), { isInterrupted: true });
    expect((await adminClient.getAcl("/vault")).acl.map(({ scheme }) => scheme)).to.deep.equal(["ip", "ip"]);
    await restore(await connectAs(), { isInterrupted: false });
    expect((await adminClient.getAcl("/vault")).acl).to.deep.equal(acl);
    expect(await readVault(adminClient)).to.equal("backed up");
  });

  it("lets an unauthenticated session resume if anyone may read the znode", async () => {
    const restore = await backUpAndDeleteVault([{ scheme: "world", id: "anyone", perms: "r" }]);
    await adminClient.create("/vault", "live");
    await restore(await connectAs(), { isInterrupted: true });
    await restore(await connectAs(), { isInterrupted: false });
    expect(await readVault(anonymousClient)).to.equal("backed up");
  });

  for (const [name, acl] of [
    ["an open ACL", "open"],
    ["another user's ACL", createUserAcl("app")],
  ] as const)
    it(`applies ${name} only after all data is restored`, async () => {
      const restore = await backUpAndDeleteVault(acl);
      await adminClient.create("/vault", "live", { acl: createUserAcl("other") });
      const appClient = await connectAs("app");
      expect(await restore(adminClient, { isInterrupted: true })).to.include(
        "/vault may have a restricted ACL",
      );
      expect(await readVault(appClient)).to.equal("NoAuthError");
      expect(await restore(adminClient, { isInterrupted: false })).to.not.include("restricted");
      expect(await readVault(appClient)).to.equal("backed up");
    });
});
