import { expect } from "chai";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { formatHex, zxidOf } from "../../../../protocol/longs.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { encodeTxn } from "../../../../protocol/records/txnBody.ts";
import { LogWriter } from "../../../../src/core/storage/logWriter.ts";
import { recover, type RecoveryOptions } from "../../../../src/core/storage/recovery.ts";
import { ZabraError } from "../../../../src/core/zabraError.ts";
import { gzipInflater } from "../../../../src/server/disk/gzip.ts";
import { nodeFileSystem } from "../../../../src/server/disk/nodeFileSystem.ts";
import { appendTxn } from "../../../support/appendTxn.ts";
import { badBackups, goodBackups } from "../../../support/badBackups.ts";
import { withCopy } from "../../../support/goldenDisk.ts";
import { RecordingSink } from "../../../support/recordingSink.ts";
import { skipUnless } from "../../../support/platform.ts";

const options: RecoveryOptions = {
  juteLengthMax: 2 * 0xfffff,
  trustEmptySnapshot: false,
  datadirAutocreate: true,
};

interface Outcome {
  readonly sink: RecordingSink;
  readonly warnings: string[];
  readonly lastZxid: string | null;
  readonly snapshotZxid: string | null;
  readonly error: ZabraError | null;
}

async function start(
  snapshots: string,
  logs = snapshots,
  changed: Partial<RecoveryOptions> = {},
  mismatchCount = 0,
): Promise<Outcome> {
  // Digest mismatches become visible only after `sumLate` is called.
  const sink = Object.assign(new RecordingSink(), {
    mismatchCount: 0,
    sumLate: (): void => void (sink.mismatchCount = mismatchCount),
  });
  const warnings: string[] = [];
  const events = { warn: (message: string) => void warnings.push(message), progress: () => undefined };
  const folders = { snapshots, logs };
  try {
    const found = await recover(
      nodeFileSystem,
      folders,
      { ...options, ...changed },
      sink,
      sink,
      events,
      gzipInflater,
    );
    const snapshotZxid = found.snapshotZxid === null ? null : formatHex(found.snapshotZxid);
    return { sink, warnings, lastZxid: formatHex(found.lastZxid), snapshotZxid, error: null };
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    return { sink, warnings, lastZxid: null, snapshotZxid: null, error };
  }
}

const startCopy = (set: string, changed: Partial<RecoveryOptions> = {}): Promise<Outcome> =>
  withCopy(`${set}/data/version-2`, (folder) => start(folder, folder, changed));

/** Writes a log that contains a single error transaction. */
async function logOf(folder: string, zxid: bigint): Promise<void> {
  const header = { clientId: 1n, cxid: 1, zxid, time: 1n, type: OpCode.error };
  const body = encodeTxn({ header, op: { type: OpCode.error, record: { err: -101 } }, digest: null });
  await new Promise<void>((resolve, reject) => {
    const log = new LogWriter(
      nodeFileSystem,
      { directory: folder, preAllocBytes: 0, forceSync: true, sizeLimitBytes: 0 },
      { onSynced: () => void log.close().then(resolve, reject), onFatal: reject },
    );
    appendTxn(log, zxid, body);
    log.flush();
  });
}

