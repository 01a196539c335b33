import { DiskStorage, type StorageOptions } from "../../src/core/storage/diskStorage.ts";
import { loadEpochs, writeEpoch } from "../../src/core/storage/epochFiles.ts";
import { createGzipDeflater, createGzipInflater } from "../../src/server/disk/gzip.ts";
import { defaultStorageOptions } from "../harness/defaultOptions.ts";
import { readDiff } from "../harness/readDiff.ts";
import type { SimulatedDisk } from "./simulatedDisk.ts";
import { createTxnBody, keyCount, ModelSnapshotSource, StorageModel } from "./storageModel.ts";

const storageOptions: StorageOptions = {
  ...defaultStorageOptions,
  dirs: { snapshots: "/data/version-2", logs: "/log/version-2" },
  maxJuteLength: 1 << 20,
  trustEmptySnapshot: false,
  datadirAutocreate: true,
  preAllocBytes: 4096,
  forceSync: true,
  txnLogSizeLimitBytes: 0,
  snapCount: 10,
  snapSizeLimitBytes: 0,
  snapshot: { compression: "none", includeDigest: true, includeLastZxid: true },
};

/** Maximum number of event-loop iterations to wait for a sync before reporting a hang. */
const maxSyncWaitIterations = 500;

/** A violated guarantee, as opposed to an error with which the server may exit. */
class ViolationError extends Error {}

/** The state that a server has acknowledged across all restarts. Recovery must restore all of it. */
export class AcknowledgedState {
  /** Transactions that were appended to the storage and not truncated. */
  readonly appendedTxns = new Map<bigint, Uint8Array>();
  ackedZxid = 0n;
  acceptedEpoch = 0;

  copy(): AcknowledgedState {
    const copy = new AcknowledgedState();
    for (const [zxid, body] of this.appendedTxns) copy.appendedTxns.set(zxid, body);
    copy.ackedZxid = this.ackedZxid;
    copy.acceptedEpoch = this.acceptedEpoch;
    return copy;
  }

  /** Throws unless recovery restored everything that was acknowledged and nothing that was never written. */
  verify(model: StorageModel, acceptedEpoch: number): void {
    const { lastZxid } = model;
    if (lastZxid < this.ackedZxid)
      throw new ViolationError(
        `LOST: recovered up to zxid ${lastZxid}, but ${this.ackedZxid} was acknowledged`,
      );
    if (acceptedEpoch < this.acceptedEpoch)
      throw new ViolationError(
        `LOST: recovered accepted epoch ${acceptedEpoch}, expected ${this.acceptedEpoch}`,
      );
    const expected = new StorageModel();
    for (let zxid = 1n; zxid <= lastZxid; zxid++) {
      const body = this.appendedTxns.get(zxid);
      if (body === undefined)
        throw new ViolationError(`PHANTOM: recovered transaction ${zxid}, which was never written`);
      expected.apply(zxid, body);
    }
    for (let key = 0; key < keyCount; key++)
      if (expected.zxidByKey[key] !== model.zxidByKey[key])
        throw new ViolationError(
          `MISMATCH: key ${key} has zxid ${model.zxidByKey[key]}, expected ${expected.zxidByKey[key]}`,
        );
  }
}

/**
 * Simulates a server's disk activity from startup to shutdown, as a fixed sequence of steps: recovery,
 * writes, epoch updates, snapshots, purges, log reads for learners, and a truncation. Mirrors
 * `src/server/disk/serverDisk.ts` and `src/core/zab/peer/peerDisk.ts`.
 */
export class StorageLifecycle {
  readonly #disk: SimulatedDisk;
  readonly #ackedState: AcknowledgedState;
  readonly #storage: DiskStorage;
  #model = new StorageModel();
  #lastZxid = 0n;
  #isSnapshotDue = false;
  #fatalError: Error | null = null;

