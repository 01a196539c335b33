import { expect } from "chai";
import { computeRestoredZxid } from "../../src/core/requests/maintenance/loadRestoredState.ts";
import { DiskStorage } from "../../src/core/storage/diskStorage.ts";
import { createGzipDeflater, createGzipInflater } from "../../src/server/disk/gzip.ts";
import { defaultStorageOptions } from "../harness/defaultOptions.ts";
import { SeededRandom } from "./random.ts";
import { SimulatedDisk } from "./simulatedDisk.ts";
import { createTxnBody, ModelSnapshotSource, StorageModel } from "./storageModel.ts";

const snapshotDir = "/data/version-2";
const restoredZxid = computeRestoredZxid(0n, false);
/** Sentinel stored in every key of the restored state. No transaction in this test writes this value. */
const restoredMarker = 777n;

interface RecoveredStorage {
  readonly storage: DiskStorage;
  readonly model: StorageModel;
}

/** Recovers the storage from a disk. `onSynced` is called with the last durable zxid after each log sync. */
async function recoverStorage(
  disk: SimulatedDisk,
  random: SeededRandom,
  onSynced: (zxid: bigint) => void = () => undefined,
): Promise<RecoveredStorage> {
  const model = new StorageModel();
  const storage = new DiskStorage(
    {
      ...defaultStorageOptions,
      dirs: { snapshots: snapshotDir, logs: snapshotDir },
      maxJuteLength: 1 << 20,
      trustEmptySnapshot: false,
      datadirAutocreate: true,
      preAllocBytes: 4096,
      forceSync: true,
      txnLogSizeLimitBytes: 0,
      snapCount: 1_000_000,
      snapSizeLimitBytes: 0,
      snapshot: { compression: "none", includeDigest: true, includeLastZxid: true },
    },
    {
      fileSystem: disk,
      random: () => random.next(),
      waitForNextSlice: () => Promise.resolve(400),
      createDeflater: createGzipDeflater,
      createInflater: createGzipInflater,
    },
    {
      onSynced,
      onFatal: (error) => expect.fail(error.message),
      onSnapshotDue: () => undefined,
      warn: () => undefined,
      onProgress: () => undefined,
    },
  );
  await storage.recover(model, model);
  return { storage, model };
}

/**
 * Runs a restore and simulates a crash before every disk operation. Returns the number of crashes that
 * recovered to each state (old or restored).
 */
async function restoreWithCrashes(seed: number): Promise<Record<"old" | "restored", number>> {
  const random = new SeededRandom(seed);
  const disk = new SimulatedDisk();
  let ackedZxid = 0n;
  const { storage, model } = await recoverStorage(disk, random, (zxid) => (ackedZxid = zxid));
  await storage.takeSnapshot(new ModelSnapshotSource(model));
  let appendedZxid = 0n;
  const append = (count: number): void => {
    for (; count > 0; count--)
      storage.append(++appendedZxid, createTxnBody(appendedZxid, Number(appendedZxid % 5n), 20, 1));
    storage.flush();
  };
  append(10);
  await storage.drain();
  expect(ackedZxid).to.equal(10n);

  const outcomeCounts = { old: 0, restored: 0 };
  let isInstalled = false;
  const checkCrashImage = async (): Promise<void> => {
    const ackedZxidBeforeCrash = ackedZxid;
    const recovered = await recoverStorage(disk.crash(random), random);
    const { zxidByKey, lastZxid } = recovered.model;
    await recovered.storage.close();
    expect(
      lastZxid >= ackedZxidBeforeCrash,
      `recovered zxid ${lastZxid}, acknowledged zxid ${ackedZxidBeforeCrash}`,
    ).to.equal(true);
    const isRestored = lastZxid >= restoredZxid;
    // Recovery must not mix the old and restored states. Transactions write only keys 0 to 4.
    const expectedUntouchedValue = isRestored ? restoredMarker : 0n;
    expect(zxidByKey.slice(5)).to.deep.equal(
      Array.from({ length: zxidByKey.length - 5 }, () => expectedUntouchedValue),
    );
    for (const zxid of zxidByKey.slice(0, 5))
      expect(zxid >= restoredZxid || zxid === restoredMarker).to.equal(isRestored);
    if (isInstalled) expect(isRestored).to.equal(true);
    outcomeCounts[isRestored ? "restored" : "old"]++;
  };
  disk.onOperation = checkCrashImage;

  const restoredModel = new StorageModel();
  restoredModel.zxidByKey.fill(restoredMarker);
  restoredModel.lastZxid = restoredZxid;
  const preparePromise = storage.prepareState(new ModelSnapshotSource(restoredModel));
  append(5);
  const preparedState = await preparePromise;
  append(5);
  await storage.drain();
  expect(ackedZxid).to.equal(20n);
  await preparedState.install();
  isInstalled = true;
  appendedZxid = restoredZxid;
  append(3);
  await storage.deleteLogs(restoredZxid);
  append(3);
  await storage.close();
  await checkCrashImage();
  expect((await disk.list(snapshotDir))?.filter(({ name }) => name.startsWith("log."))).to.have.length(1);
  return outcomeCounts;
}

describe("DiskStorage snapshot restore", () => {
  it("recovers either the old or the restored state after a power loss", async () => {
    for (let seed = 1; seed <= 3; seed++) {
      const { old: oldCount, restored: restoredCount } = await restoreWithCrashes(seed);
      expect(oldCount).to.be.above(5);
      expect(restoredCount).to.be.above(5);
    }
  });
});
