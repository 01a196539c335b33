import { execFile } from "node:child_process";
import { once } from "node:events";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { expect } from "chai";
import { redactSource } from "../../../src/cli/storedData/downloadSnapshot.ts";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { adler32 } from "../../../protocol/checksums.ts";
import { startServer, type StartedServer } from "../../../src/index.ts";
import { loadValidBackups } from "../../harness/backupFixtures.ts";
import { getGoldenDiskPath, withGoldenCopy } from "../../harness/goldenDisk.ts";
import { skipUnless } from "../../harness/platform.ts";
import { zabraArgs } from "../../harness/zabraCommand.ts";
import { runCli, startCli } from "../cliProcess.ts";
import { waitFor } from "../../harness/poll.ts";

/** The SHA-1 digest of super:secret, in zoo.cfg format. */
const superDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";
const authArgs = ["--auth", "digest:super:secret"];

/** Returns a snapshot with valid checksums whose digest does not match its tree. */
function createFuzzySnapshot(): Buffer {
  const bytes = Buffer.from(loadValidBackups().none);
  // The file ends with the digest, a seal, the last zxid and another seal. A seal is a checksum and "/".
  const sealLength = 13;
  const sealOffsets = [bytes.length - 2 * sealLength - 8, bytes.length - sealLength];
  bytes[sealOffsets[0] - 1] ^= 1;
  for (const offset of sealOffsets) bytes.writeUInt32BE(adler32(bytes, 0, offset), offset + 4);
  return bytes;
}

