import { expect } from "chai";
import { zxidOf } from "../../../../protocol/longs.ts";
import { writeAt } from "../../../../src/core/storage/fileSystem.ts";
import { previousZxidForHeader } from "../../../../src/core/storage/logChain.ts";
import { Storage } from "../../../../src/core/storage/storage.ts";
import { ZabraError } from "../../../../src/core/zabraError.ts";
import { gzipDeflater, gzipInflater } from "../../../../src/server/disk/gzip.ts";
import { SimulatedDisk } from "../../../simulation/simulatedDisk.ts";
import { makeBody, ModelSource, StorageModel } from "../../../simulation/storageModel.ts";

const directory = "/data/version-2";
const olderLog = `${directory}/log.200000001`;
const newestLog = `${directory}/log.300000001`;
const recordsPerLog = 12;
const recordBytes = 12 + 33 + 79 + 1;
const lastRecordOffset = 16 + (recordsPerLog - 1) * recordBytes;
const ignore = (): void => undefined;

function openStorage(disk: SimulatedDisk): Storage {
  return new Storage(
    {
      folders: { snapshots: directory, logs: directory },
      juteLengthMax: 1 << 20,
      trustEmptySnapshot: false,
      datadirAutocreate: true,
      preAllocBytes: 0,
      forceSync: true,
      txnLogSizeLimitBytes: 0,
      snapCount: 1000,
      snapSizeLimitBytes: 0,
      snapshot: { compression: "none", withDigest: false, withLastZxid: true },
    },
    {
      fileSystem: disk,
      random: () => 0,
      nextSlice: async () => 400,
      deflater: gzipDeflater,
      inflater: gzipInflater,
    },
    { onSynced: ignore, onFatal: ignore, onSnapshotDue: ignore, warn: ignore, progress: ignore },
  );
}

/** Writes one log for each of three epochs, with a restart before the last one. */
async function writeThreeEpochs(): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk();
  for (const epochs of [[1, 2], [3]]) {
    const storage = openStorage(disk);
    const model = new StorageModel();
    const { snapshotZxid } = await storage.recover(model, model);
    if (snapshotZxid === null) await storage.takeSnapshot(new ModelSource(model));
    for (const epoch of epochs) {
      for (let counter = 1; counter <= recordsPerLog; counter++)
        storage.append(zxidOf(epoch, counter), makeBody(zxidOf(epoch, counter), 1, 79, 1));
      await storage.rest();
    }
  }
  return disk;
}

async function edit(
  disk: SimulatedDisk,
  path: string,
  change: (bytes: Uint8Array) => Uint8Array,
): Promise<void> {
  const file = await disk.open(path, "r");
  const bytes = new Uint8Array(await file.size());
  await file.read(bytes, bytes.length, 0);
  await writeAt(await disk.open(path, "w"), change(bytes), 0);
}

/**
 * Clears the previous zxid in the newest log's header, as in a log written by ZooKeeper or an earlier Zabra
 * release.
 */
const unchain = (disk: SimulatedDisk): Promise<void> =>
  edit(disk, newestLog, (bytes) => bytes.fill(0, 8, 16));

async function recover(disk: SimulatedDisk): Promise<string | undefined> {
  let outcome = "complete";
  const sink = { txn: ignore, onPossibleGap: () => void (outcome = "possible gap") };
  try {
    await openStorage(disk).recover(new StorageModel(), sink);
    return outcome;
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    return error.code;
  }
}

const readHistory = (disk: SimulatedDisk): Promise<readonly unknown[] | null> =>
  openStorage(disk).history(zxidOf(1, 1), zxidOf(3, recordsPerLog), 1e9, 1e9);

