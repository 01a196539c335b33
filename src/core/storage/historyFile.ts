/*
 * The file next to the snapshots that says which history the data belongs to. See "History identity" in
 * docs/design/ensemble.md. ZooKeeper ignores the file, and a backup omits it.
 */
import type { HistoryId } from "../../../protocol/records/election.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { readTextFile, replaceTextFile } from "./atomicFile.ts";
import { historyFileName } from "./fileNames.ts";
import { wrapDiskErrors, type FileSystem } from "./fileSystem.ts";

export interface HistoryRecord {
  /** Null if the data comes from a leader without an identity. */
  readonly history: HistoryId | null;
  /**
   * The last epoch for which `history` holds. A later currentEpoch was written by a server that does not
   * maintain this file, and that may have replaced the data.
   */
  readonly epoch: number;
  /** Whether this server has served clients with `history`, which a quorum had then stored or inherited. */
  readonly isCommitted: boolean;
  /** The version of the member list if this server last served clients with other voters; otherwise null. */
  readonly sharedConfigVersion: bigint | null;
}

export const noHistoryRecord: HistoryRecord = {
  history: null,
  epoch: 0,
  isCommitted: false,
  sharedConfigVersion: null,
};

/** How many epochs an identity lists. A member that has missed more of them copies its data. */
export const maxEpochEntries = 64;

export function formatHistoryRecord(record: HistoryRecord): string {
  const { history, epoch, isCommitted, sharedConfigVersion } = record;
  const epochLines = (history?.epochs ?? [])
    .slice(-maxEpochEntries)
    .map(({ id, endZxid }) => `epochEnd=${formatHex(endZxid)} ${formatHex(id)}\n`);
  const identity =
    history === null
      ? ""
      : `id=${formatHex(history.id)}\nbaseZxid=${formatHex(history.baseZxid)}\n` +
        `firstEpoch=${history.firstEpoch}\noriginTime=${history.originTimeMs}\n` +
        `${epochLines.join("")}epoch=${epoch}\ncommitted=${isCommitted}\n`;
  return `${identity}otherVoters=${sharedConfigVersion === null ? "none" : formatHex(sharedConfigVersion)}\n`;
}

const hexLong = "0x[0-7]?[\\da-f]{1,15}";

/** Reads the record. An identity that is missing or invalid is unknown, and other keys are ignored. */
export async function readHistoryRecord(disk: FileSystem, directory: string): Promise<HistoryRecord> {
  const text = (await readTextFile(wrapDiskErrors(disk, "DISK_FAULT"), directory, historyFileName)) ?? "";
  const [id, baseZxid, firstEpoch, epoch, version, originTime = "0"] = [
    "id",
    "baseZxid",
    "firstEpoch",
    "epoch",
    "otherVoters",
    "originTime",
  ].map((key) => new RegExp(`^${key}=(${hexLong}|\\d{1,16})$`, "m").exec(text)?.[1]);
  const sharedConfigVersion = version === undefined ? null : BigInt(version);
  if (id === undefined || baseZxid === undefined || firstEpoch === undefined || epoch === undefined)
    return { ...noHistoryRecord, sharedConfigVersion };
  return {
    history: {
      id: BigInt(id),
      baseZxid: BigInt(baseZxid),
      firstEpoch: Number(firstEpoch),
      originTimeMs: BigInt(originTime),
      epochs: Array.from(
        text.matchAll(new RegExp(`^epochEnd=(${hexLong}) (${hexLong})$`, "gm")),
        (match) => ({
          id: BigInt(match[2]),
          endZxid: BigInt(match[1]),
        }),
      ),
    },
    epoch: Number(epoch),
    isCommitted: /^committed=true$/m.test(text),
    sharedConfigVersion,
  };
}

export function writeHistoryRecord(
  disk: FileSystem,
  directory: string,
  record: HistoryRecord,
): Promise<void> {
  const fileSystem = wrapDiskErrors(disk, "FAILED_DISK");
  return replaceTextFile(fileSystem, directory, historyFileName, formatHistoryRecord(record));
}
