import { expect } from "chai";
import { readHistory } from "../../../../src/core/storage/logHistory.ts";
import { MemoryStorage } from "../../../../src/core/storage/memoryStorage.ts";
import { SnapshotTrigger } from "../../../../src/core/storage/snapshotTrigger.ts";
import { Storage, type StorageOptions } from "../../../../src/core/storage/storage.ts";
import { heldBytesOf } from "../../../../src/core/storage/diskHistories.ts";
import { gzipDeflater, gzipInflater } from "../../../../src/server/disk/gzip.ts";
import { SeededRandom } from "../../../simulation/random.ts";
import { diskError, SimulatedDisk } from "../../../simulation/simulatedDisk.ts";
import { makeBody, ModelSource, StorageModel } from "../../../simulation/storageModel.ts";
import { appendTxn } from "../../../support/appendTxn.ts";

const folder = "/data/version-2";

const options: StorageOptions = {
  folders: { snapshots: folder, logs: folder },
  juteLengthMax: 1 << 20,
  trustEmptySnapshot: false,
  datadirAutocreate: true,
  preAllocBytes: 0,
  forceSync: true,
  txnLogSizeLimitBytes: 0,
  snapCount: 10,
  snapSizeLimitBytes: 0,
  snapshot: { compression: "none", withDigest: true, withLastZxid: true },
};

interface Bench {
  readonly disk: SimulatedDisk;
  readonly storage: Storage;
  readonly model: StorageModel;
  readonly said: string[];
  /** Lets a held snapshot proceed. No slice is written while the snapshot is held. */
  release(): void;
  /** For each snapshot slice so far, whether a caller was waiting for the snapshot. */
  readonly awaited: boolean[];
  append(zxid: bigint): void;
}

async function bench(
  disk = new SimulatedDisk(),
  held = false,
  changed: Partial<StorageOptions> = {},
): Promise<Bench> {
  const model = new StorageModel();
  const said: string[] = [];
  const awaited: boolean[] = [];
  let release = (): void => undefined;
  const gate = held ? new Promise<void>((resolve) => (release = resolve)) : Promise.resolve();
  const storage = new Storage(
    { ...options, ...changed },
    {
      fileSystem: disk,
      random: () => 0,
      nextSlice: (isAwaited) => {
        awaited.push(isAwaited);
        return gate.then(() => 400);
      },
      deflater: gzipDeflater,
      inflater: gzipInflater,
    },
    {
      onSynced: (lastZxid) => void said.push(`synced ${lastZxid}`),
      onFatal: (error) => void said.push(`fatal ${error.message}`),
      onSnapshotDue: () => void said.push("due"),
      warn: (message) => void said.push(`warn ${message}`),
      progress: () => undefined,
    },
  );
  await storage.recover(model, model);
  const append = (zxid: bigint): void => {
    const body = makeBody(zxid, 1, 10, 1);
    storage.append(zxid, body);
    model.apply(zxid, body);
  };
  return { disk, storage, model, said, release, awaited, append };
}

const names = async (disk: SimulatedDisk): Promise<string[]> =>
  ((await disk.list(folder)) ?? []).map(({ name }) => name).sort();

