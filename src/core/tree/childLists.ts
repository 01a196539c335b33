import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { ChildPieces } from "./childPieces.ts";
import type { ChildList } from "./childOrder.ts";
import type { ChildOrder } from "./childOrder.ts";
import type { NamesAndParents } from "./namesAndParents.ts";

/** Maximum number of lists that are kept, the length of one, and that of all together. */
const listsMax = 128;
const listBytesMax = 1024 * 1024;
const listsBytesMax = 8 * 1024 * 1024;
/** From this number of children on, a list is kept in pieces. */
export const inPiecesMin = 4096;
/** Maximum size of all lists in pieces together. */
const piecesBytesMax = 64 * 1024 * 1024;

/** A complete list. It is dropped when a child is added or deleted. */
class WholeList implements ChildList {
  readonly bytes: Uint8Array;
  /** Length of all names together, in UTF-16 units. */
  readonly nameLength: number;

  constructor(bytes: Uint8Array, nameLength: number) {
    this.bytes = bytes;
    this.nameLength = nameLength;
  }

  changed(): null {
    return null;
  }
}

/**
 * Marks a list that was requested once. Most lists change before they are requested again. Long ones keep the
 * mark, because a client that watches the znode requests the list after each change.
 */
const askedOnce: ChildList = {
  changed: (children) => (children.size >= inPiecesMin ? askedOnce : null),
};

/**
 * Writes lists of children. Clients request a few lists again and again, for example those of locks and group
 * members. A list that is requested twice is kept until a child is added or deleted. Copying it takes a
 * fraction of the time of writing all names.
 */
export class ChildLists {
  readonly #names: NamesAndParents;
  /** The znodes whose complete list is kept, or was until it changed, the oldest first. */
  readonly #owners = new Set<ChildOrder>();
  /** All znodes whose list is in pieces. The last entry was requested most recently. */
  readonly #pieces = new Map<ChildOrder, ChildPieces>();

  constructor(names: NamesAndParents) {
    this.#names = names;
  }

  /** Appends the names as a vector. Returns their total length in UTF-16 units. */
  write(children: ChildOrder, writer: JuteWriter): number {
    const { list } = children;
    if (list instanceof WholeList) {
      writer.writeBytes(list.bytes);
      return list.nameLength;
    }
    if (list instanceof ChildPieces) return this.#writePieces(children, list, writer);
    if (list !== null && children.size >= inPiecesMin)
      return this.#writePieces(children, new ChildPieces(), writer);
    const start = writer.length;
    writer.writeVectorCount(children.size);
    let nameLength = 0;
    children.forEach((child) => {
      this.#names.writeName(child, writer);
      nameLength += this.#names.nameLengthOf(child);
    });
    if (list === null) children.list = askedOnce;
    else if (writer.length - start <= listBytesMax)
      this.#keep(children, new WholeList(new Uint8Array(writer.view(start)), nameLength));
    return nameLength;
  }

  /**
   * Writes a list in pieces, and drops the pieces of the least recently requested lists if there are too
   * many.
   */
  #writePieces(children: ChildOrder, pieces: ChildPieces, writer: JuteWriter): number {
    const nameLength = pieces.write(children, this.#names, writer);
    children.list = pieces;
    this.#pieces.delete(children);
    this.#pieces.set(children, pieces);
    let bytes = 0;
    for (const { byteLength } of this.#pieces.values()) bytes += byteLength;
    for (const [owner, { byteLength }] of this.#pieces) {
      if (bytes <= piecesBytesMax) break;
      bytes -= byteLength;
      owner.list = askedOnce;
      this.#pieces.delete(owner);
    }
    return nameLength;
  }

  #keep(children: ChildOrder, list: WholeList): void {
    const owners = this.#owners;
    const kept = (owner: ChildOrder): number =>
      owner.list instanceof WholeList ? owner.list.bytes.length : 0;
    owners.delete(children);
    let bytes = list.bytes.length;
    for (const owner of owners) bytes += kept(owner);
    for (const owner of owners) {
      if (owners.size < listsMax && bytes <= listsBytesMax) break;
      bytes -= kept(owner);
      if (owner.list instanceof WholeList) owner.list = null;
      owners.delete(owner);
    }
    owners.add(children);
    children.list = list;
  }

  clear(): void {
    this.#owners.clear();
    this.#pieces.clear();
  }
}
