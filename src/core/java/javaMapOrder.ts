import { javaHashCode, javaLongHash, javaSpread } from "./javaHash.ts";

/**
 * The Java map class to emulate. With 16 bins, HashMap grows at the 13th key and ConcurrentHashMap at the
 * 12th.
 */
export type JavaMapKind = "HashMap" | "ConcurrentHashMap";

/**
 * Sorts keys, given in insertion order, into the iteration order of a Java map of strings or longs, that is,
 * by bin. `peakSize` is the largest size that the map has reached, which matters because the table never
 * shrinks. `firstBins` is its initial number of bins. A copy of a small map may start with fewer than 16.
 *
 * Operators compare the output of `mntr`, `wchp` and `dump` across servers, and ZooKeeper prints it in the
 * iteration order of these maps. This is a counting sort, so it preserves insertion order within a bin, even
 * for bins with 8 or more keys, which Java converts to trees.
 */
export function inJavaMapOrder<K extends string | bigint | null>(
  keys: Iterable<K>,
  kind: JavaMapKind,
  peakSize = 0,
  firstBins = 16,
): K[] {
  const list = [...keys];
  const mask = binCount(Math.max(peakSize, list.length), kind, firstBins) - 1;
  const bins = new Uint32Array(list.length);
  const nextIndex = new Uint32Array(mask + 2);
  for (let i = 0; i < list.length; i++) {
    bins[i] = spreadHash(list[i]) & mask;
    nextIndex[bins[i] + 1]++;
  }
  for (let bin = 1; bin <= mask; bin++) nextIndex[bin] += nextIndex[bin - 1];
  const ordered = list.slice();
  for (let i = 0; i < list.length; i++) ordered[nextIndex[bins[i]]++] = list[i];
  return ordered;
}

/** A map or set that may be modified while its keys are being ordered. */
export interface Keys<K> {
  readonly size: number;
  keys(): Iterable<K>;
}

/** Maximum number of keys that are sorted in a single step. */
const keysAtOnceMax = 512;
/** Maximum number of passes over the keys. Each pass collects the keys for one range of bins. */
const walksMax = 4;
/** Minimum number of bins per pass. */
const binsPerWalkMin = 65_536;
/** Amount of work between pauses. One unit is one character hashed or one bin inspected. */
const workPerStep = 50_000;
/** Fixed cost per key, in addition to its characters. */
const workPerKey = 20;

/**
 * Yields the keys in the order of `inJavaMapOrder`, with pauses (see `Steps`). It makes several passes over
 * the keys instead of sorting a copy, so it uses little memory.
 *
 * The keys may be modified during a pause. A key that is added or removed during the iteration may or may not
 * be yielded. Every other key is yielded exactly once.
 */
export function* stepsInJavaMapOrder<K extends string | bigint | null>(
  keys: Keys<K>,
  kind: JavaMapKind,
  peakSize = 0,
): Generator<K | undefined> {
  const { size } = keys;
  const bins = binCount(Math.max(peakSize, size), kind, 16);
  if (size <= keysAtOnceMax) {
    const binOf = (key: K): number => spreadHash(key) & (bins - 1);
    const binned = Array.from(keys.keys(), (key) => ({ key, bin: binOf(key) }));
    for (const { key } of binned.sort((a, b) => a.bin - b.bin)) yield key;
    return;
  }
  const binsPerWalk = Math.min(bins, Math.max(binsPerWalkMin, bins / walksMax));
  for (let first = 0; first < bins; first += binsPerWalk) {
    const found = new BinnedKeys<K>(binsPerWalk);
    let left = size;
    let work = 0;
    for (const key of keys.keys()) {
      // Keys added since the start come last. Skip them so that a busy client cannot prolong the pass
      // forever.
      if (left-- === 0) break;
      const bin = (spreadHash(key) & (bins - 1)) - first;
      if (bin >= 0 && bin < binsPerWalk) found.add(key, bin);
      work += workPerKey + (typeof key === "string" ? key.length : 0);
      if (work < workPerStep) continue;
      yield undefined;
      work = 0;
    }
    yield* found.inOrder();
  }
}

/** Keys grouped into one linked list per bin. */
class BinnedKeys<K> {
  readonly #keys: K[] = [];
  /** For each key, the 1-based index of the next key in its bin, or 0 if there is none. */
  readonly #next: number[] = [];
  readonly #heads: Uint32Array;
  readonly #tails: Uint32Array;

  constructor(bins: number) {
    this.#heads = new Uint32Array(bins);
    this.#tails = new Uint32Array(bins);
  }

  add(key: K, bin: number): void {
    const number = this.#keys.push(key);
    this.#next.push(0);
    if (this.#heads[bin] === 0) this.#heads[bin] = number;
    else this.#next[this.#tails[bin] - 1] = number;
    this.#tails[bin] = number;
  }

  /** Yields the keys by bin. A key that was deleted and re-added during the pass is yielded only once. */
  *inOrder(): Generator<K | undefined> {
    const given = new Set<K>();
    for (let bin = 0; bin < this.#heads.length; bin++) {
      if (bin % workPerStep === workPerStep - 1) yield undefined;
      const head = this.#heads[bin];
      if (head === 0) continue;
      if (this.#next[head - 1] === 0) {
        yield this.#keys[head - 1];
        continue;
      }
      given.clear();
      for (let at = head; at !== 0; at = this.#next[at - 1]) {
        const key = this.#keys[at - 1];
        if (given.has(key)) continue;
        given.add(key);
        yield key;
      }
    }
  }
}

function binCount(size: number, kind: JavaMapKind, firstBins: number): number {
  const full = kind === "HashMap" ? size - 1 : size;
  let bins = firstBins;
  while (full >= bins * 0.75) bins *= 2;
  return bins;
}

/** Returns the number of bins in a HashMap created as a copy of a map of this size. */
export function binsOfCopy(size: number): number {
  let bins = 1;
  while (bins < Math.floor(size / 0.75 + 1)) bins *= 2;
  return bins;
}

/** Returns the spread hash of a key, which is 0 for null. */
function spreadHash(key: string | bigint | null): number {
  if (key === null) return 0;
  return javaSpread(typeof key === "string" ? javaHashCode(key) : javaLongHash(key));
}
