import { expect } from "chai";
import { LogDirectory, readBackupFacts } from "../../../../src/core/storage/logDirectoryId.ts";
import { decideLogTrust } from "../../../../src/core/storage/logTrust.ts";
import { SeededRandom } from "../../../simulation/random.ts";
import { createDiskError, SimulatedDisk } from "../../../simulation/simulatedDisk.ts";

const dirs = { snapshots: "/data", logs: "/logs" };
const sharedDirs = { snapshots: "/data", logs: "/data" };

/** The content of each file by its path. Null omits the file. */
type Files = Record<string, string | null>;

/** A member that has synchronized, and whose log directory has the expected ID and the recorded log. */
const memberFiles: Files = {
  "/data/currentEpoch": "3",
  "/data/snapshot.0": "x",
  "/data/expectedDirectoryId": "A",
  "/data/newestLog": "log.5",
  "/logs/directoryId": "A",
  "/logs/log.5": "x",
};
const noLogDir: Files = { "/logs/directoryId": null, "/logs/log.5": null };

let disk: SimulatedDisk;

function putFiles(files: Files): void {
  for (const [path, text] of Object.entries(files)) if (text !== null) disk.putFile(path, Buffer.from(text));
}

function createDisk(changes: Files): void {
  disk = new SimulatedDisk();
  putFiles({ ...memberFiles, ...changes });
}

function readText(directory: string, name: string): string | null {
  const bytes = disk.getFile(directory, name);
  return bytes === undefined ? null : Buffer.from(bytes).toString();
}

async function start(changes: Files = {}, memberDirs = dirs, isMember = true) {
  createDisk(changes);
  const random = new SeededRandom(1);
  const logDirectory = new LogDirectory(disk, memberDirs, () => random.next());
  return { logDirectory, files: await logDirectory.findFiles(true, isMember) };
}

/** Repeats the recovery after a graceful shutdown at zxid 7. */
async function recoverAfterShutdown(logDirectory: LogDirectory, recoveredZxid: bigint): Promise<void> {
  putFiles({ "/data/currentEpoch.tmp": "3\n7\n" });
  await logDirectory.findShutdown(await logDirectory.findFiles(true, true), 1024);
  await logDirectory.onRecovered(recoveredZxid);
}

describe("the check of the log directory before a backup", () => {
  for (const [title, changes, canBackUp] of [
    ["accepts any directory if no ID is expected", { ...noLogDir, "/data/expectedDirectoryId": null }, true],
    [
      "does not inspect the directory if no ID is expected",
      { "/data/expectedDirectoryId": null, "/logs/directoryId": null, "/logs/snapshot.1": "x" },
      true,
    ],
    ["rejects a missing directory", noLogDir, false],
    ["accepts the expected ID", { "/logs/log.5": null }, true],
    ["rejects another ID", { "/logs/directoryId": "B" }, false],
    ["accepts the recorded log without an ID", { "/logs/directoryId": null }, true],
    ["rejects another log without an ID", { ...noLogDir, "/logs/log.1": "x" }, false],
  ] as const)
    it(title, async () => {
      createDisk(changes);
      expect(decideLogTrust(await readBackupFacts(disk, dirs))).to.include({ canBackUp });
    });
});

