import { JuteError } from "../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { OpCode, opCodeName } from "../../../protocol/opcodes.ts";
import { DisconnectReason, type ClientConnection } from "../../core/requests/clients/clientConnection.ts";
import { peekRequestPaths } from "../../core/requests/telemetry/requestPaths.ts";

/** Stable identifiers for the reasons why a client connection ends. */
export const disconnectCodes = [
  "oversized_request",
  "oversized_reply",
  "invalid_request",
  "authentication_failed",
  "authentication_required",
  "session_rejected",
  "later_zxid",
  "unread_replies",
  "idle_timeout",
  "connection_replaced",
  "client_dropped",
  "session_ended",
  "no_session",
  "role_ended",
  "other",
] as const;
export type DisconnectCode = (typeof disconnectCodes)[number];

const codeByReason: ReadonlyMap<string, DisconnectCode> = new Map([
  [DisconnectReason.invalidFrameLength, "invalid_request"],
  [DisconnectReason.frameTooShort, "invalid_request"],
  [DisconnectReason.unknownRequestType, "invalid_request"],
  [DisconnectReason.authFailed, "authentication_failed"],
  [DisconnectReason.saslFailed, "authentication_failed"],
  [DisconnectReason.authRequired, "authentication_required"],
  [DisconnectReason.sessionRejected, "session_rejected"],
  [DisconnectReason.laterZxid, "later_zxid"],
  [DisconnectReason.unreadReplies, "unread_replies"],
  [DisconnectReason.idleTimeout, "idle_timeout"],
  [DisconnectReason.clientReconnected, "connection_replaced"],
  [DisconnectReason.clientDisconnected, "client_dropped"],
  [DisconnectReason.sessionClosed, "session_ended"],
  [DisconnectReason.closedByClient, "session_ended"],
  [DisconnectReason.localSessionExpired, "session_ended"],
  [DisconnectReason.roleEnded, "role_ended"],
]);

/** Returns the code for the reason with which a connection was closed. */
export function classifyDisconnect(connection: ClientConnection, reason: string): DisconnectCode {
  // Port probes, four-letter commands and other protocols never get as far as a session.
  if (connection.sessionId === 0n && connection.requestedSessionId === 0n) return "no_session";
  const code = codeByReason.get(reason) ?? "other";
  // Many clients do not wait for the reply to their closeSession.
  return code === "client_dropped" && connection.phase === "closing" ? "session_ended" : code;
}

/** The default `jute.maxbuffer` of the Java client, which limits the length of a reply. */
export const javaClientMaxReplyBytes = 0xfffff;

/** A request or reply that exceeds a `jute.maxbuffer`. */
export interface OversizedFrame {
  readonly bytes: number;
  readonly limitBytes: number;
  /** Null if the request's header had not arrived when the server closed the connection. */
  readonly operation: string | null;
  /** For a multi, the path of the first operation. */
  readonly path: string | null;
}

/** A longer path is not retained. `hot_paths` has the same limit. */
export const maxPathLength = 512;
/** Size of the xid and the type at the start of a request. */
const requestHeaderBytes = 8;
/** Size of the type, `done` and `err` before each operation of a multi. */
const multiHeaderBytes = 9;

/** Reads the header and the first path of a request, of which only the start may have arrived. */
export function peekRequest(frame: Uint8Array): Pick<OversizedFrame, "operation" | "path"> & {
  readonly xid: number | null;
} {
  if (frame.length < requestHeaderBytes) return { xid: null, operation: null, path: null };
  const reader = new JuteReader(frame, 0, frame.length, maxPathLength);
  const [xid, type] = [reader.readInt(), reader.readInt()];
  return { xid, operation: opCodeName(type), path: readFirstPath(type, reader) };
}

function readFirstPath(type: number, reader: JuteReader): string | null {
  if (type !== OpCode.multi && type !== OpCode.multiRead) return peekRequestPaths(type, reader).at(0) ?? null;
  if (reader.remaining < multiHeaderBytes) return null;
  reader.position += multiHeaderBytes;
  try {
    return reader.readString();
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}

export interface Disconnect {
  readonly code: DisconnectCode;
  /** Set for `oversized_request` and `oversized_reply`. */
  readonly frame: OversizedFrame | null;
}

const causeByCode: Readonly<Partial<Record<DisconnectCode, string>>> = {
  invalid_request: "it sends a request that is malformed or of an unknown type",
  authentication_failed: "its authentication fails",
  authentication_required: "it does not authenticate, which this server requires",
  session_rejected: "it tries to resume a session that has ended, or its session password is wrong",
  later_zxid: "it has seen a later zxid than this server",
  unread_replies: "it does not read its replies",
  idle_timeout: "this server receives nothing from it for its session timeout",
  connection_replaced: "it opens a new connection while the previous one is open, and the cause is unknown",
  client_dropped: "it drops the connection, and the cause is unknown",
};

/**
 * Explains a disconnect in a clause whose subject "it" is the client.
 *
 * @param toVisiblePath Returns the path, or its nearest ancestor that the reader may see, or null if the
 * reader may see no paths.
 */
export function describeDisconnect(
  { code, frame }: Disconnect,
  toVisiblePath: (path: string) => string | null = (path) => path,
): string {
  if (frame === null) return causeByCode[code] ?? "the cause is unknown";
  const { bytes, limitBytes, operation, path } = frame;
  const visiblePath = path === null ? null : toVisiblePath(path);
  const target = visiblePath === path ? path : `a znode under ${visiblePath}`;
  const preposition = operation?.startsWith("multi") === true ? "starting with" : "for";
  const request =
    `${operation === null ? "" : `${operation} `}request` +
    (visiblePath === null ? "" : ` ${preposition} ${target}`);
  return code === "oversized_request"
    ? `its ${request} has ${bytes} bytes, which exceeds this server's jute.maxbuffer of ${limitBytes}`
    : `it drops the connection after the reply to its ${request}, which has ${bytes} bytes and exceeds the ` +
        `Java client's default jute.maxbuffer of ${limitBytes}`;
}
