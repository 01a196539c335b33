import { createHash } from "node:crypto";
import { expect } from "chai";
import { connect, NoAuthError, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../src/index.ts";

const credentials = "bob:päсs";
const idOf = (text: string): string => `bob:${createHash("sha1").update(text).digest("base64")}`;
/** The ids that ZooKeeper stores for these credentials. */
const legacyIds = {
  "US-ASCII": idOf(`bob:p${"\ufffd".repeat(4)}s`),
  "US-ASCII, before ZooKeeper 3.7": idOf("bob:p????s"),
  "ISO-8859-1": idOf("bob:pÃ¤Ñ\u0081s"),
  "windows-1252": idOf("bob:pÃ¤Ñ\ufffds"),
};

describe("digest credentials that ZooKeeper decoded in another charset", () => {
  let server: StartedServer;
  const clients: ZooKeeper[] = [];

  async function open(auth?: string): Promise<ZooKeeper> {
    const zk = await connect(
      server.connectString,
      auth === undefined ? {} : { auth: [{ scheme: "digest", auth }] },
    );
    clients.push(zk);
    return zk;
  }

  async function creatorIds(zk: ZooKeeper, path: string): Promise<unknown[]> {
    await zk.create(path, "", { acl: "creator" });
    return (await zk.getAcl(path)).acl.map(({ id }) => id);
  }

  afterEach(async () => {
    for (const zk of clients.splice(0)) await zk.close();
    await server.stop();
  });

  for (const [charset, id] of Object.entries(legacyIds))
    it(`match an ACL from ${charset}, and are not stored in new ACLs`, async () => {
      server = await startServer();
      const admin = await open();
      await admin.create("/old", "secret", { acl: [{ scheme: "digest", id, perms: "cdrwa" }] });
      expect(await creatorIds(await open(credentials), "/old/new")).to.deep.equal([idOf(credentials)]);
      const denied = await (await open("bob:wröng")).get("/old").catch((error: unknown) => error);
      expect(denied).to.be.instanceOf(NoAuthError);
    });

  it("match the super user's digest", async () => {
    const config = { "DigestAuthenticationProvider.superDigest": legacyIds["US-ASCII"] };
    server = await startServer({ config });
    const zk = await open(credentials);
    await zk.create("/locked", "", { acl: "read" });
    expect((await zk.set("/locked", "x")).version).to.equal(1);
  });
});
