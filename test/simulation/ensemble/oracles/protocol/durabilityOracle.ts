import type { DiskStorage } from "../../../../../src/core/storage/diskStorage.ts";
import { parseLogName, parseSnapshotName } from "../../../../../src/core/storage/fileNames.ts";
import { getFailedPath } from "../../../simulatedDisk.ts";
import { readZxids } from "../../dataFiles.ts";
import { toHex } from "../reporter.ts";
import { parseEpoch, type EpochFile } from "./durableState.ts";
import type { Member } from "./member.ts";

/** Checks that one member's storage would survive a power loss at the step that relies on it. */
export class DurabilityOracle {
  readonly #member: Member;
  readonly #onCurrentEpoch: (epoch: number) => void;
  /** The final snapshot is not synced, because the logs have the same transactions. */
  #isShuttingDown = false;
  /** The zxid to which the storage is truncating, if any. */
  #truncationZxid: bigint | null = null;
  /** The last zxid that the log has reported as synced. */
  #loggedZxid = 0n;

  /** @param onCurrentEpoch Called as soon as a new currentEpoch may be durable. */
  constructor(member: Member, onCurrentEpoch: (epoch: number) => void) {
    this.#member = member;
    this.#onCurrentEpoch = onCurrentEpoch;
    this.#instrumentDisk();
  }

  /** Checks a report that the log is synced up to `zxid`. */
  onLogged(zxid: bigint): void {
    const member = this.#member;
    this.#loggedZxid = zxid;
    if (!member.durable.hasReached(zxid) && !member.hasUnreliableFiles)
      member.report(`reported ${toHex(zxid)} as synced before it was durable`);
  }

  /**
   * Checks the shutdown after a disk error. After a failed sync, the page cache can show data that no later
   * sync stores. The server must remove exactly the transactions that it has not reported as synced.
   *
   * @param close Resolves to false if the server has told the operator that the removal failed.
   */
  async checkFailure(error: unknown, close: () => Promise<boolean>): Promise<void> {
    const member = this.#member;
    const { disk, core, peer } = member.process;
    const { dirs, forceSync } = member.cluster.settings.storage;
    const name = getFailedPath(error)?.slice(dirs.logs.length + 1) ?? "";
    // A server that is not serving may be truncating or replacing its logs.
    const requiredZxid = core !== null && member.durable.hasReached(this.#loggedZxid) ? this.#loggedZxid : 0n;
    const countTxns = (bytes: Uint8Array = new Uint8Array(0)): number => readZxids({ bytes }).length;
    const hasUnsyncedTxns = (): boolean =>
      forceSync && countTxns(disk.getFile(dirs.logs, name)) > countTxns(disk.getDurableFile(dirs.logs, name));
    const hadUnsyncedTxns = hasUnsyncedTxns();
    const isClosed = await close();
    // During startup, the server has not written to a log yet.
    if (!isClosed || peer === null || parseLogName(name) === null || member.hasAlteredFiles) return;
    if (hadUnsyncedTxns) member.recordCase("failed writes removed from a log");
    const { reporter } = member.cluster;
    if (hasUnsyncedTxns())
      reporter.reportViolation(`server ${member.sid} left a failed write in ${name} when it exited`);
    if (member.durable.readLastZxid() < requiredZxid)
      reporter.reportViolation(`server ${member.sid} removed synced ${toHex(requiredZxid)} when it exited`);
  }

  /** Checks that a durable snapshot and the durable logs lead to each committed transaction on the disk. */
  #checkRecoverable(): void {
    const member = this.#member;
    const { history } = member;
    if (member.hasAlteredFiles) return;
    const { snapshotZxid, zxids } = member.durable.readHistory();
    if (snapshotZxid === null && zxids.length > 0) return member.report("has logs but no durable snapshot");
    let previousZxid = history.getLastTxnZxid(snapshotZxid ?? 0n);
    for (const zxid of zxids) {
      if (history.getLastTxnZxid(zxid - 1n) !== previousZxid && history.isCommitted(zxid))
        return member.reportDataLoss(
          `could lose the transactions between ${toHex(previousZxid)} and ${toHex(zxid)} in a power loss`,
        );
      previousZxid = zxid;
    }
  }

  #instrumentDisk(): void {
    const member = this.#member;
    const { disk } = member.process;
    const { snapshots } = member.cluster.settings.storage.dirs;
    const rename = disk.rename.bind(disk);
    disk.rename = async (from, to) => {
      const name = to.slice(snapshots.length + 1);
      const isEpochFile = name === "acceptedEpoch" || name === "currentEpoch";
      const previousEpoch = isEpochFile ? parseEpoch(disk.getFile(snapshots, name)) : 0;
      await rename(from, to);
      if (from.endsWith(".tmp") && disk.hasUnsyncedData(to) && !this.#isShuttingDown)
        member.report(`renamed ${from} before it was synced`);
      if (isEpochFile) this.#checkEpoch(name, previousEpoch, parseEpoch(disk.getFile(snapshots, name)));
    };
    const remove = disk.remove.bind(disk);
    disk.remove = (path) => {
      this.#checkRemoval(path);
      return remove(path);
    };
  }

