import { assert } from "../assert.ts";
import { containerOwner } from "../znode/ephemeralOwner.ts";

/**
 * Returns the signed id of a server process's first session (SessionTrackerImpl.initializeNextSessionId). The
 * top byte is the server id. Then follow 40 bits of the monotonic clock in ms, and 16 zero bits.
 */
export function initialSessionId(serverId: number, elapsedMs: number): bigint {
  // The shift is Java's >>>: the top byte belongs to the server id alone.
  const time = BigInt.asUintN(64, BigInt(Math.trunc(elapsedMs)) << 24n) >> 8n;
  const id = BigInt.asIntN(64, time | (BigInt(serverId) << 56n));
  // A session must not have the id that marks container nodes.
  return id === containerOwner ? id + 1n : id;
}

/** Hands out session ids, each one higher than the last. */
export class SessionIds {
  readonly #firstSessionId: bigint;
  #nextSessionId: bigint;

  /**
   * @param serverId The myid, 0 to 255; 1 on a lone server.
   * @param elapsedMs The monotonic clock at the start of the process.
   */
  constructor(serverId: number, elapsedMs: number) {
    this.#firstSessionId = this.#nextSessionId = initialSessionId(serverId, elapsedMs);
  }

  /** Whether `next` has returned the id. */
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
