import { inspect, isDeepStrictEqual } from "node:util";
import { expect } from "chai";
import {
  decideLogTrust,
  isRecordedLogMissing,
  noFacts,
  unknownId,
  type DirectoryFacts,
  type LogFacts,
  type LogVerdict,
  type MarkerWrite,
  type ShutdownFacts,
} from "../../../../src/core/storage/logTrust.ts";

/** Returns every object that has one of the given values for each property. */
function combine<T>(valuesByKey: { readonly [Key in keyof T]-?: readonly T[Key][] }): T[] {
  let objects: object[] = [{}];
  for (const [key, values] of Object.entries<readonly unknown[]>(valuesByKey))
    objects = objects.flatMap((object) => values.map((value) => ({ ...object, [key]: value })));
  return objects as T[];
}

const booleans = [false, true];
const shutdownZxid = 5n;
const directories = combine<DirectoryFacts>({
  id: [null, "A", "B"],
  trustedId: [null, "B"],
  newestLog: [null, "log.1"],
  recordedLog: [null, "log.1", "log.5"],
});
const shutdowns = combine<ShutdownFacts>({
  zxid: [shutdownZxid],
  hasFinalSnapshot: booleans,
  hasInitializeFile: [undefined, ...booleans],
  isInNewestLog: [undefined, ...booleans],
  recoveredZxid: [undefined, 4n, shutdownZxid, 6n],
});
const allFacts = combine<LogFacts>({
  expectedId: [null, "A", unknownId, "lost"],
  wasDirectoryMissing: booleans,
  hasSynced: booleans,
  hasDataFiles: booleans,
  areLogsDeleted: [false],
  directory: [null, ...directories],
  shutdown: [null, ...shutdowns],
});

/** Describes the facts in the terms of the manual. */
function describeFacts({ expectedId, wasDirectoryMissing, hasSynced, directory }: LogFacts) {
  const expectations = { null: wasDirectoryMissing ? "unknown" : "none", [unknownId]: "unknown" };
  const ids = { [`${directory?.trustedId}`]: "trusted", [`${expectedId}`]: "expected", null: "none" };
  const logs = { [`${directory?.recordedLog}`]: "recorded", null: "none" };
  return {
    expects: (expectations as Record<string, string>)[`${expectedId}`] ?? "id",
    id: directory === null ? "unneeded" : (ids[`${directory.id}`] ?? "other"),
    log: logs[`${directory?.newestLog}`] ?? "other",
    synced: hasSynced ? "yes" : "no",
  };
}

/*
 * The table in src/core/storage/README.md. Each combination matches exactly one row.
 *
 * The column "votes" gives the member's vote after a crash, and then after a graceful shutdown if its data
 * ends before, at or after the zxid of the shutdown: Y for a normal vote, 0 for epoch 0. The column "final"
 * says when the member loads a final snapshot, unless there is an `initialize` file.
 */
const table = `
  expects     id                         log         synced  votes  final    backup  writes
  *           unneeded,expected,trusted  *           *       YYYY   never    yes     -
  id,unknown  none                       recorded    *       Y0YY   ifInLog  yes     assignExpectedId
  unknown     none                       other       *       Y0YY   ifInLog  no      recordNewestLog,assignExpectedId
  none        none                       recorded    *       YYYY   never    yes     assignExpectedId
  none        none                       none,other  *       YYYY   never    yes     assignId,expectId
  none        other                      *           *       YYYY   never    yes     expectId
  id,unknown  other                      *           no      Y0YY   ifInLog  no      expectId
  id,unknown  none                       none        no      Y0YY   ifInLog  no      assignId,expectId
  id          none                       other       no      Y0YY   ifInLog  no      assignId,expectId
  id,unknown  other                      *           yes     00Y0   always   no      -
  id,unknown  none                       none        yes     00Y0   always   no      assignId
  id          none                       other       yes     00Y0   always   no      assignId`;
const rows = table
  .trim()
  .split("\n")
  .slice(1)
  .map((line) => line.trim().split(/ +/))
  .map((cells) => ({ patterns: cells.slice(0, 4).map((cell) => cell.split(",")), outcome: cells.slice(4) }));

