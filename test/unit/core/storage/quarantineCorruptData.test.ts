import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import type { TreeLoader } from "../../../../src/core/requests/maintenance/treeAndSessionRecovery.ts";
import { isCorruptionError } from "../../../../src/core/storage/errors.ts";
import { CommittedLog } from "../../../../src/core/storage/committedLog.ts";
import { DiskStorage } from "../../../../src/core/storage/diskStorage.ts";
import { writeEpoch } from "../../../../src/core/storage/epochFiles.ts";
import type { FileSystem } from "../../../../src/core/storage/fileSystem.ts";
import type { Tree } from "../../../../src/core/tree/tree.ts";
import { PeerData } from "../../../../src/core/zab/peer/peerData.ts";
import { PeerDisk } from "../../../../src/core/zab/peer/peerDisk.ts";
import { fileSystem as realDisk } from "../../../../src/server/disk/diskBackend.ts";
import { createGzipDeflater, createGzipInflater } from "../../../../src/server/disk/gzip.ts";
import { defaultStorageOptions } from "../../../harness/defaultOptions.ts";
import { sampleCases } from "../../../harness/sampling.ts";
import { createTxnBody, ModelSnapshotSource, StorageModel } from "../../../simulation/storageModel.ts";

const noop = (): void => undefined;
const leaderZxid = 12n;

/** Returns the state after transactions 1 through `lastZxid`. */
function buildStateAt(lastZxid: bigint): StorageModel {
  const model = new StorageModel();
  for (let zxid = 1n; zxid <= lastZxid; zxid++) model.apply(zxid, createTxnBody(zxid, 1, 10, 1));
  return model;
}

/**
 * Wraps the real file system to simulate a crash. Counts mutating operations from 1, and fails each operation
 * from number `opsUntilCrash` onward.
 */
function createCrashingFileSystem(opsUntilCrash: number): FileSystem {
  const runOrCrash = <T>(run: () => Promise<T>): Promise<T> =>
    --opsUntilCrash > 0 ? run() : Promise.reject(crashError);
  return {
    ...realDisk,
    open: (path, mode) =>
      mode === "r" ? realDisk.open(path, mode) : runOrCrash(() => realDisk.open(path, mode)),
    makeDirectory: (path) => runOrCrash(() => realDisk.makeDirectory(path)),
    rename: (from, to) => runOrCrash(() => realDisk.rename(from, to)),
    remove: (path) => runOrCrash(() => realDisk.remove(path)),
  };
}
const crashError = new Error("killed");