  /** A truncation deletes the newest log first, so that a power loss leaves no gap. */
  #checkRemoval(path: string): void {
    const member = this.#member;
    const { logs } = member.cluster.settings.storage.dirs;
    const zxid = parseLogName(path.slice(logs.length + 1));
    if (zxid === null || this.#truncationZxid === null || zxid <= this.#truncationZxid) return;
    for (const name of member.process.disk.getSyncedFiles(logs).keys())
      if ((parseLogName(name) ?? 0n) > zxid)
        member.report(`deleted ${path} while ${name} could still return`);
  }

  /** Recovery must also sync what it has cut off, because only the newest log may have a torn tail. */
  #checkLogsSynced(): void {
    const member = this.#member;
    const { dirs, forceSync } = member.cluster.settings.storage;
    const { disk } = member.process;
    for (const name of forceSync ? disk.listNames(dirs.logs) : [])
      if (parseLogName(name) !== null && disk.hasUnsyncedData(`${dirs.logs}/${name}`))
        member.report(`finished its recovery before ${name} was synced`);
  }

  #checkEpoch(name: EpochFile, previousEpoch: number, epoch: number): void {
    const member = this.#member;
    // A member that has lost data marks itself with currentEpoch 0.
    const isReset = name === "currentEpoch" && epoch === 0 && member.hasAlteredFiles;
    if (epoch < previousEpoch && !isReset) member.report(`lowered ${name} from ${previousEpoch} to ${epoch}`);
    // Startup creates missing files, and currentEpoch comes first.
    if (name !== "currentEpoch" || member.process.peer === null || isReset) return;
    if (epoch > member.durable.readEpoch("acceptedEpoch"))
      member.report(`stored currentEpoch ${epoch} before it had accepted that epoch`);
    this.#onCurrentEpoch(epoch);
    this.#checkRecoverable();
  }

  instrumentStorage(storage: DiskStorage): void {
    const member = this.#member;
    const recover = storage.recover.bind(storage);
    storage.recover = async (...args) => {
      const storedZxid = member.durable.readLastZxid();
      const result = await recover(...args);
      if (member.hasUnreliableFiles || result.lastZxid < 0n) return result;
      this.#checkLogsSynced();
      const durableZxid = member.durable.readLastZxid();
      if (durableZxid > storedZxid) member.recordCase("recoveries of unsynced transactions");
      if (result.lastZxid < storedZxid || result.lastZxid !== durableZxid)
        member.report(
          `recovered up to ${toHex(result.lastZxid)}, but ${toHex(storedZxid)} was durable before and ` +
            `${toHex(durableZxid)} is now`,
        );
      return result;
    };
    const takeSnapshot = storage.takeSnapshot.bind(storage);
    storage.takeSnapshot = async (source, ...args) => {
      const isWritten = await takeSnapshot(source, ...args);
      if (isWritten && (member.durable.findNewestSnapshotZxid() ?? -1n) < source.zxid)
        member.report(`finished the snapshot at ${toHex(source.zxid)} before it was durable`);
      return isWritten;
    };
    const truncateAfter = storage.truncateAfter.bind(storage);
    storage.truncateAfter = async (zxid) => {
      this.#truncationZxid = zxid;
      this.#loggedZxid = 0n;
      const isTruncated = await truncateAfter(zxid);
      this.#truncationZxid = null;
      if (isTruncated) this.#checkTruncation(zxid);
      return isTruncated;
    };
    const purge = storage.purge.bind(storage);
    storage.purge = async (...args) => {
      const deletedNames = await purge(...args);
      if (deletedNames.length > 0) this.#checkRecoverable();
      return deletedNames;
    };
    const writeFinalSnapshot = storage.writeFinalSnapshot.bind(storage);
    storage.writeFinalSnapshot = (...args) => {
      this.#isShuttingDown = true;
      return writeFinalSnapshot(...args);
    };
  }

  /** A truncation must keep `lastZxid`, and a power loss must not bring a later transaction back. */
  #checkTruncation(lastZxid: bigint): void {
    const member = this.#member;
    const { dirs } = member.cluster.settings.storage;
    if (member.hasUnreliableFiles) return;
    if (member.durable.readLastZxid() < lastZxid)
      member.report(`lost transaction ${toHex(lastZxid)} in a truncation to that zxid`);
    const files = [...new Set([dirs.logs, dirs.snapshots])].flatMap((directory) => [
      ...member.process.disk.getSyncedFiles(directory),
    ]);
    const logs = files
      .flatMap(([name, bytes]) =>
        parseLogName(name) === null ? [] : [{ zxid: parseLogName(name) ?? 0n, bytes }],
      )
      .sort((a, b) => (a.zxid < b.zxid ? -1 : 1));
    const newestLog = logs.findLast((log) => readZxids(log).length > 0);
    const zxids = files.map(([name]) => parseSnapshotName(name)?.zxid ?? 0n);
    const laterZxid = [...zxids, ...(newestLog === undefined ? [] : readZxids(newestLog))].find(
      (zxid) => zxid > lastZxid,
    );
    if (laterZxid !== undefined)
      member.report(
        `could get ${toHex(laterZxid)} back in a power loss after truncating to ${toHex(lastZxid)}`,
      );
  }
}
