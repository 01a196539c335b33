import { existsSync } from "node:fs";
import { basename } from "node:path";
import { formatHex, getCounter } from "../../../protocol/zxidAndHex.ts";
import { charsetHint } from "../../core/jvm/strings.ts";
import { highSequence, maxSequence } from "../../core/requests/writes/sequenceLimit.ts";
import { isCorruptionError } from "../../core/storage/errors.ts";
import { finalSnapshotPrefix, parseSnapshotName } from "../../core/storage/fileNames.ts";
import { findMisnamedSnapshot } from "../../core/storage/misnamedSnapshots.ts";
import { describeLogEnd } from "../../core/storage/logFormat.ts";
import type { StartupWarning } from "../../core/storage/types.ts";
import { wallMs } from "../../node/realTime.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { findDirectoryOwner, findPathOwner, formatOwner } from "../../server/disk/directoryLock.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { checkOversizedZnodes } from "../../server/runtime/limits/oversizedZnodes.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { resyncCondition } from "../../util/recoveryAdvice.ts";
import { ZabraError, type ZabraErrorCode } from "../../util/zabraError.ts";
import { assertLogsPresent } from "../scaling/bootstrapEnsemble.ts";
import type { DataLocation } from "./dataLocation.ts";
import {
  checkAssumedLogDir,
  checkLayout,
  checkRunningLogDir,
  checkOwnership,
  checkReadability,
  formatMkdirCommand,
  getSudoPrefix,
  listDir,
} from "./directoryChecks.ts";
import { createDeletedFilesFinding, findMissingDirs, hasDeletedFiles } from "./deletedFileChecks.ts";
import { checkDiskSpace, checkDiskWrites } from "./diskSpaceChecks.ts";
import { dryRunStartup, type DryRunResult } from "./dryRunStartup.ts";
import { formatResyncSteps, type Remedy } from "./remedy.ts";
import { planRepair, type RepairPlan } from "./repair.ts";
import type { Diagnosis, Finding, FindingKind } from "./reportFormat.ts";
import {
  checkClocks,
  describeLostTransactions,
  findLostTransactions,
  summarizeLogs,
  type LogSummary,
} from "./txnLogChecks.ts";

/** Maximum number of attempts to read a directory that a running server is modifying. */
const maxReadAttempts = 3;

/**
 * The diagnosis for a data directory, with the startup dry run that produced it. `dryRun` is null if there is
 * no data.
 */
export interface DataDiagnosis extends Diagnosis {
  readonly dryRun: DryRunResult | null;
}

/** Examines a server's data without modifying it. Safe to call while the server is running. */
export async function diagnoseData(name: string, location: DataLocation): Promise<DataDiagnosis> {
  const accessFinding = checkReadability(location);
  if (accessFinding !== null)
    return { name, findings: [accessFinding], state: null, lockOwner: null, repair: null, dryRun: null };
  const findOwner = async (): ReturnType<typeof findDirectoryOwner> =>
    (await findPathOwner(location.dataDir)) ??
    (await findDirectoryOwner(location.dataDir)) ??
    findDirectoryOwner(location.dataLogDir);
  const owner = await findOwner();
  const lockOwner = owner === null ? null : formatOwner(owner);
  const hasDeletedDir = owner?.storedZxid !== undefined && findMissingDirs(location).length > 0;
  const soleFinding =
    checkRunningLogDir(location, (await findPathOwner(location.dataDir))?.logDir) ??
    (hasDeletedDir ? createDeletedFilesFinding(location) : null);
  if (soleFinding !== null)
    return { name, findings: [soleFinding], state: null, lockOwner, repair: null, dryRun: null };
  const diagnosis = await examineFiles(name, location, lockOwner);
  // The running server still has the writes, so the advice for a failed start does not apply.
  if (owner?.storedZxid !== undefined && getErrorCode(diagnosis.dryRun?.error) === "MISSING_LOGS")
    return { ...diagnosis, findings: [createDeletedFilesFinding(location)] };
  if (!(await hasDeletedFiles(diagnosis, owner, findOwner)))
    return { ...diagnosis, findings: [...checkAssumedLogDir(location), ...diagnosis.findings] };
  // The findings about an empty directory assume that no server has written to it.
  const otherFindings = diagnosis.dryRun === null ? [] : diagnosis.findings;
  return { ...diagnosis, findings: [createDeletedFilesFinding(location), ...otherFindings] };
}

