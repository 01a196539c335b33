import type { DiskStorage, StorageOptions } from "../../../../src/core/storage/diskStorage.ts";
import { isCorruptionError } from "../../../../src/core/storage/errors.ts";
import { finalSnapshotPrefix, formatSnapshotName } from "../../../../src/core/storage/fileNames.ts";
import type { Cluster } from "../cluster.ts";
import { listLogs, listSnapshots, readZxids, type DataFile } from "../dataFiles.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";
import type { FaultModel } from "./faultModel.ts";
import type { History } from "./history.ts";
import { toHex, type ViolationReporter } from "./reporter.ts";
import { findSnapshotMismatch } from "./snapshotCheck.ts";

/**
 * Checks a server's files after each snapshot, purge, truncation and recovery. Clients rarely see a wrong
 * file, because the next snapshot or an automatic repair replaces it.
 */
export class StorageOracle {
  readonly #options: StorageOptions;
  readonly #reporter: ViolationReporter;
  readonly #history: History;
  readonly #faultModel: FaultModel;
  readonly #uncheckedSnapshots = new Set<Omit<DataFile, "directory"> & { readonly sid: bigint }>();

  constructor({ settings, reporter }: Cluster, history: History, faultModel: FaultModel) {
    this.#options = settings.storage;
    this.#reporter = reporter;
    this.#history = history;
    this.#faultModel = faultModel;
  }

  instrument(process: SimulatedProcess, storage: DiskStorage): void {
    this.#instrumentSnapshots(process, storage);
    this.#countLogReads(storage);
    if (this.#faultModel.hasAlteredFiles(process.sid)) return;
    this.#instrumentPurge(process, storage);
    this.#instrumentTruncation(process, storage);
    this.#instrumentRecovery(process, storage);
  }

  /** Compares the new snapshots with the history. A snapshot from a new leader waits until its zxid commits. */
  async checkSnapshots(): Promise<void> {
    const history = this.#history;
    for (const snapshot of this.#uncheckedSnapshots) {
      const { sid, name, zxid, bytes } = snapshot;
      if (!history.isCommitted(zxid)) continue;
      this.#uncheckedSnapshots.delete(snapshot);
      const mismatch = await findSnapshotMismatch(bytes, history.getLastTxnZxid(zxid), history);
      this.#reporter.recordCase("snapshots checked");
      if (mismatch !== null)
        this.#reporter.reportDataLoss(`server ${sid} wrote an incorrect ${name}: ${mismatch}`);
    }
  }

  #instrumentSnapshots(process: SimulatedProcess, storage: DiskStorage): void {
    const { dirs, snapshot } = this.#options;
    const onWritten = (zxid: bigint): void => {
      const name = formatSnapshotName(zxid, snapshot.compression);
      const bytes = process.disk.getFile(dirs.snapshots, name);
      if (!process.isAlive || bytes === undefined) return;
      this.#uncheckedSnapshots.add({ sid: process.sid, name, zxid, bytes });
      if ((process.core?.lastProcessedZxid ?? 0n) > zxid)
        this.#reporter.recordCase("snapshots with concurrent writes");
    };
    const takeSnapshot = storage.takeSnapshot.bind(storage);
    storage.takeSnapshot = async (source, ...args) => {
      const isWritten = await takeSnapshot(source, ...args);
      if (isWritten) onWritten(source.zxid);
      return isWritten;
    };
    const writeFinalSnapshot = storage.writeFinalSnapshot.bind(storage);
    storage.writeFinalSnapshot = async (...args) => {
      const oldNames = new Set(process.disk.getFiles(dirs.snapshots).keys());
      await writeFinalSnapshot(...args);
      for (const [name, bytes] of process.disk.getFiles(dirs.snapshots)) {
        if (!process.isAlive || !name.startsWith(finalSnapshotPrefix) || oldNames.has(name)) continue;
        const zxid = BigInt(`0x${name.split(".")[1]}`);
        this.#uncheckedSnapshots.add({ sid: process.sid, name, zxid, bytes });
        this.#reporter.recordCase("final snapshots");
      }
    };
    const repair = storage.repair.bind(storage);
    storage.repair = async (source, ...args) => {
      const quarantineDirs = await repair(source, ...args);
      onWritten(source.zxid);
      return quarantineDirs;
    };
  }

