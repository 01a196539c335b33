import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { PacketType } from "../../../../protocol/records/quorum.ts";
import { writePacket } from "../packetWriter.ts";
import type { CommittedProposal } from "../../storage/committedLog.ts";

/** Minimum chunk size. A chunk ends with the transaction that reaches this size. */
export const diffPieceBytes = 256 * 1024;

/** Lazily encodes each transaction as a PROPOSAL and a COMMIT, one chunk at a time. */
export function* diffPieces(proposals: Iterable<CommittedProposal>): Generator<Uint8Array, void> {
  const out = new JuteWriter(4096);
  for (const { zxid, data } of proposals) {
    writePacket(out, PacketType.PROPOSAL, zxid, data);
    writePacket(out, PacketType.COMMIT, zxid);
    if (out.length >= diffPieceBytes) yield out.detach(4096);
  }
  if (out.length > 0) yield out.detach(0);
}

/** Splits encoded packets into fixed-size chunks. */
export function* slices(packets: Uint8Array): Generator<Uint8Array, void> {
  for (let at = 0; at < packets.length; at += diffPieceBytes) yield packets.subarray(at, at + diffPieceBytes);
}
