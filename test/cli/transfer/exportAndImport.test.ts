import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { lstatSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { expect } from "chai";
import { connect, NoAuthError, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { quoteShellArg } from "../../../src/node/shellQuote.ts";
import { skipUnless } from "../../harness/platform.ts";
import { runCli, spawnCli } from "../cliProcess.ts";

describe("the export and import tooling", function () {
  this.timeout(60_000);
  let tempDir = "";
  let jsonlFile = "";
  let server: StartedServer;
  let zk: ZooKeeper;

  beforeEach(async () => {
    tempDir = mkdtempSync(join(tmpdir(), "zabra-import-"));
    jsonlFile = join(tempDir, "znodes.jsonl");
    const config = {
      "admin.serverPort": 0,
      // The SHA-1 digest of super:secret.
      "DigestAuthenticationProvider.superDigest": "super:lK75jTNcA+U9vtVEw5vB51mj/w4=",
      extendedTypesEnabled: true,
      enforceQuota: true,
    };
    server = await startServer({ dataDir: join(tempDir, "data"), config });
    zk = await connect(server.connectString);
  });

  afterEach(async () => {
    await zk.close();
    await server.stop();
    rmSync(tempDir, { recursive: true, force: true });
  });

  const runImport = () => runCli("import", jsonlFile, "--yes", "--server", server.connectString);
  const authArgs = ["--auth", "digest:super:secret"];

  it("imports malformed quota data that an earlier release exported", async () => {
    // The second import changes only the limits.
    for (const limits of ["count=,bytes=5", "nonsense"]) {
      const lines = [
        '{"path":"/","data":""}',
        '{"path":"/app","data":""}',
        '{"path":"/zookeeper/quota/app","data":null}',
        `{"path":"/zookeeper/quota/app/zookeeper_limits","data":"${limits}"}`,
        '{"path":"/zookeeper/quota/zookeeper_limits","data":"count=5"}',
      ];
      writeFileSync(jsonlFile, `${lines.join("\n")}\n`);
      const importResult = await runImport();
      expect(importResult.code, importResult.stderr).to.equal(0);
      const { stdout } = await runCli("export", "--server", server.connectString, ...authArgs);
      expect(stdout.split("\n").slice(0, -1)).to.deep.equal(lines);
    }
  });

  it("round-trips znodes with ACLs, TTLs, containers and quotas", async () => {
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
    writeFileSync(jsonlFile, `${lines.join("\n")}\n`);
    const importResult = await runImport();
    expect(importResult.code, importResult.stderr).to.equal(0);
    const nextPath = await zk.create("/app/", "", { mode: "ephemeral-sequential" });
    expect(nextPath).to.equal("/app/0000005000");
    const outputFile = join(tempDir, "out.jsonl");
    const source = `http://127.0.0.1:${server.adminPort}`;
    const exportResult = await runCli("export", source, "--output", outputFile, ...authArgs);
    expect(exportResult.code, exportResult.stderr).to.equal(0);
    expect(exportResult.stderr).to.include("1 ephemeral znode: /app/0000005000");
    lines[1] = lines[1].replace("5000", "5001");
    expect(readFileSync(outputFile, "utf8").split("\n").slice(0, -1)).to.deep.equal(lines);
    // The client protocol does not expose whether a znode is a container or has a TTL.
    const linesWithoutTypes = lines.map((line) =>
      line.replace(',"container":true', "").replace(',"ttlMs":600000', ""),
    );
    const clientExport = await runCli("export", "--server", server.connectString, ...authArgs);
    expect(clientExport.stdout.split("\n").slice(0, -1)).to.deep.equal(linesWithoutTypes);
  });

  it("warns that an export over the client protocol loses container and TTL types", async () => {
    await zk.create("/lease", "x");
    const exportResult = await runCli("export", "--server", server.connectString);
    expect(exportResult.stderr).to.match(/container or TTL znodes were exported as regular znodes/);
    expect(exportResult.stderr).to.include("zabra export http://127.0.0.1:8080");
    const subtreeExport = await runCli(
      "export",
      "--path",
      "/lease",
      "--output",
      jsonlFile,
      "--server",
      server.connectString,
    );
    expect(subtreeExport.stderr).to.include(
      `zabra export http://127.0.0.1:8080 --path /lease --output ${quoteShellArg(jsonlFile)} --auth`,
    );
    writeFileSync(jsonlFile, '{"path":"/lease","data":"x","ttlMs":3600000}\n');
    const importResult = await runImport();
    expect(importResult.stderr).to.match(
      /^cannot check or change the TTL or container type .* of 1 znode: \/lease\n/,
    );
    expect(importResult.stderr).not.to.include("nothing to change");
    // An import does not restore children that are not listed in the file.
    expect(importResult.stderr).to.include(
      "exists on the server as a regular znode with no children, delete it",
    );
    expect(importResult.code).to.equal(0);
  });

  it("imports gzipped input from a file or standard input", async () => {
    const gzippedInput = gzipSync('{"path":"/a","data":"x"}\n{"path":"/a/b","data":"y"}\n');
    writeFileSync(jsonlFile, gzippedInput);
    expect(await runImport()).to.deep.include({ code: 0 });
    expect(await zk.children("/a")).to.deep.equal(["b"]);
    const child = spawnCli("import", "-", "--yes", "--server", server.connectString);
    child.stdin.end(gzippedInput);
    expect(await textOf(child.stderr)).to.equal("nothing to change\n");
    writeFileSync(jsonlFile, gzippedInput.subarray(0, -12));
    const truncatedImport = await runImport();
    expect(truncatedImport.code).to.equal(2);
    expect(truncatedImport.stderr).to.include(
      `cannot decompress ${jsonlFile}, which is corrupt or truncated`,
    );
  });

  it("does not treat a closed output pipe as an error", async function () {
    skipUnless(this, "posix");
    for (let i = 0; i < 100; i++) await zk.create(`/large-${i}`, new Uint8Array(10_000));
    for (const args of [["export"], ["shell", "find", "/", "*"], ["shell", "get", "/large-0"]]) {
      const [name, ...commandArgs] = args;
      const child = spawnCli(name, "--server", server.connectString, ...commandArgs);
      child.stdout.destroy();
      const [stderr, [code]] = await Promise.all([textOf(child.stderr), once(child, "exit")]);
      expect([stderr, code], args.join(" ")).to.deep.equal(["", 0]);
    }
  });

  it("writes through a FIFO or symlink given as --output instead of replacing it", async function () {
    skipUnless(this, "posix");
    const [fifoPath, symlinkPath] = ["pipe", "link"].map((name) => join(tempDir, name));
    execFileSync("mkfifo", [fifoPath]);
    writeFileSync(jsonlFile, "", { mode: 0o600 });
    symlinkSync(jsonlFile, symlinkPath);
    const exportTo = (output: string) =>
      runCli("export", "--server", server.connectString, "--output", output);
    expect((await exportTo(symlinkPath)).code).to.equal(0);
    expect(lstatSync(symlinkPath).isSymbolicLink()).to.equal(true);
    expect(readFileSync(jsonlFile, "utf8")).to.equal('{"path":"/","data":""}\n');
    expect(lstatSync(jsonlFile).mode & 0o777).to.equal(0o600);
    const reader = spawn("cat", [fifoPath]);
    const [{ code }, content] = await Promise.all([
      exportTo(fifoPath).finally(() => lstatSync(fifoPath).isFIFO() || reader.kill()),
      textOf(reader.stdout),
    ]);
    expect([code, content]).to.deep.equal([0, '{"path":"/","data":""}\n']);
  });

  it("refuses to export an ACL that the server has redacted", async () => {
    await zk.create("/secret", "", { acl: [{ scheme: "digest", id: "bob:aGFzaA==", perms: "cdrwa" }] });
    await zk.create("/mine", "", {
      acl: [
        { scheme: "digest", id: "bob:aGFzaA==", perms: "cdrwa" },
        { scheme: "world", id: "anyone", perms: "r" },
      ],
    });
    const redactedExport = await runCli("export", "--path", "/mine", "--server", server.connectString);
    expect(redactedExport.code).to.equal(1);
    expect(redactedExport.stderr).to.include(
      "/mine: the server redacted part of the ACL; authenticate as a superuser",
    );
    const forbiddenExport = await runCli("export", "--path", "/secret", "--server", server.connectString);
    expect(forbiddenExport.code).to.equal(1);
    expect(forbiddenExport.stderr).to.match(/\/secret: .*; authenticate as a superuser/);
  });

  it("reports every invalid line without importing anything", async () => {
    const lines = [
      '{"path":"/good","data":"x"}',
      "nonsense",
      '{"path":"/good","data":"y"}',
      '{"path":"/a/b","data":"y"}',
      '{"path":"/a","data":"y"}',
      '{"path":"/zookeeper/config","data":"y"}',
    ];
    writeFileSync(jsonlFile, lines.join("\r\n"));
    const { code, stderr } = await runImport();
    expect(code).to.equal(2);
    expect(stderr).to.include(`${jsonlFile}, line 2: "nonsense\\r" is not valid JSON`);
    expect(stderr).to.include("line 3: duplicate path /good; remove one of the lines");
    expect(stderr).to.include("line 5: /a must precede its descendants; move this line up");
    expect(stderr).to.include("line 6: /zookeeper/config is managed by the server");
    expect(await zk.children("/")).to.deep.equal(["zookeeper"]);
  });

  it("imports znode data of the maximum size that a client can write", async () => {
    await zk.create("/full");
    const data = "x".repeat(1_048_540);
    await zk.set("/full", data);
    const lines = [
      { path: "/new", data },
      { path: "/queue", data: "x".repeat(900_000), next: 1990 },
    ];
    writeFileSync(jsonlFile, lines.map((line) => JSON.stringify(line)).join("\n"));
    const importResult = await runImport();
    expect(importResult.stderr).to.match(/\ndone\n$/);
    expect((await zk.exists("/new"))?.dataLength).to.equal(data.length);
    expect(await zk.create("/queue/", "", { mode: "persistent-sequential" })).to.equal("/queue/0000001990");
  });

  it("keeps a znode's existing data if the imported line has no data field", async () => {
    const acl = [{ scheme: "world", id: "anyone", perms: "cdra" }];
    await zk.create("/queue", "kept", { acl });
    writeFileSync(jsonlFile, '{"path":"/queue","next":7}\n');
    expect(await runImport()).to.deep.include({ code: 0 });
    expect(await zk.create("/queue/", "", { mode: "persistent-sequential" })).to.equal("/queue/0000000007");
    expect((await zk.getAcl("/queue")).acl).to.deep.equal(acl);
    writeFileSync(jsonlFile, '{"path":"/queue","acl":["world:anyone:rwa"]}\n');
    expect(await runImport()).to.deep.include({ code: 0 });
    expect((await zk.getAcl("/queue")).acl[0].perms).to.equal("rwa");
    expect(Buffer.from((await zk.get("/queue")).data).toString()).to.equal("kept");
    writeFileSync(jsonlFile, '{"path":"/queue","data":null}\n');
    expect(await runImport()).to.deep.include({ code: 0 });
    expect((await zk.exists("/queue"))?.dataLength).to.equal(0);
  });

  it("advances a parent's sequence counter even if the import file lists only its child", async () => {
    writeFileSync(
      jsonlFile,
      '{"path":"/jobs/job-0000000002","data":""}\n{"path":"/at/1700000000","data":""}\n',
    );
    expect(await runImport()).to.deep.include({ code: 0 });
    const mode = "persistent-sequential";
    expect(await zk.create("/jobs/job-", "", { mode })).to.equal("/jobs/job-0000000003");
    expect(await zk.create("/at/", "", { mode })).to.equal("/at/0000000001");
  });

  it("blocks sequential creates by other clients while an import advances the counter", async () => {
    writeFileSync(jsonlFile, '{"path":"/queue","data":"","next":20000}\n');
    const watcher = zk.watch("/queue");
    const importPromise = runCli("import", jsonlFile, "--yes", "--server", server.connectString, ...authArgs);
    for await (const { type } of watcher) if (type === "created") break;
    let firstPath = "";
    while (firstPath === "")
      firstPath = await zk
        .create("/queue/", "", { mode: "persistent-sequential" })
        .catch((error: unknown) => {
          if (!(error instanceof NoAuthError)) throw error;
          return "";
        });
    expect(firstPath).to.equal("/queue/0000020000");
    expect((await importPromise).code).to.equal(0);
    expect(await zk.getAcl("/queue")).to.have.deep.property("acl", [
      { scheme: "world", id: "anyone", perms: "cdrwa" },
    ]);
  });

  it("refuses an import that would advance sequence counters by more than --sequence-max", async () => {
    await zk.create("/app", "old");
    await zk.create("/app/mine", "mine");
    writeFileSync(
      jsonlFile,
      '{"path":"/app/new/deep","data":"x"}\n{"path":"/queue","data":"","next":2000000}\n',
    );
    const rejectedImport = await runImport();
    expect(rejectedImport.code).to.equal(1);
    expect(rejectedImport.stderr).to.include(
      "advance by 2,000,000 in total, with the largest increase under /queue",
    );
    expect(rejectedImport.stderr).to.include("--sequence-max 2000000").and.include("up to 2 min");
    expect(rejectedImport.stderr).to.include("about 0.2 GB of transaction logs on each server");
    expect(await zk.children("/")).to.deep.equal(["app", "zookeeper"]);
    writeFileSync(jsonlFile, '{"path":"/app/new/deep","data":"x"}\n');
    expect((await runImport()).code).to.equal(0);
    expect(Buffer.from((await zk.get("/app")).data).toString()).to.equal("old");
    expect(await zk.children("/app")).to.deep.equal(["mine", "new"]);
    expect((await runImport()).stderr).to.equal("nothing to change\n");
  });
});
