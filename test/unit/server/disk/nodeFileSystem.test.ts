import fs, {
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
import { promisify } from "node:util";
import { expect } from "chai";
import { datasync, type FileHandle } from "../../../../src/core/storage/fileSystem.ts";
import { nodeFileSystem } from "../../../../src/server/disk/nodeFileSystem.ts";
import { BuiltinStubs } from "../../../harness/builtinStubs.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { stubSyncs } from "../../../harness/syncStub.ts";

function write(file: FileHandle, text: string, position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    file.write(Buffer.from(text), position, (error) => (error === null ? resolve() : reject(error)));
  });
}

describe("nodeFileSystem", () => {
  let dir = "";
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-files-"));
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  it("reads back the data after positional writes and truncation", async () => {
    const path = join(dir, "a");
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

  it("reports EBADF for a write or a sync after the file is closed", async () => {
    const file = await nodeFileSystem.open(join(dir, "log.1"), "w");
    await file.close();
    for (const call of [() => write(file, "x", 0), () => datasync(file)])
      expect(await call().catch((reason: unknown) => reason)).to.have.property("code", "EBADF");
  });

  describe("writeAndSync", () => {
    const stubs = new BuiltinStubs();
    const stubFileSystemType = (type: number): void =>
      stubs.wrap(fs, "statfs", (_, [, done]) => (done as (...args: unknown[]) => void)(null, { type }));
    const countDescriptors = (): number =>
      fs.readdirSync("/proc/self/fd").filter((fd) => {
        const link = `/proc/self/fd/${fd}`;
        return existsSync(link) && fs.readlinkSync(link).startsWith(fs.realpathSync(dir));
      }).length;
    beforeEach(function () {
      skipUnless(this, "linux");
    });
    afterEach(() => stubs.restore());

    it("writes a log with one synced write on ext4, and leaves no descriptor open", async () => {
      stubFileSystemType(0xef53);
      let syncCount = 0;
      stubSyncs(stubs, (sync) => {
        syncCount++;
        sync();
      });
      const file = await nodeFileSystem.open(join(dir, "log.1"), "wx");
      await write(file, "a", 0);
      expect(syncCount).to.equal(0);
      await promisify(file.writeAndSync ?? expect.fail("writeAndSync is missing"))(Buffer.from("b"), 1);
      expect(syncCount).to.equal(1);
      expect(countDescriptors()).to.equal(2);
      await file.close();
      expect(countDescriptors()).to.equal(0);
      expect(readFileSync(join(dir, "log.1"), "utf8")).to.equal("ab");
    });

    it("is missing on FUSE, which may ignore O_DSYNC", async () => {
      stubFileSystemType(0x65735546);
      const file = await nodeFileSystem.open(join(dir, "log.1"), "wx");
      await file.close();
      expect(file.writeAndSync).to.equal(undefined);
    });

    it("is missing if /proc is not mounted", async () => {
      stubs.wrap(fs, "statfs", (original, [, done]) => original(join(dir, "missing"), done));
      const file = await nodeFileSystem.open(join(dir, "log.1"), "wx");
      await file.close();
      expect(file.writeAndSync).to.equal(undefined);
    });
  });

  it("reports EBADF for a write to a read-only file", async function () {
    skipUnless(this, "posix");
    writeFileSync(join(dir, "a"), "x");
    const file = await nodeFileSystem.open(join(dir, "a"), "r");
    const error: unknown = await write(file, "y", 0).catch((reason: unknown) => reason);
    await file.close();
    expect(error).to.have.property("code", "EBADF");
  });

  it('creates or truncates a file only when opened in mode "w"', async () => {
    const path = join(dir, "a");
    for (const mode of ["r", "r+"] as const) {
      const error: unknown = await nodeFileSystem.open(path, mode).catch((reason: unknown) => reason);
      expect(error).to.have.property("code", "ENOENT");
    }
    writeFileSync(path, "old");
    await (await nodeFileSystem.open(path, "w")).close();
    expect(readFileSync(path, "utf8")).to.equal("");
  });

  it("lists only the files in a directory, with their sizes", async () => {
    writeFileSync(join(dir, "b"), "12345");
    mkdirSync(join(dir, "c"));
    expect(await nodeFileSystem.list(dir)).to.deep.equal([{ name: "b", size: 5 }]);
    expect(await nodeFileSystem.list(join(dir, "d"))).to.equal(null);
  });

  it("supports makeDirectory(), rename(), syncDirectory() and remove()", async () => {
    const nestedDir = join(dir, "x/y/z");
    await nodeFileSystem.makeDirectory(nestedDir);
    await nodeFileSystem.makeDirectory(nestedDir);
    writeFileSync(join(nestedDir, "new"), "new");
    writeFileSync(join(nestedDir, "old"), "old");
    await nodeFileSystem.rename(join(nestedDir, "new"), join(nestedDir, "old"));
    await nodeFileSystem.syncDirectory(nestedDir);
    expect(await nodeFileSystem.list(nestedDir)).to.deep.equal([{ name: "old", size: 3 }]);
    expect(readFileSync(join(nestedDir, "old"), "utf8")).to.equal("new");
    await nodeFileSystem.remove(join(nestedDir, "old"));
    expect(await nodeFileSystem.list(nestedDir)).to.deep.equal([]);
  });

  it("reports the error code if makeDirectory() fails", async function () {
    skipUnless(this, "posix");
    writeFileSync(join(dir, "file"), "");
    symlinkSync(join(dir, "nowhere"), join(dir, "dangling"));
    const expectedCodes: Record<string, string> = {
      [join(dir, "file")]: "EEXIST",
      [join(dir, "file", "below")]: "ENOTDIR",
      [join(dir, "dangling")]: "EEXIST",
      [join(dir, "dangling", "below")]: "EEXIST",
    };
    // Node's recursive mkdir would retry forever on this path.
    if (existsSync("/proc/self")) expectedCodes["/proc/zabra/below"] = "ENOENT";
    for (const [path, code] of Object.entries(expectedCodes)) {
      const error: unknown = await nodeFileSystem.makeDirectory(path).catch((reason: unknown) => reason);
      expect(error, path).to.have.property("code", code);
      if (path.includes("dangling")) expect(String(error)).to.include("is a dangling symlink");
    }
  });
});
