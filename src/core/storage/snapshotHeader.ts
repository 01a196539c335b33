import type { SnapshotCompression } from "./fileNames.ts";
import type { ReadableFile } from "./fileSystem.ts";
import { snappyHeader } from "./snappy.ts";

/** Magic numbers for snapshots ("ZKSN") and logs ("ZKLG"). */
const snapshotMagic = [0x5a, 0x4b, 0x53, 0x4e];
const logMagic = [0x5a, 0x4b, 0x4c, 0x47];
const gzipMagic = [0x1f, 0x8b];
const snappyMagic = Array.from(snappyHeader.subarray(0, 8));
/** The last bytes of every complete snapshot: the string "/". */
const sealText = [0, 0, 0, 1, 0x2f];

/**
 * Number of leading bytes read to identify a file. If the file is an error page, these bytes are quoted in
 * the error message.
 */
export const snapshotStartBytes = 160;

/** The result of inspecting only the first and last bytes of a file. */
export interface SnapshotLook {
  readonly compression: SnapshotCompression;
  /** The reason the file cannot be a complete snapshot, or null. */
  readonly fault: string | null;
  /** Whether the file looks like the result of a crash during its initial write. */
  readonly isCut: boolean;
}

/** Runs the checks that startup uses to select a snapshot (spec/disk.md#snapshot-choice). */
export async function lookAtSnapshot(file: ReadableFile): Promise<SnapshotLook> {
  const size = await file.size();
  const start = new Uint8Array(Math.min(size, snapshotStartBytes));
  await file.read(start, start.length, 0);
  const compression = compressionOf(start);
  if (compression !== "none") return { compression, fault: null, isCut: false };
  const fault = startFault(start);
  if (fault !== null) {
    const isCut = start.every((byte) => byte === 0) || (size < 4 && beginsWith(snapshotMagic, start));
    return { compression, fault, isCut };
  }
  const end = new Uint8Array(sealText.length);
  await file.read(end, end.length, Math.max(0, size - end.length));
  if (size >= 10 && beginsWith(end, sealText)) return { compression, fault: null, isCut: false };
  return {
    compression,
    fault: "it does not end in a seal: its end is missing, or more follows",
    isCut: true,
  };
}

/**
 * Detects a snapshot's compression from its first bytes. The file name is unreliable because an HTTP backup
 * can have any name.
 */
export function compressionOf(start: Uint8Array): SnapshotCompression {
  if (beginsWith(start, gzipMagic)) return "gz";
  return beginsWith(start, snappyMagic) ? "snappy" : "none";
}

/** Returns the reason the bytes are not the start of an uncompressed snapshot, or null if they are. */
export function startFault(start: Uint8Array): string | null {
  if (beginsWith(start, snapshotMagic)) return null;
  if (start.length === 0) return "it is empty";
  if (beginsWith(snapshotMagic, start)) return "it ends early";
  if (start.every((byte) => byte === 0)) return "it has zeros in place of a snapshot";
  if (beginsWith(start, logMagic)) return "it is a transaction log and no snapshot";
  if (compressionOf(start) !== "none") return "it is compressed twice: unpack it once";
  const text = textOf(start);
  return text === null ? "it does not start with ZKSN" : `it is text and no snapshot: ${text}`;
}

/**
 * Returns the start of a text file, such as an error page, as a single line. Returns null for binary data.
 */
function textOf(start: Uint8Array): string | null {
  const isText = start.every((byte) => byte >= 0x20 || (byte >= 0x09 && byte <= 0x0d));
  if (!isText || start[0] >= 0x7f) return null;
  const characters = Array.from(start, (byte) => (byte < 0x7f ? String.fromCharCode(byte) : "?"));
  return characters.join("").replace(/\s+/g, " ").trim();
}

function beginsWith(bytes: ArrayLike<number>, start: ArrayLike<number>): boolean {
  if (bytes.length < start.length) return false;
  for (let i = 0; i < start.length; i++) if (bytes[i] !== start[i]) return false;
  return true;
}
