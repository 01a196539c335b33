/*
 * Helpers for inspecting thrown values. In some test runners, errors from Node's built-in modules come from a
 * different realm, so `instanceof Error` is false for them. The linter forbids `instanceof` for all built-in
 * classes (.oxlintrc.json).
 */

/** Returns whether a thrown value looks like an error, meaning that it has a string `message`. */
export function isError(value: unknown): value is Error {
  return (
    typeof value === "object" && value !== null && "message" in value && typeof value.message === "string"
  );
}

/** Returns an error's message, or any other value converted to a string. */
export function getErrorMessage(error: unknown): string {
  return isError(error) ? error.message : String(error);
}

/** Returns the code of an error, such as ENOENT, or "" if it has none. */
export function getErrorCode(error: unknown): string {
  const code = typeof error === "object" && error !== null && "code" in error ? String(error.code) : "";
  // Node has no name for Linux's EDQUOT.
  return code === "Unknown system error -122" ? "EDQUOT" : code;
}

/** Returns whether the error or any error in its cause chain has the given code. */
export function isCausedBy(error: unknown, code: string): boolean {
  return getErrorCode(error) === code || (isError(error) && isCausedBy(error.cause, code));
}

/** Returns whether the error or any of its causes indicates a full volume or an exceeded disk quota. */
export function isVolumeFull(error: unknown): boolean {
  return isCausedBy(error, "ENOSPC") || isCausedBy(error, "EDQUOT");
}

/** Returns whether a disk error can end while the process runs. A missing directory does not count. */
export function isRecoverableDiskError(error: unknown): boolean {
  return isVolumeFull(error) || ["EIO", "EROFS", "EACCES", "EPERM"].some((code) => isCausedBy(error, code));
}

/*
 * Parse error messages only as a last resort, for errors from Node or dependencies that have no structured
 * equivalent (enforced by test/unit/tidy). All Zabra errors carry structured data.
 */

/**
 * Derives a code for dependency errors that lack a specific one. Returns "" for any other error.
 *
 * - HTTP_<status>: `ws` received a response that is not a WebSocket upgrade, for example from a server
 *   without WebSocket support.
 * - ERR_SSL_<REASON>: OpenSSL failed while a write was pending. Node always reports this as EPROTO.
 */
export function inferErrorCode(error: Error): string {
  const reason = /:SSL routines:\w*:([a-z\d /]+)/.exec(error.message)?.[1];
  if (reason !== undefined) return `ERR_SSL_${reason.toUpperCase().replaceAll(" ", "_")}`;
  const status = /^Unexpected server response: (\d+)$/.exec(error.message)?.[1];
  return status === undefined ? "" : `HTTP_${status}`;
}

/** Returns the value itself if it is an error. Otherwise wraps it in a new Error. */
export function toError(value: unknown): Error {
  return isError(value) ? value : new Error(String(value));
}

/** Returns the errors in an AggregateError, or an empty array for any other value. */
export function getAggregatedErrors(error: unknown): readonly unknown[] {
  return isError(error) && "errors" in error && Array.isArray(error.errors) ? error.errors : [];
}

/** Returns whether a TLS handshake failed because the peer's certificate does not lead to a trusted CA. */
export function isUnknownIssuerError(error: unknown): boolean {
  return /SELF_SIGNED_CERT|^UNABLE_TO_(?:GET|VERIFY)_/.test(getErrorCode(error));
}
