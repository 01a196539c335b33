import { errorCode, errorText } from "../../core/thrown.ts";
import { delay, setImmediate } from "../../node/realTime.ts";
import { ExitCode } from "../exitCodes.ts";
import { stopSignals } from "./signals.ts";

/** How long a process that was told to stop waits for a reader of its output. */
export const stopFlushTimeoutMs = 5000;

/** Errors that mean that the reader has all it wants, as with `| head`. The command keeps its exit code. */
const readerClosedCodes: ReadonlySet<unknown> = new Set(["EPIPE", "ECONNRESET"]);

/**
 * Runs a command and exits with its exit code once its output is written. Node queues what does not fit into
 * a pipe, and `process.exit` discards that queue. If standard output cannot be written, for example on a full
 * disk, the command fails.
 *
 * @param flushTimeoutMs Limits the wait for the reader. By default there is no limit, as for `cat`.
 */
export async function runAndExit(run: () => Promise<number>, flushTimeoutMs = Infinity): Promise<never> {
  let writeError: unknown;
  process.stdout.on("error", (error) => {
    if (!readerClosedCodes.has(errorCode(error))) writeError ??= error;
  });
  // There is nowhere to report that standard error is broken.
  process.stderr.on("error", () => undefined);
  let exitCode: number;
  try {
    exitCode = await run();
  } finally {
    // The command's handlers would keep Ctrl-C from interrupting the wait.
    for (const signal of stopSignals) process.removeAllListeners(signal);
    await flushOutput(flushTimeoutMs);
  }
  if (writeError !== undefined) {
    process.stderr.write(`zabra: cannot write to standard output: ${errorText(writeError)}\n`);
    await flushOutput(flushTimeoutMs);
    exitCode ||= ExitCode.UNEXPECTED_ERROR;
  }
  process.exit(exitCode);
}

/** Resolves when standard output and standard error have written everything or failed, or on timeout. */
export async function flushOutput(timeoutMs: number): Promise<void> {
  const flushed = Promise.all([process.stdout, process.stderr].map(flush));
  await (timeoutMs === Infinity ? flushed : Promise.race([flushed, delay(timeoutMs, null, { ref: false })]));
  // A stream emits its error after the callback of the failed write.
  await new Promise((resolve) => setImmediate(resolve));
}

async function flush(stream: NodeJS.WriteStream): Promise<void> {
  // Writes complete in order, so the callback of an empty write marks the end of the queue.
  if (stream.writableLength > 0) await new Promise((resolve) => stream.write("", resolve));
}
