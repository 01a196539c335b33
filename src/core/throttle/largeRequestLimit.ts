import { assert } from "../assert.ts";

/** Default value of largeRequestMaxBytes. */
export const largeRequestMaxBytesDefault = 100 * 1024 * 1024;

/**
 * Limits the total size of all large requests in the server (largeRequestThreshold, largeRequestMaxBytes).
 * Rejecting a request closes its connection (ZooKeeperServer.checkRequestSize...). The limit is checked
 * twice: against the length of each frame, and against the length of the request body before the request is
 * submitted. The body is the frame minus its 8-byte header. ZooKeeper performs the first check before reading
 * the frame, with the same result.
 */
export class LargeRequestLimit {
  readonly #thresholdBytes: number;
  readonly #maxBytes: number;
  #bytes = 0;

  /**
   * A threshold below 1 disables the limit (ZooKeeper's default is -1). A maximum below 1 selects the
   * default.
   */
  constructor(thresholdBytes: number, maxBytes: number) {
    this.#thresholdBytes = thresholdBytes < 1 ? -1 : thresholdBytes;
    this.#maxBytes = maxBytes < 1 ? largeRequestMaxBytesDefault : maxBytes;
  }

  /** Total size of the large requests in the server, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Returns whether a frame of this length can be processed. Does not reserve any capacity. */
  mayReceive(frameBytes: number): boolean {
    return !this.#isLarge(frameBytes) || this.#bytes + frameBytes <= this.#maxBytes;
  }

  /**
   * Reserves capacity for a request. Returns the byte count to pass to `finish` (0 if the request is not
   * large), or null if the request is rejected.
   */
  admit(bodyBytes: number): number | null {
    if (!this.#isLarge(bodyBytes)) return 0;
    if (this.#bytes + bodyBytes > this.#maxBytes) return null;
    this.#bytes += bodyBytes;
    return bodyBytes;
  }

  /** Releases the capacity of a completed or dropped request. `admittedBytes` is the result of `admit`. */
  finish(admittedBytes: number): void {
    assert(admittedBytes <= this.#bytes, "a large request is counted out that was never counted in");
    this.#bytes -= admittedBytes;
  }

  #isLarge(bytes: number): boolean {
    return this.#thresholdBytes !== -1 && bytes > this.#thresholdBytes;
  }
}
