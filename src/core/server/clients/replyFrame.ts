import type { JuteWriter } from "../../../../protocol/jute/writer.ts";

/** Size of a frame's length prefix. Size statistics exclude it. */
export const frameLengthBytes = 4;

/** Size of a ReplyHeader, including the frame's length prefix. */
export const replyHeaderBytes = 20;

/**
 * Starts a reply by writing a length placeholder, xid, zxid and err. Returns the offset to pass to `endReply`
 * or `failReply`.
 */
export function beginReply(out: JuteWriter, xid: number, zxid: bigint, err: number): number {
  const mark = out.beginFrame();
  out.writeInt(xid);
  out.writeLong(zxid);
  out.writeInt(err);
  return mark;
}

export function endReply(out: JuteWriter, mark: number): void {
  out.endFrame(mark);
}

/** Converts a partially written reply into an error reply with no body. */
export function failReply(out: JuteWriter, mark: number, err: number): void {
  out.truncate(mark + replyHeaderBytes);
  out.patchInt(mark + 16, err);
  out.endFrame(mark);
}