describe("repair of corrupt files", () => {
  let tempDir: string;
  let dirCount = 0;

  before(async () => (tempDir = await mkdtemp(join(tmpdir(), "zabra-keep-"))));
  after(() => rm(tempDir, { recursive: true, force: true }));

  function openStorage(dataDir: string, fileSystem = realDisk): DiskStorage {
    const versionDir = join(dataDir, "version-2");
    return new DiskStorage(
      {
        ...defaultStorageOptions,
        dirs: { snapshots: versionDir, logs: versionDir },
        maxJuteLength: 1 << 20,
        trustEmptySnapshot: false,
        datadirAutocreate: true,
        preAllocBytes: 0,
        forceSync: false,
        txnLogSizeLimitBytes: 0,
        snapCount: 1000,
        snapSizeLimitBytes: 0,
        snapshot: { compression: "none", includeDigest: true, includeLastZxid: true },
      },
      {
        fileSystem,
        random: () => 0,
        waitForNextSlice: async () => 400,
        createDeflater: createGzipDeflater,
        createInflater: createGzipInflater,
      },
      { onSynced: noop, onFatal: noop, onSnapshotDue: noop, warn: noop, onProgress: noop },
    );
  }

  /**
   * Creates a data directory with logs up to zxid 9 and snapshots at zxid 0 and `snapshotZxids`, then flips
   * one bit in the file called `name`.
   */
  async function createCorruptDataDir(name: string, snapshotZxids: readonly bigint[]): Promise<string> {
    const dataDir = join(tempDir, String(dirCount++));
    const storage = openStorage(dataDir);
    await storage.recover(buildStateAt(0n), buildStateAt(0n));
    for (const zxid of [0n, ...snapshotZxids])
      await storage.takeSnapshot(new ModelSnapshotSource(buildStateAt(zxid)));
    for (let zxid = 1n; zxid <= 9n; zxid++) {
      storage.append(zxid, createTxnBody(zxid, 1, 10, 1));
      if (zxid % 3n === 0n) await storage.drain();
    }
    const path = join(dataDir, "version-2", name);
    const bytes = await readFile(path);
    bytes[50] ^= 1;
    await writeFile(path, bytes);
    return dataDir;
  }

  /** Returns the contents of all logs and snapshots under the directory. */
  async function readDataFiles(dataDir: string): Promise<string[]> {
    const names = await readdir(dataDir, { recursive: true });
    const files = names.filter((name) => /(log|snapshot)\.[\da-f]+$/.test(name));
    return Promise.all(files.map((name) => readFile(join(dataDir, name), "hex")));
  }

  async function tryRecover(dataDir: string): Promise<bigint | "damaged"> {
    const model = new StorageModel();
    try {
      return (await openStorage(dataDir).recover(model, model)).lastZxid;
    } catch (error) {
      if (isCorruptionError(error)) return "damaged";
      throw error;
    }
  }

  for (const [name, snapshotZxids] of sampleCases([
    ["snapshot.c", [leaderZxid]],
    ["log.7", []],
    ["log.4", [2n]],
  ] as const))
    it(`loses no files if the process crashes at any step while repairing ${name}`, async () => {
      const outcomes = new Set<bigint | "damaged">();
      for (let step = 1, isDone = false; !isDone; step++) {
        const dataDir = await createCorruptDataDir(name, snapshotZxids);
        const originalFiles = await readDataFiles(dataDir);
        const repairPromise = openStorage(dataDir, createCrashingFileSystem(step)).repair(
          new ModelSnapshotSource(buildStateAt(leaderZxid)),
          0,
        );
        isDone = await repairPromise.then(
          () => true,
          () => false,
        );
        expect(await readDataFiles(dataDir), `step ${step}`).to.include.members(originalFiles);
        outcomes.add(await tryRecover(dataDir));
        const names = (await readdir(join(dataDir, "version-2"))).filter((name) => name !== "newestLog");
        if (isDone) expect(names).to.deep.equal(["snapshot.c"]);
      }
      expect([...outcomes]).to.deep.equal(["damaged", leaderZxid]);
    });

  it("copies the files if they cannot be renamed into the backup directory", async () => {
    const dataDir = await createCorruptDataDir("log.7", []);
    const originalFiles = await readDataFiles(dataDir);
    const rename: FileSystem["rename"] = (from, to) =>
      to.includes("before-repair")
        ? Promise.reject(Object.assign(new Error("cross-device link"), { code: "EXDEV" }))
        : realDisk.rename(from, to);
    const storage = openStorage(dataDir, { ...realDisk, rename });
    const [backupDir] = await storage.repair(new ModelSnapshotSource(buildStateAt(leaderZxid)), 0);
    expect(backupDir).to.equal(`${dataDir}/before-repair-1970-01-01T00-00-00`);
    expect(await readDataFiles(backupDir)).to.have.members(originalFiles);
    expect(await tryRecover(dataDir)).to.equal(leaderZxid);
  });

  it("blocks purging until the repair is done", async () => {
    const storage = openStorage(await createCorruptDataDir("log.7", [1n, 2n, 3n, 4n]));
    const model = new StorageModel();
    await storage.recover(model, model).catch(noop);
    expect(await storage.purge(3)).to.deep.equal([]);
  });

  it("is triggered if a running server detects corruption while reloading its data", async () => {
    const dataDir = await createCorruptDataDir("log.7", []);
    const versionDir = join(dataDir, "version-2");
    for (const kind of ["accepted", "current"] as const) await writeEpoch(realDisk, versionDir, kind, 1);
    const loader = new StorageModel() as unknown as TreeLoader;
    const data = new PeerData(
      {} as Tree,
      new Map(),
      new CommittedLog(),
      loader,
      { accepted: 1, current: 1 },
      9n,
    );
    const options = { dir: versionDir, maxJuteLength: 1 << 20, snapshotSizeFactor: 1 };
    const lastZxid = await new Promise((resolve, reject) => {
      const listener = {
        handleInput: (run: () => void) => run(),
        onError: reject,
        warn: noop,
        yieldToEventLoop: async () => {},
      };
      new PeerDisk(options, data, openStorage(dataDir), realDisk, listener).reload(resolve);
    });
    expect([lastZxid, data.lastZxid, data.corruption?.code]).to.deep.equal([-1n, -1n, "DAMAGED_LOG"]);
  });
});