describe("Storage", () => {
  it("durably truncates transactions after a zxid, even if a snapshot contains them", async () => {
    for (let seed = 1; seed <= 30; seed++) {
      const { storage, append, model, disk } = await bench();
      await storage.takeSnapshot(new ModelSource(model));
      for (let zxid = 1n; zxid <= 9n; zxid++) append(zxid);
      storage.flush();
      await storage.rest();
      await storage.takeSnapshot(new ModelSource(model));
      await storage.cutBehind(5n);
      expect((await bench(disk.crash(new SeededRandom(seed)))).model.lastZxid, `seed ${seed}`).to.equal(5n);
    }
  });

  it("refuses to truncate if that would lose a snapshot received from a leader", async () => {
    const { storage, append, model, disk } = await bench();
    await storage.takeSnapshot(new ModelSource(model));
    for (const zxid of [1n, 2n, 3n]) append(zxid);
    await storage.rest();
    for (let zxid = 4n; zxid <= 9n; zxid++) model.apply(zxid, makeBody(zxid, 1, 10, 1));
    await storage.takeSnapshot(new ModelSource(model));
    expect(await storage.cutBehind(8n)).to.equal(false);
    expect((await bench(disk)).model.lastZxid).to.equal(9n);
    expect(await storage.cutBehind(9n)).to.equal(true);
    expect(await storage.cutBehind(2n)).to.equal(true);
    expect((await bench(disk)).model.lastZxid).to.equal(2n);
  });

  it("persists a write that follows a restore if the old log was still open", async () => {
    const { storage, append, model, disk, said } = await bench();
    await storage.takeSnapshot(new ModelSource(model));
    const restored = new StorageModel();
    restored.lastZxid = 0xffffffffn;
    const prepared = await storage.prepareState(new ModelSource(restored));
    append(1n);
    storage.flush();
    while (!said.includes("synced 1")) await new Promise((resolve) => setImmediate(resolve));
    await prepared.install();
    await storage.dropLogs(restored.lastZxid);
    append(0x100000001n);
    await storage.close();
    expect((await bench(disk)).model.lastZxid).to.equal(0x100000001n);
  });

  it("never overwrites a log that was not visible at startup, and finds it on the next start", async () => {
    const { storage, append, model, disk } = await bench();
    await storage.takeSnapshot(new ModelSource(model));
    for (const zxid of [1n, 2n, 3n]) append(zxid);
    await storage.close();
    disk.takesErrorsForAbsence = true;
    disk.fault = ({ name, path }) =>
      name === "stat" && path.endsWith("log.1") ? diskError("EIO", path) : null;
    const blind = await bench(disk);
    expect(blind.model.lastZxid).to.equal(0n);
    blind.append(1n);
    await blind.storage.close();
    expect(blind.said.join()).to.match(/^fatal .*log\.1 holds transactions, and could not be seen/);
    disk.fault = null;
    expect((await bench(disk)).model.lastZxid).to.equal(3n);
  });

  it("requests a snapshot after half of snapCount transactions and then rolls the log", async () => {
    const { storage, said, append, disk, model } = await bench();
    for (let zxid = 1n; zxid <= 5n; zxid++) append(zxid);
    expect(said).to.deep.equal([]);
    append(6n);
    expect(said).to.deep.equal(["due"]);
    storage.flush();
    append(7n);
    storage.flush();
    expect(await storage.takeSnapshot(new ModelSource(model))).to.equal(true);
    await storage.close();
    expect(await names(disk)).to.deep.equal(["log.1", "log.7", "snapshot.7"]);
  });

  it("allows only one snapshot at a time and waits for it before closing", async () => {
    const { storage, said, append, disk, model, release } = await bench(new SimulatedDisk(), true);
    append(1n);
    const first = storage.takeSnapshot(new ModelSource(model));
    expect(await storage.takeSnapshot(new ModelSource(model))).to.equal(false);
    for (let zxid = 2n; zxid <= 20n; zxid++) append(zxid);
    expect(said).to.not.include("due");
    let closed = false;
    const closing = storage.close().then(() => (closed = true));
    await new Promise((resolve) => setImmediate(resolve));
    expect(closed).to.equal(false);
    release();
    expect(await first).to.equal(true);
    await closing;
    expect(await names(disk)).to.include("snapshot.1");
    expect(said.at(-1)).to.equal("synced 20");
  });

  it("paces a background snapshot but speeds up once a caller is waiting for it", async () => {
    const { storage, append, model, release, awaited } = await bench(new SimulatedDisk(), true);
    for (let zxid = 1n; zxid <= 20n; zxid++) append(zxid);
    const snapshot = storage.takeSnapshot(new ModelSource(model), false);
    while (awaited.length === 0) await new Promise((resolve) => setImmediate(resolve));
    const resting = storage.rest();
    release();
    await Promise.all([snapshot, resting]);
    expect(awaited[0]).to.equal(false);
    expect(awaited.slice(1)).to.include(true).and.not.include(false);
  });

  it("tracks the size of the logs without querying the disk", async () => {
    for (const preAllocBytes of [0, 4096]) {
      const { storage, append, disk } = await bench(new SimulatedDisk(), false, { preAllocBytes });
      for (let zxid = 1n; zxid <= 30n; zxid++) {
        append(zxid);
        storage.flush();
        await new Promise((resolve) => setImmediate(resolve));
      }
      await storage.close();
      const logBytes = (await disk.list(folder))?.reduce((sum, { size }) => sum + size, 0);
      expect(storage.sizes().logs).to.equal(logBytes);
    }
  });

  it("reads a learner's missing transactions from the logs unless they exceed the memory limit", async () => {
    const { storage, append, disk, model } = await bench();
    for (let zxid = 1n; zxid <= 9n; zxid++) append(zxid);
    await storage.takeSnapshot(new ModelSource(model));
    await storage.close();
    const bytes = heldBytesOf(makeBody(1n, 1, 10, 1).length);
    const told = async (zxid: bigint, bytesMax: number): Promise<bigint[] | null> => {
      const history = await readHistory(disk, options.folders, 1 << 20, 1000, zxid, 8n, bytesMax);
      return history?.map((each) => each.zxid) ?? null;
    };
    expect(await told(5n, bytes * 4)).to.deep.equal([5n, 6n, 7n, 8n]);
    expect(await told(4n, bytes * 4)).to.equal(null);
  });

  it("returns no history across a leader's snapshot, because the logs have a gap before it", async () => {
    const { storage, append, disk, model } = await bench();
    for (const zxid of [1n, 2n, 3n]) append(zxid);
    await storage.rest();
    for (let zxid = 4n; zxid <= 9n; zxid++) model.apply(zxid, makeBody(zxid, 1, 10, 1));
    await storage.takeSnapshot(new ModelSource(model));
    const epoch = 1n << 32n;
    for (const zxid of [epoch + 1n, epoch + 2n]) append(zxid);
    await storage.close();
    const told = async (zxid: bigint): Promise<bigint[] | null> => {
      const history = await readHistory(disk, options.folders, 1 << 20, 1000, zxid, epoch + 2n, 1 << 20);
      return history?.map((each) => each.zxid) ?? null;
    };
    expect(await told(2n)).to.equal(null);
    expect(await told(epoch + 1n)).to.deep.equal([epoch + 1n, epoch + 2n]);
  });

  it("fails with exit code 10 if a snapshot cannot be written", async () => {
    const { storage, disk, model } = await bench();
    disk.fault = ({ name, path }) => (name === "rename" ? diskError("ENOSPC", path) : null);
    const error: unknown = await storage
      .takeSnapshot(new ModelSource(model))
      .catch((reason: unknown) => reason);
    expect(error).to.include({ code: "WRITE_FAILED", exitCode: 10 });
    disk.fault = null;
    expect(await storage.takeSnapshot(new ModelSource(model))).to.equal(true);
  });

  it("marks a snapshot as finished before listing the files again", async () => {
    const { storage, append, disk, model } = await bench();
    append(1n);
    storage.flush();
    await storage.takeSnapshot(new ModelSource(model));
    const { list } = disk;
    const taken: Promise<boolean>[] = [];
    disk.list = (directory) => {
      disk.list = list;
      taken.push(storage.takeSnapshot(new ModelSource(model)));
      return disk.list(directory);
    };
    // This snapshot replaces the previous one, so the total size cannot be derived from its size alone and
    // the directory is listed again.
    await storage.takeSnapshot(new ModelSource(model));
    expect(await Promise.all(taken)).to.deep.equal([true]);
  });

  it("purges old files, updates the sizes and recovers from the remaining files", async () => {
    const { storage, append, disk, model, said } = await bench();
    for (let zxid = 1n; zxid <= 40n; zxid++) {
      append(zxid);
      storage.flush();
      if (said.includes("due")) {
        said.length = 0;
        await storage.takeSnapshot(new ModelSource(model));
      }
    }
    const sizeOf = async (kind: string): Promise<number> =>
      ((await disk.list(folder)) ?? []).reduce(
        (sum, { name, size }) => sum + (name.startsWith(kind) ? size : 0),
        0,
      );
    // A snapshot that replaces another one is counted only once.
    for (let i = 0; i < 2; i++) await storage.takeSnapshot(new ModelSource(model));
    expect(storage.sizes().snapshots).to.equal(await sizeOf("snapshot."));
    await storage.close();
    const before = await names(disk);
    expect(before.filter((name) => name.startsWith("snapshot."))).to.have.lengthOf.above(3);
    const removed = await storage.purge(3);
    const left = await names(disk);
    expect([...left, ...removed].sort()).to.deep.equal(before);
    expect(left.filter((name) => name.startsWith("snapshot."))).to.have.lengthOf(3);
    const sizes = { snapshots: await sizeOf("snapshot."), logs: await sizeOf("log.") };
    expect(storage.sizes()).to.deep.equal(sizes);
    const again = await bench(disk);
    expect(again.model.lastZxid).to.equal(40n);
    expect(again.said).to.deep.equal([]);
  });

  it("does not purge the loaded snapshot or its logs if newer snapshots were unusable", async () => {
    const { storage, append, disk, model } = await bench();
    for (let zxid = 1n; zxid <= 6n; zxid++) {
      append(zxid);
      storage.flush();
      await storage.takeSnapshot(new ModelSource(model));
    }
    await storage.close();
    // Corrupt the start of each file and leave its end intact, so that only a full load detects the
    // corruption.
    for (const name of ["snapshot.4", "snapshot.5", "snapshot.6"]) {
      const file = await disk.open(`${folder}/${name}`, "r+");
      file.write(new Uint8Array(8), 0, () => undefined);
      await file.close();
    }
    const second = await bench(disk);
    expect(second.model.lastZxid).to.equal(6n);
    await second.storage.purge(3);
    expect(await names(disk)).to.include("snapshot.3");
    const third = await bench(disk);
    expect(third.model.lastZxid).to.equal(6n);
  });
});

