import { adler32 } from "../../../protocol/checksums.ts";
import { getReadLimitBytes } from "../../util/storedRecordLimit.ts";
import { readInt32 } from "../tree/znode/statLayout.ts";

/**
 * The 16-byte log header consists of "ZKLG", the version, and a dbid. ZooKeeper checks only the magic number.
 */
export const logMagic = 0x5a4b4c47;
export const logHeaderBytes = 16;
/**
 * Offset of the dbid field, which holds 0 or encodes the last zxid before this log (see
 * `logGapsAndDuplicates.ts`).
 */
export const previousZxidOffset = 8;
/** Size of a record header: an int64 checksum and an int32 length. */
export const recordHeaderBytes = 12;
/** The end marker 'B', which follows each record. */
export const endOfRecordMarker = 0x42;

export function writeLogHeader(target: Uint8Array, previousZxid: bigint): void {
  const view = new DataView(target.buffer, target.byteOffset, target.byteLength);
  view.setInt32(0, logMagic);
  view.setInt32(4, 2);
  view.setBigInt64(previousZxidOffset, previousZxid);
}

/**
 * Returns the file size to preallocate before appending at `position` (FilePadding). The file grows by
 * `preAllocBytes` when less than 4 KiB remains. Returns `size` if enough space remains or preallocation is
 * disabled.
 */
export function computePaddedSize(position: number, size: number, preAllocBytes: number): number {
  if (preAllocBytes <= 0 || position + 4096 < size) return size;
  if (position <= size) return size + preAllocBytes;
  const grownSize = position + preAllocBytes;
  return grownSize - (grownSize % preAllocBytes);
}

/** The condition that ended the scan of a log. */
export type LogEndKind =
  | "end" // a complete record followed by EOF or zeros
  | "empty" // 0 bytes or all zeros: created but never written
  | "lostHeader" // the first sector is zeroed, but later sectors are not
  | "cutHeader"
  | "badMagic"
  | "cutHead"
  | "cutRecord"
  | "zeroLength"
  | "zeroHead" // a zeroed record header followed by data
  | "noEndMark"
  | "badChecksum"
  | "badLength";

/** How a log ends. `length` is the length field of the last record header, or 0 if there is no header. */
export interface LogEnd {
  readonly kind: LogEndKind;
  readonly length: number;
}

/**
 * The result of parsing a log at an offset: a record whose body is bytes[start, end), the end of the log, or
 * "more" if more input is needed.
 */
export type RecordParseResult =
  | { readonly kind: "record"; readonly start: number; readonly end: number; readonly next: number }
  | { readonly kind: "more"; readonly bytes: number }
  | LogEnd;

/**
 * Parses one record in bytes[offset, end). `remainingFileBytes` is the number of bytes from the offset to the
 * end of the file. A `more` result requests at least `bytes` bytes starting at the offset. Use `classifyTail`
 * to interpret an abnormal end.
 */
export function parseRecord(
  bytes: Uint8Array,
  offset: number,
  end: number,
  remainingFileBytes: number,
  maxBodyBytes: number,
): RecordParseResult {
  const bufferedBytes = end - offset;
  if (remainingFileBytes === 0) return { kind: "end", length: 0 };
  if (remainingFileBytes < recordHeaderBytes) {
    if (bufferedBytes < remainingFileBytes) return { kind: "more", bytes: remainingFileBytes };
    return { kind: isZeroFilled(bytes, offset, end) ? "end" : "cutHead", length: 0 };
  }
  if (bufferedBytes < recordHeaderBytes) return { kind: "more", bytes: recordHeaderBytes };
  const length = readInt32(bytes, offset + 8);
  if (length === 0) return { kind: isZeroFilled(bytes, offset, offset + 8) ? "end" : "zeroLength", length };
  if (length < 0 || length > getReadLimitBytes(maxBodyBytes)) return { kind: "badLength", length };
  // A length above `maxBodyBytes` is accepted only if the record is complete and valid. Without this rule, a
  // corrupt length could be mistaken for a torn tail.
  const isLengthPlausible = length <= maxBodyBytes;
  const recordBytes = recordHeaderBytes + length + 1;
  if (recordBytes > remainingFileBytes)
    return { kind: isLengthPlausible ? "cutRecord" : "badLength", length };
  if (bufferedBytes < recordBytes) return { kind: "more", bytes: recordBytes };
  const start = offset + recordHeaderBytes;
  const bodyEnd = start + length;
  if (bytes[bodyEnd] !== endOfRecordMarker)
    return { kind: isLengthPlausible ? "noEndMark" : "badLength", length };
  if (!matchesChecksum(bytes, offset, adler32(bytes, start, bodyEnd)))
    return { kind: isLengthPlausible ? "badChecksum" : "badLength", length };
  return { kind: "record", start, end: bodyEnd, next: bodyEnd + 1 };
}

function matchesChecksum(bytes: Uint8Array, offset: number, checksum: number): boolean {
  return readInt32(bytes, offset) === 0 && readInt32(bytes, offset + 4) === (checksum | 0);
}

export function isZeroFilled(bytes: Uint8Array, start: number, end: number): boolean {
  for (let i = start; i < end; i++) if (bytes[i] !== 0) return false;
  return true;
}

/** Describes how a log ends. The result completes a message that starts with "log <path> at offset <n>". */
export function describeLogEnd({ kind, length }: LogEnd): string {
  switch (kind) {
    case "end":
      return "ends after a complete record";
    case "empty":
      return "is empty";
    case "lostHeader":
      return "is missing its first sector";
    case "cutHeader":
      return "is truncated inside its 16-byte header";
    case "badMagic":
      return "does not start with ZKLG";
    case "cutHead":
      return "is truncated inside a record header";
    case "cutRecord":
      return `is truncated inside a record of ${length} bytes`;
    case "zeroLength":
      return "has a record with a checksum but zero length";
    case "zeroHead":
      return "has a zeroed record header followed by data";
    case "noEndMark":
      return `has a record of ${length} bytes with no end marker`;
    case "badChecksum":
      return `has a checksum mismatch in a record of ${length} bytes`;
    case "badLength":
      return length < 0
        ? `has a record with invalid length ${length}`
        : `has a record of ${length} bytes, which exceeds jute.maxbuffer plus its extrasize (if you ` +
            "lowered these settings after the record was written, restore the previous values)";
  }
}
