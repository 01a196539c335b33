import { basename } from "node:path";
import { formatHex, getCounter, parseHex } from "../../../protocol/zxidAndHex.ts";
import { parseLogName, parseSnapshotName } from "../../core/storage/fileNames.ts";
import type { StorageDirs } from "../../core/storage/findDataFiles.ts";
import { isNextZxid, readRecordZxid } from "../../core/storage/logGapsAndDuplicates.ts";
import { readLog, type LogScan } from "../../core/storage/logReader.ts";
import type { StartupWarning } from "../../core/storage/types.ts";
import { readInt64 } from "../../core/tree/znode/statLayout.ts";
import { wallMs } from "../../node/realTime.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { setProgress } from "../terminal/progress.ts";
import { maxRecordBytes, StateLoader, txnTimeOffset } from "./snapshotLoader.ts";

/** The point in an ensemble's history to recover to, inclusive. */
export type RecoveryTarget = { readonly zxid: bigint } | { readonly timeMs: number };

const timePattern = /^\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)?)?$/;

/**
 * Parses the --zxid and --time options. Returns undefined if neither is given. Throws a `ZabraError` if they
 * are invalid.
 */
export function parseRecoveryTarget(
  zxid: string | undefined,
  time: string | undefined,
): RecoveryTarget | undefined {
  if (zxid !== undefined && time !== undefined)
    throw new ZabraError("--zxid and --time are mutually exclusive", "specify only one of them");
  if (zxid !== undefined) {
    const value = /^0x[0-9a-f]{1,16}$/i.test(zxid) ? parseHex(zxid.toLowerCase()) : null;
    if (value === null || value < 0n)
      throw new ZabraError(`--zxid ${zxid} is not a valid zxid`, "use a value such as 0x100000a3f");
    return { zxid: value };
  }
  if (time === undefined) return undefined;
  // Validate the format first, because `Date.parse` accepts almost any text. Append a time to a bare date,
  // which would otherwise be parsed as UTC.
  const timeMs = timePattern.test(time) ? Date.parse(time.length === 10 ? `${time}T00:00` : time) : NaN;
  if (Number.isNaN(timeMs))
    throw new ZabraError(
      `--time ${time} is not a valid time`,
      "use the format 2030-05-01T14:30:00, with a trailing Z for UTC",
    );
  return { timeMs };
}

export function formatRecoveryTarget(target: RecoveryTarget): string {
  return "zxid" in target ? formatHex(target.zxid) : new Date(target.timeMs).toISOString();
}

/** Formats a timestamp in local time, with its UTC offset. */
export function formatLocalTime(timeMs: number): string {
  const offsetMinutes = -new Date(timeMs).getTimezoneOffset();
  const localDate = new Date(timeMs + offsetMinutes * 60_000);
  if (Number.isNaN(localDate.getTime())) return `time ${timeMs}`;
  const padTwoDigits = (value: number): string => String(Math.trunc(value)).padStart(2, "0");
  const utcOffset = `${offsetMinutes < 0 ? "-" : "+"}${padTwoDigits(Math.abs(offsetMinutes) / 60)}:${padTwoDigits(Math.abs(offsetMinutes) % 60)}`;
  return `${localDate.toISOString().slice(0, 19).replace("T", " ")} ${utcOffset}`;
}

/** Lists the logs in a directory, oldest first, with the zxid from each file name. */
export async function listLogs(dir: string): Promise<{ name: string; path: string; zxid: bigint }[]> {
  const entries = (await nodeFileSystem.list(dir)) ?? [];
  return entries
    .flatMap(({ name }) => {
      const zxid = parseLogName(name);
      return zxid === null ? [] : [{ name, path: `${dir}/${name}`, zxid }];
    })
    .toSorted((a, b) => (a.zxid < b.zxid ? -1 : 1));
}

/** Calls `onTxn` for each intact transaction in a log. Resolves with a description of how the log ends. */
export async function scanLog(
  path: string,
  maxBodyBytes: number,
  onTxn: (bytes: Uint8Array, start: number, end: number) => void,
  isNewestLog = true,
): Promise<LogScan> {
  const file = await nodeFileSystem.open(path, "r");
  try {
    return await readLog(file, maxBodyBytes, onTxn, { isNewestLog, firstZxid: parseLogName(basename(path)) });
  } finally {
    await file.close();
  }
}

