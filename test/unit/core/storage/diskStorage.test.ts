import { expect } from "chai";
import type { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { DiskStorage, type StorageOptions } from "../../../../src/core/storage/diskStorage.ts";
import { MemoryStorage } from "../../../../src/core/storage/memoryStorage.ts";
import { SnapshotTrigger } from "../../../../src/core/storage/snapCountTrigger.ts";
import { createGzipDeflater, createGzipInflater } from "../../../../src/server/disk/gzip.ts";
import { appendTxn } from "../../../harness/appendTxn.ts";
import { defaultStorageOptions } from "../../../harness/defaultOptions.ts";
import { readDiff, readZxids } from "../../../harness/readDiff.ts";
import { SeededRandom } from "../../../simulation/random.ts";
import { createDiskError, SimulatedDisk } from "../../../simulation/simulatedDisk.ts";
import { createTxnBody, ModelSnapshotSource, StorageModel } from "../../../simulation/storageModel.ts";

const dataDir = "/data/version-2";

const options: StorageOptions = {
  ...defaultStorageOptions,
  dirs: { snapshots: dataDir, logs: dataDir },
  maxJuteLength: 1 << 20,
  trustEmptySnapshot: false,
  datadirAutocreate: true,
  preAllocBytes: 0,
  forceSync: true,
  txnLogSizeLimitBytes: 0,
  snapCount: 10,
  snapSizeLimitBytes: 0,
  snapshot: { compression: "none", includeDigest: true, includeLastZxid: true },
};

interface Fixture {
  readonly disk: SimulatedDisk;
  readonly storage: DiskStorage;
  readonly model: StorageModel;
  readonly events: string[];
  /** Resumes the snapshot writer if the fixture was created with `isPaused`. */
  release(): void;
  /** One entry per snapshot slice: true if a caller was waiting for the snapshot to finish at that time. */
  readonly awaitedFlags: boolean[];
  readonly server: { isServing: boolean };
  append(zxid: bigint): void;
}

async function createFixture(
  disk = new SimulatedDisk(),
  isPaused = false,
  overrides: Partial<StorageOptions> = {},
  onSlice?: () => void,
): Promise<Fixture> {
  const model = new StorageModel();
  const events: string[] = [];
  const awaitedFlags: boolean[] = [];
  const server = { isServing: true };
  let resumeSnapshot = (): void => undefined;
  const resumePromise = isPaused
    ? new Promise<void>((resolve) => (resumeSnapshot = resolve))
    : Promise.resolve();
  const storage = new DiskStorage(
    { ...options, ...overrides },
    {
      fileSystem: disk,
      random: () => 0,
      waitForNextSlice: (isAwaited) => {
        onSlice?.();
        awaitedFlags.push(isAwaited);
        return resumePromise.then(() => 400);
      },
      createDeflater: createGzipDeflater,
      createInflater: createGzipInflater,
    },
    {
      onSynced: (lastZxid) => void events.push(`synced ${lastZxid}`),
      onFatal: (error) => void events.push(`fatal ${error.message}`),
      onSnapshotDue: () => void events.push("due"),
      canTakeSnapshot: () => server.isServing,
      warn: (message) => void events.push(`warn ${message}`),
      onProgress: () => undefined,
    },
  );
  await storage.recover(model, model);
  const append = (zxid: bigint): void => {
    const body = createTxnBody(zxid, 1, 10, 1);
    storage.append(zxid, body);
    model.apply(zxid, body);
  };
  return { disk, storage, model, events, release: resumeSnapshot, awaitedFlags, server, append };
}

const listFileNames = async (disk: SimulatedDisk): Promise<string[]> =>
  ((await disk.list(dataDir)) ?? []).map(({ name }) => name).sort();

const mebibyte = 1024 * 1024;

/** A source that writes `sizeBytes` of padding, in slices of 128 KiB. */
class PaddingSource extends ModelSnapshotSource {
  remainingBytes: number;

  constructor(model: StorageModel, sizeBytes: number) {
    super(model);
    this.remainingBytes = sizeBytes;
  }

  override writeNodes(writer: JuteWriter): boolean {
    writer.writeBytes(new Uint8Array(mebibyte / 8));
    return (this.remainingBytes -= mebibyte / 8) > 0;
  }
}

async function listDataFileNames(disk: SimulatedDisk): Promise<string[]> {
  return (await listFileNames(disk)).filter((name) => !name.startsWith("newestLog"));
}

describe("DiskStorage with a long snapshot", () => {
  for (const [method, priority] of [
    ["drain", "background"],
    ["close", "background"],
    ["close", "awaited"],
  ] as const)
    it(`cancels a snapshot with the priority ${priority} on ${method}() and keeps the log`, async () => {
      const { storage, append, model, disk } = await createFixture();
      await storage.takeSnapshot(new ModelSnapshotSource(model));
      append(1n);
      const snapshot = storage.takeSnapshot(new PaddingSource(model, 4 * mebibyte), priority);
      await storage[method]();
      expect(await snapshot).to.equal(false);
      expect(storage.lastSnapshotZxid).to.equal(0n);
      expect(await listDataFileNames(disk)).to.deep.equal(["log.1", "snapshot.0"]);
      expect((await createFixture(disk)).model.lastZxid).to.equal(1n);
    });

  it("finishes a required snapshot on close()", async () => {
    const { storage, append, model, disk } = await createFixture();
    append(1n);
    const snapshot = storage.takeSnapshot(new PaddingSource(model, 4 * mebibyte), "required");
    await storage.close();
    expect(await snapshot).to.equal(true);
    expect(await listFileNames(disk)).to.include("snapshot.1");
  });

  it("requests a canceled snapshot again with the next transaction", async () => {
    const { storage, append, model, events } = await createFixture();
    await Promise.all([
      storage.takeSnapshot(new PaddingSource(model, 4 * mebibyte), "background"),
      storage.drain(),
    ]);
    append(1n);
    append(2n);
    expect(events).to.deep.equal(["due"]);
  });

  it("cancels a queued snapshot on drain(), but not a later snapshot", async () => {
    const { storage, model } = await createFixture();
    const createSource = (): PaddingSource => new PaddingSource(model, 2 * mebibyte);
    const [, queuedResult] = await Promise.all([
      storage.takeSnapshot(createSource(), "background"),
      storage.takeNextSnapshot(createSource).catch(String),
      storage.drain(),
    ]);
    expect(queuedResult).to.include("canceled by an election");
    expect(await storage.takeSnapshot(createSource(), "background")).to.equal(true);
  });

  it("finishes the final snapshot", async () => {
    const { storage, append, model, disk } = await createFixture();
    append(1n);
    await storage.close();
    await storage.writeFinalSnapshot(1n, () => new PaddingSource(model, 2 * mebibyte));
    expect(await listFileNames(disk)).to.include("snapshot.1");
  });

  for (const txnBytes of [1024, mebibyte])
    it(`keeps pace with transactions of ${txnBytes} bytes`, async function () {
      this.timeout(60_000);
      const body = new Uint8Array(txnBytes);
      let zxid = 0n;
      const { storage, model } = await createFixture(new SimulatedDisk(), false, {}, () => {
        for (let bytes = 0; bytes < mebibyte; bytes += txnBytes) storage.append(++zxid, body);
      });
      await storage.takeSnapshot(new PaddingSource(model, 12 * mebibyte), "background");
      expect((Number(zxid) * txnBytes) / mebibyte).to.be.within(64, 64 + 12 / 2);
    });
});

describe("DiskStorage", () => {
  it("recovers after a power failure at any point of a truncation", async () => {
    const { storage, append, model, disk } = await createFixture();
    await storage.takeSnapshot(new ModelSnapshotSource(model));
    for (let zxid = 1n; zxid <= 9n; zxid++) {
      append(zxid);
      if (zxid % 3n === 0n) await storage.drain();
      if (zxid === 5n) await storage.takeSnapshot(new ModelSnapshotSource(model));
    }
    const random = new SeededRandom(1);
    const images: SimulatedDisk[] = [];
    disk.onOperation = ({ name }) => {
      if (name !== "read") for (let i = 0; i < 8; i++) images.push(disk.crash(random));
    };
    expect(await storage.truncateAfter(2n)).to.equal(true);
    expect(images).to.have.length.above(0);
    for (const image of images)
      expect(Number((await createFixture(image)).model.lastZxid)).to.be.within(2, 9);
  });

  it("durably truncates transactions after a zxid, even if a snapshot contains them", async () => {
    for (let seed = 1; seed <= 30; seed++) {
      const { storage, append, model, disk } = await createFixture();
      await storage.takeSnapshot(new ModelSnapshotSource(model));
      for (let zxid = 1n; zxid <= 9n; zxid++) append(zxid);
      storage.flush();
      await storage.drain();
      await storage.takeSnapshot(new ModelSnapshotSource(model));
      await storage.truncateAfter(5n);
      expect(
        (await createFixture(disk.crash(new SeededRandom(seed)))).model.lastZxid,
        `seed ${seed}`,
      ).to.equal(5n);
    }
  });

  it("refuses to truncate if that would lose a snapshot received from a leader", async () => {
    const { storage, append, model, disk } = await createFixture();
    await storage.takeSnapshot(new ModelSnapshotSource(model));
    for (const zxid of [1n, 2n, 3n]) append(zxid);
    await storage.drain();
    for (let zxid = 4n; zxid <= 9n; zxid++) model.apply(zxid, createTxnBody(zxid, 1, 10, 1));
    await storage.takeSnapshot(new ModelSnapshotSource(model));
    expect(await storage.truncateAfter(8n)).to.equal(false);
    expect((await createFixture(disk)).model.lastZxid).to.equal(9n);
    expect(await storage.truncateAfter(9n)).to.equal(true);
    expect(await storage.truncateAfter(2n)).to.equal(true);
    expect((await createFixture(disk)).model.lastZxid).to.equal(2n);
  });

  it("persists a write after a restore even if the old log was still open", async () => {
    const { storage, append, model, disk, events } = await createFixture();
    await storage.takeSnapshot(new ModelSnapshotSource(model));
    const restoredModel = new StorageModel();
    restoredModel.lastZxid = 0xffffffffn;
    const preparedState = await storage.prepareState(new ModelSnapshotSource(restoredModel));
    append(1n);
    storage.flush();
    while (!events.includes("synced 1")) await new Promise((resolve) => setImmediate(resolve));
    await preparedState.install();
    await storage.deleteLogs(restoredModel.lastZxid);
    append(0x100000001n);
    await storage.close();
    expect((await createFixture(disk)).model.lastZxid).to.equal(0x100000001n);
  });

  it("refuses to overwrite an existing log that the startup scan missed", async () => {
    const { storage, append, model, disk } = await createFixture();
    await storage.takeSnapshot(new ModelSnapshotSource(model));
    for (const zxid of [1n, 2n, 3n]) append(zxid);
    await storage.close();
    disk.eraseFile(`${dataDir}/newestLog`);
    disk.shouldIgnoreStatErrors = true;
    disk.faultInjector = ({ name, path }) =>
      name === "stat" && path.endsWith("log.1") ? createDiskError("EIO", path) : null;
    const faultyFixture = await createFixture(disk);
    expect(faultyFixture.model.lastZxid).to.equal(0n);
    faultyFixture.append(1n);
    await faultyFixture.storage.close();
    expect(faultyFixture.events.join()).to.match(/^fatal .*log\.1 contains transactions but was not visible/);
    disk.faultInjector = null;
    expect((await createFixture(disk)).model.lastZxid).to.equal(3n);
  });

  it("requests a snapshot after more than snapCount / 2 transactions", async () => {
    const { storage, events, append, disk, model } = await createFixture();
    for (let zxid = 1n; zxid <= 5n; zxid++) append(zxid);
    expect(events).to.deep.equal([]);
    append(6n);
    expect(events).to.deep.equal(["due"]);
    storage.flush();
    append(7n);
    storage.flush();
    expect(await storage.takeSnapshot(new ModelSnapshotSource(model))).to.equal(true);
    await storage.close();
    expect(await listDataFileNames(disk)).to.deep.equal(["log.1", "log.7", "snapshot.7"]);
  });

  for (const limit of [{ snapCount: 10 }, { snapCount: 1000, snapSizeLimitBytes: 400 }])
    it(`counts replayed transactions toward the next snapshot with ${JSON.stringify(limit)}`, async () => {
      const disk = new SimulatedDisk();
      const allEvents: string[] = [];
      for (let zxid = 1n; zxid <= 12n; zxid++) {
        const { storage, append, model, events } = await createFixture(disk, false, limit);
        if (zxid === 1n) await storage.takeSnapshot(new ModelSnapshotSource(model));
        append(zxid);
        await storage.close();
        allEvents.push(...events);
      }
      expect(allEvents.slice(0, 2)).to.deep.equal(["synced 1", "synced 2"]);
      expect(allEvents).to.include("due");
    });

  it("postpones a snapshot that is due until the server can take it", async () => {
    const { append, events, server } = await createFixture();
    server.isServing = false;
    for (let zxid = 1n; zxid <= 8n; zxid++) append(zxid);
    expect(events).not.to.include("due");
    server.isServing = true;
    append(9n);
    expect(events).to.include("due");
  });

  it("allows only one snapshot at a time", async () => {
    const {
      storage,
      events,
      append,
      disk,
      model,
      release: resumeSnapshot,
    } = await createFixture(new SimulatedDisk(), true);
    append(1n);
    const firstSnapshot = storage.takeSnapshot(new ModelSnapshotSource(model));
    expect(await storage.takeSnapshot(new ModelSnapshotSource(model))).to.equal(false);
    for (let zxid = 2n; zxid <= 20n; zxid++) append(zxid);
    expect(events).to.not.include("due");
    let isClosed = false;
    const closePromise = storage.close().then(() => (isClosed = true));
    await new Promise((resolve) => setImmediate(resolve));
    expect(isClosed).to.equal(false);
    resumeSnapshot();
    expect(await firstSnapshot).to.equal(true);
    await closePromise;
    expect(await listFileNames(disk)).to.include("snapshot.1");
    expect(events.at(-1)).to.equal("synced 20");
  });

  it("speeds up a short background snapshot once a caller waits for it", async () => {
    const {
      storage,
      append,
      model,
      release: resumeSnapshot,
      awaitedFlags,
    } = await createFixture(new SimulatedDisk(), true);
    for (let zxid = 1n; zxid <= 20n; zxid++) append(zxid);
    const snapshot = storage.takeSnapshot(new ModelSnapshotSource(model), "background");
    while (awaitedFlags.length === 0) await new Promise((resolve) => setImmediate(resolve));
    const drainPromise = storage.drain();
    resumeSnapshot();
    await Promise.all([snapshot, drainPromise]);
    expect(awaitedFlags[0]).to.equal(false);
    expect(awaitedFlags.slice(1)).to.include(true).and.not.include(false);
  });

  it("tracks the size of the logs without querying the disk", async () => {
    for (const preAllocBytes of [0, 4096]) {
      const { storage, append, disk } = await createFixture(new SimulatedDisk(), false, { preAllocBytes });
      for (let zxid = 1n; zxid <= 30n; zxid++) {
        append(zxid);
        storage.flush();
        await new Promise((resolve) => setImmediate(resolve));
      }
      await storage.close();
      const logBytes = (await disk.list(dataDir))?.reduce(
        (sum, { name, size }) => sum + (name.startsWith("log.") ? size : 0),
        0,
      );
      expect(storage.getSizes().logs).to.equal(logBytes);
    }
  });

  it("compares only the missing transactions with snapshotSizeFactor, without the log's padding", async () => {
    const { storage, append, model } = await createFixture(undefined, false, { preAllocBytes: 65_536 });
    for (let zxid = 1n; zxid <= 9n; zxid++) append(zxid);
    const { bytes } = await storage.takeNextSnapshot(() => new ModelSnapshotSource(model));
    await storage.close();
    const sizeFactor = (3.5 * createTxnBody(1n, 1, 10, 1).length) / bytes;
    expect(await readDiff(storage, 5n, 8n, sizeFactor)).to.deep.equal([6n, 7n, 8n]);
    expect(await readDiff(storage, 4n, 8n, sizeFactor)).to.equal(null);
    expect(await readDiff(storage, 7n, 8n, -1)).to.equal(null);
    expect(await readDiff(storage, 8n, 10n), "the logs end before the committed log").to.equal(null);
  });

  for (const preAllocBytes of [0, 65_536])
    it(`follows a log that grows and rolls during a sync, with ${preAllocBytes} bytes of padding`, async () => {
      const { storage, append, events, disk } = await createFixture(undefined, false, { preAllocBytes });
      const reader = storage.openCatchUpReader(0n);
      for (let zxid = 2n; zxid <= 30n; zxid += 2n) {
        append(zxid - 1n);
        append(zxid);
        storage.flush();
        while (!events.includes(`synced ${zxid}`)) await new Promise(setImmediate);
        expect(await readZxids(reader, zxid - 2n, zxid)).to.deep.equal([zxid - 1n, zxid]);
      }
      expect((await listFileNames(disk)).filter((name) => name.startsWith("log.")).length).to.be.above(2);
    });

  it("inspects no old file when a sync moves to the next log", async () => {
    const { storage, append, disk } = await createFixture();
    for (let zxid = 1n; zxid <= 5n; zxid++) {
      append(zxid);
      await storage.drain();
    }
    const reader = storage.openCatchUpReader(2n);
    await readZxids(reader, 2n, 3n);
    const list = disk.list.bind(disk);
    const inspectedNames = new Set<string>();
    disk.list = async (directory, needsSizes) => {
      const entries = (await list(directory, needsSizes)) ?? [];
      if (needsSizes !== false) for (const { name } of entries) inspectedNames.add(name);
      return entries;
    };
    expect(await readZxids(reader, 3n, 5n)).to.deep.equal([4n, 5n]);
    expect([...inspectedNames]).to.deep.equal([]);
  });

  it("reads a long backlog in bounded batches", async () => {
    const { storage } = await createFixture();
    for (let zxid = 1n; zxid <= 12n; zxid++) storage.append(zxid, createTxnBody(zxid, 1, 1_000_000, 1));
    await storage.close();
    const reader = storage.openCatchUpReader(0n);
    for (let zxid = 0n; zxid < 12n;) {
      const txns = await reader.read(zxid, 12n);
      expect(txns.length).to.be.at.most(4);
      for (const txn of txns)
        expect(Buffer.compare(txn.data, createTxnBody(++zxid, 1, 1_000_000, 1))).to.equal(0);
    }
  });

  it("retains the logs that a syncing learner needs, unless the purge is urgent", async () => {
    const { storage, append, model } = await createFixture();
    for (let zxid = 1n; zxid <= 8n; zxid++) {
      append(zxid);
      await storage.drain();
      await storage.takeSnapshot(new ModelSnapshotSource(model));
    }
    const [firstReader, secondReader] = [1n, 4n].map((zxid) => storage.openCatchUpReader(zxid));
    await storage.purge(1);
    expect(await readDiff(storage, 1n, 8n)).to.have.lengthOf(7);
    await firstReader.close();
    expect(await storage.purge(1))
      .to.include("log.3")
      .and.not.include("log.5");
    expect(await storage.purge(1, true)).to.include("log.5");
    expect(await secondReader.read(4n, 8n).catch(String)).to.include("lack transactions after 0x4");
  });

  it("returns no history across a leader's snapshot, because the logs have a gap before it", async () => {
    const { storage, append, model } = await createFixture();
    for (const zxid of [1n, 2n, 3n]) append(zxid);
    await storage.drain();
    for (let zxid = 4n; zxid <= 9n; zxid++) model.apply(zxid, createTxnBody(zxid, 1, 10, 1));
    await storage.takeSnapshot(new ModelSnapshotSource(model));
    const epochZxid = 1n << 32n;
    for (const zxid of [epochZxid + 1n, epochZxid + 2n]) append(zxid);
    await storage.close();
    expect(await readDiff(storage, 2n, epochZxid + 2n)).to.equal(null);
    expect(await readDiff(storage, epochZxid + 1n, epochZxid + 2n)).to.deep.equal([epochZxid + 2n]);
  });

  it("returns history across a snapshot at the start of an epoch only if this server took it", async () => {
    const epochZxid = 1n << 32n;
    for (const isFromLeader of [false, true]) {
      const { storage, append, model } = await createFixture();
      for (const zxid of [1n, 2n]) append(zxid);
      await storage.drain();
      await storage.takeSnapshot(Object.assign(new ModelSnapshotSource(model), { zxid: epochZxid }));
      if (isFromLeader) await storage.truncateAfter(epochZxid);
      append(epochZxid + 1n);
      await storage.close();
      expect(await readDiff(storage, 2n, epochZxid + 1n)).to.deep.equal(
        isFromLeader ? null : [epochZxid + 1n],
      );
    }
  });

  it("reads the history that it has checked across its own snapshot at the start of an epoch", async () => {
    const epochZxid = 1n << 32n;
    const { storage, append, model } = await createFixture();
    for (const zxid of [1n, 2n]) append(zxid);
    await storage.drain();
    await storage.takeSnapshot(Object.assign(new ModelSnapshotSource(model), { zxid: epochZxid }));
    for (const zxid of [epochZxid + 1n, epochZxid + 2n]) {
      append(zxid);
      await storage.drain();
    }
    expect(await readDiff(storage, 2n, epochZxid + 2n)).to.deep.equal([epochZxid + 1n, epochZxid + 2n]);
  });

  it("returns no history for a learner whose last transaction was never committed", async () => {
    const { storage, append } = await createFixture();
    const epochZxid = 1n << 32n;
    for (const zxid of [1n, 2n, epochZxid + 1n]) append(zxid);
    await storage.close();
    expect(await readDiff(storage, 3n, epochZxid + 1n)).to.equal(null);
    for (const zxid of [2n, epochZxid])
      expect(await readDiff(storage, zxid, epochZxid + 1n)).to.deep.equal([epochZxid + 1n]);
  });

  it("fails with exit code 10 if a snapshot cannot be written", async () => {
    const { storage, disk, model } = await createFixture();
    disk.faultInjector = ({ name, path }) => (name === "rename" ? createDiskError("ENOSPC", path) : null);
    const error: unknown = await storage
      .takeSnapshot(new ModelSnapshotSource(model))
      .catch((reason: unknown) => reason);
    expect(error).to.include({ code: "WRITE_FAILED", exitCode: 10 });
    disk.faultInjector = null;
    expect(await storage.takeSnapshot(new ModelSnapshotSource(model))).to.equal(true);
  });

  it("accepts a new snapshot while it is still recomputing the directory size", async () => {
    const { storage, append, disk, model } = await createFixture();
    append(1n);
    storage.flush();
    await storage.takeSnapshot(new ModelSnapshotSource(model));
    const { list } = disk;
    const snapshotResults: Promise<boolean>[] = [];
    disk.list = (directory) => {
      disk.list = list;
      snapshotResults.push(storage.takeSnapshot(new ModelSnapshotSource(model)));
      return disk.list(directory);
    };
    // This snapshot overwrites the previous file, so the storage must list the directory again to compute the
    // total size.
    await storage.takeSnapshot(new ModelSnapshotSource(model));
    expect(await Promise.all(snapshotResults)).to.deep.equal([true]);
  });

  it("removes old files and updates getSizes() on purge()", async () => {
    const { storage, append, disk, model, events } = await createFixture();
    for (let zxid = 1n; zxid <= 40n; zxid++) {
      append(zxid);
      storage.flush();
      if (events.includes("due")) {
        events.length = 0;
        await storage.takeSnapshot(new ModelSnapshotSource(model));
      }
    }
    const sumFileSizes = async (prefix: string): Promise<number> =>
      ((await disk.list(dataDir)) ?? []).reduce(
        (sum, { name, size }) => sum + (name.startsWith(prefix) ? size : 0),
        0,
      );
    await storage.drain();
    await storage.logDirectory.drained;
    disk.eraseFile(`${dataDir}/newestLog`);
    // A snapshot that overwrites an existing file is counted only once.
    for (let i = 0; i < 2; i++) await storage.takeSnapshot(new ModelSnapshotSource(model));
    expect(storage.getSizes().snapshots).to.equal(await sumFileSizes("snapshot."));
    await storage.close();
    const initialFiles = await listFileNames(disk);
    expect(initialFiles.filter((name) => name.startsWith("snapshot."))).to.have.lengthOf.above(3);
    const removedFiles = await storage.purge(3);
    const remainingFiles = await listFileNames(disk);
    expect([...remainingFiles, ...removedFiles].sort()).to.deep.equal(initialFiles);
    expect(remainingFiles.filter((name) => name.startsWith("snapshot."))).to.have.lengthOf(3);
    const sizes = { snapshots: await sumFileSizes("snapshot."), logs: await sumFileSizes("log.") };
    expect(storage.getSizes()).to.deep.equal(sizes);
    const restartedFixture = await createFixture(disk);
    expect(restartedFixture.model.lastZxid).to.equal(40n);
    expect(restartedFixture.events).to.deep.equal([]);
  });

  it("does not purge the loaded snapshot if the newer snapshots are corrupt", async () => {
    const { storage, append, disk, model } = await createFixture();
    for (let zxid = 1n; zxid <= 6n; zxid++) {
      append(zxid);
      storage.flush();
      await storage.takeSnapshot(new ModelSnapshotSource(model));
    }
    await storage.close();
    // Corrupt the start of each file and leave its end intact, so that only a full load detects the
    // corruption.
    for (const name of ["snapshot.4", "snapshot.5", "snapshot.6"]) {
      const file = await disk.open(`${dataDir}/${name}`, "r+");
      file.write(new Uint8Array(8), 0, () => undefined);
      await file.close();
    }
    const secondFixture = await createFixture(disk);
    expect(secondFixture.model.lastZxid).to.equal(6n);
    await secondFixture.storage.purge(3);
    expect(await listFileNames(disk)).to.include("snapshot.3");
    const thirdFixture = await createFixture(disk);
    expect(thirdFixture.model.lastZxid).to.equal(6n);
  });
});

describe("SnapshotTrigger", () => {
  it("fires at a random point between snapCount / 2 and snapCount", () => {
    for (const [randomValue, expectedCount] of [
      [0, 51],
      [0.5, 76],
      [0.999, 100],
    ]) {
      const trigger = new SnapshotTrigger({ ...options, snapCount: 100 }, () => randomValue);
      let count = 1;
      while (!trigger.add(1_000_000)) count++;
      expect(count).to.equal(expectedCount);
    }
  });

  it("fires once the logged bytes exceed the randomized size limit", () => {
    const trigger = new SnapshotTrigger({ ...defaultStorageOptions, snapSizeLimitBytes: 1000 }, () => 0);
    expect([trigger.add(400), trigger.add(100), trigger.add(1)]).to.deep.equal([false, false, true]);
    trigger.reset();
    expect(trigger.add(500)).to.equal(false);
  });

  it("adapts the default size limit to the last snapshot", () => {
    const getIntervalMib = (snapshotMib: number, isSnapSizeLimitAdaptive = true): number => {
      const trigger = new SnapshotTrigger({ ...defaultStorageOptions, isSnapSizeLimitAdaptive }, () => 0);
      trigger.onSnapshotWritten(snapshotMib * mebibyte);
      let intervalMib = 0;
      while (!trigger.add(mebibyte)) intervalMib++;
      return intervalMib;
    };
    expect([1, 100, 1000].map((mib) => getIntervalMib(mib))).to.deep.equal([256, 800, 2048]);
    expect(getIntervalMib(1, false)).to.equal(2048);
  });
});

describe("MemoryStorage", () => {
  it("reports flushed transactions as synced", async () => {
    const syncCalls: [bigint, number, number][] = [];
    const storage = new MemoryStorage({ onSynced: (...args) => void syncCalls.push(args) });
    appendTxn(storage, 1n, new Uint8Array(10));
    appendTxn(storage, 2n, new Uint8Array(5));
    expect(syncCalls).to.deep.equal([]);
    storage.flush();
    storage.flush();
    appendTxn(storage, 3n, new Uint8Array(1));
    await storage.close();
    expect(syncCalls).to.deep.equal([
      [2n, 2, 15],
      [3n, 1, 1],
    ]);
  });
});
