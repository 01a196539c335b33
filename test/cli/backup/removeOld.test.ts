import { expect } from "chai";
import { oldBackups } from "../../../src/cli/backup/removeOld.ts";
import {
  backupName,
  backupTime,
  clockFault,
  type NamedBackup,
} from "../../../src/cli/transfer/backupNames.ts";

const dayMs = 86_400_000;
const nowMs = Date.UTC(2030, 4, 31);

const taken = { folder: "0 days old", timeMs: nowMs, number: 100, record: null };
/** One backup for each of the previous nine days, newest first. */
const backups = Array.from({ length: 9 }, (_, day) => ({
  folder: `${day + 1} days old`,
  timeMs: nowMs - (day + 1) * dayMs,
  number: 99 - day,
  record: null,
}));
const namesOf = (list: readonly NamedBackup[], count?: number, days?: number): string[] =>
  oldBackups([taken, ...list], { count, days }, nowMs, ({ folder }) => folder !== "bad").map(
    ({ folder }) => folder,
  );

describe("old backups", () => {
  it("are deleted when no retention rule covers them", () => {
    expect(namesOf(backups, 8)).to.deep.equal(["8 days old", "9 days old"]);
    expect(namesOf(backups, undefined, 7)).to.deep.equal(["8 days old", "9 days old"]);
    expect(namesOf(backups, 3, 7)).to.deep.equal(["8 days old", "9 days old"]);
    expect(namesOf(backups, 9, 7)).to.deep.equal(["9 days old"]);
  });

  it("are all retained if there is no retention rule", () => {
    expect(namesOf(backups)).to.deep.equal([]);
  });

  it("are counted in creation order, regardless of their names", () => {
    const [first, ...others] = backups;
    const isToCome = [{ ...first, folder: "to come", timeMs: nowMs + 3000 * dayMs }, ...others];
    expect(namesOf(isToCome, 2)).to.deep.equal(others.map(({ folder }) => folder));
    const isLongAgo = [{ ...first, folder: "of 1970", timeMs: 0 }, ...others];
    expect(namesOf(isLongAgo, 2)).to.deep.equal(others.map(({ folder }) => folder));
  });

  it("take their age from neighboring backups if their own timestamp is implausible", () => {
    const [first, ...others] = backups;
    expect(namesOf([{ ...first, folder: "of 1970", timeMs: 0 }, ...others], undefined, 7)).to.deep.equal([
      "8 days old",
      "9 days old",
    ]);
    const oldest = { ...backups[8], folder: "to come", timeMs: nowMs + 3000 * dayMs };
    expect(namesOf([...backups.slice(0, 8), oldest], undefined, 7)).to.deep.equal(["8 days old", "to come"]);
  });

  it("are not displaced by bad backups, which expire like any other", () => {
    const bad = backups.slice(0, 4).map((backup) => ({ ...backup, folder: "bad" }));
    expect(namesOf([...bad, ...backups.slice(4, 7)], 3)).to.deep.equal(["bad", "bad", "7 days old"]);
  });

  it("do not age when the clock jumps forward permanently", () => {
    const beforeJump = backups.map((backup) => ({ ...backup, timeMs: backup.timeMs - 400 * dayMs }));
    expect(namesOf(beforeJump, undefined, 7)).to.deep.equal(["8 days old", "9 days old"]);
    expect(namesOf([backups[0], ...beforeJump.slice(1)], undefined, 7)).to.have.length(2);
    expect(namesOf([beforeJump[0]], undefined, 7)).to.deep.equal([]);
  });

  it("are recognized by their timestamp names", () => {
    expect(backupName(nowMs)).to.equal("2030-05-31T00-00-00Z");
    expect(backupTime("2030-05-31T00-00-00Z")).to.equal(nowMs);
    for (const name of ["data", "2030-05-31", "2030-13-31T00-00-00Z", ".unfinished-2030-05-31T00-00-00Z"])
      expect(backupTime(name), name).to.equal(null);
  });

  it("are reported if their names indicate a wrong clock", () => {
    expect(clockFault(backups, nowMs)).to.equal(null);
    expect(clockFault(backups, nowMs - 30 * dayMs)).to.match(/^1 days old is named after a time to come/);
    const [first, ...others] = backups;
    expect(clockFault([{ ...first, timeMs: 0 }, ...others], nowMs)).to.match(
      /^2 days old is older than 1 days old, and named after a later time/,
    );
  });
});