function lookUpVerdict(facts: LogFacts): LogVerdict {
  const terms = Object.values(describeFacts(facts));
  const matches = rows.filter(({ patterns }) =>
    patterns.every((pattern, i) => pattern[0] === "*" || pattern.includes(terms[i])),
  );
  if (matches.length !== 1) expect.fail(`${matches.length} rows match ${terms.join(" ")}`);
  const [votes, final, backup, idWrites] = matches[0].outcome;
  const { shutdown } = facts;
  const vote = votes[[undefined, 4n, shutdownZxid, 6n].indexOf(shutdown?.recoveredZxid)];

  const writes: string[] = [];
  if (facts.expectedId === null && terms[0] === "unknown") writes.push("expectUnknownId");
  if (terms[3] === "yes" && !facts.hasDataFiles) writes.push("resetEpoch");
  if (idWrites !== "-") writes.push(...idWrites.split(","));
  // The next start must not trust a directory that the shutdown has disproved.
  if (votes[0] === "Y" && vote === "0") writes.push("markLost");

  const checks: [boolean | undefined, boolean, LogVerdict["finalSnapshot"]][] = [
    [final !== "never" && shutdown?.hasFinalSnapshot === true, true, "skip"],
    [shutdown?.hasInitializeFile, false, "checkInitializeFile"],
    [final === "always" || shutdown?.isInNewestLog, true, "checkNewestLog"],
  ];
  const obstacle = checks.find(([actual, required]) => actual !== required);
  return {
    hasLostLogs: vote === "0",
    endsAtShutdown: shutdown?.recoveredZxid === shutdownZxid,
    canBackUp: backup === "yes",
    finalSnapshot: obstacle === undefined ? "load" : obstacle[0] === undefined ? obstacle[2] : "skip",
    writes: writes as MarkerWrite[],
  };
}

describe("decideLogTrust", () => {
  it("follows the manual's table for every combination of the facts", () => {
    for (const facts of allFacts) {
      const [actual, expected] = [decideLogTrust(facts), lookUpVerdict(facts)];
      if (!isDeepStrictEqual(actual, expected)) expect(actual, inspect(facts)).to.deep.equal(expected);
    }
  }).timeout(20_000);

  it("distrusts data whose logs were deleted, unless it reaches the shutdown", () => {
    const facts = { ...noFacts, hasSynced: true, hasDataFiles: true, areLogsDeleted: true };
    const shutdown = { zxid: shutdownZxid, hasFinalSnapshot: false, recoveredZxid: shutdownZxid };
    const variants = [{}, { shutdown }, { hasSynced: false }, { hasDataFiles: false }];
    const verdicts = variants.map((variant) => decideLogTrust({ ...facts, ...variant }).hasLostLogs);
    expect(verdicts).to.deep.equal([true, false, false, false]);
  });

  it("only appends writes as startup reads more facts", () => {
    for (const facts of allFacts) {
      const { expectedId, wasDirectoryMissing, shutdown } = facts;
      const steps: LogFacts[] = [
        noFacts,
        { ...noFacts, expectedId, wasDirectoryMissing },
        { ...facts, directory: null, shutdown: null },
        { ...facts, shutdown: null },
        {
          ...facts,
          shutdown: shutdown && { zxid: shutdown.zxid, hasFinalSnapshot: shutdown.hasFinalSnapshot },
        },
        facts,
      ];
      const writes = steps.map((step) => decideLogTrust(step).writes.join());
      if (writes.slice(1).some((later, i) => !later.startsWith(writes[i]))) expect.fail(inspect(facts));
    }
  }).timeout(20_000);
});

describe("isRecordedLogMissing", () => {
  for (const [title, recordedLog, names, isMissing] of [
    ["accepts the recorded log", "log.5", ["log.1", "log.5"], false],
    ["accepts a later log", "log.5", ["log.10"], false],
    ["accepts an empty directory if no log is recorded", "none", [], false],
    ["rejects logs that end earlier", "log.5", ["log.1", "directoryId"], true],
  ] as const)
    it(title, () => void expect(isRecordedLogMissing(recordedLog, names)).to.equal(isMissing));
});