/** The position of a point in time within a server's logs. */
export interface TimeLookupResult {
  /** The last zxid at the target time. Null if the logs start later. */
  readonly zxid: bigint | null;
  /** The transaction that follows `zxid` in the logs, if any. */
  readonly nextZxid: bigint | null;
  /** Whether any transaction is later than the target time. */
  readonly hasLaterTxn: boolean;
  /** The earliest timestamp in the logs, or Infinity if there are no logs. */
  readonly earliestMs: number;
  /**
   * A warning that lists alternative zxids if timestamps run backward around the target time. Null otherwise.
   */
  readonly ambiguityWarning: string | null;
}

/**
 * Finds the zxid for a point in time. Each leader assigns timestamps from its own clock, so they may run
 * backward. In that case, chooses the position that puts the most transactions on the correct side of the
 * target time.
 */
export async function findZxidAtTime(dirs: StorageDirs, timeMs: number): Promise<TimeLookupResult> {
  const locator = new PointInTimeLocator(timeMs, wallMs());
  for (const { name, path } of await listLogs(dirs.logs)) {
    setProgress(`searching ${name} for the target time`);
    await scanLog(path, maxRecordBytes, (bytes, start, end) => {
      if (end - start >= txnTimeOffset + 8)
        locator.addTxn(readRecordZxid(bytes, start, end), Number(readInt64(bytes, start + txnTimeOffset)));
    });
  }
  return locator.getResult();
}

/** Finds the position of a point in time in a sequence of transactions. */
export class PointInTimeLocator {
  readonly #targetMs: number;
  readonly #nowMs: number;
  #earliestMs = Infinity;
  /**
   * The number of transactions at or before the target time minus the number after it, and the highest value
   * of this score so far.
   */
  #score = 0;
  #bestScore = 0;
  #bestZxid: bigint | null = null;
  #nextZxid: bigint | null = null;
  /** The last zxid before the first transaction that is later than the target time. */
  #zxidBeforeFirstLaterTxn: bigint | null = null;
  #lastZxidBeforeTarget: bigint | null = null;
  #hasLaterTxn = false;

  constructor(timeMs: number, nowMs: number) {
    this.#targetMs = timeMs;
    this.#nowMs = Math.max(timeMs, nowMs);
  }

