import { exitProcess } from "../../node/forceExit.ts";
import type { Log } from "../../server/log/logger.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ExitCode } from "../../util/exitCodes.ts";

/**
 * Logs uncaught exceptions and Node warnings until the returned function is called. By default, Node writes
 * them to standard error, which blocks if the pipe is full. The process exits after an uncaught exception.
 */
export function logProcessErrors(log: Log): () => void {
  const onError = (error: unknown): void => {
    log.fatal(
      { err: error },
      `bug: ${getErrorMessage(error)}; exiting because the server's state may be inconsistent`,
    );
    exitProcess(ExitCode.UNEXPECTED_ERROR);
  };
  const onWarning = (warning: Error): void => log.warn(`Node: ${warning.name}: ${warning.message}`);
  // With --no-warnings, Node installs no default listener, so warnings stay suppressed.
  const defaultListeners = process.listeners("warning");
  for (const listener of defaultListeners) process.off("warning", listener);
  if (defaultListeners.length > 0) process.on("warning", onWarning);
  process.on("uncaughtException", onError);
  return () => {
    process.off("uncaughtException", onError);
    process.off("warning", onWarning);
    for (const listener of defaultListeners) process.on("warning", listener);
  };
}
