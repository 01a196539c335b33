import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { toError } from "../../util/errorInspection.ts";

/** How long a lookup may delay a caller that can do without its result. */
export const lookupGraceMs = 250;
/** Far more than any ensemble needs. Beyond this number, the least recently used entry is dropped. */
const maxEntries = 1000;

export interface LookupResult<T> {
  /** The result of the last successful lookup. */
  readonly value: T;
  /** If `value` is from an earlier lookup, the current one, which has failed or is still running. */
  readonly currentLookup: Promise<T> | null;
}

interface Entry<T> {
  last: T | null;
  /** The result for all callers until the running lookup completes. */
  pending: Promise<LookupResult<T>> | null;
}

/**
 * Falls back to the last known result if a DNS lookup fails or is slow. Runs one lookup per key at a time,
 * because lookups cannot be canceled and libuv runs only two at once. That limit also leaves half of the
 * thread pool to the disk.
 */
export class LookupCache<T> {
  readonly #lookup: (key: string) => Promise<T>;
  readonly #entryByKey = new Map<string, Entry<T>>();

  constructor(lookup: (key: string) => Promise<T>) {
    this.#lookup = lookup;
  }

  /** Looks up a key. Rejects, or takes longer than `lookupGraceMs`, only if no result is known. */
  resolve(key: string): Promise<LookupResult<T>> {
    const entry = this.#getEntry(key);
    return (entry.pending ??= new Promise((resolve, reject) => {
      const currentLookup = this.#lookup(key);
      const fallBack = (): void => {
        if (entry.last !== null) resolve({ value: entry.last, currentLookup });
      };
      const timer = setTimeout(fallBack, lookupGraceMs);
      currentLookup
        .finally(() => {
          clearTimeout(timer);
          entry.pending = null;
        })
        .then(
          (value) => resolve({ value: (entry.last = value), currentLookup: null }),
          (error: unknown) => (entry.last === null ? reject(toError(error)) : fallBack()),
        );
    }));
  }

  /** Records a result from another source. */
  set(key: string, value: T): void {
    this.#getEntry(key).last = value;
  }

  #getEntry(key: string): Entry<T> {
    const entries = this.#entryByKey;
    const entry = entries.get(key) ?? { last: null, pending: null };
    entries.delete(key);
    entries.set(key, entry);
    const [oldestKey] = entries.keys();
    if (entries.size > maxEntries) entries.delete(oldestKey);
    return entry;
  }
}
