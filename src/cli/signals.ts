import { isatty } from "node:tty";
import { ExitCode } from "../node/exitCodes.ts";
import type { Log } from "../server/log/log.ts";
import { reopenLogFiles } from "../server/log/logFile.ts";
import type { Server } from "../server/server.ts";

export interface HangupActions {
  /**
   * Called when the terminal closes. May be called twice because both the shell and the OS can send the
   * signal.
   */
  stop(): void;
  /** Called when the process has no terminal and keeps running. */
  goOn(message: string): void;
}

/**
 * Handles SIGHUP until the returned function is called. A shell sends SIGHUP to its jobs when the terminal
 * closes. A process started with nohup should ignore the signal, but Node resets the signal disposition at
 * startup. Such a process is detected by checking that none of its standard streams is a terminal. Windows
 * sends SIGHUP when the console window closes and terminates the process shortly afterward.
 */
export function handleHangup({ stop, goOn }: HangupActions, platform: string = process.platform): () => void {
  const hasTerminal = platform === "win32" || [0, 1, 2].some((fd) => isatty(fd));
  const onHangup = (): void => {
    if (hasTerminal) stop();
    else goOn("SIGHUP: ignored, since no standard stream is a terminal; SIGTERM stops");
  };
  process.on("SIGHUP", onHangup);
  return () => void process.off("SIGHUP", onHangup);
}

/** Signals that trigger a graceful shutdown. On Windows, SIGBREAK (Ctrl-Break) replaces SIGTERM. */
export const stopSignals = ["SIGTERM", "SIGINT", "SIGBREAK"] as const;
type StopSignal = (typeof stopSignals)[number];

export type RunningServer = Pick<Server, "stop" | "closed">;

interface StopSignals {
  /** Resolves if a signal arrives before startup completes. */
  readonly leaving: Promise<null>;
  /** Removes the signal handlers. */
  forget(): void;
}

/**
 * Installs the shutdown signal handlers. The first signal stops a running server gracefully. If the server is
 * still loading its data, the process exits without waiting: nothing has been acknowledged yet, and on-disk
 * repairs can safely be interrupted at any point. A second signal terminates the process immediately.
 */
export function stopOnSignals(starting: Promise<RunningServer>, log: Log): StopSignals {
  let server: RunningServer | null = null;
  let stopping = false;
  let leave: (nothing: null) => void = () => undefined;
  const leaving = new Promise<null>((resolve) => (leave = resolve));
  starting.then(
    (started) => (server = started),
    () => undefined, // the caller reports startup errors
  );
  const stop = (signal: string): void => {
    stopping = true;
    log.info(server === null ? `${signal} during the start: leaving` : `${signal}: stopping`);
    if (server === null) leave(null);
    else void stopServer(server, log);
  };
  const onSignal = (signal: StopSignal): void => {
    if (stopping) {
      log.warn(`${signal} again: leaving at once`);
      process.exit(signal === "SIGTERM" ? ExitCode.TERMINATED_TWICE : ExitCode.INTERRUPTED_TWICE);
    }
    stop(signal);
  };
  const forgetHangup = handleHangup({
    stop: () => {
      if (!stopping) stop("SIGHUP");
    },
    goOn: (message) =>
      log.info(reopenLogFiles() === 0 ? message : "SIGHUP: log files are opened again; SIGTERM stops"),
  });
  for (const signal of stopSignals) process.on(signal, onSignal);
  // The parent process has exited, so nothing else would stop this process.
  const onOrphaned = (): void => onSignal("SIGTERM");
  process.on("disconnect", onOrphaned);
  const forget = (): void => {
    forgetHangup();
    process.off("disconnect", onOrphaned);
    for (const signal of stopSignals) process.off(signal, onSignal);
  };
  return { leaving, forget };
}

async function stopServer(server: RunningServer, log: Log): Promise<void> {
  try {
    await server.stop();
  } catch (error) {
    log.error({ err: error }, "the server did not stop cleanly");
  }
}
