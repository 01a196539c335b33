import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { PeerData } from "../../../../src/core/peer/peerData.ts";
import { PeerDisk } from "../../../../src/core/peer/peerDisk.ts";
import type { TreeLoader } from "../../../../src/core/server/upkeep/treeLoader.ts";
import { CommittedLog } from "../../../../src/core/storage/committedLog.ts";
import { isDamage } from "../../../../src/core/storage/damage.ts";
import { writeEpoch } from "../../../../src/core/storage/epochFiles.ts";
import type { FileSystem } from "../../../../src/core/storage/fileSystem.ts";
import { Storage } from "../../../../src/core/storage/storage.ts";
import type { Tree } from "../../../../src/core/tree/tree.ts";
import { fileSystem as realDisk } from "../../../../src/server/disk/durableDisk.ts";
import { gzipDeflater, gzipInflater } from "../../../../src/server/disk/gzip.ts";
import { makeBody, ModelSource, StorageModel } from "../../../simulation/storageModel.ts";
import { sliceOf } from "../../../support/slice.ts";

const nothing = (): void => undefined;
const leaderZxid = 12n;

/** Returns the state after transactions 1 through `lastZxid`. */
function stateAt(lastZxid: bigint): StorageModel {
  const model = new StorageModel();
  for (let zxid = 1n; zxid <= lastZxid; zxid++) model.apply(zxid, makeBody(zxid, 1, 10, 1));
  return model;
}

/**
 * Wraps the real file system to simulate the process being killed just before its `count`-th change to a file
 * or directory.
 */
function killedAt(count: number): FileSystem {
  const step = <T>(run: () => Promise<T>): Promise<T> => (--count > 0 ? run() : Promise.reject(killed));
  return {
    ...realDisk,
    open: (path, mode) => (mode === "r" ? realDisk.open(path, mode) : step(() => realDisk.open(path, mode))),
    makeDirectory: (path) => step(() => realDisk.makeDirectory(path)),
    rename: (from, to) => step(() => realDisk.rename(from, to)),
    remove: (path) => step(() => realDisk.remove(path)),
  };
}
const killed = new Error("killed");