describe("the backup and restore tooling", function () {
  this.timeout(60_000);
  let tempDir = "";
  let backupsDir = "";
  let server: StartedServer;
  let zk: ZooKeeper;
  let adminUrl = "";

  beforeEach(async () => {
    tempDir = mkdtempSync(join(tmpdir(), "zabra-backup-"));
    backupsDir = join(tempDir, "backups");
    const config = {
      "admin.serverPort": 0,
      "DigestAuthenticationProvider.superDigest": superDigest,
      extendedTypesEnabled: true,
    };
    server = await startServer({ dataDir: join(tempDir, "data"), config });
    adminUrl = `http://127.0.0.1:${server.adminPort}`;
    zk = await connect(server.connectString);
  });

  afterEach(async () => {
    await zk.close();
    await server.stop();
    rmSync(tempDir, { recursive: true, force: true });
  });

  const readText = async (path: string): Promise<string> => Buffer.from((await zk.get(path)).data).toString();
  const restore = (...args: string[]) =>
    runCli("restore", backupsDir, "--server", server.connectString, ...args, ...authArgs);

  it("restores a subtree without disconnecting clients or reusing sequence numbers", async () => {
    await zk.create("/app", "before");
    await zk.create("/app/queue");
    for (let i = 0; i < 3; i++) await zk.create("/app/queue/job-", "", { mode: "persistent-sequential" });
    await zk.delete("/app/queue/job-0000000000");
    await zk.create("/other", "before");
    const backup = await runCli("backup", backupsDir, "--from", adminUrl, ...authArgs);
    expect(backup.code, backup.stderr).to.equal(0);
    expect(backup.stdout.trim()).to.equal(join(backupsDir, readdirSync(backupsDir)[0]));

    await zk.delete("/app/queue", { recursive: true });
    await zk.set("/app", "after");
    await zk.set("/other", "after");
    await zk.create("/app/new");
    await zk.create("/app/mine", "", { mode: "ephemeral" });
    const { id } = zk.session;
    const restoreResult = await restore("--path", "/app", "--yes");
    expect(restoreResult.code, restoreResult.stderr).to.equal(0);
    expect(restoreResult.stderr).to.include("creates 3 znodes: /app/queue, /app/queue/job-0000000001");
    expect(restoreResult.stderr).to.include("deletes 1 znode: /app/new");

    expect(zk.session).to.include({ id, state: "connected" });
    expect(await readText("/app")).to.equal("before");
    expect(await readText("/other")).to.equal("after");
    expect(await zk.children("/app")).to.deep.equal(["mine", "queue"]);
    expect(await zk.children("/app/queue")).to.deep.equal(["job-0000000001", "job-0000000002"]);
    const nextPath = await zk.create("/app/queue/job-", "", { mode: "persistent-sequential" });
    expect(nextPath).to.equal("/app/queue/job-0000000003");
  });

  it("accepts --auth ip: if the AdminServer authorizes local clients by IP address", async () => {
    const { code, stderr } = await runCli("backup", backupsDir, "--from", adminUrl, "--auth", "ip:");
    expect(code, stderr).to.equal(0);
    expect((await runCli("backup", backupsDir, "--from", adminUrl)).stderr).to.contain("--auth ip:");
  });

  it("refuses to restore without --yes if there is no terminal to prompt on", async () => {
    await zk.create("/app", "before");
    await runCli("backup", backupsDir, "--from", adminUrl, ...authArgs);
    await zk.set("/app", "after");
    const { code, stderr } = await restore();
    expect(code).to.equal(1);
    expect(stderr).to.include("changes the data of 1 znode: /app");
    expect(stderr).to.include(
      "cannot ask for confirmation without a terminal (use --yes to skip the prompt); no changes were made",
    );
    expect(await readText("/app")).to.equal("after");
  });

  it("restores to a given --zxid or --time from a backup of a live dataDir", async () => {
    await zk.create("/app", "one");
    const { mzxid } = await zk.set("/app", "two");
    const { mtime } = await zk.set("/app", "three");
    await new Promise<void>((resolve) => {
      // Ensure that the next transaction gets a later timestamp.
      const poll = (): void => void (BigInt(Date.now()) > mtime ? resolve() : setImmediate(poll));
      poll();
    });
    await zk.set("/app", "four");
    const backup = await runCli("backup", backupsDir, "--from", join(tempDir, "data"));
    expect(backup.code, backup.stderr).to.equal(0);
    const timestamp = new Date(Number(mtime)).toISOString();
    expect((await restore("--time", timestamp, "--yes")).code).to.equal(0);
    expect(await readText("/app")).to.equal("three");
    expect((await restore("--zxid", `0x${mzxid.toString(16)}`, "--yes")).code).to.equal(0);
    expect(await readText("/app")).to.equal("two");
    const tooLateResult = await restore("--zxid", "0x100000000", "--yes");
    expect(tooLateResult.code).to.equal(1);
    expect(tooLateResult.stderr).to.match(/end at 0x\w+, so the state at 0x100000000 is not available/);
    const tooEarlyResult = await restore("--time", "2001-01-01", "--yes");
    expect(tooEarlyResult.code).to.equal(1);
    expect(tooEarlyResult.stderr).to.match(/has no data before \d{4}-/);
  });

  it("compresses the snapshot when backing up a data directory with --gzip", async () => {
    await zk.create("/app", "one");
    const backup = await runCli("backup", backupsDir, "--from", join(tempDir, "data"), "--gzip");
    expect(backup.code, backup.stderr).to.equal(0);
    const fileNames = readdirSync(join(backup.stdout.trim(), "version-2"));
    expect(fileNames.filter((name) => name.startsWith("snapshot."))).to.deep.equal(["snapshot.0.gz"]);
    expect((await runCli("export", backupsDir)).stdout).to.include('{"path":"/app","data":"one"}');
    const rejectedBackup = await runCli(
      "backup",
      backupsDir,
      "--from",
      adminUrl,
      "--logs",
      tempDir,
      ...authArgs,
    );
    expect(rejectedBackup.stderr).to.include(`so --logs ${tempDir} has no effect; omit --logs`);
  });

  it("requires --logs to back up a data directory that has a separate dataLogDir", async () => {
    const [dataDir, logDir] = ["apart", "logs"].map((name) => join(tempDir, name));
    const config = { "admin.enableServer": false, dataLogDir: logDir };
    const splitDirServer = await startServer({ dataDir, config });
    const client = await connect(splitDirServer.connectString);
    await client.create("/app");
    await client.close();
    const backupWithoutLogs = await runCli("backup", backupsDir, "--from", dataDir);
    expect(backupWithoutLogs.code).to.equal(2);
    expect(backupWithoutLogs.stderr).to.include("use --logs to specify the dataLogDir from zoo.cfg");
    expect(readdirSync(backupsDir)).to.deep.equal([]);
    const mountPoint = join(tempDir, "unmounted");
    mkdirSync(join(mountPoint, "version-2"), { recursive: true });
    const backupOfEmptyLogs = await runCli("backup", backupsDir, "--from", dataDir, "--logs", mountPoint);
    expect([backupOfEmptyLogs.code, readdirSync(backupsDir)]).to.deep.equal([2, []]);
    expect(backupOfEmptyLogs.stderr).to.include("mount the log volume");
    const staleExport = await runCli("export", dataDir);
    expect(staleExport.stderr).to.include("pass it with --logs");
    const backup = await runCli("backup", backupsDir, "--from", dataDir, "--logs", logDir);
    expect(backup.code, backup.stderr).to.equal(0);
    expect((await runCli("export", backupsDir)).stdout).to.include('"/app"');
    await splitDirServer.stop();
  });

  /** The server writes this record in the background. */
  const waitForLogRecord = (): Promise<unknown> =>
    waitFor(
      "the record of the log",
      () => readFileSync(join(tempDir, "data/version-2/newestLog"), "utf8") === "log.1",
      { timeoutMs: 10_000, intervalMs: 10 },
    );

  it("refuses to back up a member whose newest log is missing", async () => {
    await zk.create("/app");
    await waitForLogRecord();
    const dataDir = join(tempDir, "data");
    writeFileSync(join(dataDir, "version-2", "newestLog"), "log.100000007");
    const { code, stderr } = await runCli("backup", backupsDir, "--from", dataDir);
    expect([code, readdirSync(backupsDir)]).to.deep.equal([1, []]);
    expect(stderr).to.include("newest log, log.100000007, is not in");
    writeFileSync(join(dataDir, "version-2", "newestLog"), "log.2");
    expect((await runCli("backup", backupsDir, "--from", dataDir)).code).to.equal(1);
    writeFileSync(join(dataDir, "version-2", "newestLog"), "log.1");
    expect((await runCli("backup", backupsDir, "--from", dataDir)).code).to.equal(0);
  });

  it("refuses to back up a server whose log directory has been replaced", async () => {
    const dataDir = join(tempDir, "data");
    await waitForLogRecord();
    writeFileSync(join(dataDir, "version-2", "expectedDirectoryId"), "1");
    writeFileSync(join(dataDir, "version-2", "newestLog"), "log.5");
    const { code, stderr } = await runCli("backup", backupsDir, "--from", dataDir);
    expect(code).to.equal(1);
    expect(stderr).to.include("does not match the snapshots in");
  });

  it("refuses to back up a stale copy of a member's logs that ends before its shutdown", async () => {
    await zk.create("/app");
    const dataDir = join(tempDir, "data");
    const write = (name: string, text: string) => writeFileSync(join(dataDir, "version-2", name), text);
    write("expectedDirectoryId", "1");
    write("newestLog", "log.1");
    write("currentEpoch", "0");
    write("currentEpoch.tmp", "0\nffff\n");
    const { code, stderr } = await runCli("backup", backupsDir, "--from", dataDir);
    expect([code, readdirSync(backupsDir)]).to.deep.equal([1, []]);
    expect(stderr).to.include("end before the member's shutdown at 0xffff");
    write("directoryId", "1");
    const backupWithId = await runCli("backup", backupsDir, "--from", dataDir);
    expect(backupWithId.code).to.equal(0);
    expect(backupWithId.stderr).to.include("at 0xffff, so the backup may be missing writes");
    write("currentEpoch.tmp", "0\n1\n");
    const completeBackup = await runCli("backup", backupsDir, "--from", dataDir);
    expect(completeBackup.code).to.equal(0);
    expect(completeBackup.stderr).to.not.include("missing writes");
  });

  it("refuses to back up a transaction log whose last record has a corrupt length", async () => {
    const dataDir = getGoldenDiskPath("damaged_len_beyond/data");
    const { code, stderr } = await runCli("backup", backupsDir, "--from", dataDir);
    expect(code).to.equal(1);
    expect(stderr).to.include("is corrupt at offset");
  });

  it("backs up a corrupt older log only if a snapshot supersedes it", () =>
    withGoldenCopy("damaged_no_padding/data", async (dataDir) => {
      const versionDir = join(dataDir, "version-2");
      const restartedServer = await startServer({ port: 0, dataDir, config: { snapCount: 2 } });
      for (let i = 0; i < 5; i++) await (await connect(restartedServer.connectString)).close();
      await restartedServer.stop();
      const log = readFileSync(join(versionDir, "log.1"));
      writeFileSync(join(versionDir, "log.1"), Buffer.concat([log.subarray(0, 50), log.subarray(16)]));
      const backup = await runCli("backup", backupsDir, "--from", dataDir);
      expect(backup.code, backup.stderr).to.equal(0);
      expect(backup.stderr).to.include("log.1 is corrupt at offset 16");
      expect((await runCli("export", backupsDir)).stdout).to.equal((await runCli("export", dataDir)).stdout);
      expect((await runCli("doctor", dataDir)).code).to.equal(0);

      for (const name of readdirSync(versionDir))
        if (/^snapshot\.(?!0$)/.test(name)) rmSync(join(versionDir, name));
      const failedBackup = await runCli("backup", backupsDir, "--from", dataDir);
      expect(failedBackup.code).to.equal(1);
      expect(failedBackup.stderr).to.include("log.1 at offset 16");
    }));

  it("ignores stale records after the padding of an older log, as recovery does", () =>
    withGoldenCopy("damaged_no_padding/data", async (dataDir) => {
      const logPath = join(dataDir, "version-2", "log.1");
      const log = readFileSync(logPath);
      const restartedServer = await startServer({ port: 0, dataDir });
      await (await connect(restartedServer.connectString)).close();
      await restartedServer.stop();
      writeFileSync(logPath, Buffer.concat([log, Buffer.alloc(16 * 1024), ...Array(200).fill(log)]));
      const { code, stderr } = await runCli("backup", backupsDir, "--from", dataDir);
      expect(code, stderr).to.equal(0);
    }));

  it("warns if the server's newest snapshot is corrupt, and still backs up all writes", async () => {
    await zk.create("/app", "value");
    const snapshotDir = join(tempDir, "data", "version-2");
    const snapshot = readFileSync(join(snapshotDir, "snapshot.0"));
    snapshot[snapshot.length >> 1] ^= 0xff;
    writeFileSync(join(snapshotDir, "snapshot.1"), snapshot);
    const { code, stderr } = await runCli("backup", backupsDir, "--from", join(tempDir, "data"));
    expect(code, stderr).to.equal(0);
    expect(stderr).to.include(`snapshot.1 in ${snapshotDir} is corrupt`);
    expect((await runCli("export", backupsDir)).stdout).to.include('"/app"');
  });

  it("names the server's directory if no snapshot is usable", async () => {
    const snapshotDir = join(tempDir, "data", "version-2");
    writeFileSync(join(snapshotDir, "snapshot.0"), "not a snapshot");
    const { code, stderr } = await runCli("backup", backupsDir, "--from", join(tempDir, "data"));
    expect(code).to.equal(1);
    expect(stderr).to.include(`cannot load the temporary copy of ${snapshotDir}`);
  });

  it("prunes a future-dated backup before backups that were taken after it", async () => {
    await zk.create("/app", "old");
    const backUp = (...args: string[]) =>
      runCli("backup", backupsDir, "--from", join(tempDir, "data"), ...args);
    const futureBackupDir = join(backupsDir, "2136-01-01T00-00-00Z");
    renameSync((await backUp()).stdout.trim(), futureBackupDir);
    await zk.set("/app", "new");
    const { stdout: backup, stderr } = await backUp("--keep", "2");
    expect(stderr).to.include(`${futureBackupDir} has a timestamp in the future, which indicates clock skew`);
    expect((await runCli("export", backupsDir, "--path", "/app")).stdout).to.include('"new"');
    const lastResult = (await backUp("--keep", "2")).stdout;
    expect(readdirSync(backupsDir).map((name) => join(backupsDir, name))).to.deep.equal([
      backup.trim(),
      lastResult.trim(),
    ]);
  });

  it("retains backups from before a data loss until --delete-history is used", async () => {
    await zk.create("/app", "before");
    const originalBackupDir = (
      await runCli("backup", backupsDir, "--from", join(tempDir, "data"))
    ).stdout.trim();
    const freshServer = await startServer({
      dataDir: join(tempDir, "anew"),
      config: { "admin.enableServer": false },
    });
    try {
      const client = await connect(freshServer.connectString);
      await client.create("/other");
      await client.close();
      const args = ["--from", join(tempDir, "anew"), "--keep", "1", "--quiet"];
      expect((await runCli("backup", backupsDir, ...args)).stderr)
        .to.include(`kept ${originalBackupDir} from a different history`)
        .and.include("To restore or delete that history")
        .and.not.include("--delete-history");
      expect(await runCli("backup", backupsDir, ...args)).to.deep.equal({ code: 0, stdout: "", stderr: "" });
    } finally {
      await freshServer.stop();
    }
    expect(readdirSync(backupsDir)).to.have.length(2);
    const { code, stderr } = await restore("--yes");
    expect(code).to.equal(1);
    expect(stderr).to.include("contains backups from 2 ensemble histories");
    expect(stderr).to.match(
      new RegExp(`${basename(originalBackupDir)}'?  taken \\S+Z, zxid 0x2, \\d znodes\n`),
    );
    const deleteResult = await runCli(
      "backup",
      backupsDir,
      "--delete-history",
      originalBackupDir,
      "--force",
      "--list",
    );
    expect(deleteResult.stdout, deleteResult.stderr)
      .to.include("History 1 of 1")
      .and.not.include(originalBackupDir);
    const lastResult = await runCli("backup", backupsDir, "--delete-history", readdirSync(backupsDir)[0]);
    expect([lastResult.code, readdirSync(backupsDir).length]).to.deep.equal([1, 1]);
  });

  it("suggests the command in ZABRA_DELETE_BACKUP_COMMAND for backups that --keep cannot prune", async () => {
    const args = [...zabraArgs, "backup", backupsDir, "--from", join(tempDir, "data"), "--keep", "1", "-q"];
    const env = { ZABRA_DELETE_BACKUP_COMMAND: "delete-job {}" };
    mkdirSync(join(backupsDir, "2020-01-01T00-00-00Z"), { recursive: true });
    let stderr = "";
    for (const path of ["/one", "/two", "/three"]) {
      await zk.create(path);
      ({ stderr } = await promisify(execFile)(process.execPath, args, { env }));
      await zk.delete(path);
    }
    expect(stderr).to.match(/^kept .* histories retained: 1\nkept .* unreadable.* run: delete-job .*Z'?\n$/);
  });

  it("refuses to restore an empty backup without --force", async () => {
    await runCli("backup", backupsDir, "--from", adminUrl, ...authArgs);
    await zk.create("/app", "precious");
    const { code, stderr } = await restore("--yes");
    expect([code, await readText("/app")]).to.deep.equal([1, "precious"]);
    expect(stderr).to.include("is empty").and.include("--force");
    const importResult = await runCli("import", "-", "--yes", "--server", server.connectString);
    expect([importResult.code, importResult.stderr.includes("standard input is empty")]).to.deep.equal([
      1,
      true,
    ]);
    expect((await restore("--yes", "--force")).code).to.equal(0);
    expect(await zk.exists("/app")).to.equal(null);
  });

  it("refuses to restore to a --time after the newest backup, even with --yes", async () => {
    await zk.create("/app", "before");
    await zk.create("/lock", "", { mode: "ephemeral" });
    await runCli("backup", backupsDir, "--from", adminUrl, ...authArgs);
    await zk.set("/app", "after");
    const tooLateResult = await restore("--yes", "--time", "2200-01-01");
    expect([tooLateResult.code, await readText("/app")]).to.deep.equal([1, "after"]);
    expect(tooLateResult.stderr).to.include("is later than the newest backup");
    expect((await restore("--yes", "--path", "/lock")).stderr).to.include("has no persistent znode /lock");
  });

  it("makes a backup group-readable only if its parent directory is group-readable", async function () {
    skipUnless(this, "fileModes");
    const getBackupModes = async (parentDir: string): Promise<string[]> => {
      const { stdout } = await runCli("backup", parentDir, "--from", join(tempDir, "data"));
      const backupDir = stdout.trim();
      const paths = [
        parentDir,
        backupDir,
        join(backupDir, "version-2"),
        join(backupDir, "version-2", "snapshot.0"),
      ];
      return paths.map((path) => (statSync(path).mode & 0o777).toString(8));
    };
    expect(await getBackupModes(backupsDir)).to.deep.equal(["700", "700", "700", "600"]);
    const sharedDir = join(tempDir, "shared");
    mkdirSync(sharedDir);
    chmodSync(sharedDir, 0o750);
    expect(await getBackupModes(sharedDir)).to.deep.equal(["750", "750", "750", "640"]);
  });

  it("does not prune older backups if the new backup has a digest mismatch", async () => {
    await zk.create("/app", "right");
    const dataDir = join(tempDir, "data");
    const backUp = () => runCli("backup", backupsDir, "--from", dataDir, "--keep", "1");
    expect((await backUp()).stderr).not.to.include("digest");
    const logFile = join(dataDir, "version-2", "log.1");
    const bytes = readFileSync(logFile);
    // A record consists of an 8-byte checksum, a 4-byte body length, the body and an end marker.
    let recordOffset = 16;
    const getBodyEnd = (): number => recordOffset + 12 + bytes.readUInt32BE(recordOffset + 8);
    while (!bytes.subarray(recordOffset, getBodyEnd()).includes("right")) recordOffset = getBodyEnd() + 1;
    bytes.write("wrong", bytes.indexOf("right"));
    let [adlerLow, adlerHigh] = [1, 0];
    for (const byte of bytes.subarray(recordOffset + 12, getBodyEnd())) {
      adlerLow = (adlerLow + byte) % 65521;
      adlerHigh = (adlerHigh + adlerLow) % 65521;
    }
    bytes.writeUInt32BE(adlerHigh * 65536 + adlerLow, recordOffset + 4);
    writeFileSync(logFile, bytes);
    const { code, stderr } = await backUp();
    expect(code, stderr).to.equal(0);
    expect(stderr)
      .to.include("digest mismatch: the backup could not be verified")
      .and.include("JVM charsets");
    expect(readdirSync(backupsDir)).to.have.length(2);
  });

  describe("with a misbehaving AdminServer", () => {
    let mockAdminServer: Server;
    let respond: (send: (chunk?: Buffer) => void, disconnect: () => void) => void;

    let remainingRejections = 0;
    /** Handlers for the next requests, in order. Later requests are handled by `respond`. */
    let nextHandlers: ((response: ServerResponse) => void)[] = [];

    /** What ZooKeeper sends if another snapshot with the same zxid overwrites the file that it is sending. */
    const sendOverwritten = {
      "a truncated snapshot": (response: ServerResponse) => {
        const { none } = loadValidBackups();
        response.writeHead(200, { last_zxid: "0x59", snapshot_size: none.length });
        response.end(none.subarray(0, none.length / 2));
      },
      "an empty snapshot": (response: ServerResponse) =>
        void response.writeHead(200, { last_zxid: "0x59", snapshot_size: 1000 }).end(),
      "status 500 for an empty snapshot": (response: ServerResponse) =>
        void response.writeHead(500, { last_zxid: "0x59", snapshot_size: 0 }).end('{"error":null}'),
    };

    const sendValid: typeof respond = (send) => {
      send(loadValidBackups().none);
      send();
    };

    beforeEach(async () => {
      nextHandlers = [];
      mockAdminServer = createServer((_request, response) => {
        const handler = nextHandlers.shift();
        if (handler !== undefined) return handler(response);
        if (remainingRejections-- > 0) return void response.writeHead(429).end("{}");
        const { length } = loadValidBackups().none;
        response.writeHead(200, { last_zxid: "0x59", "content-length": length });
        respond(
          (chunk) => void (chunk === undefined ? response.end() : response.write(chunk)),
          () => response.destroy(),
        );
      });
      mockAdminServer.listen(0, "127.0.0.1");
      await once(mockAdminServer, "listening");
      adminUrl = `http://127.0.0.1:${(mockAdminServer.address() as AddressInfo).port}`;
    });

    afterEach(() => {
      mockAdminServer.closeAllConnections();
      mockAdminServer.close();
    });

    it("retries when the server rate-limits snapshot requests", async () => {
      respond = sendValid;
      remainingRejections = 3;
      const { code, stderr } = await runCli("backup", backupsDir, "--from", adminUrl);
      expect(code, stderr).to.equal(0);
      remainingRejections = 4;
      expect((await runCli("backup", backupsDir, "--from", adminUrl)).stderr).to.include(
        "status 429 (4 attempts); check that no other backup",
      );
    });

    for (const [description, handler] of Object.entries(sendOverwritten))
      it(`requests another snapshot after ${description}`, async () => {
        respond = sendValid;
        nextHandlers = [handler];
        const backup = await runCli("backup", backupsDir, "--from", adminUrl, "--gzip");
        expect(backup.code, backup.stderr).to.equal(0);
        nextHandlers = [handler];
        const exported = await runCli("export", adminUrl);
        expect(exported.code, exported.stderr).to.equal(0);
        expect(exported.stdout).to.equal((await runCli("export", backupsDir)).stdout);
      });

    it("does not retry after any other server error", async () => {
      respond = sendValid;
      nextHandlers = [(response) => void response.writeHead(500).end('{"error":null}')];
      const { code, stderr } = await runCli("backup", backupsDir, "--from", adminUrl);
      expect(code).to.equal(1);
      expect(stderr).to.include("status 500");
    });

    it("tries the next server if a server provides no valid snapshot", async () => {
      const sources = `${adminUrl},http://127.0.0.1:${server.adminPort}`;
      const responders: (typeof respond)[] = [
        (send) => {
          send(Buffer.alloc(loadValidBackups().none.length));
          send();
        },
        (send, disconnect) => {
          send(loadValidBackups().none.subarray(0, 100));
          setImmediate(disconnect);
        },
      ];
      await zk.create("/from-second-server");
      for (respond of responders) {
        const { code, stdout, stderr } = await runCli("export", sources, ...authArgs);
        expect(code, stderr).to.equal(0);
        expect(stdout).to.include("/from-second-server");
        expect(stderr)
          .to.include(adminUrl)
          .and.include(`; downloaded from http://127.0.0.1:${server.adminPort} instead`);
      }
    });

    it("warns once about a server that is unavailable, without its password", async () => {
      nextHandlers = [(response) => void response.writeHead(503).end()];
      const withPassword = (password: string): string =>
        adminUrl.replace("http://", `HTTP://bob:${password}@`);
      const workingUrl = `http://127.0.0.1:${server.adminPort}`;
      const sources = [withPassword("se,cret"), workingUrl].join(",");
      const { code, stderr } = await runCli("backup", backupsDir, "--from", sources, "--quiet", ...authArgs);
      expect(code, stderr).to.equal(0);
      expect(stderr.trim().split("\n")).to.deep.equal([
        `${adminUrl.replace("http", "HTTP")} rejected the request with status 503; downloaded from ${workingUrl} instead`,
      ]);
    });

    it("does not print the password of a malformed URL in a warning", async () => {
      respond = sendValid;
      const otherEntries = [
        `bob:secret@127.0.0.1,${adminUrl}`,
        `http://bob:secret/a,b@127.0.0.1,${adminUrl}`,
        `http://bob:secret:127.0.0.1:1,${adminUrl}`,
        adminUrl.replace("http://", "http:/bob:secret@"),
      ];
      for (const entries of otherEntries) {
        nextHandlers = [(response) => void response.writeHead(503).end()];
        const { code, stderr } = await runCli(
          "backup",
          backupsDir,
          "--quiet",
          "--from",
          `${adminUrl},${entries}`,
        );
        expect(code, stderr).to.equal(0);
        expect(stderr).to.include("the list has a malformed URL").and.not.include("secret");
      }
    });

    it("uses the first server although a later entry has a password but no scheme", async () => {
      respond = sendValid;
      const { code, stderr } = await runCli(
        "backup",
        backupsDir,
        "--from",
        `${adminUrl},bob:secret@127.0.0.1:1`,
      );
      expect(code, stderr).to.equal(0);
    });

    it("tries a failed server last when it repeats a fuzzy download", async () => {
      const requestedUrls: (string | undefined)[] = [];
      mockAdminServer.on("request", ({ url }) => requestedUrls.push(url?.split("/")[1]));
      respond = sendValid;
      nextHandlers = [
        (response) => void response.writeHead(503).end(),
        (response) => void response.writeHead(200, { last_zxid: "0x59" }).end(createFuzzySnapshot()),
        (response) => void response.writeHead(503).end(),
      ];
      const { code, stderr } = await runCli("backup", backupsDir, "--from", `${adminUrl}/a,${adminUrl}/b`);
      expect(code, stderr).to.equal(0);
      expect(requestedUrls).to.deep.equal(["a", "b", "b", "a"]);
    });

    it("does not wait for the body of a rate-limit response", async () => {
      respond = sendValid;
      nextHandlers = [(response) => response.writeHead(429).flushHeaders()];
      const { code, stderr } = await runCli("backup", backupsDir, "--from", adminUrl);
      expect(code, stderr).to.equal(0);
    });

    it("tries the next server if the body of an error response stalls", async () => {
      respond = sendValid;
      nextHandlers = [200, 503].map((status) => (response) => void response.writeHead(status).write("{"));
      const sources = `${adminUrl}/a,${adminUrl}/b,${adminUrl}/c`;
      const { code, stderr } = await runCli("backup", backupsDir, "--from", sources);
      expect(code, stderr).to.equal(0);
      expect(stderr)
        .to.include("/a did not return a snapshot, and its response stalled")
        .and.include("/b rejected the request with status 503");
    });

    it("reports an incomplete download if the server then stops", async () => {
      nextHandlers = [
        (response) => {
          sendOverwritten["a truncated snapshot"](response);
          mockAdminServer.close();
        },
      ];
      const { code, stderr } = await runCli("backup", backupsDir, "--from", adminUrl);
      expect(code).to.equal(1);
      expect(stderr).to.match(/sent only \d+ of the snapshot's \d+ bytes; on a later attempt, \S+ refused/);
    });

    it("reports the error that ZooKeeper returns with status 200", async () => {
      const error = "This ZooKeeper instance is not currently serving requests";
      nextHandlers = [(response) => void response.end(JSON.stringify({ command: "snapshot", error }))];
      const { code, stderr } = await runCli("backup", backupsDir, "--from", adminUrl);
      expect(code).to.equal(1);
      expect(stderr).to.include(`did not return a snapshot: ${error}\n`);
    });

    it("leaves no partial backup if the connection drops", async () => {
      const { none: uncompressedSnapshot } = loadValidBackups();
      respond = (send, disconnect) => {
        send(uncompressedSnapshot.subarray(0, uncompressedSnapshot.length / 2));
        setImmediate(disconnect);
      };
      const { code, stderr } = await runCli("backup", backupsDir, "--from", adminUrl);
      expect(code).to.equal(1);
      expect(stderr).to.match(/connection lost during the snapshot transfer/);
      expect(readdirSync(backupsDir)).to.deep.equal([]);
    });

    it("leaves no partial backup if the data is corrupted in transit", async () => {
      const corruptSnapshot = Buffer.from(loadValidBackups().none);
      corruptSnapshot[Math.floor(corruptSnapshot.length / 2)] ^= 1;
      respond = (send) => {
        send(corruptSnapshot);
        send();
      };
      const { code, stderr } = await runCli("backup", backupsDir, "--from", adminUrl);
      expect(code).to.equal(1);
      expect(stderr).to.match(/is not a valid snapshot/);
      expect(readdirSync(backupsDir)).to.deep.equal([]);
    });

    it("cleans up the partial files of a backup interrupted by SIGINT or SIGKILL", async function () {
      skipUnless(this, "signals");
      const firstRequestReceived = new Promise<void>((resolve) => {
        respond = (send) => {
          send(loadValidBackups().none.subarray(0, 100));
          resolve();
        };
      });
      const interruptedRun = startCli("backup", backupsDir, "--from", adminUrl);
      await firstRequestReceived;
      interruptedRun.child.kill("SIGINT");
      const { code, stderr } = await interruptedRun.result;
      expect({ code, stderr }).to.deep.equal({
        code: 1,
        stderr: "zabra backup: backup interrupted; its partial files were removed\n",
      });
      expect(readdirSync(backupsDir)).to.deep.equal([]);

      const secondRequestReceived = new Promise<void>((resolve) => {
        respond = () => resolve();
      });
      const killedRun = startCli("backup", backupsDir, "--from", adminUrl);
      await secondRequestReceived;
      killedRun.child.kill("SIGKILL");
      await killedRun.result;
      expect(readdirSync(backupsDir).filter((name) => !name.startsWith(".unfinished"))).to.deep.equal([]);
      respond = sendValid;
      const { stdout } = await runCli("backup", backupsDir, "--from", adminUrl);
      expect(readdirSync(backupsDir).map((name) => join(backupsDir, name))).to.deep.equal([stdout.trim()]);
    });
  });

  it("removes only the credentials from URLs in messages", () => {
    const expectedBySource = {
      "http://bob:p@ss@zk1:8080": "http://zk1:8080",
      "http://bob:pass,x@zk1:8080": "http://zk1:8080",
      "http://bob:p@ss,x@zk1:8080": "(malformed URL, not shown)",
      "http://zk1:8080,HTTP://bob:se%2Fcret@zk2:8080": "http://zk1:8080,HTTP://zk2:8080",
      "http://bob:2024,secret@zk1:8080": "(malformed URL, not shown)",
      "http://zk1:8080,HTTP://bob:se/cret@zk2:8080": "(malformed URL, not shown)",
      "http://zk1:8080/zk%40prod/commands": "http://zk1:8080/zk%40prod/commands",
      "./backups/12:00@zk1": "./backups/12:00@zk1",
    };
    for (const [source, expected] of Object.entries(expectedBySource))
      expect(redactSource(source)).to.equal(expected);
  });

  for (const url of [
    "http://localhost:/secret@127.0.0.1:1",
    "http://localhost:1/secret@127.0.0.1:1",
    "http://localhost:1?secret@127.0.0.1:1",
    "http://localhost:1,secret@127.0.0.1:1",
    "bob:secret@127.0.0.1:1",
    "htp://bob:secret@127.0.0.1:1",
  ])
    it(`does not print the password of ${url} in an error`, async () => {
      for (const args of [
        ["backup", backupsDir, "--from", url],
        ["backup", backupsDir, url],
        ["restore", url],
      ]) {
        const { code, stderr } = await runCli(...args);
        expect(code).not.to.equal(0);
        expect(stderr)
          .to.match(/URL|unexpected argument/)
          .and.not.match(/secret|localhost:1/);
      }
    });

  it("does not print a znode's data if the length of its path is corrupt", async () => {
    await zk.create("/app", "secret/value");
    const backupDir = (await runCli("backup", backupsDir, "--from", adminUrl, ...authArgs)).stdout.trim();
    const [name] = readdirSync(join(backupDir, "version-2"));
    const bytes = readFileSync(join(backupDir, "version-2", name));
    // Extend the path over the data, up to four zero bytes that are then read as the data's length.
    bytes.writeInt32BE("/app".length + 4 + "secret/value".length + 8, bytes.indexOf("/app") - 4);
    writeFileSync(join(tempDir, name), bytes);
    const { stderr } = await runCli("export", join(tempDir, name));
    expect(stderr).to.include("node /app… appears before its parent").and.not.include("secret");
  });

  it("exports a snapshot file in every supported compression format", async () => {
    for (const [compression, bytes] of Object.entries(loadValidBackups())) {
      const file = join(tempDir, `backup-${compression}`);
      writeFileSync(file, bytes);
      const { code, stdout, stderr } = await runCli("export", file, "--path", "/");
      expect(code, stderr).to.equal(0);
      expect(stdout.split("\n")[0]).to.match(/^\{"path":"\/"/);
    }
    const logFile = join(tempDir, "log.1");
    writeFileSync(logFile, "ZKLG");
    expect((await runCli("export", logFile)).stderr).to.include(
      "is a transaction log; specify the directory",
    );
  });
});
