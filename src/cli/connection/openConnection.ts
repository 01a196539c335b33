import { ConnectionLossError, ZooKeeperError } from "../../client/errors.ts";
import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { isError } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import {
  defaultConnectString,
  readClientCredentials,
  readClientProperties,
  readClientTls,
  type ConnectionArgs,
} from "./options.ts";

/** Thrown when no server accepts the session. */
export class NoServerError extends ConnectionLossError {
  /** True if none of the host names resolve, so retrying will not help. */
  readonly isUnknownHost: boolean;
  /** True if the failure is permanent for every server, so retrying will not help. */
  readonly isPermanent: boolean;

  /** @param reasons The client library's error message for each server. */
  constructor(message: string, reasons: readonly string[]) {
    super("", message);
    this.isUnknownHost = reasons.every((reason) => reason.includes("ENOTFOUND"));
    this.isPermanent = reasons.every((reason) => permanentFailurePattern.test(reason));
  }
}

const permanentFailurePattern =
  /ENOTFOUND|the server speaks|not a ZooKeeper server|does not speak TLS|during the TLS handshake|certificate/;

/** Maps the client library's error messages to user-friendly explanations. */
const errorExplanations: readonly (readonly [pattern: RegExp, explanation: string])[] = [
  [/getaddrinfo ENOTFOUND (\S+)/g, "unknown host $1"],
  [/getaddrinfo EAI_AGAIN (\S+)/g, "DNS lookup failed for $1"],
  [/connect ECONNREFUSED (\S+)/g, "nothing is listening on $1"],
  [
    /the server speaks HTTP[^;]*/g,
    "the server responded with HTTP, so this may be the AdminServer port; use the client port (2181 by " +
      "default)",
  ],
  [/the server speaks TLS[^;]*/g, "the server requires TLS; add --tls"],
  [
    /the server does not speak TLS[^;]*|the server closed the connection during the TLS handshake[^;]*/g,
    "the server does not use TLS on this port; omit --tls, or use its secureClientPort",
  ],
  [
    /(self.signed certificate[^;]*|unable to (?:verify|get)[^;]*)/g,
    "$1; specify the CA certificate with --ca",
  ],
  [/(no reply within \d+ ms)/g, "$1; check that this is the client port, not a quorum or election port"],
];

/**
 * Rewrites a "no server accepted the session" error with user-friendly explanations. Returns any other error
 * unchanged.
 */
export function explainConnectionError(error: unknown, isTls: boolean): unknown {
  const reasonsMarker = " is available: ";
  if (!(error instanceof ConnectionLossError) || error instanceof NoServerError) return error;
  let { message } = error;
  const markerIndex = message.indexOf(reasonsMarker);
  if (markerIndex === -1) return error;
  const reasons = message.slice(markerIndex + reasonsMarker.length).split("; ");
  for (const [pattern, explanation] of errorExplanations) message = message.replace(pattern, explanation);
  if (!isTls)
    message = message.replaceAll(
      "the server closed the connection",
      "connection closed by the server, which may have no leader or require TLS (--tls)",
    );
  return new NoServerError(message, reasons);
}

/**
 * Builds the client options, reading the files that `connectionArgs` refers to. Throws a `ZabraError` if a
 * file is unusable.
 */
export function buildConnectOptions(connectionArgs: ConnectionArgs): ConnectOptions {
  const properties = readClientProperties(connectionArgs);
  const tls = readClientTls(properties, connectionArgs.pem);
  return {
    sessionTimeoutMs: connectionArgs.timeoutMs,
    readOnly: connectionArgs.readOnly,
    ...readClientCredentials(properties, connectionArgs),
    ...(tls === undefined ? {} : { tls }),
  };
}

/**
 * Opens a session using a command's connection options. After a transient failure, prints a warning and
 * retries until the session timeout, because a server may still be starting. Rejects with a `ZabraError` if a
 * file or the address is unusable, or if no server accepts the client.
 */
export async function openConnection(connectionArgs: ConnectionArgs): Promise<ZooKeeper> {
  const options = buildConnectOptions(connectionArgs);
  const { server = defaultConnectString, timeoutMs } = connectionArgs;
  const explainError = (error: unknown): unknown => explainConnectionError(error, options.tls !== undefined);
  try {
    return await connect(server, { ...options, oneRound: true }).catch((cause: unknown) => {
      const error = explainError(cause);
      if (!(error instanceof NoServerError) || error.isPermanent) throw error;
      process.stderr.write(`${error.message}. Retrying for ${timeoutMs / 1000} s\n`);
      return connect(server, options);
    });
  } catch (cause) {
    const error = explainError(cause);
    if (isError(error) && error.name === "TypeError") throw new ZabraError(error.message);
    if (error instanceof ZooKeeperError)
      throw new ZabraError(error.message, "", { code: "FAILED", cause: error });
    throw error;
  }
}
