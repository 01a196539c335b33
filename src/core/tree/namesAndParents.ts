import { signedCrc32, signedCrc32OfText } from "../../../protocol/checksums.ts";
import { allocateUnwritten, type Bytes } from "../../../protocol/jute/strings.ts";
import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { assert } from "../assert.ts";
import { javaHashCode } from "../java/javaHash.ts";
import { Int32Column } from "./growingColumns.ts";
import { noNode, type NodeRef } from "./nodeRef.ts";
import { ValueStore } from "./valueStore.ts";

const slash = 0x2f;
const asciiMax = 0x7f;
/** Marker byte that starts a non-ASCII name. The name's UTF-16 code units follow in little-endian order. */
const isWide = 0xff;

/** Sentinel values in the parent column, which otherwise holds slot numbers plus one. */
const nobody = 0;
const root = -1;

/**
 * Stores each znode's name (the last path component) and parent, from which its path is derived. Names are
 * stored as bytes in a ValueStore, which uses a third of the memory of strings and is invisible to the
 * garbage collector.
 *
 *     /app/locks/x-1 -> "x-1", parent -> "locks", parent -> "app", parent -> root, which has no name
 */
export class NamesAndParents {
  readonly #names = new ValueStore();
  readonly #parents = new Int32Column();
  #scratch: Bytes = allocateUnwritten(1024);

  /** Returns the parent, or noNode for the root. */
  parentOf(slot: NodeRef): NodeRef {
    const parent = this.#parents.get(slot);
    return parent === root ? noNode : parent - 1;
  }

  isUsed(slot: NodeRef): boolean {
    return this.#parents.get(slot) !== nobody;
  }

  /** Whether the name is pure ASCII. */
  isAscii(slot: NodeRef): boolean {
    return (
      this.#names.lengthOf(slot) === 0 || this.#names.memoryOf(slot)[this.#names.startOf(slot)] !== isWide
    );
  }

