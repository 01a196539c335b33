import type { StoredNode } from "../storage/storedNode.ts";
import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { copyToWords } from "../../../protocol/bytes.ts";
import { assert } from "../assert.ts";
import { ChildLists } from "./childLists.ts";
import { ChildLinks, ChildOrder } from "./childOrder.ts";
import { blockEntries, Int32Column, NumberColumn, ReferenceColumn } from "./growingColumns.ts";
import { PathCache } from "./pathCache.ts";
import { pathDigest } from "../znode/nodeDigest.ts";
import { NamesAndParents } from "./namesAndParents.ts";
import { noNode, type NodeRef, type PathLook } from "./nodeRef.ts";
import { PathIndex } from "./pathIndex.ts";
import { statBytes, StatBlock, statStride } from "../znode/statLayout.ts";
import { ValueStore } from "./valueStore.ts";

/** Data or names are compacted only if that frees at least this fraction and this number of their blocks. */
const sparseShare = 1 / 16;
const sparseBlocksMin = 16;
/** Number of znodes per compaction step. Moving their data takes at most a fraction of a millisecond. */
const slotsPerPart = 256;

/**
 * Column-oriented znode storage, indexed by path. Each znode occupies a slot with an entry in several
 * columns. The persisted stat is stored as big-endian bytes in blocks (see statLayout.ts). Slots of deleted
 * nodes are reused. Separate heap objects are allocated only for znodes with children and for names and data
 * too large for a `ValueStore` cell, so other znodes add no garbage collection overhead.
 *
 *     path -> slot      slot -> name, parent, data, acl id, digests, children
 *     slot -> blocks[slot / 4096] + slot % 4096 * 64
 */
