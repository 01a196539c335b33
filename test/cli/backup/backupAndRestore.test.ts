import { execFile } from "node:child_process";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { once } from "node:events";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { expect } from "chai";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { goodBackups } from "../../support/badBackups.ts";
import { goldenDiskPath } from "../../support/goldenDisk.ts";
import { programWords } from "../../support/programWords.ts";
import { runTool, startTool } from "../toolProgram.ts";
import { skipUnless } from "../../support/platform.ts";

/** The SHA-1 digest of super:secret, in zoo.cfg format. */
const superDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";
const login = ["--auth", "digest:super:secret"];

describe("zabra backup and zabra restore", function () {
  this.timeout(60_000);
  let folder = "";
  let backups = "";
  let server: StartedServer;
  let zk: ZooKeeper;
  let admin = "";

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), "zabra-backup-"));
    backups = join(folder, "backups");
    const config = {
      "admin.serverPort": 0,
      "DigestAuthenticationProvider.superDigest": superDigest,
      extendedTypesEnabled: true,
    };
    server = await startServer({ dataDir: join(folder, "data"), config });
    admin = `http://127.0.0.1:${server.adminPort}`;
    zk = await connect(server.connectString);
  });

  afterEach(async () => {
    await zk.close();
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  const text = async (path: string): Promise<string> => Buffer.from((await zk.get(path)).data).toString();
  const restore = (...words: string[]) =>
    runTool("restore", backups, "--server", server.connectString, ...words, ...login);

  it("restore a subtree without disconnecting clients or reusing sequence numbers", async () => {
    await zk.create("/app", "before");
    await zk.create("/app/queue");
    for (let i = 0; i < 3; i++) await zk.create("/app/queue/job-", "", { mode: "persistent-sequential" });
    await zk.delete("/app/queue/job-0000000000");
    await zk.create("/other", "before");
    const taken = await runTool("backup", backups, "--from", admin, ...login);
    expect(taken.code, taken.stderr).to.equal(0);
    expect(taken.stdout.trim()).to.equal(join(backups, readdirSync(backups)[0]));

    await zk.delete("/app/queue", { recursive: true });
    await zk.set("/app", "after");
    await zk.set("/other", "after");
    await zk.create("/app/new");
    await zk.create("/app/mine", "", { mode: "ephemeral" });
    const { id } = zk.session;
    const restored = await restore("--path", "/app", "--yes");
    expect(restored.code, restored.stderr).to.equal(0);
    expect(restored.stderr).to.include("creates 3 znodes: /app/queue, /app/queue/job-0000000001");
    expect(restored.stderr).to.include("deletes 1 znode: /app/new");

    expect(zk.session).to.include({ id, state: "connected" });
    expect(await text("/app")).to.equal("before");
    expect(await text("/other")).to.equal("after");
    expect(await zk.children("/app")).to.deep.equal(["mine", "queue"]);
    expect(await zk.children("/app/queue")).to.deep.equal(["job-0000000001", "job-0000000002"]);
    const next = await zk.create("/app/queue/job-", "", { mode: "persistent-sequential" });
    expect(next).to.equal("/app/queue/job-0000000003");
  });

  it("authenticate by IP address when the server allows all local clients", async () => {
    const { code, stderr } = await runTool("backup", backups, "--from", admin, "--auth", "ip:");
    expect(code, stderr).to.equal(0);
    expect((await runTool("backup", backups, "--from", admin)).stderr).to.contain("--auth ip:");
  });

  it("change nothing and explain why if there is no terminal and no --yes", async () => {
    await zk.create("/app", "before");
    await runTool("backup", backups, "--from", admin, ...login);
    await zk.set("/app", "after");
    const { code, stderr } = await restore();
    expect(code).to.equal(1);
    expect(stderr).to.include("changes the data of 1 znode: /app");
    expect(stderr).to.include("nothing has changed: there is no terminal to ask; --yes");
    expect(await text("/app")).to.equal("after");
  });

  it("restore to a given zxid or time from the directories of a running server", async () => {
    await zk.create("/app", "one");
    const { mzxid } = await zk.set("/app", "two");
    const { mtime } = await zk.set("/app", "three");
    await new Promise<void>((later) => {
      // Ensure that the next transaction gets a later timestamp.
      const look = (): void => void (BigInt(Date.now()) > mtime ? later() : setImmediate(look));
      look();
    });
    await zk.set("/app", "four");
    const taken = await runTool("backup", backups, "--from", join(folder, "data"));
    expect(taken.code, taken.stderr).to.equal(0);
    const at = new Date(Number(mtime)).toISOString();
    expect((await restore("--time", at, "--yes")).code).to.equal(0);
    expect(await text("/app")).to.equal("three");
    expect((await restore("--zxid", `0x${mzxid.toString(16)}`, "--yes")).code).to.equal(0);
    expect(await text("/app")).to.equal("two");
    const late = await restore("--zxid", "0x100000000", "--yes");
    expect(late.code).to.equal(1);
    expect(late.stderr).to.match(/reaches to 0x\w+, so the state at 0x100000000 is not known/);
    const early = await restore("--time", "2001-01-01", "--yes");
    expect(early.code).to.equal(1);
    expect(early.stderr).to.match(/reaches back to \d{4}-/);
  });

  it("apply --gzip to a directory source and reject options that have no effect", async () => {
    await zk.create("/app", "one");
    const taken = await runTool("backup", backups, "--from", join(folder, "data"), "--gzip");
    expect(taken.code, taken.stderr).to.equal(0);
    const names = readdirSync(join(taken.stdout.trim(), "version-2"));
    expect(names.filter((name) => name.startsWith("snapshot."))).to.deep.equal(["snapshot.0.gz"]);
    expect((await runTool("export", backups)).stdout).to.include('{"path":"/app","data":"one"}');
    const refused = await runTool("backup", backups, "--from", admin, "--logs", folder, ...login);
    expect(refused.stderr).to.include(`so --logs ${folder} has no effect: leave it out`);
  });

  it("detect that a server's logs are in a separate directory", async () => {
    const [data, logs] = ["apart", "logs"].map((name) => join(folder, name));
    const config = { "admin.enableServer": false, dataLogDir: logs };
    const apart = await startServer({ dataDir: data, config });
    const client = await connect(apart.connectString);
    await client.create("/app");
    await client.close();
    const blind = await runTool("backup", backups, "--from", data);
    expect(blind.code).to.equal(2);
    expect(blind.stderr).to.include("name the dataLogDir of zoo.cfg with --logs");
    expect(readdirSync(backups)).to.deep.equal([]);
    const old = await runTool("export", data);
    expect(old.stderr).to.include("name that with --logs");
    const taken = await runTool("backup", backups, "--from", data, "--logs", logs);
    expect(taken.code, taken.stderr).to.equal(0);
    expect((await runTool("export", backups)).stdout).to.include('"/app"');
    await apart.stop();
  });

  it("reject a member whose log directory has been replaced", async () => {
    const data = join(folder, "data");
    writeFileSync(join(data, "version-2", "expectedDirectoryId"), "1");
    const { code, stderr } = await runTool("backup", backups, "--from", data);
    expect(code).to.equal(1);
    expect(stderr).to.include("is not the log directory of the member");
  });

  it("reject a log whose last record is complete but has a wrong length", async () => {
    const data = goldenDiskPath("damaged_len_beyond/data");
    const { code, stderr } = await runTool("backup", backups, "--from", data);
    expect(code).to.equal(1);
    expect(stderr).to.include("is damaged at offset");
  });

  it("keep the new backup even if an older one has a future timestamp in its name", async () => {
    await zk.create("/app", "old");
    const back = (...words: string[]) => runTool("backup", backups, "--from", join(folder, "data"), ...words);
    const toCome = join(backups, "2136-01-01T00-00-00Z");
    renameSync((await back()).stdout.trim(), toCome);
    await zk.set("/app", "new");
    const { stdout: taken, stderr } = await back("--keep", "2");
    expect(stderr).to.include(`${toCome} is named after a time to come, so a clock was wrong`);
    expect((await runTool("export", backups, "--path", "/app")).stdout).to.include('"new"');
    const last = (await back("--keep", "2")).stdout;
    expect(readdirSync(backups).map((name) => join(backups, name))).to.deep.equal([
      taken.trim(),
      last.trim(),
    ]);
  });

  it("keep a lost history, list it as a restore candidate, and delete it only on request", async () => {
    await zk.create("/app", "before");
    const before = (await runTool("backup", backups, "--from", join(folder, "data"))).stdout.trim();
    const anew = await startServer({
      dataDir: join(folder, "anew"),
      config: { "admin.enableServer": false },
    });
    try {
      const client = await connect(anew.connectString);
      await client.create("/other");
      await client.close();
      const args = ["--from", join(folder, "anew"), "--keep", "1", "--quiet"];
      expect((await runTool("backup", backups, ...args)).stderr)
        .to.include(`kept ${before}: of another ensemble`)
        .and.include("To restore that history")
        .and.not.include("--delete-history");
      expect(await runTool("backup", backups, ...args)).to.deep.equal({ code: 0, stdout: "", stderr: "" });
    } finally {
      await anew.stop();
    }
    expect(readdirSync(backups)).to.have.length(2);
    const { code, stderr } = await restore("--yes");
    expect(code).to.equal(1);
    expect(stderr).to.include("has backups of 2 histories");
    expect(stderr).to.match(new RegExp(`${basename(before)}'?  taken \\S+Z, zxid 0x2, \\d znodes\n`));
    const deleted = await runTool("backup", backups, "--delete-history", before, "--force", "--list");
    expect(deleted.stdout, deleted.stderr).to.include("History 1 of 1").and.not.include(before);
    const last = await runTool("backup", backups, "--delete-history", readdirSync(backups)[0]);
    expect([last.code, readdirSync(backups).length]).to.deep.equal([1, 1]);
  });

  it("summarize other histories in one line and suggest the configured delete command", async () => {
    const args = [...programWords, "backup", backups, "--from", join(folder, "data"), "--keep", "1", "-q"];
    const env = { ZABRA_DELETE_BACKUP_COMMAND: "delete-job {}" };
    mkdirSync(join(backups, "2020-01-01T00-00-00Z"), { recursive: true });
    let stderr = "";
    for (const path of ["/one", "/two", "/three"]) {
      await zk.create(path);
      ({ stderr } = await promisify(execFile)(process.execPath, args, { env }));
      await zk.delete(path);
    }
    expect(stderr).to.match(/^kept .* also kept: 1\..*\nkept .* unreadable.* run: delete-job .*Z'?\n$/);
  });

  it("reject an empty source unless --force is given", async () => {
    await runTool("backup", backups, "--from", admin, ...login);
    await zk.create("/app", "precious");
    const { code, stderr } = await restore("--yes");
    expect([code, await text("/app")]).to.deep.equal([1, "precious"]);
    expect(stderr).to.include("is empty").and.include("--force");
    const imported = await runTool("import", "-", "--yes", "--server", server.connectString);
    expect([imported.code, imported.stderr.includes("standard input is empty")]).to.deep.equal([1, true]);
    expect((await restore("--yes", "--force")).code).to.equal(0);
    expect(await zk.exists("/app")).to.equal(null);
  });

  it("fail with --yes if the time is out of range or the path is ephemeral", async () => {
    await zk.create("/app", "before");
    await zk.create("/lock", "", { mode: "ephemeral" });
    await runTool("backup", backups, "--from", admin, ...login);
    await zk.set("/app", "after");
    const late = await restore("--yes", "--time", "2200-01-01");
    expect([late.code, await text("/app")]).to.deep.equal([1, "after"]);
    expect(late.stderr).to.include("is later than the newest backup");
    expect((await restore("--yes", "--path", "/lock")).stderr).to.include("has no persistent znode /lock");
  });

  it("make a backup readable by others only if its parent directory is", async function () {
    skipUnless(this, "fileModes");
    const modesIn = async (parent: string): Promise<string[]> => {
      const { stdout } = await runTool("backup", parent, "--from", join(folder, "data"));
      const taken = stdout.trim();
      const paths = [parent, taken, join(taken, "version-2"), join(taken, "version-2", "snapshot.0")];
      return paths.map((path) => (statSync(path).mode & 0o777).toString(8));
    };
    expect(await modesIn(backups)).to.deep.equal(["700", "700", "700", "600"]);
    const shared = join(folder, "shared");
    mkdirSync(shared);
    chmodSync(shared, 0o750);
    expect(await modesIn(shared)).to.deep.equal(["750", "750", "750", "640"]);
  });

  it("keep older backups if the server's files do not match their digest", async () => {
    await zk.create("/app", "right");
    const data = join(folder, "data");
    const back = () => runTool("backup", backups, "--from", data, "--keep", "1");
    expect((await back()).stderr).not.to.include("digest");
    const log = join(data, "version-2", "log.1");
    const bytes = readFileSync(log);
    // A record consists of an 8-byte checksum, a 4-byte body length, the body and an end marker.
    let record = 16;
    const bodyEnd = (): number => record + 12 + bytes.readUInt32BE(record + 8);
    while (!bytes.subarray(record, bodyEnd()).includes("right")) record = bodyEnd() + 1;
    bytes.write("wrong", bytes.indexOf("right"));
    let [low, high] = [1, 0];
    for (const byte of bytes.subarray(record + 12, bodyEnd())) {
      low = (low + byte) % 65521;
      high = (high + low) % 65521;
    }
    bytes.writeUInt32BE(high * 65536 + low, record + 4);
    writeFileSync(log, bytes);
    const { code, stderr } = await back();
    expect(code, stderr).to.equal(0);
    expect(stderr).to.include("the znodes do not fit their digest").and.include("JVM charsets");
    expect(readdirSync(backups)).to.have.length(2);
  });

  describe("with a misbehaving AdminServer", () => {
    let http: Server;
    let answer: (send: (piece?: Buffer) => void, cut: () => void) => void;

    let refusals = 0;

    beforeEach(async () => {
      http = createServer((_request, response) => {
        if (refusals-- > 0) return void response.writeHead(429).end("{}");
        const { length } = goodBackups().none;
        response.writeHead(200, { last_zxid: "0x59", "content-length": length });
        answer(
          (piece) => void (piece === undefined ? response.end() : response.write(piece)),
          () => response.destroy(),
        );
      });
      http.listen(0, "127.0.0.1");
      await once(http, "listening");
      admin = `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
    });

    afterEach(() => {
      http.closeAllConnections();
      http.close();
    });

    it("retry when the server rate-limits snapshot requests", async () => {
      answer = (send) => {
        send(goodBackups().none);
        send();
      };
      refusals = 3;
      const { code, stderr } = await runTool("backup", backups, "--from", admin);
      expect(code, stderr).to.equal(0);
      refusals = 4;
      expect((await runTool("backup", backups, "--from", admin)).stderr).to.include("status 429");
    });

    it("leave no partial backup if the connection breaks", async () => {
      const { none } = goodBackups();
      answer = (send, cut) => {
        send(none.subarray(0, none.length / 2));
        setImmediate(cut);
      };
      const { code, stderr } = await runTool("backup", backups, "--from", admin);
      expect(code).to.equal(1);
      expect(stderr).to.match(/the connection broke in the middle of the snapshot/);
      expect(readdirSync(backups)).to.deep.equal([]);
    });

    it("leave no partial backup if the data is corrupted in transit", async () => {
      const damaged = Buffer.from(goodBackups().none);
      damaged[Math.floor(damaged.length / 2)] ^= 1;
      answer = (send) => {
        send(damaged);
        send();
      };
      const { code, stderr } = await runTool("backup", backups, "--from", admin);
      expect(code).to.equal(1);
      expect(stderr).to.match(/is no usable snapshot/);
      expect(readdirSync(backups)).to.deep.equal([]);
    });

    it("clean up after an interrupted or killed backup", async function () {
      skipUnless(this, "signals");
      const asked = new Promise<void>((resolve) => {
        answer = (send) => {
          send(goodBackups().none.subarray(0, 100));
          resolve();
        };
      });
      const first = startTool("backup", backups, "--from", admin);
      await asked;
      first.child.kill("SIGINT");
      const { code, stderr } = await first.outcome;
      expect({ code, stderr }).to.deep.equal({
        code: 1,
        stderr: "zabra backup: stopped, and nothing of the backup is left\n",
      });
      expect(readdirSync(backups)).to.deep.equal([]);

      const again = new Promise<void>((resolve) => {
        answer = () => resolve();
      });
      const killed = startTool("backup", backups, "--from", admin);
      await again;
      killed.child.kill("SIGKILL");
      await killed.outcome;
      expect(readdirSync(backups).filter((name) => !name.startsWith(".unfinished"))).to.deep.equal([]);
      answer = (send) => {
        send(goodBackups().none);
        send();
      };
      const { stdout } = await runTool("backup", backups, "--from", admin);
      expect(readdirSync(backups).map((name) => join(backups, name))).to.deep.equal([stdout.trim()]);
    });
  });

  it("read compressed snapshots and reject files that are not snapshots", async () => {
    for (const [compression, bytes] of Object.entries(goodBackups())) {
      const file = join(folder, `backup-${compression}`);
      writeFileSync(file, bytes);
      const { code, stdout, stderr } = await runTool("export", file, "--path", "/");
      expect(code, stderr).to.equal(0);
      expect(stdout.split("\n")[0]).to.match(/^\{"path":"\/"/);
    }
    const log = join(folder, "log.1");
    writeFileSync(log, "ZKLG");
    expect((await runTool("export", log)).stderr).to.include("is a transaction log; name its folder");
  });
});
