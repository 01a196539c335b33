import { readableBytesMax } from "../readableBytes.ts";
import { adler32 } from "../../../protocol/checksums.ts";
import { readInt32 } from "../znode/statLayout.ts";

/**
 * The 16-byte log header consists of "ZKLG", the version, and a dbid. ZooKeeper checks only the magic number.
 */
export const logMagic = 0x5a4b4c47;
export const logHeaderBytes = 16;
/** Offset of the dbid, which holds 0 or the last zxid before the log (`logChain.ts`). */
export const previousZxidOffset = 8;
/** Size of a record header: an int64 checksum and an int32 length. */
export const recordHeadBytes = 12;
/** The end marker 'B', which follows each record. */
export const endOfRecord = 0x42;

export function writeLogHeader(target: Uint8Array, previousZxid: bigint): void {
  const view = new DataView(target.buffer, target.byteOffset, target.byteLength);
  view.setInt32(0, logMagic);
  view.setInt32(4, 2);
  view.setBigInt64(previousZxidOffset, previousZxid);
}

/**
 * Returns the size to extend a file to before appending at `position` (FilePadding). The file grows by
 * `preAllocBytes` when less than 4 KiB of `size` remains. The size is unchanged if enough space remains or
 * preallocation is disabled.
 */
export function paddedSize(position: number, size: number, preAllocBytes: number): number {
  if (preAllocBytes <= 0 || position + 4096 < size) return size;
  if (position <= size) return size + preAllocBytes;
  const grown = position + preAllocBytes;
  return grown - (grown % preAllocBytes);
}

/** How the sequence of records in a log ends. */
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

/** `length` is the length field of the last record header, or 0 if there is no header. */
export interface LogEnd {
  readonly kind: LogEndKind;
  readonly length: number;
}

/**
 * The result of parsing a log at an offset: a record whose body is bytes[start, end), the end of the log, or
 * "more" if more input is needed.
 */
export type RecordView =
  | { readonly kind: "record"; readonly start: number; readonly end: number; readonly next: number }
  | { readonly kind: "more"; readonly bytes: number }
  | LogEnd;

/**
 * Parses one record in bytes[at, end). `fileLeft` is the number of bytes from `at` to the end of the file. A
 * `more` result requests at least `bytes` bytes starting at `at`. Use `judgeTail` to interpret an abnormal
 * end.
 */
export function viewRecord(
  bytes: Uint8Array,
  at: number,
  end: number,
  fileLeft: number,
  bodyBytesMax: number,
): RecordView {
  const left = end - at;
  if (fileLeft === 0) return { kind: "end", length: 0 };
  if (fileLeft < recordHeadBytes) {
    if (left < fileLeft) return { kind: "more", bytes: fileLeft };
    return { kind: isZero(bytes, at, end) ? "end" : "cutHead", length: 0 };
  }
  if (left < recordHeadBytes) return { kind: "more", bytes: recordHeadBytes };
  const length = readInt32(bytes, at + 8);
  if (length === 0) return { kind: isZero(bytes, at, at + 8) ? "end" : "zeroLength", length };
  if (length < 0 || length > readableBytesMax(bodyBytesMax)) return { kind: "badLength", length };
  // A length above `bodyBytesMax` is accepted only if a complete, valid record follows. Otherwise, a corrupt
  // length could be mistaken for a torn tail.
  const isBelieved = length <= bodyBytesMax;
  const whole = recordHeadBytes + length + 1;
  if (whole > fileLeft) return { kind: isBelieved ? "cutRecord" : "badLength", length };
  if (left < whole) return { kind: "more", bytes: whole };
  const start = at + recordHeadBytes;
  const bodyEnd = start + length;
  if (bytes[bodyEnd] !== endOfRecord) return { kind: isBelieved ? "noEndMark" : "badLength", length };
  if (!isChecksum(bytes, at, adler32(bytes, start, bodyEnd)))
    return { kind: isBelieved ? "badChecksum" : "badLength", length };
  return { kind: "record", start, end: bodyEnd, next: bodyEnd + 1 };
}

function isChecksum(bytes: Uint8Array, at: number, checksum: number): boolean {
  return readInt32(bytes, at) === 0 && readInt32(bytes, at + 4) === (checksum | 0);
}

export function isZero(bytes: Uint8Array, start: number, end: number): boolean {
  for (let i = start; i < end; i++) if (bytes[i] !== 0) return false;
  return true;
}

/** Describes how a log ends, for use in messages of the form "log x at offset n …". */
export function describeEnd({ kind, length }: LogEnd): string {
  switch (kind) {
    case "end":
      return "ends after a record";
    case "empty":
      return "is empty";
    case "lostHeader":
      return "lacks its first sector";
    case "cutHeader":
      return "is cut inside its 16-byte header";
    case "badMagic":
      return "does not start with ZKLG";
    case "cutHead":
      return "ends inside the head of a record";
    case "cutRecord":
      return `ends before a record of ${length} bytes does`;
    case "zeroLength":
      return "has a record with a checksum and no length";
    case "zeroHead":
      return "has zeros in place of a record, and data after them";
    case "noEndMark":
      return `has a record of ${length} bytes without its end mark`;
    case "badChecksum":
      return `has a record of ${length} bytes whose checksum is wrong`;
    case "badLength":
      return length < 0
        ? `has a record with a length of ${length}`
        : `has a record of ${length} bytes, more than jute.maxbuffer and its extrasize allow (if they were larger when it ` +
            "was written, set them so again)";
  }
}