  constructor(disk: SimulatedDisk, ackedState: AcknowledgedState) {
    this.#disk = disk;
    this.#ackedState = ackedState;
    this.#storage = new DiskStorage(
      storageOptions,
      {
        fileSystem: disk,
        random: () => 0,
        waitForNextSlice: () => Promise.resolve(400),
        createDeflater: createGzipDeflater,
        createInflater: createGzipInflater,
      },
      {
        onSynced: (lastZxid) => this.#onSynced(lastZxid),
        onFatal: (error) => (this.#fatalError = error),
        onSnapshotDue: () => (this.#isSnapshotDue = true),
        warn: () => undefined,
        onProgress: () => undefined,
      },
    );
  }

  /** Returns the reason why the server exited early, or null if it ran to completion. */
  async run(): Promise<string | null> {
    try {
      await this.start();
      for (let round = 0; round < 3; round++) await this.#runRound();
      await this.#truncate();
      return null;
    } catch (error) {
      if (!(error instanceof Error) || error instanceof ViolationError) throw error;
      return error.message;
    } finally {
      await this.#storage.close().catch(() => undefined);
    }
  }

  async start(): Promise<void> {
    const { snapshotZxid, lastZxid } = await this.#storage.recover(this.#model, this.#model);
    if (snapshotZxid === null) await this.#storage.takeSnapshot(new ModelSnapshotSource(this.#model));
    await this.#storage.refreshSizes();
    const { accepted: acceptedEpoch } = await loadEpochs(this.#disk, storageOptions.dirs.snapshots, lastZxid);
    this.#ackedState.verify(this.#model, acceptedEpoch);
    // Treat recovered transactions as acknowledged. Discard transactions that did not survive, since they
    // were never acknowledged to a client.
    this.#lastZxid = this.#ackedState.ackedZxid = lastZxid;
    for (const zxid of this.#ackedState.appendedTxns.keys())
      if (zxid > lastZxid) this.#ackedState.appendedTxns.delete(zxid);
  }

  async #runRound(): Promise<void> {
    for (let count = 0; count < 8; count++) {
      this.#append();
      if (count % 3 === 2) this.#storage.flush();
    }
    await this.#waitForSync();
    const epoch = this.#ackedState.acceptedEpoch + 1;
    await writeEpoch(this.#disk, storageOptions.dirs.snapshots, "accepted", epoch);
    this.#ackedState.acceptedEpoch = epoch;
    if (this.#isSnapshotDue) await this.#storage.takeSnapshot(new ModelSnapshotSource(this.#model));
    this.#isSnapshotDue = false;
    // Ignore errors from both calls, as the server does: it retries a failed purge later, and falls back to a
    // snapshot sync if it cannot read the log for a learner.
    await this.#storage.purge(3).catch(() => []);
    await readDiff(this.#storage, this.#lastZxid - 4n, this.#lastZxid, 100).catch(() => null);
  }

  #append(): void {
    const zxid = ++this.#lastZxid;
    const body = createTxnBody(zxid, Number(zxid) % keyCount, 20, 1 + (Number(zxid) % 200));
    this.#ackedState.appendedTxns.set(zxid, body);
    this.#storage.append(zxid, body);
  }

  #onSynced(lastZxid: bigint): void {
    if (this.#fatalError !== null)
      throw new ViolationError("LOST: a write was acknowledged after the disk failed");
    for (let zxid = this.#ackedState.ackedZxid + 1n; zxid <= lastZxid; zxid++)
      this.#model.apply(zxid, this.#ackedState.appendedTxns.get(zxid) ?? new Uint8Array(0));
    this.#ackedState.ackedZxid = lastZxid;
  }

  /** Waits until all transactions are on disk. Throws the disk error if there is one. */
  async #waitForSync(): Promise<void> {
    this.#storage.flush();
    for (let iterations = 0; this.#ackedState.ackedZxid < this.#lastZxid; iterations++) {
      if (this.#fatalError !== null) throw this.#fatalError;
      if (iterations > maxSyncWaitIterations)
        throw new ViolationError("HANG: a write neither completed nor failed");
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  /** Truncates the last four transactions, as a leader would request if they were never committed. */
  async #truncate(): Promise<void> {
    const lastZxid = this.#lastZxid - 4n;
    this.#ackedState.ackedZxid = lastZxid;
    if (!(await this.#storage.truncateAfter(lastZxid)))
      throw new ViolationError("MISMATCH: the log could not be truncated");
    this.#model = new StorageModel();
    await this.#storage.recover(this.#model, this.#model);
    if (this.#model.lastZxid !== lastZxid)
      throw new ViolationError(
        `MISMATCH: the log was truncated at ${this.#model.lastZxid}, expected ${lastZxid}`,
      );
    for (const zxid of this.#ackedState.appendedTxns.keys())
      if (zxid > lastZxid) this.#ackedState.appendedTxns.delete(zxid);
    this.#lastZxid = lastZxid;
    for (let count = 0; count < 3; count++) this.#append();
    await this.#waitForSync();
  }
}