describe("repair of corrupt files", () => {
  let top: string;
  let made = 0;

  before(async () => (top = await mkdtemp(join(tmpdir(), "zabra-keep-"))));
  after(() => rm(top, { recursive: true, force: true }));

  function storageIn(dataDir: string, fileSystem = realDisk): Storage {
    const folder = join(dataDir, "version-2");
    return new Storage(
      {
        folders: { snapshots: folder, logs: folder },
        juteLengthMax: 1 << 20,
        trustEmptySnapshot: false,
        datadirAutocreate: true,
        preAllocBytes: 0,
        forceSync: false,
        txnLogSizeLimitBytes: 0,
        snapCount: 1000,
        snapSizeLimitBytes: 0,
        snapshot: { compression: "none", withDigest: true, withLastZxid: true },
      },
      {
        fileSystem,
        random: () => 0,
        nextSlice: async () => 400,
        deflater: gzipDeflater,
        inflater: gzipInflater,
      },
      { onSynced: nothing, onFatal: nothing, onSnapshotDue: nothing, warn: nothing, progress: nothing },
    );
  }

  /**
   * Creates a data directory with logs up to zxid 9 and snapshots at 0 and at each of `snapshots`, then flips
   * one bit in the file `name`.
   */
  async function damaged(name: string, snapshots: readonly bigint[]): Promise<string> {
    const dataDir = join(top, String(made++));
    const storage = storageIn(dataDir);
    await storage.recover(stateAt(0n), stateAt(0n));
    for (const zxid of [0n, ...snapshots]) await storage.takeSnapshot(new ModelSource(stateAt(zxid)));
    for (let zxid = 1n; zxid <= 9n; zxid++) {
      storage.append(zxid, makeBody(zxid, 1, 10, 1));
      if (zxid % 3n === 0n) await storage.rest();
    }
    const path = join(dataDir, "version-2", name);
    const bytes = await readFile(path);
    bytes[50] ^= 1;
    await writeFile(path, bytes);
    return dataDir;
  }

  /** Returns the contents of all logs and snapshots under the directory. */
  async function contents(dataDir: string): Promise<string[]> {
    const names = await readdir(dataDir, { recursive: true });
    const files = names.filter((name) => /(log|snapshot)\.[\da-f]+$/.test(name));
    return Promise.all(files.map((name) => readFile(join(dataDir, name), "hex")));
  }

  async function startOn(dataDir: string): Promise<bigint | "damaged"> {
    const model = new StorageModel();
    try {
      return (await storageIn(dataDir).recover(model, model)).lastZxid;
    } catch (error) {
      if (isDamage(error)) return "damaged";
      throw error;
    }
  }

  for (const [name, snapshots] of sliceOf([
    ["snapshot.c", [leaderZxid]],
    ["log.7", []],
    ["log.4", [2n]],
  ] as const))
    it(`is crash-safe at every step and keeps every old file when ${name} is corrupt`, async () => {
      const found = new Set<bigint | "damaged">();
      for (let step = 1, isDone = false; !isDone; step++) {
        const dataDir = await damaged(name, snapshots);
        const before = await contents(dataDir);
        const repair = storageIn(dataDir, killedAt(step)).repair(new ModelSource(stateAt(leaderZxid)), 0);
        isDone = await repair.then(
          () => true,
          () => false,
        );
        expect(await contents(dataDir), `step ${step}`).to.include.members(before);
        found.add(await startOn(dataDir));
        if (isDone) expect(await readdir(join(dataDir, "version-2"))).to.deep.equal(["snapshot.c"]);
      }
      expect([...found]).to.deep.equal(["damaged", leaderZxid]);
    });

  it("copies the files if they cannot be renamed into the backup directory", async () => {
    const dataDir = await damaged("log.7", []);
    const before = await contents(dataDir);
    const rename: FileSystem["rename"] = (from, to) =>
      to.includes("before-repair")
        ? Promise.reject(Object.assign(new Error("cross-device link"), { code: "EXDEV" }))
        : realDisk.rename(from, to);
    const storage = storageIn(dataDir, { ...realDisk, rename });
    const [kept] = await storage.repair(new ModelSource(stateAt(leaderZxid)), 0);
    expect(kept).to.equal(`${dataDir}/before-repair-1970-01-01T00-00-00`);
    expect(await contents(kept)).to.have.members(before);
    expect(await startOn(dataDir)).to.equal(leaderZxid);
  });

  it("blocks purging until the repair is done", async () => {
    const storage = storageIn(await damaged("log.7", [1n, 2n, 3n, 4n]));
    const model = new StorageModel();
    await storage.recover(model, model).catch(nothing);
    expect(await storage.purge(3)).to.deep.equal([]);
  });

  it("is also triggered if a running member finds corruption while reloading its files", async () => {
    const dataDir = await damaged("log.7", []);
    const folder = join(dataDir, "version-2");
    for (const kind of ["accepted", "current"] as const) await writeEpoch(realDisk, folder, kind, 1);
    const loader = new StorageModel() as unknown as TreeLoader;
    const data = new PeerData(
      {} as Tree,
      new Map(),
      new CommittedLog(),
      loader,
      { accepted: 1, current: 1 },
      9n,
    );
    const options = { folder, juteLengthMax: 1 << 20, snapshotSizeFactor: 1 };
    const lastZxid = await new Promise((resolve, failed) => {
      const host = { input: (run: () => void) => run(), failed, warn: nothing, nextSlice: async () => {} };
      new PeerDisk(options, data, storageIn(dataDir), realDisk, host).reload(resolve);
    });
    expect([lastZxid, data.lastZxid, data.damage?.code]).to.deep.equal([-1n, -1n, "DAMAGED_LOG"]);
  });
});
