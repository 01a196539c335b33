import { crcEffects } from "../../../protocol/checksums.ts";
import { statBytes, StatOffset } from "./statLayout.ts";

/**
 * Computes how a znode's digest changes when a stat field or its `contentDigest` changes. CRC-32 is linear:
 * for two inputs of equal length, the difference between their checksums depends only on the difference
 * between the inputs. Updating a known digest this way takes a quarter of the time of recomputing it.
 */

const byteValues = 256;
const bytesOfWord = 4;
const wordEntries = bytesOfWord * byteValues;

/** Returns a stat word's position in the digest input, where pzxid precedes the timestamps. */
function placeInDigest(word: number): number {
  if (word >= StatOffset.pzxid / 4) return word - (StatOffset.pzxid - StatOffset.ctime) / 4;
  return word < StatOffset.ctime / 4 ? word : word + 2;
}

function makeTable(): Int32Array {
  const effects = crcEffects(statBytes);
  const made = new Int32Array((statBytes / 4 + 1) * wordEntries);
  for (let word = 0; word < statBytes / 4; word++) {
    const behind = statBytes - bytesOfWord - placeInDigest(word) * 4;
    for (let byte = 0; byte < bytesOfWord; byte++)
      made.set(effects[behind + byte], word * wordEntries + byte * byteValues);
  }
  // The CRC state is processed lowest byte first, whereas stat fields are big-endian.
  for (let byte = 0; byte < bytesOfWord; byte++)
    made.set(effects[statBytes - 1 - byte], statBytes * byteValues + byte * byteValues);
  return made;
}

/**
 * Lookup table with one section for each word of the stat, followed by one for the content. Each section
 * holds the effects of the word's bytes, starting with the lowest byte.
 */
const table = makeTable();

function effectAt(first: number, difference: number): number {
  return (
    table[first + (difference & 0xff)] ^
    table[first + byteValues + ((difference >>> 8) & 0xff)] ^
    table[first + 2 * byteValues + ((difference >>> 16) & 0xff)] ^
    table[first + 3 * byteValues + (difference >>> 24)]
  );
}

/**
 * Returns the value to XOR into the digest when four bytes of the stat change. `offset` is a StatOffset
 * value, and `difference` is the XOR of the old and new values.
 */
export function effectOfField(offset: number, difference: number): number {
  return difference === 0 ? 0 : effectAt(offset * byteValues, difference);
}

/** Like `effectOfField`, but for a change to `contentDigest`. */
export function effectOfContent(difference: number): number {
  return effectAt(statBytes * byteValues, difference);
}
