import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect } from "chai";
import { connect, NoAuthError, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { createLog } from "../../src/server/log/log.ts";
import { runServer, type Server } from "../../src/server/server.ts";
import { join } from "../support/portablePaths.ts";

const credentials = "bob:päсs";
const idOf = (text: string): string => `bob:${createHash("sha1").update(text).digest("base64")}`;
/** The IDs that ZooKeeper stores for these credentials under each charset. */
const legacyIds: Record<string, string> = {
  "US-ASCII": idOf(`bob:p${"\ufffd".repeat(4)}s`),
  "US-ASCII, before ZooKeeper 3.7": idOf("bob:p????s"),
  "ISO-8859-1": idOf("bob:pÃ¤Ñ\u0081s"),
  "windows-1252": idOf("bob:pÃ¤Ñ\ufffds"),
};

describe("digest credentials that ZooKeeper decoded in another charset", () => {
  let server: Server;
  let folder: string;
  const lines: string[] = [];
  const clients: ZooKeeper[] = [];

  async function open(auth?: string): Promise<ZooKeeper> {
    const zk = await connect(
      `127.0.0.1:${server.address.port}`,
      auth === undefined ? {} : { auth: [{ scheme: "digest", auth }] },
    );
    clients.push(zk);
    return zk;
  }

  async function creatorIds(zk: ZooKeeper, path: string): Promise<unknown[]> {
    await zk.create(path, "", { acl: "creator" });
    return (await zk.getAcl(path)).acl.map(({ id }) => id);
  }

  async function start(config: Record<string, string>, charset?: string): Promise<void> {
    lines.length = 0;
    const destination = { write: (line: string) => void lines.push(line) };
    const log = createLog({ level: "warn", terminal: false, destination });
    const defines = charset === undefined ? [] : [`-Dfile.encoding=${charset}`];
    folder = mkdtempSync(join(tmpdir(), "zabra-charsets-"));
    const file = join(folder, "zoo.cfg");
    const settings = {
      ...config,
      dataDir: folder,
      clientPort: 0,
      clientPortAddress: "127.0.0.1",
      "admin.enableServer": false,
    };
    writeFileSync(
      file,
      Object.entries(settings)
        .map(([key, value]) => `${key}=${value}\n`)
        .join(""),
    );
    server = await runServer(loadConfig({ file, env: { SERVER_JVMFLAGS: defines.join() } }).config, { log });
  }

  async function stop(): Promise<void> {
    for (const zk of clients.splice(0)) await zk.close();
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  }

  afterEach(stop);

  async function expectDenied(auth: string, path: string): Promise<void> {
    const denied = await (await open(auth)).get(path).catch((error: unknown) => error);
    expect(denied, auth).to.be.instanceOf(NoAuthError);
  }

  async function protect(path: string, id: string): Promise<void> {
    await (await open()).create(path, "secret", { acl: [{ scheme: "digest", id, perms: "cdrwa" }] });
  }

  for (const [title, id] of Object.entries(legacyIds)) {
    const [charset] = title.split(",");

    it(`match an ACL from ${title} if file.encoding is set to that charset`, async () => {
      await start({}, charset);
      await protect("/old", id);
      const storedId = legacyIds[charset];
      expect(await creatorIds(await open(credentials), "/old/new")).to.deep.equal([storedId]);
      await expectDenied("bob:wröng", "/old");
    });

    it(`do not match an ACL from ${title} by default, and the log suggests file.encoding`, async () => {
      await start({});
      await protect("/old", id);
      await expectDenied(credentials, "/old");
      expect(lines.join()).to.include(`-Dfile.encoding=${charset}`);
    });

    it(`match a superDigest from ${title} only if file.encoding is set to that charset`, async () => {
      const config = { "DigestAuthenticationProvider.superDigest": id };
      await start(config, "KOI8-R");
      await protect("/locked", "other:hash");
      await expectDenied(credentials, "/locked");
      expect(lines.join()).to.include(`-Dfile.encoding=${charset}`);
      await stop();
      await start(config, charset);
      await protect("/locked", "other:hash");
      expect((await (await open(credentials)).set("/locked", "x")).version).to.equal(1);
    });
  }

  for (const [right, wrong] of [
    ["bob:Why??not", "bob:Whyénot"],
    ["bob:眉", "bob:ü"],
  ])
    it(`never treat ${wrong} as equivalent to ${right} by default`, async () => {
      await start({ "DigestAuthenticationProvider.superDigest": idOf(right) });
      await protect("/own", idOf(right));
      await expectDenied(wrong, "/own");
      await (await open(right)).get("/own");
    });
});
