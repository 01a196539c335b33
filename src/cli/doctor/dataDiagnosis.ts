import { charsetHint } from "../../core/jvm/strings.ts";
import { wallMs } from "../../node/realTime.ts";
import { findDirectoryOwner, formatOwner } from "../../server/disk/directoryLock.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { checkOversizedZnodes } from "../../server/runtime/limits/oversizedZnodes.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { assertLogsPresent } from "../scaling/bootstrapEnsemble.ts";
import type { DataLocation } from "./dataLocation.ts";
import { checkLayout, checkOwnership, checkReadability, listDir } from "./directoryChecks.ts";
import { checkDiskSpace } from "./diskSpaceChecks.ts";
import { checkOlderLogs, createFailureFinding, describeState, warningsToFindings } from "./dryRunFindings.ts";
import { dryRunStartup, type DryRunResult } from "./dryRunStartup.ts";
import { checkClocks, summarizeLogs, type LogSummary } from "./logAnalysis.ts";
import { planRepair } from "./repair.ts";
import type { Diagnosis, Finding } from "./reportFormat.ts";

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
  const owner =
    (await findDirectoryOwner(location.dataDir)) ?? (await findDirectoryOwner(location.dataLogDir));
  const lockOwner = owner === null ? null : formatOwner(owner);
  const missingLogsFinding = lockOwner === null ? checkMissingLogs(location) : null;
  if (missingLogsFinding !== null)
    return { name, findings: [missingLogsFinding], state: null, lockOwner, repair: null, dryRun: null };
  const { isEmpty, findings } = checkLayout(location);
  if (isEmpty) return { name, findings, state: null, lockOwner, repair: null, dryRun: null };
  findings.push(...(await checkOwnershipAndDiskSpace(location)));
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
      const next =
        findings.length === 0 ? "fix the file permissions, or check for disk errors with dmesg" : null;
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
    return { kind: "missing-log", weight: "refused", cause: error.reason, loss, next: error.advice };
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
  findings.push(...checkZnodeSizes(dryRun, location));
  if (location.isMember) findings.push(...checkEpochFiles(location));
  return { findings: [...findings, ...clockFindings], state: describeState(dryRun), repair: null, dryRun };
}

function createDigestFinding(
  zxid: string,
  { tree }: DryRunResult,
  isRunning: boolean,
  { digestCommand }: DataLocation,
): Finding {
  if (tree.hasDeferredDigests || tree.hasNonAsciiPaths())
    return {
      kind: "digest",
      weight: "todo",
      cause:
        `the digest at transaction ${zxid} cannot be verified: ${charsetHint}; otherwise, a data file ` +
        "has been modified",
      loss: "none if the mismatch is caused by the charset; otherwise, some znodes may be incorrect or missing",
      next: "run zabra export on this directory and on another member's data directory, and compare the results",
    };
  return {
    kind: "digest",
    weight: "todo",
    cause: `digest mismatch at transaction ${zxid}: a file has been modified or belongs to another server`,
    loss: "unknown, but some znodes may be incorrect or missing",
    next: isRunning
      ? "compare the digests of all members, and restore a backup on any member that differs; to print " +
        `this server's digest, run: ${digestCommand}`
      : "use another member's data directory, or restore a backup; zabra restore previews the changes " +
        "before applying them",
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
  return [{ kind: "configuration", weight, cause: notice.reason, loss: "none", next: notice.hint }];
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