describe("LogDirectory", () => {
  describe("at startup", () => {
    it("keeps the expected ID if the directory is missing", async () => {
      await start(noLogDir);
      expect(readText("/data", "expectedDirectoryId")).to.equal("A");
    });

    it("resets the epoch if all snapshots and logs are gone, but does not create it", async () => {
      for (const [epoch, newEpoch] of [
        ["3", "0"],
        [null, null],
      ]) {
        await start({ "/data/currentEpoch": epoch, "/data/snapshot.0": null, "/logs/log.5": null });
        expect(readText("/data", "currentEpoch")).to.equal(newEpoch);
      }
    });
  });

  describe("with a replacement directory that is not complete", () => {
    let logDirectory: LogDirectory;

    beforeEach(async () => void ({ logDirectory } = await start({ "/logs/directoryId": "B" })));

    it("still reports lost logs after a reload", async () => {
      await logDirectory.findFiles(true, true);
      expect(logDirectory.verdict).to.include({ hasLostLogs: true });
    });

    it("keeps identifying the original directory", async () => {
      await recoverAfterShutdown(logDirectory, 6n);
      disk.eraseFile("/logs/directoryId");
      await logDirectory.restoreId();
      logDirectory.onLogCreated("log.9");
      await logDirectory.drained;
      expect([readText("/data", "expectedDirectoryId"), readText("/data", "newestLog")]).to.deep.equal([
        "A",
        "log.5",
      ]);
    });
  });

  it("neither checks nor records anything if the logs are in dataDir", async () => {
    const changes = { "/data/expectedDirectoryId": null, "/data/directoryId": "B" };
    const { logDirectory } = await start(changes, sharedDirs);
    await logDirectory.checkNotReplaced();
    await recoverAfterShutdown(logDirectory, 7n);
    await logDirectory.markComplete();
    expect(logDirectory.isComplete).to.equal(false);
  });

  describe("while the server is running", () => {
    let logDirectory: LogDirectory;

    beforeEach(async () => void ({ logDirectory } = await start()));

    it("writes nothing if nothing has changed", async () => {
      const writtenPaths: string[] = [];
      disk.onOperation = ({ name, path }) => void (name === "write" && writtenPaths.push(path));
      await logDirectory.restoreId();
      await logDirectory.markComplete();
      await logDirectory.drained;
      expect(writtenPaths).to.deep.equal([]);
    });

    it("takes a directory with only unrelated files for a blank volume", async () => {
      for (const path of Object.keys(noLogDir)) disk.eraseFile(path);
      putFiles({ "/logs/lost+found": "" });
      await logDirectory.checkNotReplaced();
      expect(readText("/data", "expectedDirectoryId")).to.equal("lost");
    });

    it("does not take a directory with an unreadable ID for a blank volume", async () => {
      disk.eraseFile("/logs/log.5");
      disk.faultInjector = ({ name, path }) =>
        name === "find" && path === "/logs/directoryId" ? createDiskError("EIO", path) : null;
      await logDirectory.checkNotReplaced();
      expect(readText("/data", "expectedDirectoryId")).to.equal("A");
    });

    for (const [title, files] of [
      ["another ID", { "/logs/directoryId": "B" }],
      ["other logs", { "/logs/log.1": "x" }],
    ] as const)
      it(`rejects a directory with ${title}, even if a snapshot holds the whole history`, async () => {
        for (const path of Object.keys(noLogDir)) disk.eraseFile(path);
        putFiles(files);
        expect(await logDirectory.markComplete(true).catch((error: unknown) => error)).to.include({
          code: "LOST_FOLDER",
        });
      });

    it("does not replace the record of a log that is created during the last listing", async () => {
      const list = disk.list.bind(disk);
      let logNumber = 5;
      disk.list = async (directory, needsSizes) => {
        const entries = await list(directory, needsSizes);
        if (directory === "/logs") logDirectory.onLogCreated(`log.${++logNumber}`);
        return entries;
      };
      await logDirectory.markComplete();
      await logDirectory.drained;
      expect(readText("/data", "newestLog")).to.equal(`log.${logNumber}`);
    });
  });
});

