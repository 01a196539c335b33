import { ConnectionLossError } from "../errors.ts";

/** Codes for the connection failures that the client itself detects. Errors from Node keep Node's codes. */
export type LinkErrorCode =
  "CLOSED_BY_SERVER" | "HANDSHAKE_TIMEOUT" | "HTTP_PORT" | "PLAINTEXT_PORT" | "TLS_PORT" | "UNKNOWN_PROTOCOL";

/** Sets the `code` of an error, and returns the error. */
export function setLinkErrorCode(code: LinkErrorCode, error: Error): Error {
  return Object.assign(error, { code });
}

/** Why no server accepted a new session. */
interface ConnectFailure {
  /** The connect string to name in the message, if any. */
  readonly connectString?: string;
  readonly reasons: readonly Error[];
}

/** Stored apart from the errors, because the fields of an error are part of the public API. */
const failureByError = new WeakMap<Error, ConnectFailure>();

/** Creates the error for a session that no server has accepted. */
export function createConnectError(failure: ConnectFailure): ConnectionLossError {
  const error = new ConnectionLossError("", formatConnectFailure(failure));
  failureByError.set(error, failure);
  return error;
}

/** Returns the details of an error from `createConnectError`, or undefined for any other value. */
export function getConnectFailure(error: unknown): ConnectFailure | undefined {
  return error instanceof ConnectionLossError ? failureByError.get(error) : undefined;
}

/** Formats the error message, using `describe` for each reason. */
export function formatConnectFailure(
  { connectString, reasons }: ConnectFailure,
  describe?: (reason: Error) => string,
): string {
  const scope = connectString === undefined ? "" : ` in ${connectString}`;
  return `no server${scope} is available: ${formatReasons(reasons, describe)}`;
}

/** Lists the distinct reasons why connections failed. */
export function formatReasons(
  reasons: readonly Error[],
  describe = ({ message }: Error): string => message,
): string {
  return Array.from(new Set(reasons.map(describe))).join("; ") || "no response yet";
}
