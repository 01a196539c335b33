import { assert } from "../../../util/assert.ts";
import { LargeSet, type ReadonlySetLike } from "../../../util/largeCollections.ts";

/** An element of an `ExpiryQueue`. The queue manages `expiryMs`, so an element can be in only one queue. */
export interface Expirable {
  /**
   * End time of the element's bucket, in ms on the monotonic clock, or `notQueued` if it is not in a queue.
   */
  expiryMs: number;
}

/** The value of `Expirable.expiryMs` for an element that is not in a queue. */
export const notQueued = -1;

/** A group of elements with the same expiry time, as shown by the `dump` command. A bucket may be empty. */
export interface ExpiryBucket<T> {
  readonly expiryMs: number;
  readonly elements: ReadonlySetLike<T>;
}

/**
 * Groups elements into buckets by expiry time, rounded up to a multiple of the interval (ExpiryQueue). All
 * times are in ms on the same monotonic clock, whose origin is arbitrary.
 *
 * An update within the same bucket costs one division and one comparison, and an element changes buckets at
 * most once per interval. An element returned by `poll` stays in `count` until `remove` is called, and
 * `update` requeues it.
 */
export class ExpiryQueue<T extends Expirable> {
  readonly #intervalMs: number;
  readonly #elementsByExpiryMs = new Map<number, LargeSet<T>>();
  #nextExpiryMs: number;
  #count = 0;
  /**
   * Caches the last rounded time and its result, because hundreds of requests may arrive in the same
   * millisecond.
   */
  #cachedTimeMs = -1;
  #cachedRoundedMs = 0;

  /** @param intervalMs The bucket width. Must be at least 1. */
  constructor(intervalMs: number, nowMs: number) {
    this.#intervalMs = intervalMs;
    this.#nextExpiryMs = this.#roundToNextInterval(nowMs);
  }

  /** Number of elements, including those that were polled and not yet removed. */
  get count(): number {
    return this.#count;
  }

  /** Earliest time at which `poll` may return a bucket. */
  get nextDueMs(): number {
    return this.#nextExpiryMs;
  }

  /**
   * Moves the element to the bucket for `nowMs + timeoutMs`. Returns false if it is already in that bucket.
   */
  update(element: T, timeoutMs: number, nowMs: number): boolean {
    const expiryMs = this.#roundToNextInterval(nowMs + timeoutMs);
    const previousExpiryMs = element.expiryMs;
    if (expiryMs === previousExpiryMs) return false;
    let elements = this.#elementsByExpiryMs.get(expiryMs);
    if (elements === undefined) {
      elements = new LargeSet();
      this.#elementsByExpiryMs.set(expiryMs, elements);
    }
    elements.add(element);
    element.expiryMs = expiryMs;
    // Keep an empty bucket until it is due, because `dump` lists it as "0 expire at".
    if (previousExpiryMs === notQueued) this.#count++;
    else this.#elementsByExpiryMs.get(previousExpiryMs)?.delete(element);
    return true;
  }

  /** Removes the element; returns false if it was not in the queue. */
  remove(element: T): boolean {
    if (element.expiryMs === notQueued) return false;
    assert(this.#count > 0, "expiry queue count underflow");
    this.#elementsByExpiryMs.get(element.expiryMs)?.delete(element);
    element.expiryMs = notQueued;
    this.#count--;
    return true;
  }

  /** Removes and returns the next bucket that is due and not empty. Call it until it returns null. */
  poll(nowMs: number): ReadonlySetLike<T> | null {
    while (nowMs >= this.#nextExpiryMs) {
      if (this.#elementsByExpiryMs.size === 0) {
        // With no buckets left, skip ahead to the current time. This avoids looping once per interval after a
        // long sleep.
        this.#nextExpiryMs = this.#roundToNextInterval(nowMs);
        return null;
      }
      const dueMs = this.#nextExpiryMs;
      this.#nextExpiryMs += this.#intervalMs;
      const elements = this.#elementsByExpiryMs.get(dueMs);
      if (elements === undefined) continue;
      this.#elementsByExpiryMs.delete(dueMs);
      if (elements.size > 0) return elements;
    }
    return null;
  }

  /** Returns all buckets in chronological order, including empty ones. */
  getBuckets(): ExpiryBucket<T>[] {
    const buckets: ExpiryBucket<T>[] = [];
    for (const [expiryMs, elements] of this.#elementsByExpiryMs) buckets.push({ expiryMs, elements });
    return buckets.sort((a, b) => a.expiryMs - b.expiryMs);
  }

  #roundToNextInterval(timeMs: number): number {
    if (timeMs !== this.#cachedTimeMs) {
      this.#cachedTimeMs = timeMs;
      this.#cachedRoundedMs = (Math.floor(timeMs / this.#intervalMs) + 1) * this.#intervalMs;
      assert(this.#cachedRoundedMs > timeMs, "bucket must end after the expiry time of its elements");
    }
    return this.#cachedRoundedMs;
  }
}
