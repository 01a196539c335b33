import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "chai";
import { takeBackup } from "../../../../src/cli/backup/takeBackup.ts";
import { createDefaultConnectionArgs } from "../../../../src/cli/connection/options.ts";
import { applyRepair } from "../../../../src/cli/doctor/repair.ts";
import { datasync, type FileSystem } from "../../../../src/core/storage/fileSystem.ts";
import { startServer } from "../../../../src/index.ts";
import { replaceFile } from "../../../../src/server/config/dynamicConfigFile.ts";
import { createTimedFileSystem, OpenLogs } from "../../../../src/server/disk/fsyncTiming.ts";
import { nodeFileSystem } from "../../../../src/server/disk/nodeFileSystem.ts";
import { getGoldenDiskPath } from "../../../harness/goldenDisk.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { RawClient } from "../../../harness/rawClient.ts";
import { SyncTracker } from "../../../harness/syncTracker.ts";

describe("durability on the real file system", function () {
  this.timeout(60_000);
  let parentDir: string;
  let dir: string;
  let existingPath: string;
  let tracker: SyncTracker;

  async function createDirectory(): Promise<void> {
    dir = mkdtempSync(join(parentDir, "run-"));
    existingPath = join(dir, "version-2", "currentEpoch");
    mkdirSync(join(dir, "version-2"));
    writeFileSync(existingPath, "123");
    tracker = new SyncTracker(dir);
    await tracker.start();
  }

  before(function () {
    parentDir = mkdtempSync(join(tmpdir(), "zabra-durability-"));
    skipUnless(this, "posix");
    cpSync(getGoldenDiskPath("snap_checked/data"), join(parentDir, "source"), { recursive: true });
  });
  beforeEach(createDirectory);
  afterEach(() => tracker.stop());
  after(() => rmSync(parentDir, { recursive: true }));

  async function writeFile(fileSystem: FileSystem, name: string): Promise<void> {
    const file = await createTimedFileSystem(fileSystem, () => undefined).open(join(dir, name), "wx");
    try {
      await fileSystem.syncDirectory(dir);
      for (let position = 0; position < 10; position++) {
        await promisify(file.write.bind(file))(Uint8Array.of(1), position);
        expect(tracker.unsyncedPaths).to.deep.equal([name]);
        await datasync(file);
        expect(tracker.unsyncedPaths).to.deep.equal([]);
      }
      await file.truncate(1);
      await datasync(file);
    } finally {
      await file.close();
    }
  }

  async function backUp(gzip: boolean): Promise<void> {
    const options = {
      backupsDir: join(dir, "new", "backups"),
      source: join(parentDir, "source"),
      logs: undefined,
      gzip,
      connectionArgs: createDefaultConnectionArgs(),
    };
    // takeBackup() changes the umask.
    const umask = process.umask();
    await takeBackup(options, new AbortController().signal, () => undefined).finally(() =>
      process.umask(umask),
    );
  }

  const repair = (...steps: Parameters<typeof applyRepair>[1]): Promise<unknown> =>
    applyRepair({ dataDir: dir, dataLogDir: dir } as Parameters<typeof applyRepair>[0], steps, 0);

  const operations: Readonly<Record<string, () => Promise<unknown>>> = {
    "creating nested directories": () => nodeFileSystem.makeDirectory(join(dir, "a", "b", "c")),
    "writing a snapshot": () => writeFile(nodeFileSystem, "snapshot.1"),
    "writing a log": () => writeFile(nodeFileSystem, "log.1"),
    "replacing a configuration file": async () => replaceFile(existingPath, Buffer.from("new")),
    "taking a backup": () => backUp(false),
    "taking a compressed backup": () => backUp(true),
    "a repair that removes a file": () => repair({ kind: "away", path: existingPath }),
    "a repair that truncates a file": () => repair({ kind: "cut", path: existingPath, length: 1 }),
    "a repair that rewrites a file": () => repair({ kind: "write", path: existingPath, text: "4" }),
  };

  for (const [title, run] of Object.entries(operations))
    it(`${title} syncs every change, and fails if any sync fails`, async () => {
      await run();
      expect(tracker.unsyncedPaths).to.deep.equal([]);
      const { syncCount } = tracker;
      expect(syncCount).to.be.above(0);
      for (let syncNumber = 1; syncNumber <= syncCount; syncNumber++) {
        tracker.stop();
        await createDirectory();
        tracker.failingSyncNumber = syncNumber;
        expect(await run().then(() => "success", String), `sync ${syncNumber}`).to.include("EIO");
      }
    });

  it("a server has synced all of its files and directories when it acknowledges a write", async () => {
    const config = { dataLogDir: join(dir, "b", "logs"), preAllocSize: 8 };
    const server = await startServer({ dataDir: join(dir, "a", "data"), config });
    try {
      expect(tracker.unsyncedPaths).to.deep.equal([]);
      const client = await RawClient.openSession(server.port);
      for (let i = 0; i < 20; i++) {
        await client.setData("/", Buffer.alloc(1000, i));
        // The record of the newest log is written in the background, because no write depends on it.
        expect(
          tracker.unsyncedPaths.filter((path) => !/data.version-2(.newestLog.*)?$/.test(path)),
        ).to.deep.equal([]);
      }
    } finally {
      await server.stop();
    }
  });

  it("a pending log write counts as a pending sync for the health check", async () => {
    const openLogs = new OpenLogs();
    const file = await createTimedFileSystem(nodeFileSystem, () => undefined, openLogs).open(
      join(dir, "log.1"),
      "w",
    );
    const writePromise = promisify(file.write.bind(file))(Uint8Array.of(1), 0);
    expect(openLogs.pendingSyncMs).to.be.above(0);
    await writePromise;
    expect(openLogs.pendingSyncMs).to.equal(0);
    await file.close();
  });
});
