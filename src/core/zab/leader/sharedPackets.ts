import { minSharedBytes } from "../../../../protocol/immutableBytes.ts";
import type { Bytes } from "../../../../protocol/jute/strings.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { PacketType } from "../../../../protocol/records/quorum.ts";
import { writePacket } from "../packetCodec.ts";

export type ChunkAllocator = (size: number) => Bytes;

const chunkBytes = 1024 * 1024;
/** Size of a packet without data: type, zxid, data length and authinfo count. */
const emptyPacketBytes = 20;

/**
 * Encodes the broadcast once for all lagging followers, or for all lagging observers. Their queues reference
 * ranges of the same chunks, so memory does not grow with the number of learners, no queue needs a large
 * buffer that is copied as it grows, and the heap holds no object per packet.
 */
export class SharedPackets {
  readonly #allocate: ChunkAllocator | undefined;
  /** Append-only. Replaced before it would have to grow. */
  #chunk = new JuteWriter(0);
  #lastType: PacketType | null = null;
  #lastZxid = 0n;
  #lastPacketStart = 0;

  constructor(allocate?: ChunkAllocator) {
    this.#allocate = allocate;
  }

  /** Like `writePacket`, but shares packets whose type and zxid determine their content. */
  write(out: JuteWriter, type: PacketType, zxid: bigint, data: Uint8Array | null): void {
    const dataBytes = data?.length ?? 0;
    const isBroadcast =
      type === PacketType.PROPOSAL || type === PacketType.COMMIT || type === PacketType.INFORM;
    // The writer references a large value by itself.
    if (!isBroadcast || dataBytes >= minSharedBytes) return writePacket(out, type, zxid, data);
    if (type !== this.#lastType || zxid !== this.#lastZxid) {
      if (this.#chunk.length + emptyPacketBytes + dataBytes > this.#chunk.capacity)
        this.#chunk = new JuteWriter(chunkBytes, this.#allocate);
      this.#lastType = type;
      this.#lastZxid = zxid;
      this.#lastPacketStart = this.#chunk.length;
      writePacket(this.#chunk, type, zxid, data);
    }
    out.shareRange(this.#chunk.view(this.#lastPacketStart));
  }
}