async function examineFiles(
  name: string,
  location: DataLocation,
  lockOwner: string | null,
): Promise<DataDiagnosis> {
  const missingLogsFinding = lockOwner === null ? checkMissingLogs(location) : null;
  if (missingLogsFinding !== null)
    return { name, findings: [missingLogsFinding], state: null, lockOwner, repair: null, dryRun: null };
  const layout = checkLayout(location, lockOwner !== null);
  // The dry run reports a snapshot with a wrong name.
  if (
    layout.isEmpty &&
    (await findMisnamedSnapshot(nodeFileSystem, location.dirs.snapshots).catch(() => null)) === null
  )
    return { name, findings: layout.findings, state: null, lockOwner, repair: null, dryRun: null };
  const findings = layout.isEmpty ? [] : layout.findings;
  findings.push(...(await checkOwnershipAndDiskSpace(location)));
  // A server releases its lock when a write fails. While it holds the lock, the disk works or hangs.
  if (lockOwner === null) findings.push(...(await checkDiskWrites(location)));
  for (let attempt = 1; ; attempt++) {
    const isLastAttempt = attempt === maxReadAttempts || lockOwner === null;
    try {
      const logs = await summarizeLogs(location);
      const dryRun = await dryRunStartup(location, []);
      if (dryRun.error !== null && !isLastAttempt) continue;
      return {
        name,
        lockOwner,
        ...(await evaluateDryRun(location, logs, dryRun, findings, lockOwner !== null)),
      };
    } catch (error) {
      if (!isLastAttempt) continue;
      const cause = `cannot read the data files: ${getErrorMessage(error)}`;
      const next: Remedy | null = findings.length === 0 ? { type: "checkDisk" } : null;
      findings.push({ kind: "disk", weight: "refused", cause, loss: "unknown", next });
      return { name, findings, state: null, lockOwner, repair: null, dryRun: null };
    }
  }
}

/**
 * Reports missing transaction logs on a member of an automatically scaled ensemble. Unlike other servers,
 * these members do not start without their logs.
 */
function checkMissingLogs(location: DataLocation): Finding | null {
  if (!process.env["ZABRA_MEMBER_ADDRESS"]) return null;
  try {
    assertLogsPresent(location);
    return null;
  } catch (error) {
    // An unreadable directory is reported by other checks.
    if (!(error instanceof ZabraError)) return null;
    const loss =
      "none if you restore the logs or the leader has the data; otherwise, all writes since the last " +
      "snapshot are lost";
    return {
      kind: "missing-log",
      weight: "refused",
      cause: error.reason,
      loss,
      next: { type: "mountLogs", hint: error.advice },
    };
  }
}

/** Checks file ownership and free disk space. */
async function checkOwnershipAndDiskSpace(location: DataLocation): Promise<Finding[]> {
  const [snapshots, logs] = await Promise.all(
    [location.dirs.snapshots, location.dirs.logs].map((dir) =>
      nodeFileSystem.list(dir).then(
        (entries) => entries ?? [],
        () => [],
      ),
    ),
  );
  return [
    ...(await checkOwnership(location, async (dir) => listDir(dir) ?? [])),
    ...(await checkDiskSpace(location, snapshots, logs)),
  ];
}

