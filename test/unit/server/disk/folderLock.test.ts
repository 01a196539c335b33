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
import { FolderLock } from "../../../../src/server/disk/folderLock.ts";
import { skipUnless } from "../../../support/platform.ts";

const holder = fileURLToPath(new URL("../../../support/lockHolder.ts", import.meta.url));

describe("FolderLock", function () {
  this.timeout(30_000);
  let folder: string;
  const children: ChildProcess[] = [];
  const warnings: string[] = [];
  const warn = (message: string): void => void warnings.push(message);

  before(function () {
    skipUnless(this, "linux");
  });
  beforeEach(() => {
    warnings.length = 0;
    folder = realpathSync(mkdtempSync(join(tmpdir(), "zabra-lock-")));
  });
  afterEach(() => {
    for (const child of children.splice(0)) child.kill("SIGKILL");
    rmSync(folder, { recursive: true, force: true });
  });

  /**
   * Spawns a process that tries to take the lock, and returns the result that it prints. `within` is an
   * optional wrapper command.
   */
  async function other(path: string, ...within: string[]): Promise<{ said: string; child: ChildProcess }> {
    const [command, ...words] = [...within, process.execPath, "--import", "tsx", holder, path];
    const child = spawn(command, words, { stdio: ["pipe", "pipe", "inherit"] });
    children.push(child);
    const [said]: unknown[] = await once(createInterface(child.stdout), "line");
    return { said: String(said), child };
  }

  async function refusal(path: string): Promise<string> {
    return FolderLock.take([path], warn).then(
      (lock) => {
        lock.release();
        return "taken";
      },
      (error: unknown) => String(error),
    );
  }

  /** Skips the test unless processes can create their own network and mount namespaces. */
  function needsNamespaces(test: Mocha.Context): void {
    const { status, error } = spawnSync("unshare", ["--net", "--mount", "true"]);
    if (status === 0) return;
    process.stdout.write(`skipped: unshare is not allowed (${error?.message ?? `code ${status}`})\n`);
    test.skip();
  }

  it("is denied while another process holds it, and available after that process is killed", async () => {
    const { said, child } = await other(folder);
    expect(said).to.equal("held");
    expect(await refusal(folder)).to.include(
      `in use by another server of this machine (process ${child.pid})`,
    );
    child.kill("SIGKILL");
    await once(child, "exit");
    const lock = await FolderLock.take([folder, folder], warn);
    expect(readdirSync(folder), "a copy of the folder stumbles over nothing").to.deep.equal([]);
    lock.release();
    expect(warnings).to.deep.equal([]);
  });

  it("is denied while a suspended, unresponsive process holds it", async () => {
    const { child } = await other(folder);
    child.kill("SIGSTOP");
    expect(await refusal(folder)).to.include(`(process ${child.pid})`);
  });

  it("is denied to a process in another network namespace, such as another container", async function () {
    needsNamespaces(this);
    const lock = await FolderLock.take([folder], warn);
    expect((await other(folder, "unshare", "--net")).said).to.include(`(process ${process.pid})`);
    lock.release();
    const { said, child } = await other(folder, "unshare", "--net");
    expect(said).to.equal("held");
    expect(await refusal(folder)).to.include(`(process ${child.pid})`);
  });

  it("is available for a different directory at the same path in a container on the same network", async function () {
    needsNamespaces(this);
    const place = join(folder, "data");
    for (const name of ["data", "a", "b"]) mkdirSync(join(folder, name));
    const mounted = (name: string): string[] => [
      "unshare",
      "--mount",
      "sh",
      "-c",
      `mount --bind '${folder}/${name}' '${place}' && exec "$@"`,
      "sh",
    ];
    expect((await other(place, ...mounted("a"))).said).to.equal("held");
    expect((await other(place, ...mounted("b"))).said).to.equal("held");
    expect((await other(place, ...mounted("a"))).said).to.include("in use by another server");
  });

  it("is granted to only one of many concurrent attempts", async () => {
    for (let round = 0; round < 5; round++) {
      const all = await Promise.allSettled(Array.from({ length: 6 }, () => FolderLock.take([folder], warn)));
      const locks = all.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
      expect(locks).to.have.length(1);
      locks[0].release();
    }
  });

  describe("without the flock command", () => {
    const path = process.env["PATH"];
    beforeEach(() => void (process.env["PATH"] = "/nowhere"));
    afterEach(() => void (process.env["PATH"] = path));

    it("is denied to a process in another network namespace", async function () {
      process.env["PATH"] = path;
      needsNamespaces(this);
      process.env["PATH"] = "/nowhere";
      const lock = await FolderLock.take([folder], warn);
      expect(readdirSync(folder, { withFileTypes: true }).map((entry) => entry.isSocket())).to.deep.equal([
        true,
      ]);
      const apart = ["/usr/bin/unshare", "--net"];
      expect((await other(folder, ...apart)).said).to.include("in use by another server");
      process.env["PATH"] = path;
      expect((await other(folder, ...apart)).said, "with flock").to.include("in use by another server");
      lock.release();
      expect(readdirSync(folder)).to.deep.equal([]);
    });

    it("is denied while a process in another network namespace holds it with flock", async function () {
      process.env["PATH"] = path;
      needsNamespaces(this);
      const { child } = await other(folder, "unshare", "--net");
      process.env["PATH"] = "/nowhere";
      expect(await refusal(folder)).to.include(`(process ${child.pid})`);
      expect(readdirSync(folder)).to.deep.equal([]);
    });

    it("is granted to only one of many concurrent attempts, even with a stale lock file", async () => {
      const { child } = await other(folder, "/usr/bin/env");
      child.kill("SIGKILL");
      await once(child, "exit");
      expect(readdirSync(folder)).to.have.length(1);
      for (let round = 0; round < 5; round++) {
        const all = await Promise.allSettled(
          Array.from({ length: 6 }, () => FolderLock.take([folder], warn)),
        );
        const locks = all.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
        expect(locks).to.have.length(1);
        expect(readdirSync(folder), "the file of the killed one is gone").to.have.length(1);
        locks[0].release();
      }
    });

    it("warns if no lock file can be created, but still excludes processes on the same network", async () => {
      const lock = await FolderLock.take(["/proc/self/fdinfo"], warn);
      expect(warnings.join()).to.match(/no lock file can be created/);
      expect(await refusal("/proc/self/fdinfo")).to.include("in use by another server");
      lock.release();
    });
  });

  it("is denied while an earlier release is using the directory", async () => {
    const hash = createHash("sha256").update(folder).digest("hex").slice(0, 40);
    const earlier: Server = createServer((socket) => socket.destroy()).listen(`\0zabra-${hash}`);
    await once(earlier, "listening");
    expect(await refusal(folder)).to.include("in use by another server");
    earlier.close();
    await once(earlier, "close");
    expect(await refusal(folder)).to.equal("taken");
  });

  it("locks out an earlier release", async () => {
    const lock = await FolderLock.take([folder], warn);
    const hash = createHash("sha256").update(folder).digest("hex").slice(0, 40);
    const [error]: unknown[] = await once(createServer().listen(`\0zabra-${hash}`), "error").catch(
      (reason: unknown) => [reason],
    );
    expect(error).to.have.property("code", "EADDRINUSE");
    lock.release();
  });

  it("works for a directory whose path exceeds the socket path limit", async () => {
    const deep = join(folder, "d".repeat(120));
    mkdirSync(deep);
    expect((await other(deep)).said).to.equal("held");
    expect(await refusal(deep)).to.include("in use by another server");
    children[0].kill("SIGKILL");
    await once(children[0], "exit");
    const lock = await FolderLock.take([deep], warn);
    lock.release();
    expect(readdirSync(deep)).to.deep.equal([]);
  });
});
