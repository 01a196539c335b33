import { charsetHint } from "../../core/java/jvmCharset.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { ownerText } from "../../server/disk/folderOwner.ts";
import { userOfFolder } from "../../server/disk/folderLock.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { checkOversizedZnodes } from "../../server/limits/oversizedZnodes.ts";
import { refuseLostLogs } from "../scaling/founding.ts";
import { wallMs } from "../../node/realTime.ts";
import { clockFindings } from "./clockFindings.ts";
import type { DataPlace } from "./dataPlace.ts";
import type { Diagnosis, Finding } from "./diagnosis.ts";
import { layoutFindings, namesIn } from "./layoutFindings.ts";
import { ownerFindings } from "./ownerFindings.ts";
import { planRepair } from "./planRepair.ts";
import { reachFinding } from "./reachFinding.ts";
import { rehearseStart, type Rehearsal } from "./rehearseStart.ts";
import { keptText, olderDamage, refusalFinding, warningFindings } from "./startFindings.ts";
import { surveyLogs, type SurveyedLog } from "./surveyLogs.ts";
import { volumeFindings } from "./volumeFindings.ts";

/** Maximum number of attempts to read a directory that a running server is modifying. */
const triesMax = 3;

/**
 * The diagnosis for a data directory, with the startup dry run that produced it. `start` is null if there is
 * no data.
 */
export interface DataDiagnosis extends Diagnosis {
  readonly start: Rehearsal | null;
}

/** Examines a server's data without modifying it. Safe to call while the server is running. */
export async function examineData(name: string, place: DataPlace): Promise<DataDiagnosis> {
  const unread = reachFinding(place);
  if (unread !== null)
    return { name, findings: [unread], state: null, usedBy: null, repair: null, start: null };
  const user = (await userOfFolder(place.dataDir)) ?? (await userOfFolder(place.dataLogDir));
  const usedBy = user === null ? null : ownerText(user);
  const lostLogs = usedBy === null ? findLostLogs(place) : null;
  if (lostLogs !== null)
    return { name, findings: [lostLogs], state: null, usedBy, repair: null, start: null };
  const { isEmpty, findings } = layoutFindings(place);
  if (isEmpty) return { name, findings, state: null, usedBy, repair: null, start: null };
  findings.push(...(await surroundings(place)));
  for (let tries = 1; ; tries++) {
    const last = tries === triesMax || usedBy === null;
    try {
      const logs = await surveyLogs(place);
      const start = await rehearseStart(place, []);
      if (start.refusal !== null && !last) continue;
      return { name, usedBy, ...(await judge(place, logs, start, findings, usedBy !== null)) };
    } catch (error) {
      if (!last) continue;
      const cause = `the files cannot be read: ${errorText(error)}`;
      const next =
        findings.length === 0 ? "correct the rights of the file, or look at the disk with dmesg" : null;
      findings.push({ kind: "disk", weight: "refused", cause, loss: "not known", next });
      return { name, findings, state: null, usedBy, repair: null, start: null };
    }
  }
}

/** Unlike other servers, a member of an automatically scaled ensemble does not start without its logs. */
function findLostLogs(place: DataPlace): Finding | null {
  if (!process.env["ZABRA_MEMBER_ADDRESS"]) return null;
  try {
    refuseLostLogs(place);
    return null;
  } catch (error) {
    // The other checks report a directory that cannot be read.
    if (!(error instanceof ZabraError)) return null;
    const loss =
      "nothing if the logs come back or a leader has the data; otherwise the writes after the last snapshot";
    return { kind: "missing-log", weight: "refused", cause: error.reason, loss, next: error.advice };
  }
}

/** Checks file ownership and free disk space. */
async function surroundings(place: DataPlace): Promise<Finding[]> {
  const [snapshots, logs] = await Promise.all(
    [place.folders.snapshots, place.folders.logs].map((folder) =>
      nodeFileSystem.list(folder).then(
        (entries) => entries ?? [],
        () => [],
      ),
    ),
  );
  return [
    ...(await ownerFindings(place, async (folder) => namesIn(folder) ?? [])),
    ...(await volumeFindings(place, snapshots, logs)),
  ];
}

async function judge(
  place: DataPlace,
  logs: readonly SurveyedLog[],
  start: Rehearsal,
  around: readonly Finding[],
  isRunning: boolean,
): Promise<Pick<DataDiagnosis, "findings" | "state" | "repair" | "start">> {
  const findings = [...around];
  const clocks = clockFindings(logs, wallMs());
  const { refusal: error } = start;
  if (error !== null) {
    const plan = await planRepair(place, start);
    const refusal = { place, error, plan, isRunning, logs };
    findings.unshift(
      await refusalFinding(refusal),
      ...warningFindings(start, isRunning).filter(({ weight }) => weight !== "note"),
    );
    const repair = plan === null || plan.steps.length === 0 ? null : plan;
    return { findings: [...findings, ...clocks], state: null, repair, start };
  }
  findings.push(...warningFindings(start, isRunning), ...olderDamage(logs, start));
  if (start.unfitZxid !== null) findings.push(digestFinding(start.unfitZxid, start, isRunning, place));
  findings.push(...sizeFindings(start, place));
  if (place.isMember) findings.push(...epochFindings(place));
  return { findings: [...findings, ...clocks], state: keptText(start), repair: null, start };
}

function digestFinding(
  zxid: string,
  { tree }: Rehearsal,
  isRunning: boolean,
  { digestCommand }: DataPlace,
): Finding {
  if (tree.owesDigests || tree.hasNonAsciiPaths())
    return {
      kind: "digest",
      weight: "todo",
      cause: `the digest at transaction ${zxid} cannot be verified: ${charsetHint}; otherwise a file has changed`,
      loss: "none if the charset is the cause; otherwise some znodes may be wrong or missing",
      next: "run zabra export on this directory and on another member's, and compare the results",
    };
  return {
    kind: "digest",
    weight: "todo",
    cause: `the znodes do not fit the digest at transaction ${zxid}: a file has changed, or belongs to another server`,
    loss: "not known: some znodes may be wrong or missing",
    next: isRunning
      ? `compare the digests of all members, and restore a backup where they differ; here: ${digestCommand}`
      : "take the folder of another member or a backup; zabra restore shows what differs before it changes anything",
  };
}

/**
 * Reports oversized znodes. Without a configuration, this is only a note, because the server's limit may be
 * higher than the assumed default.
 */
function sizeFindings({ tree }: Rehearsal, { maxBuffer }: DataPlace): Finding[] {
  const notice = checkOversizedZnodes(tree, maxBuffer.bytes);
  if (notice === null) return [];
  const weight = maxBuffer.isKnown ? "todo" : "note";
  return [{ kind: "configuration", weight, cause: notice.reason, loss: "nothing", next: notice.advice }];
}

/** Reports a missing epoch file. The server recreates it at startup from the latest transaction. */
function epochFindings({ folders }: DataPlace): Finding[] {
  const names = namesIn(folders.snapshots) ?? [];
  const missing = ["acceptedEpoch", "currentEpoch"].filter((name) => !names.includes(name));
  if (missing.length !== 1) return [];
  return [
    {
      kind: "epochs",
      weight: "note",
      cause: `${folders.snapshots}/${missing[0]} is missing; a start writes it again, with the epoch of the newest transaction`,
      loss: "nothing, as long as most of the other members still have theirs",
      next: null,
    },
  ];
}