async function evaluateDryRun(
  location: DataLocation,
  logs: readonly LogSummary[],
  dryRun: DryRunResult,
  environmentFindings: readonly Finding[],
  isRunning: boolean,
): Promise<Pick<DataDiagnosis, "findings" | "state" | "repair" | "dryRun">> {
  const findings = [...environmentFindings];
  const clockFindings = checkClocks(logs, wallMs());
  const { error } = dryRun;
  if (error !== null) {
    const plan = await planRepair(location, dryRun);
    const failure = { location, error, plan, isRunning, logs };
    findings.unshift(
      await createFailureFinding(failure),
      ...warningsToFindings(dryRun, isRunning).filter(({ weight }) => weight !== "note"),
    );
    const repair = plan === null || plan.steps.length === 0 ? null : plan;
    return { findings: [...findings, ...clockFindings], state: null, repair, dryRun };
  }
  findings.push(...warningsToFindings(dryRun, isRunning), ...checkOlderLogs(logs, dryRun));
  if (dryRun.mismatchZxid !== null)
    findings.push(createDigestFinding(dryRun.mismatchZxid, dryRun, isRunning, location));
  findings.push(...checkZnodeSizes(dryRun, location), ...checkSequenceCounters(dryRun));
  if (location.isMember) findings.push(...checkEpochFiles(location));
  return { findings: [...findings, ...clockFindings], state: describeState(dryRun), repair: null, dryRun };
}

function createDigestFinding(
  zxid: string,
  { tree }: DryRunResult,
  isRunning: boolean,
  location: DataLocation,
): Finding {
  if (tree.hasDeferredDigests || tree.hasNonAsciiPaths())
    return {
      kind: "digest",
      weight: "todo",
      cause:
        `the digest at transaction ${zxid} cannot be verified, and the cause is unknown. A data file may ` +
        `have been modified; ${charsetHint}`,
      loss: "none if the mismatch is caused by the charset; otherwise, some znodes may be incorrect or missing",
      next: "run zabra export on this directory and on another member's data directory, and compare the results",
    };
  return {
    kind: "digest",
    weight: "todo",
    cause: `digest mismatch at transaction ${zxid}: the cause is unknown. A file may have been modified, or may belong to another server`,
    loss: "unknown, but some znodes may be incorrect or missing",
    next: !location.isMember
      ? "restore a backup; zabra restore previews the changes before applying them"
      : isRunning
        ? { type: "compareDigests", location }
        : `if ${resyncCondition}, ${formatResyncSteps(location)}`,
  };
}

/**
 * Reports znodes larger than jute.maxbuffer. Without a zoo.cfg, the finding is only a note, because the
 * actual limit may be higher than the default.
 */
function checkZnodeSizes({ tree }: DryRunResult, { maxBuffer }: DataLocation): Finding[] {
  const notice = checkOversizedZnodes(tree, maxBuffer.bytes);
  if (notice === null) return [];
  const weight = maxBuffer.isKnown ? "todo" : "note";
  return [
    {
      kind: "configuration",
      weight,
      cause: notice.reason,
      loss: "none",
      next: { type: "notice", hint: notice.hint, code: null },
    },
  ];
}

const maxReportedCounters = 5;

/** Reports the parents that have used up their sequence numbers, or soon will. */
function checkSequenceCounters({ tree }: DryRunResult): Finding[] {
  return tree.findHighSequenceCounters(highSequence, maxReportedCounters).map(({ path, counter }) => ({
    kind: "sequence",
    weight: "todo",
    cause:
      counter === maxSequence
        ? `the sequence counter of ${path} has stopped at ${maxSequence}`
        : `the sequence counter of ${path} is at ${counter}, and stops at ${maxSequence}`,
    loss:
      "none, but at the limit, sequential creates under that znode fail, which stops locks and queues. " +
      "ZooKeeper reuses numbers instead",
    next:
      path === "/"
        ? "if clients create sequential znodes there, configure them to use another parent znode"
        : `if clients create sequential znodes there, stop them when ${path} has no children, and then ` +
          "delete that znode and create it again with the same data and ACL",
  }));
}

