import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { adler32 } from "../../protocol/checksums.ts";

/*
 * Corrupts data files and then recomputes their checksums, to simulate a server bug that checksums cannot
 * detect.
 */

/** The marker that follows each checksum in a snapshot: the string "/". */
const checksumMarker = Buffer.from([0, 0, 0, 1, 0x2f]);

/** Returns whether a transaction log in `dataDir` contains `needle`. */
export function isLogged(dataDir: string, needle: string): boolean {
  const directory = join(dataDir, "version-2");
  const logNames = readdirSync(directory).filter((name) => /^log\.[0-9a-f]+$/.test(name));
  return logNames.some((name) => readFileSync(join(directory, name)).includes(needle));
}

/**
 * Changes the last byte of `needle` in every `kind` file in `dataDir` that contains `needle`, and recomputes
 * the checksums. Throws if no file matches.
 */
export function corruptByteSilently(dataDir: string, kind: "snapshot" | "log", needle: string): void {
  const directory = join(dataDir, "version-2");
  let corruptedFileCount = 0;
  for (const name of readdirSync(directory).filter((fileName) => fileName.startsWith(`${kind}.`))) {
    const bytes = readFileSync(join(directory, name));
    const matchOffset = bytes.indexOf(needle);
    if (matchOffset < 0) continue;
    const offset = matchOffset + needle.length - 1;
    const checksums =
      kind === "log" ? [findRecordChecksum(bytes, offset)] : findSnapshotChecksums(bytes, offset);
    bytes[offset] ^= 1;
    for (const checksum of checksums)
      bytes.writeBigInt64BE(computeChecksum(bytes, checksum), checksum.offset);
    writeFileSync(join(directory, name), bytes);
    corruptedFileCount++;
  }
  if (corruptedFileCount === 0) throw new Error(`no ${kind} file in ${directory} contains "${needle}"`);
}

/** The offset of a checksum and the byte range that it covers. */
interface ChecksumRange {
  readonly offset: number;
  readonly start: number;
  readonly end: number;
}

function computeChecksum(bytes: Buffer, { start, end }: ChecksumRange): bigint {
  return BigInt(adler32(bytes, start, end) >>> 0);
}

/**
 * Finds the checksum of the log record at `position`. After the 16-byte file header, each record consists of
 * a checksum, a length, the transaction and one trailing byte.
 */
function findRecordChecksum(bytes: Buffer, position: number): ChecksumRange {
  for (let offset = 16; ;) {
    const end = offset + 12 + bytes.readInt32BE(offset + 8);
    if (position < end) return { offset, start: offset + 12, end };
    offset = end + 1;
  }
}

/** Finds the snapshot checksums after `position`. Each one covers all preceding bytes. */
function findSnapshotChecksums(bytes: Buffer, position: number): ChecksumRange[] {
  const checksums: ChecksumRange[] = [];
  for (
    let matchOffset = bytes.indexOf(checksumMarker, position);
    matchOffset >= 0;
    matchOffset = bytes.indexOf(checksumMarker, matchOffset + 1)
  ) {
    const checksum = { offset: matchOffset - 8, start: 0, end: matchOffset - 8 };
    if (bytes.readBigInt64BE(checksum.offset) === computeChecksum(bytes, checksum)) checksums.push(checksum);
  }
  return checksums;
}
