import { epochOf, formatHex } from "../../../protocol/longs.ts";
import { assert } from "../assert.ts";
import { hasCode, type FileHandle, type FileSystem } from "./fileSystem.ts";
import { nameFaults } from "./diskErrors.ts";
import { replaceText } from "./replaceFile.ts";
import { ZabraError } from "../zabraError.ts";
import { listExisting } from "./findFiles.ts";

/** The two epochs. Their files are in the folder of the snapshots. */
export type EpochKind = "accepted" | "current";

const nameByKind: Readonly<Record<EpochKind, string>> = {
  accepted: "acceptedEpoch",
  current: "currentEpoch",
};

/** Longer than any epoch, and shorter than other files. */
const fileBytesMax = 64;

/**
 * Loads the epochs of a member. If a file is missing, for example after the server was standalone, the epoch
 * of the newest transaction is used and written (QuorumPeer.loadDataBase).
 *
 * currentEpoch may be older than the newest transaction, if a learner was stopped before it could write the
 * new epoch. A server with a transaction of an epoch has everything before it, so the new epoch is written
 * now. DIFFERS: Apache refuses to start. A currentEpoch of 0 stays: it marks a member that has not
 * synchronized since it lost data. Throws ZabraError if the files contradict each other.
 */
export async function loadEpochs(
  disk: FileSystem,
  directory: string,
  lastZxid: bigint,
): Promise<{ accepted: number; current: number }> {
  const fileSystem = nameFaults(disk, "DISK_FAULT");
  // -1 stands for a member without data, which may not even begin with an empty tree.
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

/** Reads the epochs and writes nothing. Returns null if one is missing, or if they cannot be right. */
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
 * Reads an epoch. Returns null only if the file is neither in the folder's list nor can be opened. Using
 * another number for an existing file would break a promise of this server.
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
    // Apache writes -1 for a member with db.autocreate=false that has never found a leader.
    if (text === "-1") return 0;
    if (!/^\d{1,10}$/.test(text)) throw refusal(`${directory}/${name}`, `holds "${text}", which is no epoch`);
    return Number(text);
  } finally {
    await file.close();
  }
}

/**
 * Writes an epoch to a temporary file, syncs and renames it, and syncs the folder. Apache does not sync the
 * folder.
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