describe("SnapshotTrigger", () => {
  it("fires after half of the count plus a random share of the other half", () => {
    for (const [random, due] of [
      [0, 51],
      [0.5, 76],
      [0.999, 100],
    ]) {
      const trigger = new SnapshotTrigger(100, 0, () => random);
      let count = 1;
      while (!trigger.add(1_000_000)) count++;
      expect(count).to.equal(due);
    }
  });

  it("respects the size limit in bytes", () => {
    const trigger = new SnapshotTrigger(100_000, 1000, () => 0);
    expect([trigger.add(400), trigger.add(100), trigger.add(1)]).to.deep.equal([false, false, true]);
    trigger.reset();
    expect(trigger.add(500)).to.equal(false);
  });
});

describe("MemoryStorage", () => {
  it("reports flushed transactions as synced", async () => {
    const synced: [bigint, number, number][] = [];
    const storage = new MemoryStorage({ onSynced: (...told) => void synced.push(told) });
    appendTxn(storage, 1n, new Uint8Array(10));
    appendTxn(storage, 2n, new Uint8Array(5));
    expect(synced).to.deep.equal([]);
    storage.flush();
    storage.flush();
    appendTxn(storage, 3n, new Uint8Array(1));
    await storage.close();
    expect(synced).to.deep.equal([
      [2n, 2, 15],
      [3n, 1, 1],
    ]);
  });
});
