import { toServerPath } from "../../client/chroot.ts";
import { parseConnectStringOrSrv } from "../../client/connectString.ts";
import { isServerManaged } from "../../client/subtree/systemPaths.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { isValidPath } from "../../util/znodePaths.ts";
import { defaultConnectString, type ConnectionArgs } from "../connection/options.ts";

/** Returns the chroot of the connect string, or "". Throws a `ZabraError` if it is invalid. */
export function parseChroot({ server = defaultConnectString }: ConnectionArgs): string {
  let chroot: string;
  try {
    ({ chroot } = parseConnectStringOrSrv(server));
  } catch (error) {
    throw new ZabraError(getErrorMessage(error));
  }
  if (!`${chroot}/`.startsWith("/zookeeper/")) return chroot;
  throw new ZabraError(`the chroot ${chroot} is reserved for the server`);
}

/** Rejects a chroot in the connect string, because a backup has the server's absolute paths. */
export function rejectChroot({ server = "" }: ConnectionArgs): void {
  const slashIndex = server.indexOf("/");
  if (slashIndex !== -1 && !server.includes("://"))
    throw new ZabraError(
      `--server ${server} must not include a chroot path`,
      `remove the chroot, and use --path ${quoteShellArg(server.slice(slashIndex))}`,
    );
}

/**
 * Validates the root path for a restore or an export, and prepends the chroot. Throws a `ZabraError` if it is
 * invalid.
 */
export function parsePathOption(path: string, chroot = ""): string {
  if (!isValidPath(path))
    throw new ZabraError(`--path ${JSON.stringify(path)} is not a valid znode path; use a path such as /app`);
  const serverPath = toServerPath(path, chroot);
  if (!isServerManaged(serverPath) && serverPath !== "/zookeeper") return serverPath;
  throw new ZabraError(`--path ${path} is reserved for the server`);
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
