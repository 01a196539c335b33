import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { PacketType } from "../../../protocol/records/quorum.ts";
import type { AuthId } from "../auth/authId.ts";

/** Writes a QuorumPacket without authinfo, which is the common case. Allocates no objects. */
export function writePacket(
  out: JuteWriter,
  type: PacketType,
  zxid: bigint,
  data: Uint8Array | null = null,
): void {
  out.writeInt(type);
  out.writeLong(zxid);
  out.writeBuffer(data);
  out.writeInt(-1);
}

/** Writes a REQUEST packet containing a LearnerRequest. Allocates no objects. */
export function writeRequest(
  out: JuteWriter,
  sessionId: bigint,
  cxid: number,
  type: number,
  body: Uint8Array,
  authIds: readonly AuthId[] | null,
): void {
  out.writeInt(PacketType.REQUEST);
  out.writeLong(-1n);
  const data = out.beginFrame();
  out.writeLong(sessionId);
  out.writeInt(cxid);
  out.writeInt(type);
  out.writeBytes(body);
  out.endFrame(data);
  if (authIds === null) return out.writeInt(-1);
  out.writeInt(authIds.length);
  for (const { scheme, id } of authIds) {
    out.writeString(scheme);
    out.writeString(id);
  }
}
