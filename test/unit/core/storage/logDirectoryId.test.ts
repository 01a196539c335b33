import { expect } from "chai";
import { replaceTextFile } from "../../../../src/core/storage/atomicFile.ts";
import { loadEpochs, writeEpoch } from "../../../../src/core/storage/epochFiles.ts";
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
      const { hasLostLogs } = await logDirectory.findFiles(true);
      epochs.push(hasLostLogs === true ? 0 : (await loadEpochs(disk, snapshotDir, 0n)).current);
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

    it("is preserved if a cleanup deletes directoryId, before or after the start", async () => {
      disk.eraseFile(`${originalLogDir}/directoryId`);
      await logDirectory.markComplete();
      disk.eraseFile(`${originalLogDir}/directoryId`);
      expect(await startWithLogDirs(originalLogDir)).to.deep.equal([3]);
    });

    it("is preserved if only the logs are moved", async () => {
      await disk.makeDirectory(replacementLogDir);
      await disk.rename(`${originalLogDir}/log.1`, `${replacementLogDir}/log.1`);
      expect(await startWithLogDirs(replacementLogDir)).to.deep.equal([3]);
      await logDirectory.markComplete();
      expect(await startWithLogDirs(originalLogDir, replacementLogDir)).to.deep.equal([0, 3]);
    });

    it("is preserved if ZooKeeper has continued in a new log directory", async () => {
      disk.putFile(`${replacementLogDir}/log.9`, Uint8Array.of(1));
      expect(await startWithLogDirs(replacementLogDir)).to.deep.equal([3]);
    });

    it("is preserved only with complete logs after a crash while saving or restoring them", async () => {
      const epochs = new Set<number>();
      for (let count = 0, hasFailed = true; hasFailed; count++) {
        await createApacheData();
        await replaceTextFile(disk, originalLogDir, "log.2", "y");
        await startWithLogDirs(originalLogDir);
        let remainingOps = count;
        let isSaved = false;
        disk.faultInjector = ({ path }) => (remainingOps-- <= 0 ? createDiskError("EIO", path) : null);
        try {
          await logDirectory.save(0n, 1024);
          isSaved = true;
          await startWithLogDirs(replacementLogDir);
          await logDirectory.markComplete();
          hasFailed = false;
        } catch (error) {
          if (remainingOps >= 0) throw error;
        }
        disk = disk.crash(random);
        const [epoch] = await startWithLogDirs(replacementLogDir);
        epochs.add(epoch);
        if (isSaved) expect(epoch).to.equal(3);
        if (epoch === 3)
          expect([...disk.getFiles(replacementLogDir).keys()]).to.include.members(["log.1", "log.2"]);
      }
      expect([...epochs]).to.deep.equal([0, 3]);
    });

    for (const [title, change] of [
      ["another release has synchronized since", () => writeEpoch(disk, snapshotDir, "current", 3)],
      ["a copy is missing", () => disk.remove(`${snapshotDir}/saved-log.1`)],
      [
        "the snapshot was replaced",
        () => disk.rename(`${snapshotDir}/snapshot.0`, `${snapshotDir}/snapshot.5`),
      ],
    ] as const)
      it(`is 0 despite saved logs if ${title}`, async () => {
        await logDirectory.save(0n, 1024);
        await change();
        expect(await startWithLogDirs(replacementLogDir)).to.deep.equal([0]);
      });

    it("is 0 if the log directory has neither a directoryId file nor the newest log", async () => {
      logDirectory.setNewestLog("log.5");
      await logDirectory.drained;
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

    it("is 0 if the old log volume is remounted while the server is running", async () => {
      const remount = disk.unmount(originalLogDir);
      await startWithLogDirs(originalLogDir);
      await logDirectory.markComplete();
      remount(disk);
      expect(await logDirectory.markComplete().catch((error: unknown) => error)).to.include({
        code: "LOST_FOLDER",
      });
      expect(await startWithLogDirs(originalLogDir)).to.deep.equal([0]);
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
