import { existsSync } from "node:fs";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { parseSnapshotName } from "../../core/storage/fileNames.ts";
import { describeLogEnd } from "../../core/storage/logFormat.ts";
import { isCorruptionError } from "../../core/storage/repairPolicy.ts";
import type { StartupWarning } from "../../core/storage/types.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { ZabraError, type ZabraErrorCode } from "../../util/zabraError.ts";
import type { DataLocation } from "./dataLocation.ts";
import { formatMkdirCommand, getSudoPrefix } from "./directoryChecks.ts";
import type { DryRunResult } from "./dryRunStartup.ts";
import { describeLostTransactions, findLostTransactions, type LogSummary } from "./logAnalysis.ts";
import type { RepairPlan } from "./repair.ts";
import type { Finding, FindingKind } from "./reportFormat.ts";

const findingKindByErrorCode: Readonly<Partial<Record<ZabraErrorCode, FindingKind>>> = {
  DAMAGED_LOG: "damaged-log",
  DAMAGED_SNAPSHOT: "damaged-snapshot",
  NO_SNAPSHOT: "missing-snapshot",
  MISSING_FOLDER: "folder",
  MIXED_FOLDERS: "folder",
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
    next: describeNextStep(failure),
  };
}

async function describeDataLoss({ location, error, plan, logs }: StartupFailure): Promise<string> {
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
  return `${describeLostTransactions(lostTransactions, result.lastZxid, corruptSnapshotZxid)}${resendNote}; ${intactDataSummary}`;
}

/** Summarizes the recovered data as its znode count and last zxid. */
export function describeState({ tree, lastZxid }: Pick<DryRunResult, "tree" | "lastZxid">): string {
  return `${tree.nodeCount} znodes up to ${formatHex(lastZxid)}`;
}

function describeNextStep({ location, error, plan, isRunning }: StartupFailure): string {
  const repairHint =
    `zabra doctor ${location.doctorArgs} --repair, unless you can restore the file from a backup or ` +
    "another disk. The repair previews its changes and asks for confirmation";
  const backupHint = `still has its data in memory, so back up the data first: ${location.saveCommand}`;
  // Prefer the server's automatic repair, because after `zabra doctor --repair`, a member votes even though
  // it may be missing acknowledged writes.
  const canSelfRepair = location.isMember && isCorruptionError(error);
  const selfRepairHint = "repairs itself once a majority of the ensemble has elected a leader without it";
  if (isRunning && canSelfRepair)
    return (
      `if the server is serving clients, it ${backupHint}. After a restart, it ${selfRepairHint}. If that is not ` +
      `possible, stop the server and run: ${repairHint}`
    );
  if (isRunning) return `the server ${backupHint}`;
  if (plan !== null && plan.steps.length === 0)
    return (
      "if the snapshots are in another directory, run: zabra doctor <dataDir> --logs " +
      `${quoteShellArg(location.dataLogDir)}; if the server has never written a snapshot, start the ` +
      `server once with: ${getSudoPrefix(location)}zabra -Dzookeeper.snapshot.trust.empty=true ` +
      `${location.serverArgs}`
    );
  if (plan !== null && canSelfRepair)
    return (
      `start the server: it ${selfRepairHint}. If that is not possible, or if the server does not start, run: ` +
      `${repairHint}`
    );
  if (plan !== null) return repairHint;
  const { snapshots, logs } = location.dirs;
  const { code, file, advice: hint } = error instanceof ZabraError ? error : {};
  if (code !== "MIXED_FOLDERS") return hint || "see the server's error message";
  return file?.startsWith(`${snapshots}/`) === true
    ? `${getMkdirPrefix(logs, location)}mv -n ${quoteShellArg(snapshots)}/log.* ${quoteShellArg(logs)}/`
    : `${getMkdirPrefix(snapshots, location)}mv -n ${quoteShellArg(logs)}/snapshot.* ${quoteShellArg(snapshots)}/`;
}

/** Returns a command prefix that creates the directory if it is missing. */
function getMkdirPrefix(dir: string, { dataDir }: DataLocation): string {
  return existsSync(dir) ? "" : `${formatMkdirCommand(dir, dataDir)} && `;
}

type FindingTemplate = Pick<Finding, "kind" | "weight" | "loss" | "next">;

/** Finding templates for known startup warnings. Other warnings are reported unchanged. */
const warningTemplates: Readonly<Record<StartupWarning["code"], FindingTemplate>> = {
  TORN_LOG: { kind: "torn-log", weight: "note", loss: "no acknowledged writes are lost", next: null },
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
    loss: "none, because an older snapshot and the transaction logs contain all the data",
    next: "start the server, which soon writes a new snapshot, and check for disk errors with dmesg",
  },
  MISSING_DATA: {
    kind: "folder",
    weight: "todo",
    loss: "none yet, but the server would start with incomplete data",
    next: "move the files to the expected directory before you start the server",
  },
};

/**
 * Finding template for a corrupt snapshot that prevents startup because its data cannot be rebuilt from older
 * snapshots and logs.
 */
const requiredSnapshotTemplate: FindingTemplate = {
  kind: "damaged-snapshot",
  weight: "refused",
  loss: "none if you can restore this file from a backup or another disk; otherwise, see the finding above",
  next: "look for an intact copy of the file first, because it may allow the server to start without data loss",
};

const possibleGapLossMessage =
  "unknown, because a torn log is followed by a new epoch and no digest confirms that the log is " +
  "complete. An ensemble member recovers by fetching a snapshot from the leader";

/**
 * Converts startup warnings to findings. Ignores a torn log if the server is running, because a write may be
 * in progress.
 */
export function warningsToFindings(dryRun: DryRunResult, isRunning: boolean): Finding[] {
  const { warnings, error: startupError, hasPossibleGap } = dryRun;
  return warnings.flatMap(({ message, reason = message, code, file }) => {
    // Reword the warning, because a dry run does not create anything.
    const cause = reason.replace(
      "was missing and has been created",
      "is missing and would be created at startup",
    );
    let template = code && warningTemplates[code];
    if (isRunning && code === "TORN_LOG") return [];
    if (hasPossibleGap && code === "TORN_LOG")
      template = { ...warningTemplates.TORN_LOG, loss: possibleGapLossMessage };
    if (startupError !== null && code === "DAMAGED_SNAPSHOT") {
      if (startupError instanceof ZabraError && startupError.file === file) return [];
      template = requiredSnapshotTemplate;
    }
    return [{ kind: "disk", weight: "note", loss: "none detected", next: null, ...template, cause }];
  });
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
