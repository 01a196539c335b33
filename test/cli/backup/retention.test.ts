import { expect } from "chai";
import type { BackupEntry } from "../../../src/cli/backup/catalog/backupJson.ts";
import {
  detectClockError,
  formatBackupName,
  parseBackupTime,
} from "../../../src/cli/backup/catalog/listBackups.ts";
import { findExpiredBackups } from "../../../src/cli/backup/retentionAndDeletion.ts";

const dayMs = 86_400_000;
const nowMs = Date.UTC(2030, 4, 31);

const newBackup = { dir: "0 days old", timeMs: nowMs, number: 100, record: null };
/** One backup for each of the previous nine days, newest first. */
const backups = Array.from({ length: 9 }, (_, day) => ({
  dir: `${day + 1} days old`,
  timeMs: nowMs - (day + 1) * dayMs,
  number: 99 - day,
  record: null,
}));
const getExpiredNames = (existingBackups: readonly BackupEntry[], count?: number, days?: number): string[] =>
  findExpiredBackups([newBackup, ...existingBackups], { count, days }, nowMs, ({ dir }) => dir !== "bad").map(
    ({ dir }) => dir,
  );

describe("backup retention", () => {
  it("expires backups that exceed both the count limit and the age limit", () => {
    expect(getExpiredNames(backups, 8)).to.deep.equal(["8 days old", "9 days old"]);
    expect(getExpiredNames(backups, undefined, 7)).to.deep.equal(["8 days old", "9 days old"]);
    expect(getExpiredNames(backups, 3, 7)).to.deep.equal(["8 days old", "9 days old"]);
    expect(getExpiredNames(backups, 9, 7)).to.deep.equal(["9 days old"]);
  });

  it("retains all backups if there is no retention rule", () => {
    expect(getExpiredNames(backups)).to.deep.equal([]);
  });

  it("applies the count limit in creation order even if a timestamp is wrong", () => {
    const [yesterdayBackup, ...olderBackups] = backups;
    const backupsWithFutureTimestamp = [
      { ...yesterdayBackup, dir: "in the future", timeMs: nowMs + 3000 * dayMs },
      ...olderBackups,
    ];
    expect(getExpiredNames(backupsWithFutureTimestamp, 2)).to.deep.equal(olderBackups.map(({ dir }) => dir));
    const backupsWithEpochTimestamp = [{ ...yesterdayBackup, dir: "from 1970", timeMs: 0 }, ...olderBackups];
    expect(getExpiredNames(backupsWithEpochTimestamp, 2)).to.deep.equal(olderBackups.map(({ dir }) => dir));
  });

  it("infers a backup's age from its neighbors if its timestamp is implausible", () => {
    const [yesterdayBackup, ...olderBackups] = backups;
    expect(
      getExpiredNames([{ ...yesterdayBackup, dir: "from 1970", timeMs: 0 }, ...olderBackups], undefined, 7),
    ).to.deep.equal(["8 days old", "9 days old"]);
    const oldestBackup = { ...backups[8], dir: "in the future", timeMs: nowMs + 3000 * dayMs };
    expect(getExpiredNames([...backups.slice(0, 8), oldestBackup], undefined, 7)).to.deep.equal([
      "8 days old",
      "in the future",
    ]);
  });

  it("does not count invalid backups toward the count limit", () => {
    const invalidBackups = backups.slice(0, 4).map((backup) => ({ ...backup, dir: "bad" }));
    expect(getExpiredNames([...invalidBackups, ...backups.slice(4, 7)], 3)).to.deep.equal([
      "bad",
      "bad",
      "7 days old",
    ]);
  });

  it("does not expire backups early after a forward clock jump", () => {
    const backupsBeforeJump = backups.map((backup) => ({ ...backup, timeMs: backup.timeMs - 400 * dayMs }));
    expect(getExpiredNames(backupsBeforeJump, undefined, 7)).to.deep.equal(["8 days old", "9 days old"]);
    expect(getExpiredNames([backups[0], ...backupsBeforeJump.slice(1)], undefined, 7)).to.have.length(2);
    expect(getExpiredNames([backupsBeforeJump[0]], undefined, 7)).to.deep.equal([]);
  });

  it("recognizes only directories named with a valid timestamp as backups", () => {
    expect(formatBackupName(nowMs)).to.equal("2030-05-31T00-00-00Z");
    expect(parseBackupTime("2030-05-31T00-00-00Z")).to.equal(nowMs);
    for (const name of ["data", "2030-05-31", "2030-13-31T00-00-00Z", ".unfinished-2030-05-31T00-00-00Z"])
      expect(parseBackupTime(name), name).to.equal(null);
  });

  it("reports a clock error if backup timestamps are in the future or out of order", () => {
    expect(detectClockError(backups, nowMs)).to.equal(null);
    expect(detectClockError(backups, nowMs - 30 * dayMs)).to.match(
      /^1 days old has a timestamp in the future/,
    );
    const [yesterdayBackup, ...olderBackups] = backups;
    expect(detectClockError([{ ...yesterdayBackup, timeMs: 0 }, ...olderBackups], nowMs)).to.match(
      /^2 days old was taken before 1 days old but has a later timestamp/,
    );
  });
});