/** Reports a missing epoch file. The server recreates it at startup from the latest transaction. */
function checkEpochFiles({ dirs }: DataLocation): Finding[] {
  const names = listDir(dirs.snapshots) ?? [];
  const missingFileNames = ["acceptedEpoch", "currentEpoch"].filter((name) => !names.includes(name));
  if (missingFileNames.length !== 1) return [];
  return [
    {
      kind: "epochs",
      weight: "note",
      cause:
        `${dirs.snapshots}/${missingFileNames[0]} is missing; the server recreates it at startup from the ` +
        "epoch of the latest transaction",
      loss: "none, as long as a majority of the other members still have their epoch files",
      next: null,
    },
  ];
}

const findingKindByErrorCode: Readonly<Partial<Record<ZabraErrorCode, FindingKind>>> = {
  DAMAGED_LOG: "damaged-log",
  DAMAGED_SNAPSHOT: "damaged-snapshot",
  NO_SNAPSHOT: "missing-snapshot",
  MISSING_FOLDER: "folder",
  MIXED_FOLDERS: "folder",
  MISSING_LOGS: "folder",
  MEMBER_DATA: "folder",
  GAP: "missing-log",
  EPOCHS: "epochs",
  NO_DATABASE: "folder",
  IN_USE: "running",
};

/** A startup failure and the information needed to suggest a fix. */
export interface StartupFailure {
  readonly location: DataLocation;
  readonly error: Error;
  /** Null if `zabra doctor` cannot repair the failure. */
  readonly plan: RepairPlan | null;
  readonly isRunning: boolean;
  readonly logs: readonly LogSummary[];
}

/** Describes why the server cannot start, which data would be lost, and what to do next. */
export async function createFailureFinding(failure: StartupFailure): Promise<Finding> {
  const { error } = failure;
  const kind = (error instanceof ZabraError && findingKindByErrorCode[error.code]) || "disk";
  return {
    kind,
    weight: "refused",
    cause:
      (error instanceof ZabraError ? error.reason : error.message) +
      (kind === "missing-log" ? ", and the transactions in between are missing" : ""),
    loss: await describeDataLoss(failure),
    next: chooseRemedy(failure),
  };
}

async function describeDataLoss({ location, error, plan, logs }: StartupFailure): Promise<string> {
  if (plan === null && hasFilesInBothDirs(location, error))
    return "unknown, because the files in the two directories can belong to different histories";
  if (getErrorCode(error) === "MISSING_LOGS")
    return "none if the logs still exist; otherwise, the writes since the last snapshot";
  if (getErrorCode(error) === "MEMBER_DATA") return "none, because the files are intact";
  if (plan === null)
    return error instanceof ZabraError && ["MIXED_FOLDERS", "MISSING_FOLDER"].includes(error.code)
      ? "none, because the files are intact and only need to be moved to where the server expects them"
      : "unknown until the server can read the files";
  const { result, steps } = plan;
  const intactDataSummary = `all earlier data is intact: ${describeState(result)}`;
  if (steps.every(({ kind }) => kind === "write")) {
    if (steps.length > 0) return `none; the data is intact: ${describeState(result)}`;
    return `none if the logs begin with the very first transaction; replaying them yields ${describeState(result)}`;
  }
  const snapshotZxids = steps.map(
    ({ path }) => parseSnapshotName(path.slice(path.lastIndexOf("/") + 1))?.zxid ?? -1n,
  );
  const corruptSnapshotZxid = snapshotZxids.reduce((a, b) => (a > b ? a : b), -1n);
  const lostTransactions = await findLostTransactions(logs, result.lastZxid, location.maxJuteLength);
  const resendNote = location.isMember
    ? "; the leader will resend these transactions if the other members have them"
    : "";
  const finalSnapshot = listDir(location.dirs.snapshots)?.find((name) =>
    name.startsWith(finalSnapshotPrefix),
  );
  const finalSnapshotNote =
    finalSnapshot === undefined
      ? ""
      : `. ${finalSnapshot} may still have the lost transactions, so after a repair, follow the doctor's next ` +
        "step before you start the server";
  const lossSummary = describeLostTransactions(lostTransactions, result.lastZxid, corruptSnapshotZxid);
  return `${lossSummary}${resendNote}; ${intactDataSummary}${finalSnapshotNote}`;
}