describe("recovery of data directories written by ZooKeeper", () => {
  const whole: [set: string, snapshot: string, last: string][] = [
    ["all_txns", "0x0", "0x39"],
    ["legacy_flags", "0x31", "0x33"],
    ["snap_checked", "0x59", "0x5d"],
    ["snap_gz", "0x59", "0x5d"],
    ["snap_snappy", "0x59", "0x5d"],
    ["fuzzy", "0x17d7", "0x322b"],
    ["damaged_no_padding", "0x0", "0x7"],
    ["snapbad_cut", "0x0", "0xb"],
    ["snapbad_flip", "0x0", "0xb"],
  ];
  for (const [set, snapshot, last] of whole) {
    it(`${set}: loads snapshot ${snapshot} and replays up to ${last}`, async () => {
      const { error, snapshotZxid, lastZxid, sink } = await startCopy(set);
      expect(error).to.equal(null);
      expect([snapshotZxid, lastZxid]).to.deep.equal([snapshot, last]);
      expect(sink.loaded).to.equal(BigInt(snapshot));
      const zxids = sink.txnZxids();
      expect(zxids).to.deep.equal(zxids.map((_, i) => BigInt(snapshot) + BigInt(i) + 1n));
    });
  }

  for (const set of ["damaged_torn_cut", "damaged_torn_head", "damaged_torn_padded", "damaged_len_beyond"]) {
    it(`${set}: truncates the torn tail with a warning, so that the next start is clean`, () =>
      withCopy(`${set}/data/version-2`, async (folder) => {
        const log = join(folder, "log.1");
        const before = readFileSync(log);
        const first = await start(folder);
        expect(first.lastZxid).to.equal("0x6");
        expect(first.warnings).to.have.lengthOf(1);
        expect(first.warnings[0])
          .to.include(`log ${log} at offset 777 `)
          .and.include(`${before.length - 777} bytes`);
        expect(readFileSync(log)).to.deep.equal(before.subarray(0, 777));
        const second = await start(folder);
        expect([second.lastZxid, second.warnings]).to.deep.equal(["0x6", []]);
      }));
  }

  const refused: [set: string, offset: number, last: string][] = [
    ["damaged_bad_crc_mid", 497, "0x4"],
    ["damaged_bad_len_huge", 777, "0x6"],
    ["damaged_bad_len_neg", 777, "0x6"],
    ["damaged_bad_magic", 0, "0x0"],
    ["damaged_cut_header", 0, "0x0"],
    ["damaged_no_eor", 777, "0x6"],
  ];
  for (const [set, offset, last] of refused) {
    it(`${set}: refuses to start and leaves the log unchanged`, () =>
      withCopy(`${set}/data/version-2`, async (folder) => {
        const log = join(folder, "log.1");
        const before = readFileSync(log);
        const { error } = await start(folder);
        expect([error?.code, error?.exitCode]).to.deep.equal(["DAMAGED_LOG", 21]);
        expect(error?.message)
          .to.include(`log ${log} at offset ${offset} `)
          .and.include(`after ${last} are at risk`);
        expect(readFileSync(log)).to.deep.equal(before);
      }));
  }

  it("reports a record length past the end of the file as corruption on an ensemble member", async () => {
    const { error } = await startCopy("damaged_len_beyond", { mayBeFilled: true });
    expect(error?.code).to.equal("DAMAGED_LOG");
  });

  it("lists the intact transactions that follow the corruption", async () => {
    const { error } = await startCopy("damaged_bad_crc_mid");
    expect(error?.message).to.include("0x6 to 0x9, which are whole");
  });

  it("removes an empty newest log", () =>
    withCopy("damaged_empty_file/data/version-2", async (folder) => {
      const { lastZxid, warnings } = await start(folder);
      expect([lastZxid, warnings.length]).to.deep.equal(["0x0", 1]);
      expect(existsSync(join(folder, "log.1"))).to.equal(false);
    }));

  it("removes a newest log that was preallocated and never written", () =>
    withCopy("damaged_empty_file/data/version-2", async (folder) => {
      truncateSync(join(folder, "log.1"), 16400);
      expect((await start(folder)).lastZxid).to.equal("0x0");
      expect(existsSync(join(folder, "log.1"))).to.equal(false);
    }));

  it("rejects an empty log that is not the newest", () =>
    withCopy("snapbad_cut/data/version-2", async (folder) => {
      writeFileSync(join(folder, "log.1"), "");
      const { error } = await start(folder);
      expect([error?.code, error?.exitCode]).to.deep.equal(["DAMAGED_LOG", 21]);
    }));

  it("reads past a torn record in an older log if no transaction is missing", () =>
    withCopy("snapbad_cut/data/version-2", async (folder) => {
      truncateSync(join(folder, "log.1"), statSync(join(folder, "log.1")).size);
      const log = readFileSync(join(folder, "log.1"));
      // Append a torn record after the last complete one, as ZooKeeper can leave behind.
      let end = log.length;
      while (log[end - 1] === 0) end--;
      writeFileSync(
        join(folder, "log.1"),
        Buffer.concat([log.subarray(0, end), Buffer.from([0, 0, 0, 0, 9, 9, 9])]),
      );
      const { lastZxid, warnings } = await start(folder);
      expect(lastZxid).to.equal("0xb");
      expect(warnings.some((text) => text.includes("its end is left out"))).to.equal(true);
    }));

  it("rejects a gap between two logs", () =>
    withCopy("snapbad_cut/data/version-2", async (folder) => {
      const log = readFileSync(join(folder, "log.1"));
      writeFileSync(join(folder, "log.1"), log.subarray(0, 777));
      const { error } = await start(folder);
      expect([error?.code, error?.exitCode]).to.deep.equal(["GAP", 21]);
      expect(error?.message).to.include("log.8 at offset 16: transaction 0x8 follows 0x6");
    }));

  it("refuses to start if a corrupt snapshot is newer than everything in the other files", () =>
    withCopy("snapbad_cut/data/version-2", async (folder) => {
      renameSync(join(folder, "snapshot.7"), join(folder, "snapshot.c"));
      const { error } = await start(folder);
      expect([error?.code, error?.exitCode]).to.deep.equal(["DAMAGED_SNAPSHOT", 21]);
      expect(error?.message).to.include("snapshot.c").and.include("up to 0xc are at risk");
    }));

  it("refuses to start if a corrupt snapshot covers a gap that the logged zxids do not reveal", () =>
    withCopy("snapbad_cut/data/version-2", async (folder) => {
      // Simulate a leader that sent the snapshot to a lagging server and then continued in a new epoch.
      const log = readFileSync(join(folder, "log.1"));
      writeFileSync(join(folder, "log.1"), log.subarray(0, 777));
      rmSync(join(folder, "log.8"));
      await logOf(folder, zxidOf(1, 1));
      const { error } = await start(folder);
      expect([error?.code, error?.exitCode]).to.deep.equal(["DAMAGED_SNAPSHOT", 21]);
      expect(error?.message).to.include("snapshot.7").and.include("up to 0x7 are in no log");
    }));

  it("uses digests to check for data loss if a corrupt snapshot has the first zxid of an epoch", () =>
    withCopy("snapbad_cut/data/version-2", async (folder) => {
      renameSync(join(folder, "snapshot.7"), join(folder, "snapshot.100000000"));
      rmSync(join(folder, "log.8"));
      await logOf(folder, zxidOf(1, 1));
      const fine = await start(folder);
      expect([fine.error, fine.lastZxid]).to.deep.equal([null, "0x100000001"]);
      const { error } = await start(folder, folder, {}, 1);
      expect(error?.message).to.include("does not fit the digests in the logs");
    }));

  it("falls back to an older snapshot if a compressed snapshot is truncated", () =>
    withCopy("snap_gz/data/version-2", async (folder) => {
      truncateSync(join(folder, "snapshot.59.gz"), 1500);
      const { error, snapshotZxid, lastZxid, warnings } = await start(folder);
      expect([error, snapshotZxid, lastZxid, warnings.length]).to.deep.equal([null, "0x0", "0x5d", 1]);
    }));

  it("rejects logs without a snapshot unless trustEmptySnapshot is set", async () => {
    const { error } = await startCopy("snapbad_no_snapshot");
    expect([error?.code, error?.exitCode]).to.deep.equal(["NO_SNAPSHOT", 21]);
    const trusted = await startCopy("snapbad_no_snapshot_trusted", { trustEmptySnapshot: true });
    expect([trusted.lastZxid, trusted.snapshotZxid, trusted.sink.loaded]).to.deep.equal(["0xb", null, 0n]);
  });

  it("loads the data of each server in an ensemble", async () => {
    const last: string[] = [];
    for (const server of ["server1", "server2", "server3"]) {
      const { lastZxid, error } = await withCopy(`ensemble_reconfig/${server}/version-2`, (folder) =>
        start(folder),
      );
      last.push(lastZxid ?? String(error));
    }
    expect(last).to.deep.equal(["0x200000004", "0x200000004", "0x200000004"]);
  });
});

