import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { ZooKeeperError } from "../../client/browser/browserClient.ts";
import { formatBytes } from "./format.ts";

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
