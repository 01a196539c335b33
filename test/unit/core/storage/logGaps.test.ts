import { expect } from "chai";
import { adler32 } from "../../../../protocol/checksums.ts";
import { getCounter, makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { DiskStorage } from "../../../../src/core/storage/diskStorage.ts";
import { formatLogName, formatSnapshotName } from "../../../../src/core/storage/fileNames.ts";
import { writeAt } from "../../../../src/core/storage/fileSystem.ts";
import { writeLogHeader } from "../../../../src/core/storage/logFormat.ts";
import { encodePreviousZxid } from "../../../../src/core/storage/logGapsAndDuplicates.ts";
import { purgeDataDirs } from "../../../../src/core/storage/purge.ts";
import { truncateAfter } from "../../../../src/core/storage/truncation.ts";
import { createGzipDeflater, createGzipInflater } from "../../../../src/server/disk/gzip.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
import { defaultStorageOptions } from "../../../harness/defaultOptions.ts";
import { readDiff } from "../../../harness/readDiff.ts";
import { SimulatedDisk } from "../../../simulation/simulatedDisk.ts";
import { createTxnBody, ModelSnapshotSource, StorageModel } from "../../../simulation/storageModel.ts";

const directory = "/data/version-2";
const olderLogPath = `${directory}/log.200000001`;
const newestLogPath = `${directory}/log.300000001`;
const recordsPerLog = 12;
const recordBytes = 12 + 33 + 79 + 1;
const lastRecordOffset = 16 + (recordsPerLog - 1) * recordBytes;
const noop = (): void => undefined;

function openStorage(disk: SimulatedDisk): DiskStorage {
  return new DiskStorage(
    {
      ...defaultStorageOptions,
      dirs: { snapshots: directory, logs: directory },
      maxJuteLength: 1 << 20,
      trustEmptySnapshot: false,
      datadirAutocreate: true,
      preAllocBytes: 0,
      forceSync: true,
      txnLogSizeLimitBytes: 0,
      snapCount: 1000,
      snapSizeLimitBytes: 0,
      snapshot: { compression: "none", includeDigest: false, includeLastZxid: true },
    },
    {
      fileSystem: disk,
      random: () => 0,
      waitForNextSlice: async () => 400,
      createDeflater: createGzipDeflater,
      createInflater: createGzipInflater,
    },
    { onSynced: noop, onFatal: noop, onSnapshotDue: noop, warn: noop, onProgress: noop },
  );
}

/** Writes one log for each of three epochs, with a restart before the third epoch. */
async function writeThreeEpochs(): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk();
  for (const epochs of [[1, 2], [3]]) {
    const storage = openStorage(disk);
    const model = new StorageModel();
    const { snapshotZxid } = await storage.recover(model, model);
    if (snapshotZxid === null) await storage.takeSnapshot(new ModelSnapshotSource(model));
    for (const epoch of epochs) {
      for (let counter = 1; counter <= recordsPerLog; counter++)
        storage.append(makeZxid(epoch, counter), createTxnBody(makeZxid(epoch, counter), 1, 79, 1));
      await storage.drain();
    }
  }
  return disk;
}

async function editFile(
  disk: SimulatedDisk,
  path: string,
  transform: (bytes: Uint8Array) => Uint8Array,
): Promise<void> {
  const file = await disk.open(path, "r");
  const bytes = new Uint8Array(await file.size());
  await file.read(bytes, bytes.length, 0);
  await writeAt(await disk.open(path, "w"), transform(bytes), 0);
}

/**
 * Zeroes the previous-zxid field in the newest log's header to simulate a log written by ZooKeeper or an
 * earlier Zabra release.
 */
const clearPreviousZxid = (disk: SimulatedDisk): Promise<void> =>
  editFile(disk, newestLogPath, (bytes) => bytes.fill(0, 8, 16));

async function tryRecover(disk: SimulatedDisk): Promise<string | undefined> {
  let outcome = "complete";
  const sink = { applyTxn: noop, onPossibleGap: () => void (outcome = "possible gap") };
  try {
    await openStorage(disk).recover(new StorageModel(), sink);
    return outcome;
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    return error.code;
  }
}

