import type { ReadableFile } from "./fileSystem.ts";
import { isZero, logHeaderBytes, logMagic, viewRecord, type LogEnd } from "./txnLogFormat.ts";
import { inspectTail, noTail, sectorBytes, type TailFindings } from "./tailDamage.ts";

/** The result of scanning a log: how it ends, and the offset at which its valid records end. */
export interface LogScan {
  readonly end: LogEnd;
  /** Offset after the last valid record. */
  readonly goodEnd: number;
  readonly fileBytes: number;
  readonly recordCount: number;
  /** Describes the data after the last valid record if the log does not end cleanly. */
  readonly tail: TailFindings;
}

const chunkBytes = 1024 * 1024;
/** Maximum number of bytes after the corruption that are searched for valid records. */
const tailBytesMax = 64 * 1024 * 1024;
/** Number of bytes after the last record that must be zero. This is larger than a lost file system block. */
const paddingCheckBytes = 8 * 1024;

/**
 * Reads a log one record at a time. `onRecord` receives each body as bytes[start, end), which is only valid
 * during the call, and the record's offset in the file. Only one chunk is held in memory, or one record if
 * that is larger.
 */
export async function readLog(
  file: ReadableFile,
  bodyBytesMax: number,
  onRecord: (bytes: Uint8Array, start: number, end: number, offset: number) => void,
): Promise<LogScan> {
  const fileBytes = await file.size();
  const wrong = await checkHeader(file, fileBytes);
  if (wrong !== null) {
    const tail = wrong === "lostHeader" ? await readTail(file, 0, fileBytes, bodyBytesMax) : noTail;
    return { end: { kind: wrong, length: 0 }, goodEnd: 0, fileBytes, recordCount: 0, tail };
  }
  const window = new Window(file, logHeaderBytes, Math.min(chunkBytes, fileBytes));
  let recordCount = 0;
  for (;;) {
    const left = fileBytes - window.position;
    const view = viewRecord(window.bytes, window.at, window.end, left, bodyBytesMax);
    if (view.kind === "more") {
      await window.fill(view.bytes);
    } else if (view.kind === "record") {
      onRecord(window.bytes, view.start, view.end, window.position);
      recordCount++;
      window.advance(view.next);
    } else {
      const goodEnd = window.position;
      const isHole =
        view.kind === "end" && !(await window.startsWithZeros(Math.min(left, paddingCheckBytes)));
      const end: LogEnd = isHole ? { kind: "zeroHead", length: 0 } : view;
      const tail = end.kind === "end" ? noTail : await readTail(file, goodEnd, fileBytes, bodyBytesMax);
      return { end, goodEnd, fileBytes, recordCount, tail };
    }
  }
}

async function checkHeader(
  file: ReadableFile,
  fileBytes: number,
): Promise<"empty" | "lostHeader" | "cutHeader" | "badMagic" | null> {
  if (fileBytes === 0) return "empty";
  const sector = new Uint8Array(sectorBytes);
  const read = await file.read(sector, sectorBytes, 0);
  if (new DataView(sector.buffer).getInt32(0) === logMagic && read >= logHeaderBytes) return null;
  if (isZero(sector, 0, read)) return (await isBlank(file, fileBytes)) ? "empty" : "lostHeader";
  return read < logHeaderBytes ? "cutHeader" : "badMagic";
}

/**
 * Returns whether the file contains only zeros, which means that it was preallocated but its first write
 * never reached the disk.
 */
async function isBlank(file: ReadableFile, fileBytes: number): Promise<boolean> {
  const chunk = new Uint8Array(Math.min(chunkBytes, fileBytes));
  for (let position = 0; position < fileBytes;) {
    const read = await file.read(chunk, chunk.length, position);
    if (read === 0) break;
    if (!isZero(chunk, 0, read)) return false;
    position += read;
  }
  return true;
}

async function readTail(
  file: ReadableFile,
  goodEnd: number,
  fileBytes: number,
  bodyBytesMax: number,
): Promise<TailFindings> {
  const bytes = new Uint8Array(Math.min(fileBytes - goodEnd, tailBytesMax));
  const read = await file.read(bytes, bytes.length, goodEnd);
  let end = read;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return inspectTail(bytes.subarray(0, read), end, goodEnd, bodyBytesMax);
}

/** A buffered window into the file. bytes[at, end) holds the data starting at file offset `position`. */
class Window {
  bytes: Uint8Array;
  at = 0;
  end = 0;
  position: number;
  readonly #file: ReadableFile;

  constructor(file: ReadableFile, position: number, bytes: number) {
    this.#file = file;
    this.position = position;
    this.bytes = new Uint8Array(bytes);
  }

  advance(next: number): void {
    this.position += next - this.at;
    this.at = next;
  }

  async startsWithZeros(count: number): Promise<boolean> {
    if (this.end - this.at < count) await this.fill(count);
    return isZero(this.bytes, this.at, Math.min(this.end, this.at + count));
  }

  /** Reads more data until at least `needed` bytes are buffered or the file ends. */
  async fill(needed: number): Promise<void> {
    const kept = this.end - this.at;
    const target = needed > this.bytes.length ? new Uint8Array(Math.max(needed, chunkBytes)) : this.bytes;
    target.set(this.bytes.subarray(this.at, this.end));
    this.bytes = target;
    this.at = 0;
    this.end = kept;
    const room = this.bytes.subarray(kept);
    const read = await this.#file.read(room, room.length, this.position + kept);
    // The caller only requests bytes within the reported file size, so this is unexpected.
    if (read === 0) throw new Error(`the file ends at offset ${this.position + kept}, before its size does`);
    this.end += read;
  }
}
