import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { ZooKeeperError } from "../../client/browser/browserClient.ts";
import { isValidPath } from "../../util/znodePaths.ts";
import { formatBytes, formatPath } from "./format.ts";

const unknownOutcomeCodes: ReadonlySet<number> = new Set([
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.OPERATIONTIMEOUT,
  ErrorCode.REQUESTTIMEOUT,
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
]);

/** Whether the server may have applied a write that failed with this error. */
export function isOutcomeUnknown(error: unknown): boolean {
  return error instanceof ZooKeeperError && unknownOutcomeCodes.has(error.code);
}

/**
 * Returns a hint about `jute.maxbuffer`. The server closes the connection on an oversized request, which
 * looks like an outage.
 */
export function formatMaxBufferHint(requestBytes: number): string {
  if (requestBytes < 1000) return "";
  return (
    "If every attempt fails, increase jute.maxbuffer on the server. The request size is " +
    `${formatBytes(requestBytes)}.`
  );
}

export const unknownOutcomeWarning =
  "Outcome unknown: the write was already sent and may still be applied. Check the znode before retrying.";

/** Throws an error that names the first character that a znode path cannot contain, if there is one. */
export function checkPathCharacters(path: string): void {
  const char = Array.from(path).find((candidate) => !isValidPath(`/a${candidate}a`));
  if (char === undefined) return;
  const codePoint = char.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0");
  throw new Error(
    `Remove “${formatPath(char)}” (U+${codePoint}). ZooKeeper does not allow control characters, private-use ` +
      "characters or characters from U+FFF0 on, such as most emoji, in a name",
  );
}
