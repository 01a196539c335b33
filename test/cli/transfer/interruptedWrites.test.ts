import { createHash } from "node:crypto";
import { expect } from "chai";
import type { AclForm } from "../../../src/client/aclForm.ts";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { askThenWrite } from "../../../src/cli/transfer/askThenWrite.ts";
import { readServer, wantBelow } from "../../../src/cli/transfer/readServer.ts";

const digestOf = (user: string): string =>
  `${user}:${createHash("sha1").update(`${user}:secret`).digest("base64")}`;
const onlyFor = (user: string): AclForm => [{ scheme: "digest", id: digestOf(user), perms: "cdrwa" }];

describe("an interrupted restore", () => {
  let server: StartedServer;
  let admin: ZooKeeper;
  let anonymous: ZooKeeper;
  const sessions: ZooKeeper[] = [];

  async function connectAs(user?: string): Promise<ZooKeeper> {
    const zk = await connect(server.connectString);
    sessions.push(zk);
    if (user !== undefined) await zk.addAuth("digest", `${user}:secret`);
    return zk;
  }

  beforeEach(async () => {
    server = await startServer({ config: { "DigestAuthenticationProvider.superDigest": digestOf("super") } });
    admin = await connectAs("super");
    anonymous = await connectAs();
  });

  afterEach(async () => {
    for (const zk of sessions.splice(0)) await zk.close();
    await server.stop();
  });

  /**
   * Backs up /vault with the given ACL and sequence counter, and then deletes it. Returns a function that
   * restores it.
   */
  async function backUp(acl: AclForm, counter = 0) {
    await admin.create("/vault", "backed up", { acl });
    const valid = await readServer(admin, wantBelow(["/vault"]));
    const invalid = await readServer(admin, wantBelow(["/vault"]));
    await admin.delete("/vault");
    for (const tree of [valid, invalid]) tree.create("/vault/item", null, null, 0n, counter + 1, 9n, 1n);
    // The server rejects this znode, which interrupts the restore before the final ACLs are set.
    const invalidAcl = [{ perms: 1, id: { scheme: "unknown", id: "" } }];
    invalid.create("/vault/item/invalid", new Uint8Array(600_000), invalidAcl, 0n, 1, 10n, 1n);
    const { signal } = new AbortController();
    return async (zk: ZooKeeper, { isInterrupted }: { isInterrupted: boolean }): Promise<string> => {
      const tree = isInterrupted ? invalid : valid;
      const lines: string[] = [];
      const done = askThenWrite(
        zk,
        { tree, path: "/vault", deletes: true, isOnlyWay: () => false },
        {
          yes: true,
          raisesMax: Infinity,
          signal,
          say: (line) => lines.push(line),
          read: () => readServer(zk, wantBelow(["/vault"])),
        },
      );
      if (isInterrupted) expect(await done.catch(String)).to.include("/vault/item/invalid");
      else expect(await done).to.equal(0);
      expect(lines.join("\n")).not.to.include("has changed meanwhile");
      return lines.join("\n");
    };
  }

  const read = (zk: ZooKeeper): Promise<string> =>
    zk.get("/vault").then(
      ({ data }) => Buffer.from(data).toString(),
      (error: Error) => error.name,
    );

  it("does not expose a new znode whose counter needs several transactions", async () => {
    const restore = await backUp(onlyFor("app"), 2100);
    await restore(admin, { isInterrupted: true });
    const app = await connectAs("app");
    expect([await read(anonymous), await read(app)]).to.deep.equal(["NoAuthError", "backed up"]);
    await restore(admin, { isInterrupted: false });
    await app.create("/vault/new");
  });

  for (const user of ["super", "operator"])
    it(`by ${user} does not expose restored data under the ACL of an existing znode`, async () => {
      const restore = await backUp(onlyFor("app"));
      await admin.create("/vault", "live");
      const zk = await connectAs(user);
      await restore(zk, { isInterrupted: true });
      expect([await read(anonymous), await read(zk)]).to.deep.equal(["NoAuthError", "backed up"]);
      await restore(zk, { isInterrupted: false });
      expect((await admin.getAcl("/vault")).acl).to.have.length(1);
      expect(await read(await connectAs("app"))).to.equal("backed up");
    });

  for (const [name, acl] of [
    ["an open ACL", "open"],
    ["the ACL of another user", onlyFor("app")],
  ] as const)
    it(`grants ${name} only at the end`, async () => {
      const restore = await backUp(acl);
      await admin.create("/vault", "live", { acl: onlyFor("other") });
      const app = await connectAs("app");
      expect(await restore(admin, { isInterrupted: true })).to.include("/vault may have a restricted ACL");
      expect(await read(app)).to.equal("NoAuthError");
      expect(await restore(admin, { isInterrupted: false })).to.not.include("restricted");
      expect(await read(app)).to.equal("backed up");
    });
});