const readHistory = (disk: SimulatedDisk): Promise<readonly unknown[] | null> =>
  readDiff(openStorage(disk), makeZxid(1, 1), makeZxid(3, recordsPerLog));

describe("a log that precedes an epoch change", () => {
  it("is replayed and sent to learners if it is intact", async () => {
    const disk = await writeThreeEpochs();
    expect(await tryRecover(disk)).to.equal("complete");
    expect(await readHistory(disk)).to.have.lengthOf(3 * recordsPerLog - 1);
  });

  const corruptions: [what: string, change: (bytes: Uint8Array) => Uint8Array, unchained: string][] = [
    ["its last sector is zeroed", (bytes) => bytes.fill(0, 1024), "possible gap"],
    ["a sector in the middle is zeroed", (bytes) => bytes.fill(0, 512, 1024), "possible gap"],
    [
      "a zeroed range starts at a record boundary",
      (bytes) => bytes.fill(0, 16 + 4 * recordBytes, 1024),
      "possible gap",
    ],
    ["it is truncated within a record", (bytes) => bytes.slice(0, -20), "possible gap"],
    ["it is truncated between records", (bytes) => bytes.slice(0, lastRecordOffset), "complete"],
  ];
  for (const [title, transform, unchainedOutcome] of corruptions) {
    it(`is reported as a gap if ${title}`, async () => {
      const disk = await writeThreeEpochs();
      await editFile(disk, olderLogPath, transform);
      expect([await tryRecover(disk), await readHistory(disk)]).to.deep.equal(["GAP", null]);
    });

    it(`still loads when followed by a ZooKeeper log if ${title}`, async () => {
      const disk = await writeThreeEpochs();
      await editFile(disk, olderLogPath, transform);
      await clearPreviousZxid(disk);
      expect(await tryRecover(disk)).to.equal(unchainedOutcome);
      expect((await readHistory(disk)) === null).to.equal(unchainedOutcome !== "complete");
    });
  }

  for (const path of [`${directory}/log.100000001`, olderLogPath])
    it(`is reported as a gap if ${path} is missing`, async () => {
      const disk = await writeThreeEpochs();
      await disk.remove(path);
      expect(await tryRecover(disk)).to.equal("GAP");
    });

  it("is not reported as a gap if a bit is flipped in the next log's dbid field", async () => {
    const disk = await writeThreeEpochs();
    const outcomes = new Set<string | undefined>();
    for (const isChained of [true, false]) {
      if (!isChained) await clearPreviousZxid(disk);
      for (let bit = 0; bit < 64; bit++) {
        disk.flipBits(newestLogPath, 8 + (bit >> 3), 1 << (bit & 7));
        outcomes.add(await tryRecover(disk));
        disk.flipBits(newestLogPath, 8 + (bit >> 3), 1 << (bit & 7));
      }
    }
    expect([...outcomes]).to.deep.equal(["complete"]);
  });

  for (const epoch of [2, 3])
    it(`is reported as a gap if the next log depends on a lost snapshot from epoch ${epoch}`, async () => {
      const disk = await writeThreeEpochs();
      const headerField = encodePreviousZxid(makeZxid(epoch, 0), makeZxid(3, 1));
      await disk.remove(olderLogPath);
      await editFile(disk, newestLogPath, (bytes) => {
        new DataView(bytes.buffer).setBigInt64(8, headerField);
        return bytes;
      });
      expect(await tryRecover(disk)).to.equal("GAP");
    });

  it("loads despite a torn record after its last transaction", async () => {
    const disk = await writeThreeEpochs();
    await editFile(disk, olderLogPath, (bytes) => Uint8Array.of(...bytes, ...bytes.subarray(16, 60)));
    expect(await tryRecover(disk)).to.equal("complete");
  });
});

