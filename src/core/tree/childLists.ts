import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { ChildPieces } from "./childPieces.ts";
import type { ChildList } from "./childOrder.ts";
import type { ChildOrder } from "./childOrder.ts";
import type { NamesAndParents } from "./namesAndParents.ts";

/** Cache limits: the number of lists, the size of one list, and the total size of all lists. */
const listsMax = 128;
const listBytesMax = 1024 * 1024;
const listsBytesMax = 8 * 1024 * 1024;
/** Lists with at least this many children are cached in chunks. */
export const inPiecesMin = 4096;
/** Maximum total size of all chunked lists. */
const piecesBytesMax = 64 * 1024 * 1024;

/** A list cached as a single buffer. It is invalidated when a child is added or deleted. */
class WholeList implements ChildList {
  readonly bytes: Uint8Array;
  /** Total length of all names, in UTF-16 code units. */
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
 * Marks a list that has been requested once. Most lists change before they are requested again. Long lists
 * keep the marker across changes because a client watching the znode requests the list after every change.
 */
const askedOnce: ChildList = {
  changed: (children) => (children.size >= inPiecesMin ? askedOnce : null),
};

/**
 * Serializes and caches child lists. Clients request a few lists repeatedly, such as those for locks and
 * group membership. A list that is requested twice is cached until a child is added or deleted. Copying a
 * cached list takes a fraction of the time needed to serialize all the names.
 */
export class ChildLists {
  readonly #names: NamesAndParents;
  /** Znodes whose list is cached as a single buffer, or was until it changed, oldest first. */
  readonly #owners = new Set<ChildOrder>();
  /** All znodes with a chunked list, ordered from least to most recently requested. */
  readonly #pieces = new Map<ChildOrder, ChildPieces>();

  constructor(names: NamesAndParents) {
    this.#names = names;
  }

  /** Appends the names as a vector. Returns their total length in UTF-16 code units. */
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

  /** Writes a chunked list, and evicts the least recently requested lists if the size limit is exceeded. */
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
