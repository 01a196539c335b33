import type { NodeRef, PathLook } from "./nodeRef.ts";

/**
 * Size of the table that records the hashes of paths seen once. A path is cached if it is looked up again
 * while its hash is still in the table.
 */
const glimpses = 4096;
/**
 * Maximum number of cached paths. With a larger, uniformly accessed working set, most paths are evicted
 * before they are reused, and a lookup takes a third longer than it would without the cache.
 */
const pathsMax = 4096;
/** Maximum length of a cached path, in UTF-16 code units. Path lengths are client-controlled. */
const lengthMax = 256;

/**
 * Caches paths that were recently looked up more than once. Clients use the same few paths repeatedly, and
 * each write looks up its path three times. Hashing accounts for a quarter of the cost of a small write,
 * compared to a fiftieth for a cache lookup. For a path used only once, as when creating a million znodes,
 * only the hash is recorded.
 */
export class PathCache {
  readonly #byPath = new Map<string, PathLook>();
  readonly #pathBySlot = new Map<NodeRef, string>();
  /** Hashes of paths that were looked up once. */
  readonly #glimpsed = new Int32Array(glimpses);

  get(path: string): PathLook | undefined {
    return this.#byPath.get(path);
  }

  /** Returns whether the path has been looked up before, in which case the caller should cache it. */
  isRepeated(path: string, hash: number): boolean {
    const place = hash & (glimpses - 1);
    if (this.#glimpsed[place] === hash) return path.length <= lengthMax;
    this.#glimpsed[place] = hash;
    return false;
  }

  add(path: string, known: PathLook): void {
    if (this.#byPath.size === pathsMax) this.clear();
    this.#byPath.set(path, known);
    this.#pathBySlot.set(known.slot, path);
  }

  /** Evicts a slot that is about to be freed or reassigned to another path. */
  forget(slot: NodeRef): void {
    const path = this.#pathBySlot.get(slot);
    if (path === undefined) return;
    this.#pathBySlot.delete(slot);
    this.#byPath.delete(path);
  }

  clear(): void {
    this.#byPath.clear();
    this.#pathBySlot.clear();
  }
}
