import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import { reconcile } from "../../../src/cli/transfer/applyImportOrRestore.ts";
import { parseImportFile } from "../../../src/cli/transfer/importCommand.ts";
import { readServerTree } from "../../../src/cli/transfer/readServerTree.ts";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { walkTree } from "../../../src/client/subtree/znodeSource.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { runCli, spawnCli } from "../cliProcess.ts";

describe("a subtree in version control", function () {
  this.timeout(60_000);
  let file = "";
  let server: StartedServer;
  let zk: ZooKeeper;
  let lastMessage = "";

  beforeEach(async () => {
    file = join(mkdtempSync(join(tmpdir(), "zabra-git-")), "config.json");
    server = await startServer({ dataDir: join(file, "../data") });
    zk = await connect(server.connectString);
    for (const path of ["/prod", "/prod/same", "/prod/url", "/prod/old", "/other"])
      await zk.create(path, "1");
    writeFileSync(file, '[{"path":"/","data":"1"},{"path":"/same","data":"1"},{"path":"/url","data":"2"}]');
  });

  afterEach(async () => {
    await zk.close();
    await server.stop();
    rmSync(join(file, ".."), { recursive: true, force: true });
  });

  const runUnder = (chroot: string, ...args: string[]) =>
    runCli(...args, "--server", server.connectString + chroot);
  const prune = (chroot: string) => runUnder(chroot, "import", file, "--prune", "--yes");
  const dryRun = (...args: string[]) => runUnder("/prod", "import", file, "--dry-run", ...args);
  const createAcl = (perms: string) => [{ scheme: "world", id: "anyone", perms }];
  const readState = async (): Promise<string[]> =>
    Array.from(walkTree(await readServerTree(zk, () => null), "/prod"), ([path, { data, acl }]) =>
      [path, Buffer.from(data ?? []), acl[0].perms].join(" "),
    );

  it("exports the same file after a child has come and gone", async () => {
    await zk.create("/prod/lock-", "", { mode: "ephemeral-sequential" });
    await zk.create("/zookeeper/quota/prod");
    expect((await runUnder("/prod", "export", "--stable")).stdout).to.equal(
      '[\n{"path":"/","data":"1"},\n{"path":"/old","data":"1"},\n{"path":"/same","data":"1"},\n' +
        '{"path":"/url","data":"1"}\n]\n',
    );
    expect((await runUnder("", "export", "--stable")).stdout).not.to.match(/next|zookeeper/);
  });

  it("promotes one chroot to another without access to the server's root", async () => {
    await zk.create("/other/url", "2", { acl: createAcl("ra") });
    for (const path of ["/other/zookeeper", "/other/zookeeper/quota"]) await zk.create(path, "3");
    await zk.setAcl("/", createAcl("a"));
    expect(await runUnder("/other", "export", "--stable", "-o", file)).to.include({ code: 0, stderr: "" });
    const { code, stdout, stderr } = await dryRun("--prune");
    expect(code, stderr).to.equal(22);
    expect(stdout)
      .to.include("--- /prod/old\n+++ /prod/old (does not exist)\n@@ -1,1 +0,0 @@\n-1\n")
      .and.include("--- /prod/url\n+++ /prod/url\n@@ -1,1 +1,1 @@\n-1\n+2\n")
      .and.include("+++ /prod/url (ACL)\n@@ -1,1 +1,1 @@\n-world:anyone:cdrwa\n+world:anyone:ra\n");
    expect(await zk.children("/prod")).to.have.members(["old", "same", "url"]);
    expect(await prune("/prod")).to.include({ code: 0 });
    expect((await runUnder("/prod", "export", "--stable")).stdout).to.equal(readFileSync(file, "utf8"));
    expect(await runUnder("/prod", "import", file, "--prune", "--dry-run")).to.include({
      code: 0,
      stdout: "",
    });
  });

  it("applies the chroot to an export of stored data, and recommends it for the AdminServer", async () => {
    const { stdout, stderr } = await runUnder("/prod", "export", "--path", "/url");
    expect(stderr).to.include(`:8080 --server ${server.connectString}/prod --path /url `);
    expect((await runUnder("/prod", "export", join(file, "../data"), "--path", "/url")).stdout)
      .to.equal(stdout)
      .and.equal('{"path":"/url","data":"1"}\n');
  });

  it("opens a restricted znode or its new children only if the file has the open ACL", async () => {
    await zk.setAcl("/prod/url", createAcl("crwa"));
    writeFileSync(
      file,
      '[{"path":"/url","data":"2"},{"path":"/url/a/b","data":"3"},' +
        '{"path":"/url/c","acl":["world:anyone:cdrwa"]},{"path":"/url/c/d"}]',
    );
    expect(await prune("/prod")).to.include({ code: 0 });
    expect((await readState()).slice(3)).to.deep.equal([
      "/prod/url 2 23",
      "/prod/url/a  23",
      "/prod/url/a/b 3 23",
      "/prod/url/c  31",
      "/prod/url/c/d  31",
    ]);
    expect(await dryRun()).to.include({ code: 0 });
    writeFileSync(file, '{"path":"/url","acl":["world:anyone:cdrwa"]}');
    expect(await runUnder("/prod", "import", file, "--yes")).to.include({ code: 0 });
    expect(await readState()).to.include("/prod/url 2 31");
  });

  it("replaces the temporary ACL of an interrupted import, but not a read-only ACL", async () => {
    await zk.create("/prod/queue", "", { acl: [...createAcl("r"), ...createAcl("")] });
    await zk.setAcl("/prod/same", createAcl("r"));
    writeFileSync(file, '{"path":"/queue","data":""}{"path":"/same","data":"1"}');
    expect((await dryRun()).stderr).to.include("changes the ACL of 1 znode: /prod/queue\n");
  });

  it("changes nothing if a path in the file is an ephemeral znode", async () => {
    await recreate("/prod/url", "ephemeral");
    const state = await readState();
    for (const { code, stderr } of [await prune("/prod"), await dryRun()]) {
      expect(stderr).to.include("/prod/url is an ephemeral znode of session 0x");
      expect(code).to.equal(1);
    }
    expect(await readState()).to.deep.equal(state);
  });

  it("reports no drift for auth and duplicate ACL entries", async () => {
    writeFileSync(
      file,
      '{"path":"/a","acl":["auth::cdrwa"]}{"path":"/b","acl":["world:anyone:r","world:anyone:r"]}',
    );
    const authArgs = ["--auth", "digest:bob:secret"];
    expect(await runUnder("/prod", "import", file, "--yes", ...authArgs)).to.include({ code: 0 });
    expect(await dryRun(...authArgs)).to.include({ code: 0 });
    writeFileSync(file, '{"path":"/a","acl":["auth::rwa"]}');
    expect(await dryRun(...authArgs)).to.include({ code: 22 });
  });

  it("warns about a password in a digest entry without printing it", async () => {
    writeFileSync(file, '[{"path":"/a","acl":["digest:bob:secret:cdrwa"]}]');
    const { code, stderr } = await prune("/prod");
    expect(stderr)
      .to.include('warning: /prod/a: the digest entry for "bob" needs the hash')
      .and.not.include("secret");
    expect(code).to.equal(0);
  });

  it("fails a dry run if the server would not accept a znode's size", async () => {
    writeFileSync(file, JSON.stringify({ path: "/big", data: "x".repeat(2e6) }));
    const { code, stderr } = await dryRun();
    expect([code, stderr.includes("/prod/big needs a request of")]).to.deep.equal([1, true]);
  });

  it("prunes only below the listed znodes, and keeps ephemeral znodes, their ancestors and quotas", async () => {
    for (const path of ["/prod/old/a", "/prod/old/b", "/prod/url/x", "/zookeeper/quota/prod", "/other/x"])
      await zk.create(path);
    for (const path of ["/prod/old/a/lock", "/prod/member"]) await zk.create(path, "", { mode: "ephemeral" });
    const paths = ["/prod", "/prod/url/y", "/other/y", "/zookeeper", "/zookeeper/quota"];
    writeFileSync(file, JSON.stringify(paths.map((path) => ({ path }))));
    expect(await prune("")).to.include({ code: 0 });
    expect((await readState()).map((line) => line.split(" ")[0].slice(5)).join()).to.equal(
      ",/member,/old,/old/a,/old/a/lock,/url,/url/y",
    );
    expect(await zk.ephemerals()).to.have.length(2);
    expect(await zk.children("/other")).to.have.members(["x", "y"]);
    expect(await zk.children("/zookeeper/quota")).to.deep.equal(["prod"]);
    expect(await runUnder("", "import", file, "--prune", "--dry-run")).to.include({ code: 0 });
  });

  it("changes nothing if the chroot is omitted or misspelled, or the file has quotas", async () => {
    const state = await readState();
    expect((await prune("")).stderr).to.include("--prune would cover the whole server");
    expect((await prune("/prdo")).stderr).to.include("the chroot /prdo does not exist");
    writeFileSync(file, '{"path":"/zookeeper/quota/app/zookeeper_limits"}');
    expect((await prune("/prod")).stderr).to.include("line 1: a quota cannot be imported under a chroot");
    expect(await readState()).to.deep.equal(state);
    expect(await zk.children("/")).to.have.members(["other", "prod", "zookeeper"]);
  });

  it("changes nothing if a znode in the pruned subtree is unreadable", async () => {
    await zk.create("/prod/secret", "", { acl: createAcl("c") });
    const { code, stderr } = await prune("/prod");
    expect([code, stderr.includes("/prod/secret")]).to.deep.equal([1, true]);
    expect(await zk.children("/prod")).to.have.length(4);
  });

  it("does not prune with JSON Lines, which may be truncated", async () => {
    writeFileSync(file, '{"path":"/"}\n{"path":"/same"}\n');
    const { code, stderr } = await prune("/prod");
    expect([code, (await zk.children("/prod")).length], stderr).to.deep.equal([2, 3]);
    expect(stderr).to.include("is not a JSON array");
  });

  it("prunes from a pipe only if the input is a complete array", async () => {
    for (const [input, code, childCount] of [
      ['{"path":"/"}\n', 2, 3],
      ['[{"path":"/"},\n', 2, 3],
      ['[{"path":"/"}]', 0, 0],
    ] as const) {
      const child = spawnCli("import", "-", "--prune", "--yes", "--server", `${server.connectString}/prod`);
      child.stdin.end(input);
      const [stderr] = await Promise.all([text(child.stderr), once(child, "exit")]);
      expect([child.exitCode, (await zk.children("/prod")).length], stderr).to.deep.equal([code, childCount]);
    }
  });

  /** Imports with --prune. Runs `interfere` during the prompt, or without a prompt just before the writes. */
  async function importWhile(interfere: () => Promise<unknown>, hasPrompt: boolean): Promise<string> {
    let readCount = 0;
    return reconcile(zk, await parseImportFile(file, "/prod", true), {
      skipConfirmation: !hasPrompt,
      shouldGuardPreview: true,
      maxSequenceSkips: 0,
      signal: new AbortController().signal,
      print: (line) => void (lastMessage = line),
      confirm: () => interfere().then(() => true),
      readTree: async () => {
        const tree = await readServerTree(zk, () => null);
        if (!hasPrompt && readCount++ === 0) await interfere();
        return tree;
      },
    }).then(String, String);
  }

  const recreate = (path: string, mode: "persistent" | "ephemeral") =>
    zk.delete(path).then(() => zk.create(path, "theirs", { mode }));
  const conflicts: [
    change: string,
    path: string,
    interfere: (path: string) => Promise<unknown>,
    prompts: boolean[],
  ][] = [
    ["new data", "/prod/url", (path) => zk.set(path, "theirs"), [true, false]],
    ["new data in an obsolete znode", "/prod/old", (path) => zk.set(path, "theirs"), [true, false]],
    ["a new child of an obsolete znode", "/prod/old/new", (path) => zk.create(path), [true, false]],
    ["a deletion", "/prod/url", (path) => zk.delete(path), [true, false]],
    ["new data in a znode that was up to date", "/prod/same", (path) => zk.set(path, "theirs"), [true]],
    ["a new ACL of an obsolete znode", "/prod/old", (path) => zk.setAcl(path, createAcl("r")), [true]],
    ["a recreated znode with the same version", "/prod/url", (path) => recreate(path, "persistent"), [true]],
  ];
  for (const [change, path, interfere, prompts] of conflicts)
    for (const hasPrompt of prompts)
      it(`does not overwrite ${change} ${hasPrompt ? "from during the prompt" : "with --yes"}`, async () => {
        let state: string[] = [];
        const outcome = await importWhile(
          () => interfere(path).then(async () => (state = await readState())),
          hasPrompt,
        );
        expect(outcome).to.include(`${path} changed after the preview`);
        expect(await readState()).to.deep.equal(state);
      });

  it("keeps an obsolete znode that is recreated as ephemeral during the prompt", async () => {
    expect(await importWhile(() => recreate("/prod/old", "ephemeral"), true)).to.equal("0");
    expect(await zk.ephemerals()).to.deep.equal(["/prod/old"]);
    expect(lastMessage).to.equal("done, except that active sessions prevent deleting 1 znode: /prod/old");
  });

  it("does not delete a znode that the preview listed as kept", async () => {
    await zk.create("/prod/old/lock", "", { mode: "ephemeral" });
    expect(await importWhile(() => zk.delete("/prod/old/lock"), true)).to.include("/prod/old changed after");
  });

  it("continues after an ephemeral child appears, and recognizes its own interim ACL", async () => {
    writeFileSync(file, '[{"path":"/","data":"1"},{"path":"/url","data":"2","acl":["world:anyone:rwa"]}]');
    await zk.addAuth("digest", "bob:secret");
    expect(await importWhile(() => zk.create("/prod/old/lock", "", { mode: "ephemeral" }), false)).to.equal(
      "0",
    );
    expect(lastMessage).to.equal("done, except that active sessions prevent deleting 1 znode: /prod/old");
    expect(await readState()).to.deep.equal([
      "/prod 1 31",
      "/prod/old 1 31",
      "/prod/old/lock  31",
      "/prod/url 2 19",
    ]);
  });
});
