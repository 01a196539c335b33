import { isServerManaged } from "../../client/subtree/systemPaths.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { isValidPath } from "../../util/znodePaths.ts";
import type { ConnectionArgs } from "../connection/options.ts";

/** Rejects a chroot in the connect string, because these commands use the server's absolute paths. */
export function rejectChroot({ server = "" }: ConnectionArgs, hint?: string): void {
  const slashIndex = server.indexOf("/");
  if (slashIndex !== -1 && !server.includes("://"))
    throw new ZabraError(
      `--server ${server} must not include a chroot path`,
      hint ?? `remove the chroot, and use --path ${quoteShellArg(server.slice(slashIndex))}`,
    );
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
