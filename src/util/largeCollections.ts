// A map and a set for tables whose size depends on clients. V8's Map and Set have two problems at scale:
//
// - A deleted entry stays in its bucket's chain until the table is rehashed, which is rare in a large table.
//   Each time the same key is deleted and added again, looking it up gets slower.
// - A table has at most 2^24 slots, including deleted ones, so an insertion can throw above 2^23 entries.
//
// A collection is a single native table until it is full or has such a hot key. It then has these parts, and
// each key is in at most one of them:
//
//     sealed segments          open segment          recent entries
//     take no new keys    <--  sealed when full <--  reused when a key returns, and flushed in batches
//
// Iteration is in insertion order. Unlike in a native table, a key that is added during an iteration may not
// be visited.

/** Below this size, V8 rehashes a table often enough to keep its chains short. */
export const minLargeTableSize = 256;
/** Number of entries at which a segment is sealed. */
const maxSegmentSize = 2 ** 22;
/**
 * Recent entries are flushed when there is one for this many entries. A flush leaves at most one deleted slot
 * per key in the open segment, so the amortized cost of those slots does not depend on the table's size.
 */
const entriesPerRecentEntry = 16;
/** A long key counts as one more recent entry per this many characters, because deleted keys are retained. */
const charactersPerRecentEntry = 256;
const deletionsPerSample = 32;

/** The read methods that `LargeSet` shares with Set. */
export interface ReadonlySetLike<K> extends Iterable<K> {
  readonly size: number;
  has(key: K): boolean;
}

/** The read methods that `LargeMap` shares with Map. */
export interface ReadonlyMapLike<K, V> extends Iterable<[K, V]> {
  readonly size: number;
  has(key: K): boolean;
  get(key: K): V | undefined;
  keys(): IterableIterator<K>;
}

/** The methods that `LargeMap` shares with Map. */
export interface MapLike<K, V> extends ReadonlyMapLike<K, V> {
  set(key: K, value: V): void;
  delete(key: K): boolean;
  clear(): void;
}

/** Any value except undefined, which stands for a missing entry. */
type Defined = NonNullable<unknown> | null;

/** A native Map or Set. */
interface Segment<K> {
  readonly size: number;
  has(key: K): boolean;
  delete(key: K): boolean;
  clear(): void;
  keys(): IterableIterator<K>;
}

interface RecentEntry<K, V> {
  readonly key: K;
  /** Undefined while the key is deleted. */
  value: V | undefined;
  /** Position in the insertion order. */
  sequence: number;
}

/**
 * Samples deletions to find out whether keys return quickly. Tracking recent entries doubles the cost of an
 * insertion, and gains nothing if they do not.
 */
class HotKeyDetector<K> {
  readonly #sampledKeys = new Set<K>();
  /** A linear congruential generator. A fixed interval could always miss the hot key of a periodic load. */
  #state = 0;

