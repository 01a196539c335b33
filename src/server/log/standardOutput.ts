import { constants, fstatSync, openSync, writeSync } from "node:fs";
import { LogPipe, type WriteNow } from "./logPipe.ts";
import { getBlockingSetter } from "../../node/nodeInternals.ts";

let output: LogPipe | null = null;

/**
 * Returns standard output as a log destination whose writes never block on the reader. All loggers in the
 * process share this object, which is flushed at process exit.
 *
 * @param ownsProcess True if nothing else in this process writes to the standard streams. Other processes
 *   that share the streams then keep their blocking behavior.
 */
export function standardOutput(ownsProcess = false): LogPipe {
  if (output !== null) return output;
  const pipe = new LogPipe(unwaitingWrite(ownsProcess));
  process.on("exit", () => pipe.finish());
  return (output = pipe);
}

/**
 * Blocking mode is a flag on the open file, which may be shared with other processes. The server therefore
 * reopens the pipe or terminal to get its own flag, which is only possible on Linux. On other platforms, for
 * a socket, or if the file belongs to another user, the flag is changed only for the duration of each write.
 */
function unwaitingWrite(ownsProcess: boolean): WriteNow {
  const plainWrite: WriteNow = (bytes) => writeSync(1, bytes);
  // Files have no reader to wait for, and Windows has no non-blocking flag.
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
 * Restores blocking mode for other processes that write to the same standard streams. Node changes the mode
 * when it creates its stream objects, which its own modules use.
 */
export function shareStreams(): void {
  for (const stream of [process.stdout, process.stderr]) getBlockingSetter(stream)?.(true);
}

/** Reopens standard output in non-blocking mode. Returns the descriptor, or null if that is not possible. */
function openAgain(): number | null {
  if (process.platform !== "linux") return null;
  try {
    return openSync("/proc/self/fd/1", constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch {
    return null;
  }
}
