import { DiskStorage, type StorageOptions } from "../../src/core/storage/diskStorage.ts";
import { createGzipDeflater, createGzipInflater } from "../../src/server/disk/gzip.ts";
import { isCausedBy } from "../../src/util/errorInspection.ts";
import { ZabraError } from "../../src/util/zabraError.ts";
import { defaultStorageOptions } from "../harness/defaultOptions.ts";
import { SeededRandom } from "./random.ts";
import { createDiskError, SimulatedDisk, type DiskOperation } from "./simulatedDisk.ts";
import { createTxnBody, keyCount, ModelSnapshotSource, StorageModel } from "./storageModel.ts";

const snapshotDir = "/data/version-2";
/** Operations that read data or metadata from the disk. */
const readOperations: ReadonlySet<DiskOperation["name"]> = new Set(["read", "list", "stat", "find", "size"]);

/** Statistics of a run, which let a test verify that the run exercised enough cases. */
export interface StorageStats {
  txns: number;
  crashPoints: number;
  restarts: number;
  snapshots: number;
  purged: number;
  tornTails: number;
  faults: number;
}

/**
 * A randomized crash test of `DiskStorage` on a disk that loses unsynced data. Before each disk operation,
 * the test recovers from a random crash image and compares the result with the acknowledged state.
 * Occasionally, the test also crashes the simulated process and restarts it from a crash image.
 */