/** Summarizes the recovered data as its znode count and last zxid. */
export function describeState({ tree, lastZxid }: Pick<DryRunResult, "tree" | "lastZxid">): string {
  return `${tree.nodeCount} znodes up to ${formatHex(lastZxid)}`;
}

function chooseRemedy({ location, error, plan, isRunning }: StartupFailure): Remedy {
  // Prefer the server's automatic repair, because after `zabra doctor --repair`, a member votes even though
  // it may be missing acknowledged writes.
  const canSelfRepair = location.isMember && isCorruptionError(error);
  if (isRunning) return { type: canSelfRepair ? "backUpAndSelfRepair" : "backUp", location };
  if (plan?.steps.length === 0)
    return { type: "trustEmptySnapshot", location, sudoPrefix: getSudoPrefix(location) };
  if (plan !== null) return { type: canSelfRepair ? "selfRepair" : "repair", location };
  const { snapshots, logs } = location.dirs;
  const { code, file, advice: hint } = error instanceof ZabraError ? error : {};
  if (code !== "MIXED_FOLDERS") return hint || "see the server's error message";
  if (hint && hasFilesInBothDirs(location, error)) return hint;
  const command =
    file?.startsWith(`${snapshots}/`) === true
      ? `${getMkdirPrefix(logs, location)}mv -n ${quoteShellArg(snapshots)}/log.* ${quoteShellArg(logs)}/`
      : `${getMkdirPrefix(snapshots, location)}mv -n ${quoteShellArg(logs)}/snapshot.* ${quoteShellArg(snapshots)}/`;
  return { type: "shell", command };
}

/** Returns true if misplaced files cannot be moved, because their directory has files of the same kind. */
function hasFilesInBothDirs({ dirs: { snapshots, logs } }: DataLocation, error: Error): boolean {
  if (!(error instanceof ZabraError) || error.code !== "MIXED_FOLDERS") return false;
  const [targetDir, prefix] =
    error.file?.startsWith(`${snapshots}/`) === true ? [logs, "log."] : [snapshots, "snapshot."];
  return (listDir(targetDir) ?? []).some((name) => name.startsWith(prefix));
}

/** Returns a command prefix that creates the directory if it is missing. */
function getMkdirPrefix(dir: string, { dataDir }: DataLocation): string {
  return existsSync(dir) ? "" : `${formatMkdirCommand(dir, dataDir)} && `;
}

type FindingTemplate = Pick<Finding, "kind" | "weight" | "loss" | "next">;

/** Finding templates for known startup warnings. Other warnings are reported unchanged. */
const warningTemplates: Readonly<Record<StartupWarning["code"], FindingTemplate>> = {
  TORN_LOG: { kind: "torn-log", weight: "note", loss: "no acknowledged writes are lost", next: null },
  UNUSED_LOG: {
    kind: "torn-log",
    weight: "note",
    loss: "none if a crash left this log; otherwise, the transactions missing before its zxid are lost",
    next: null,
  },
  LATE_TRANSACTION: {
    kind: "member",
    weight: "todo",
    loss:
      "none if ZooKeeper logged the same transactions twice; otherwise unknown, because the logs " +
      "appear to come from different servers or from different points in time",
    next: "compare the znodes with another member or a backup before using this directory",
  },
  DAMAGED_SNAPSHOT: {
    kind: "damaged-snapshot",
    weight: "todo",
    loss: "none, because the other files contain all the data",
    next: { type: "rewriteSnapshot" },
  },
  REPLACED_LOGS: {
    kind: "folder",
    weight: "todo",
    loss: "none",
    next: "check that this is the dataLogDir in zoo.cfg, and that it is on a mounted, persistent volume",
  },
  MISSING_DATA: {
    kind: "folder",
    weight: "todo",
    loss: "none yet, but the server would start with incomplete data",
    next: "before you start the server, mount or restore the missing files, without overwriting any existing file",
  },
};

