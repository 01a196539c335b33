import { expect } from "chai";
import { replaceTextFile } from "../../../../src/core/storage/atomicFile.ts";
import { loadEpochs, writeEpoch } from "../../../../src/core/storage/epochFiles.ts";
import { recordShutdown } from "../../../../src/core/storage/finalSnapshot.ts";
import { LogDirectory } from "../../../../src/core/storage/logDirectoryId.ts";
import { SeededRandom } from "../../../simulation/random.ts";
import { createDiskError, SimulatedDisk } from "../../../simulation/simulatedDisk.ts";

const snapshotDir = "/data/version-2";
const originalLogDir = "/volume/version-2";
const replacementLogDir = "/unmounted/version-2";

describe("the currentEpoch that a member reports in elections", () => {
  const random = new SeededRandom(1);
  let disk: SimulatedDisk;
  let logDirectory: LogDirectory;

  /**
   * Simulates one server start per log directory and returns the epoch that the server would vote with after
   * each start.
   */
  async function startWithLogDirs(...logDirs: string[]): Promise<number[]> {
    const epochs: number[] = [];
    for (const logDir of logDirs) {
      logDirectory = new LogDirectory(disk, { snapshots: snapshotDir, logs: logDir }, () => random.next());
      await logDirectory.findFiles(true, true);
      epochs.push(logDirectory.verdict.hasLostLogs ? 0 : (await loadEpochs(disk, snapshotDir, 0n)).current);
    }
    return epochs;
  }

  async function createApacheData(): Promise<void> {
    disk = new SimulatedDisk();
    for (const path of [snapshotDir, originalLogDir]) await disk.makeDirectory(path);
    for (const kind of ["accepted", "current"] as const) await writeEpoch(disk, snapshotDir, kind, 3);
    await replaceTextFile(disk, snapshotDir, "snapshot.0", "x");
    await replaceTextFile(disk, originalLogDir, "log.1", "x");
  }

  beforeEach(createApacheData);

  it("is 0 if the snapshots written by ZooKeeper exist but the log directory is missing", async () => {
    expect(
      await startWithLogDirs(replacementLogDir, replacementLogDir, originalLogDir, originalLogDir),
    ).to.deep.equal([0, 0, 3, 3]);
  });

  it("is preserved without directory ID files if logs and snapshots share a directory", async () => {
    expect(await startWithLogDirs(snapshotDir)).to.deep.equal([3]);
    expect([...disk.getFiles(snapshotDir).keys()]).to.have.members([
      "acceptedEpoch",
      "currentEpoch",
      "snapshot.0",
    ]);
  });

  it("is preserved if the first start fails at any file operation", async () => {
    for (let count = 0, hasFailed = true; hasFailed; count++) {
      await createApacheData();
      let remainingOps = count;
      disk.faultInjector = ({ path }) => (remainingOps-- <= 0 ? createDiskError("EIO", path) : null);
      hasFailed = await startWithLogDirs(originalLogDir).then(
        () => false,
        () => true,
      );
      disk = disk.crash(random);
      expect(await startWithLogDirs(originalLogDir, replacementLogDir)).to.deep.equal([3, 0]);
    }
  });

  describe("after the first start", () => {
    beforeEach(() => startWithLogDirs(originalLogDir));

    it("is 0 if dataLogDir is changed to an existing empty directory", async () => {
      await disk.makeDirectory(replacementLogDir);
      expect(await startWithLogDirs(replacementLogDir, replacementLogDir, originalLogDir)).to.deep.equal([
        0, 0, 3,
      ]);
    });

    it("is 0 if dataLogDir is removed from the configuration without moving the logs", async () => {
      expect(await startWithLogDirs(snapshotDir, originalLogDir)).to.deep.equal([0, 3]);
    });

    it("is 0 if expectedDirectoryId exists but the log directory has no directoryId file", async () => {
      disk.putFile(`${replacementLogDir}/log.1`, Uint8Array.of(1));
      expect(await startWithLogDirs(replacementLogDir)).to.deep.equal([0]);
      disk.eraseFile(`${snapshotDir}/expectedDirectoryId`);
      expect(await startWithLogDirs(replacementLogDir)).to.deep.equal([3]);
    });

    it("is preserved if the logs and directoryId are moved to the snapshot directory", async () => {
      for (const name of ["log.1", "directoryId"])
        await disk.rename(`${originalLogDir}/${name}`, `${snapshotDir}/${name}`);
      expect(await startWithLogDirs(snapshotDir, snapshotDir)).to.deep.equal([3, 3]);
    });

    it("is 0 on the old log volume after a log was created on a blank volume that hid it", async () => {
      const remount = disk.unmount(originalLogDir);
      await disk.makeDirectory(originalLogDir);
      await logDirectory.checkNotReplaced();
      remount(disk);
      expect(await startWithLogDirs(originalLogDir)).to.deep.equal([0]);
    });

    it("is preserved if directoryId was missing while a log was created", async () => {
      await logDirectory.markComplete();
      await disk.rename(`${originalLogDir}/directoryId`, `${originalLogDir}/moved`);
      await logDirectory.checkNotReplaced();
      await disk.rename(`${originalLogDir}/moved`, `${originalLogDir}/directoryId`);
      expect(await startWithLogDirs(originalLogDir)).to.deep.equal([3]);
    });

    it("is 0 if the old log volume is remounted while the server is running", async () => {
      const remount = disk.unmount(originalLogDir);
      await startWithLogDirs(originalLogDir);
      await logDirectory.markComplete();
      remount(disk);
      expect(await logDirectory.checkNotReplaced().catch((error: unknown) => error)).to.include({
        code: "LOST_FOLDER",
      });
      expect(await logDirectory.markComplete().catch((error: unknown) => error)).to.include({
        code: "LOST_FOLDER",
      });
      expect(await startWithLogDirs(originalLogDir)).to.deep.equal([0]);
    });

    describe("once the newest log is recorded", () => {
      async function createLog(name: string): Promise<void> {
        await replaceTextFile(disk, originalLogDir, name, "x");
        logDirectory.onLogCreated(name);
        await logDirectory.drained;
      }

      beforeEach(() => createLog("log.5"));

      it("is preserved if only the logs are moved, and is 0 in the directory that they left", async () => {
        await disk.makeDirectory(replacementLogDir);
        await disk.rename(`${originalLogDir}/log.5`, `${replacementLogDir}/log.5`);
        expect(await startWithLogDirs(replacementLogDir, originalLogDir)).to.deep.equal([3, 0]);
      });

      it("is 0 if the newest log was not moved", async () => {
        disk.putFile(`${replacementLogDir}/log.1`, Uint8Array.of(1));
        expect(await startWithLogDirs(replacementLogDir)).to.deep.equal([0]);
      });

      it("is 0 if an interrupted synchronization has created a log with the same name", async () => {
        await startWithLogDirs(replacementLogDir);
        await replaceTextFile(disk, replacementLogDir, "log.5", "x");
        expect(await startWithLogDirs(replacementLogDir)).to.deep.equal([0]);
      });

      it("is preserved if old files are deleted while the server is running", async () => {
        for (const name of ["log.1", "directoryId"]) disk.eraseFile(`${originalLogDir}/${name}`);
        await logDirectory.markComplete();
        expect(await startWithLogDirs(originalLogDir)).to.deep.equal([3]);
      });
    });

    it("survives a reload only while an accepted replacement directory stays in place", async () => {
      await startWithLogDirs(replacementLogDir);
      await recordShutdown(disk, snapshotDir, 0n);
      await logDirectory.findShutdown(await logDirectory.findFiles(true, true), 1024);
      await logDirectory.onRecovered(0n);
      await logDirectory.findFiles(true, true);
      expect(logDirectory.verdict.hasLostLogs).to.equal(false);
      await replaceTextFile(disk, replacementLogDir, "directoryId", "another volume");
      await logDirectory.findFiles(true, true);
      expect(logDirectory.verdict.hasLostLogs).to.equal(true);
    });

    it("does not depend on the old log directory if the member has never synchronized", async () => {
      await writeEpoch(disk, snapshotDir, "current", 0);
      await startWithLogDirs(replacementLogDir);
      expect(logDirectory.isComplete).to.equal(true);
      await writeEpoch(disk, snapshotDir, "current", 3);
      expect(await startWithLogDirs(replacementLogDir, originalLogDir)).to.deep.equal([3, 0]);
    });

    describe("if the log directory is emptied while the server is running", () => {
      beforeEach(() => {
        for (const name of ["log.1", "directoryId"]) disk.eraseFile(`${originalLogDir}/${name}`);
      });

      it("is preserved if a snapshot holds the whole history", async () => {
        await logDirectory.markComplete(true);
        expect(await startWithLogDirs(originalLogDir)).to.deep.equal([3]);
      });

      it("is 0 if the history needs the logs", async () => {
        expect(await logDirectory.markComplete(false).catch((error: unknown) => error)).to.include({
          code: "LOST_FOLDER",
        });
        expect(await startWithLogDirs(originalLogDir)).to.deep.equal([0]);
      });
    });

    it("stays 0 if synchronization with the leader is interrupted", async () => {
      await startWithLogDirs(replacementLogDir);
      await replaceTextFile(disk, replacementLogDir, "log.1", "x");
      expect(await startWithLogDirs(replacementLogDir)).to.deep.equal([0]);
    });

    it("is restored once a new log directory has been synchronized with the leader", async () => {
      await startWithLogDirs(replacementLogDir);
      await logDirectory.markComplete();
      expect(
        await startWithLogDirs(replacementLogDir, replacementLogDir, originalLogDir, originalLogDir),
      ).to.deep.equal([3, 3, 0, 0]);
    });
  });
});
