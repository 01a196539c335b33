import { mkdtempSync, renameSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { expect } from "chai";
import { LogDirectory } from "../../../../src/core/storage/logDirectoryId.ts";
import {
  listDirectory,
  nodeDirectoryOps,
  nodeFileSystem,
  type DirectoryOps,
} from "../../../../src/server/disk/nodeFileSystem.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { createDiskError } from "../../../simulation/simulatedDisk.ts";

const getErrorMessage = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => "listed",
    (error: Error) => error.message,
  );

describe("listDirectory", () => {
  let dir = "";
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-list-"));
    writeFileSync(join(dir, "snapshot.0"), "12345");
    writeFileSync(join(dir, "log.1"), "123");
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  /** Wraps Node's file system calls so that `stat` of log.1 fails the given number of times. */
  function createFailingOps(
    code: string,
    failureCount: number,
    onFailure = (): void => undefined,
  ): DirectoryOps {
    let remainingFailures = failureCount;
    return {
      ...nodeDirectoryOps,
      stat: (path) => {
        if (basename(path) !== "log.1" || remainingFailures === 0) return stat(path);
        remainingFailures--;
        onFailure();
        return Promise.reject(createDiskError(code, path));
      },
    };
  }

  it("inspects many files concurrently", async () => {
    const names = Array.from({ length: 1000 }, (_, index) => `log.${index}`);
    let [pendingCount, roundTripCount] = [0, 0];
    const entries = await listDirectory(dir, {
      readdir: async () => names.map((name) => ({ name, isFile: () => true, isSymbolicLink: () => false })),
      stat: async () => {
        if (pendingCount++ === 0) roundTripCount++;
        await Promise.resolve();
        pendingCount--;
        return { isFile: () => true, size: 1 };
      },
    });
    expect(entries?.map(({ name }) => name)).to.deep.equal(names);
    expect(roundTripCount).to.be.within(2, 20);
  });

  it("inspects no old log when a member starts or completes an election", async () => {
    const dirs = { snapshots: join(dir, "snapshots"), logs: dir };
    rmSync(join(dir, "snapshot.0"));
    writeFileSync(join(dir, "log.2"), "123");
    const ops = createFailingOps("EIO", Infinity);
    const logDirectory = new LogDirectory(
      { ...nodeFileSystem, list: (directory, needsSizes) => listDirectory(directory, ops, needsSizes) },
      dirs,
      Math.random,
    );
    await logDirectory.findFiles(true, true);
    logDirectory.onLogCreated("log.2");
    writeFileSync(join(dir, "log.10"), "123");
    await logDirectory.markComplete();
    await logDirectory.drained;
    expect(readFileSync(join(dirs.snapshots, "newestLog"), "utf8")).to.equal("log.10");
  });

  for (const code of ["EIO", "ESTALE", "EACCES", "ENOMEM", "EMFILE"])
    it(`does not treat a log as missing if stat fails with ${code}`, async () => {
      const message = await getErrorMessage(listDirectory(dir, createFailingOps(code, 1)));
      expect(message).to.include(`cannot stat ${join(dir, "log.1")}: ${code}`);
    });

  it("retries stat once if it fails with ENOENT for a listed log file", async () => {
    const message = await getErrorMessage(listDirectory(dir, createFailingOps("ENOENT", 2)));
    expect(message).to.include(`${join(dir, "log.1")} is listed in its directory but leads to no file`);
    const names = (await listDirectory(dir, createFailingOps("ENOENT", 1)))?.map(({ name }) => name);
    expect(names?.sort()).to.deep.equal(["log.1", "snapshot.0"]);
  });

  it("omits a file that was deleted after the directory was read", async () => {
    const directoryOps = createFailingOps("ENOENT", 1, () => rmSync(join(dir, "log.1")));
    expect(await listDirectory(dir, directoryOps)).to.deep.equal([{ name: "snapshot.0", size: 5 }]);
  });

  it("lists a log file that is a dangling symlink, and fails when it is opened", async function () {
    skipUnless(this, "symlinks");
    renameSync(join(dir, "log.1"), join(dir, "kept"));
    symlinkSync(join(dir, "off/log.1"), join(dir, "log.1"));
    for (const needsSizes of [false, true])
      expect((await nodeFileSystem.list(dir, needsSizes))?.map(({ name }) => name)).to.include("log.1");
    expect(await getErrorMessage(nodeFileSystem.open(join(dir, "log.1"), "r"))).to.match(
      /log\.1 is listed in its directory.*mount or restore/,
    );
  });

  for (const target of ["log.1", ".", "snapshot.0/log.1"])
    it(`lists a log file that is a symlink to ${target}, which is not a file`, async function () {
      skipUnless(this, "symlinks");
      rmSync(join(dir, "log.1"));
      symlinkSync(target, join(dir, "log.1"));
      expect(await listDirectory(dir)).to.deep.include({ name: "log.1", size: 0 });
      expect(await getErrorMessage(nodeFileSystem.open(join(dir, "log.1"), "r"))).to.include(
        "leads to no file",
      );
    });

  it("ignores a dangling symlink that is not a snapshot or log file", async function () {
    skipUnless(this, "symlinks");
    symlinkSync(join(dir, "nowhere"), join(dir, "newest.backup"));
    expect(await listDirectory(dir)).to.have.lengthOf(2);
  });
});
