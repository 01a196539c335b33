import { execFileSync } from "node:child_process";
import { opendirSync, readFileSync, statSync } from "node:fs";

export interface FileDescriptors {
  readonly openFileDescriptorCount: number;
  readonly maxFileDescriptorCount: number;
}

/** Placeholder values for platforms that do not report descriptor counts. */
export const unknownDescriptors: FileDescriptors = {
  openFileDescriptorCount: -1,
  maxFileDescriptorCount: -1,
};

const descriptorFolder = "/proc/self/fd";
/** Number of descriptors counted between pauses. */
const descriptorsPerStep = 256;

/**
 * Yields the number of open file descriptors of this process and their limit. Yields undefined as a pause
 * while counting.
 */
export function* fileDescriptors(): Generator<FileDescriptors | undefined> {
  try {
    const max = limitOfProc();
    // Since Linux 6.2, the size of this directory is the number of open descriptors.
    let count = statSync(descriptorFolder).size;
    if (count === 0) for (count of countEntries(descriptorFolder)) yield undefined;
    yield { openFileDescriptorCount: count, maxFileDescriptorCount: max ?? -1 };
  } catch {
    yield unknownDescriptors;
  }
}

/**
 * Counts the entries of a descriptor directory, excluding the descriptor used to read it. Yields the running
 * count at each pause and the total at the end.
 */
export function* countEntries(path: string): Generator<number> {
  const folder = opendirSync(path, { bufferSize: descriptorsPerStep });
  try {
    let count = -1;
    while (folder.readSync() !== null) if (++count % descriptorsPerStep === 0) yield count;
    yield count;
  } finally {
    folder.closeSync();
  }
}

/** Reads the limit from /proc. Throws if /proc is unavailable or there is no free descriptor to read it. */
function limitOfProc(): number | null {
  const max = /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"));
  return max === null ? null : Number(max[1]);
}

/**
 * The limit reported by `ulimit -n` in a child shell, which inherits it from this process. Read only once,
 * because it does not normally change.
 */
let limitOfShell: number | null | undefined;

/** Returns the open file limit of this process, or null if it is unlimited or unknown. */
export function openFilesLimit(): number | null {
  if (process.platform === "linux") return limitOfProc();
  if (process.platform === "win32") return null;
  if (limitOfShell === undefined) {
    const answer = execFileSync("/bin/sh", ["-c", "ulimit -n"], { encoding: "utf8" });
    limitOfShell = /^\d+\s*$/.test(answer) ? Number(answer) : null;
  }
  return limitOfShell;
}
