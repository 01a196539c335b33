import { javaHashCode, javaSpread } from "./javaHash.ts";
import { type HashEntries, JavaHashTable, noEntry } from "./javaHashTable.ts";

const noLinks = new Int32Array(0);

/**
 * A hash table that stores its own string keys. Each slot takes about 20 bytes in addition to the string.
 *
 *     keys[entry - 1]      links[2 entry - 2] = hash, links[2 entry - 1] = next entry
 */
export class TextTable implements HashEntries {
  readonly #table: JavaHashTable;
  #keys: string[] = [];
  #links = noLinks;
  /** Head of the free list. Free entries are linked the same way as the entries in a bucket. */
  #free = noEntry;

  /** @param capacity A power of two. */
  constructor(capacity: number) {
    this.#table = new JavaHashTable(this, capacity);
  }

  /** Creates a table from distinct strings. Each bucket preserves their order, as after a resize. */
  static of(texts: readonly string[], capacity: number): TextTable {
    const made = new TextTable(capacity);
    for (const text of texts) made.#table.takeOver(made.#take(text, hashOf(text)));
    return made;
  }

  get size(): number {
    return this.#table.size;
  }

  /** See `JavaHashTable.isOrderedAs`. */
  isOrderedAs(capacity: number): boolean {
    return this.#table.isOrderedAs(capacity);
  }

  has(text: string): boolean {
    return this.#table.find(text, hashOf(text)) !== noEntry;
  }

  /** Adds a string. Returns false if it was already present. */
  add(text: string): boolean {
    const hash = hashOf(text);
    if (this.#table.find(text, hash) !== noEntry) return false;
    this.#table.add(this.#take(text, hash));
    return true;
  }

  /** Removes a string. Returns false if it was not present. */
  delete(text: string): boolean {
    const entry = this.#table.find(text, hashOf(text));
    if (entry === noEntry) return false;
    this.#table.delete(entry);
    if (this.#table.size === 0) {
      // The table keeps its capacity, as in Java, but the slots are released.
      this.#keys = [];
      this.#links = noLinks;
      this.#free = noEntry;
      return true;
    }
    this.#keys[entry - 1] = "";
    this.link(entry, this.#free);
    this.#free = entry;
    return true;
  }

  /** Calls `visit` for each string in Java's order. The table must not be modified during the iteration. */
  forEach(visit: (text: string) => void): void {
    this.#table.forEach((entry) => visit(this.#keys[entry - 1]));
  }

  /** Returns up to the first `countMax` strings in Java's order. */
  first(countMax: number): string[] {
    return this.#table.first(countMax).map((entry) => this.#keys[entry - 1]);
  }

  /**
   * Yields the strings in Java's order, in batches of a few hundred. The table may be modified between
   * batches.
   */
  *portions(): Generator<string[]> {
    for (const entries of this.#table.portions()) yield entries.map((entry) => this.#keys[entry - 1]);
  }

  #take(text: string, hash: number): number {
    let entry = this.#free;
    if (entry === noEntry) {
      entry = this.#keys.push(text);
      if (entry * 2 > this.#links.length) {
        const links = new Int32Array(Math.max(64, this.#links.length * 2));
        links.set(this.#links);
        this.#links = links;
      }
    } else {
      this.#free = this.nextOf(entry);
      this.#keys[entry - 1] = text;
    }
    this.#links[entry * 2 - 2] = hash;
    return entry;
  }

  // ---- HashEntries implementation, used by the table ----

  keyOf(entry: number): string {
    return this.#keys[entry - 1];
  }

  hashOf(entry: number): number {
    return this.#links[entry * 2 - 2];
  }

  nextOf(entry: number): number {
    return this.#links[entry * 2 - 1];
  }

  link(entry: number, next: number): void {
    this.#links[entry * 2 - 1] = next;
  }
}

function hashOf(text: string): number {
  return javaSpread(javaHashCode(text));
}