describe("a log before an epoch boundary", () => {
  it("is replayed and sent to learners if it is intact", async () => {
    const disk = await writeThreeEpochs();
    expect(await recover(disk)).to.equal("complete");
    expect(await readHistory(disk)).to.have.lengthOf(3 * recordsPerLog);
  });

  const corruptions: [what: string, change: (bytes: Uint8Array) => Uint8Array, unchained: string][] = [
    ["its last sector is zeroed", (bytes) => bytes.fill(0, 1024), "possible gap"],
    ["a sector in the middle is zeroed", (bytes) => bytes.fill(0, 512, 1024), "possible gap"],
    ["zeros begin exactly at a record", (bytes) => bytes.fill(0, 16 + 4 * recordBytes, 1024), "possible gap"],
    ["it is truncated within a record", (bytes) => bytes.slice(0, -20), "possible gap"],
    ["it is truncated between records", (bytes) => bytes.slice(0, lastRecordOffset), "complete"],
  ];
  for (const [what, change, unchained] of corruptions) {
    it(`is reported as a gap and not sent to learners if ${what}`, async () => {
      const disk = await writeThreeEpochs();
      await edit(disk, olderLog, change);
      expect([await recover(disk), await readHistory(disk)]).to.deep.equal(["GAP", null]);
    });

    it(`still loads when followed by a ZooKeeper log if ${what}`, async () => {
      const disk = await writeThreeEpochs();
      await edit(disk, olderLog, change);
      await unchain(disk);
      expect(await recover(disk)).to.equal(unchained);
      expect((await readHistory(disk)) === null).to.equal(unchained !== "complete");
    });
  }

  for (const path of [`${directory}/log.100000001`, olderLog])
    it(`is reported as a gap if ${path} is missing`, async () => {
      const disk = await writeThreeEpochs();
      await disk.remove(path);
      expect(await recover(disk)).to.equal("GAP");
    });

  it("is not reported as a gap when any single bit of the next log's dbid is flipped", async () => {
    const disk = await writeThreeEpochs();
    const outcomes = new Set<string | undefined>();
    for (const isChained of [true, false]) {
      if (!isChained) await unchain(disk);
      for (let bit = 0; bit < 64; bit++) {
        disk.flip(newestLog, 8 + (bit >> 3), 1 << (bit & 7));
        outcomes.add(await recover(disk));
        disk.flip(newestLog, 8 + (bit >> 3), 1 << (bit & 7));
      }
    }
    expect([...outcomes]).to.deep.equal(["complete"]);
  });

  for (const epoch of [2, 3])
    it(`is reported as a gap if the next log follows a lost snapshot from the start of epoch ${epoch}`, async () => {
      const disk = await writeThreeEpochs();
      const field = previousZxidForHeader(zxidOf(epoch, 0), zxidOf(3, 1));
      await disk.remove(olderLog);
      await edit(disk, newestLog, (bytes) => {
        new DataView(bytes.buffer).setBigInt64(8, field);
        return bytes;
      });
      expect(await recover(disk)).to.equal("GAP");
    });

  it("may have a torn record after its last transaction", async () => {
    const disk = await writeThreeEpochs();
    await edit(disk, olderLog, (bytes) => Uint8Array.of(...bytes, ...bytes.subarray(16, 60)));
    expect(await recover(disk)).to.equal("complete");
  });
});

describe("the last record of a log", () => {
  for (const path of [olderLog, newestLog])
    it(`is reported as corrupt if any bit of its header or end marker is flipped in ${path}`, async () => {
      const disk = await writeThreeEpochs();
      await unchain(disk);
      const missed: string[] = [];
      for (const offset of [...Array(12).keys(), recordBytes - 1])
        for (let bit = 1; bit < 256; bit *= 2) {
          const flip = (bytes: Uint8Array): Uint8Array => {
            bytes[lastRecordOffset + offset] ^= bit;
            return bytes;
          };
          await edit(disk, path, flip);
          if ((await recover(disk)) !== "DAMAGED_LOG") missed.push(`${bit} at ${offset}`);
          await edit(disk, path, flip);
        }
      expect(missed).to.deep.equal([]);
    });
});
