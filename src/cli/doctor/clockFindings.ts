import { formatHex } from "../../../protocol/longs.ts";
import type { Finding } from "./diagnosis.ts";
import { clockSlackMs, type SurveyedLog } from "./surveyLogs.ts";

const next = "compare the clocks of all servers with the right time: timedatectl, or chronyc tracking";

/**
 * Compares transaction timestamps with each other, with the file modification times, and with the system
 * clock.
 */
export function clockFindings(logs: readonly SurveyedLog[], nowMs: number): Finding[] {
  const findings: Finding[] = [];
  const newest = logs.findLast(({ lastZxid }) => lastZxid !== null);
  if (newest !== undefined && newest.lastTimeMs > nowMs + clockSlackMs)
    findings.push({
      kind: "clock",
      weight: "todo",
      cause: `the newest transaction in ${newest.path} is from ${timeText(newest.lastTimeMs)}, and this machine's clock says ${timeText(nowMs)}`,
      loss: "nothing is lost; times of znodes are wrong, and a restore to a time goes by them",
      next,
    });
  else if (newest !== undefined && newest.lastTimeMs > newest.changedMs + clockSlackMs)
    findings.push({
      kind: "clock",
      weight: "note",
      cause: `${newest.path} was written at ${timeText(newest.changedMs)} by this machine's clock, and its newest transaction is from ${timeText(newest.lastTimeMs)}`,
      loss: "nothing is lost; this clock was behind that of the leader, or has jumped",
      next,
    });
  const jumps = logs.flatMap(({ jump, path }) => (jump === null ? [] : [{ ...jump, path }]));
  const widest = jumps.toSorted((one, other) => spanOf(other) - spanOf(one)).at(0);
  if (widest !== undefined)
    findings.push({
      kind: "clock",
      weight: "note",
      cause: `the clock jumped back from ${timeText(widest.fromMs)} to ${timeText(widest.toMs)} at transaction ${formatHex(widest.zxid)} in ${widest.path}`,
      loss: "nothing is lost; a restore to a time in between takes the state that fits most transactions, and names the others",
      next: null,
    });
  return findings;
}

function spanOf({ fromMs, toMs }: { readonly fromMs: number; readonly toMs: number }): number {
  return fromMs - toMs;
}

/** Formats a timestamp. A corrupt timestamp may be outside the range of `Date`. */
function timeText(timeMs: number): string {
  const date = new Date(timeMs);
  return Number.isNaN(date.getTime()) ? `time ${timeMs}` : date.toISOString().slice(0, 19).replace("T", " ");
}
