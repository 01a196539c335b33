import {
  appendFileSync,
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
import { expect } from "chai";
import { formatHex, makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { recover } from "../../../../src/core/storage/startupRecovery.ts";
import type { RecoveryOptions } from "../../../../src/core/storage/types.ts";
import { createGzipInflater } from "../../../../src/server/disk/gzip.ts";
import { nodeFileSystem } from "../../../../src/server/disk/nodeFileSystem.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";
import { writeErrorLog } from "../../../harness/appendTxn.ts";
import { createInvalidBackups, loadValidBackups } from "../../../harness/backupFixtures.ts";
import { defaultStorageOptions } from "../../../harness/defaultOptions.ts";
import { withGoldenCopy } from "../../../harness/goldenDisk.ts";
import { skipUnless } from "../../../harness/platform.ts";
import { RecordingSink } from "../../../harness/recordingSink.ts";

const options: RecoveryOptions = {
  ...defaultStorageOptions,
  maxJuteLength: 2 * 0xfffff,
  trustEmptySnapshot: false,
  datadirAutocreate: true,
};

interface RecoveryOutcome {
  readonly sink: RecordingSink;
  readonly warnings: string[];
  readonly lastZxid: string | null;
  readonly snapshotZxid: string | null;
  readonly error: ZabraError | null;
}

async function runRecovery(
  snapshotDir: string,
  logDir = snapshotDir,
  overrides: Partial<RecoveryOptions> = {},
  mismatchCount = 0,
): Promise<RecoveryOutcome> {
  // Digest mismatches become visible only after `verifyDeferredDigests` is called.
  const sink = Object.assign(new RecordingSink(), {
    mismatchCount: 0,
    verifyDeferredDigests: (): void => void (sink.mismatchCount = mismatchCount),
  });
  const warnings: string[] = [];
  const listener = { warn: (message: string) => void warnings.push(message), onProgress: () => undefined };
  const dirs = { snapshots: snapshotDir, logs: logDir };
  try {
    const result = await recover(
      nodeFileSystem,
      dirs,
      { ...options, ...overrides },
      sink,
      sink,
      listener,
      createGzipInflater,
    );
    const snapshotZxid = result.snapshotZxid === null ? null : formatHex(result.snapshotZxid);
    return { sink, warnings, lastZxid: formatHex(result.lastZxid), snapshotZxid, error: null };
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    return { sink, warnings, lastZxid: null, snapshotZxid: null, error };
  }
}

const recoverCopy = (dataSet: string, overrides: Partial<RecoveryOptions> = {}): Promise<RecoveryOutcome> =>
  withGoldenCopy(`${dataSet}/data/version-2`, (dir) => runRecovery(dir, dir, overrides));

describe("recovery of data directories written by ZooKeeper", () => {
  const recoverableDataSets: [set: string, snapshot: string, last: string][] = [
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
  for (const [dataSet, expectedSnapshotZxid, expectedLastZxid] of recoverableDataSets) {
    it(`loads snapshot ${expectedSnapshotZxid} and replays up to ${expectedLastZxid} (${dataSet})`, async () => {
      const { error, snapshotZxid, lastZxid, sink } = await recoverCopy(dataSet);
      expect(error).to.equal(null);
      expect([snapshotZxid, lastZxid]).to.deep.equal([expectedSnapshotZxid, expectedLastZxid]);
      expect(sink.snapshotZxid).to.equal(BigInt(expectedSnapshotZxid));
      const zxids = sink.getTxnZxids();
      expect(zxids).to.deep.equal(zxids.map((_, i) => BigInt(expectedSnapshotZxid) + BigInt(i) + 1n));
    });
  }

  for (const dataSet of [
    "damaged_torn_cut",
    "damaged_torn_head",
    "damaged_torn_padded",
    "damaged_len_beyond",
  ]) {
    it(`${dataSet}: truncates the torn tail with a warning, so that the next start is clean`, () =>
      withGoldenCopy(`${dataSet}/data/version-2`, async (dir) => {
        const log = join(dir, "log.1");
        const originalBytes = readFileSync(log);
        const firstOutcome = await runRecovery(dir);
        expect(firstOutcome.lastZxid).to.equal("0x6");
        expect(firstOutcome.warnings).to.have.lengthOf(1);
        expect(firstOutcome.warnings[0])
          .to.include(`log ${log} at offset 777 `)
          .and.match(/torn by a crash, truncating the rest of the file$/);
        expect(readFileSync(log)).to.deep.equal(originalBytes.subarray(0, 777));
        const secondOutcome = await runRecovery(dir);
        expect([secondOutcome.lastZxid, secondOutcome.warnings]).to.deep.equal(["0x6", []]);
      }));
  }

  const corruptDataSets: [set: string, offset: number, last: string][] = [
    ["damaged_bad_crc_mid", 497, "0x4"],
    ["damaged_bad_len_huge", 777, "0x6"],
    ["damaged_bad_len_neg", 777, "0x6"],
    ["damaged_bad_magic", 0, "0x0"],
    ["damaged_cut_header", 0, "0x0"],
    ["damaged_no_eor", 777, "0x6"],
  ];
  for (const [dataSet, offset, expectedLastZxid] of corruptDataSets) {
    it(`fails with DAMAGED_LOG without modifying the log (${dataSet})`, () =>
      withGoldenCopy(`${dataSet}/data/version-2`, async (dir) => {
        const log = join(dir, "log.1");
        const originalBytes = readFileSync(log);
        const { error } = await runRecovery(dir);
        expect([error?.code, error?.exitCode]).to.deep.equal(["DAMAGED_LOG", 21]);
        expect(error?.message)
          .to.include(`log ${log} at offset ${offset} `)
          .and.include(`after ${expectedLastZxid} are at risk`);
        expect(readFileSync(log)).to.deep.equal(originalBytes);
      }));
  }

  it("treats a record that extends past EOF as corruption on an ensemble member", async () => {
    const { error } = await recoverCopy("damaged_len_beyond", { canSyncFromLeader: true });
    expect(error?.code).to.equal("DAMAGED_LOG");
  });

  it("lists the intact transactions after a corrupt record in the error message", async () => {
    const { error } = await recoverCopy("damaged_bad_crc_mid");
    expect(error?.message).to.include("the intact transactions 0x6 to 0x9");
  });

  it("removes the newest log if it is empty", () =>
    withGoldenCopy("damaged_empty_file/data/version-2", async (dir) => {
      const { lastZxid, warnings } = await runRecovery(dir);
      expect([lastZxid, warnings.length]).to.deep.equal(["0x0", 1]);
      expect(existsSync(join(dir, "log.1"))).to.equal(false);
    }));

  it("removes a newest log that was preallocated and never written", () =>
    withGoldenCopy("damaged_empty_file/data/version-2", async (dir) => {
      truncateSync(join(dir, "log.1"), 16400);
      expect((await runRecovery(dir)).lastZxid).to.equal("0x0");
      expect(existsSync(join(dir, "log.1"))).to.equal(false);
    }));

  it("rejects an empty log that is not the newest", () =>
    withGoldenCopy("snapbad_cut/data/version-2", async (dir) => {
      writeFileSync(join(dir, "log.1"), "");
      const { error } = await runRecovery(dir);
      expect([error?.code, error?.exitCode]).to.deep.equal(["DAMAGED_LOG", 21]);
    }));

  it("ignores a torn record in an older log if no transaction is missing", () =>
    withGoldenCopy("snapbad_cut/data/version-2", async (dir) => {
      truncateSync(join(dir, "log.1"), statSync(join(dir, "log.1")).size);
      const log = readFileSync(join(dir, "log.1"));
      // Append a torn record after the last complete record, as a ZooKeeper crash can.
      let end = log.length;
      while (log[end - 1] === 0) end--;
      writeFileSync(
        join(dir, "log.1"),
        Buffer.concat([log.subarray(0, end), Buffer.from([0, 0, 0, 0, 9, 9, 9])]),
      );
      const { lastZxid, warnings } = await runRecovery(dir);
      expect(lastZxid).to.equal("0xb");
      expect(warnings.some((text) => text.includes("ignoring the rest of the file"))).to.equal(true);
    }));

  it("rejects a gap between two logs", () =>
    withGoldenCopy("snapbad_cut/data/version-2", async (dir) => {
      const log = readFileSync(join(dir, "log.1"));
      writeFileSync(join(dir, "log.1"), log.subarray(0, 777));
      const { error } = await runRecovery(dir);
      expect([error?.code, error?.exitCode]).to.deep.equal(["GAP", 21]);
      expect(error?.message).to.include("log.8 at offset 16: transaction 0x8 follows 0x6");
    }));

  it("fails with DAMAGED_SNAPSHOT if a corrupt snapshot is newer than all logs", () =>
    withGoldenCopy("snapbad_cut/data/version-2", async (dir) => {
      renameSync(join(dir, "snapshot.7"), join(dir, "snapshot.c"));
      const { error } = await runRecovery(dir);
      expect([error?.code, error?.exitCode]).to.deep.equal(["DAMAGED_SNAPSHOT", 21]);
      expect(error?.message).to.include("snapshot.c").and.include("up to 0xc are at risk");
    }));

  it("refuses to start if a corrupt snapshot covers a gap that the logged zxids do not reveal", () =>
    withGoldenCopy("snapbad_cut/data/version-2", async (dir) => {
      // Simulate a lagging server that received the snapshot from a leader and then logged a transaction in a
      // new epoch.
      const log = readFileSync(join(dir, "log.1"));
      writeFileSync(join(dir, "log.1"), log.subarray(0, 777));
      rmSync(join(dir, "log.8"));
      await writeErrorLog(dir, makeZxid(1, 1));
      const { error } = await runRecovery(dir);
      expect([error?.code, error?.exitCode]).to.deep.equal(["DAMAGED_SNAPSHOT", 21]);
      expect(error?.message)
        .to.include("snapshot.7")
        .and.include("the logs do not cover the transactions up to 0x7");
    }));

  it("verifies digests after skipping a corrupt snapshot from the start of an epoch", () =>
    withGoldenCopy("snapbad_cut/data/version-2", async (dir) => {
      renameSync(join(dir, "snapshot.7"), join(dir, "snapshot.100000000"));
      rmSync(join(dir, "log.8"));
      await writeErrorLog(dir, makeZxid(1, 1));
      const intactOutcome = await runRecovery(dir);
      expect([intactOutcome.error, intactOutcome.lastZxid]).to.deep.equal([null, "0x100000001"]);
      const { error } = await runRecovery(dir, dir, {}, 1);
      expect(error?.message).to.include("does not match the digests in the logs");
    }));

  it("falls back to an older snapshot if a compressed snapshot is truncated", () =>
    withGoldenCopy("snap_gz/data/version-2", async (dir) => {
      truncateSync(join(dir, "snapshot.59.gz"), 1500);
      const { error, snapshotZxid, lastZxid, warnings } = await runRecovery(dir);
      expect([error, snapshotZxid, lastZxid, warnings.length]).to.deep.equal([null, "0x0", "0x5d", 1]);
    }));

  it("rejects logs without a snapshot unless trustEmptySnapshot is set", async () => {
    const { error } = await recoverCopy("snapbad_no_snapshot");
    expect([error?.code, error?.exitCode]).to.deep.equal(["NO_SNAPSHOT", 21]);
    const trustedOutcome = await recoverCopy("snapbad_no_snapshot_trusted", { trustEmptySnapshot: true });
    expect([
      trustedOutcome.lastZxid,
      trustedOutcome.snapshotZxid,
      trustedOutcome.sink.snapshotZxid,
    ]).to.deep.equal(["0xb", null, 0n]);
  });

  it("replays all logs beside an interrupted first snapshot if trustEmptySnapshot is set", () =>
    withGoldenCopy("snapbad_no_snapshot/data/version-2", async (dir) => {
      writeFileSync(join(dir, "snapshot.5"), "");
      const { error } = await runRecovery(dir);
      expect(error?.message).to.include("snapshot.trust.empty=true");
      const trustedOutcome = await runRecovery(dir, dir, { trustEmptySnapshot: true });
      expect([trustedOutcome.error, trustedOutcome.lastZxid]).to.deep.equal([null, "0xb"]);
      for (const name of ["snapshot.ff", "snapshot.200000000"]) {
        writeFileSync(join(dir, name), "");
        expect((await runRecovery(dir, dir, { trustEmptySnapshot: true })).error, name).to.not.equal(null);
        rmSync(join(dir, name));
      }
    }));

  it("loads the data of each server in an ensemble", async () => {
    const lastZxids: string[] = [];
    for (const server of ["server1", "server2", "server3"]) {
      const { lastZxid, error } = await withGoldenCopy(`ensemble_reconfig/${server}/version-2`, (dir) =>
        runRecovery(dir),
      );
      lastZxids.push(lastZxid ?? String(error));
    }
    expect(lastZxids).to.deep.equal(["0x200000004", "0x200000004", "0x200000004"]);
  });
});

describe("data directory handling during recovery", () => {
  const withSplitDirs = (callback: (dataDir: string, log: string) => Promise<void>): Promise<void> =>
    withGoldenCopy("split_dirs", (dir) => callback(join(dir, "data/version-2"), join(dir, "log/version-2")));

  it("reads logs and snapshots from separate directories", () =>
    withSplitDirs(async (dataDir, log) => {
      const { lastZxid, snapshotZxid } = await runRecovery(dataDir, log);
      expect([snapshotZxid, lastZxid]).to.deep.equal(["0x7a", "0x9a"]);
    }));

  it("rejects logs in the snapshot directory and snapshots in the log directory", () =>
    withSplitDirs(async (dataDir, log) => {
      renameSync(join(log, "log.1"), join(dataDir, "log.1"));
      expect((await runRecovery(dataDir, log)).error).to.include({ code: "MIXED_FOLDERS", exitCode: 3 });
      renameSync(join(dataDir, "log.1"), join(log, "log.1"));
      renameSync(join(dataDir, "snapshot.0"), join(log, "snapshot.0"));
      expect((await runRecovery(dataDir, log)).error).to.include({ code: "MIXED_FOLDERS", exitCode: 3 });
    }));

  it("does not advise moving files into a directory that has files of the same kind", () =>
    withSplitDirs(async (dataDir, log) => {
      renameSync(join(dataDir, "snapshot.0"), join(log, "snapshot.0"));
      expect(String((await runRecovery(dataDir, log)).error)).to.match(/also contains snapshots/);
      renameSync(join(log, "log.1"), join(dataDir, "log.1"));
      expect(String((await runRecovery(dataDir, log)).error)).to.match(/also contains logs/);
    }));

  it("creates missing directories only if datadir.autocreate is enabled", () =>
    withSplitDirs(async (dataDir) => {
      const missingDir = join(dataDir, "../new/version-2");
      const outcome = await runRecovery(missingDir, missingDir, { datadirAutocreate: false });
      expect(outcome.error).to.include({ code: "MISSING_FOLDER", exitCode: 3 });
      expect(existsSync(missingDir)).to.equal(false);
      expect((await runRecovery(missingDir)).lastZxid).to.equal("0x0");
      expect(existsSync(missingDir)).to.equal(true);
    }));

  it("rejects a data directory path that points to a regular file", () =>
    withSplitDirs(async (dataDir) => {
      const file = join(dataDir, "snapshot.0");
      expect((await runRecovery(file)).error).to.include({ code: "MISSING_FOLDER", exitCode: 3 });
      expect((await runRecovery(join(file, "version-2"))).error).to.include({
        code: "MISSING_FOLDER",
        exitCode: 3,
      });
    }));

  it("starts empty only with db.autocreate or an initialize file, and then removes that file", () =>
    withSplitDirs(async (dataDir) => {
      const emptyDir = join(dataDir, "../new/version-2");
      expect((await runRecovery(emptyDir, emptyDir, { dbAutocreate: false })).error).to.include({
        code: "NO_DATABASE",
        exitCode: 1,
      });
      writeFileSync(join(emptyDir, "../initialize"), "");
      expect((await runRecovery(emptyDir, emptyDir, { dbAutocreate: false })).lastZxid).to.equal("0x0");
      expect(existsSync(join(emptyDir, "../initialize"))).to.equal(false);
    }));

  it("finds the initialize file where ZooKeeper's script creates it, and warns if it is missing", () =>
    withSplitDirs(async (dataDir, log) => {
      const [snapshotDir, logDir] = [dataDir, log].map((dir) => join(dir, "../new/version-2"));
      const memberOptions = { dbAutocreate: false, canSyncFromLeader: true };
      const uninitializedOutcome = await runRecovery(snapshotDir, logDir, memberOptions);
      expect(uninitializedOutcome.lastZxid).to.equal("0xffffffffffffffff");
      expect(uninitializedOutcome.warnings.join()).to.include(
        `create the file ${join(snapshotDir, "..")}/initialize on each`,
      );
      writeFileSync(join(snapshotDir, "../initialize"), "");
      const { lastZxid, warnings } = await runRecovery(snapshotDir, logDir, memberOptions);
      expect([lastZxid, warnings]).to.deep.equal(["0x0", []]);
      expect(existsSync(join(snapshotDir, "../initialize"))).to.equal(false);
    }));

  it("fails for a dangling symlink only if it needs that log", function () {
    skipUnless(this, "symlinks");
    return withSplitDirs(async (dataDir, log) => {
      const outcomes = [];
      for (const name of readdirSync(log).sort()) {
        const path = join(log, name);
        renameSync(path, join(log, "../moved"));
        symlinkSync(join(log, "../off"), path);
        const { error, lastZxid } = await runRecovery(dataDir, log);
        if (error)
          expect(error)
            .to.include({ exitCode: 3 })
            .and.have.property("message")
            .that.includes(`${path} is listed in its directory`);
        outcomes.push(error ? "fails" : lastZxid);
        renameSync(join(log, "../moved"), path);
      }
      expect([...new Set(outcomes)]).to.deep.equal(["0x9a", "fails"]);
    });
  });

  for (const [title, keptPattern] of [
    ["several snapshots", /./],
    ["only snapshot.0", /^snapshot\.0$/],
  ] as const)
    it(`does not start standalone with ${title} until the missing log directory is back`, () =>
      withSplitDirs(async (dataDir, log) => {
        for (const name of readdirSync(dataDir)) if (!keptPattern.test(name)) rmSync(join(dataDir, name));
        renameSync(log, `${log}-unmounted`);
        for (let count = 0; count < 2; count++)
          expect((await runRecovery(dataDir, log)).error).to.include({ code: "MISSING_LOGS" });
        rmSync(log, { recursive: true });
        renameSync(`${log}-unmounted`, log);
        expect((await runRecovery(dataDir, log)).error).to.equal(null);
      }));

  it("only warns about a missing log directory beside one snapshot, as in a restored backup", () =>
    withSplitDirs(async (dataDir, log) => {
      for (const name of readdirSync(dataDir)) if (name !== "snapshot.7a") rmSync(join(dataDir, name));
      const { lastZxid, warnings } = await runRecovery(dataDir, join(log, "../off/version-2"));
      expect(lastZxid).to.equal("0x7a");
      expect(warnings.join()).to.match(
        /off\/version-2 was missing and has been created, although a snapshot exists at 0x7a/,
      );
    }));

  it("still warns about a missing log directory if the previous start failed", () =>
    withSplitDirs(async (dataDir, log) => {
      writeFileSync(join(dataDir, "currentEpoch"), "3");
      rmSync(log, { recursive: true });
      const blockingDir = join(dataDir, "expectedDirectoryId.tmp");
      mkdirSync(blockingDir);
      expect((await runRecovery(dataDir, log, { canSyncFromLeader: true })).error).to.include({
        code: "DISK_FAULT",
      });
      rmSync(blockingDir, { recursive: true });
      for (let count = 0; count < 2; count++)
        expect((await runRecovery(dataDir, log, { canSyncFromLeader: true })).warnings.join()).to.include(
          "votes as if it had no data",
        );
    }));

  it("starts with an empty database if only an incomplete snapshot.0 exists", () =>
    withSplitDirs(async (dataDir) => {
      const dir = join(dataDir, "../new/version-2");
      mkdirSync(dir, { recursive: true });
      for (const bytes of ["", "ZKSN\0\0\0\x02\0\0\0\0"]) {
        writeFileSync(join(dir, "snapshot.0"), bytes);
        const { error, lastZxid, snapshotZxid, warnings } = await runRecovery(dir);
        expect([error, lastZxid, snapshotZxid]).to.deep.equal([null, "0x0", null]);
        expect(warnings.join()).to.include("incomplete snapshot");
      }
      writeFileSync(join(dir, "snapshot.5"), "");
      expect((await runRecovery(dir)).error).to.include({ code: "DAMAGED_SNAPSHOT" });
      rmSync(join(dir, "snapshot.5"));
      await writeErrorLog(dir, 1n);
      expect((await runRecovery(dir)).error).to.include({ code: "DAMAGED_SNAPSHOT" });
    }));

  it("detects a backup's compression from its content and renames it so ZooKeeper can read it", () =>
    withSplitDirs(async (dataDir) => {
      for (const [name, compression, expectedName] of [
        ["snapshot.c63", "gz", "snapshot.c63.gz"],
        ["snapshot.c63", "snappy", "snapshot.c63.snappy"],
        ["snapshot.c63.gz", "none", "snapshot.c63"],
        ["snapshot.c63.gz", "gz", "snapshot.c63.gz"],
      ] as const) {
        const dir = join(dataDir, `../${compression}-as-${name}`);
        mkdirSync(dir);
        writeFileSync(join(dir, name), loadValidBackups()[compression]);
        const firstOutcome = await runRecovery(dir);
        expect([firstOutcome.error, firstOutcome.snapshotZxid, readdirSync(dir)]).to.deep.equal([
          null,
          "0xc63",
          [expectedName],
        ]);
        expect(firstOutcome.warnings.length).to.equal(name === expectedName ? 0 : 1);
        expect(firstOutcome.sink.nodes.size).to.be.greaterThan(5);
        const secondOutcome = await runRecovery(dir);
        expect([secondOutcome.snapshotZxid, secondOutcome.warnings]).to.deep.equal(["0xc63", []]);
      }
    }));

  it("does not overwrite another file when renaming a backup", () =>
    withSplitDirs(async (dataDir) => {
      const dir = join(dataDir, "../two");
      mkdirSync(dir);
      writeFileSync(join(dir, "snapshot.c63"), loadValidBackups().gz);
      writeFileSync(join(dir, "snapshot.c63.gz"), "other");
      expect((await runRecovery(dir)).snapshotZxid).to.equal("0xc63");
      expect(readFileSync(join(dir, "snapshot.c63.gz"), "utf8")).to.equal("other");
    }));

  for (const { description, bytes, expectedError } of createInvalidBackups())
    it(`fails with DAMAGED_SNAPSHOT if the snapshot is ${description}`, () =>
      withSplitDirs(async (dataDir) => {
        const dir = join(dataDir, "../restored");
        mkdirSync(dir);
        writeFileSync(join(dir, "snapshot.c63"), bytes);
        const { error } = await runRecovery(dir);
        expect(error).to.include({ code: "DAMAGED_SNAPSHOT", exitCode: 21 });
        expect(error?.message).to.match(expectedError);
      }));

  it("does not start empty beside a snapshot that has a wrong name", () =>
    withSplitDirs(async (dataDir) => {
      const dir = join(dataDir, "../unnamed");
      mkdirSync(dir);
      writeFileSync(join(dir, "backup"), loadValidBackups().gz);
      writeFileSync(join(dir, "notes"), "x");
      const { error } = await runRecovery(dir);
      expect(error?.message).to.match(/unnamed\/backup looks like a snapshot, but is not read/);
    }));

  it("checks a long zeroed range for later records only in the newest log that has transactions", () =>
    withGoldenCopy("damaged_no_padding/data/version-2", async (dir) => {
      await writeErrorLog(dir, 8n);
      const record = readFileSync(join(dir, "log.8")).subarray(16);
      appendFileSync(
        join(dir, "log.8"),
        Buffer.concat([Buffer.alloc(128 * 1024), ...Array(1001).fill(record)]),
      );
      expect((await runRecovery(dir)).error).to.include({ code: "DAMAGED_LOG" });
      // A later log without transactions cannot reveal the gap.
      for (const bytes of [readFileSync(join(dir, "log.8")).subarray(0, 16), Buffer.alloc(4096)]) {
        writeFileSync(join(dir, "log.900"), bytes);
        expect((await runRecovery(dir)).error).to.include({ code: "DAMAGED_LOG" });
      }
      rmSync(join(dir, "log.900"));
      // ZooKeeper and earlier releases take the zeros for the end of the log, and continue in a new log.
      await writeErrorLog(dir, 9n);
      expect(await runRecovery(dir)).to.include({ lastZxid: "0x9", error: null });
    }));

  it("removes a trailing log without transactions if the next transaction does not belong in it", () =>
    withGoldenCopy("damaged_no_padding/data/version-2", async (dir) => {
      writeFileSync(join(dir, "log.20"), readFileSync(join(dir, "log.1")).subarray(0, 16));
      const { lastZxid, warnings } = await runRecovery(dir);
      expect(lastZxid).to.equal("0x7");
      expect(warnings.join()).to.match(/log\.20 has no transactions, .* the last transaction, 0x7/);
      expect(existsSync(join(dir, "log.20"))).to.equal(false);
    }));

  it("replays a log that continues past the name of a later log without transactions", () =>
    withGoldenCopy("damaged_no_padding/data/version-2", async (dir) => {
      writeFileSync(join(dir, "log.3"), readFileSync(join(dir, "log.1")).subarray(0, 16));
      renameSync(join(dir, "snapshot.0"), join(dir, "snapshot.4"));
      expect((await runRecovery(dir)).lastZxid).to.equal("0x7");
    }));

  it("removes temporary files left by unfinished snapshots", () =>
    withSplitDirs(async (dataDir, log) => {
      writeFileSync(join(dataDir, "snapshot.7d.tmp"), "x");
      await runRecovery(dataDir, log);
      expect(existsSync(join(dataDir, "snapshot.7d.tmp"))).to.equal(false);
    }));
});
