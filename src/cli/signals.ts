import { isatty } from "node:tty";
import { exitProcess } from "../node/forceExit.ts";
import { delay, setImmediate } from "../node/realTime.ts";
import type { Log } from "../server/log/logger.ts";
import { reopenLogFiles } from "../server/log/rotatingFile.ts";
import type { Server } from "../server/server.ts";
import { toMebibytes } from "../util/byteSizes.ts";
import { getErrorCode, getErrorMessage } from "../util/errorInspection.ts";
import { ExitCode } from "../util/exitCodes.ts";

interface HangupListener {
  /**
   * Called when the terminal closes. May be called twice because both the shell and the OS can send the
   * signal.
   */
  onTerminalClosed(): void;
  /** Called when SIGHUP is ignored because the process has no terminal. */
  onIgnored(message: string): void;
}

/**
 * Handles SIGHUP until the returned function is called. A shell sends SIGHUP to its jobs when the terminal
 * closes. A process started with nohup should ignore the signal, but Node resets the signal disposition at
 * startup. Such a process is detected by checking that none of its standard streams is a terminal. Windows
 * sends SIGHUP when the console window closes and terminates the process shortly afterward.
 */
export function handleHangup(
  { onTerminalClosed, onIgnored }: HangupListener,
  platform: string = process.platform,
): () => void {
  const hasTerminal = platform === "win32" || [0, 1, 2].some((fd) => isatty(fd));
  const onHangup = (): void => {
    if (hasTerminal) onTerminalClosed();
    else onIgnored("SIGHUP: ignored because the process is not attached to a terminal; send SIGTERM to stop");
  };
  process.on("SIGHUP", onHangup);
  return () => void process.off("SIGHUP", onHangup);
}

let reportStatus: ((processStatus: string) => void) | null = null;

/**
 * Reports a status on SIGQUIT for the rest of the process's life, instead of exiting. Operators and tools
 * such as `jstack` send this signal to ZooKeeper for a thread dump. A later call replaces `report`.
 */
export function handleStatusSignal(report: (processStatus: string) => void): void {
  if (reportStatus === null) process.on("SIGQUIT", () => reportStatus?.(describeProcess()));
  reportStatus = report;
}

function describeProcess(): string {
  const uptime = `up for ${Math.round(process.uptime())} s`;
  try {
    return `${uptime}, using ${toMebibytes(process.memoryUsage.rss())} MB`;
  } catch {
    // Measuring reads from /proc, which fails if the process has too many open files.
    return uptime;
  }
}

/** Signals that trigger a graceful shutdown. On Windows, SIGBREAK (Ctrl-Break) replaces SIGTERM. */
export const stopSignals = ["SIGTERM", "SIGINT", "SIGBREAK"] as const;
type StopSignal = (typeof stopSignals)[number];

export type RunningServer = Pick<Server, "stop" | "closed">;

interface ShutdownHandlers {
  /** Resolves if a signal arrives before startup completes. */
  readonly startupAborted: Promise<null>;
  /** Removes the signal handlers. */
  dispose(): void;
}

/**
 * Installs the shutdown signal handlers. The first signal stops a running server gracefully. If the server is
 * still loading its data, the process exits without waiting: nothing has been acknowledged yet, and on-disk
 * repairs can safely be interrupted at any point. A second signal terminates the process immediately.
 */
