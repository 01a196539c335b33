import { loadEpochs, writeEpoch } from "../../src/core/storage/epochFiles.ts";
import { Storage, type StorageOptions } from "../../src/core/storage/storage.ts";
import { gzipDeflater, gzipInflater } from "../../src/server/disk/gzip.ts";
import type { SimulatedDisk } from "./simulatedDisk.ts";
import { keyCount, makeBody, ModelSource, StorageModel } from "./storageModel.ts";

const options: StorageOptions = {
  folders: { snapshots: "/data/version-2", logs: "/log/version-2" },
  juteLengthMax: 1 << 20,
  trustEmptySnapshot: false,
  datadirAutocreate: true,
  preAllocBytes: 4096,
  forceSync: true,
  txnLogSizeLimitBytes: 0,
  snapCount: 10,
  snapSizeLimitBytes: 0,
  snapshot: { compression: "none", withDigest: true, withLastZxid: true },
};

/** Maximum number of event-loop iterations that clients and leaders wait. */
const turnsMax = 500;

/**
 * The state that a server has acknowledged across all of its lifetimes, which its disk must therefore
 * contain.
 */
export class Promises {
  /** Transactions that were appended to the storage and not truncated. */
  readonly issued = new Map<bigint, Uint8Array>();
  acked = 0n;
  acceptedEpoch = 0;

  copy(): Promises {
    const copy = new Promises();
    for (const [zxid, body] of this.issued) copy.issued.set(zxid, body);
    copy.acked = this.acked;
    copy.acceptedEpoch = this.acceptedEpoch;
    return copy;
  }

  /** Throws unless recovery restored everything that was acknowledged and nothing that was never written. */
  check(model: StorageModel, acceptedEpoch: number): void {
    const { lastZxid } = model;
    if (lastZxid < this.acked)
      throw new Error(`LOST: found up to ${lastZxid}, acknowledged were ${this.acked}`);
    if (acceptedEpoch < this.acceptedEpoch)
      throw new Error(`LOST: epoch ${this.acceptedEpoch} was accepted, found is ${acceptedEpoch}`);
    const expected = new StorageModel();
    for (let zxid = 1n; zxid <= lastZxid; zxid++) {
      const body = this.issued.get(zxid);
      if (body === undefined) throw new Error(`INVENTED: transaction ${zxid}`);
      expected.apply(zxid, body);
    }
    for (let key = 0; key < keyCount; key++)
      if (expected.writtenBy[key] !== model.writtenBy[key])
        throw new Error(
          `WRONG: key ${key} is of ${model.writtenBy[key]}, written by ${expected.writtenBy[key]}`,
        );
  }
}

/**
 * Simulates the disk activity of one server lifetime, mirroring `src/server/disk/serverDisk.ts` and
 * `src/core/peer/peerDisk.ts`: startup, writes, epoch updates, snapshots, purges, log reads for learners, and
 * a truncation. Every lifetime performs the same steps.
 */
export class FaultyLife {
  readonly #disk: SimulatedDisk;
  readonly #promises: Promises;
  readonly #storage: Storage;
  #model = new StorageModel();
  #last = 0n;
  #isDue = false;
  #fatal: Error | null = null;

  constructor(disk: SimulatedDisk, promises: Promises) {
    this.#disk = disk;
    this.#promises = promises;
    this.#storage = new Storage(
      options,
      {
        fileSystem: disk,
        random: () => 0,
        nextSlice: () => Promise.resolve(400),
        deflater: gzipDeflater,
        inflater: gzipInflater,
      },
      {
        onSynced: (lastZxid) => this.#synced(lastZxid),
        onFatal: (error) => (this.#fatal = error),
        onSnapshotDue: () => (this.#isDue = true),
        warn: () => undefined,
        progress: () => undefined,
      },
    );
  }

  /** Returns the reason why the server exited early, or null if it ran to completion. */
  async run(): Promise<string | null> {
    try {
      await this.start();
      for (let round = 0; round < 3; round++) await this.#round();
      await this.#cut();
      return null;
    } catch (error) {
      if (!(error instanceof Error) || /^(LOST|INVENTED|WRONG|HANGS)/.test(error.message)) throw error;
      return error.message;
    } finally {
      await this.#storage.close().catch(() => undefined);
    }
  }

  async start(): Promise<void> {
    const { snapshotZxid, lastZxid } = await this.#storage.recover(this.#model, this.#model);
    if (snapshotZxid === null) await this.#storage.takeSnapshot(new ModelSource(this.#model));
    await this.#storage.refreshSizes();
    const { accepted } = await loadEpochs(this.#disk, options.folders.snapshots, lastZxid);
    this.#promises.check(this.#model, accepted);
    // Recovered transactions count as acknowledged. Lost transactions were never visible to anyone.
    this.#last = this.#promises.acked = lastZxid;
    for (const zxid of this.#promises.issued.keys()) if (zxid > lastZxid) this.#promises.issued.delete(zxid);
  }

  async #round(): Promise<void> {
    for (let count = 0; count < 8; count++) {
      this.#append();
      if (count % 3 === 2) this.#storage.flush();
    }
    await this.#settle();
    const epoch = this.#promises.acceptedEpoch + 1;
    await writeEpoch(this.#disk, options.folders.snapshots, "accepted", epoch);
    this.#promises.acceptedEpoch = epoch;
    if (this.#isDue) await this.#storage.takeSnapshot(new ModelSource(this.#model));
    this.#isDue = false;
    // Both failures are tolerated: a purge is retried later, and a learner gets a snapshot instead of the
    // log.
    await this.#storage.purge(3).catch(() => []);
    await this.#storage.history(this.#last - 4n, this.#last, 100, 1 << 20).catch(() => null);
  }

  #append(): void {
    const zxid = ++this.#last;
    const body = makeBody(zxid, Number(zxid) % keyCount, 20, 1 + (Number(zxid) % 200));
    this.#promises.issued.set(zxid, body);
    this.#storage.append(zxid, body);
  }

  #synced(lastZxid: bigint): void {
    if (this.#fatal !== null) throw new Error("LOST: acknowledged after the disk had failed");
    for (let zxid = this.#promises.acked + 1n; zxid <= lastZxid; zxid++)
      this.#model.apply(zxid, this.#promises.issued.get(zxid) ?? new Uint8Array(0));
    this.#promises.acked = lastZxid;
  }

  /** Waits until all transactions are on disk. Throws the disk error if there is one. */
  async #settle(): Promise<void> {
    this.#storage.flush();
    for (let turns = 0; this.#promises.acked < this.#last; turns++) {
      if (this.#fatal !== null) throw this.#fatal;
      if (turns > turnsMax) throw new Error("HANGS: neither acknowledged nor failed");
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  /** Truncates the last four transactions, as a leader would request if they were never committed. */
  async #cut(): Promise<void> {
    const last = this.#last - 4n;
    this.#promises.acked = last;
    if (!(await this.#storage.cutBehind(last))) throw new Error("WRONG: the log cannot be cut");
    this.#model = new StorageModel();
    await this.#storage.recover(this.#model, this.#model);
    if (this.#model.lastZxid !== last)
      throw new Error(`WRONG: cut at ${this.#model.lastZxid}, not at ${last}`);
    for (const zxid of this.#promises.issued.keys()) if (zxid > last) this.#promises.issued.delete(zxid);
    this.#last = last;
    for (let count = 0; count < 3; count++) this.#append();
    await this.#settle();
  }
}
