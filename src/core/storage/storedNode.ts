import type { JuteReader } from "../../../protocol/jute/reader.ts";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import { asBytes, decodeString } from "../../../protocol/jute/strings.ts";
import { statBytes } from "../znode/statLayout.ts";

const slash = 0x2f;

/**
 * A znode in a snapshot. A single instance is reused for all znodes, so callers must copy anything they
 * retain. Views and strings are created on demand: creating them for bytes that are only copied accounted for
 * a fifth of the load time.
 */
export class StoredNode {
  pathAt = 0;
  /** Length in bytes. */
  pathLength = 0;
  /** Whether the path is pure ASCII, with one byte per UTF-16 code unit. */
  isAscii = true;
  aclId = 0;
  /** The buffer that the offsets refer to. */
  bytes: Uint8Array = new Uint8Array(0);
  dataAt = 0;
  /** Length in bytes; -1 for null. */
  dataLength = -1;
  /** Offset of the znode's stat, which is 60 bytes laid out according to `StatOffset`. */
  statAt = 0;

  /** The path; empty for the root. */
  get path(): string {
    return decodeString(asBytes(this.bytes), this.pathAt, this.pathAt + this.pathLength);
  }

  /** A view of the data, or null. */
  get data(): Uint8Array | null {
    return this.dataLength < 0 ? null : this.bytes.subarray(this.dataAt, this.dataAt + this.dataLength);
  }

  /** Reads the next znode. Returns false at the end marker. Throws JuteError. */
  read(reader: JuteReader): boolean {
    this.bytes = reader.bytes;
    this.pathLength = reader.skipBuffer();
    if (this.pathLength < 0) throw new JuteError("VALUE", reader.position, "a node without a path");
    this.pathAt = reader.position - this.pathLength;
    let all = 0;
    for (let i = this.pathAt; i < reader.position; i++) all |= this.bytes[i];
    this.isAscii = all < 0x80;
    if (this.pathLength === 1 && this.bytes[this.pathAt] === slash) return false;
    this.dataLength = reader.skipBuffer();
    this.dataAt = reader.position - Math.max(0, this.dataLength);
    this.aclId = reader.readInt() * 2 ** 32 + (reader.readInt() >>> 0);
    this.statAt = reader.position;
    if (reader.remaining < statBytes) throw new JuteError("EOF", this.statAt, "a node without its stat");
    reader.position = this.statAt + statBytes;
    return true;
  }
}
