import { execFile, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { createInterface } from "node:readline";
import { buffer, text } from "node:stream/consumers";
import { promisify } from "node:util";
import { expect } from "chai";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startTestServer } from "../../../src/testing/startTestServer.ts";
import { skipUnless } from "../../harness/platform.ts";
import { runShellInProcess } from "../../harness/shellRunner.ts";
import { zabraArgs } from "../../harness/zabraCommand.ts";
import { runCli, spawnCli, type CliResult } from "../cliProcess.ts";

const execFileAsync = promisify(execFile);

describe("the znode commands", function () {
  this.timeout(60_000);
  let server: Awaited<ReturnType<typeof startTestServer>>;
  let zk: ZooKeeper;

  beforeEach(async () => {
    const config = { "authProvider.x509": "org.apache.zookeeper.server.auth.X509AuthenticationProvider" };
    server = await startTestServer({ config });
    zk = await connect(server.connectString);
  });
  afterEach(async () => {
    await zk.close();
    await server.stop();
  });

  const withServer = ([name, ...args]: string[]): string[] => [
    name,
    "--server",
    server.connectString,
    ...args,
  ];
  const run = (...args: string[]): Promise<CliResult> => runCli(...withServer(args));
  const readText = async (path: string): Promise<string> => Buffer.from((await zk.get(path)).data).toString();
  const listOtherSessions = async () =>
    (await server.sessions()).filter(({ id }) => BigInt(id) !== BigInt.asUintN(64, zk.session.id));

  it("passes a binary value of 1 MB through standard input and output", async () => {
    const data = Buffer.alloc(1_000_000, Buffer.from([0, 255, 10, 27, 128]));
    const writer = spawnCli(...withServer(["create", "/a", "-"]));
    writer.stdin.end(data);
    expect(await text(writer.stdout)).to.equal("/a\n");
    expect((await buffer(spawnCli(...withServer(["get", "/a"])).stdout)).equals(data)).to.equal(true);
  });

  it("takes a value that starts with a dash only after --", async () => {
    await zk.create("/a", "old");
    const results = await Promise.all([
      run("set", "/a", "-x"),
      run("create", "/b", "-Dx=1"),
      run("set", "/a"),
    ]);
    expect(results.map(({ code }) => code)).to.deep.equal([2, 2, 2]);
    expect(await readText("/a")).to.equal("old");
    await run("set", "/a", "--", "-");
    expect(await readText("/a")).to.equal("-");
  });

  it("fails for a value that looks like an option, and does not repeat a secret", async () => {
    const pem = "-----BEGIN PRIVATE KEY-----\nsecret\n-----END PRIVATE KEY-----";
    for (const args of [
      ["set", "/a", pem],
      ["set", "/a", "-h"],
      ["create", "/a", "--help"],
    ]) {
      const { code, stderr } = await run(...args);
      expect(code).to.equal(2);
      expect(stderr).to.include("put -- before").and.not.include("secret");
    }
    for (const args of [
      ["--key", pem, "--cert", pem],
      ["--auth-file", pem],
      ["-v", pem],
      ["--", pem],
    ])
      expect((await run("set", "/a", "x", ...args)).stderr)
        .to.include("not shown")
        .and.not.include("secret");
    expect((await run("set", "/a", "-f", pem)).stderr)
      .to.include("not shown")
      .and.not.include("secret");
  });

  it("creates a znode without a value only if its input is not redirected", async () => {
    const create = async (...args: string[]): Promise<string> => {
      const input = openSync(new URL(import.meta.url), "r");
      const child = spawn(process.execPath, [...zabraArgs, ...withServer(["create", ...args])], {
        stdio: [input, "ignore", "pipe"],
      });
      closeSync(input);
      return child.stderr === null ? "no pipe" : text(child.stderr);
    };
    expect(await create("/a")).to.match(/^zabra create: missing value, .*\n$/);
    expect([await create("/a", ""), await readText("/a")]).to.deep.equal(["", ""]);
  });

  it("rejects ambiguous input, and reports a write whose result cannot be printed", async function () {
    skipUnless(this, "linux");
    await zk.create("/a", "old");
    const runWith = (redirection: string, ...args: string[]) =>
      execFileAsync("sh", [
        "-c",
        `"$@" ${redirection}`,
        "sh",
        process.execPath,
        ...zabraArgs,
        ...withServer(args),
      ]).then(
        () => "no error",
        ({ stderr }) => stderr,
      );
    expect(await runWith("< /", "set", "/a", "-")).to.include("cannot read standard input");
    expect(await runWith("< /etc/passwd", "set", "--", "/a", "-")).to.include("use --file -");
    expect(await runWith("< /etc/passwd", "set", "/a")).to.include("missing value");
    expect(await readText("/a")).to.equal("old");
    expect(await runWith("> /dev/full", "create", "-s", "/a/n", "x")).to.include(
      "/a/n0000000000 has succeeded",
    );
  });

  it("prints the stat of a write as JSON, with numeric times", async () => {
    await zk.create("/a");
    const { path, stat } = JSON.parse((await run("set", "/a", "x", "--json")).stdout);
    expect([path, stat.mtime]).to.deep.equal(["/a", Number((await zk.get("/a")).stat.mtime)]);
  });

  it("closes its session after SIGHUP", async function () {
    skipUnless(this, "posix");
    const child = spawnCli(...withServer(["watch", "/"]));
    await once(child.stderr, "data");
    child.kill("SIGHUP");
    await once(child, "exit");
    expect(await listOtherSessions()).to.deep.equal([]);
  });

  it("names the cause of an error", async () => {
    await zk.create("/a", "", { acl: [{ scheme: "digest", id: "bob:x", perms: "cdrwa" }] });
    const inChroot = await runCli("ls", "--server", `${server.connectString}/ch/root`);
    expect(inChroot.code).to.equal(30);
    expect(inChroot.stderr).to.include("the chroot /ch/root does not exist");
    expect((await run("get", "/a", "--auth", "digest:bob:y")).stderr).to.include("wrong");
    expect((await run("set", "/a", "\ufffd")).stderr).to.include("contains U+FFFD");
    expect((await run("create", "/a//b")).stderr).to.include("must not be empty");
    expect((await runCli("setquota", "/a")).stderr).to.include("zabra shell setquota");
  });

  it("shows the progress of a redirected listing on a terminal", async () => {
    await zk.create("/a/b", "", { parents: true });
    // Make standard error a terminal, and the progress timer fire at once.
    const preload = `import timers from "node:timers"; import { syncBuiltinESMExports } from "node:module";
      process.stderr.isTTY = true;
      const { setInterval } = timers;
      timers.setInterval = (run, ms) => setInterval(run, ms === 1000 ? 1 : ms);
      syncBuiltinESMExports();`;
    await Promise.all(Array.from({ length: 500 }, (_, i) => zk.create(`/a/b/${i}`)));
    for (const args of [["tree"], ["ls", "-R"]]) {
      const nodeArgs = ["--import", `data:text/javascript,${encodeURIComponent(preload)}`, ...zabraArgs];
      const { stderr } = await execFileAsync(process.execPath, [...nodeArgs, ...withServer(args)]);
      expect(stderr).to.match(/listed \d+ znodes/);
    }
  });

  it("use the same servers as zabra status", async () => {
    const { connectString } = server;
    const env = { ZABRA_CONNECT_STRING: `${connectString}/app` };
    const { stdout } = await execFileAsync(process.execPath, [...zabraArgs, "status"], { env });
    expect(stdout).to.equal("Mode: standalone\n");
    expect(await runCli("status", "--server", `${connectString},${connectString}`)).to.include({
      code: 0,
      stdout: `${connectString} Mode: standalone\n`.repeat(2),
    });
    expect(await run("status", "zoo.cfg")).to.include({ code: 2 });
  });

  it("prints only the result, and closes the session", async () => {
    await zk.create("/a/b c/$(d)", "", { parents: true });
    await runShellInProcess(["--server", server.connectString, "create", "/null"]);
    const commandLines = [
      ["ls", "/a/"],
      ["ls", "-R", "/a"],
      ["tree", "-L1", "/a"],
      ["get", "/null"],
    ];
    const outputs = ["b c\n", "/a/b c\n/a/b c/$(d)\n", "/a\n└── b c\n", ""];
    expect(await Promise.all(commandLines.map((args) => run(...args)))).to.deep.equal(
      outputs.map((stdout) => ({ code: 0, stdout, stderr: "" })),
    );
    expect(JSON.parse((await run("get", "/null", "--json")).stdout)).to.include({ data: null });
    expect(await listOtherSessions()).to.deep.equal([]);
  });

  it("keeps the session of a shell command that created an ephemeral znode", async () => {
    await runShellInProcess(["--server", server.connectString, "create", "-e", "/e"]);
    expect(await zk.exists("/e")).to.not.equal(null);
  });

  it("has an exit code for each kind of error, and changes nothing", async () => {
    await zk.create("/a/open", "", { parents: true });
    await zk.create("/a/secret", "", { acl: [{ scheme: "digest", id: "bob:x", perms: "cdrwa" }] });
    const codeByCommand = {
      "stat /missing": 30,
      "create /missing/child": 30,
      "create -p /a": 31,
      "delete /a": 32,
      "set /a x -v 1": 33,
      "delete -r /a -v 1": 33,
      "delete -r /a": 34,
      "delete -r /a/": 2,
      "delete -r /": 2,
      "delete -r /zookeeper": 2,
      "create -e /e": 2,
      "create /b --acl world:anyone:rx": 2,
    };
    for (const [line, code] of Object.entries(codeByCommand))
      expect(await run(...line.split(" ")), line).to.include({ code, stdout: "" });
    expect(await run("ls", "-R", "/a")).to.include({ code: 34, stdout: "/a/open\n/a/secret\n" });
    expect(await zk.children("/zookeeper")).to.include("quota");
    expect(await zk.children("/")).to.deep.equal(["a", "zookeeper"]);
  });

  it("creates parents and the chroot concurrently, and deletes them", async () => {
    const inChroot = ["--server", `${server.connectString}/root/app`];
    const results = await Promise.all(
      ["1", "2"].map((name) => runCli("create", "-p", `/a/${name}`, ...inChroot)),
    );
    expect(results.map(({ stdout }) => stdout)).to.deep.equal(["/a/1\n", "/a/2\n"]);
    expect((await runCli("delete", "-r", "/a", "--json", ...inChroot)).stdout).to.equal(
      '{"path":"/a","deleted":3}\n',
    );
    expect(await zk.children("/root/app")).to.deep.equal([]);
  });

  describe("create with a restricted ACL", () => {
    const bobId = `bob:${createHash("sha1").update("bob:secret").digest("base64")}`;
    const asBob = ["--auth", "digest:bob:secret"];
    const readAcl = async (path: string): Promise<string[]> =>
      (await zk.getAcl(path)).acl.map(({ scheme, id, perms }) => `${scheme}:${id}:${perms}`);

    for (const acl of ["auth::cdrwa", `digest:${bobId}:cdrwa`])
      it(`gives new parents the ACL ${acl}`, async () => {
        expect(await run("create", "-p", "/a/b/c", "", "--acl", acl, ...asBob)).to.include({
          code: 0,
          stderr: "",
        });
        expect((await run("delete", "/a/b/c")).code).to.equal(34);
        await zk.addAuth("digest", "bob:secret");
        for (const path of ["/a", "/a/b"])
          expect(await readAcl(path)).to.deep.equal([`digest:${bobId}:cdrwa`]);
        expect(await zk.children("/a/b")).to.deep.equal(["c"]);
      });

    it("adds the creator to the parents if the ACL does not let it create children", async () => {
      const { code, stderr } = await run("create", "-p", "/a/b/c", "", "--acl", "world:anyone:r", ...asBob);
      expect(code, stderr).to.equal(0);
      await zk.addAuth("digest", "bob:secret");
      expect(await readAcl("/a/b")).to.deep.equal(["world:anyone:r", `digest:${bobId}:cdrwa`]);
      expect(await readAcl("/a/b/c")).to.deep.equal(["world:anyone:r"]);
    });

    it("creates no parent that would lock out an unauthenticated creator", async () => {
      const { code, stderr } = await run("create", "-p", "/a/b/c", "", "--acl", "world:anyone:r");
      expect(code).to.equal(34);
      expect(stderr).to.include("the new parent /a ").and.include("with its own --acl");
      expect(await zk.exists("/a")).to.equal(null);
    });

    it("rejects a password in place of its hash, in every command with an ACL argument", async () => {
      await zk.create("/open");
      const acl = "world:anyone:r,digest:bob:secret:cdrwa";
      const serverArgs = ["--server", server.connectString];
      for (const args of [
        ["create", "/a", "", "--acl", acl, ...serverArgs],
        ["shell", ...serverArgs, "create", "/a", "x", acl],
        ["shell", ...serverArgs, "setAcl", "/open", acl],
      ]) {
        const child = spawnCli(...args);
        child.stdin.end();
        const [[code], stderr] = await Promise.all([once(child, "exit"), text(child.stderr)]);
        expect(code).not.to.equal(0);
        expect(stderr).to.include('the digest entry for "bob" needs the hash').and.not.include("secret");
      }
      expect(await zk.exists("/a")).to.equal(null);
      expect(await readAcl("/open")).to.deep.equal(["world:anyone:cdrwa"]);
    });
  });

  it("reports an unknown outcome and does not repeat a write whose response was lost", async () => {
    await zk.create("/a");
    await server.fault({ do: "lose-reply", on: { op: "create" } });
    const { code, stderr } = await run("create", "-s", "/a/job-");
    expect([code, await zk.children("/a")]).to.deep.equal([36, ["job-0000000000"]]);
    expect(stderr).to.include("The outcome is unknown");
    await server.fault({ do: "lose-reply", on: { op: "delete" } });
    expect(await run("delete", "-r", "/a")).to.include({ code: 36 });
  });

  it("fails if no server is listening", async () => {
    await zk.close();
    await server.server(1).stop();
    expect(await run("set", "/a", "x")).to.include({ code: 35, stdout: "" });
  });

  it("reports a gap after an expired session, keeps watching, and closes the session on SIGTERM", async () => {
    const child = spawnCli(...withServer(["watch", "/a"]));
    try {
      const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
      await once(child.stderr, "data");
      await zk.create("/a");
      expect((await lines.next()).value).to.equal("created /a");
      await server.expire((await listOtherSessions())[0].id);
      expect((await lines.next()).value).to.equal("missed /a");
      await zk.create("/a/b");
      expect((await lines.next()).value).to.equal("created /a/b");
    } finally {
      child.kill();
    }
    await once(child, "exit");
    // Windows terminates a process instead of delivering the signal.
    if (process.platform !== "win32")
      expect([child.exitCode, await listOtherSessions()]).to.deep.equal([0, []]);
  });

  it("stops watching after --count events", async () => {
    const child = spawnCli(...withServer(["watch", "/a", "--count", "2"]));
    const [output, exit] = [text(child.stdout), once(child, "exit")];
    await once(child.stderr, "data");
    await zk.multi([{ create: "/a" }, { create: "/a/b" }, { create: "/a/c" }]);
    expect([await output, (await exit)[0]]).to.deep.equal(["created /a\ncreated /a/b\n", 0]);
  });

  it("stops watching when the reader of a pipeline exits, without another event", async function () {
    skipUnless(this, "posix");
    const args = [process.execPath, ...zabraArgs, ...withServer(["watch", "/a"])];
    const child = spawn("sh", ["-c", '"$@" | head -n 1', "sh", ...args]);
    const [output, exit] = [text(child.stdout), once(child, "exit")];
    await once(child.stderr, "data");
    await zk.create("/a");
    await exit;
    expect([await output, await listOtherSessions()]).to.deep.equal(["created /a\n", []]);
  });

  it("creates or sets a znode, and applies --acl only to a new one", async () => {
    const asBob = ["--auth", "digest:bob:secret"];
    expect(
      await run("set", "--create", "/a/b", "1", "--acl", "world:anyone:rw,auth::a", ...asBob),
    ).to.deep.equal({
      code: 0,
      stdout: "",
      stderr: "",
    });
    const { stat } = JSON.parse((await run("set", "--create", "/a/b", "2", "--json")).stdout);
    expect([stat.version, await readText("/a/b")]).to.deep.equal([1, "2"]);
    expect((await run("get-acl", "/a/b")).stdout).to.equal("world:anyone:rw,digest:bob:x:a\n");
    expect((await run("set", "--create", "-v0", "/a/b", "3")).code).to.equal(2);
    expect((await run("set", "--acl", "world:anyone:r", "/a/b", "3")).code).to.equal(2);
    await server.fault({ do: "lose-reply", on: { op: "create" } });
    expect((await run("set", "--create", "/c", "1")).code).to.equal(36);
  });

  it("tolerates only a missing znode with delete -f", async () => {
    await zk.create("/a/b", "", { parents: true });
    expect((await run("delete", "-f", "/a")).code).to.equal(32);
    for (const deleted of [2, 0])
      expect(await run("delete", "-rf", "/a", "--json")).to.include({
        code: 0,
        stdout: `{"path":"/a","deleted":${deleted}}\n`,
      });
    expect(await run("delete", "-f", "/a/b")).to.deep.equal({ code: 0, stdout: "", stderr: "" });
    await zk.create("/p/present", "", { parents: true });
    await zk.setAcl("/p", "read");
    expect((await run("delete", "-f", "/p/missing")).code).to.equal(0);
    expect((await run("delete", "-f", "/p/present")).code).to.equal(34);
  });

  it("prints an ACL as set-acl takes it", async () => {
    await zk.create("/a");
    const acl = "x509:CN=app,O=Example:cdrwa,world:anyone:ra,ip:10.0.0.0/8:w";
    expect(await run("set-acl", "/a", acl, "-v0")).to.deep.equal({ code: 0, stdout: "", stderr: "" });
    expect((await zk.getAcl("/a")).acl[0].id).to.equal("CN=app,O=Example");
    expect((await run("set-acl", "/a", "world:anyone:r", "-v0")).code).to.equal(33);
    for (const invalidAcl of ["", "digest:bob:secret:cdrwa", "world:anyone:"])
      expect((await run("set-acl", "/a", invalidAcl)).code).to.equal(2);
    expect((await run("set-acl", "/a", "digest:bob:x:r")).stderr).to.include("which the server hides");
    expect((await run("get-acl", "/a")).stdout).to.equal(`${acl}\n`);
  });

  it("lists owners in sequence order, including a znode that it may not read", async () => {
    await zk.create("/a");
    const mode = "ephemeral-sequential";
    await zk.create("/a/z-", "", { mode, acl: [{ scheme: "digest", id: "bob:x", perms: "cdrwa" }] });
    await zk.create("/a/y-", "abc", { mode });
    await zk.create("/a/zz");
    const owner = `0x${BigInt.asUintN(64, zk.session.id).toString(16)}`;
    const { code, stdout } = await run("ls", "-l", "/a");
    const rows = stdout
      .trim()
      .split("\n")
      .map((line) => line.split(/ +/).toSpliced(3, 1).join(" "));
    expect([code, rows]).to.deep.equal([
      34,
      ["OWNER BYTES CHILDREN NAME", "- 0 0 zz", "? ? ? z-0000000000", `${owner} 3 0 y-0000000001`],
    ]);
    const last = JSON.parse((await run("ls", "-lR", "/a", "--json")).stdout.split("\n")[2]);
    expect([last.path, last.stat.ephemeralOwner]).to.deep.equal(["/a/y-0000000001", owner]);
  });

  it("stops watching when the consumer closes the pipe", async () => {
    const child = spawnCli(...withServer(["watch", "/a"]));
    await once(child.stderr, "data");
    await once(child.stdout.destroy(), "close");
    const exit = once(child, "exit");
    await zk.create("/a");
    expect([(await exit)[0], await listOtherSessions()]).to.deep.equal([0, []]);
  });
});
