import { assert } from "../assert.ts";
import { containerOwner } from "../znode/ephemeralOwner.ts";

/**
 * Returns the first session ID for a server process, as a signed value
 * (SessionTrackerImpl.initializeNextSessionId). It consists of the server ID in the high byte, 40 bits of the
 * monotonic clock in ms, and 16 zero bits.
 */
export function initialSessionId(serverId: number, elapsedMs: number): bigint {
  // Use an unsigned shift, like Java's >>>, so that the high byte holds only the server ID.
  const time = BigInt.asUintN(64, BigInt(Math.trunc(elapsedMs)) << 24n) >> 8n;
  const id = BigInt.asIntN(64, time | (BigInt(serverId) << 56n));
  // A session must not use the ID that marks container nodes.
  return id === containerOwner ? id + 1n : id;
}

/** Generates sequential session IDs. */
export class SessionIds {
  readonly #firstSessionId: bigint;
  #nextSessionId: bigint;

  /**
   * @param serverId The server's myid, from 0 to 255, or 1 on a standalone server.
   * @param elapsedMs The monotonic time at process startup.
   */
  constructor(serverId: number, elapsedMs: number) {
    this.#firstSessionId = this.#nextSessionId = initialSessionId(serverId, elapsedMs);
  }

  /** Returns whether this ID was issued by `next`. */
  hasIssued(id: bigint): boolean {
    return id >= this.#firstSessionId && id < this.#nextSessionId;
  }

  next(): bigint {
    const id = this.#nextSessionId;
    assert(id !== containerOwner, "a session gets the id that marks container nodes");
    this.#nextSessionId = BigInt.asIntN(64, id + 1n);
    return id;
  }
}