  /** Records a deletion from a table of the given size. */
  mayBeHot(key: K, size: number): boolean {
    // A sample must not retain much memory.
    if (typeof key === "object" || getWeight(key) > 1) return true;
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) | 0;
    if (this.#state >>> 0 >= 2 ** 32 / deletionsPerSample) return false;
    if (this.#sampledKeys.has(key)) return true;
    if (this.#sampledKeys.size * deletionsPerSample * entriesPerRecentEntry > size) this.#sampledKeys.clear();
    this.#sampledKeys.add(key);
    return false;
  }
}

function getWeight(key: unknown): number {
  return typeof key === "string" ? 1 + Math.floor(key.length / charactersPerRecentEntry) : 1;
}

/** The parts that only a large collection has. */
class Overflow<K, V, S> {
  readonly sealedSegments: readonly S[];
  readonly recentEntries = new Map<K, RecentEntry<K, V>>();
  /** Number of recent entries, including deleted ones, with long keys counted several times. */
  recentWeight = 0;
  lastSequence = 0;
  /** Number of keys in the whole collection. */
  size: number;

  constructor(sealedSegments: readonly S[], size: number) {
    this.sealedSegments = sealedSegments;
    this.size = size;
  }

  /** Returns the recent entries in insertion order. */
  getOrderedEntries(): RecentEntry<K, V>[] {
    const entries = [...this.recentEntries.values()];
    return this.hasReusedEntries ? entries.sort((a, b) => a.sequence - b.sequence) : entries;
  }

  get hasReusedEntries(): boolean {
    return this.lastSequence > this.recentEntries.size;
  }

  get shouldFlush(): boolean {
    return this.recentWeight * entriesPerRecentEntry >= Math.min(this.size, maxSegmentSize);
  }
}

/** There can be millions of instances, so this class avoids `#` methods, which add a field to each. */
abstract class LargeCollection<K, V extends Defined, S extends Segment<K>> {
  protected openSegment: S = this.createSegment();
  protected overflow: Overflow<K, V, S> | null = null;
  #detector: HotKeyDetector<K> | null = null;

  protected abstract createSegment(): S;
  protected abstract store(segment: S, key: K, value: V): void;

  /** Tests override this limit. */
  protected get maxSegmentSize(): number {
    return maxSegmentSize;
  }

  get size(): number {
    return this.overflow === null ? this.openSegment.size : this.overflow.size;
  }

  has(key: K): boolean {
    const { overflow } = this;
    if (overflow === null) return this.openSegment.has(key);
    const entry = overflow.recentEntries.get(key);
    return entry === undefined ? this.selectSegment(overflow, key).has(key) : entry.value !== undefined;
  }

  delete(key: K): boolean {
    const { overflow, openSegment } = this;
    if (overflow === null) {
      if (!openSegment.delete(key)) return false;
      const { size } = openSegment;
      if (size >= minLargeTableSize && (this.#detector ??= new HotKeyDetector()).mayBeHot(key, size))
        this.overflow = new Overflow([], size);
      return true;
    }
    const entry = overflow.recentWeight === 0 ? undefined : overflow.recentEntries.get(key);
    if (entry === undefined) {
      if (!this.selectSegment(overflow, key).delete(key)) return false;
    } else {
      if (entry.value === undefined) return false;
      entry.value = undefined;
      // Do not retain an object, such as a closed connection with its buffers. Its deleted slots accumulate
      // only in this much smaller table.
      if (typeof key === "object" && key !== null) {
        overflow.recentEntries.delete(key);
        overflow.recentWeight--;
      }
    }
    overflow.size--;
    if (overflow.shouldFlush) this.flush(overflow);
    return true;
  }

  clear(): void {
    // Clearing each segment also ends the iterations in progress.
    for (const segment of this.overflow?.sealedSegments ?? []) segment.clear();
    this.openSegment.clear();
    this.overflow = null;
  }

  keys(): IterableIterator<K> {
    return this.iterate((segment) => segment.keys());
  }

  /** Returns the only segment that can contain the key. */
  protected selectSegment({ sealedSegments }: Overflow<K, V, S>, key: K): S {
    for (let i = 0; i < sealedSegments.length; i++) if (sealedSegments[i].has(key)) return sealedSegments[i];
    return this.openSegment;
  }

  /** Adds or updates an entry when new keys cannot go directly into the open segment. */
  protected storeWithOverflow(key: K, value: V): void {
    const overflow = (this.overflow ??= new Overflow([], this.openSegment.size));
    const entry = overflow.recentEntries.get(key);
    if (entry !== undefined) {
      if (entry.value === undefined) {
        entry.sequence = ++overflow.lastSequence;
        overflow.size++;
      }
      entry.value = value;
      return;
    }
    const segment = this.selectSegment(overflow, key);
    if (segment.has(key)) return this.store(segment, key, value);
    overflow.recentEntries.set(key, { key, value, sequence: ++overflow.lastSequence });
    overflow.recentWeight += getWeight(key);
    overflow.size++;
    if (overflow.shouldFlush) this.flush(overflow);
  }

  /** Moves the recent entries to the open segment, and drops deleted entries and empty segments. */
  private flush(overflow: Overflow<K, V, S>): void {
    const sealedSegments = overflow.sealedSegments.filter(({ size }) => size > 0);
    for (const { key, value } of overflow.getOrderedEntries()) {
      if (value === undefined) continue;
      if (this.openSegment.size >= this.maxSegmentSize) {
        sealedSegments.push(this.openSegment);
        this.openSegment = this.createSegment();
      }
      this.store(this.openSegment, key, value);
    }
    const hasHotKeys = overflow.hasReusedEntries && overflow.size >= minLargeTableSize;
    this.overflow =
      hasHotKeys || sealedSegments.length > 0 ? new Overflow(sealedSegments, overflow.size) : null;
  }

  protected iterate<T>(iterateSegment: (segment: S) => IterableIterator<T>): IterableIterator<T> {
    if (this.overflow !== null) this.flush(this.overflow);
    if (this.overflow === null || this.overflow.sealedSegments.length === 0)
      return iterateSegment(this.openSegment);
    return concatenate([...this.overflow.sealedSegments, this.openSegment].map(iterateSegment));
  }
}

function* concatenate<T>(iterators: readonly Iterable<T>[]): IterableIterator<T> {
  for (const iterator of iterators) yield* iterator;
}

/** A map that has no size limit, and does not slow down when keys are deleted and added again. */
export class LargeMap<K, V extends Defined>
  extends LargeCollection<K, V, Map<K, V>>
  implements MapLike<K, V>
{
  get(key: K): V | undefined {
    const { overflow } = this;
    if (overflow === null) return this.openSegment.get(key);
    const entry = overflow.recentEntries.get(key);
    return entry === undefined ? this.selectSegment(overflow, key).get(key) : entry.value;
  }

  set(key: K, value: V): void {
    if (this.overflow === null && this.openSegment.size < this.maxSegmentSize)
      this.openSegment.set(key, value);
    else this.storeWithOverflow(key, value);
  }

  values(): IterableIterator<V> {
    return this.iterate((segment) => segment.values());
  }

  [Symbol.iterator](): IterableIterator<[K, V]> {
    return this.overflow === null ? this.openSegment.entries() : this.iterate((segment) => segment.entries());
  }

  protected createSegment(): Map<K, V> {
    return new Map();
  }

  protected store(segment: Map<K, V>, key: K, value: V): void {
    segment.set(key, value);
  }
}

/** A set that has no size limit, and does not slow down when keys are deleted and added again. */
export class LargeSet<K> extends LargeCollection<K, true, Set<K>> implements ReadonlySetLike<K> {
  add(key: K): void {
    if (this.overflow === null && this.openSegment.size < this.maxSegmentSize) this.openSegment.add(key);
    else this.storeWithOverflow(key, true);
  }

  [Symbol.iterator](): IterableIterator<K> {
    return this.keys();
  }

  /** Like `keys`, but then also visits the keys that were added meanwhile and have not been flushed yet. */
  *scan(): IterableIterator<K> {
    yield* this.keys();
    for (const { key } of this.overflow?.getOrderedEntries() ?? []) if (this.has(key)) yield key;
  }

  protected createSegment(): Set<K> {
    return new Set();
  }

  protected store(segment: Set<K>, key: K): void {
    segment.add(key);
  }
}