describe("recovery and data directory layout", () => {
  const split = (use: (data: string, log: string) => Promise<void>): Promise<void> =>
    withCopy("split_dirs", (folder) => use(join(folder, "data/version-2"), join(folder, "log/version-2")));

  it("reads logs and snapshots from separate directories", () =>
    split(async (data, log) => {
      const { lastZxid, snapshotZxid } = await start(data, log);
      expect([snapshotZxid, lastZxid]).to.deep.equal(["0x7a", "0x9a"]);
    }));

  it("rejects logs in the snapshot directory and snapshots in the log directory", () =>
    split(async (data, log) => {
      renameSync(join(log, "log.1"), join(data, "log.1"));
      expect((await start(data, log)).error).to.include({ code: "MIXED_FOLDERS", exitCode: 3 });
      renameSync(join(data, "log.1"), join(log, "log.1"));
      renameSync(join(data, "snapshot.0"), join(log, "snapshot.0"));
      expect((await start(data, log)).error).to.include({ code: "MIXED_FOLDERS", exitCode: 3 });
    }));

  it("creates missing directories, or refuses to start with datadir.autocreate=false", () =>
    split(async (data) => {
      const missing = join(data, "../new/version-2");
      const refused = await start(missing, missing, { datadirAutocreate: false });
      expect(refused.error).to.include({ code: "MISSING_FOLDER", exitCode: 3 });
      expect(existsSync(missing)).to.equal(false);
      expect((await start(missing)).lastZxid).to.equal("0x0");
      expect(existsSync(missing)).to.equal(true);
    }));

  it("rejects a directory path that is a regular file", () =>
    split(async (data) => {
      const file = join(data, "snapshot.0");
      expect((await start(file)).error).to.include({ code: "MISSING_FOLDER", exitCode: 3 });
      expect((await start(join(file, "version-2"))).error).to.include({
        code: "MISSING_FOLDER",
        exitCode: 3,
      });
    }));

  it("starts empty only with db.autocreate or an initialize file, and then removes that file", () =>
    split(async (data) => {
      const empty = join(data, "../new/version-2");
      expect((await start(empty, empty, { dbAutocreate: false })).error).to.include({
        code: "NO_DATABASE",
        exitCode: 1,
      });
      writeFileSync(join(empty, "../initialize"), "");
      expect((await start(empty, empty, { dbAutocreate: false })).lastZxid).to.equal("0x0");
      expect(existsSync(join(empty, "../initialize"))).to.equal(false);
    }));

  it("finds the initialize file where ZooKeeper's script creates it, and warns if it is missing", () =>
    split(async (data, log) => {
      const [snapshots, logs] = [data, log].map((folder) => join(folder, "../new/version-2"));
      const member = { dbAutocreate: false, mayBeFilled: true };
      const without = await start(snapshots, logs, member);
      expect(without.lastZxid).to.equal("0xffffffffffffffff");
      expect(without.warnings.join()).to.include(
        `create the file ${join(snapshots, "..")}/initialize on each`,
      );
      writeFileSync(join(snapshots, "../initialize"), "");
      const { lastZxid, warnings } = await start(snapshots, logs, member);
      expect([lastZxid, warnings]).to.deep.equal(["0x0", []]);
      expect(existsSync(join(snapshots, "../initialize"))).to.equal(false);
    }));

  it("rejects a log that is a symlink to an unmounted disk and changes nothing", function () {
    skipUnless(this, "symlinks");
    return split(async (data, log) => {
      renameSync(join(log, "log.1"), join(log, "../moved"));
      symlinkSync(join(log, "../off/log.1"), join(log, "log.1"));
      writeFileSync(join(data, "snapshot.7d.tmp"), "x");
      const { error } = await start(data, log);
      expect(error).to.include({ code: "MISSING_FOLDER", exitCode: 3 });
      expect(error?.message).to.include(`${join(log, "log.1")} is listed in its folder`);
      expect(existsSync(join(data, "snapshot.7d.tmp"))).to.equal(true);
      rmSync(join(log, "log.1"));
      renameSync(join(log, "../moved"), join(log, "log.1"));
      expect((await start(data, log)).lastZxid).to.equal("0x9a");
    });
  });

  it("warns if the log directory is missing although snapshots exist", () =>
    split(async (data, log) => {
      const { lastZxid, warnings } = await start(data, join(log, "../off/version-2"));
      expect(lastZxid).to.equal("0x7a");
      expect(warnings.join()).to.match(
        /off\/version-2, was missing and is made, though there is a snapshot up to 0x7a/,
      );
    }));

  it("warns about a missing log directory if the only snapshot is snapshot.0", () =>
    split(async (data, log) => {
      for (const name of readdirSync(data)) if (name !== "snapshot.0") rmSync(join(data, name));
      rmSync(log, { recursive: true });
      expect((await start(data, log)).warnings.join()).to.include("was missing");
    }));

  it("reports lost logs even if the first start without the log directory fails", () =>
    split(async (data, log) => {
      writeFileSync(join(data, "currentEpoch"), "3");
      rmSync(log, { recursive: true });
      const obstacle = join(data, "expectedDirectoryId.tmp");
      mkdirSync(obstacle);
      expect((await start(data, log, { mayBeFilled: true })).error).to.include({ code: "DISK_FAULT" });
      rmSync(obstacle, { recursive: true });
      for (let count = 0; count < 2; count++)
        expect((await start(data, log, { mayBeFilled: true })).warnings.join()).to.include(
          "votes like an empty one",
        );
    }));

  it("starts with an empty database if the first start left only an incomplete snapshot.0", () =>
    split(async (data) => {
      const folder = join(data, "../new/version-2");
      mkdirSync(folder, { recursive: true });
      for (const bytes of ["", "ZKSN\0\0\0\x02\0\0\0\0"]) {
        writeFileSync(join(folder, "snapshot.0"), bytes);
        const { error, lastZxid, snapshotZxid, warnings } = await start(folder);
        expect([error, lastZxid, snapshotZxid]).to.deep.equal([null, "0x0", null]);
        expect(warnings.join()).to.include("cut short");
      }
      writeFileSync(join(folder, "snapshot.5"), "");
      expect((await start(folder)).error).to.include({ code: "DAMAGED_SNAPSHOT" });
      rmSync(join(folder, "snapshot.5"));
      await logOf(folder, 1n);
      expect((await start(folder)).error).to.include({ code: "DAMAGED_SNAPSHOT" });
    }));

  it("detects a backup's compression from its content and renames it so ZooKeeper can read it", () =>
    split(async (data) => {
      for (const [name, compression, renamed] of [
        ["snapshot.c63", "gz", "snapshot.c63.gz"],
        ["snapshot.c63", "snappy", "snapshot.c63.snappy"],
        ["snapshot.c63.gz", "none", "snapshot.c63"],
        ["snapshot.c63.gz", "gz", "snapshot.c63.gz"],
      ] as const) {
        const folder = join(data, `../${compression}-as-${name}`);
        mkdirSync(folder);
        writeFileSync(join(folder, name), goodBackups()[compression]);
        const first = await start(folder);
        expect([first.error, first.snapshotZxid, readdirSync(folder)]).to.deep.equal([
          null,
          "0xc63",
          [renamed],
        ]);
        expect(first.warnings.length).to.equal(name === renamed ? 0 : 1);
        expect(first.sink.nodes.size).to.be.greaterThan(5);
        const again = await start(folder);
        expect([again.snapshotZxid, again.warnings]).to.deep.equal(["0xc63", []]);
      }
    }));

  it("does not overwrite another file when renaming a backup", () =>
    split(async (data) => {
      const folder = join(data, "../two");
      mkdirSync(folder);
      writeFileSync(join(folder, "snapshot.c63"), goodBackups().gz);
      writeFileSync(join(folder, "snapshot.c63.gz"), "other");
      expect((await start(folder)).snapshotZxid).to.equal("0xc63");
      expect(readFileSync(join(folder, "snapshot.c63.gz"), "utf8")).to.equal("other");
    }));

  for (const { what, bytes, cause } of badBackups())
    it(`rejects ${what} as a snapshot and reports the cause`, () =>
      split(async (data) => {
        const folder = join(data, "../restored");
        mkdirSync(folder);
        writeFileSync(join(folder, "snapshot.c63"), bytes);
        const { error } = await start(folder);
        expect(error).to.include({ code: "DAMAGED_SNAPSHOT", exitCode: 21 });
        expect(error?.message).to.match(cause);
      }));

  it("warns about a backup that it ignores because of its name", () =>
    split(async (data) => {
      const folder = join(data, "../unnamed");
      mkdirSync(folder);
      writeFileSync(join(folder, "backup"), goodBackups().gz);
      writeFileSync(join(folder, "notes"), "x");
      const { lastZxid, warnings } = await start(folder);
      expect([lastZxid, warnings.length]).to.deep.equal(["0x0", 1]);
      expect(warnings[0]).to.match(/unnamed\/backup looks like a snapshot, but is not read/);
    }));

  it("removes unfinished snapshots", () =>
    split(async (data, log) => {
      writeFileSync(join(data, "snapshot.7d.tmp"), "x");
      await start(data, log);
      expect(existsSync(join(data, "snapshot.7d.tmp"))).to.equal(false);
    }));
});
