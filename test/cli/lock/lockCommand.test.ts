import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { expect } from "chai";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { lock } from "../../../src/client/recipes/locks.ts";
import { startTestServer } from "../../../src/testing/startTestServer.ts";
import { skipUnless } from "../../harness/platform.ts";
import { createWaiter } from "../../harness/poll.ts";
import { TcpProxy } from "../../harness/tcpProxy.ts";
import { runCli, spawnCli } from "../cliProcess.ts";

const waitFor = createWaiter({ timeoutMs: 30_000, intervalMs: 20 });
/** Prints the ID of a descendant that ignores SIGTERM, and reports SIGTERM itself. */
const stubbornJob = `trap 'echo terminated >&2; exit 0' TERM
  sh -c 'trap "" TERM; echo $$; exec sleep 100' & wait`;

function isRunning(pid: number): boolean {
  try {
    return !readFileSync(`/proc/${pid}/stat`, "latin1").includes(") Z ");
  } catch {
    return false;
  }
}

describe("zabra lock", function () {
  this.timeout(60_000);
  let server: Awaited<ReturnType<typeof startTestServer>>;
  let zk: ZooKeeper;
  const children: ChildProcessWithoutNullStreams[] = [];

  before(function () {
    skipUnless(this, "linux");
  });
  beforeEach(async () => {
    server = await startTestServer();
    zk = await connect(server.connectString);
  });
  afterEach(async () => {
    for (const child of children.splice(0)) child.kill("SIGKILL");
    await zk.close();
    await server.stop();
  });

  const run = (...args: string[]) => runCli("lock", "--server", server.connectString, "/l", ...args);
  const start = (
    script: string,
    connectString = server.connectString,
    timeoutMs = 30_000,
    args: string[] = [],
  ) => {
    const options = ["--server", connectString, "--timeout", String(timeoutMs), ...args];
    const child = spawnCli("lock", ...options, "/l", "--", "sh", "-c", script);
    children.push(child);
    let stderr = "";
    child.stderr.on("data", (chunk) => (stderr += chunk));
    const exit = once(child, "close").then(([code]) => ({ code, stderr }));
    const readPid = async (): Promise<number> => Number((await once(child.stdout, "data"))[0]);
    return { child, exit, readPid, getStderr: () => stderr };
  };
  const countNodes = async (): Promise<number> => (await zk.exists("/l"))?.numChildren ?? 0;
  const findOtherSession = async () =>
    (await server.sessions()).filter(({ id }) => BigInt(id) !== BigInt.asUintN(64, zk.session.id))[0].id;

  it("waits for the holder, and passes on the input, the token and the exit code", async () => {
    const held = await lock(zk, "/l");
    const { child, exit } = start('cat; echo "$ZABRA_LOCK_TOKEN"; exit 7');
    const output = text(child.stdout);
    child.stdin.end("token ");
    await waitFor("the waiter", async () => (await countNodes()) === 2);
    const waiter = (await zk.children("/l")).find((name) => !held.path.endsWith(name));
    const { stat } = await zk.get(`/l/${waiter}`);
    await held.release();
    expect([await output, await exit]).to.deep.equal([
      `token ${stat.czxid}\n`,
      { code: 7, stderr: "zabra lock: waiting for the lock /l\n" },
    ]);
    expect(await countNodes()).to.equal(0);
  });

  it("has its own exit codes for a command that does not run, and frees the lock", async () => {
    expect((await run("--", "no-such-program")).code).to.equal(127);
    expect((await run("--", "/etc/passwd")).code).to.equal(126);
    expect((await run("--", "sh", "-c", "kill -KILL $$")).code).to.equal(137);
    for (const args of [["df", "-h"], ["--"], ["--", "echo", "\ufffd"]])
      expect((await run(...args)).code).to.equal(2);
    expect(await countNodes()).to.equal(0);
    await zk.setAcl("/", "read");
    const denied = await runCli("lock", "--server", server.connectString, "/other", "--", "echo", "ran");
    expect(denied).to.include({ code: 125, stdout: "" });
  });

  it("leaves the queue without running the command after a signal", async () => {
    await lock(zk, "/l");
    const { child, exit } = start("echo ran");
    const output = text(child.stdout);
    await waitFor("the waiter", async () => (await countNodes()) === 2);
    child.kill("SIGTERM");
    await exit;
    expect([child.signalCode, await output, await countNodes()]).to.deep.equal(["SIGTERM", "", 1]);
  });

  it("frees the lock and dies of the forwarded signal that has ended the command", async () => {
    const { child, exit, readPid } = start("echo $$; exec sleep 100");
    await readPid();
    child.kill("SIGINT");
    await exit;
    expect([child.signalCode, await countNodes()]).to.deep.equal(["SIGINT", 0]);
  });

  for (const perms of ["cdrwa", "cdrw", "cr"])
    it(`creates no znode that others can change below a private znode with the permissions ${perms}`, async () => {
      const hash = createHash("sha1").update("bob:pw").digest("base64");
      await zk.create("/private", "", { acl: [{ scheme: "digest", id: `bob:${hash}`, perms }] });
      const { child, readPid } = start(
        "echo $$; read line",
        `${server.connectString}/private/chroot`,
        30_000,
        ["--auth", "digest:bob:pw"],
      );
      await readPid();
      await using bob = await connect(server.connectString, { auth: [{ scheme: "digest", auth: "bob:pw" }] });
      const [name] = await bob.children("/private/chroot/l");
      for (const path of ["/private/chroot", "/private/chroot/l", `/private/chroot/l/${name}`])
        expect((await bob.getAcl(path)).acl.map(({ scheme }) => scheme)).to.deep.equal(["digest"]);
      child.stdin.end();
    });

  it("lets users whose hashes are hidden share an existing lock", async () => {
    const toEntry = (user: string) => {
      const hash = createHash("sha1").update(`${user}:pw`).digest("base64");
      return { scheme: "digest", id: `${user}:${hash}`, perms: "cdrw" };
    };
    await zk.create("/shared", "", { acl: ["alice", "bob"].map(toEntry) });
    const options = ["--server", server.connectString, "--auth", "digest:alice:pw"];
    const missing = await runCli("lock", ...options, "/shared/missing/l", "--", "true");
    expect(missing.stderr).to.include("Create the lock's znode first");
    await zk.create("/l", "", { acl: ["alice", "bob"].map(toEntry) });
    const holder = start("echo $$; read line", undefined, undefined, ["--auth", "digest:alice:pw"]);
    await holder.readPid();
    const waiter = start("true", undefined, undefined, ["--auth", "digest:bob:pw"]);
    await waitFor("the waiter", () => waiter.getStderr() !== "");
    // Starting another command gives the waiter time to watch the holder's lock node.
    await runCli("ls", "--server", server.connectString);
    holder.child.stdin.end("done\n");
    expect([(await holder.exit).code, (await waiter.exit).code]).to.deep.equal([0, 0]);
  });

  it("creates nothing that would lock out a user's second password", async () => {
    const acl = ["old", "new"].map((password) => {
      const hash = createHash("sha1").update(`alice:${password}`).digest("base64");
      return { scheme: "digest", id: `alice:${hash}`, perms: "cdrw" };
    });
    await zk.create("/rotated", "", { acl });
    const auth = ["--auth", "digest:alice:old", "--auth", "digest:bob:pw"];
    const { stderr } = await runCli(
      "lock",
      "--server",
      server.connectString,
      ...auth,
      "/rotated/l",
      "--",
      "true",
    );
    expect(stderr).to.include("Create the lock's znode first");
  });

  it("creates nothing below a znode whose ACL it cannot read", async () => {
    await zk.create("/drop", "", { acl: [{ scheme: "world", id: "anyone", perms: "c" }] });
    const { stderr } = await runCli("lock", "--server", server.connectString, "/drop/l", "--", "true");
    expect(stderr).to.include("with an --acl that admits all of its users");
    expect(await zk.exists("/drop/l")).to.equal(null);
  });

  it("forwards a signal, and holds the lock until the whole group has exited", async () => {
    const { child, exit, readPid, getStderr } = start(stubbornJob);
    const pid = await readPid();
    child.kill("SIGTERM");
    await waitFor("the signal", () => getStderr() === "terminated\n");
    // Starting another command gives a premature release time to happen.
    expect((await runCli("ls", "--server", server.connectString, "/l")).stdout).to.include("lock-");
    expect(isRunning(pid)).to.equal(true);
    process.kill(pid, "SIGKILL");
    expect([(await exit).code, await countNodes()]).to.deep.equal([0, 0]);
  });

  for (const outage of ["silent", "closed"])
    it(`kills a process that ignores SIGTERM before the next holder, if the connection is ${outage}`, async () => {
      const proxy = await TcpProxy.start(Number(server.connectString.split(":")[1]));
      try {
        const { exit, readPid } = start(stubbornJob, proxy.connectString, 12_000);
        const pid = await readPid();
        const session = await findOtherSession();
        if (outage === "closed") proxy.partition();
        else await server.fault({ do: "silence", on: { session }, times: 0 });
        await waitFor("the end of the process", () => !isRunning(pid));
        // The recipe's own deadline is the whole timeout, which leaves no margin.
        expect((await server.sessions(session))[0].silentMs).to.be.below(11_000);
        await lock(zk, "/l");
        const { code, stderr } = await exit;
        expect(code).to.equal(37);
        expect(stderr).to.match(/^terminated\nzabra lock: the lock is in doubt/);
      } finally {
        await proxy.close();
      }
    });

  it("keeps the command running through a short outage", async () => {
    const { child, exit, readPid } = start("echo $$; read line");
    await readPid();
    await server.server(1).stop();
    await server.server(1).start();
    await waitFor("the reconnect", async () =>
      (await runCli("status", "--json", "--server", server.connectString)).stdout.includes('"connections":3'),
    );
    child.stdin.end("done\n");
    expect(await exit).to.deep.equal({ code: 0, stderr: "" });
  });

  it("moves to another server in time if its connection is silent", async () => {
    const { connectString } = server;
    const { child, exit, readPid } = start("echo $$; read line", `${connectString},${connectString}`, 18_000);
    await readPid();
    const session = await findOtherSession();
    const [{ address }] = await server.sessions(session);
    await server.fault({ do: "silence", on: { session, op: "sync" } });
    // The client's own read timeout would reconnect too, but only after the command has been stopped.
    await waitFor("the new connection", async () => (await server.sessions(session))[0].address !== address);
    child.stdin.end("done\n");
    expect(await exit).to.deep.equal({ code: 0, stderr: "" });
  });

  it("kills the command at once if the lock node is deleted", async () => {
    const { exit, readPid } = start(stubbornJob);
    const pid = await readPid();
    await zk.delete(`/l/${(await zk.children("/l"))[0]}`);
    const { code, stderr } = await exit;
    expect([code, isRunning(pid)]).to.deep.equal([37, false]);
    expect(stderr).to.include("its znode was deleted").and.not.include("terminated");
  });

  it("has the command killed if it is killed itself", async () => {
    const { child, readPid, getStderr } = start(stubbornJob);
    const pid = await readPid();
    // As a service manager does. The forwarded signal also shows that the startup has completed.
    child.kill("SIGTERM");
    await waitFor("the signal", () => getStderr() === "terminated\n");
    child.kill("SIGKILL");
    await waitFor("the watchdog", () => !isRunning(pid));
    expect(await countNodes()).to.equal(1);
  });

  it("does not wait for a zombie that nobody reaps", async () => {
    // The parent of the zombie leaves the group, and never waits for its child.
    const script = `sh -c 'true & echo $$; exec setsid sleep 100 >/dev/null 2>&1' &`;
    const { exit, readPid } = start(script);
    const pid = await readPid();
    try {
      expect((await exit).code).to.equal(0);
    } finally {
      process.kill(pid, "SIGKILL");
    }
  });
});