describe("the record of the newest log", () => {
  const noId: Files = { "/data/expectedDirectoryId": null };
  /** A data directory that held its own logs, which are gone. */
  const deletedLogs: Files = { ...noId, ...noLogDir };
  const backup: Files = { "/data/snapshot.0": null, "/data/snapshot.3": "x" };
  const otherId: Files = { "/logs/directoryId": "B" };
  const readRecord = (): string | null => readText("/data", "newestLog");

  for (const [title, changes, hasLostLogs, serverDirs = dirs, isMember = false] of [
    ["identifies a directory with an emptied ID", { "/logs/directoryId": "" }, false],
    ["identifies a directory with later logs", { ...noLogDir, "/logs/log.9": "x" }, false],
    ["does not identify a directory with earlier logs", { ...noLogDir, "/logs/log.1": "x" }, true],
    ["shows that nothing was logged yet", { ...otherId, "/data/newestLog": "none" }, false],
    ["does not count without a snapshot", { ...otherId, "/data/snapshot.0": null }, false],
    ["reveals deleted logs", { ...deletedLogs, ...backup, "/data/snapshot.4": "x" }, true, sharedDirs],
    ["does not count for a backup without logs", { ...deletedLogs, ...backup }, false, sharedDirs],
    ["remembers deleted logs", { "/data/newestLog": "lost" }, true],
    ["is not needed to miss a member's directory", { ...deletedLogs, ...backup }, true, dirs, true],
  ] as const)
    it(title, async () => {
      const { logDirectory } = await start(changes, serverDirs, isMember);
      expect(logDirectory.verdict).to.include({ hasLostLogs });
    });

  it("records no loss if a standalone server's logs are still in dataDir", async () => {
    const error = await start({ ...deletedLogs, "/data/log.5": "x" }, dirs, false).catch(String);
    expect([typeof error, readText("/data", "expectedDirectoryId")]).to.deep.equal(["string", null]);
  });

  for (const [title, changes, record] of [
    ["follows a new log in dataDir", { "/data/log.5": "x" }, "log.9"],
    ["does not follow a new log after a loss", {}, "log.5"],
  ] as const)
    it(title, async () => {
      const { logDirectory } = await start({ ...deletedLogs, ...changes }, sharedDirs);
      logDirectory.onLogCreated("log.9");
      await logDirectory.drained;
      expect(readRecord()).to.equal(record);
    });

  it("marks deleted logs before a new log is created, until the data is complete", async () => {
    const { logDirectory } = await start(deletedLogs, sharedDirs);
    await logDirectory.checkNotReplaced();
    expect(readRecord()).to.equal("lost");
    await logDirectory.markComplete();
    await logDirectory.checkNotReplaced();
    expect(readRecord()).to.equal("none");
  });

  for (const [record, changeLogs] of [
    ["none", (logDirectory: LogDirectory) => logDirectory.beforeRemovingLogs(3n)],
    ["lost", (logDirectory: LogDirectory) => logDirectory.checkNotReplaced()],
  ] as const)
    it(`is made durable if a crashed process has left it as ${record}`, async () => {
      createDisk({ "/data/newestLog.tmp": record });
      await disk.rename("/data/newestLog.tmp", "/data/newestLog");
      const logDirectory = new LogDirectory(disk, dirs, () => 0);
      await logDirectory.findFiles(true, true);
      await changeLogs(logDirectory);
      expect(Buffer.from(disk.getDurableFile("/data", "newestLog") ?? []).toString()).to.equal(record);
    });

  it("is kept while another volume is mounted", async () => {
    const { logDirectory } = await start(otherId);
    await logDirectory.checkNotReplaced();
    expect(readRecord()).to.equal("log.5");
  });

  for (const [title, changes, zxid, record] of [
    ["is cleared before all logs are removed", {}, 3n, "none"],
    ["is kept if a log remains", {}, 5n, "log.5"],
    ["is kept before another volume's logs are removed", otherId, 3n, "log.5"],
    ["is not created before logs are removed", { "/data/newestLog": null }, 3n, null],
  ] as const)
    it(title, async () => {
      const { logDirectory } = await start(changes);
      await logDirectory.beforeRemovingLogs(zxid);
      expect(readRecord()).to.equal(record);
    });

  for (const [record, isRequired] of [
    ["lost", true],
    ["log.9", true],
    ["log.1", false],
  ] as const)
    it(`${isRequired ? "must" : "need not"} be replaced if it is ${record} when the data is complete`, async () => {
      const { logDirectory } = await start({ "/data/newestLog": record });
      disk.faultInjector = ({ name, path }) => (name === "write" ? createDiskError("EIO", path) : null);
      const hasFailed = await logDirectory.markComplete().then(
        () => false,
        () => true,
      );
      expect(hasFailed).to.equal(isRequired);
    });
});