export class NodeTable {
  readonly names = new NamesAndParents();
  readonly #slotByPath: PathIndex;
  readonly #known = new PathCache();
  /** Result object reused for all lookups of uncached paths. */
  readonly #look = { slot: noNode, hash: 0, crc: undefined };
  readonly #links = new ChildLinks(this.names);
  readonly #children = new ReferenceColumn<ChildOrder>();
  readonly #lists = new ChildLists(this.names);
  readonly data = new ValueStore();
  /** `contentDigest` of the path and data, if digests are enabled. */
  readonly content = new Int32Column();
  readonly aclId = new NumberColumn();
  readonly digest = new Int32Column();
  readonly #columns = [
    this.names,
    this.#links,
    this.#children,
    this.data,
    this.content,
    this.aclId,
    this.digest,
  ] as const;
  readonly #blocks: StatBlock[] = [];
  readonly #free: NodeRef[] = [];
  /** Number of slots allocated so far. */
  #slots = 0;

  /** See PathIndex for the meaning of `pathSeed`. */
  constructor(pathSeed = 0) {
    this.#slotByPath = new PathIndex(this.names, pathSeed);
  }

  get size(): number {
    return this.#slotByPath.size;
  }

  /** Exclusive upper bound on the slot numbers in use. */
  get slotCount(): number {
    return this.#slots;
  }

  /** Returns the slot for `path`, or for its first `length` code units. */
  find(path: string, length = path.length): NodeRef {
    const known = length === path.length ? this.#known.get(path) : undefined;
    return known?.slot ?? this.findHashed(path, length, this.hashOf(path, length));
  }

  /** Looks up the first `length` code units of `path`, and also returns the hash for the caller to reuse. */
  look(path: string, length: number): PathLook {
    const known = length === path.length ? this.#known.get(path) : undefined;
    if (known !== undefined) return known;
    const look = this.#look;
    look.hash = this.hashOf(path, length);
    look.slot = this.findHashed(path, length, look.hash);
    return look;
  }

  /**
   * Like `find`, but reuses the result of an earlier lookup. The slot is still valid if it is in use and has
   * the same hash. It cannot have been reassigned to another path, because only a deletion frees a slot and
   * prep rejects further changes to a znode whose deletion is in flight.
   */
  findKnown(path: string, length: number, { slot, hash }: Pick<PathLook, "slot" | "hash">): NodeRef {
    if (slot !== noNode && this.names.isUsed(slot) && this.#slotByPath.hashAt(slot) === hash) return slot;
    return this.findHashed(path, length, hash);
  }

  /** Returns the hash that `findHashed` needs. */
  hashOf(path: string, length: number): number {
    return this.#slotByPath.hashOf(path, length);
  }

  findHashed(path: string, length: number, hash: number): NodeRef {
    const slot = this.#slotByPath.get(path, length, hash);
    if (slot !== noNode && length === path.length && this.#known.isRepeated(path, hash))
      this.#known.add(path, { slot, hash, crc: pathDigest(path) });
    return slot;
  }

  /** Presizes the index for `nodes` nodes so that it does not grow on every insertion. */
  expect(nodes: number): void {
    this.#slotByPath.expect(nodes);
  }

  /**
   * Adds a new znode as a child of `parent`, which is noNode for the root. `hash` is the hash of the path.
   */
  add(
    path: string,
    parent: NodeRef,
    data: Uint8Array | null,
    aclId: number,
    hash = this.hashOf(path, path.length),
  ): NodeRef {
    const slot = this.#newSlot();
    this.names.add(slot, parent, path, parent === noNode ? 0 : path.lastIndexOf("/") + 1);
    this.#slotByPath.add(slot, hash);
    if (parent !== noNode) this.#addChild(parent, slot);
    this.data.set(slot, data);
    this.aclId.set(slot, aclId);
    this.digest.set(slot, 0);
    return slot;
  }

  /** Adds a znode from a snapshot. Its name starts at offset `nameAt`. */
  load(node: StoredNode, parent: NodeRef, nameAt: number): NodeRef {
    const { bytes, pathAt, pathLength, aclId, dataAt, dataLength, statAt } = node;
    let slot;
    if (node.isAscii) {
      slot = this.#newSlot();
      this.names.load(slot, parent, bytes, nameAt, pathAt + pathLength - nameAt);
      this.#slotByPath.add(slot, this.#slotByPath.hashOfBytes(bytes, pathAt, pathLength));
      if (parent !== noNode) this.#addChild(parent, slot);
      this.aclId.set(slot, aclId);
      this.digest.set(slot, 0);
    } else {
      slot = this.add(node.path, parent, null, aclId);
    }
    if (dataLength >= 0) this.data.load(slot, bytes, dataAt, dataLength);
    copyToWords(bytes, statAt, statAt + statBytes, this.statBlock(slot), this.statAt(slot));
    return slot;
  }

  #newSlot(): NodeRef {
    const free = this.#free.pop();
    if (free !== undefined) return free;
    if (this.#slots % blockEntries === 0) {
      this.#blocks.push(new StatBlock(blockEntries));
      for (const column of this.#columns) column.grow();
    }
    return this.#slots++;
  }

  /** Removes a znode, which must have no children. */
  remove(slot: NodeRef): void {
    assert(this.childCount(slot) === 0, "a znode is removed before its children");
    const parent = this.names.parentOf(slot);
    this.#known.forget(slot);
    // Keep the child set even when it is empty. As in ZooKeeper, its table never shrinks, which affects the
    // order of children added later.
    const siblings = parent === noNode ? null : this.#children.get(parent);
    siblings?.delete(slot);
    if (siblings?.size === 0) this.#countParent(parent, -1);
    this.#slotByPath.delete(slot);
    this.names.remove(slot);
    this.data.set(slot, null);
    this.#children.set(slot, null);
    this.#free.push(slot);
  }

  /** Returns the block that contains the slot's stat, at offset `statAt`. */
  block(slot: NodeRef): Uint8Array {
    return this.statBlock(slot).bytes;
  }

  statBlock(slot: NodeRef): StatBlock {
    return this.#blocks[(slot / blockEntries) | 0];
  }

  statAt(slot: NodeRef): number {
    return (slot % blockEntries) * statStride;
  }

  childCount(slot: NodeRef): number {
    return this.#children.get(slot)?.size ?? 0;
  }

  /**
   * Calls `visit` for each child, in Java HashSet order. Children must not be added or deleted during
   * iteration.
   */
  forEachChild(slot: NodeRef, visit: (child: NodeRef) => void): void {
    this.#children.get(slot)?.forEach(visit);
  }

  /** Returns the number of descendants of a znode. Leaf nodes are counted without being visited. */
  countBelow(top: NodeRef): number {
    let count = 0;
    const open = [top];
    for (let at = open.pop(); at !== undefined; at = open.pop()) {
      const children = this.#children.get(at);
      if (children === null) continue;
      count += children.size;
      if (children.parentCount === 0) continue;
      children.forEach((child) => {
        if (this.childCount(child) > 0) open.push(child);
      });
    }
    return count;
  }

  /** Appends the child names as a jute vector. Returns their total length in UTF-16 code units. */
  writeChildren(slot: NodeRef, writer: JuteWriter): number {
    const children = this.#children.get(slot);
    if (children !== null) return this.#lists.write(children, writer);
    writer.writeVectorCount(0);
    return 0;
  }

  /** Updates the parent's `parentCount` when a znode gains its first child or loses its last. */
  #countParent(slot: NodeRef, change: number): void {
    const parent = this.names.parentOf(slot);
    const siblings = parent === noNode ? null : this.#children.get(parent);
    if (siblings === null) return;
    siblings.parentCount += change;
    assert(siblings.parentCount >= 0, "more znodes have lost their children than had any");
  }

  #addChild(parent: NodeRef, slot: NodeRef): void {
    assert(this.names.isUsed(parent), "a znode is added below one that is not there");
    let children = this.#children.get(parent);
    if (children === null) this.#children.set(parent, (children = new ChildOrder(this.#links)));
    children.add(slot);
    if (children.size === 1) this.#countParent(parent, 1);
  }

  /**
   * Compacts names and data to close the gaps left by deleted znodes, and frees the blocks that become empty.
   * The table can change between steps. Returns the number of freed blocks.
   */
  *compact(): Generator<undefined, number> {
    const stores = [this.data, this.names];
    const released = stores
      .map((store) => store.thinOut(Math.max(sparseBlocksMin, store.blockCount * sparseShare)))
      .reduce((sum, one) => sum + one);
    for (let slot = 0; released > 0 && slot < this.#slots; slot++) {
      for (const store of stores) store.move(slot);
      if (slot % slotsPerPart === slotsPerPart - 1) yield undefined;
    }
    return released;
  }

  clear(): void {
    this.#slotByPath.clear();
    this.#known.clear();
    this.#lists.clear();
    for (const column of this.#columns) column.clear();
    this.#blocks.length = 0;
    this.#free.length = 0;
    this.#slots = 0;
  }
}