describe("the last record of a log", () => {
  for (const path of [olderLogPath, newestLogPath])
    it(`is reported as corrupt if any bit of its header or end marker is flipped in ${path}`, async () => {
      const disk = await writeThreeEpochs();
      await clearPreviousZxid(disk);
      const undetectedFlips: string[] = [];
      for (const offset of [...Array(12).keys(), recordBytes - 1])
        for (let bit = 1; bit < 256; bit *= 2) {
          const flipBit = (bytes: Uint8Array): Uint8Array => {
            bytes[lastRecordOffset + offset] ^= bit;
            return bytes;
          };
          await editFile(disk, path, flipBit);
          if ((await tryRecover(disk)) !== "DAMAGED_LOG")
            undetectedFlips.push(`bit ${bit} at offset ${offset}`);
          await editFile(disk, path, flipBit);
        }
      expect(undetectedFlips).to.deep.equal([]);
    });
});

const inEpoch = (counter: number): bigint => makeZxid(1, counter);

/** Writes the files that another server left: one snapshot, and logs with the given transactions. */
async function writeDataFiles(
  snapshotCounter: number,
  countersByLog: Readonly<Record<number, readonly number[]>>,
): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk();
  const storage = openStorage(disk);
  const model = new StorageModel();
  await storage.recover(model, model);
  await storage.takeSnapshot(new ModelSnapshotSource(model));
  await disk.rename(
    `${directory}/snapshot.0`,
    `${directory}/${formatSnapshotName(inEpoch(snapshotCounter), "none")}`,
  );
  for (const [firstCounter, counters] of Object.entries(countersByLog)) {
    const header = new Uint8Array(16);
    writeLogHeader(header, 0n);
    const records = counters.flatMap((counter) => {
      const body = createTxnBody(inEpoch(counter), 1, 0, 0);
      const recordHeader = Buffer.alloc(12);
      recordHeader.writeUInt32BE(adler32(body, 0, body.length), 4);
      recordHeader.writeUInt32BE(body.length, 8);
      return [recordHeader, body, Buffer.from("B")];
    });
    const file = await disk.open(`${directory}/${formatLogName(inEpoch(Number(firstCounter)))}`, "w");
    await writeAt(file, new Uint8Array(Buffer.concat([header, ...records])), 0);
  }
  return disk;
}

async function listReplayedCounters(disk: SimulatedDisk): Promise<number[]> {
  const model = new StorageModel();
  await openStorage(disk).recover(model, model);
  return Array.from(model.replayedTxns.keys(), getCounter);
}

// A ZooKeeper follower keeps appending to its open log after it has received a snapshot.
describe("a log whose zxids jump", () => {
  const logs = { 1: [1, 2, 11, 12, 13] };

  it("is replayed if the snapshot covers the jump", async () => {
    expect(await listReplayedCounters(await writeDataFiles(10, logs))).to.deep.equal([11, 12, 13]);
    expect(await listReplayedCounters(await writeDataFiles(12, logs))).to.deep.equal([13]);
  });

  it("is reported as a gap if the snapshot does not cover the jump", async () => {
    for (const counter of [1, 2, 9])
      expect(await tryRecover(await writeDataFiles(counter, logs))).to.equal("GAP");
  });

  it("is not sent to a learner across the jump", async () => {
    const storage = openStorage(await writeDataFiles(12, logs));
    expect(await readDiff(storage, inEpoch(1), inEpoch(13))).to.equal(null);
  });
});

describe("a log without transactions", () => {
  const counters = [1, 2, 3, 4, 5];
  const dirs = { snapshots: directory, logs: directory };

  it("does not hide the end of the previous log at startup", async () => {
    expect(await listReplayedCounters(await writeDataFiles(3, { 1: counters, 4: [] }))).to.deep.equal([4, 5]);
  });

  it("does not make a purge delete the previous log", async () => {
    const disk = await writeDataFiles(3, { 1: counters, 2: [] });
    await purgeDataDirs(disk, dirs, 1, () => true);
    expect(await listReplayedCounters(disk)).to.deep.equal([4, 5]);
  });

  it("does not keep the previous log from being truncated", async () => {
    const disk = await writeDataFiles(3, { 1: counters, 2: [] });
    expect(await truncateAfter(disk, dirs, 1 << 20, inEpoch(3))).to.equal(true);
    expect(await listReplayedCounters(disk)).to.deep.equal([]);
  });
});
