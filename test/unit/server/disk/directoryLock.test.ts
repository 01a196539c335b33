import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { DirectoryLock } from "../../../../src/server/disk/directoryLock.ts";
import { skipUnless } from "../../../harness/platform.ts";

const lockHolderScript = fileURLToPath(new URL("../../../harness/lockHolder.ts", import.meta.url));

describe("DirectoryLock", function () {
  this.timeout(30_000);
  let dir: string;
  const children: ChildProcess[] = [];
  const warnings: string[] = [];
  const warn = (message: string): void => void warnings.push(message);

  before(function () {
    skipUnless(this, "linux");
  });
  beforeEach(() => {
    warnings.length = 0;
    dir = realpathSync(mkdtempSync(join(tmpdir(), "zabra-lock-")));
  });
  afterEach(() => {
    for (const child of children.splice(0)) child.kill("SIGKILL");
    rmSync(dir, { recursive: true, force: true });
  });

  /**
   * Spawns a process that tries to acquire the lock, optionally through a wrapper command. Returns the
   * process and its first line of output.
   */
  async function spawnLockHolder(
    lockDir: string,
    ...wrapperArgs: string[]
  ): Promise<{ output: string; child: ChildProcess }> {
    const [command, ...args] = [
      ...wrapperArgs,
      process.execPath,
      "--import",
      "tsx",
      lockHolderScript,
      lockDir,
    ];
    const child = spawn(command, args, { stdio: ["pipe", "pipe", "inherit"] });
    children.push(child);
    const [output]: unknown[] = await once(createInterface(child.stdout), "line");
    return { output: String(output), child };
  }

  async function tryLock(lockDir: string): Promise<string> {
    return DirectoryLock.acquire([lockDir], warn).then(
      (lock) => {
        lock.release();
        return "taken";
      },
      (error: unknown) => String(error),
    );
  }

  /** Skips the test unless processes can create their own network and mount namespaces. */
  function skipUnlessNamespaces(context: Mocha.Context): void {
    const { status, error } = spawnSync("unshare", ["--net", "--mount", "true"]);
    if (status === 0) return;
    process.stdout.write(`skipped: unshare is not allowed (${error?.message ?? `code ${status}`})\n`);
    context.skip();
  }

  it("is released when the process that holds it is killed", async () => {
    const { output, child } = await spawnLockHolder(dir);
    expect(output).to.equal("held");
    expect(await tryLock(dir)).to.include(`in use by another server on this machine (process ${child.pid})`);
    child.kill("SIGKILL");
    await once(child, "exit");
    const lock = await DirectoryLock.acquire([dir, dir], warn);
    expect(
      readdirSync(dir),
      "the lock should leave no files that could break a copy of the directory",
    ).to.deep.equal([]);
    lock.release();
    expect(warnings).to.deep.equal([]);
  });

  it("requires Node 20.8 or later", async () => {
    const { node } = process.versions;
    const tryLockOn = (version: string): Promise<string> => {
      Object.defineProperty(process.versions, "node", { value: version });
      return tryLock(dir);
    };
    try {
      for (const version of ["20.0.0", "20.7.0"])
        expect(await tryLockOn(version)).to.include(
          `Zabra requires Node 20.8 or later to use a data directory, but found Node ${version}`,
        );
      for (const version of ["20.8.0", "20.10.0", "22.0.0"])
        expect(await tryLockOn(version)).to.equal("taken");
    } finally {
      Object.defineProperty(process.versions, "node", { value: node });
    }
  });

  it("cannot be acquired while a suspended process holds it", async () => {
    const { child } = await spawnLockHolder(dir);
    child.kill("SIGSTOP");
    expect(await tryLock(dir)).to.include(`(process ${child.pid})`);
  });

  it("excludes processes in other network namespaces", async function () {
    skipUnlessNamespaces(this);
    const lock = await DirectoryLock.acquire([dir], warn);
    expect((await spawnLockHolder(dir, "unshare", "--net")).output).to.include(`(process ${process.pid})`);
    lock.release();
    const { output, child } = await spawnLockHolder(dir, "unshare", "--net");
    expect(output).to.equal("held");
    expect(await tryLock(dir)).to.include(`(process ${child.pid})`);
  });

  it("distinguishes directories mounted at the same path in different mount namespaces", async function () {
    skipUnlessNamespaces(this);
    const mountPoint = join(dir, "data");
    for (const name of ["data", "a", "b"]) mkdirSync(join(dir, name));
    const buildMountCommand = (name: string): string[] => [
      "unshare",
      "--mount",
      "sh",
      "-c",
      `mount --bind '${dir}/${name}' '${mountPoint}' && exec "$@"`,
      "sh",
    ];
    expect((await spawnLockHolder(mountPoint, ...buildMountCommand("a"))).output).to.equal("held");
    expect((await spawnLockHolder(mountPoint, ...buildMountCommand("b"))).output).to.equal("held");
    expect((await spawnLockHolder(mountPoint, ...buildMountCommand("a"))).output).to.include(
      "in use by another server",
    );
  });

  it("is granted to exactly one of several concurrent callers", async () => {
    for (let round = 0; round < 5; round++) {
      const results = await Promise.allSettled(
        Array.from({ length: 6 }, () => DirectoryLock.acquire([dir], warn)),
      );
      const locks = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
      expect(locks).to.have.length(1);
      locks[0].release();
    }
  });

  describe("without the flock command", () => {
    const originalPath = process.env["PATH"];
    beforeEach(() => void (process.env["PATH"] = "/nowhere"));
    afterEach(() => void (process.env["PATH"] = originalPath));

    it("excludes processes in other network namespaces", async function () {
      process.env["PATH"] = originalPath;
      skipUnlessNamespaces(this);
      process.env["PATH"] = "/nowhere";
      const lock = await DirectoryLock.acquire([dir], warn);
      expect(readdirSync(dir, { withFileTypes: true }).map((entry) => entry.isSocket())).to.deep.equal([
        true,
      ]);
      const unshareCommand = ["/usr/bin/unshare", "--net"];
      expect((await spawnLockHolder(dir, ...unshareCommand)).output).to.include("in use by another server");
      process.env["PATH"] = originalPath;
      expect((await spawnLockHolder(dir, ...unshareCommand)).output, "with flock").to.include(
        "in use by another server",
      );
      lock.release();
      expect(readdirSync(dir)).to.deep.equal([]);
    });

    it("cannot be acquired while flock is held from another network namespace", async function () {
      process.env["PATH"] = originalPath;
      skipUnlessNamespaces(this);
      const { child } = await spawnLockHolder(dir, "unshare", "--net");
      process.env["PATH"] = "/nowhere";
      expect(await tryLock(dir)).to.include(`(process ${child.pid})`);
      expect(readdirSync(dir)).to.deep.equal([]);
    });

    it("is granted to exactly one concurrent caller despite a stale lock file", async () => {
      const { child } = await spawnLockHolder(dir, "/usr/bin/env");
      child.kill("SIGKILL");
      await once(child, "exit");
      expect(readdirSync(dir)).to.have.length(1);
      for (let round = 0; round < 5; round++) {
        const results = await Promise.allSettled(
          Array.from({ length: 6 }, () => DirectoryLock.acquire([dir], warn)),
        );
        const locks = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
        expect(locks).to.have.length(1);
        expect(readdirSync(dir), "the stale lock file should have been removed").to.have.length(1);
        locks[0].release();
      }
    });

    it("falls back to a per-network-namespace lock if the lock file cannot be created", async () => {
      const lock = await DirectoryLock.acquire(["/proc/self/fdinfo"], warn);
      expect(warnings.join()).to.match(/cannot create a lock file/);
      expect(await tryLock("/proc/self/fdinfo")).to.include("in use by another server");
      lock.release();
    });
  });

  it("cannot be acquired while a process that does not identify itself has locked the path", async () => {
    const hash = createHash("sha256").update(dir).digest("hex").slice(0, 40);
    const pathLock: Server = createServer((socket) => socket.destroy()).listen(`\0zabra-${hash}`);
    await once(pathLock, "listening");
    expect(await tryLock(dir)).to.include("in use by another server");
    pathLock.close();
    await once(pathLock, "close");
    expect(await tryLock(dir)).to.equal("taken");
  });

  it("locks the path of the directory too", async () => {
    const lock = await DirectoryLock.acquire([dir], warn);
    const hash = createHash("sha256").update(dir).digest("hex").slice(0, 40);
    const [error]: unknown[] = await once(createServer().listen(`\0zabra-${hash}`), "error").catch(
      (reason: unknown) => [reason],
    );
    expect(error).to.have.property("code", "EADDRINUSE");
    lock.release();
  });

  it("locks a directory whose path exceeds the Unix socket path limit", async () => {
    const longDir = join(dir, "d".repeat(120));
    mkdirSync(longDir);
    expect((await spawnLockHolder(longDir)).output).to.equal("held");
    expect(await tryLock(longDir)).to.include("in use by another server");
    children[0].kill("SIGKILL");
    await once(children[0], "exit");
    const lock = await DirectoryLock.acquire([longDir], warn);
    lock.release();
    expect(readdirSync(longDir)).to.deep.equal([]);
  });
});
