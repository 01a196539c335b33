import {
  cpSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { expect } from "chai";
import { OpCode } from "../../../protocol/opcodes.ts";
import { encodeTxn } from "../../../protocol/records/txnCodec.ts";
import { makeZxid } from "../../../protocol/zxidAndHex.ts";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { LogWriter } from "../../../src/core/storage/logWriter.ts";
import { startServer } from "../../../src/index.ts";
import { nodeFileSystem } from "../../../src/server/disk/nodeFileSystem.ts";
import { appendTxn } from "../../harness/appendTxn.ts";
import {
  findVersion2Dirs,
  getGoldenDiskPath,
  listGoldenDiskSets,
  withGoldenCopy,
} from "../../harness/goldenDisk.ts";
import { skipUnless } from "../../harness/platform.ts";
import { runCli } from "../cliProcess.ts";
import { diagnoseDataDir, getSingleFinding, captureDirectoryState } from "./testHelpers.ts";

const config = { "admin.enableServer": false };

/** Returns whether a server can start with this data directory. The server may modify the directory. */
async function canStart(dataDir: string): Promise<boolean> {
  const server = await startServer({ dataDir, config }).catch(() => null);
  await server?.stop();
  return server !== null;
}

describe("zabra doctor with a data directory", function () {
  this.timeout(60_000);

  it("correctly predicts whether the server starts from each ZooKeeper data directory fixture", async () => {
    let fatalCount = 0;
    for (const path of listGoldenDiskSets().flatMap(findVersion2Dirs).map(dirname))
      await withGoldenCopy(path, async (dir) => {
        const contentsBefore = captureDirectoryState(dir);
        const { findings } = await diagnoseDataDir(dir);
        expect(captureDirectoryState(dir), path).to.deep.equal(contentsBefore);
        const isFatal = findings.some(({ weight: severity }) => severity === "refused");
        if (isFatal) fatalCount++;
        expect(await canStart(dir), path).to.equal(!isFatal);
      });
    expect(fatalCount).to.be.greaterThan(5);
  });

  it("accepts a dangling symlink to an obsolete log, which a backup rejects", async function () {
    skipUnless(this, "symlinks");
    await withGoldenCopy("split_dirs", async (dir) => {
      const [dataDir, logDir] = [join(dir, "data"), join(dir, "log", "version-2")];
      rmSync(join(logDir, "log.1"));
      symlinkSync(join(dir, "gone"), join(logDir, "log.1"));
      for (const name of readdirSync(logDir))
        renameSync(join(logDir, name), join(dataDir, "version-2", name));
      const { findings } = await diagnoseDataDir(dataDir);
      expect(findings.filter(({ weight }) => weight !== "note")).to.deep.equal([]);
      const { code, stderr } = await runCli("backup", join(dir, "backups"), "--from", dataDir);
      expect(code).not.to.equal(0);
      expect(stderr)
        .to.match(/zabra.*log\.1 is listed in its directory/)
        .and.not.include("    at ");
    });
  });

  it("reports which transactions are lost because of a corrupt log", async () => {
    const { findings, repair } = await diagnoseDataDir(getGoldenDiskPath("damaged_bad_crc_mid/data"));
    const finding = getSingleFinding(findings, "damaged-log");
    expect(finding.weight).to.equal("refused");
    expect(finding.cause).to.match(/log\.1 at offset 497 has a checksum mismatch in a record of 127 bytes$/);
    expect(finding.loss).to.contain("at least transactions 0x5 to 0x9; 4 readable, affecting /n4, /n5");
    expect(finding.loss).to.contain("8 znodes up to 0x4");
    expect(finding.next).to.contain("--repair");
    expect(repair?.steps).to.have.length(1);
  });

  it("reports a missing log directory as fatal if ZABRA_MEMBER_ADDRESS is set", async () => {
    await withGoldenCopy("damaged_torn_cut/data", async (dir) => {
      const logs = join(dir, "logs");
      mkdirSync(logs);
      for (const name of readdirSync(join(dir, "version-2")))
        if (name.startsWith("log.")) rmSync(join(dir, "version-2", name));
      writeFileSync(join(dir, "version-2", "currentEpoch"), "0");
      expect(JSON.stringify((await diagnoseDataDir(dir, logs)).findings)).to.not.include("has been created");
      process.env["ZABRA_MEMBER_ADDRESS"] = "zk-{id}:2888:3888";
      try {
        expect(getSingleFinding((await diagnoseDataDir(dir, logs)).findings, "missing-log").weight).to.equal(
          "refused",
        );
      } finally {
        delete process.env["ZABRA_MEMBER_ADDRESS"];
      }
      expect(readdirSync(logs)).to.deep.equal([]);
    });
  });

  it("reports a torn final write as harmless", async () => {
    const { findings, state } = await diagnoseDataDir(getGoldenDiskPath("damaged_torn_cut/data"));
    expect(getSingleFinding(findings, "torn-log")).to.include({
      weight: "note",
      loss: "no acknowledged writes are lost",
    });
    expect(state).to.equal("10 znodes up to 0x6");
  });

  it("reports possible data loss if the name of a log without transactions implies a gap", async () => {
    await withGoldenCopy("damaged_no_padding/data", async (dir) => {
      const header = readFileSync(join(dir, "version-2", "log.1")).subarray(0, 16);
      writeFileSync(join(dir, "version-2", "log.20"), header);
      expect(getSingleFinding((await diagnoseDataDir(dir)).findings, "torn-log").loss).to.match(/are lost$/);
    });
  });

  it("reports data loss as unknown if a torn write precedes an epoch without digests", async () => {
    await withGoldenCopy("damaged_torn_cut/data", async (dir) => {
      const header = { clientId: 1n, cxid: 1, zxid: makeZxid(1, 1), time: 1n, type: OpCode.error };
      const body = encodeTxn({ header, op: { type: OpCode.error, record: { err: -101 } }, digest: null });
      const logWriter = new LogWriter(
        nodeFileSystem,
        { directory: join(dir, "version-2"), preAllocBytes: 0, forceSync: true, sizeLimitBytes: 0 },
        { onSynced: () => undefined, onFatal: (error) => expect.fail(error.message) },
      );
      appendTxn(logWriter, header.zxid, body);
      await logWriter.close();
      expect(getSingleFinding((await diagnoseDataDir(dir)).findings, "torn-log").loss).to.match(/^unknown/);
    });
  });

  it("reports a corrupt snapshot as nonfatal if older files contain the same data", async () => {
    const { findings } = await diagnoseDataDir(getGoldenDiskPath("snapbad_flip/data"));
    expect(getSingleFinding(findings, "damaged-snapshot")).to.include({ weight: "todo" });
  });

  for (const [dataset, length] of [
    ["snap_checked", 0],
    ["snap_checked", 100],
    ["snap_gz", 0],
  ] as const)
    it(`only notes a snapshot of ${dataset} that ZooKeeper left after ${length} bytes`, async () => {
      await withGoldenCopy(`${dataset}/data`, async (dir) => {
        const versionDir = join(dir, "version-2");
        const names = readdirSync(versionDir).filter((name) => name.startsWith("snapshot."));
        const getZxid = (name: string) => parseInt(name.split(".")[1], 16);
        const [newest] = names.sort((a, b) => getZxid(b) - getZxid(a));
        truncateSync(join(versionDir, newest), length);
        const { findings } = await diagnoseDataDir(dir);
        expect(getSingleFinding(findings, "damaged-snapshot")).to.include({ weight: "note" });
      });
    });

  it("does not vouch for a truncated snapshot that a new leader may have sent", async () => {
    await withGoldenCopy("snap_checked/data", async (dir) => {
      const versionDir = join(dir, "version-2");
      writeFileSync(join(versionDir, "snapshot.100000000"), "ZKSN");
      const header = { clientId: 1n, cxid: 1, zxid: makeZxid(1, 1), time: 1n, type: OpCode.error };
      const body = encodeTxn({ header, op: { type: OpCode.error, record: { err: -101 } }, digest: null });
      const logWriter = new LogWriter(
        nodeFileSystem,
        { directory: versionDir, preAllocBytes: 0, forceSync: true, sizeLimitBytes: 0 },
        { onSynced: () => undefined, onFatal: (error) => expect.fail(error.message) },
      );
      appendTxn(logWriter, header.zxid, body);
      await logWriter.close();
      const { weight, loss } = getSingleFinding((await diagnoseDataDir(dir)).findings, "damaged-snapshot");
      expect(weight).to.equal("todo");
      expect(loss).to.include("otherwise unknown");
    });
  });

  it("reports which transactions are lost if a corrupt snapshot held the only copy", async () => {
    await withGoldenCopy("snap_checked/data", async (dir) => {
      const versionDir = join(dir, "version-2");
      writeFileSync(
        join(versionDir, "snapshot.999"),
        readFileSync(join(versionDir, "snapshot.0")).subarray(0, 50),
      );
      const { findings, repair } = await diagnoseDataDir(dir);
      const finding = getSingleFinding(findings, "damaged-snapshot");
      expect(finding.weight).to.equal("refused");
      expect(finding.loss).to.match(/^at least transactions 0x5e to 0x999; none of them are readable/);
      expect(repair?.steps).to.deep.equal([{ kind: "away", path: `${versionDir}/snapshot.999` }]);
    });
  });

  it("detects a missing log between the snapshot and the next log", async () => {
    await withGoldenCopy("fuzzy/data", async (dir) => {
      const logs = listLogs(dir);
      expect(logs.length).to.be.greaterThan(2);
      rmSync(join(dir, "version-2", logs[logs.length - 2]));
      const { findings } = await diagnoseDataDir(dir);
      const finding = getSingleFinding(findings, "missing-log");
      expect(finding.cause).to.contain("the transactions in between are missing");
    });
  });

  it("reports both findings if a log is missing and the covering snapshot is corrupt", async () => {
    await withGoldenCopy("snap_checked/data", async (dir) => {
      const versionDir = join(dir, "version-2");
      writeFileSync(
        join(versionDir, "snapshot.59"),
        readFileSync(join(versionDir, "snapshot.59")).subarray(0, 99),
      );
      rmSync(join(versionDir, "log.1"));
      const { findings } = await diagnoseDataDir(dir);
      expect(findings.map(({ kind, weight: severity }) => [kind, severity])).to.deep.equal([
        ["missing-log", "refused"],
        ["damaged-snapshot", "refused"],
      ]);
    });
  });

  it("suggests snapshot.trust.empty=true with a caveat if there is no snapshot", async () => {
    const finding = getSingleFinding(
      (await diagnoseDataDir(getGoldenDiskPath("snapbad_no_snapshot/data"))).findings,
      "missing-snapshot",
    );
    expect(finding.loss).to.contain("if the logs begin with the very first transaction");
    expect(finding.next).to.contain("snapshot.trust.empty=true");
  });

  it("reports transaction logs that are misplaced in the snapshot directory", async () => {
    await withGoldenCopy("split_dirs", async (dir) => {
      cpSync(join(dir, "log/version-2/log.1"), join(dir, "data/version-2/log.1"));
      const { findings } = await diagnoseDataDir(join(dir, "data"), join(dir, "log"));
      expect(getSingleFinding(findings, "folder").next).to.match(/also contains logs.*do not combine/);
      for (const name of readdirSync(join(dir, "log/version-2")))
        renameSync(join(dir, "log/version-2", name), join(dir, "data/version-2", name));
      const withoutLogs = await diagnoseDataDir(join(dir, "data"), join(dir, "log"));
      expect(JSON.stringify(withoutLogs.findings[0].next)).to.contain('"command":"mv -n ');
    });
  });

  it("plans an epoch file repair that does not increase currentEpoch", async () => {
    await withGoldenCopy("ensemble_reconfig/server1", async (dir) => {
      const versionDir = join(dir, "version-2");
      writeFileSync(join(versionDir, "currentEpoch"), "9");
      const { findings, repair } = await diagnoseDataDir(dir);
      expect(getSingleFinding(findings, "epochs").loss).to.match(/^none; the data is intact/);
      expect(repair?.steps).to.deep.equal([
        { kind: "write", path: `${versionDir}/acceptedEpoch`, text: "9" },
        { kind: "write", path: `${versionDir}/currentEpoch`, text: "2" },
      ]);
      rmSync(join(versionDir, "currentEpoch"));
      expect(getSingleFinding((await diagnoseDataDir(dir)).findings, "epochs")).to.include({
        weight: "note",
      });
    });
  });

  it("explains the error if the directory is missing, is empty or lacks version-2", async () => {
    await withGoldenCopy("snap_checked/data", async (dir) => {
      const { findings } = await diagnoseDataDir(join(dir, "none"));
      expect(getSingleFinding(findings, "folder").cause).to.contain("does not exist");
      mkdirSync(join(dir, "other"));
      expect(
        getSingleFinding((await diagnoseDataDir(join(dir, "other"))).findings, "folder").cause,
      ).to.contain("is empty");
      writeFileSync(join(dir, "other", "notes.txt"), "");
      expect(
        getSingleFinding((await diagnoseDataDir(join(dir, "other"))).findings, "folder").cause,
      ).to.contain("notes.txt");
      cpSync(join(dir, "version-2"), join(dir, "flat"), { recursive: true });
      expect(getSingleFinding((await diagnoseDataDir(join(dir, "flat"))).findings, "folder").next).to.contain(
        "mkdir -p version-2",
      );
    });
  });

  it("reports which process holds the lock on the directory", async () => {
    await withGoldenCopy("snap_checked/data", async (dir) => {
      const server = await startServer({ dataDir: dir, config });
      const zk = await connect(server.connectString);
      await zk.create("/while-it-runs");
      const { findings, lockOwner } = await diagnoseDataDir(dir);
      await zk.close();
      await server.stop();
      expect(findings).to.deep.equal([]);
      expect(lockOwner).to.contain("the current process");
      expect((await diagnoseDataDir(dir)).lockOwner).to.equal(null);
    });
  });

  it("suggests no action for a corrupt log that a newer snapshot supersedes", async () => {
    await withGoldenCopy("snap_checked/data", async (dir) => {
      const [oldestLog] = listLogs(dir);
      const path = join(dir, "version-2", oldestLog);
      const bytes = readFileSync(path);
      bytes[200] ^= 1;
      writeFileSync(path, bytes);
      const { findings } = await diagnoseDataDir(dir);
      expect(getSingleFinding(findings, "damaged-log")).to.include({ weight: "note", next: null });
    });
  });
});

function listLogs(dir: string): string[] {
  const names = readdirSync(join(dir, "version-2")).filter((name) => name.startsWith("log."));
  return names.toSorted((a, b) => parseInt(a.slice(4), 16) - parseInt(b.slice(4), 16));
}
