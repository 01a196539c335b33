import { copyFile, cp, mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { formatBackupName } from "../../../src/cli/backup/catalog/listBackups.ts";
import { createDefaultConnectionArgs } from "../../../src/cli/connection/options.ts";
import { loadState } from "../../../src/cli/transfer/loadAndVerifyBackup.ts";
import { getGoldenDiskPath } from "../../harness/goldenDisk.ts";

describe("loadState with a target time", () => {
  const fixtureDir = getGoldenDiskPath("snap_checked/data/version-2");
  let backupsDir = "";
  const noonMs = Date.parse("2030-05-01T12:00:00Z");
  const hourMs = 3_600_000;
  const resolveZxidAt = (timeMs: number, parentDir = backupsDir) =>
    loadState({
      location: parentDir,
      logs: undefined,
      until: { timeMs },
      connectionArgs: createDefaultConnectionArgs(),
    }).then(
      ({ zxid }) => zxid,
      (error: Error) => error.message,
    );

  /**
   * Creates one backup per snapshot, oldest first, as if each snapshot had been downloaded from an
   * AdminServer.
   */
  before(async () => {
    backupsDir = await mkdtemp(join(tmpdir(), "backups-"));
    const snapshots = (await readdir(fixtureDir)).filter((name) => name.startsWith("snapshot.")).toSorted();
    for (const [i, dirName] of ["2030-05-01T11-00-00Z", "2030-05-01T13-00-00Z"].entries()) {
      await mkdir(join(backupsDir, dirName));
      await copyFile(join(fixtureDir, snapshots[i]), join(backupsDir, dirName, snapshots[i]));
    }
  });
  after(async () => {
    await rm(backupsDir, { recursive: true });
  });

  it("selects the preceding backup if no transaction log covers the target time", async () => {
    expect([await resolveZxidAt(noonMs), await resolveZxidAt(noonMs + 2 * hourMs)]).to.deep.equal([
      0n,
      0x59n,
    ]);
  });

  it("rejects a time before the first backup", async () => {
    expect(await resolveZxidAt(noonMs - 2 * hourMs)).to.include(
      `no backup in ${backupsDir} covers 2030-05-01T10:00:00.000Z`,
    );
  });

  it("uses the logs of a backup taken in the same second as the target time", async () => {
    // The log contains zxid 0x5c at 53 ms and zxid 0x5d at 223 ms after `backupTimeMs`.
    const backupTimeMs = 1_795_384_999_000;
    const parentDir = join(backupsDir, "with-logs");
    await cp(fixtureDir, join(parentDir, formatBackupName(backupTimeMs)), { recursive: true });
    expect(await resolveZxidAt(backupTimeMs + 100, parentDir)).to.equal(0x5cn);
  });

  it("suggests an http:// URL if the source is a bare host:port", async () => {
    const connectionArgs = createDefaultConnectionArgs();
    const source = {
      location: "localhost:8080",
      logs: undefined,
      until: undefined,
      connectionArgs,
    };
    const rejection: unknown = await loadState(source).catch((error: unknown) => error);
    expect(rejection)
      .to.have.property("message")
      .that.includes("for an AdminServer, use http://localhost:8080");
  });
});