/**
 * Finding template for a corrupt snapshot that prevents startup because its data cannot be rebuilt from older
 * snapshots and logs.
 */
const requiredSnapshotTemplate: FindingTemplate = {
  kind: "damaged-snapshot",
  weight: "refused",
  loss: "none if you can restore an exact copy of this file; otherwise, see the finding above",
  next: "look for an intact copy of the file first, because it may allow the server to start without data loss",
};

/**
 * Finding template for an incomplete snapshot that startup does not need. ZooKeeper writes a snapshot under
 * its final name, so it leaves such a file whenever it is killed during a snapshot.
 */
const incompleteSnapshotTemplate: FindingTemplate = {
  ...warningTemplates.DAMAGED_SNAPSHOT,
  weight: "note",
  next: "none if ZooKeeper was stopped while it wrote this snapshot; otherwise, check the disk",
};

/**
 * Finding template for a skipped snapshot from the start of an epoch. No log contains its zxid, so only a
 * later digest can show that the logs cover it.
 */
const epochSnapshotTemplate: FindingTemplate = {
  ...warningTemplates.DAMAGED_SNAPSHOT,
  loss:
    "none if the logs have digests (ZooKeeper 3.6 or later, with digest.enabled); otherwise unknown, because " +
    "the snapshot may have come from a leader",
  next: "check the disk, and compare the znodes with another member before using this directory",
};

function selectSkippedSnapshotTemplate(file: string, dryRun: DryRunResult): FindingTemplate {
  if (getCounter(parseSnapshotName(basename(file))?.zxid ?? 0n) === 0) return epochSnapshotTemplate;
  return dryRun.truncatedSnapshots.includes(file)
    ? incompleteSnapshotTemplate
    : warningTemplates.DAMAGED_SNAPSHOT;
}

const possibleGapLossMessage =
  "unknown, because a torn log is followed by a new epoch and no digest confirms that the log is " +
  "complete. An ensemble member recovers by fetching a snapshot from the leader";

/**
 * Converts startup warnings to findings. Ignores a torn log if the server is running, because a write may be
 * in progress.
 */
export function warningsToFindings(dryRun: DryRunResult, isRunning: boolean): Finding[] {
  const { warnings, error: startupError, hasPossibleGap } = dryRun;
  return warnings.flatMap(
    ({ message, reason = message, dryRunReason: cause = reason, code, file, advice }) => {
      let template = code && warningTemplates[code];
      if (template && advice !== undefined) template = { ...template, next: advice };
      if (isRunning && code === "TORN_LOG") return [];
      if (hasPossibleGap && code === "TORN_LOG")
        template = { ...warningTemplates.TORN_LOG, loss: possibleGapLossMessage };
      if (startupError !== null && code === "DAMAGED_SNAPSHOT") {
        if (startupError instanceof ZabraError && startupError.file === file) return [];
        template = requiredSnapshotTemplate;
      } else if (code === "DAMAGED_SNAPSHOT") template = selectSkippedSnapshotTemplate(file ?? "", dryRun);
      return [{ kind: "disk", weight: "note", loss: "none detected", next: null, ...template, cause }];
    },
  );
}

/** Reports corruption in logs that are not needed at startup because a newer snapshot covers them. */
export function checkOlderLogs(logs: readonly LogSummary[], { snapshotZxid }: DryRunResult): Finding[] {
  return logs.slice(0, -1).flatMap(({ path, tailStatus, scan, lastZxid }) => {
    if (tailStatus !== "damaged" || snapshotZxid === null || (lastZxid ?? 0n) > snapshotZxid) return [];
    return [
      {
        kind: "damaged-log",
        weight: "note",
        cause: `log ${path} at offset ${scan.validEndOffset} ${describeLogEnd(scan.end)}`,
        loss:
          `none, because snapshot ${formatHex(snapshotZxid)} supersedes this log; only restores to an ` +
          "earlier point in time are affected",
        next: null,
      },
    ];
  });
}
