import { ErrorCode } from "../../../protocol/errors.ts";
import { OpCode, requestTypes } from "../../../protocol/opcodes.ts";

/** Types that change no znode. A session may end, and it has no ephemeral znodes from here. */
const passing: ReadonlySet<number> = new Set([
  ...Object.entries(requestTypes).flatMap(([type, { kind }]) =>
    kind === "read" || kind === "atOnce" ? [Number(type)] : [],
  ),
  OpCode.closeSession,
]);

const requestHeadBytes = 8;
const replyHeadBytes = 16;
const errorAt = 12;

/** The body of a sync that stands for a refused request. Its reply has the same body. */
const standIn = Buffer.from("\0\0\0\0/zabra.console=read");
standIn.writeInt32BE(standIn.length - 4);

/**
 * Lets one connection of a client read, and answers every other request with NOTREADONLY. It stands between
 * the client and any ZooKeeper server, and takes each frame without its length.
 *
 * Replies must come in the order of their requests. So the server gets a sync in place of a write, and the
 * reply to that becomes the refusal. The gate keeps nothing for a request.
 */
export class ReadingGate {
  #isFirst = true;

  /** Returns the frame that the server gets for a frame of the client. */
  toServer(frame: Buffer): Buffer {
    const asksForSession = this.#isFirst;
    this.#isFirst = false;
    // A server ends the connection at a frame without a head.
    if (asksForSession || frame.length < requestHeadBytes || passing.has(frame.readInt32BE(4))) return frame;
    const sync = Buffer.concat([frame.subarray(0, requestHeadBytes), standIn]);
    sync.writeInt32BE(OpCode.sync, 4);
    return sync;
  }

  /** Returns the frame that the client gets for a frame of the server. */
  toClient(frame: Buffer): Buffer {
    if (!standIn.equals(frame.subarray(replyHeadBytes))) return frame;
    const refusal = Buffer.from(frame.subarray(0, replyHeadBytes));
    refusal.writeInt32BE(ErrorCode.NOTREADONLY, errorAt);
    return refusal;
  }
}