export class StorageSimulation {
  readonly stats: StorageStats = {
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
  /** Whether the disk reports itself as slow, which makes the log writer keep several blocks in flight. */
  readonly #hasSlowDisk: boolean;
  #disk = new SimulatedDisk();
  #storage: DiskStorage | null = null;
  #model = new StorageModel();
  /**
   * Bodies of all transactions appended or recovered since the last restart, by zxid. A restart creates a new
   * map.
   */
  #appendedTxns: Map<bigint, Uint8Array> = new Map();
  #lastAppendedZxid = 0n;
  #ackedZxid = 0n;
  #isSnapshotDue = false;
  #isSnapshotting = false;
  /** Incremented on every restart, so that late events from a crashed process are ignored. */
  #generation = 0;
  #hasFailed = false;
  #resolveExit: () => void = () => undefined;
  #rejectExit: (error: unknown) => void = () => undefined;
  /** Settles when the current simulated process exits. */
  #exitPromise: Promise<void> = Promise.resolve();

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.#hasSlowDisk = seed % 2 === 0;
    this.#options = {
      ...defaultStorageOptions,
      dirs: { snapshots: snapshotDir, logs: this.#random.chance(0.3) ? "/log/version-2" : snapshotDir },
      maxJuteLength: 1 << 20,
      trustEmptySnapshot: false,
      datadirAutocreate: true,
      preAllocBytes: [0, 3072, 20_000][this.#random.nextInt(3)],
      forceSync: true,
      txnLogSizeLimitBytes: this.#random.chance(0.3) ? 5000 : 0,
      snapCount: 30,
      snapSizeLimitBytes: 0,
      snapshot: {
        compression: this.#random.chance(0.2) ? "snappy" : "none",
        includeDigest: this.#random.chance(0.8),
        includeLastZxid: this.#random.chance(0.8),
      },
    };
  }

  async run(stepCount: number): Promise<StorageStats> {
    await this.#start();
    for (let step = 0; step < stepCount; step++) {
      if (!this.#hasFailed) await Promise.race([this.#step(), this.#exitPromise]);
      if (this.#hasFailed) await this.#restart(this.#disk.crash(this.#random));
    }
    while (this.#hasFailed) await this.#restart(this.#disk.crash(this.#random));
    this.#disk.onOperation = null;
    this.#disk.faultInjector = null;
    await this.#storage?.close();
    await this.#checkCrashImage(
      this.#disk.crash(this.#random),
      this.#lastAppendedZxid,
      this.#lastAppendedZxid,
    );
    return this.stats;
  }

  async #step(): Promise<void> {
    const generation = this.#generation;
    const storage = this.#storage;
    if (storage === null) throw new Error("the storage is not open");
    for (let remainingRounds = 1 + this.#random.nextInt(4); remainingRounds > 0; remainingRounds--) {
      for (let count = this.#random.nextInt(8); count > 0; count--) this.#append(storage);
      storage.flush();
      for (let iterations = this.#random.nextInt(12); iterations > 0; iterations--) await Promise.resolve();
      if (this.#generation !== generation || this.#hasFailed) return;
    }
    if (this.#isSnapshotDue) {
      this.#isSnapshotDue = false;
      this.#startSnapshot(storage, generation);
    }
    if (this.#random.chance(0.15)) await this.#purge(storage, generation);
    if (this.#random.chance(0.5)) await this.#waitForSync(generation);
  }

  #append(storage: DiskStorage): void {
    const zxid = ++this.#lastAppendedZxid;
    const paddingBytes = this.#random.chance(0.2) ? this.#random.nextInt(1500) : this.#random.nextInt(90);
    const body = createTxnBody(
      zxid,
      this.#random.nextInt(keyCount),
      paddingBytes,
      1 + this.#random.nextInt(255),
    );
    this.#appendedTxns.set(zxid, body);
    this.stats.txns++;
    storage.append(zxid, body);
  }

  /** Waits a bounded time until all appended transactions are on disk. */
  async #waitForSync(generation: number): Promise<void> {
    for (let iterations = 0; this.#ackedZxid < this.#lastAppendedZxid; iterations++) {
      if (this.#generation !== generation || this.#hasFailed) return;
      if (iterations > 1000) throw new Error(`nothing was synced within ${iterations} event-loop iterations`);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  #startSnapshot(storage: DiskStorage, generation: number): void {
    if (this.#isSnapshotting) return;
    this.#isSnapshotting = true;
    storage.takeSnapshot(new ModelSnapshotSource(this.#model)).then(
      () => {
        if (this.#generation !== generation) return;
        this.#isSnapshotting = false;
        this.stats.snapshots++;
      },
      () => this.#onDiskFailure(generation),
    );
  }

  async #purge(storage: DiskStorage, generation: number): Promise<void> {
    try {
      this.stats.purged += (await storage.purge(3)).length;
    } catch {
      this.#onDiskFailure(generation);
    }
  }

  /** Treats a disk failure as a process crash. */
  #onDiskFailure(generation: number): void {
    if (this.#generation !== generation) return;
    this.#hasFailed = true;
    this.#resolveExit();
  }

  /**
   * Runs before every disk operation. Either crashes the process or verifies a crash image taken at this
   * point. `#maybeInjectFault` may still fail the operation afterward.
   */
  async #onOperation(generation: number): Promise<void> {
    if (this.#generation !== generation || this.#hasFailed) return;
    this.stats.crashPoints++;
    const ackedZxid = this.#ackedZxid;
    const appendedZxid = this.#lastAppendedZxid;
    const image = this.#disk.crash(this.#random);
    if (this.#random.chance(0.01)) {
      this.#hasFailed = true;
      this.#resolveExit();
      return new Promise(() => undefined);
    }
    try {
      await this.#checkCrashImage(image, ackedZxid, appendedZxid);
    } catch (error) {
      // Fail the run directly, so that the error is not mistaken for a disk fault.
      this.#rejectExit(error);
    }
  }

  #maybeInjectFault(operation: DiskOperation): Error | null {
    if (!this.#random.chance(0.004)) return null;
    this.stats.faults++;
    return createDiskError(this.#random.chance(0.5) ? "ENOSPC" : "EIO", operation.path);
  }

  async #restart(disk: SimulatedDisk): Promise<void> {
    this.#generation++;
    this.stats.restarts++;
    this.#disk = disk;
    await this.#start();
  }

  async #start(): Promise<void> {
    const generation = this.#generation;
    this.#hasFailed = false;
    this.#isSnapshotDue = false;
    this.#isSnapshotting = false;
    const { storage, model } = await this.#recover(this.#disk, generation);
    this.#verifyModel(model, this.#ackedZxid, this.#lastAppendedZxid, this.#appendedTxns);
    // Treat recovered transactions as acknowledged. The zxids of lost transactions can be reused, because no
    // client saw them.
    this.#ackedZxid = model.lastZxid;
    this.#lastAppendedZxid = model.lastZxid;
    this.#appendedTxns = new Map([...this.#appendedTxns].filter(([zxid]) => zxid <= model.lastZxid));
    this.#model = model;
    this.#storage = storage;
    this.#exitPromise = new Promise((resolve, reject) => {
      this.#resolveExit = resolve;
      this.#rejectExit = reject;
    });
    this.#exitPromise.catch(() => undefined);
    this.#disk.isSlow = this.#hasSlowDisk;
    this.#disk.onOperation = () => this.#onOperation(generation);
    this.#disk.faultInjector = (operation) => this.#maybeInjectFault(operation);
    if (model.lastZxid > 0n) return;
    const snapshotPromise = storage.takeSnapshot(new ModelSnapshotSource(model)).then(
      () => undefined,
      () => this.#onDiskFailure(generation),
    );
    await Promise.race([snapshotPromise, this.#exitPromise]);
  }

  async #recover(
    disk: SimulatedDisk,
    generation: number,
  ): Promise<{ storage: DiskStorage; model: StorageModel }> {
    const model = new StorageModel();
    const storage = new DiskStorage(
      this.#options,
      {
        fileSystem: disk,
        random: () => this.#random.next(),
        waitForNextSlice: () => Promise.resolve(1 + this.#random.nextInt(400)),
        createDeflater: createGzipDeflater,
        createInflater: createGzipInflater,
      },
      {
        onSynced: (lastZxid) => this.#onSynced(generation, lastZxid),
        onFatal: () => this.#onDiskFailure(generation),
        onSnapshotDue: () => (this.#isSnapshotDue = true),
        warn: (_, details) =>
          void (this.stats.tornTails += details?.code === "TORN_LOG" && details.file !== undefined ? 1 : 0),
        onProgress: () => undefined,
      },
    );
    await storage.recover(model, model);
    return { storage, model };
  }

  #onSynced(generation: number, lastZxid: bigint): void {
    if (this.#generation !== generation) return;
    if (this.#hasFailed) throw new Error("a write was acknowledged after the disk failed");
    for (let zxid = this.#ackedZxid + 1n; zxid <= lastZxid; zxid++) {
      const body = this.#appendedTxns.get(zxid);
      if (body !== undefined) this.#model.apply(zxid, body);
    }
    this.#ackedZxid = lastZxid;
  }

  /**
   * Recovers a crash image and checks the result. Sometimes also simulates another crash during or after
   * recovery.
   */
  async #checkCrashImage(image: SimulatedDisk, ackedZxid: bigint, appendedZxid: bigint): Promise<void> {
    const txnBodies = this.#appendedTxns;
    if (this.#random.chance(0.1)) {
      image.onOperation = async () => {
        const secondImage = image.crash(this.#random);
        this.#verifyModel((await this.#recover(secondImage, -1)).model, ackedZxid, appendedZxid, txnBodies);
      };
    }
    if (this.#random.chance(0.05)) await this.#checkReadErrorAbortsStartup(image);
    const { model } = await this.#recover(image, -1);
    this.#verifyModel(model, ackedZxid, appendedZxid, txnBodies);
    if (this.#random.chance(0.3)) {
      const secondRecovery = await this.#recover(image.crash(this.#random), -1);
      this.#verifyModel(secondRecovery.model, model.lastZxid, model.lastZxid, txnBodies);
    }
  }

  /**
   * Checks that a read error aborts startup. If the error were ignored, the server would serve stale data.
   */
  async #checkReadErrorAbortsStartup(image: SimulatedDisk): Promise<void> {
    let readsBeforeFault = this.#random.nextInt(12);
    // ENOENT simulates a file that exists but is temporarily unavailable.
    const code = this.#random.chance(0.5) ? "EIO" : "ENOENT";
    let hasInjectedFault = false;
    image.faultInjector = ({ name, path }) => {
      if (!readOperations.has(name)) return null;
      hasInjectedFault ||= readsBeforeFault-- === 0;
      return hasInjectedFault ? createDiskError(code, path) : null;
    };
    const outcome = await this.#recover(image, -1).then(
      () => "started",
      (error: Error) => error,
    );
    image.faultInjector = null;
    if (hasInjectedFault && !(outcome instanceof ZabraError && isCausedBy(outcome, code)))
      throw new Error(`expected a read error to abort startup, got: ${String(outcome)}`);
  }

  /** Checks that no acknowledged transaction is lost and that no unknown transaction appears. */
  #verifyModel(
    model: StorageModel,
    ackedZxid: bigint,
    appendedZxid: bigint,
    txnBodies: Map<bigint, Uint8Array>,
  ): void {
    const { lastZxid } = model;
    if (lastZxid < ackedZxid)
      throw new Error(`recovered up to zxid ${lastZxid}, but ${ackedZxid} was acknowledged`);
    if (lastZxid > appendedZxid)
      throw new Error(`recovered up to zxid ${lastZxid}, but the last appended zxid is ${appendedZxid}`);
    for (const [zxid, body] of model.replayedTxns) {
      const expectedBody = txnBodies.get(zxid);
      if (expectedBody === undefined || Buffer.compare(expectedBody, body) !== 0)
        throw new Error(`recovered transaction ${zxid} differs from the one that was appended`);
    }
    const expected = new StorageModel();
    for (let zxid = 1n; zxid <= lastZxid; zxid++) {
      const body = txnBodies.get(zxid);
      if (body !== undefined) expected.apply(zxid, body);
    }
    for (let key = 0; key < keyCount; key++) {
      if (expected.zxidByKey[key] !== model.zxidByKey[key]) {
        throw new Error(
          `key ${key} has zxid ${model.zxidByKey[key]} after recovery, expected ${expected.zxidByKey[key]}`,
        );
      }
    }
  }
}
