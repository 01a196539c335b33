import { signedCrc32 } from "../../../protocol/checksums.ts";
import { assert } from "../assert.ts";
import { DigestSum, statDigest } from "../znode/nodeDigest.ts";
import type { NodeRef } from "./nodeRef.ts";
import type { NodeTable } from "./nodeTable.ts";

const slotsMin = 4096;

/**
 * Tracks snapshot nodes whose digests are deferred, and computes them on demand or in small batches.
 * Computing them eagerly accounts for a fifth of the load time, during which all clients are blocked.
 */
export class LateDigests {
  readonly #nodes: NodeTable;
  /** Expected sum of the remaining digests. */
  readonly #owed = new DigestSum();
  #left = 0;
  /** Contains 1 for each slot whose digest has not been computed yet. */
  #isLate = new Uint8Array(0);
  /** All slots before this one have been processed. */
  #next: NodeRef = 0;

  constructor(nodes: NodeTable) {
    this.#nodes = nodes;
  }

  /** Number of nodes whose digests have not been computed yet. */
  get left(): number {
    return this.#left;
  }

  add(slot: NodeRef): void {
    if (slot >= this.#isLate.length) {
      const grown = new Uint8Array(Math.max(this.#isLate.length * 2, slot + slotsMin));
      grown.set(this.#isLate);
      this.#isLate = grown;
    }
    this.#isLate[slot] = 1;
    this.#left++;
  }

  /** Sets the expected sum of the digests, according to the snapshot. */
  expect(sum: bigint): void {
    this.#owed.set(sum);
  }

  /** Computes the node's digest if it was deferred. Must be called before the node changes. */
  sum(slot: NodeRef): void {
    const { names, content, data, digest } = this.#nodes;
    if (this.#isLate[slot] !== 1) return;
    assert(this.#left > 0, "more digests are computed than were left for later");
    this.#isLate[slot] = 0;
    const start = data.startOf(slot);
    content.set(
      slot,
      signedCrc32(data.memoryOf(slot), start, start + data.lengthOf(slot), names.crcOfPath(slot)),
    );
    digest.set(slot, statDigest(content.get(slot), this.#nodes.statBlock(slot), this.#nodes.statAt(slot)));
    this.#owed.subtract(digest.get(slot));
    this.#left--;
  }

  /**
   * Processes the next `slots` slots. Returns true if no digests remain, in which case the caller must call
   * `takeError`.
   */
  sumSome(slots: number): boolean {
    const end = Math.min(this.#next + slots, this.#nodes.slotCount);
    while (this.#left > 0 && this.#next < end) this.sum(this.#next++);
    return this.#left === 0;
  }

  /** Returns the expected sum minus the actual sum, and resets the state. */
  takeError(): bigint {
    const error = this.#owed.toBigInt();
    this.clear();
    return error;
  }

  clear(): void {
    this.#owed.clear();
    this.#isLate = new Uint8Array(0);
    this.#left = 0;
    this.#next = 0;
  }
}
