import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import fsPromises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { mock } from "node:test";
import { expect } from "chai";
import { getBackupRecordPath, readRecord } from "../../../src/cli/backup/catalog/backupJson.ts";
import { groupHistories } from "../../../src/cli/backup/catalog/histories.ts";
import {
  describeBackup,
  formatBackupName,
  listBackups,
  parseBackupTime,
  readCatalog,
} from "../../../src/cli/backup/catalog/listBackups.ts";
import {
  deleteBackup,
  deleteHistory,
  findDeletableBackups,
  pruneBackups,
} from "../../../src/cli/backup/retentionAndDeletion.ts";
import { takeBackup } from "../../../src/cli/backup/takeBackup.ts";
import { createDefaultConnectionArgs } from "../../../src/cli/connection/options.ts";
import { loadState, type StateSource } from "../../../src/cli/transfer/loadAndVerifyBackup.ts";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { waitFor } from "../../harness/poll.ts";
import { copyRunningServerDir } from "../../harness/runningServerFiles.ts";

const connectionArgs = { ...createDefaultConnectionArgs(), credentials: ["ip:"] };

/** Rewrites a backup's metadata record in the format of the previous release. */
function downgradeMetadata(dir: string): void {
  const { number, zxid } = readRecord(dir);
  writeFileSync(
    getBackupRecordPath(dir),
    JSON.stringify({ number, zxid: `0x${zxid.toString(16)}`, marks: [] }),
  );
}

function findSnapshot(backup: string): string {
  const snapshotDir = join(backup, "version-2");
  return join(snapshotDir, readdirSync(snapshotDir).find((name) => name.startsWith("snapshot.")) ?? "");
}

async function collectWarnings(sourcePath: string, overrides: Partial<StateSource> = {}): Promise<string> {
  const warnings: string[] = [];
  await loadState(
    { location: sourcePath, logs: undefined, until: undefined, connectionArgs, ...overrides },
    (warning) => {
      warnings.push(warning);
    },
  );
  return warnings.join("\n");
}

