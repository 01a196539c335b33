import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";

/** A process that holds the lock on a data directory. */
export interface FolderOwner {
  readonly pid: number;
  /** Host name of its machine or container. */
  readonly host: string;
}

/** Returns the identity that this process sends to a server that finds the directory locked. */
export function ownIdentity(): FolderOwner {
  return { pid: process.pid, host: hostname() };
}

/** Parses a lock owner's response. Returns null for an earlier release, which does not identify itself. */
export function parseOwner(answer: string | null): FolderOwner | null {
  if (answer === null || !answer.startsWith("{")) return null;
  const { pid, host }: Partial<FolderOwner> = JSON.parse(answer) as Partial<FolderOwner>;
  return typeof pid === "number" && typeof host === "string" ? { pid, host } : null;
}

/** Formats the owner for an error message. Returns an empty string if the owner is unknown. */
export function ownerText(owner: FolderOwner | null): string {
  if (owner === null) return "";
  if (owner.host !== hostname()) return ` (process ${owner.pid} on ${owner.host})`;
  return owner.pid === process.pid ? " (this process itself)" : ` (process ${owner.pid})`;
}

/**
 * Finds the process that has locked a directory on Linux. Returns null if that process is not visible, for
 * example from inside a container.
 *
 * @param id Device and inode of the directory.
 * @param isOpen Returns whether having a given file open also identifies the owner. An earlier release holds
 *   no lock that is visible here.
 */
export function findLocker(
  id: { dev: bigint; ino: bigint },
  isOpen: (file: string) => boolean,
): FolderOwner | null {
  const isLock = new RegExp(`^lock:.* FLOCK .* ${deviceText(id.dev)}:${id.ino} `, "m");
  for (const pid of namesIn("/proc")) {
    if (!/^\d+$/.test(pid) || Number(pid) === process.pid) continue;
    for (const fd of namesIn(`/proc/${pid}/fd`)) {
      const target = contentOf(() => readlinkSync(`/proc/${pid}/fd/${fd}`));
      if (!target.startsWith("/")) continue;
      if (isOpen(target) || isLock.test(contentOf(() => readFileSync(`/proc/${pid}/fdinfo/${fd}`, "utf8"))))
        return { pid: Number(pid), host: hostname() };
    }
  }
  return null;
}

/**
 * Formats the major and minor device numbers (12 and 20 bits) as the kernel prints them. `stat` splits them
 * across four bit fields.
 */
function deviceText(dev: bigint): string {
  const major = ((dev >> 8n) & 0xfffn) | ((dev >> 32n) & 0xfffff000n);
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xffffff00n);
  return [major, minor].map((number) => number.toString(16).padStart(2, "0")).join(":");
}

/** Ignores errors, because processes can exit at any time and some belong to other users. */
function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}

function contentOf(read: () => string): string {
  try {
    return read();
  } catch {
    return "";
  }
}
