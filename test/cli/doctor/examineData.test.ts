import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect } from "chai";
import { zxidOf } from "../../../protocol/longs.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { encodeTxn } from "../../../protocol/records/txnBody.ts";
import { LogWriter } from "../../../src/core/storage/logWriter.ts";
import { nodeFileSystem } from "../../../src/server/disk/nodeFileSystem.ts";
import { appendTxn } from "../../support/appendTxn.ts";
import { startServer } from "../../../src/index.ts";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { goldenDiskPath, goldenDiskSets, version2Folders, withCopy } from "../../support/goldenDisk.ts";
import { contentOf, examine, only } from "./examine.ts";

const config = { "admin.enableServer": false };

/** Returns whether a server starts on the directory. The server may modify it. */
async function starts(dataDir: string): Promise<boolean> {
  const server = await startServer({ dataDir, config }).catch(() => null);
  await server?.stop();
  return server !== null;
}

describe("the doctor's data check", function () {
  this.timeout(60_000);

  it("agrees with the server on every directory recorded from ZooKeeper, without modifying it", async () => {
    let refusedCount = 0;
    for (const path of goldenDiskSets().flatMap(version2Folders).map(dirname))
      await withCopy(path, async (folder) => {
        const before = contentOf(folder);
        const { findings } = await examine(folder);
        expect(contentOf(folder), path).to.deep.equal(before);
        const isRefused = findings.some(({ weight }) => weight === "refused");
        if (isRefused) refusedCount++;
        expect(await starts(folder), path).to.equal(!isRefused);
      });
    expect(refusedCount).to.be.greaterThan(5);
  });

  it("reports which transactions a corrupt log loses and which data is intact", async () => {
    const { findings, repair } = await examine(goldenDiskPath("damaged_bad_crc_mid/data"));
    const finding = only(findings, "damaged-log");
    expect(finding.weight).to.equal("refused");
    expect(finding.cause).to.match(/log\.1 at offset 497 has a record of 127 bytes whose checksum is wrong$/);
    expect(finding.loss).to.contain("transactions 0x5 to 0x9 at least; 4 can be read: of /n4, /n5");
    expect(finding.loss).to.contain("8 znodes up to 0x4");
    expect(finding.next).to.contain("--repair");
    expect(repair?.steps).to.have.length(1);
  });

  it("reports that a scaled member without its log directory does not start", async () => {
    await withCopy("damaged_torn_cut/data", async (folder) => {
      const logs = join(folder, "logs");
      mkdirSync(logs);
      for (const name of readdirSync(join(folder, "version-2")))
        if (name.startsWith("log.")) rmSync(join(folder, "version-2", name));
      writeFileSync(join(folder, "version-2", "currentEpoch"), "0");
      expect(JSON.stringify((await examine(folder, logs)).findings)).to.not.include("is made");
      process.env["ZABRA_MEMBER_ADDRESS"] = "zk-{id}:2888:3888";
      try {
        expect(only((await examine(folder, logs)).findings, "missing-log").weight).to.equal("refused");
      } finally {
        delete process.env["ZABRA_MEMBER_ADDRESS"];
      }
      expect(readdirSync(logs)).to.deep.equal([]);
    });
  });

  it("reports a torn final write as harmless", async () => {
    const { findings, state } = await examine(goldenDiskPath("damaged_torn_cut/data"));
    expect(only(findings, "torn-log")).to.include({ weight: "note", loss: "nothing that was acknowledged" });
    expect(state).to.equal("10 znodes up to 0x6");
  });

  it("does not report a torn write as harmless if a new epoch without digests follows it", async () => {
    await withCopy("damaged_torn_cut/data", async (folder) => {
      const header = { clientId: 1n, cxid: 1, zxid: zxidOf(1, 1), time: 1n, type: OpCode.error };
      const body = encodeTxn({ header, op: { type: OpCode.error, record: { err: -101 } }, digest: null });
      const log = new LogWriter(
        nodeFileSystem,
        { directory: join(folder, "version-2"), preAllocBytes: 0, forceSync: true, sizeLimitBytes: 0 },
        { onSynced: () => undefined, onFatal: (error) => expect.fail(error.message) },
      );
      appendTxn(log, header.zxid, body);
      await log.close();
      expect(only((await examine(folder)).findings, "torn-log").loss).to.match(/^not known/);
    });
  });

  it("reports a corrupt snapshot that can be recovered from older files", async () => {
    const { findings } = await examine(goldenDiskPath("snapbad_flip/data"));
    expect(only(findings, "damaged-snapshot")).to.include({ weight: "todo" });
  });

  it("reports the lost transactions if a corrupt snapshot cannot be replaced", async () => {
    await withCopy("snap_checked/data", async (folder) => {
      const data = join(folder, "version-2");
      writeFileSync(join(data, "snapshot.999"), readFileSync(join(data, "snapshot.0")).subarray(0, 50));
      const { findings, repair } = await examine(folder);
      const finding = only(findings, "damaged-snapshot");
      expect(finding.weight).to.equal("refused");
      expect(finding.loss).to.match(/^transactions 0x5e to 0x999 at least; none of them can be read/);
      expect(repair?.steps).to.deep.equal([{ kind: "away", path: `${data}/snapshot.999` }]);
    });
  });

  it("detects a missing log between the snapshot and the next log", async () => {
    await withCopy("fuzzy/data", async (folder) => {
      const logs = logsIn(folder);
      expect(logs.length).to.be.greaterThan(2);
      rmSync(join(folder, "version-2", logs[logs.length - 2]));
      const { findings } = await examine(folder);
      const finding = only(findings, "missing-log");
      expect(finding.cause).to.contain("those between are missing");
    });
  });

  it("reports the corrupt snapshot that would cover a gap in the logs", async () => {
    await withCopy("snap_checked/data", async (folder) => {
      const data = join(folder, "version-2");
      writeFileSync(join(data, "snapshot.59"), readFileSync(join(data, "snapshot.59")).subarray(0, 99));
      rmSync(join(data, "log.1"));
      const { findings } = await examine(folder);
      expect(findings.map(({ kind, weight }) => [kind, weight])).to.deep.equal([
        ["missing-log", "refused"],
        ["damaged-snapshot", "refused"],
      ]);
    });
  });

  it("states the precondition when it suggests starting without a snapshot", async () => {
    const finding = only(
      (await examine(goldenDiskPath("snapbad_no_snapshot/data"))).findings,
      "missing-snapshot",
    );
    expect(finding.loss).to.contain("if the logs begin with the first transaction of all");
    expect(finding.next).to.contain("snapshot.trust.empty=true");
  });

  it("detects logs in the snapshot directory", async () => {
    await withCopy("split_dirs", async (folder) => {
      cpSync(join(folder, "log/version-2/log.1"), join(folder, "data/version-2/log.1"));
      const { findings } = await examine(join(folder, "data"), join(folder, "log"));
      expect(only(findings, "folder").next).to.match(/^mv -n /);
    });
  });

  it("repairs inconsistent epochs without increasing the member's vote", async () => {
    await withCopy("ensemble_reconfig/server1", async (folder) => {
      const data = join(folder, "version-2");
      writeFileSync(join(data, "currentEpoch"), "9");
      const { findings, repair } = await examine(folder);
      expect(only(findings, "epochs").loss).to.match(/^nothing of the data/);
      expect(repair?.steps).to.deep.equal([
        { kind: "write", path: `${data}/acceptedEpoch`, text: "9" },
        { kind: "write", path: `${data}/currentEpoch`, text: "2" },
      ]);
      rmSync(join(data, "currentEpoch"));
      expect(only((await examine(folder)).findings, "epochs")).to.include({ weight: "note" });
    });
  });

  it("distinguishes missing, empty, unrelated and flattened directories", async () => {
    await withCopy("snap_checked/data", async (folder) => {
      const { findings } = await examine(join(folder, "none"));
      expect(only(findings, "folder").cause).to.contain("does not exist");
      mkdirSync(join(folder, "other"));
      expect(only((await examine(join(folder, "other"))).findings, "folder").cause).to.contain("is empty");
      writeFileSync(join(folder, "other", "notes.txt"), "");
      expect(only((await examine(join(folder, "other"))).findings, "folder").cause).to.contain("notes.txt");
      cpSync(join(folder, "version-2"), join(folder, "flat"), { recursive: true });
      expect(only((await examine(join(folder, "flat"))).findings, "folder").next).to.contain(
        "mkdir -p version-2",
      );
    });
  });

  it("reads the directory of a running server and reports that it is in use", async () => {
    await withCopy("snap_checked/data", async (folder) => {
      const server = await startServer({ dataDir: folder, config });
      const zk = await connect(server.connectString);
      await zk.create("/while-it-runs");
      const { findings, usedBy } = await examine(folder);
      await zk.close();
      await server.stop();
      expect(findings).to.deep.equal([]);
      expect(usedBy).to.contain("this process itself");
      expect((await examine(folder)).usedBy).to.equal(null);
    });
  });

  it("suggests no action for corruption that a newer snapshot has made harmless", async () => {
    await withCopy("snap_checked/data", async (folder) => {
      const [oldest] = logsIn(folder);
      const path = join(folder, "version-2", oldest);
      const bytes = readFileSync(path);
      bytes[200] ^= 1;
      writeFileSync(path, bytes);
      const { findings } = await examine(folder);
      expect(only(findings, "damaged-log")).to.include({ weight: "note", next: null });
    });
  });
});

function logsIn(folder: string): string[] {
  const names = readdirSync(join(folder, "version-2")).filter((name) => name.startsWith("log."));
  return names.toSorted((one, other) => parseInt(one.slice(4), 16) - parseInt(other.slice(4), 16));
}