for (const sourceType of ["AdminServer", "dataDir"])
  describe(`history tracking for backups from the ${sourceType}`, function () {
    this.timeout(60_000);
    let tempDir = "";
    let backupsDir = "";
    let dataDir = "";
    let server: StartedServer | undefined;
    let savedUmask = 0;

    beforeEach(async () => {
      // takeBackup() changes the process umask, so save the umask and restore it afterward.
      savedUmask = process.umask();
      tempDir = mkdtempSync(join(tmpdir(), "zabra-histories-"));
      backupsDir = join(tempDir, "backups");
      await replaceServer();
    });

    afterEach(async () => {
      await server?.stop();
      process.umask(savedUmask);
      rmSync(tempDir, { recursive: true, force: true });
    });

    /** Stops the server and starts a new one, seeded from `backup` if given and empty otherwise. */
    async function replaceServer(backup?: string, settings = {}): Promise<void> {
      await server?.stop();
      dataDir = mkdtempSync(join(tempDir, "data-"));
      if (backup !== undefined) cpSync(backup, dataDir, { recursive: true });
      const config = { "admin.serverPort": 0, "admin.rateLimiterIntervalInMS": 0, preAllocSize: 16 };
      server = await startServer({ dataDir, config: { ...config, ...settings, forceSync: "no" } });
    }

    async function applyWrites(...steps: ((zk: ZooKeeper) => Promise<unknown>)[]): Promise<void> {
      const zk = await connect(server?.connectString ?? "");
      for (const step of steps) await step(zk);
      await zk.close();
    }
    const createStep = (path: string) => (zk: ZooKeeper) => zk.create(path);
    const deleteStep = (path: string) => (zk: ZooKeeper) => zk.delete(path, { recursive: true });
    const updateStep = (path: string, count: number) => (zk: ZooKeeper) =>
      Promise.all(Array.from({ length: count }, () => zk.set(path, "x")));

    async function backUp(sourceDir = dataDir): Promise<string> {
      const backupSource = sourceType === "dataDir" ? sourceDir : `http://127.0.0.1:${server?.adminPort}`;
      const logs = sourceType === "dataDir" ? sourceDir : undefined;
      const { signal } = new AbortController();
      const options = {
        backupsDir,
        source: backupSource,
        logs,
        gzip: false,
        connectionArgs,
        hasRetention: true,
      };
      // A server that has had no client has no log yet.
      const onWarning = (message: string): void =>
        void expect(message).to.include("contains no transaction logs");
      return (await takeBackup(options, signal, onWarning)).dir;
    }

    const readBackups = async () => (await readCatalog(await listBackups(backupsDir))).backups;
    const listDeletableBackups = async () =>
      (await findDeletableBackups(await readBackups())).map(({ dir }) => dir);
    const listHistories = async (): Promise<string[][]> =>
      groupHistories(await readBackups()).map((history) => history.map(({ dir }) => dir));

    /**
     * Asserts that the backups are grouped into the expected histories. To cover backups from earlier
     * releases, repeats the assertion with old-format metadata and again with no metadata.
     */
    async function expectHistories(...expected: string[][]): Promise<void> {
      expect(await listHistories()).to.deep.equal(expected);
      const backups = await listBackups(backupsDir);
      for (const { dir } of backups) downgradeMetadata(dir);
      expect(await listHistories()).to.deep.equal(expected);
      for (const { dir } of backups) rmSync(getBackupRecordPath(dir));
      expect(await listHistories()).to.deep.equal(expected);
    }

    async function prune(count: number): Promise<readonly string[]> {
      const [currentHistory] = groupHistories(await readBackups());
      return (await pruneBackups(currentHistory, { count, days: undefined }, Date.now())).removedDirs;
    }

    it("keeps all backups in one history across ordinary creates, updates and deletes", async () => {
      const backups = [await backUp()];
      const childCreateSteps = Array.from({ length: 300 }, (_, i) => createStep(`/app/${i}`));
      for (const steps of [
        [
          createStep("/app"),
          createStep("/other"),
          (zk: ZooKeeper) => Promise.all(childCreateSteps.map((step) => step(zk))),
        ],
        [],
        [updateStep("/app/7", 3), deleteStep("/app/8"), deleteStep("/app/9"), createStep("/app/9")],
        [deleteStep("/app")],
        [createStep("/app")],
        [deleteStep("/app"), createStep("/app")],
      ]) {
        await applyWrites(...steps);
        backups.unshift(await backUp());
      }
      await expectHistories(backups);
    });

    it("starts a new history after data loss even if the same znodes are recreated", async () => {
      const backups = [];
      for (const count of [1, 20, 40]) {
        await applyWrites(
          createStep("/warm-up"),
          updateStep("/warm-up", count),
          createStep("/app"),
          createStep("/app/config"),
        );
        backups.unshift([await backUp()]);
        await replaceServer();
      }
      await expectHistories(...backups);
    });

    it("detects data loss even if the previous backup contained no znodes", async () => {
      await applyWrites(createStep("/app"));
      const preLossBackup = await backUp();
      await applyWrites(deleteStep("/app"));
      await backUp();
      await replaceServer();
      await applyWrites(createStep("/new"), updateStep("/new", 20));
      const currentBackup = await backUp();
      const histories = await listHistories();
      expect(histories.find((history) => history.includes(preLossBackup))).not.to.include(currentBackup);
    });

    it("starts a new history after a rollback even if the zxid later catches up", async () => {
      await applyWrites(createStep("/app"));
      const olderBackup = await backUp();
      await applyWrites(updateStep("/app", 3));
      const abandonedBackup = await backUp();
      await replaceServer(olderBackup);
      const rolledBackBackup = await backUp();
      await applyWrites(updateStep("/app", 30));
      await expectHistories([await backUp(), rolledBackBackup], [abandonedBackup, olderBackup]);
    });

    it("detects a rollback even if no backup was taken right after it", async () => {
      await applyWrites(createStep("/app"));
      const olderBackup = await backUp();
      await applyWrites(createStep("/app/lost"));
      const abandonedBackup = await backUp();
      await replaceServer(olderBackup);
      await applyWrites(updateStep("/app", 30), createStep("/app/new"));
      await expectHistories([await backUp()], [abandonedBackup, olderBackup]);
    });

    it("continues the original history when a server is restored from its newest backup", async () => {
      await applyWrites(createStep("/app"));
      const preLossBackup = await backUp();
      await replaceServer();
      const emptyBackup = await backUp();
      await replaceServer(preLossBackup);
      await applyWrites(updateStep("/app", 1));
      const currentBackup = await backUp();
      expect(await prune(2), "an empty backup must not cause other backups to be pruned").to.deep.equal([]);
      await expectHistories([currentBackup, emptyBackup, preLossBackup]);
    });

    if (sourceType === "dataDir")
      it("prunes only the empty backups after a data loss", async () => {
        await applyWrites(createStep("/app"));
        const preLossBackup = [await backUp(), await backUp()];
        await replaceServer();
        mkdirSync(join(backupsDir, ".removed-interrupted"));
        let currentBackup = "";
        for (let run = 0; run < 3; run++) {
          currentBackup = await backUp();
          await prune(1);
        }
        expect(readdirSync(backupsDir)).to.have.members(
          [...preLossBackup, currentBackup].map((dir) => basename(dir)),
        );
        expect(await listDeletableBackups()).to.deep.equal([currentBackup, preLossBackup[0]]);
        await deleteBackup(backupsDir, currentBackup);
        rmSync(preLossBackup[0], { recursive: true });
        expect(await listDeletableBackups()).to.deep.equal([]);
      });

    it("prunes old backups copied back from offsite storage before pruning newer backups", async () => {
      await applyWrites(createStep("/app"));
      const originalBackups = [await backUp(), await backUp(), await backUp()];
      const offsiteDir = join(tempDir, "offsite");
      renameSync(backupsDir, offsiteDir);
      await applyWrites(createStep("/new"));
      await backUp();
      const copiedBackups = originalBackups.map((dir, index) => {
        const copyDir = join(backupsDir, `2020-01-01T00-00-0${index}Z`);
        renameSync(join(offsiteDir, basename(dir)), copyDir);
        return copyDir;
      });
      await backUp();
      expect(await prune(2)).to.have.members(copiedBackups);
    });

    it("assigns the oldest backups to the correct history even if their metadata is missing", async () => {
      await applyWrites(createStep("/app"));
      const backups = [];
      for (let run = 0; run < 3; run++) {
        backups.unshift(await backUp());
        await applyWrites(updateStep("/app", 1));
      }
      for (const dir of backups.slice(1)) rmSync(getBackupRecordPath(dir));
      expect(await listHistories()).to.deep.equal([backups]);
      backups.unshift(await backUp());
      expect(await listHistories()).to.deep.equal([backups]);
    });

    it("does not merge histories across a data loss if the older backup lacks metadata", async () => {
      await applyWrites(createStep("/app"));
      const preLossBackup = await backUp();
      await replaceServer();
      await applyWrites(createStep("/app"), updateStep("/app", 3));
      const currentBackup = await backUp();
      rmSync(getBackupRecordPath(preLossBackup));
      expect(await listHistories()).to.deep.equal([[currentBackup], [preLossBackup]]);
    });

    it("does not merge histories across a rollback if the older backups lack metadata", async () => {
      await applyWrites(createStep("/app"));
      const commonBackup = await backUp();
      await applyWrites(createStep("/app/order"), updateStep("/app/order", 5));
      const abandonedBackup = await backUp();
      await replaceServer(commonBackup);
      const currentBackup = await backUp();
      for (const dir of [commonBackup, abandonedBackup]) rmSync(getBackupRecordPath(dir));
      expect(await listHistories()).to.deep.equal([[currentBackup], [abandonedBackup, commonBackup]]);
    });

    it("refuses to delete an old history if the newest backup has been modified", async () => {
      await applyWrites(createStep("/app"));
      const preLossBackup = await backUp();
      await replaceServer();
      await applyWrites(createStep("/app"));
      const newestBackup = await backUp();
      await applyWrites(createStep("/drill"));
      copyRunningServerDir(join(dataDir, "version-2"), join(newestBackup, "version-2"));
      expect(await deleteHistory(backupsDir, preLossBackup).catch(String)).to.include("is corrupt");
      expect(existsSync(preLossBackup)).to.equal(true);
    });

    it("reports a backup as corrupt if a server has modified its files", async () => {
      await applyWrites(createStep("/app"));
      const backup = await backUp();
      await replaceServer(backup);
      await applyWrites(updateStep("/app", 1));
      copyRunningServerDir(join(dataDir, "version-2"), join(backup, "version-2"));
      const [latestLink, snapshotDir] = [join(tempDir, "latest"), join(tempDir, "data")];
      symlinkSync(backup, latestLink, "junction");
      symlinkSync(join(backup, "version-2"), snapshotDir, "junction");
      for (const sourcePath of [backupsDir, backup, latestLink, join(latestLink, "version-2"), snapshotDir])
        expect(await collectWarnings(sourcePath), sourcePath).to.include("is corrupt");
    });

    it("warns about a --time that no log covers, even in the second of a backup", async () => {
      await applyWrites(createStep("/app"));
      const backup = await backUp();
      const timeMs = parseBackupTime(basename(backup)) ?? 0;
      const warnAt = (offsetMs: number, source = backupsDir) =>
        collectWarnings(source, { until: { timeMs: timeMs + offsetMs } });
      expect(await warnAt(999)).to.include(
        sourceType === "dataDir" ? "is later than the data" : "no transaction logs cover",
      );
      expect(await warnAt(1000)).to.include("is later than the newest backup");
      if (sourceType === "dataDir") expect(await warnAt(999, backup)).to.include("is later than the data");
      else expect(await warnAt(0)).to.include("no transaction logs cover");
    });

    if (sourceType === "dataDir")
      it("trusts only a later transaction to cover a --time, not a name or the clock", async () => {
        await applyWrites(createStep("/app"));
        const until = { timeMs: Date.now() + 1 };
        const staleBackup = join(backupsDir, formatBackupName(until.timeMs + 5000));
        renameSync(await backUp(), staleBackup);
        await waitFor("a later timestamp", () => Date.now() > until.timeMs, {
          timeoutMs: 1000,
          intervalMs: 0,
        });
        for (const source of [backupsDir, staleBackup, dataDir])
          expect(await collectWarnings(source, { until }), source).to.include("is later than the data");
        await applyWrites(updateStep("/app", 1));
        await backUp();
        for (const source of [backupsDir, dataDir])
          expect(await collectWarnings(source, { until }), source).to.equal("");
      });

    if (sourceType === "AdminServer")
      it("warns about a --time between two backups without logs", async () => {
        await applyWrites(createStep("/app"));
        const timeMs = Date.now() - 3_600_000;
        renameSync(await backUp(), join(backupsDir, formatBackupName(timeMs)));
        await applyWrites(updateStep("/app", 1));
        await backUp();
        expect(await collectWarnings(backupsDir, { until: { timeMs: timeMs + 60_000 } })).to.include(
          "no transaction logs cover",
        );
      });

    if (sourceType === "dataDir")
      it("warns about a backup whose transaction log has a digest mismatch", async () => {
        await applyWrites((zk) => zk.create("/app", "right"));
        await server?.stop();
        const logFile = join(dataDir, "version-2", "log.1");
        const bytes = readFileSync(logFile);
        // Adding 1, -2 and 1 to consecutive bytes preserves the record's Adler-32 checksum.
        bytes.write("sghht", bytes.indexOf("right"));
        writeFileSync(logFile, bytes);
        const backup = await backUp();
        for (const sourcePath of [backupsDir, backup, dataDir])
          expect(await collectWarnings(sourcePath)).to.include("does not match its digest");
      });

    if (sourceType === "dataDir")
      it("suggests --delete-backup if creating the backup directory fails with ENOSPC", async () => {
        await applyWrites(createStep("/app"));
        const [oldestBackup] = [await backUp(), await backUp()];
        const diskFullError = Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
        const mkdtemp = mock.method(fsPromises, "mkdtemp", () => Promise.reject(diskFullError));
        syncBuiltinESMExports();
        try {
          expect(await backUp().catch(String))
            .to.include("--delete-backup")
            .and.include(basename(oldestBackup));
        } finally {
          mkdtemp.mock.restore();
          syncBuiltinESMExports();
        }
      });

    it("does not count a backup with missing files toward the retention limit", async () => {
      await applyWrites(createStep("/app"));
      const [oldestBackup, validBackup, corruptBackup] = [await backUp(), await backUp(), await backUp()];
      const snapshotDir = join(corruptBackup, "version-2");
      rmSync(join(snapshotDir, readdirSync(snapshotDir).toSorted()[0]));
      await backUp();
      expect(await prune(2)).to.deep.equal([oldestBackup]);
      expect(existsSync(validBackup)).to.equal(true);
    });

    if (sourceType === "dataDir")
      it("does not count a backup with a corrupt snapshot toward the retention limit", async () => {
        await applyWrites(createStep("/app"));
        const [oldestBackup, validBackup, corruptBackup] = [await backUp(), await backUp(), await backUp()];
        const bytes = readFileSync(findSnapshot(corruptBackup));
        bytes[bytes.length >> 1] ^= 1;
        writeFileSync(findSnapshot(corruptBackup), bytes);
        expect(await describeBackup((await readBackups())[0])).to.include("CORRUPT");
        expect(await listDeletableBackups()).to.deep.equal([corruptBackup, oldestBackup]);
        expect(await deleteBackup(backupsDir, validBackup).catch(String)).to.include("last valid backup");
        await backUp();
        expect(await prune(2)).to.deep.equal([oldestBackup]);
        await deleteBackup(backupsDir, corruptBackup);
        expect(existsSync(corruptBackup)).to.equal(false);
      });

    it("keeps the last nonempty backup after all persistent znodes are deleted", async () => {
      const zk = await connect(server?.connectString ?? "");
      try {
        await zk.create("/lock", "", { mode: "ephemeral" });
        await zk.create("/orders");
        const backupWithData = await backUp();
        await zk.delete("/orders");
        const emptyBackup = [await backUp(), await backUp()];
        expect(await prune(1)).to.deep.equal([emptyBackup[0]]);
        await zk.create("/new");
        await backUp();
        expect(await prune(1)).to.deep.equal([emptyBackup[1]]);
        expect(existsSync(backupWithData)).to.equal(true);
      } finally {
        await zk.close();
      }
    });

    it("prunes the backups of an idle server if digest.enabled=false", async () => {
      await replaceServer(undefined, { "digest.enabled": false });
      await applyWrites(createStep("/app"));
      const [firstBackup] = [await backUp(), await backUp()];
      expect(await prune(1)).to.deep.equal([firstBackup]);
    });

    it("detects a rollback even if the only lost write was a delete", async () => {
      const childCreateSteps = Array.from({ length: 150 }, (_, i) => createStep(`/app/${i}`));
      await applyWrites(createStep("/old"), createStep("/app"), (zk) =>
        Promise.all(childCreateSteps.map((step) => step(zk))),
      );
      const olderBackup = await backUp();
      await applyWrites(deleteStep("/old"));
      const abandonedBackup = await backUp();
      await replaceServer(olderBackup);
      const rolledBackBackup = await backUp();
      for (let session = 0; session < 3; session++) await applyWrites();
      await applyWrites(createStep("/new"));
      await expectHistories([await backUp(), rolledBackBackup], [abandonedBackup, olderBackup]);
    });

    if (sourceType === "dataDir")
      it("orders a backup by the timestamp in its name if its metadata file is empty", async () => {
        await applyWrites(createStep("/app"));
        const olderBackup = await backUp();
        await applyWrites(createStep("/new"));
        const newerBackup = await backUp();
        writeFileSync(getBackupRecordPath(newerBackup), "");
        expect(await listHistories()).to.deep.equal([[newerBackup, olderBackup]]);
      });

    if (sourceType === "dataDir")
      it("refuses to delete a history that was resumed by restoring one of its backups", async () => {
        await applyWrites(createStep("/orders"));
        const preLossBackup = await backUp();
        await replaceServer();
        await applyWrites(createStep("/app"));
        const interimBackup = await backUp();
        await replaceServer(preLossBackup);
        const currentBackup = await backUp();
        expect(await deleteHistory(backupsDir, preLossBackup).catch(String)).to.include(
          "same history as the newest",
        );
        await deleteHistory(backupsDir, interimBackup, true);
        expect(await listHistories()).to.deep.equal([[currentBackup, preLossBackup]]);
      });

    if (sourceType === "dataDir")
      it("refuses to delete a history if the newest backup is empty, corrupt or incomplete", async () => {
        await applyWrites(createStep("/orders"));
        const preLossBackup = await backUp();
        await replaceServer();
        await backUp();
        expect(await deleteHistory(backupsDir, preLossBackup).catch(String)).to.include("is empty");
        await applyWrites(createStep("/orders"));
        const snapshot = findSnapshot(await backUp());
        writeFileSync(snapshot, readFileSync(snapshot).fill(1));
        expect(await deleteHistory(backupsDir, preLossBackup).catch(String)).to.include("is unusable");
        rmSync(snapshot);
        expect(await deleteHistory(backupsDir, preLossBackup).catch(String)).to.include("is incomplete");
        expect(await describeBackup((await readBackups())[0])).to.include("INCOMPLETE");
        expect(existsSync(preLossBackup)).to.equal(true);
      });

    if (sourceType === "dataDir")
      it("refuses to delete an old history if its data may not have been restored", async () => {
        await applyWrites(createStep("/app"), updateStep("/app", 1));
        const preLossBackup = await backUp();
        await replaceServer();
        await applyWrites(
          createStep("/smoke"),
          updateStep("/smoke", 5),
          deleteStep("/smoke"),
          createStep("/app"),
        );
        await backUp();
        expect(await collectWarnings(backupsDir).catch(String)).to.include("2 ensemble histories");
        expect(await deleteHistory(backupsDir, preLossBackup).catch(String)).to.include(
          "may not have been restored",
        );
        await applyWrites(updateStep("/app", 1));
        await backUp();
        await deleteHistory(backupsDir, preLossBackup);
        expect(existsSync(preLossBackup)).to.equal(false);
      });

    if (sourceType === "dataDir")
      it("rejects a stale backup source that repeatedly lags behind the newest backup", async () => {
        await applyWrites(createStep("/app"));
        const [staleBackup] = await Promise.all([backUp(), backUp()]);
        expect(await listHistories()).to.have.length(1);
        await applyWrites(updateStep("/app", 1));
        await backUp();
        await backUp(staleBackup);
        await applyWrites(updateStep("/app", 1));
        await backUp();
        expect(await backUp(staleBackup).catch(String)).to.include("is stale");
      });

    if (sourceType === "dataDir")
      it("warns that an unreadable backup may belong to a different ensemble history", async () => {
        await applyWrites(createStep("/orders"));
        const preLossBackup = await backUp();
        downgradeMetadata(preLossBackup);
        writeFileSync(findSnapshot(preLossBackup), "truncated");
        await replaceServer();
        await applyWrites(createStep("/app"));
        await backUp();
        expect(await collectWarnings(backupsDir)).to.include("may belong to a different ensemble history");
        await deleteHistory(backupsDir, preLossBackup);
        expect(await collectWarnings(backupsDir)).to.equal("");
      });

    if (sourceType === "dataDir")
      it("warns that a backup is incomplete if its last transaction log is missing", async () => {
        await applyWrites(createStep("/first"));
        await replaceServer(await backUp());
        await applyWrites(createStep("/second"));
        const until = { timeMs: Date.now() };
        await waitFor("a later timestamp", () => Date.now() > until.timeMs, {
          timeoutMs: 1000,
          intervalMs: 0,
        });
        await applyWrites(createStep("/third"));
        const backup = await backUp();
        expect(await collectWarnings(backup, { until })).to.equal("");
        const snapshotDir = join(backup, "version-2");
        rmSync(
          join(
            snapshotDir,
            readdirSync(snapshotDir)
              .filter((name) => name.startsWith("log."))
              .toSorted()
              .at(-1) ?? "",
          ),
        );
        expect(await collectWarnings(backup, { until })).to.include("is incomplete");
        downgradeMetadata(backup);
        await backUp();
        for (const overrides of [{}, { until }])
          expect(await collectWarnings(backup, overrides)).to.include("is incomplete");
      });

    if (sourceType === "dataDir")
      it("warns if --time is later than the last transaction in the source", async () => {
        await applyWrites(createStep("/app"));
        const backup = await backUp();
        expect(await collectWarnings(backup)).to.equal("");
        const until = { timeMs: Date.parse("2200-01-01") };
        for (const sourcePath of [backup, dataDir])
          expect(await collectWarnings(sourcePath, { until })).to.include("is later than the data");
        rmSync(join(backup, "version-2", "log.1"));
        expect(await collectWarnings(backup)).to.include("is incomplete");
        expect(await collectWarnings(backup, { logs: backupsDir })).to.include("has no transaction logs");
      });
  });
