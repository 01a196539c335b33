import { Storage, type StorageOptions } from "../../src/core/storage/storage.ts";
import { gzipDeflater, gzipInflater } from "../../src/server/disk/gzip.ts";
import { SeededRandom } from "./random.ts";
import { diskError, SimulatedDisk, type DiskOperation } from "./simulatedDisk.ts";
import { keyCount, makeBody, ModelSource, StorageModel } from "./storageModel.ts";

const folder = "/data/version-2";
/** Operations that read data or metadata from the disk. */
const unreadable: ReadonlySet<DiskOperation["name"]> = new Set(["read", "list", "stat", "find", "size"]);

/** Statistics of a run, which let a test verify that the run exercised enough cases. */
export interface RunCounts {
  txns: number;
  crashPoints: number;
  restarts: number;
  snapshots: number;
  purged: number;
  tornTails: number;
  faults: number;
}

/**
 * A long randomized run of the storage on a disk that loses unsynced data. At every disk operation, some of
 * the possible crash images are recovered and compared with the acknowledged state. Occasionally the run
 * continues from one of those images.
 */
export class StorageRun {
  readonly counts: RunCounts = {
    txns: 0,
    crashPoints: 0,
    restarts: 0,
    snapshots: 0,
    purged: 0,
    tornTails: 0,
    faults: 0,
  };
  readonly #random: SeededRandom;
  readonly #options: StorageOptions;
  /** Whether several log blocks are written to disk concurrently. */
  readonly #hasSlowDisk: boolean;
  #disk = new SimulatedDisk();
  #storage: Storage | null = null;
  #model = new StorageModel();
  /**
   * Bodies of all transactions appended or recovered in this process lifetime, by zxid. Each lifetime has its
   * own map.
   */
  #issued: Map<bigint, Uint8Array> = new Map();
  #lastIssued = 0n;
  #acked = 0n;
  #snapshotDue = false;
  #snapshotting = false;
  /** Incremented on every crash, so that events from an earlier process lifetime are ignored. */
  #life = 0;
  #failed = false;
  #die: () => void = () => undefined;
  #wrong: (error: unknown) => void = () => undefined;
  /** Settles when the current process lifetime ends. */
  #died: Promise<void> = Promise.resolve();

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.#hasSlowDisk = seed % 2 === 0;
    this.#options = {
      folders: { snapshots: folder, logs: this.#random.chance(0.3) ? "/log/version-2" : folder },
      juteLengthMax: 1 << 20,
      trustEmptySnapshot: false,
      datadirAutocreate: true,
      preAllocBytes: [0, 3072, 20_000][this.#random.below(3)],
      forceSync: true,
      txnLogSizeLimitBytes: this.#random.chance(0.3) ? 5000 : 0,
      snapCount: 30,
      snapSizeLimitBytes: 0,
      snapshot: {
        compression: this.#random.chance(0.2) ? "snappy" : "none",
        withDigest: this.#random.chance(0.8),
        withLastZxid: this.#random.chance(0.8),
      },
    };
  }

