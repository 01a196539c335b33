import { epochOf, formatHex } from "../../../protocol/longs.ts";
import { assert } from "../assert.ts";
import { hasCode, type FileHandle, type FileSystem } from "./fileSystem.ts";
import { nameFaults } from "./diskErrors.ts";
import { replaceText } from "./replaceFile.ts";
import { ZabraError } from "../zabraError.ts";
import { listExisting } from "./findFiles.ts";

/** Identifies one of the two epoch files, which are stored in the snapshot directory. */
export type EpochKind = "accepted" | "current";

const nameByKind: Readonly<Record<EpochKind, string>> = {
  accepted: "acceptedEpoch",
  current: "currentEpoch",
};

/**
 * Maximum number of bytes to read. This is more than any epoch needs, but less than the size of other files.
 */
const fileBytesMax = 64;

/**
 * Loads a member's epochs. If a file is missing, for example because the server was previously standalone,
 * the epoch of the latest transaction is used and written to it (QuorumPeer.loadDataBase).
 *
 * currentEpoch may be older than the latest transaction if a learner was stopped before it could write the
 * new epoch. A server that has a transaction from an epoch also has everything before it, so the new epoch is
 * written here. DIFFERS: ZooKeeper refuses to start in this case.
 *
 * A currentEpoch of 0 is left unchanged, because it marks a member that has not synced since losing data.
 * Throws ZabraError if the files are inconsistent.
 */
export async function loadEpochs(
  disk: FileSystem,
  directory: string,
  lastZxid: bigint,
): Promise<{ accepted: number; current: number }> {
  const fileSystem = nameFaults(disk, "DISK_FAULT");
  // A zxid of -1 means that the member has no data and is not allowed to start from an empty tree.
  const ofZxid = lastZxid < 0n ? 0 : epochOf(lastZxid);
  const load = async (kind: EpochKind): Promise<number> => {
    const found = await readEpoch(fileSystem, directory, kind);
    if (found !== null) return found;
    await writeEpoch(fileSystem, directory, kind, ofZxid);
    return ofZxid;
  };
  const current = await load("current");
  const accepted = await load("accepted");
  if (ofZxid > accepted)
    throw refusal(
      `${directory}/${nameByKind.accepted}`,
      `says ${accepted}, and the newest transaction is ${formatHex(lastZxid)}`,
    );
  if (ofZxid > current && current > 0) {
    await writeEpoch(fileSystem, directory, "current", ofZxid);
    return { accepted, current: ofZxid };
  }
  if (accepted < current)
    throw refusal(
      `${directory}/${nameByKind.current}`,
      `says ${current}, and ${nameByKind.accepted} beside it says ${accepted}`,
    );
  return { accepted, current };
}

/**
 * Reads the epochs without modifying any files. Returns null if either epoch is missing or invalid, or if
 * they are inconsistent.
 */
export async function readWholeEpochs(
  disk: FileSystem,
  directory: string,
): Promise<{ accepted: number; current: number } | null> {
  const fileSystem = nameFaults(disk, "DISK_FAULT");
  try {
    const accepted = await readEpoch(fileSystem, directory, "accepted");
    const current = await readEpoch(fileSystem, directory, "current");
    return accepted === null || current === null || accepted < current ? null : { accepted, current };
  } catch (error) {
    if (hasCode(error, "EPOCHS")) return null;
    throw error;
  }
}

function refusal(file: string, what: string): ZabraError {
  return new ZabraError(
    `${file} ${what}: the files do not belong together`,
    "Restore the folder as one, or empty it to get everything from the leader",
    { code: "EPOCHS", file },
  );
}

/**
 * Reads an epoch. Returns null only if the file is missing from the directory listing and also cannot be
 * opened. Using a fallback value for a file that exists would break a promise that this server made to a
 * leader.
 */
async function readEpoch(fileSystem: FileSystem, directory: string, kind: EpochKind): Promise<number | null> {
  const name = nameByKind[kind];
  const isListed = (await listExisting(fileSystem, directory)).some((entry) => entry.name === name);
  let file: FileHandle;
  try {
    file = await fileSystem.open(`${directory}/${name}`, "r");
  } catch (error) {
    if (!isListed && error instanceof ZabraError && hasCode(error.cause, "ENOENT")) return null;
    throw error;
  }
  try {
    const bytes = new Uint8Array(fileBytesMax);
    const read = await file.read(bytes, fileBytesMax, 0);
    const text = String.fromCharCode(...bytes.subarray(0, read))
      .split(/[\r\n]/)[0]
      .trim();
    // ZooKeeper writes -1 for a member with db.autocreate=false that has never found a leader.
    if (text === "-1") return 0;
    if (!/^\d{1,10}$/.test(text)) throw refusal(`${directory}/${name}`, `holds "${text}", which is no epoch`);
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
  const fileSystem = nameFaults(disk, "FAILED_DISK");
  assert(Number.isInteger(epoch), "an epoch is no whole number");
  await replaceText(fileSystem, directory, nameByKind[kind], String(epoch));
}
