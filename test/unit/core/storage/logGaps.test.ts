import { expect } from "chai";
import { makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { DiskStorage } from "../../../../src/core/storage/diskStorage.ts";
import { writeAt } from "../../../../src/core/storage/fileSystem.ts";
import { encodePreviousZxid } from "../../../../src/core/storage/logGapsAndDuplicates.ts";
import { createGzipDeflater, createGzipInflater } from "../../../../src/server/disk/gzip.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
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
  openStorage(disk).readHistory(makeZxid(1, 1), makeZxid(3, recordsPerLog), 1e9, 1e9);

describe("a log that precedes an epoch change", () => {
  it("is replayed and sent to learners if it is intact", async () => {
    const disk = await writeThreeEpochs();
    expect(await tryRecover(disk)).to.equal("complete");
    expect(await readHistory(disk)).to.have.lengthOf(3 * recordsPerLog);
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
