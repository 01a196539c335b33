import { formatHex, getEpoch } from "../../../protocol/zxidAndHex.ts";
import { assert } from "../../util/assert.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { replaceTextFile } from "./atomicFile.ts";
import {
  datasync,
  hasErrorCode,
  wrapDiskErrors,
  writeAt,
  type FileHandle,
  type FileSystem,
} from "./fileSystem.ts";
import { isFileListed } from "./findDataFiles.ts";

/**
 * Name of the file, stored next to the epoch files, that holds a committed zxid in hexadecimal. ZooKeeper
 * ignores this file.
 */
const committedZxidFileName = "committedZxid";
const maxZxidFileBytes = 32;

/** Overwrites the file in place if its length stays the same, which costs the disk only one sector. */
export async function writeCommittedZxid(disk: FileSystem, directory: string, zxid: bigint): Promise<void> {
  const text = `${formatHex(zxid)}\n`;
  const file = await disk.open(`${directory}/${committedZxidFileName}`, "r+").catch(() => null);
  try {
    if (file !== null && (await file.size()) === text.length) {
      await writeAt(
        file,
        Uint8Array.from(text, (char) => char.charCodeAt(0)),
        0,
      );
      return await datasync(file);
    }
  } finally {
    await file?.close();
  }
  await replaceTextFile(disk, directory, committedZxidFileName, text);
}

/**
 * Reads the committedZxid file. Returns null if its content is invalid. Throws if it is missing or
 * unreadable.
 */
export async function readCommittedZxid(disk: FileSystem, directory: string): Promise<bigint | null> {
  const file = await disk.open(`${directory}/${committedZxidFileName}`, "r");
  try {
    const bytes = new Uint8Array(maxZxidFileBytes);
    const text = String.fromCharCode(...bytes.subarray(0, await file.read(bytes, maxZxidFileBytes, 0)));
    return /^0x[\da-f]{1,16}\n$/.test(text) ? BigInt(text) : null;
  } finally {
    await file.close();
  }
}

/** Identifies one of the two epoch files, which are stored in the snapshot directory. */
export type EpochKind = "accepted" | "current";

const fileNameByKind: Readonly<Record<EpochKind, string>> = {
  accepted: "acceptedEpoch",
  current: "currentEpoch",
};

/** Maximum number of bytes read from an epoch file. Any valid epoch is shorter. */
const maxEpochFileBytes = 64;

/**
 * Loads a member's epochs. If an epoch file is missing, for example because the server was previously
 * standalone, it is created with the epoch of the latest transaction (QuorumPeer.loadDataBase).
 *
 * currentEpoch may be older than the latest transaction if a learner was stopped before it could write the
 * new epoch. A server that has a transaction from an epoch also has all earlier transactions, so currentEpoch
 * is advanced here. DIFFERS: ZooKeeper refuses to start in this case.
 *
 * A currentEpoch of 0 is left unchanged, because it marks a member that has not synced since losing data.
 * Throws ZabraError if the files are inconsistent.
 */
export async function loadEpochs(
  disk: FileSystem,
  directory: string,
  lastZxid: bigint,
): Promise<{ accepted: number; current: number }> {
  const fileSystem = wrapDiskErrors(disk, "DISK_FAULT");
  // A zxid of -1 means that the member has no data and is not allowed to start from an empty tree.
  const zxidEpoch = lastZxid < 0n ? 0 : getEpoch(lastZxid);
  const loadOrCreateEpoch = async (kind: EpochKind): Promise<number> => {
    const storedEpoch = await readEpoch(fileSystem, directory, kind);
    if (storedEpoch !== null) return storedEpoch;
    await writeEpoch(fileSystem, directory, kind, zxidEpoch);
    return zxidEpoch;
  };
  const current = await loadOrCreateEpoch("current");
  const accepted = await loadOrCreateEpoch("accepted");
  if (zxidEpoch > accepted)
    throw createEpochError(
      `${directory}/${fileNameByKind.accepted}`,
      `contains ${accepted}, but the newest transaction is ${formatHex(lastZxid)}`,
    );
  if (zxidEpoch > current && current > 0) {
    await writeEpoch(fileSystem, directory, "current", zxidEpoch);
    return { accepted, current: zxidEpoch };
  }
  if (accepted < current)
    throw createEpochError(
      `${directory}/${fileNameByKind.current}`,
      `contains ${current}, but ${fileNameByKind.accepted} contains ${accepted}`,
    );
  return { accepted, current };
}

/**
 * Reads the epochs without modifying any files. Returns null if either epoch is missing or invalid, or if
 * they are inconsistent.
 */
export async function readValidEpochs(
  disk: FileSystem,
  directory: string,
): Promise<{ accepted: number; current: number } | null> {
  const fileSystem = wrapDiskErrors(disk, "DISK_FAULT");
  try {
    const accepted = await readEpoch(fileSystem, directory, "accepted");
    const current = await readEpoch(fileSystem, directory, "current");
    return accepted === null || current === null || accepted < current ? null : { accepted, current };
  } catch (error) {
    if (hasErrorCode(error, "EPOCHS")) return null;
    throw error;
  }
}

function createEpochError(file: string, problem: string): ZabraError {
  return new ZabraError(
    `the data files are inconsistent: ${file} ${problem}`,
    "Run zabra doctor <zoo.cfg>, which shows how to recover",
    { code: "EPOCHS", file },
  );
}

/**
 * Reads an epoch. Returns null only if the file is missing from the directory listing and also cannot be
 * opened. Treating an existing file as missing could make this server accept an epoch that it has promised to
 * reject.
 */
async function readEpoch(fileSystem: FileSystem, directory: string, kind: EpochKind): Promise<number | null> {
  const name = fileNameByKind[kind];
  const isListed = await isFileListed(fileSystem, directory, name);
  let file: FileHandle;
  try {
    file = await fileSystem.open(`${directory}/${name}`, "r");
  } catch (error) {
    if (!isListed && error instanceof ZabraError && hasErrorCode(error.cause, "ENOENT")) return null;
    throw error;
  }
  try {
    const bytes = new Uint8Array(maxEpochFileBytes);
    const bytesRead = await file.read(bytes, maxEpochFileBytes, 0);
    const text = String.fromCharCode(...bytes.subarray(0, bytesRead))
      .split(/[\r\n]/)[0]
      .trim();
    // ZooKeeper writes -1 for a member with db.autocreate=false that has never found a leader.
    if (text === "-1") return 0;
    if (!/^\d{1,10}$/.test(text))
      throw createEpochError(`${directory}/${name}`, `contains "${text}", which is not a valid epoch`);
    return Number(text);
  } finally {
    await file.close();
  }
}

/**
 * Writes an epoch to a temporary file, syncs and renames the file, and syncs the directory. ZooKeeper does
 * not sync the directory.
 */
export async function writeEpoch(
  disk: FileSystem,
  directory: string,
  kind: EpochKind,
  epoch: number,
): Promise<void> {
  const fileSystem = wrapDiskErrors(disk, "FAILED_DISK");
  assert(Number.isInteger(epoch), "epoch must be an integer");
  await replaceTextFile(fileSystem, directory, fileNameByKind[kind], String(epoch));
}
