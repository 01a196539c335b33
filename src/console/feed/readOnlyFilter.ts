import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { OpCode, requestTypes } from "../../../protocol/opcodes.ts";

/** Request types that modify no znode. */
const allowedOpCodes: ReadonlySet<number> = new Set(
  Object.entries(requestTypes).flatMap(([type, { kind }]) =>
    kind === "read" || kind === "atOnce" ? [Number(type)] : [],
  ),
);

/** Offset of the session ID in a connect request. */
const sessionIdOffset = 16;
/** A session ID that no server assigns in practice, so the server replies that the session has expired. */
const unknownSessionId = 1n;
const requestHeaderBytes = 8;
const replyHeaderBytes = 16;
const errorCodeOffset = 12;

/** Body of the placeholder sync that replaces a rejected request. The reply to the sync has the same body. */
const placeholderBody = Buffer.from("\0\0\0\0/zabra.console=read");
placeholderBody.writeInt32BE(placeholderBody.length - 4);

/**
 * Makes one client connection read-only by failing every request whose type is not in `allowedOpCodes` with
 * NOTREADONLY. The filter sits between the client and any ZooKeeper server, and operates on frames without
 * their length prefix.
 *
 * Replies must arrive in request order, so the server receives a sync instead of each write, and the reply to
 * the sync is rewritten into the error. No per-request state is needed.
 */
export class ReadOnlyFilter {
  readonly #canResume: (sessionId: bigint) => boolean;
  /** The session ID in the connect request: 0 for a new session, or null before the request. */
  #requestedSessionId: bigint | null = null;
  #isConnected = false;

  /**
   * @param canResume Returns true only for a session without ephemeral znodes. A client could otherwise
   *   delete those znodes by taking over the session, and then closing it or letting it expire.
   */
  constructor(canResume: (sessionId: bigint) => boolean) {
    this.#canResume = canResume;
  }

  /** Maps a frame from the client to the frame to forward to the server. */
  filterRequest(frame: Buffer): Buffer {
    const sessionId = this.#requestedSessionId;
    if (sessionId === null) return this.#filterConnectRequest(frame);
    // A frame too short for a header is safe to forward: the server closes the connection.
    if (frame.length < requestHeaderBytes || allowedOpCodes.has(frame.readInt32BE(4))) return frame;
    // Check a resumed session again, because its owner may have continued to use it on another server.
    const canClose = sessionId === 0n || (this.#isConnected && this.#canResume(sessionId));
    if (canClose && frame.readInt32BE(4) === OpCode.closeSession) return frame;
    const syncRequest = Buffer.concat([frame.subarray(0, requestHeaderBytes), placeholderBody]);
    syncRequest.writeInt32BE(OpCode.sync, 4);
    return syncRequest;
  }

  #filterConnectRequest(frame: Buffer): Buffer {
    const sessionId = frame.length < sessionIdOffset + 8 ? 0n : frame.readBigInt64BE(sessionIdOffset);
    this.#requestedSessionId = sessionId;
    if (sessionId === 0n || this.#canResume(sessionId)) return frame;
    const request = Buffer.from(frame);
    request.writeBigInt64BE(unknownSessionId, sessionIdOffset);
    return request;
  }

  /** Maps a frame from the server to the frame to forward to the client. */
  filterReply(frame: Buffer): Buffer {
    this.#isConnected = true;
    if (!placeholderBody.equals(frame.subarray(replyHeaderBytes))) return frame;
    const errorReply = Buffer.from(frame.subarray(0, replyHeaderBytes));
    errorReply.writeInt32BE(ErrorCode.NOTREADONLY, errorCodeOffset);
    return errorReply;
  }
}
