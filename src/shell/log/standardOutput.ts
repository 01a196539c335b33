import { constants, fstatSync, openSync, writeSync } from "node:fs";
import { LogPipe, type WriteNow } from "./logPipe.ts";
import { getBlockingSetter } from "../../node/nodeInternals.ts";

let output: LogPipe | null = null;

/**
 * Standard output as a destination of log lines. No write waits for whoever reads it. All logs of the process
 * share this object, which finishes its lines when the process ends.
 *
 * @param ownsProcess True if nothing else in this process writes to the standard streams. Other processes
 *   that share them can then write as before.
 */
export function standardOutput(ownsProcess = false): LogPipe {
  if (output !== null) return output;
  const pipe = new LogPipe(unwaitingWrite(ownsProcess));
  process.on("exit", () => pipe.finish());
  return (output = pipe);
}

/**
 * Whether a write waits depends on a flag of the open file, which other processes may share. So the server
 * opens the pipe or terminal a second time, with a flag of its own. Only Linux can do that. Elsewhere, for a
 * socket, or if the file belongs to another user, the flag is set during each write alone.
 */
function unwaitingWrite(ownsProcess: boolean): WriteNow {
  const plainWrite: WriteNow = (bytes) => writeSync(1, bytes);
  // Files have no reader. Windows has no such flag.
  if (process.platform === "win32" || fstatSync(1).isFile()) return plainWrite;
  const setBlocking = getBlockingSetter(process.stdout);
  const own = openAgain();
  if (own !== null) return (bytes) => writeSync(own, bytes);
  if (setBlocking === null || !ownsProcess) return plainWrite;
  return (bytes) => {
    setBlocking(false);
    try {
      return writeSync(1, bytes);
    } finally {
      setBlocking(true);
    }
  };
}

/**
 * Makes writes of other processes to the same standard streams wait as before. Node changes that when it
 * makes its objects for these streams, which its own modules use.
 */
export function shareStreams(): void {
  for (const stream of [process.stdout, process.stderr]) getBlockingSetter(stream)?.(true);
}

/** Returns a descriptor whose writes do not wait, or null if there is none. */
function openAgain(): number | null {
  if (process.platform !== "linux") return null;
  try {
    return openSync("/proc/self/fd/1", constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch {
    return null;
  }
}
