import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { toError } from "../../util/errorInspection.ts";

/** How long a lookup may delay a caller that can do without its result. */
export const lookupGraceMs = 250;
/** Far more than any ensemble needs. Beyond this number, the least recently used entry is dropped. */
const maxEntries = 1000;

export interface LookupResult<T> {
  /** The result of the last successful lookup. */
  readonly value: T;
  /** The error of the last completed lookup, or null if that lookup succeeded. */
  readonly error: Error | null;
}

interface Entry<T> {
  last: LookupResult<T> | null;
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
      const timer = setTimeout(() => entry.last !== null && resolve(entry.last), lookupGraceMs);
      const finish = (result: LookupResult<T> | Error): void => {
        clearTimeout(timer);
        entry.pending = null;
        if ("value" in result) resolve((entry.last = result));
        else reject(result);
      };
      this.#lookup(key).then(
        (value) => finish({ value, error: null }),
        (cause: unknown) => {
          const error = toError(cause);
          finish(entry.last === null ? error : { value: entry.last.value, error });
        },
      );
    }));
  }

  /** Records a result from another source. */
  set(key: string, value: T): void {
    this.#getEntry(key).last = { value, error: null };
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
