import { existsSync } from "node:fs";
import { formatHex } from "../../../protocol/longs.ts";
import { isDamage } from "../../core/storage/damage.ts";
import { snapshotZxid } from "../../core/storage/fileNames.ts";
import { describeEnd } from "../../core/storage/txnLogFormat.ts";
import type { StartWarning } from "../../core/storage/storageInterfaces.ts";
import { ZabraError, type ProblemCode } from "../../core/zabraError.ts";
import { shellWord } from "../../node/shellWord.ts";
import type { DataPlace } from "./dataPlace.ts";
import { asOwner, makeFolder } from "./ownerFindings.ts";
import type { Finding, FindingKind } from "./diagnosis.ts";
import { findLost, lossText } from "./lostTransactions.ts";
import type { RepairPlan } from "./planRepair.ts";
import type { Rehearsal } from "./rehearseStart.ts";
import type { SurveyedLog } from "./surveyLogs.ts";

const kindByCode: Readonly<Partial<Record<ProblemCode, FindingKind>>> = {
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
export interface Refusal {
  readonly place: DataPlace;
  readonly error: Error;
  /** Null if the doctor cannot repair it. */
  readonly plan: RepairPlan | null;
  readonly isRunning: boolean;
  readonly logs: readonly SurveyedLog[];
}

/** Describes why the server cannot start, which data would be lost, and what to do next. */
export async function refusalFinding(refusal: Refusal): Promise<Finding> {
  const { error } = refusal;
  const kind = (error instanceof ZabraError && kindByCode[error.code]) || "disk";
  return {
    kind,
    weight: "refused",
    cause:
      (error instanceof ZabraError ? error.reason : error.message) +
      (kind === "missing-log" ? ", and those between are missing" : ""),
    loss: await lossOf(refusal),
    next: nextOf(refusal),
  };
}

async function lossOf({ place, error, plan, logs }: Refusal): Promise<string> {
  if (plan === null)
    return error instanceof ZabraError && ["MIXED_FOLDERS", "MISSING_FOLDER"].includes(error.code)
      ? "nothing: the files are only where the server does not look for them"
      : "not known: the server has to read the files first";
  const { end, steps } = plan;
  const kept = `what is before is whole: ${keptText(end)}`;
  if (steps.every(({ kind }) => kind === "write")) {
    if (steps.length > 0) return `nothing of the data: ${keptText(end)}`;
    return `nothing, if the logs begin with the first transaction of all: they lead to ${keptText(end)}`;
  }
  const named = steps.map(({ path }) => snapshotZxid(path.slice(path.lastIndexOf("/") + 1))?.zxid ?? -1n);
  const namedZxid = named.reduce((one, other) => (one > other ? one : other), -1n);
  const lost = await findLost(logs, end.lastZxid, place.juteLengthMax);
  const again = place.isMember ? "; the leader sends them again if other members have them" : "";
  return `${lossText(lost, end.lastZxid, namedZxid)}${again}; ${kept}`;
}

/** Describes the state after startup. */
export function keptText({ tree, lastZxid }: Pick<Rehearsal, "tree" | "lastZxid">): string {
  return `${tree.nodeCount} znodes up to ${formatHex(lastZxid)}`;
}

function nextOf({ place, error, plan, isRunning }: Refusal): string {
  const repair = `zabra doctor ${place.words} --repair, unless a backup or another disk has the file: it shows its changes and asks first`;
  const save = `still has its data in memory, so save that first: ${place.saveCommand}`;
  // Prefer self-repair. After --repair, a member votes even though it may lack writes that it acknowledged.
  const repairsItself = place.isMember && isDamage(error);
  const byItself = "repairs itself once a majority without it has a leader";
  if (isRunning && repairsItself)
    return `if the server serves clients, it ${save}. After a start it ${byItself}. If that cannot be, stop it: ${repair}`;
  if (isRunning) return `the server ${save}`;
  if (plan !== null && plan.steps.length === 0)
    return (
      `if the snapshots are in another folder: zabra doctor <dataDir> --logs ${shellWord(place.dataLogDir)}; ` +
      `if there never was one: ${asOwner(place)}zabra -Dzookeeper.snapshot.trust.empty=true ${place.startWords}, once`
    );
  if (plan !== null && repairsItself)
    return `start it: it ${byItself}. If that cannot be, or it refuses: ${repair}`;
  if (plan !== null) return repair;
  const { snapshots, logs } = place.folders;
  const { code, file, advice } = error instanceof ZabraError ? error : {};
  if (code !== "MIXED_FOLDERS") return advice || "see the message of the server";
  return file?.startsWith(`${snapshots}/`) === true
    ? `${made(logs, place)}mv -n ${shellWord(snapshots)}/log.* ${shellWord(logs)}/`
    : `${made(snapshots, place)}mv -n ${shellWord(logs)}/snapshot.* ${shellWord(snapshots)}/`;
}

/** Returns a command prefix that creates the directory if it is missing. */
function made(folder: string, { dataDir }: DataPlace): string {
  return existsSync(folder) ? "" : `${makeFolder(folder, dataDir)} && `;
}

type FindingForm = Pick<Finding, "kind" | "weight" | "loss" | "next">;

/** Finding templates for known startup warnings. Other warnings are reported unchanged. */
const warningForms: Readonly<Record<StartWarning["code"], FindingForm>> = {
  TORN_LOG: { kind: "torn-log", weight: "note", loss: "nothing that was acknowledged", next: null },
  LATE_TRANSACTION: {
    kind: "member",
    weight: "todo",
    loss: "nothing if ZooKeeper logged them twice; otherwise not known: logs of two servers, or of one server at two times, seem to be mixed",
    next: "compare the znodes with another member or a backup before you rely on this folder",
  },
  DAMAGED_SNAPSHOT: {
    kind: "damaged-snapshot",
    weight: "todo",
    loss: "nothing: an older snapshot and the logs have it all",
    next: "start the server, which soon writes a new snapshot, and look at the disk with dmesg",
  },
  MISSING_DATA: {
    kind: "folder",
    weight: "todo",
    loss: "nothing yet: the server would start without data that it should have",
    next: "put the files where the server looks for them before it starts",
  },
};

/**
 * Finding template for a corrupt snapshot that prevents startup because the older files cannot replace it.
 */
const missedSnapshot: FindingForm = {
  kind: "damaged-snapshot",
  weight: "refused",
  loss: "nothing, if a backup or another disk has this file; otherwise what stands above",
  next: "look for a good copy of it first: with that, the server may start and lose nothing",
};

const possibleGapLoss =
  "not known: a new epoch follows a torn log, and no digest confirms that the log is complete. A member " +
  "therefore takes a snapshot from the leader";

/**
 * Converts startup warnings to findings. Ignores a torn log if the server is running, because it may be in
 * the middle of a write.
 */
export function warningFindings(start: Rehearsal, isRunning: boolean): Finding[] {
  const { warnings, refusal, hasPossibleGap } = start;
  return warnings.flatMap(({ message, reason = message, code, file }) => {
    // Reword the warning, because a dry run does not create anything.
    const cause = reason.replace("was missing and is made", "is missing, and a start would create it");
    let form = code && warningForms[code];
    if (isRunning && code === "TORN_LOG") return [];
    if (hasPossibleGap && code === "TORN_LOG") form = { ...warningForms.TORN_LOG, loss: possibleGapLoss };
    if (refusal !== null && code === "DAMAGED_SNAPSHOT") {
      if (refusal instanceof ZabraError && refusal.file === file) return [];
      form = missedSnapshot;
    }
    return [{ kind: "disk", weight: "note", loss: "nothing that is known", next: null, ...form, cause }];
  });
}

/** Reports corruption in logs that are not needed at startup because a newer snapshot covers them. */
export function olderDamage(logs: readonly SurveyedLog[], { snapshotZxid: loaded }: Rehearsal): Finding[] {
  return logs.slice(0, -1).flatMap(({ path, verdict, scan, lastZxid }) => {
    if (verdict !== "damaged" || loaded === null || (lastZxid ?? 0n) > loaded) return [];
    return [
      {
        kind: "damaged-log",
        weight: "note",
        cause: `log ${path} at offset ${scan.goodEnd} ${describeEnd(scan.end)}`,
        loss: `nothing: snapshot ${formatHex(loaded)} has all of it; only a restore to an earlier time would miss it`,
        next: null,
      },
    ];
  });
}