  /** Sets the name of an unused slot to `path.slice(start)`. `parent` is noNode only for the root. */
  add(slot: NodeRef, parent: NodeRef, path: string, start: number): void {
    const length = path.length - start;
    this.#reserve(length * 2 + 1);
    let units = 0;
    for (let i = 0; i < length; i++) {
      const unit = path.charCodeAt(start + i);
      this.#scratch[i] = unit;
      units |= unit;
    }
    this.load(slot, parent, this.#scratch, 0, units <= asciiMax ? length : this.#widen(path, start));
  }

  /** Like `add`, but takes an ASCII name from `bytes`. */
  load(slot: NodeRef, parent: NodeRef, bytes: Uint8Array, start: number, length: number): void {
    assert(!this.isUsed(slot), "a slot is given to a second znode");
    this.#parents.set(slot, parent === noNode ? root : parent + 1);
    this.#names.load(slot, bytes, start, length);
  }

  remove(slot: NodeRef): void {
    assert(this.isUsed(slot), "a slot is given back that is free already");
    this.#parents.set(slot, nobody);
    this.#names.set(slot, null);
  }

  /** Returns whether the first `end` code units of `path` equal the slot's path. */
  isPath(slot: NodeRef, path: string, end: number): boolean {
    let at = slot;
    for (let rest = end; ;) {
      const parent = this.#parents.get(at);
      if (parent === root) return rest === 0;
      const name = this.#names.memoryOf(at);
      const start = this.#names.startOf(at);
      let i = this.#names.lengthOf(at);
      if (i > 0 && name[start] === isWide) {
        const text = this.nameOf(at);
        i = text.length;
        if (i > rest || !path.startsWith(text, rest - i)) return false;
        rest -= i;
      } else {
        // An out-of-bounds string read would make V8 deoptimize all later reads.
        if (i > rest) return false;
        while (i > 0 && name[start + i - 1] === path.charCodeAt(rest - 1)) {
          i--;
          rest--;
        }
        if (i > 0) return false;
      }
      if (rest === 0 || path.charCodeAt(--rest) !== slash) return false;
      at = parent - 1;
    }
  }

  /**
   * Returns whether `bytes[start, end)` equals the slot's path. Always false if the path contains a non-ASCII
   * name.
   */
  isPathOfBytes(slot: NodeRef, bytes: Uint8Array, start: number, end: number): boolean {
    let at = slot;
    for (let rest = end; ;) {
      const parent = this.#parents.get(at);
      if (parent === root) return rest === start;
      const name = this.#names.memoryOf(at);
      const nameStart = this.#names.startOf(at);
      let i = this.#names.lengthOf(at);
      if (rest - start <= i) return false;
      while (i > 0 && name[nameStart + i - 1] === bytes[rest - 1]) {
        i--;
        rest--;
      }
      if (i > 0 || bytes[--rest] !== slash) return false;
      at = parent - 1;
    }
  }

  nameOf(slot: NodeRef): string {
    const name = this.#names.memoryOf(slot);
    const start = this.#names.startOf(slot);
    const length = this.#names.lengthOf(slot);
    if (length === 0) return "";
    if (name[start] !== isWide) {
      this.#reserve(length);
      for (let i = 0; i < length; i++) this.#scratch[i] = name[start + i];
      return this.#scratch.latin1Slice(0, length);
    }
    let text = "";
    for (let i = start + 1; i < start + length; i += 2)
      text += String.fromCharCode(name[i] | (name[i + 1] << 8));
    return text;
  }

  /** Returns the Java `hashCode` of the name. */
  nameHashOf(slot: NodeRef): number {
    const name = this.#names.memoryOf(slot);
    const start = this.#names.startOf(slot);
    if (name[start] === isWide) return javaHashCode(this.nameOf(slot));
    const end = start + this.#names.lengthOf(slot);
    let hash = 0;
    for (let i = start; i < end; i++) hash = (Math.imul(hash, 31) + name[i]) | 0;
    return hash;
  }

  /** Returns the length of the name in UTF-16 code units. */
  nameLengthOf(slot: NodeRef): number {
    const length = this.#names.lengthOf(slot);
    if (length === 0 || this.#names.memoryOf(slot)[this.#names.startOf(slot)] !== isWide) return length;
    return length >> 1;
  }

  /** Appends the name as a jute string. */
  writeName(slot: NodeRef, writer: JuteWriter): void {
    const name = this.#names.memoryOf(slot);
    const start = this.#names.startOf(slot);
    if (name[start] === isWide) writer.writeString(this.nameOf(slot));
    else this.#names.write(slot, writer);
  }

  pathOf(slot: NodeRef): string {
    const start = this.#spell(slot);
    if (start >= 0) return this.#scratch.latin1Slice(start, this.#scratch.length);
    const names: string[] = [];
    for (let at = slot; at !== noNode; at = this.parentOf(at)) names.push(this.nameOf(at));
    return names.reverse().join("/");
  }

  /** Appends the path as a jute string. */
  writePath(slot: NodeRef, writer: JuteWriter): void {
    const start = this.#spell(slot);
    if (start < 0) return writer.writeString(this.pathOf(slot));
    const length = this.#scratch.length - start;
    writer.writeInt(length);
    writer.writePart(this.#scratch, start, length);
  }

  /** Returns the CRC-32 of the path. */
  crcOfPath(slot: NodeRef): number {
    const start = this.#spell(slot);
    return start < 0
      ? signedCrc32OfText(this.pathOf(slot))
      : signedCrc32(this.#scratch, start, this.#scratch.length);
  }

  get blockCount(): number {
    return this.#names.blockCount;
  }

  /** See `ValueStore.thinOut`. */
  thinOut(least: number): number {
    return this.#names.thinOut(least);
  }

  /** See `ValueStore.move`. */
  move(slot: NodeRef): void {
    this.#names.move(slot);
  }

  grow(): void {
    this.#names.grow();
    this.#parents.grow();
  }

  clear(): void {
    this.#names.clear();
    this.#parents.clear();
  }

  #reserve(length: number): void {
    if (length > this.#scratch.length) this.#scratch = allocateUnwritten(length * 2);
  }

  #widen(path: string, start: number): number {
    const bytes = this.#scratch;
    let length = 0;
    bytes[length++] = isWide;
    for (let i = start; i < path.length; i++) {
      bytes[length++] = path.charCodeAt(i);
      bytes[length++] = path.charCodeAt(i) >> 8;
    }
    return length;
  }

  /**
   * Writes the path at the end of `#scratch` and returns its start offset, or -1 if the path is not pure
   * ASCII.
   */
  #spell(slot: NodeRef): number {
    let end = this.#scratch.length;
    for (let at = slot; ;) {
      const parent = this.#parents.get(at);
      if (parent === root) return end;
      const name = this.#names.memoryOf(at);
      const start = this.#names.startOf(at);
      const length = this.#names.lengthOf(at);
      if (length > 0 && name[start] === isWide) return -1;
      if (length >= end) end = this.#makeRoom(end, length);
      end -= length;
      for (let i = 0; i < length; i++) this.#scratch[end + i] = name[start + i];
      this.#scratch[--end] = slash;
      at = parent - 1;
    }
  }

  /**
   * Grows `#scratch` at the front, keeping the bytes from `end` onward aligned with the end of the buffer.
   */
  #makeRoom(end: number, length: number): number {
    const before = this.#scratch;
    this.#scratch = allocateUnwritten((before.length + length) * 2);
    this.#scratch.set(before.subarray(end), this.#scratch.length - before.length + end);
    return this.#scratch.length - before.length + end;
  }
}