  #countLogReads(storage: DiskStorage): void {
    const openReader = storage.openCatchUpReader.bind(storage);
    storage.openCatchUpReader = (afterZxid) => {
      const reader = openReader(afterZxid);
      const [canServeDiff, read] = [reader.canServeDiff.bind(reader), reader.read.bind(reader)];
      let caseName = "backlog batches from the log";
      reader.canServeDiff = (...args) => {
        caseName = "DIFF batches from the log";
        return canServeDiff(...args);
      };
      reader.read = async (...args) => {
        const txns = await read(...args).catch((error: unknown) => {
          this.#reporter.recordCase("failed log reads during a sync");
          throw error;
        });
        if (txns.length > 0) this.#reporter.recordCase(caseName);
        return txns;
      };
      return reader;
    };
  }

  /** A purge must retain enough snapshots, and every committed transaction after the oldest of them. */
  #instrumentPurge(process: SimulatedProcess, storage: DiskStorage): void {
    const { dirs } = this.#options;
    const purge = storage.purge.bind(storage);
    storage.purge = async (retainCount) => {
      const [snapshots, logs] = [listSnapshots(process.disk, dirs), listLogs(process.disk, dirs)];
      const deletedNames = await purge(retainCount);
      const retainedSnapshots = snapshots.filter(({ name }) => !deletedNames.includes(name));
      if (retainedSnapshots.length < Math.min(retainCount, snapshots.length))
        this.#report(process, `retained only ${retainedSnapshots.length} snapshots in a purge`);
      const oldestZxid = retainedSnapshots.at(0)?.zxid ?? 0n;
      for (const log of logs.filter(({ name }) => deletedNames.includes(name))) {
        this.#reporter.recordCase("logs purged");
        if (readZxids(log).some((zxid) => zxid > oldestZxid && this.#history.isCommitted(zxid)))
          this.#report(process, `purged ${log.name}, which the snapshot at ${toHex(oldestZxid)} needs`);
      }
      return deletedNames;
    };
  }

  /** A truncation must leave no later transaction in any log or snapshot. */
  #instrumentTruncation(process: SimulatedProcess, storage: DiskStorage): void {
    const { dirs } = this.#options;
    const truncateAfter = storage.truncateAfter.bind(storage);
    storage.truncateAfter = async (lastZxid) => {
      const laterLogCount = listLogs(process.disk, dirs).filter(({ zxid }) => zxid > lastZxid).length;
      if (!(await truncateAfter(lastZxid))) return false;
      if (laterLogCount > 0) this.#reporter.recordCase("truncations with a later log");
      const newestLog = listLogs(process.disk, dirs).findLast((log) => readZxids(log).length > 0);
      const loggedZxids = newestLog === undefined ? [] : readZxids(newestLog);
      const snapshotZxids = listSnapshots(process.disk, dirs).map(({ zxid }) => zxid);
      const laterZxid = [...loggedZxids, ...snapshotZxids].find((zxid) => zxid > lastZxid);
      if (laterZxid !== undefined)
        this.#report(process, `still stores ${toHex(laterZxid)} after a truncation to ${toHex(lastZxid)}`);
      return true;
    };
  }

  /** Crashes and I/O errors alone must never leave files that recovery considers corrupt or lost. */
  #instrumentRecovery(process: SimulatedProcess, storage: DiskStorage): void {
    const { dirs } = this.#options;
    const recover = storage.recover.bind(storage);
    const reportCorruption = (detail: string): void =>
      this.#report(process, `found corruption that no fault injected: ${detail}`);
    storage.recover = async (...args) => {
      const newestSnapshot = listSnapshots(process.disk, dirs).at(-1);
      try {
        const result = await recover(...args);
        if (result.hasLostLogs) reportCorruption("the logs are lost");
        if (newestSnapshot !== undefined && result.snapshotZxid !== newestSnapshot.zxid)
          reportCorruption(`${newestSnapshot.name} was skipped`);
        return result;
      } catch (error) {
        if (isCorruptionError(error)) reportCorruption(error.message);
        throw error;
      }
    };
  }

  #report({ sid, isAlive }: SimulatedProcess, message: string): void {
    if (isAlive && !this.#faultModel.hasAlteredFiles(sid))
      this.#reporter.reportDataLoss(`server ${sid} ${message}`);
  }
}
