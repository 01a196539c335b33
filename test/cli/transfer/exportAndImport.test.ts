import { execFileSync, spawn } from "node:child_process";
import { lstatSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { once } from "node:events";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { expect } from "chai";
import { connect, NoAuthError, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { runTool, spawnTool } from "../toolProgram.ts";
import { skipUnless } from "../../support/platform.ts";
import { shellWord } from "../../../src/node/shellWord.ts";

describe("zabra export and zabra import", function () {
  this.timeout(60_000);
  let folder = "";
  let file = "";
  let server: StartedServer;
  let zk: ZooKeeper;

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), "zabra-import-"));
    file = join(folder, "znodes.jsonl");
    const config = {
      "admin.serverPort": 0,
      // The SHA-1 digest of super:secret.
      "DigestAuthenticationProvider.superDigest": "super:lK75jTNcA+U9vtVEw5vB51mj/w4=",
      extendedTypesEnabled: true,
      enforceQuota: true,
    };
    server = await startServer({ dataDir: join(folder, "data"), config });
    zk = await connect(server.connectString);
  });

  afterEach(async () => {
    await zk.close();
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  const importFile = () => runTool("import", file, "--yes", "--server", server.connectString);
  const auth = ["--auth", "digest:super:secret"];

  it("round-trip znodes with ACLs, TTLs, containers and quotas", async () => {
    const lines = [
      '{"path":"/","data":""}',
      '{"path":"/app","data":"text","next":5000}',
      '{"path":"/app/a","base64":"AAE=","acl":["world:anyone:r","digest:bob:aGFzaA==:cdrwa"]}',
      '{"path":"/app/box","data":null,"container":true}',
      '{"path":"/app/box/thing","data":""}',
      '{"path":"/app/soon-gone","data":"é","ttlMs":600000}',
      '{"path":"/zookeeper/quota/app","data":null}',
      '{"path":"/zookeeper/quota/app/zookeeper_limits","data":"count=5,bytes=-1"}',
      '{"path":"/zookeeper-jobs","data":"","next":7}',
    ];
    writeFileSync(file, `${lines.join("\n")}\n`);
    const imported = await importFile();
    expect(imported.code, imported.stderr).to.equal(0);
    const next = await zk.create("/app/", "", { mode: "ephemeral-sequential" });
    expect(next).to.equal("/app/0000005000");
    const out = join(folder, "out.jsonl");
    const source = `http://127.0.0.1:${server.adminPort}`;
    const exported = await runTool("export", source, "--output", out, ...auth);
    expect(exported.code, exported.stderr).to.equal(0);
    expect(exported.stderr).to.include("1 ephemeral znodes: /app/0000005000");
    lines[1] = lines[1].replace("5000", "5001");
    expect(readFileSync(out, "utf8").split("\n").slice(0, -1)).to.deep.equal(lines);
    // The client protocol does not expose container types or TTLs.
    const plain = lines.map((line) => line.replace(',"container":true', "").replace(',"ttlMs":600000', ""));
    const overWire = await runTool("export", "--server", server.connectString, ...auth);
    expect(overWire.stdout.split("\n").slice(0, -1)).to.deep.equal(plain);
  });

  it("warn that the client protocol does not expose containers and TTLs", async () => {
    await zk.create("/lease", "x");
    const exported = await runTool("export", "--server", server.connectString);
    expect(exported.stderr).to.match(/containers or znodes with a TTL, they are written as plain ones/);
    expect(exported.stderr).to.include("zabra export http://127.0.0.1:8080");
    const below = await runTool(
      "export",
      "--path",
      "/lease",
      "--output",
      file,
      "--server",
      server.connectString,
    );
    expect(below.stderr).to.include(
      `zabra export http://127.0.0.1:8080 --path /lease --output ${shellWord(file)} --auth`,
    );
    writeFileSync(file, '{"path":"/lease","data":"x","ttlMs":3600000}\n');
    const imported = await importFile();
    expect(imported.stderr).to.match(
      /^neither sees nor changes.* TTL or container kind of 1 znode: \/lease\n/,
    );
    expect(imported.stderr).not.to.include("nothing to change");
    // An import does not restore children that are not listed in the file.
    expect(imported.stderr).to.include("is a plain one there and has no children, delete it");
    expect(imported.code).to.equal(0);
  });

  it("reject a chroot with advice that the command supports", async () => {
    const chroot = ["--server", `${server.connectString}/app`];
    expect((await runTool("export", ...chroot)).stderr).to.include("write --path /app");
    expect((await runTool("import", file, ...chroot)).stderr).to.include("use full paths in the file");
  });

  it("read gzipped input from a file or standard input, and report corruption", async () => {
    const packed = gzipSync('{"path":"/a","data":"x"}\n{"path":"/a/b","data":"y"}\n');
    writeFileSync(file, packed);
    expect(await importFile()).to.deep.include({ code: 0 });
    expect(await zk.children("/a")).to.deep.equal(["b"]);
    const piped = spawnTool("import", "-", "--yes", "--server", server.connectString);
    piped.stdin.end(packed);
    expect(await textOf(piped.stderr)).to.equal("nothing to change\n");
    writeFileSync(file, packed.subarray(0, -12));
    const damaged = await importFile();
    expect(damaged.code).to.equal(2);
    expect(damaged.stderr).to.include(`${file} is gzipped, but damaged or not complete`);
  });

  it("do not treat a closed output pipe as an error", async function () {
    skipUnless(this, "posix");
    for (let i = 0; i < 100; i++) await zk.create(`/large-${i}`, new Uint8Array(10_000));
    for (const words of [["export"], ["shell", "find", "/", "*"], ["shell", "get", "/large-0"]]) {
      const [name, ...rest] = words;
      const tool = spawnTool(name, "--server", server.connectString, ...rest);
      tool.stdout.destroy();
      const [errors, [code]] = await Promise.all([textOf(tool.stderr), once(tool, "exit")]);
      expect([errors, code], words.join(" ")).to.deep.equal(["", 0]);
    }
  });

  it("write through pipes and symlinks, and preserve the mode of an existing file", async function () {
    skipUnless(this, "posix");
    const [pipe, link] = ["pipe", "link"].map((name) => join(folder, name));
    execFileSync("mkfifo", [pipe]);
    writeFileSync(file, "", { mode: 0o600 });
    symlinkSync(file, link);
    const exportTo = (output: string) =>
      runTool("export", "--server", server.connectString, "--output", output);
    expect((await exportTo(link)).code).to.equal(0);
    expect(lstatSync(link).isSymbolicLink()).to.equal(true);
    expect(readFileSync(file, "utf8")).to.equal('{"path":"/","data":""}\n');
    expect(lstatSync(file).mode & 0o777).to.equal(0o600);
    const reader = spawn("cat", [pipe]);
    const [{ code }, content] = await Promise.all([
      exportTo(pipe).finally(() => lstatSync(pipe).isFIFO() || reader.kill()),
      textOf(reader.stdout),
    ]);
    expect([code, content]).to.deep.equal([0, '{"path":"/","data":""}\n']);
  });

  it("reject ACLs whose password hashes the server masks", async () => {
    await zk.create("/secret", "", { acl: [{ scheme: "digest", id: "bob:aGFzaA==", perms: "cdrwa" }] });
    await zk.create("/mine", "", {
      acl: [
        { scheme: "digest", id: "bob:aGFzaA==", perms: "cdrwa" },
        { scheme: "world", id: "anyone", perms: "r" },
      ],
    });
    const hidden = await runTool("export", "--path", "/mine", "--server", server.connectString);
    expect(hidden.code).to.equal(1);
    expect(hidden.stderr).to.include("/mine: the server hides a part of the ACL; log in as a super user");
    const forbidden = await runTool("export", "--path", "/secret", "--server", server.connectString);
    expect(forbidden.code).to.equal(1);
    expect(forbidden.stderr).to.match(/\/secret: .*; log in as a super user/);
  });

  it("report every invalid line and change nothing", async () => {
    const lines = [
      '{"path":"/good","data":"x"}',
      "nonsense",
      '{"path":"/good","data":"y"}',
      '{"path":"/a/b","data":"y"}',
      '{"path":"/a","data":"y"}',
      '{"path":"/zookeeper/config","data":"y"}',
    ];
    writeFileSync(file, lines.join("\r\n"));
    const { code, stderr } = await importFile();
    expect(code).to.equal(2);
    expect(stderr).to.include(`${file}, line 2: "nonsense\\r" is no JSON`);
    expect(stderr).to.include("line 3: /good is there a second time; leave one out");
    expect(stderr).to.include("line 5: /a comes after what is below it; put its line before those");
    expect(stderr).to.include("line 6: /zookeeper/config belongs to the server");
    expect(await zk.children("/")).to.deep.equal(["zookeeper"]);
  });

  it("write data as large as a client can, including into a queue", async () => {
    await zk.create("/full");
    const data = "x".repeat(1_048_540);
    await zk.set("/full", data);
    const lines = [
      { path: "/new", data },
      { path: "/queue", data: "x".repeat(900_000), next: 1990 },
    ];
    writeFileSync(file, lines.map((line) => JSON.stringify(line)).join("\n"));
    const imported = await importFile();
    expect(imported.stderr).to.match(/\ndone\n$/);
    expect((await zk.exists("/new"))?.dataLength).to.equal(data.length);
    expect(await zk.create("/queue/", "", { mode: "persistent-sequential" })).to.equal("/queue/0000001990");
  });

  it("change only the specified fields if a line has no data", async () => {
    const acl = [{ scheme: "world", id: "anyone", perms: "cdra" }];
    await zk.create("/queue", "kept", { acl });
    writeFileSync(file, '{"path":"/queue","next":7}\n');
    expect(await importFile()).to.deep.include({ code: 0 });
    expect(await zk.create("/queue/", "", { mode: "persistent-sequential" })).to.equal("/queue/0000000007");
    expect((await zk.getAcl("/queue")).acl).to.deep.equal(acl);
    writeFileSync(file, '{"path":"/queue","acl":["world:anyone:rwa"]}\n');
    expect(await importFile()).to.deep.include({ code: 0 });
    expect((await zk.getAcl("/queue")).acl[0].perms).to.equal("rwa");
    expect(Buffer.from((await zk.get("/queue")).data).toString()).to.equal("kept");
    writeFileSync(file, '{"path":"/queue","data":null}\n');
    expect(await importFile()).to.deep.include({ code: 0 });
    expect((await zk.exists("/queue"))?.dataLength).to.equal(0);
  });

  it("avoid reusing the number of a sequential znode whose parent is not listed", async () => {
    writeFileSync(file, '{"path":"/jobs/job-0000000002","data":""}\n{"path":"/at/1700000000","data":""}\n');
    expect(await importFile()).to.deep.include({ code: 0 });
    const mode = "persistent-sequential";
    expect(await zk.create("/jobs/job-", "", { mode })).to.equal("/jobs/job-0000000003");
    expect(await zk.create("/at/", "", { mode })).to.equal("/at/0000000001");
  });

  it("prevent clients from getting a low sequence number while the counter is advancing", async () => {
    writeFileSync(file, '{"path":"/queue","data":"","next":20000}\n');
    const created = zk.watch("/queue");
    const importing = runTool("import", file, "--yes", "--server", server.connectString, ...auth);
    for await (const { type } of created) if (type === "created") break;
    let first = "";
    while (first === "")
      first = await zk.create("/queue/", "", { mode: "persistent-sequential" }).catch((error: unknown) => {
        if (!(error instanceof NoAuthError)) throw error;
        return "";
      });
    expect(first).to.equal("/queue/0000020000");
    expect((await importing).code).to.equal(0);
    expect(await zk.getAcl("/queue")).to.have.deep.property("acl", [
      { scheme: "world", id: "anyone", perms: "cdrwa" },
    ]);
  });

  it("leave unlisted znodes unchanged and enforce the sequence counter limit", async () => {
    await zk.create("/app", "old");
    await zk.create("/app/mine", "mine");
    writeFileSync(file, '{"path":"/app/new/deep","data":"x"}\n{"path":"/queue","data":"","next":2000000}\n');
    const refused = await importFile();
    expect(refused.code).to.equal(1);
    expect(refused.stderr).to.include("rise by 2,000,000 in all, most of it below /queue");
    expect(refused.stderr).to.include("--sequence-max 2000000").and.include("up to 2 min of writes");
    expect(refused.stderr).to.include("about 0.2 GB of transaction logs on each server");
    expect(await zk.children("/")).to.deep.equal(["app", "zookeeper"]);
    writeFileSync(file, '{"path":"/app/new/deep","data":"x"}\n');
    expect((await importFile()).code).to.equal(0);
    expect(Buffer.from((await zk.get("/app")).data).toString()).to.equal("old");
    expect(await zk.children("/app")).to.deep.equal(["mine", "new"]);
    expect((await importFile()).stderr).to.equal("nothing to change\n");
  });
});
