import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { createStagingDir, removeAbandonedStagingDirs } from "../../../src/cli/backup/takeBackup.ts";
import { findDataDir } from "../../../src/cli/storedData/dataDirLoader.ts";
import { skipUnless } from "../../harness/platform.ts";

describe("removeAbandonedStagingDirs", () => {
  let backupsDir = "";
  beforeEach(() => {
    backupsDir = mkdtempSync(join(tmpdir(), "zabra-unfinished-"));
  });
  afterEach(() => rmSync(backupsDir, { recursive: true, force: true }));

  function createLeftoverDir(name: string, hoursAgo: number): string {
    const dir = join(backupsDir, `.unfinished-${name}`);
    mkdirSync(join(dir, "version-2"), { recursive: true });
    writeFileSync(join(dir, "version-2", "part"), "half");
    const mtimeSeconds = Date.now() / 1000 - hoursAgo * 3600;
    for (const path of ["version-2/part", "version-2", ""])
      utimesSync(join(dir, path), mtimeSeconds, mtimeSeconds);
    return dir;
  }

  it("removes another host's staging directory only if it is more than a day old", async () => {
    const [staleDir, recentDir] = [
      createLeftoverDir("backup-28930511-x7k2p-7", 48),
      createLeftoverDir("backup-28930512-aaaaa-7", 1),
    ];
    const currentBackup = await createStagingDir(backupsDir);
    expect(await removeAbandonedStagingDirs(backupsDir, currentBackup.path)).to.deep.equal([]);
    currentBackup.release();
    expect([staleDir, recentDir, currentBackup.path].map(existsSync)).to.deep.equal([false, true, true]);
  });

  it("removes an abandoned staging directory created on this host regardless of its age", async function () {
    skipUnless(this, "posix");
    const abandonedDir = createLeftoverDir(`${hostname()}-${process.pid}`, 0);
    const currentBackup = await createStagingDir(backupsDir);
    await removeAbandonedStagingDirs(backupsDir, currentBackup.path);
    currentBackup.release();
    expect(existsSync(abandonedDir)).to.equal(false);
  });

  it("keeps the staging directory of a running backup with the same hostname and PID", async () => {
    const concurrentBackup = await createStagingDir(backupsDir);
    const currentBackup = await createStagingDir(backupsDir);
    await removeAbandonedStagingDirs(backupsDir, currentBackup.path);
    expect(existsSync(concurrentBackup.path)).to.equal(true);
    concurrentBackup.release();
    currentBackup.release();
  });
});

describe("the source of a backup", () => {
  it("is rejected if version-2 is a dangling symlink, rather than treated as empty", async function () {
    skipUnless(this, "symlinks");
    const dir = mkdtempSync(join(tmpdir(), "zabra-unmounted-"));
    try {
      symlinkSync(join(dir, "unmounted"), join(dir, "version-2"));
      expect(await findDataDir(dir).catch(String)).to.match(/cannot read .*version-2/);
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
});
