import { withAbort } from "../../client/abort.ts";
import { isServerManaged } from "../../client/subtree/systemPaths.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { isValidPath } from "../../util/znodePaths.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import { stopSignals } from "../signals.ts";

/** Rejects a chroot in the connect string, because these commands use the server's absolute paths. */
export function rejectChroot({ server = "" }: ConnectionArgs, hint?: string): void {
  const slashIndex = server.indexOf("/");
  if (slashIndex !== -1 && !server.includes("://"))
    throw new ZabraError(
      `--server ${server} must not include a chroot path`,
      hint ?? `remove the chroot, and use --path ${quoteShellArg(server.slice(slashIndex))}`,
    );
}

/**
 * Returns an `AbortSignal` that is aborted when the process receives a stop signal. Repeating the signal
 * terminates the process immediately.
 */
export function createStopSignal(): AbortSignal {
  const controller = new AbortController();
  for (const signal of stopSignals) process.once(signal, () => controller.abort());
  return controller.signal;
}

/** Waits for a step that changes nothing, such as connecting, but rejects at once on a stop signal. */
export function awaitReadOnlyStep<T>(step: Promise<T>, signal: AbortSignal): Promise<T> {
  return withAbort(step, signal).catch((error: unknown) => {
    throw signal.aborted ? new ZabraError("interrupted", "nothing was changed", { code: "FAILED" }) : error;
  });
}

/** Validates the root path for a restore or an export. Throws a `ZabraError` if it is invalid. */
export function parsePathOption(path: string): string {
  if (isValidPath(path) && !isServerManaged(path) && path !== "/zookeeper") return path;
  throw new ZabraError(
    isValidPath(path)
      ? `--path ${path} is reserved for the server`
      : `--path ${JSON.stringify(path)} is not a valid znode path; use a path such as /app`,
  );
}

/** Parses the --sequence-max option. Throws a `ZabraError` if it is invalid. */
export function parseMaxSequenceSkips(text: string): number {
  const count = Number(text);
  if (text.trim() !== "" && Number.isSafeInteger(count) && count >= 0) return count;
  throw new ZabraError(
    `--sequence-max ${JSON.stringify(text)} is not a non-negative integer`,
    "use a value such as 1000000",
  );
}
