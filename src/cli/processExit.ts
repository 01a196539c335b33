import { errorCode, errorText } from "../core/thrown.ts";
import { delay, setImmediate } from "../node/realTime.ts";
import { ExitCode } from "../node/exitCodes.ts";
import { stopSignals } from "./signals.ts";

/** How long a process that is shutting down waits for its output to be read. */
export const stopFlushTimeoutMs = 5000;

/**
 * Errors indicating that the reader closed the pipe early, as with `| head`. They do not affect the exit
 * code.
 */
const readerClosedCodes: ReadonlySet<unknown> = new Set(["EPIPE", "ECONNRESET"]);

/**
 * Runs a command, flushes its output, and exits with its exit code. The flush is needed because Node buffers
 * output that does not fit in a pipe, and `process.exit` discards that buffer. If standard output cannot be
 * written, for example because the disk is full, the command fails.
 *
 * @param flushTimeoutMs Maximum time to wait for the reader. By default there is no limit, as with `cat`.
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
    // The command's signal handlers would prevent Ctrl-C from interrupting the flush.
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

/**
 * Resolves once standard output and standard error have each been flushed or have failed, or when the timeout
 * expires.
 */
export async function flushOutput(timeoutMs: number): Promise<void> {
  const flushed = Promise.all([process.stdout, process.stderr].map(flush));
  await (timeoutMs === Infinity ? flushed : Promise.race([flushed, delay(timeoutMs, null, { ref: false })]));
  // A stream emits its error event only after the failed write's callback has run.
  await new Promise((resolve) => setImmediate(resolve));
}

async function flush(stream: NodeJS.WriteStream): Promise<void> {
  // Writes complete in order, so the callback of an empty write marks the end of the queue.
  if (stream.writableLength > 0) await new Promise((resolve) => stream.write("", resolve));
}
