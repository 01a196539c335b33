import { stat } from "node:fs/promises";
import type { LogScan } from "../../core/storage/logReader.ts";
import { judgeTail, type TailVerdict } from "../../core/storage/tailDamage.ts";
import { recordZxid } from "../../core/storage/zxidOrder.ts";
import { readInt64 } from "../../core/znode/statLayout.ts";
import { sayProgress } from "../transfer/progressLine.ts";
import { logsIn, scanLog } from "../transfer/scanLog.ts";
import { timeAt } from "../transfer/storedState.ts";
import type { DataPlace } from "./dataPlace.ts";

/** Tolerated clock skew between servers, in ms. */
export const clockSlackMs = 60_000;

/** A transaction whose timestamp is earlier than that of the preceding transaction. */
export interface ClockJump {
  readonly zxid: bigint;
  readonly fromMs: number;
  readonly toMs: number;
}

/** A summary of one transaction log. */
export interface SurveyedLog {
  readonly path: string;
  /** The zxid in the file name. */
  readonly nameZxid: bigint;
  /** The zxids of the first and last valid transactions. Null if the log has none. */
  readonly firstZxid: bigint | null;
  readonly lastZxid: bigint | null;
  /** The timestamp of the last valid transaction and the file's modification time, in ms since 1970. */
  readonly lastTimeMs: number;
  readonly changedMs: number;
  readonly scan: LogScan;
  readonly verdict: TailVerdict;
  /** The largest backward clock jump that exceeds `clockSlackMs`, or null if there is none. */
  readonly jump: ClockJump | null;
}

/** Reads all logs, oldest first, including those that are not needed at startup. */
export async function surveyLogs({ folders, juteLengthMax }: DataPlace): Promise<SurveyedLog[]> {
  const surveyed: SurveyedLog[] = [];
  for (const { path, zxid } of await logsIn(folders.logs)) {
    sayProgress(`reading ${path}`);
    surveyed.push(await surveyLog(path, zxid, juteLengthMax, surveyed.at(-1)?.lastTimeMs ?? 0));
  }
  return surveyed;
}

async function surveyLog(
  path: string,
  nameZxid: bigint,
  juteLengthMax: number,
  beforeMs: number,
): Promise<SurveyedLog> {
  let firstZxid: bigint | null = null;
  let lastZxid: bigint | null = null;
  let lastTimeMs = beforeMs;
  let jump: ClockJump | null = null;
  const scan = await scanLog(path, juteLengthMax, (bytes, start, end) => {
    const zxid = recordZxid(bytes, start, end);
    if (zxid < 0n) return;
    firstZxid ??= zxid;
    lastZxid = zxid;
    const toMs = Number(readInt64(bytes, start + timeAt));
    const back = lastTimeMs - toMs;
    if (back > clockSlackMs && back > (jump === null ? 0 : jump.fromMs - jump.toMs))
      jump = { zxid, fromMs: lastTimeMs, toMs };
    lastTimeMs = toMs;
  });
  const { mtimeMs } = await stat(path);
  const verdict = judgeTail(scan.end, scan.tail);
  return { path, nameZxid, firstZxid, lastZxid, lastTimeMs, changedMs: mtimeMs, scan, verdict, jump };
}