  /** Processes the next transaction. */
  addTxn(zxid: bigint, txnTimeMs: number): void {
    this.#earliestMs = Math.min(this.#earliestMs, txnTimeMs);
    if (this.#bestZxid !== null && zxid > this.#bestZxid) this.#nextZxid ??= zxid;
    // Ignore timestamps in the future, which cannot be correct.
    if (txnTimeMs > this.#nowMs) return;
    if (txnTimeMs > this.#targetMs) {
      this.#hasLaterTxn = true;
      this.#score--;
      return;
    }
    this.#lastZxidBeforeTarget = zxid;
    if (!this.#hasLaterTxn) this.#zxidBeforeFirstLaterTxn = zxid;
    if (++this.#score <= this.#bestScore) return;
    this.#bestScore = this.#score;
    this.#bestZxid = zxid;
    this.#nextZxid = null;
  }

  getResult(): TimeLookupResult {
    const zxid = this.#bestZxid;
    const alternativeZxids = [this.#zxidBeforeFirstLaterTxn, this.#lastZxidBeforeTarget].filter(
      (candidate) => candidate !== null && candidate !== zxid,
    );
    const ambiguityWarning =
      alternativeZxids.length === 0
        ? null
        : `transaction timestamps are out of order around ${new Date(this.#targetMs).toISOString()} ` +
          "because of clock skew; " +
          `${zxid === null ? "" : `using the state after ${formatHex(zxid)}, but `}you may want ` +
          `${alternativeZxids.map((candidate) => `--zxid ${formatHex(candidate ?? 0n)}`).join(" or ")} ` +
          "instead";
    return {
      zxid,
      nextZxid: this.#nextZxid,
      hasLaterTxn: this.#hasLaterTxn,
      earliestMs: this.#earliestMs,
      ambiguityWarning,
    };
  }
}

export interface LoadListener {
  /** Reports a problem that does not affect the result. */
  onWarning(message: string, details?: StartupWarning): void;
  /**
   * Reports that the loaded state may be incomplete or not the intended one. The message includes a suggested
   * fix.
   */
  onSuspect(message: string): void;
}

/** Thrown to stop the replay at the target point in time. */
export class TargetReachedError extends Error {}

/** Thrown if the loaded snapshot contains transactions after the target. */
export class SnapshotTooNewError extends Error {}

/**
 * Applies transactions up to the target zxid, and throws `TargetReachedError` at the first transaction after
 * it.
 */
export class PointInTimeLoader extends StateLoader {
  readonly #targetZxid: bigint;

  constructor(targetZxid: bigint) {
    super();
    this.#targetZxid = targetZxid;
  }

  override applyTxn(bytes: Uint8Array, start: number, end: number): void {
    if (readRecordZxid(bytes, start, end) > this.#targetZxid) throw new TargetReachedError();
    super.applyTxn(bytes, start, end);
  }
}

/** Returns the last zxid at the given time. */
export async function resolveZxidAtTime(
  dirs: StorageDirs,
  timeMs: number,
  listener: LoadListener,
): Promise<bigint> {
  const { zxid, nextZxid, earliestMs, ambiguityWarning } = await findZxidAtTime(dirs, timeMs);
  if (ambiguityWarning !== null) listener.onSuspect(ambiguityWarning);
  if (zxid !== null) {
    if (await hasUnloggedTxns(dirs, zxid, nextZxid))
      listener.onSuspect(
        `the logs in ${dirs.logs} lack the transactions that follow ${formatHex(zxid)}, so writes before ` +
          `${new Date(timeMs).toISOString()} may be missing. A member has such a gap after it has received ` +
          "a snapshot; use the data or a backup of another member",
      );
    return zxid;
  }
  const coverageDescription =
    earliestMs === Infinity
      ? "has no transaction logs"
      : `has no data before ${new Date(earliestMs).toISOString()}`;
  throw new ZabraError(
    `${dirs.logs} ${coverageDescription}, so the state at ${new Date(timeMs).toISOString()} is not available`,
    earliestMs === Infinity
      ? "omit --time, or choose a source that has transaction logs"
      : "choose an older backup or a later time",
    { code: "FAILED" },
  );
}

/** Returns whether there were transactions between `zxid` and the next logged transaction. */
async function hasUnloggedTxns(dirs: StorageDirs, zxid: bigint, nextZxid: bigint | null): Promise<boolean> {
  if (nextZxid !== null && !isNextZxid(zxid, nextZxid)) return true;
  // At the end of an epoch, only a snapshot reveals the gap. The start of an epoch is not a transaction.
  return (await listSnapshotZxids(dirs)).some(
    (other) => other > zxid && (nextZxid === null || other < nextZxid) && getCounter(other) !== 0,
  );
}

async function listSnapshotZxids(dirs: StorageDirs): Promise<bigint[]> {
  const entries = (await nodeFileSystem.list(dirs.snapshots)) ?? [];
  return entries.flatMap(({ name }) => parseSnapshotName(name)?.zxid ?? []).filter((zxid) => zxid >= 0n);
}

/** Rejects a point in time that precedes the oldest snapshot. */
export async function checkTargetIsCovered(
  dirs: StorageDirs,
  target: RecoveryTarget,
  zxid: bigint,
): Promise<void> {
  const zxids = await listSnapshotZxids(dirs);
  if (zxids.length === 0 || zxids.some((candidate) => candidate <= zxid)) return;
  const oldestZxid = zxids.reduce((a, b) => (a < b ? a : b));
  throw new ZabraError(
    `${dirs.snapshots} has no data before ${formatHex(oldestZxid)}, so the state at ${formatRecoveryTarget(target)} ` +
      "is not available",
    "choose an older backup or a later point in time",
    { code: "FAILED" },
  );
}
