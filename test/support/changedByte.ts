import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { adler32 } from "../../protocol/checksums.ts";

/* Creates corruption that checksums cannot detect, such as a server bug would cause. */

/** The marker that follows each checksum in a snapshot: the string "/". */
const seal = Buffer.from([0, 0, 0, 1, 0x2f]);

/**
 * Changes the last byte of `needle` in every snapshot or log in `dataDir` that contains it. Throws if no file
 * contains it.
 */
export function changeByte(dataDir: string, kind: "snapshot" | "log", needle: string): void {
  const folder = join(dataDir, "version-2");
  let count = 0;
  for (const name of readdirSync(folder).filter((one) => one.startsWith(`${kind}.`))) {
    const bytes = readFileSync(join(folder, name));
    const found = bytes.indexOf(needle);
    if (found < 0) continue;
    const at = found + needle.length - 1;
    const sums = kind === "log" ? [recordAround(bytes, at)] : sealsBehind(bytes, at);
    bytes[at] ^= 1;
    for (const sum of sums) bytes.writeBigInt64BE(sumOf(bytes, sum), sum.at);
    writeFileSync(join(folder, name), bytes);
    count++;
  }
  if (count === 0) throw new Error(`no ${kind} of ${folder} has "${needle}"`);
}

/** The offset of a checksum and the byte range that it covers. */
interface Sum {
  readonly at: number;
  readonly start: number;
  readonly end: number;
}

function sumOf(bytes: Buffer, { start, end }: Sum): bigint {
  return BigInt(adler32(bytes, start, end) >>> 0);
}

/**
 * Finds the checksum of the log record at `position`. After the 16-byte file header, each record consists of
 * a checksum, a length, the transaction and one trailing byte.
 */
function recordAround(bytes: Buffer, position: number): Sum {
  for (let at = 16; ;) {
    const end = at + 12 + bytes.readInt32BE(at + 8);
    if (position < end) return { at, start: at + 12, end };
    at = end + 1;
  }
}

/** Finds the snapshot checksums after `position`. Each one covers all preceding bytes. */
function sealsBehind(bytes: Buffer, position: number): Sum[] {
  const sums: Sum[] = [];
  for (let found = bytes.indexOf(seal, position); found >= 0; found = bytes.indexOf(seal, found + 1)) {
    const sum = { at: found - 8, start: 0, end: found - 8 };
    if (bytes.readBigInt64BE(sum.at) === sumOf(bytes, sum)) sums.push(sum);
  }
  return sums;
}