  async run(steps: number): Promise<RunCounts> {
    await this.#start();
    for (let step = 0; step < steps; step++) {
      if (!this.#failed) await Promise.race([this.#step(), this.#died]);
      if (this.#failed) await this.#restart(this.#disk.crash(this.#random));
    }
    while (this.#failed) await this.#restart(this.#disk.crash(this.#random));
    this.#disk.onOperation = null;
    this.#disk.fault = null;
    await this.#storage?.close();
    await this.#check(this.#disk.crash(this.#random), this.#lastIssued, this.#lastIssued);
    return this.counts;
  }

  async #step(): Promise<void> {
    const life = this.#life;
    const storage = this.#storage;
    if (storage === null) throw new Error("no storage");
    for (let rounds = 1 + this.#random.below(4); rounds > 0; rounds--) {
      for (let count = this.#random.below(8); count > 0; count--) this.#append(storage);
      storage.flush();
      for (let turns = this.#random.below(12); turns > 0; turns--) await Promise.resolve();
      if (this.#life !== life || this.#failed) return;
    }
    if (this.#snapshotDue) {
      this.#snapshotDue = false;
      this.#snapshot(storage, life);
    }
    if (this.#random.chance(0.15)) await this.#purge(storage, life);
    if (this.#random.chance(0.5)) await this.#settle(life);
  }

  #append(storage: Storage): void {
    const zxid = ++this.#lastIssued;
    const fillBytes = this.#random.chance(0.2) ? this.#random.below(1500) : this.#random.below(90);
    const body = makeBody(zxid, this.#random.below(keyCount), fillBytes, 1 + this.#random.below(255));
    this.#issued.set(zxid, body);
    this.counts.txns++;
    storage.append(zxid, body);
  }

  /** Waits a bounded time until all appended transactions are on disk. */
  async #settle(life: number): Promise<void> {
    for (let turns = 0; this.#acked < this.#lastIssued; turns++) {
      if (this.#life !== life || this.#failed) return;
      if (turns > 1000) throw new Error(`nothing was synced for ${turns} turns`);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  #snapshot(storage: Storage, life: number): void {
    if (this.#snapshotting) return;
    this.#snapshotting = true;
    storage.takeSnapshot(new ModelSource(this.#model)).then(
      () => {
        if (this.#life !== life) return;
        this.#snapshotting = false;
        this.counts.snapshots++;
      },
      () => this.#fail(life),
    );
  }

  async #purge(storage: Storage, life: number): Promise<void> {
    try {
      this.counts.purged += (await storage.purge(3)).length;
    } catch {
      this.#fail(life);
    }
  }

  /** A disk failure terminates the process, like a crash. */
  #fail(life: number): void {
    if (this.#life !== life) return;
    this.#failed = true;
    this.#die();
  }

  /**
   * Runs before every disk operation. Either crashes the process at this point or checks a crash image. The
   * operation itself may still fail.
   */
  async #onOperation(life: number): Promise<void> {
    if (this.#life !== life || this.#failed) return;
    this.counts.crashPoints++;
    const acked = this.#acked;
    const issued = this.#lastIssued;
    const image = this.#disk.crash(this.#random);
    if (this.#random.chance(0.01)) {
      this.#failed = true;
      this.#die();
      return new Promise(() => undefined);
    }
    try {
      await this.#check(image, acked, issued);
    } catch (error) {
      // Fail the run directly, so that the error is not mistaken for a disk fault.
      this.#wrong(error);
    }
  }

  #fault(operation: DiskOperation): Error | null {
    if (!this.#random.chance(0.004)) return null;
    this.counts.faults++;
    return diskError(this.#random.chance(0.5) ? "ENOSPC" : "EIO", operation.path);
  }

  async #restart(disk: SimulatedDisk): Promise<void> {
    this.#life++;
    this.counts.restarts++;
    this.#disk = disk;
    await this.#start();
  }

  async #start(): Promise<void> {
    const life = this.#life;
    this.#failed = false;
    this.#snapshotDue = false;
    this.#snapshotting = false;
    const { storage, model } = await this.#open(this.#disk, life);
    this.#compare(model, this.#acked, this.#lastIssued, this.#issued);
    // Recovered transactions count as acknowledged. Lost ones were never visible, so their zxids are reused.
    this.#acked = model.lastZxid;
    this.#lastIssued = model.lastZxid;
    this.#issued = new Map([...this.#issued].filter(([zxid]) => zxid <= model.lastZxid));
    this.#model = model;
    this.#storage = storage;
    this.#died = new Promise((resolve, reject) => {
      this.#die = resolve;
      this.#wrong = reject;
    });
    this.#died.catch(() => undefined);
    this.#disk.isSlow = this.#hasSlowDisk;
    this.#disk.onOperation = () => this.#onOperation(life);
    this.#disk.fault = (operation) => this.#fault(operation);
    if (model.lastZxid > 0n) return;
    const written = storage.takeSnapshot(new ModelSource(model)).then(
      () => undefined,
      () => this.#fail(life),
    );
    await Promise.race([written, this.#died]);
  }

  async #open(disk: SimulatedDisk, life: number): Promise<{ storage: Storage; model: StorageModel }> {
    const model = new StorageModel();
    const storage = new Storage(
      this.#options,
      {
        fileSystem: disk,
        random: () => this.#random.next(),
        nextSlice: () => Promise.resolve(1 + this.#random.below(400)),
        deflater: gzipDeflater,
        inflater: gzipInflater,
      },
      {
        onSynced: (lastZxid) => this.#synced(life, lastZxid),
        onFatal: () => this.#fail(life),
        onSnapshotDue: () => (this.#snapshotDue = true),
        warn: (message) => void (this.counts.tornTails += message.includes("cut off") ? 1 : 0),
        progress: () => undefined,
      },
    );
    await storage.recover(model, model);
    return { storage, model };
  }

  #synced(life: number, lastZxid: bigint): void {
    if (this.#life !== life) return;
    if (this.#failed) throw new Error("acknowledged after the disk had failed");
    for (let zxid = this.#acked + 1n; zxid <= lastZxid; zxid++) {
      const body = this.#issued.get(zxid);
      if (body !== undefined) this.#model.apply(zxid, body);
    }
    this.#acked = lastZxid;
  }

  /**
   * Recovers a crash image and checks the result. Sometimes also simulates another crash during or after
   * recovery.
   */
  async #check(image: SimulatedDisk, acked: bigint, issued: bigint): Promise<void> {
    const bodies = this.#issued;
    if (this.#random.chance(0.1)) {
      image.onOperation = async () => {
        const again = image.crash(this.#random);
        this.#compare((await this.#open(again, -1)).model, acked, issued, bodies);
      };
    }
    if (this.#random.chance(0.05)) await this.#refuseUnreadable(image);
    const { model } = await this.#open(image, -1);
    this.#compare(model, acked, issued, bodies);
    if (this.#random.chance(0.3)) {
      const later = await this.#open(image.crash(this.#random), -1);
      this.#compare(later.model, model.lastZxid, model.lastZxid, bodies);
    }
  }

  /** Checks that a read error aborts startup. Otherwise, the server would serve a stale state. */
  async #refuseUnreadable(image: SimulatedDisk): Promise<void> {
    let looks = this.#random.below(12);
    // ENOENT simulates an existing file that is temporarily invisible.
    const code = this.#random.chance(0.5) ? "EIO" : "ENOENT";
    let hit = false;
    image.fault = ({ name, path }) => {
      if (!unreadable.has(name)) return null;
      hit ||= looks-- === 0;
      return hit ? diskError(code, path) : null;
    };
    const outcome = await this.#open(image, -1).then(
      () => "started",
      (error: Error) => error.message,
    );
    image.fault = null;
    if (hit && !/^cannot (read|write) .*(EIO|ENOENT)/.test(outcome))
      throw new Error(`with an unreadable file: ${outcome}`);
  }

  /** Checks that no acknowledged transaction is lost and that no unknown transaction appears. */
  #compare(model: StorageModel, acked: bigint, issued: bigint, bodies: Map<bigint, Uint8Array>): void {
    const { lastZxid } = model;
    if (lastZxid < acked) throw new Error(`recovered up to ${lastZxid}, acknowledged were ${acked}`);
    if (lastZxid > issued) throw new Error(`recovered up to ${lastZxid}, written were ${issued}`);
    for (const [zxid, body] of model.replayed) {
      const wanted = bodies.get(zxid);
      if (wanted === undefined || Buffer.compare(wanted, body) !== 0)
        throw new Error(`transaction ${zxid} is another`);
    }
    const expected = new StorageModel();
    for (let zxid = 1n; zxid <= lastZxid; zxid++) {
      const body = bodies.get(zxid);
      if (body !== undefined) expected.apply(zxid, body);
    }
    for (let key = 0; key < keyCount; key++) {
      if (expected.writtenBy[key] !== model.writtenBy[key]) {
        throw new Error(
          `key ${key} was last written by ${expected.writtenBy[key]}, recovered is ${model.writtenBy[key]}`,
        );
      }
    }
  }
}
