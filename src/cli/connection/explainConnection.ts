import { ConnectionLossError } from "../../client/zooKeeperErrors.ts";

/** Thrown when no server accepts the session. */
export class NoServerError extends ConnectionLossError {
  /** True if none of the host names resolve, so retrying will not help. */
  readonly isMisspelt: boolean;
  /** True if all failures are permanent, so retrying will not help. */
  readonly lasts: boolean;

  /** @param reasons The client library's error message for each server. */
  constructor(message: string, reasons: readonly string[]) {
    super("", message);
    this.isMisspelt = reasons.every((reason) => reason.includes("ENOTFOUND"));
    this.lasts = reasons.every((reason) => lasting.test(reason));
  }
}

const lasting = /ENOTFOUND|the server speaks|is no ZooKeeper|does not speak TLS|greeting of TLS|certificate/;

/** Maps the client library's error messages to user-friendly explanations. */
const sentences: readonly (readonly [said: RegExp, sentence: string])[] = [
  [/getaddrinfo ENOTFOUND (\S+)/g, "there is no host named $1"],
  [/getaddrinfo EAI_AGAIN (\S+)/g, "no name server tells the address of $1"],
  [/connect ECONNREFUSED (\S+)/g, "nothing listens on $1"],
  [
    /the server speaks HTTP[^;]*/g,
    "it answers in HTTP, as an AdminServer does; write the port of clients, 2181 by default",
  ],
  [/the server speaks TLS[^;]*/g, "it answers in TLS; add --tls"],
  [
    /the server does not speak TLS[^;]*|the server has closed the connection in the greeting of TLS[^;]*/g,
    "it speaks no TLS there; leave out --tls, or write its secureClientPort",
  ],
  [/(self.signed certificate[^;]*|unable to (?:verify|get)[^;]*)/g, "$1, so name its authority with --ca"],
  [/(no answer within \d+ ms)/g, "$1; is that the port of clients, and not one of its ensemble?"],
];

/**
 * Rewrites the error for a session that no server accepted, using user-friendly explanations. Returns any
 * other error unchanged.
 */
export function explainConnection(error: unknown, isTls: boolean): unknown {
  const start = "lets the client in: ";
  if (!(error instanceof ConnectionLossError) || error instanceof NoServerError) return error;
  let { message } = error;
  const at = message.indexOf(start);
  if (at === -1) return error;
  const reasons = message.slice(at + start.length).split("; ");
  for (const [said, sentence] of sentences) message = message.replace(said, sentence);
  if (!isTls)
    message = message.replaceAll(
      "the server has closed the connection",
      "it has closed the connection, as one does that has no leader, or wants TLS (--tls)",
    );
  return new NoServerError(message, reasons);
}