export function installShutdownHandlers(startupPromise: Promise<RunningServer>, log: Log): ShutdownHandlers {
  let server: RunningServer | null = null;
  let isStopping = false;
  let abortStartup: (value: null) => void = () => undefined;
  const startupAborted = new Promise<null>((resolve) => (abortStartup = resolve));
  startupPromise.then(
    (runningServer) => (server = runningServer),
    () => undefined, // the caller reports startup errors
  );
  const stop = (signal: string): void => {
    isStopping = true;
    log.info(server === null ? `${signal}: aborting startup` : `${signal}: stopping`);
    if (server === null) abortStartup(null);
    else void stopServer(server, log);
  };
  const onSignal = (signal: StopSignal): void => {
    if (isStopping) {
      log.warn(`${signal} received again: exiting immediately`);
      exitProcess(signal === "SIGTERM" ? ExitCode.TERMINATED_TWICE : ExitCode.INTERRUPTED_TWICE);
    }
    stop(signal);
  };
  const removeHangupHandler = handleHangup({
    onTerminalClosed: () => {
      if (!isStopping) stop("SIGHUP");
    },
    onIgnored: (message) =>
      log.info(reopenLogFiles() === 0 ? message : "SIGHUP: reopened the log files; send SIGTERM to stop"),
  });
  for (const signal of stopSignals) process.on(signal, onSignal);
  // Stop when the parent process exits, because nothing else would stop this process.
  const onParentDisconnect = (): void => onSignal("SIGTERM");
  process.on("disconnect", onParentDisconnect);
  const dispose = (): void => {
    removeHangupHandler();
    process.off("disconnect", onParentDisconnect);
    for (const signal of stopSignals) process.off(signal, onSignal);
  };
  return { startupAborted, dispose };
}

async function stopServer(server: RunningServer, log: Log): Promise<void> {
  try {
    await server.stop();
  } catch (error) {
    log.error({ err: error }, "the server did not stop cleanly");
  }
}

/** How long to wait at shutdown for stdout and stderr to drain. */
export const shutdownFlushTimeoutMs = 5000;

/**
 * Error codes for a pipe that the consumer closed early, as with `| head`. These errors do not affect the
 * exit code.
 */
const brokenPipeErrorCodes: ReadonlySet<unknown> = new Set(["EPIPE", "ECONNRESET"]);

/**
 * Runs a command, flushes its output, and exits with its exit code. The flush is needed because Node buffers
 * output that does not fit in a pipe, and `process.exit` discards that buffer. If standard output cannot be
 * written, for example because the disk is full, the command fails.
 *
 * @param flushTimeoutMs Maximum time to wait for the output to drain. By default there is no limit, as with
 * `cat`.
 */
export async function runAndExit(run: () => Promise<number>, flushTimeoutMs = Infinity): Promise<never> {
  let writeError: unknown;
  process.stdout.on("error", (error) => {
    if (!brokenPipeErrorCodes.has(getErrorCode(error))) writeError ??= error;
  });
  // Ignore stderr errors, because there is nowhere to report them.
  process.stderr.on("error", () => undefined);
  let exitCode: number;
  try {
    exitCode = await run();
  } finally {
    // Remove the command's signal handlers, which would prevent Ctrl-C from interrupting the flush.
    for (const signal of stopSignals) process.removeAllListeners(signal);
    await flushOutput(flushTimeoutMs);
  }
  if (writeError !== undefined) {
    process.stderr.write(`zabra: cannot write to standard output: ${getErrorMessage(writeError)}\n`);
    await flushOutput(flushTimeoutMs);
    exitCode ||= ExitCode.UNEXPECTED_ERROR;
  }
  exitProcess(exitCode);
}

/**
 * Resolves once standard output and standard error have each been flushed or have failed, or when the timeout
 * expires.
 */
export async function flushOutput(timeoutMs: number): Promise<void> {
  const flushPromise = Promise.all([process.stdout, process.stderr].map(flushStream));
  await (timeoutMs === Infinity
    ? flushPromise
    : Promise.race([flushPromise, delay(timeoutMs, null, { ref: false })]));
  // Wait one event-loop iteration, because a stream emits its error event only after the failed write's
  // callback has run.
  await new Promise((resolve) => setImmediate(resolve));
}

async function flushStream(stream: NodeJS.WriteStream): Promise<void> {
  // Writes complete in order, so the callback of an empty write marks the end of the queue.
  if (stream.writableLength > 0) await new Promise((resolve) => stream.write("", resolve));
}
