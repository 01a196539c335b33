import { javaHashCode, javaSpread } from "./javaHash.ts";
import { treeifyAt } from "./javaHashTable.ts";
import { TextTable } from "./textTable.ts";

/**
 * Maximum capacity that is stored as a plain array. With at most 12 names, a real hash table would cost more.
 */
const smallCapacityMax = 16;

/**
 * A set of strings with the iteration order of java.util.HashSet. Clients see this order in getEphemerals
 * (spec/client.md#child-order).
 * - Iteration is by bucket, and in insertion order within a bucket. Buckets with many collisions become
 *   trees.
 * - The table doubles when it is more than three quarters full. It never shrinks.
 *
 * Until the first resize, the names are stored in an array in iteration order. An empty set has no array.
 */
export class JavaHashSet {
  #names: string[] | null = null;
  #table: TextTable | null = null;
  readonly #capacity: number;

  /** @param capacity As in `new HashSet<>(capacity)`: rounded up to a power of two. Java's default is 16. */
  constructor(capacity = 8) {
    let rounded = 1;
    while (rounded < capacity) rounded *= 2;
    this.#capacity = rounded;
    if (rounded > smallCapacityMax) this.#table = new TextTable(rounded);
  }

  get size(): number {
    return this.#table?.size ?? this.#names?.length ?? 0;
  }

  has(name: string): boolean {
    if (this.#table !== null) return this.#table.has(name);
    return this.#names !== null && this.#names.includes(name);
  }

  /** Adds a name. Returns false if it was already present. */
  add(name: string): boolean {
    if (this.#table !== null) return this.#table.add(name);
    const names = this.#names ?? noNames;
    if (names.includes(name)) return false;
    const bucket = this.#bucketOf(name);
    let at = names.length;
    while (at > 0 && this.#bucketOf(names[at - 1]) > bucket) at--;
    // Allocate an exactly sized array. `splice` would reserve 16 extra slots in each of a million sets.
    const grown = names.toSpliced(at, 0, name);
    const crowded = at >= treeifyAt && this.#bucketOf(names[at - treeifyAt]) === bucket;
    if (crowded || grown.length > this.#capacity * 0.75) this.#outgrow(grown);
    else this.#names = grown;
    return true;
  }

  /** Removes a name. Returns false if it was not present. */
  delete(name: string): boolean {
    if (this.#table !== null) return this.#table.delete(name);
    const at = this.#names?.indexOf(name) ?? -1;
    if (at < 0) return false;
    this.#names?.splice(at, 1);
    return true;
  }

  /** Calls `visit` for each name in Java's order. The set must not be modified during the iteration. */
  forEach(visit: (name: string) => void): void {
    if (this.#table !== null) this.#table.forEach(visit);
    else if (this.#names !== null) for (const name of this.#names) visit(name);
  }

  /** Returns up to the first `countMax` names in Java's order. */
  first(countMax: number): string[] {
    return this.#table?.first(countMax) ?? this.#names?.slice(0, countMax) ?? [];
  }

  /**
   * Returns the names in Java's order, in batches of a few hundred. The set may be modified between batches.
   */
  portions(): Iterable<readonly string[]> {
    return this.#table?.portions() ?? [this.toArray()];
  }

  /** Iterates over a snapshot of the names in Java's order. */
  [Symbol.iterator](): IterableIterator<string> {
    return this.toArray()[Symbol.iterator]();
  }

  /** Returns the names in a new array, in Java's order. */
  toArray(): string[] {
    const all: string[] = [];
    this.forEach((name) => void all.push(name));
    return all;
  }

  /**
   * Returns a copy like HashSet.clone. The copy's capacity is derived from the size, so its order may differ.
   * This matches Java 8 to 18. Later versions use half the capacity for some sizes, such as 3 and 6.
   */
  clone(): JavaHashSet {
    const copy = new JavaHashSet(this.#cloneCapacity);
    this.forEach((name) => void copy.add(name));
    return copy;
  }

  get #cloneCapacity(): number {
    return this.size === 0 ? 16 : Math.trunc(this.size / 0.75 + 1);
  }

  /** Returns the names in the order that a clone would have. Clones the set only if that order may differ. */
  toArrayOfClone(): string[] {
    const capacity = 2 ** Math.ceil(Math.log2(this.#cloneCapacity));
    return this.#table?.isOrderedAs(capacity) === true ? this.toArray() : this.clone().toArray();
  }

  #bucketOf(name: string): number {
    return javaSpread(javaHashCode(name)) & (this.#capacity - 1);
  }

  /** Moves the names to a table with twice the capacity, preserving the order within each bucket. */
  #outgrow(names: readonly string[]): void {
    this.#table = TextTable.of(names, this.#capacity * 2);
    this.#names = null;
  }
}

const noNames: readonly string[] = [];
