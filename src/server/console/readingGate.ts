import { ErrorCode } from "../../../protocol/errors.ts";
import { OpCode, requestTypes } from "../../../protocol/opcodes.ts";

/**
 * Request types that modify no znode. closeSession is allowed because a session cannot create ephemeral
 * znodes through this filter.
 */
const passing: ReadonlySet<number> = new Set([
  ...Object.entries(requestTypes).flatMap(([type, { kind }]) =>
    kind === "read" || kind === "atOnce" ? [Number(type)] : [],
  ),
  OpCode.closeSession,
]);

const requestHeadBytes = 8;
const replyHeadBytes = 16;
const errorAt = 12;

/** Body of the placeholder sync that replaces a rejected request. The reply to the sync has the same body. */
const standIn = Buffer.from("\0\0\0\0/zabra.console=read");
standIn.writeInt32BE(standIn.length - 4);

/**
 * Makes one client connection read-only by failing all other requests with NOTREADONLY. The filter sits
 * between the client and any ZooKeeper server, and operates on frames without their length prefix.
 *
 * Replies must arrive in request order, so the server receives a sync instead of each write, and the reply to
 * the sync is rewritten into the error. No per-request state is needed.
 */
export class ReadingGate {
  #isFirst = true;

  /** Maps a frame from the client to the frame to forward to the server. */
  toServer(frame: Buffer): Buffer {
    const asksForSession = this.#isFirst;
    this.#isFirst = false;
    // A frame without a header can be forwarded, because the server responds by closing the connection.
    if (asksForSession || frame.length < requestHeadBytes || passing.has(frame.readInt32BE(4))) return frame;
    const sync = Buffer.concat([frame.subarray(0, requestHeadBytes), standIn]);
    sync.writeInt32BE(OpCode.sync, 4);
    return sync;
  }

  /** Maps a frame from the server to the frame to forward to the client. */
  toClient(frame: Buffer): Buffer {
    if (!standIn.equals(frame.subarray(replyHeadBytes))) return frame;
    const refusal = Buffer.from(frame.subarray(0, replyHeadBytes));
    refusal.writeInt32BE(ErrorCode.NOTREADONLY, errorAt);
    return refusal;
  }
}
