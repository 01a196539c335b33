import { JuteError } from "../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../protocol/jute/reader.ts";
import { asBytes, decodeString } from "../../../protocol/jute/strings.ts";
import { statBytes } from "../tree/znode/statLayout.ts";
import type { SnapshotCompression } from "./fileNames.ts";
import type { ReadableFile } from "./fileSystem.ts";
import { snappyHeader } from "./snappy.ts";

/** Magic numbers for snapshots ("ZKSN") and logs ("ZKLG"). */
const snapshotMagic = [0x5a, 0x4b, 0x53, 0x4e];
const logMagic = [0x5a, 0x4b, 0x4c, 0x47];
const gzipMagic = [0x1f, 0x8b];
const snappyMagic = Array.from(snappyHeader.subarray(0, 8));
/** The last bytes of every complete snapshot: the string "/". */
const sealSuffix = [0, 0, 0, 1, 0x2f];

/**
 * Number of leading bytes that are read to detect a file's format. If the file contains text, such as an HTTP
 * error page, the error message quotes these bytes.
 */
export const snapshotProbeBytes = 160;

/** The result of inspecting only the first and last bytes of a file. */
interface SnapshotInspection {
  readonly compression: SnapshotCompression;
  /** The reason the file cannot be a complete snapshot, or null. */
  readonly problem: string | null;
  /** True if the file looks truncated by a crash while it was being written. */
  readonly isTruncated: boolean;
}

/**
 * Checks a file's first and last bytes, as startup does when it selects a snapshot
 * (spec/disk.md#snapshot-choice).
 */
export async function inspectSnapshot(file: ReadableFile): Promise<SnapshotInspection> {
  const size = await file.size();
  const head = new Uint8Array(Math.min(size, snapshotProbeBytes));
  await file.read(head, head.length, 0);
  const compression = detectCompression(head);
  if (compression !== "none") return { compression, problem: null, isTruncated: false };
  const problem = findHeaderProblem(head);
  if (problem !== null) {
    const isTruncated = head.every((byte) => byte === 0) || (size < 4 && hasPrefix(snapshotMagic, head));
    return { compression, problem, isTruncated };
  }
  const tail = new Uint8Array(sealSuffix.length);
  await file.read(tail, tail.length, Math.max(0, size - tail.length));
  if (size >= 10 && hasPrefix(tail, sealSuffix)) return { compression, problem: null, isTruncated: false };
  return {
    compression,
    problem: "the file does not end with a checksum, so it is truncated or has trailing data",
    isTruncated: true,
  };
}

/**
 * Detects a snapshot's compression from its first bytes. The file extension is unreliable because a backup
 * downloaded over HTTP can have any name.
 */
export function detectCompression(head: Uint8Array): SnapshotCompression {
  if (hasPrefix(head, gzipMagic)) return "gz";
  return hasPrefix(head, snappyMagic) ? "snappy" : "none";
}

/**
 * Validates the header of an uncompressed snapshot. Returns a description of the problem, or null if it is
 * valid.
 */
export function findHeaderProblem(head: Uint8Array): string | null {
  if (hasPrefix(head, snapshotMagic)) return null;
  if (head.length === 0) return "the file is empty";
  if (hasPrefix(snapshotMagic, head)) return "the file is truncated";
  if (head.every((byte) => byte === 0)) return "the file starts with zeros instead of a snapshot header";
  if (hasPrefix(head, logMagic)) return "the file is a transaction log, not a snapshot";
  if (detectCompression(head) !== "none") return "the file is compressed twice; decompress it once";
  const text = formatTextPreview(head);
  return text === null
    ? "the file does not start with ZKSN"
    : `the file contains text, not a snapshot: ${text}`;
}

/**
 * Returns the start of a text file, such as an error page, as a single line. Returns null for binary data.
 */
function formatTextPreview(head: Uint8Array): string | null {
  const isText = head.every((byte) => byte >= 0x20 || (byte >= 0x09 && byte <= 0x0d));
  if (!isText || head[0] >= 0x7f) return null;
  const characters = Array.from(head, (byte) => (byte < 0x7f ? String.fromCharCode(byte) : "?"));
  return characters.join("").replace(/\s+/g, " ").trim();
}

function hasPrefix(bytes: ArrayLike<number>, prefix: ArrayLike<number>): boolean {
  if (bytes.length < prefix.length) return false;
  for (let i = 0; i < prefix.length; i++) if (bytes[i] !== prefix[i]) return false;
  return true;
}

const slashByte = 0x2f;

/**
 * A znode in a snapshot. A single instance is reused for all znodes, so callers must copy anything they
 * retain. Views and strings are created on demand, because creating them eagerly would take a fifth of the
 * load time.
 */
export class SnapshotNode {
  pathOffset = 0;
  /** Length of the path in bytes. */
  pathLength = 0;
  /** Whether the path is pure ASCII, with one byte per UTF-16 code unit. */
  isAscii = true;
  aclId = 0;
  /** The buffer that the offsets refer to. */
  bytes: Uint8Array = new Uint8Array(0);
  dataOffset = 0;
  /** Length of the data in bytes, or -1 if the data is null. */
  dataLength = -1;
  /** Offset of the znode's stat, which is 60 bytes laid out according to `StatOffset`. */
  statOffset = 0;

  /** The znode path, which is empty for the root. */
  get path(): string {
    return decodeString(asBytes(this.bytes), this.pathOffset, this.pathOffset + this.pathLength);
  }

  /** A view of the data, or null. */
  get data(): Uint8Array | null {
    return this.dataLength < 0
      ? null
      : this.bytes.subarray(this.dataOffset, this.dataOffset + this.dataLength);
  }

  /** Reads the next znode. Returns false at the end marker. Throws JuteError. */
  read(reader: JuteReader): boolean {
    this.bytes = reader.bytes;
    this.pathLength = reader.skipBuffer();
    if (this.pathLength < 0) throw new JuteError("VALUE", reader.position, "znode has no path");
    this.pathOffset = reader.position - this.pathLength;
    let combinedBits = 0;
    for (let i = this.pathOffset; i < reader.position; i++) combinedBits |= this.bytes[i];
    this.isAscii = combinedBits < 0x80;
    if (this.pathLength === 1 && this.bytes[this.pathOffset] === slashByte) return false;
    this.dataLength = reader.skipBuffer();
    this.dataOffset = reader.position - Math.max(0, this.dataLength);
    this.aclId = reader.readInt() * 2 ** 32 + (reader.readInt() >>> 0);
    this.statOffset = reader.position;
    if (reader.remaining < statBytes) throw new JuteError("EOF", this.statOffset, "znode stat is truncated");
    reader.position = this.statOffset + statBytes;
    return true;
  }
}
