import { expect } from "chai";

import { restoredZxid } from "../../src/core/server/upkeep/restoredState.ts";
import { Storage } from "../../src/core/storage/storage.ts";
import { gzipDeflater, gzipInflater } from "../../src/server/disk/gzip.ts";
import { SeededRandom } from "./random.ts";
import { SimulatedDisk } from "./simulatedDisk.ts";
import { makeBody, ModelSource, StorageModel } from "./storageModel.ts";

const folder = "/data/version-2";
const stateZxid = restoredZxid(0n, false);
/** Marks the keys of the restored state. No transaction in this test writes this value. */
const mark = 777n;

interface Opened {
  readonly storage: Storage;
  readonly model: StorageModel;
}

/** Recovers the storage from a disk. `synced` is called for each transaction that would be acknowledged. */
async function open(
  disk: SimulatedDisk,
  random: SeededRandom,
  synced: (zxid: bigint) => void = () => undefined,
): Promise<Opened> {
  const model = new StorageModel();
  const storage = new Storage(
    {
      folders: { snapshots: folder, logs: folder },
      juteLengthMax: 1 << 20,
      trustEmptySnapshot: false,
      datadirAutocreate: true,
      preAllocBytes: 4096,
      forceSync: true,
      txnLogSizeLimitBytes: 0,
      snapCount: 1_000_000,
      snapSizeLimitBytes: 0,
      snapshot: { compression: "none", withDigest: true, withLastZxid: true },
    },
    {
      fileSystem: disk,
      random: () => random.next(),
      nextSlice: () => Promise.resolve(400),
      deflater: gzipDeflater,
      inflater: gzipInflater,
    },
    {
      onSynced: synced,
      onFatal: (error) => expect.fail(error.message),
      onSnapshotDue: () => undefined,
      warn: () => undefined,
      progress: () => undefined,
    },
  );
  await storage.recover(model, model);
  return { storage, model };
}

/**
 * Runs a restore and simulates a crash before every disk operation. Returns how often each state was
 * recovered.
 */
async function restoreWithCrashes(seed: number): Promise<Record<"old" | "restored", number>> {
  const random = new SeededRandom(seed);
  const disk = new SimulatedDisk();
  let acked = 0n;
  const { storage, model } = await open(disk, random, (zxid) => (acked = zxid));
  await storage.takeSnapshot(new ModelSource(model));
  let last = 0n;
  const append = (count: number): void => {
    for (; count > 0; count--) storage.append(++last, makeBody(last, Number(last % 5n), 20, 1));
    storage.flush();
  };
  append(10);
  await storage.rest();
  expect(acked).to.equal(10n);

  const found = { old: 0, restored: 0 };
  let isInstalled = false;
  const check = async (): Promise<void> => {
    const ackedBefore = acked;
    const after = await open(disk.crash(random), random);
    const { writtenBy, lastZxid } = after.model;
    await after.storage.close();
    expect(lastZxid >= ackedBefore, `${lastZxid} is there, acknowledged was ${ackedBefore}`).to.equal(true);
    const isRestored = lastZxid >= stateZxid;
    // No key may come from the other state. Transactions write only keys 0 to 4.
    const untouched = isRestored ? mark : 0n;
    expect(writtenBy.slice(5)).to.deep.equal(Array.from({ length: writtenBy.length - 5 }, () => untouched));
    for (const zxid of writtenBy.slice(0, 5)) expect(zxid >= stateZxid || zxid === mark).to.equal(isRestored);
    if (isInstalled) expect(isRestored).to.equal(true);
    found[isRestored ? "restored" : "old"]++;
  };
  disk.onOperation = check;

  const restored = new StorageModel();
  restored.writtenBy.fill(mark);
  restored.lastZxid = stateZxid;
  const preparing = storage.prepareState(new ModelSource(restored));
  append(5);
  const prepared = await preparing;
  append(5);
  await storage.rest();
  expect(acked).to.equal(20n);
  await prepared.install();
  isInstalled = true;
  last = stateZxid;
  append(3);
  await storage.dropLogs(stateZxid);
  append(3);
  await storage.close();
  await check();
  expect((await disk.list(folder))?.filter(({ name }) => name.startsWith("log."))).to.have.length(1);
  return found;
}

describe("a restore interrupted by a power loss", () => {
  it("is atomic and preserves all transactions acknowledged after it", async () => {
    for (let seed = 1; seed <= 3; seed++) {
      const { old, restored } = await restoreWithCrashes(seed);
      expect(old).to.be.above(5);
      expect(restored).to.be.above(5);
    }
  });
});
