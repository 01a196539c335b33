/*
 * Functions that read a thrown value. In some test runners, the errors of Node's own modules come from
 * another realm, so `instanceof Error` is false for them. The linter forbids it for all built-in classes
 * (.oxlintrc.json).
 */

/** Tells whether a thrown value has a message, as all errors do. */
export function isError(thrown: unknown): thrown is Error {
  return (
    typeof thrown === "object" && thrown !== null && "message" in thrown && typeof thrown.message === "string"
  );
}

/** Returns the message of an error, or any other value as text. */
export function errorText(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown);
}

/** Returns the code of an error, such as ENOENT, or "" if it has none. */
export function errorCode(thrown: unknown): string {
  return typeof thrown === "object" && thrown !== null && "code" in thrown ? String(thrown.code) : "";
}

/** Whether an error, or any cause below it, has this code. */
export function isCausedBy(thrown: unknown, code: string): boolean {
  return errorCode(thrown) === code || (isError(thrown) && isCausedBy(thrown.cause, code));
}

/** Whether an error, or its cause, is a full volume or an exhausted quota. */
export function isVolumeFull(thrown: unknown): boolean {
  return isCausedBy(thrown, "ENOSPC") || isCausedBy(thrown, "EDQUOT");
}

/*
 * Only the next two functions look into a message, which the tidy test checks. It is one of Node or of a
 * package, which gives no data for what is asked. All errors of Zabra have data.
 */

/** Returns the first sentence of an error of `parseArgs`. The others are for those who write programs. */
export function firstSentence(error: unknown): string {
  return errorText(error).split(/\.\s/)[0];
}

/**
 * Returns a code for an error of a package that gives it none, and "" for others:
 *
 * - HTTP_<status>: `ws` got an answer without a WebSocket, for example from a server that has none.
 * - ERR_SSL_<REASON>: OpenSSL has failed while a write was waiting. Node's code is then always EPROTO.
 */
export function codeOfText(error: Error): string {
  const reason = /:SSL routines:\w*:([a-z\d /]+)/.exec(error.message)?.[1];
  if (reason !== undefined) return `ERR_SSL_${reason.toUpperCase().replaceAll(" ", "_")}`;
  const status = /^Unexpected server response: (\d+)$/.exec(error.message)?.[1];
  return status === undefined ? "" : `HTTP_${status}`;
}

/** Returns an error unchanged. Any other value becomes the message of a new error. */
export function asError(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(String(thrown));
}

/** Returns the errors in an AggregateError, and none for any other value. */
export function errorParts(thrown: unknown): readonly unknown[] {
  return isError(thrown) && "errors" in thrown && Array.isArray(thrown.errors) ? thrown.errors : [];
}
