import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import type { ChildList } from "./childOrder.ts";
import type { ChildOrder } from "./childOrder.ts";
import type { NamesAndParents } from "./namesAndParents.ts";

/** A chunk holds several hundred names. Serializing them takes about as long as an ordinary request. */
const bucketsInPiece = 1024;

interface Piece {
  readonly bytes: Uint8Array;
  readonly nameLength: number;
}

/**
 * The serialized child list of a znode with a very large number of children. The list is split into chunks by
 * hash bucket, so adding or deleting a child invalidates only one chunk. The other chunks are copied into the
 * next reply, which is much faster than serializing them again.
 *
 *     buckets   0 … 1023   1024 … 2047                          2048 … 3071 …
 *     chunks    names      null: changed since the last reply   names …
 */
export class ChildPieces implements ChildList {
  #pieces: (Piece | null)[] = [];
  #capacity = 0;
  /** Size of the entire list in bytes when it was last written. */
  byteLength = 0;

  changed(_children: ChildOrder, hash: number): ChildList {
    // If the table has doubled, `write` detects the new capacity and rebuilds all chunks.
    this.#pieces[Math.floor((hash & (this.#capacity - 1)) / bucketsInPiece)] = null;
    return this;
  }

  write(children: ChildOrder, names: NamesAndParents, writer: JuteWriter): number {
    if (children.capacity !== this.#capacity) {
      this.#capacity = children.capacity;
      this.#pieces = Array.from({ length: Math.ceil(this.#capacity / bucketsInPiece) }, () => null);
    }
    const start = writer.length;
    writer.reserve(this.byteLength + 1024);
    writer.writeVectorCount(children.size);
    let nameLength = 0;
    for (let i = 0; i < this.#pieces.length; i++) {
      const piece = this.#pieces[i];
      if (piece !== null) writer.writeBytes(piece.bytes);
      nameLength += piece?.nameLength ?? this.#make(i, children, names, writer);
    }
    this.byteLength = writer.length - start;
    return nameLength;
  }

  #make(index: number, children: ChildOrder, names: NamesAndParents, writer: JuteWriter): number {
    const start = writer.length;
    let nameLength = 0;
    const from = index * bucketsInPiece;
    children.forEachInBuckets(from, from + bucketsInPiece, (child) => {
      names.writeName(child, writer);
      nameLength += names.nameLengthOf(child);
    });
    this.#pieces[index] = { bytes: new Uint8Array(writer.view(start)), nameLength };
    return nameLength;
  }
}
