import { expect } from "chai";
import { makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { shutdownRecordFileName } from "../../../../src/core/storage/fileNames.ts";
import { wrapDiskErrors } from "../../../../src/core/storage/fileSystem.ts";
import { readShutdown } from "../../../../src/core/storage/finalSnapshot.ts";
import { findDataFiles } from "../../../../src/core/storage/findDataFiles.ts";
import { LogDirectory } from "../../../../src/core/storage/logDirectoryId.ts";
import { recover } from "../../../../src/core/storage/startupRecovery.ts";
import { defaultStorageOptions } from "../../../harness/defaultOptions.ts";
import { RecordingSink } from "../../../harness/recordingSink.ts";
import { createDisk, dataDir } from "../../../scenarios/election/initialDisk.ts";
import { createInflater } from "../../../simulation/ensemble/syncGzip.ts";
import { createDiskError, type SimulatedDisk } from "../../../simulation/simulatedDisk.ts";

const dirs = { snapshots: dataDir, logs: "/logs/version-2" };
const logName = "log.100000001";
const logPath = `${dirs.logs}/${logName}`;
const idPath = `${dirs.logs}/directoryId`;
const recordPath = `${dataDir}/${shutdownRecordFileName}`;
const finalSnapshotPath = `${dataDir}/finalSnapshot.100000005.0`;
const shutdownZxid = makeZxid(1, 5);
const maxJuteLength = 1024;

describe("recovery after a graceful shutdown at zxid 1:5", () => {
  let disk: SimulatedDisk;

  const putText = (path: string, text: string): void => disk.putFile(path, Buffer.from(text));

  /** Creates a member whose log directory has the expected ID, and whose log ends at 1:`lastCounter`. */
  async function createMember(lastCounter = 5): Promise<void> {
    disk = await createDisk(new Map([["zxid", `1:${lastCounter}`]]));
    await disk.makeDirectory(dirs.logs);
    await disk.rename(`${dataDir}/${logName}`, logPath);
    const snapshotDisk = await createDisk(
      new Map([
        ["zxid", "1:5"],
        ["lost-logs", ""],
      ]),
    );
    disk.putFile(finalSnapshotPath, snapshotDisk.getFile(dataDir, "snapshot.100000005") ?? Uint8Array.of());
    putText(recordPath, "1\n100000005\n");
    putText(`${dataDir}/newestLog`, logName);
    for (const path of [idPath, `${dataDir}/expectedDirectoryId`]) putText(path, "A");
  }

  async function start(canSyncFromLeader = true) {
    const sink = new RecordingSink();
    const codes: unknown[] = [];
    const { snapshotZxid, hasLostLogs } = await recover(
      disk,
      dirs,
      {
        ...defaultStorageOptions,
        maxJuteLength,
        trustEmptySnapshot: false,
        datadirAutocreate: true,
        canSyncFromLeader,
      },
      sink,
      sink,
      { warn: (_, details) => void codes.push(details?.code), onProgress: () => undefined },
      createInflater,
    );
    return { snapshotZxid, hasLostLogs, codes };
  }

  beforeEach(() => createMember());

  it("replays the logs in the expected directory, without a warning", async () => {
    expect(await start()).to.deep.equal({ snapshotZxid: 0n, hasLostLogs: false, codes: [] });
  });

  it("loads the final snapshot if the log directory is gone, and warns only of the replacement", async () => {
    disk.unmount(dirs.logs);
    expect(await start()).to.deep.equal({
      snapshotZxid: shutdownZxid,
      hasLostLogs: false,
      codes: ["REPLACED_LOGS"],
    });
  });

  it("warns of missing data if the log directory and the final snapshot are gone", async () => {
    disk.unmount(dirs.logs);
    disk.eraseFile(finalSnapshotPath);
    expect(await start()).to.deep.equal({ snapshotZxid: 0n, hasLostLogs: true, codes: ["MISSING_DATA"] });
  });

  it("looks for neither the initialize file nor the last transaction in the expected directory", async () => {
    const logDirectory = new LogDirectory(disk, dirs, () => 0);
    const files = await logDirectory.findFiles(true, true);
    disk.faultInjector = ({ path }) => (path.startsWith("/logs") ? createDiskError("EIO", path) : null);
    expect(await logDirectory.findShutdown(files, maxJuteLength)).to.include({ zxid: shutdownZxid });
  });

  it("reports lost logs, instead of failing, if the final snapshot is incomplete too", async () => {
    disk.unmount(dirs.logs);
    putText(finalSnapshotPath, "ZKSN");
    expect(await start()).to.include({ snapshotZxid: 0n, hasLostLogs: true });
  });

  it("loads the final snapshot if the directory has no ID, but its newest log is complete", async () => {
    disk.eraseFile(idPath);
    expect(await start()).to.include({ snapshotZxid: shutdownZxid, hasLostLogs: false });
  });

  it("reports lost logs if the directory has no ID, and its newest log is empty", async () => {
    disk.eraseFile(idPath);
    putText(logPath, "");
    expect(await start()).to.include({ snapshotZxid: 0n, hasLostLogs: true });
  });

  it("trusts the expected directory even if its log ends early", async () => {
    await createMember(3);
    for (let i = 0; i < 2; i++) expect(await start()).to.include({ hasLostLogs: false });
  });

  it("trusts a directory without an ID if its log continues after the shutdown", async () => {
    await createMember(7);
    disk.eraseFile(idPath);
    expect(await start()).to.include({ hasLostLogs: false });
  });

  it("deletes the shutdown record if the server is standalone", async () => {
    await start(false);
    expect(disk.getFile(dataDir, shutdownRecordFileName)).to.equal(undefined);
  });

  it("keeps a file with that name that is no shutdown record", async () => {
    putText(recordPath, "2");
    await start(false);
    expect(disk.getFile(dataDir, shutdownRecordFileName)).to.have.length(1);
  });

  describe("the shutdown record", () => {
    /** Lists the files, calls `afterListing`, and reads the record. */
    async function read(afterListing: () => void = () => undefined) {
      const files = await findDataFiles(disk, dirs, true);
      afterListing();
      return readShutdown(wrapDiskErrors(disk, "DISK_FAULT"), dirs, files);
    }

    function failRecord(code: string): void {
      disk.faultInjector = ({ path }) => (path === recordPath ? createDiskError(code, path) : null);
    }

    for (const [title, change] of [
      ["is incomplete", () => putText(recordPath, "1\n1000")],
      ["is from another epoch", () => putText(`${dataDir}/currentEpoch`, "2")],
      ["has no regular snapshot", () => disk.eraseFile(`${dataDir}/snapshot.0`)],
    ] as const)
      it(`is ignored if it ${title}`, async () => {
        change();
        expect(await read()).to.equal(null);
      });

    it("is ignored if it is written after the files were listed", async () => {
      disk.eraseFile(recordPath);
      expect(await read(() => putText(recordPath, "1\n100000005\n"))).to.equal(null);
    });

    it("is ignored if it is deleted while it is read", async () => {
      expect(await read(() => failRecord("ENOENT"))).to.equal(null);
    });

    it("fails the recovery if it is unreadable", async () => {
      expect(await read(() => failRecord("EIO")).catch((error: unknown) => error)).to.include({
        code: "DISK_FAULT",
      });
    });
  });
});
