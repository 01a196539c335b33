import { open } from "node:fs";
import { rename as renameOnce, unlink } from "node:fs/promises";
import { promisify } from "node:util";
import { delay } from "../../node/realTime.ts";
import { hasCode, type OpenMode } from "../../core/storage/fileSystem.ts";

/** Node file operations whose behavior varies by platform. */
export interface FileCalls {
  /** `waits` is called once if the call must wait because too many files are open. */
  open(path: string, mode: OpenMode, waits?: (error: unknown) => void): Promise<number>;
  rename(from: string, to: string): Promise<void>;
  unlink(path: string): Promise<void>;
}

const openFile = promisify(open);
const nodeCalls: FileCalls = { open: (path, mode) => openFile(path, mode), rename: renameOnce, unlink };

/** Error codes for too many open files, in the process or system-wide. */
const tooManyCodes = ["EMFILE", "ENFILE"];

/** Error codes on Windows while another program, such as a virus scanner or a backup, has the file open. */
const busyCodes = ["EPERM", "EACCES", "EBUSY"];
const retryMs = 50;
/** Five seconds in total, the longest that a scanner or backup program holds one of these files open. */
const triesMax = 100;
/**
 * One minute in total. The server must exit if it cannot open its next log, but clients may disconnect and
 * free descriptors at any time.
 */
const tooManyTriesMax = 1200;

export function fileCalls(platform: string = process.platform, calls: FileCalls = nodeCalls): FileCalls {
  const { open: openOnce, ...others } = platform === "win32" ? windowsCalls(calls) : calls;
  return {
    ...others,
    open: (path, mode, waits) => patiently(() => openOnce(path, mode), tooManyCodes, tooManyTriesMax, waits),
  };
}

/** Like `fs.rename`, but retries on Windows, where virus scanners open files right after they are written. */
export function rename(from: string, to: string): Promise<void> {
  return fileCalls().rename(from, to);
}

function windowsCalls(calls: FileCalls): FileCalls {
  return {
    open: (path, mode) => (mode === "r" ? openToFlush(path, calls) : calls.open(path, mode)),
    rename: (from, to) => patiently(() => calls.rename(from, to)),
    unlink: (path) => patiently(() => calls.unlink(path)),
  };
}

/** Opens a file that recovery reads and syncs. On Windows, syncing requires a writable handle. */
async function openToFlush(path: string, calls: FileCalls): Promise<number> {
  try {
    return await calls.open(path, "r+");
  } catch (error) {
    if (!isBusy(error)) throw error;
    return calls.open(path, "r");
  }
}

async function patiently<T>(
  call: () => Promise<T>,
  codes: readonly string[] = busyCodes,
  tries = triesMax,
  waits?: (error: unknown) => void,
): Promise<T> {
  for (let tried = 1; ; tried++) {
    try {
      return await call();
    } catch (error) {
      if (!codes.some((code) => hasCode(error, code)) || tried === tries) throw error;
      if (tried === 1) waits?.(error);
    }
    await delay(retryMs);
  }
}

function isBusy(error: unknown): boolean {
  return busyCodes.some((code) => hasCode(error, code));
}
