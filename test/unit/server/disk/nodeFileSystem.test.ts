import { expect } from "chai";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { datasync } from "../../../../src/core/storage/awaitDatasync.ts";
import type { FileHandle } from "../../../../src/core/storage/fileSystem.ts";
import { nodeFileSystem, waitingFileSystem } from "../../../../src/server/disk/nodeFileSystem.ts";
import { skipUnless } from "../../../support/platform.ts";

function write(file: FileHandle, text: string, position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    file.write(Buffer.from(text), position, (error) => (error === null ? resolve() : reject(error)));
  });
}

describe("nodeFileSystem", () => {
  let folder = "";
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "zabra-files-"));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it("writes at offsets in order, syncs, truncates and reads back", async () => {
    const path = join(folder, "a");
    const file = await nodeFileSystem.open(path, "w");
    await write(file, "world", 6);
    await write(file, "hello ", 0);
    await datasync(file);
    expect(await file.size()).to.equal(11);
    await file.truncate(8);
    await file.truncate(10);
    await file.close();
    expect(readFileSync(path, "latin1")).to.equal("hello wo\0\0");
    const reader = await nodeFileSystem.open(path, "r");
    const target = new Uint8Array(20);
    expect(await reader.read(target, 20, 6)).to.equal(4);
    expect(Buffer.from(target.subarray(0, 4)).toString("latin1")).to.equal("wo\0\0");
    expect(await reader.read(target, 20, 10)).to.equal(0);
    await reader.close();
  });

  it("writes small buffers synchronously after a fast sync, and still reports errors", async () => {
    const path = join(folder, "a");
    const file = await nodeFileSystem.open(path, "w");
    const text = "x".repeat(100);
    await write(file, text, 0);
    let atOnce = false;
    // A sync can be slow on a busy machine, so retry until one is fast.
    for (let turn = 0; turn < 200 && !atOnce; turn++) {
      await datasync(file);
      let returned = false;
      await new Promise<void>((resolve) => {
        file.write(Buffer.from(text), 100, () => {
          atOnce = !returned;
          resolve();
        });
        returned = true;
      });
    }
    expect(atOnce).to.equal(true);
    expect(readFileSync(path, "utf8")).to.equal(text + text);
    await file.close();
    const error: unknown = await write(file, text, 0).catch((reason: unknown) => reason);
    expect(error).to.have.property("code", "EBADF");
  });

  /** Syncs repeatedly until a sync completes synchronously, and returns whether any did. */
  async function isEverWaitedFor(file: FileHandle): Promise<boolean> {
    // A sync can be slow on a busy machine, so retry. After a fast sync, the next one runs synchronously.
    for (let turn = 0; turn < 200; turn++) {
      let returned = false;
      const atOnce = await new Promise<boolean>((resolve, reject) => {
        file.datasync((error) => (error === null ? resolve(!returned) : reject(error)));
        returned = true;
      });
      if (atOnce) return true;
    }
    return false;
  }

  it("runs fast log syncs synchronously, except when nested, and reports errors", async () => {
    let mayWait = true;
    const fileSystem = waitingFileSystem(
      () => mayWait,
      () => undefined,
    );
    const log = await fileSystem.open(join(folder, "log.1"), "w");
    expect(await isEverWaitedFor(log)).to.equal(true);
    // Nested synchronous syncs could recurse without bound.
    const inner = await new Promise<string>((resolve) => {
      let isTold = false;
      log.datasync(() => {
        log.datasync(() => resolve(isTold ? "later" : "within the call"));
        isTold = true;
      });
    });
    expect(inner).to.equal("later");
    mayWait = false;
    expect(await isEverWaitedFor(log)).to.equal(false);
    mayWait = true;
    expect(await isEverWaitedFor(log)).to.equal(true);
    await log.close();
    const error: unknown = await datasync(log).catch((reason: unknown) => reason);
    expect(error).to.have.property("code", "EBADF");
    const snapshot = await fileSystem.open(join(folder, "snapshot.1"), "w");
    expect(await isEverWaitedFor(snapshot), "a snapshot").to.equal(false);
    await snapshot.close();
  });

  it("reports a failed write", async function () {
    skipUnless(this, "posix");
    writeFileSync(join(folder, "a"), "x");
    const file = await nodeFileSystem.open(join(folder, "a"), "r");
    const error: unknown = await write(file, "y", 0).catch((reason: unknown) => reason);
    await file.close();
    expect(error).to.have.property("code", "EBADF");
  });

  it("opens only existing files unless the mode creates and truncates them", async () => {
    const path = join(folder, "a");
    for (const mode of ["r", "r+"] as const) {
      const error: unknown = await nodeFileSystem.open(path, mode).catch((reason: unknown) => reason);
      expect(error).to.have.property("code", "ENOENT");
    }
    writeFileSync(path, "old");
    await (await nodeFileSystem.open(path, "w")).close();
    expect(readFileSync(path, "utf8")).to.equal("");
  });

  it("lists files with their sizes, skips directories, and returns null for a missing directory", async () => {
    writeFileSync(join(folder, "b"), "12345");
    mkdirSync(join(folder, "c"));
    expect(await nodeFileSystem.list(folder)).to.deep.equal([{ name: "b", size: 5 }]);
    expect(await nodeFileSystem.list(join(folder, "d"))).to.equal(null);
  });

  it("creates nested directories, renames over a file, removes files, and syncs directories", async () => {
    const deep = join(folder, "x/y/z");
    await nodeFileSystem.makeDirectory(deep);
    await nodeFileSystem.makeDirectory(deep);
    writeFileSync(join(deep, "new"), "new");
    writeFileSync(join(deep, "old"), "old");
    await nodeFileSystem.rename(join(deep, "new"), join(deep, "old"));
    await nodeFileSystem.syncDirectory(deep);
    expect(await nodeFileSystem.list(deep)).to.deep.equal([{ name: "old", size: 3 }]);
    expect(readFileSync(join(deep, "old"), "utf8")).to.equal("new");
    await nodeFileSystem.remove(join(deep, "old"));
    expect(await nodeFileSystem.list(deep)).to.deep.equal([]);
  });

  it("reports directories that cannot be created", async function () {
    skipUnless(this, "posix");
    writeFileSync(join(folder, "file"), "");
    symlinkSync(join(folder, "nowhere"), join(folder, "dangling"));
    const faults: Record<string, string> = {
      [join(folder, "file")]: "EEXIST",
      [join(folder, "file", "below")]: "ENOTDIR",
      [join(folder, "dangling")]: "EEXIST",
      [join(folder, "dangling", "below")]: "EEXIST",
    };
    // Node's recursive mkdir would retry forever on this path.
    if (existsSync("/proc/self")) faults["/proc/zabra/below"] = "ENOENT";
    for (const [path, code] of Object.entries(faults)) {
      const error: unknown = await nodeFileSystem.makeDirectory(path).catch((reason: unknown) => reason);
      expect(error, path).to.have.property("code", code);
      if (path.includes("dangling")) expect(String(error)).to.include("is a link to what is missing");
    }
  });
});
