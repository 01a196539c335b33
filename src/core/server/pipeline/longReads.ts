import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";

/**
 * Budget for expensive reads per event-loop iteration, which is about 20 ms of work. A reply costs its size
 * in bytes, and a setWatches costs eight times its size.
 */
const costMax = 1 << 20;
/** A reply or setWatches smaller than this is an ordinary read and does not count against the budget. */
const longBytesMin = 1 << 14;
/** Maximum number of paths processed per setWatches request in one event-loop iteration. */
export const watchesAtOnceMax = 2000;
/** Assumed path length in a setWatches. Used to cap the cost of one batch of the request. */
const pathBytes = 32;
/**
 * Cost per byte of a setWatches. When many clients watch a path, setting a watch takes up to eight times as
 * long as listing a child.
 */
const watchFactor = 8;

/**
 * Rate-limits expensive reads, whose cost grows with the data: listing children and restoring watches. After
 * a change or a reconnect, all clients may send these requests at the same time. Requests over the budget are
 * deferred to the next tick. Until then, the server pauses their connections and serves other clients.
 */
export class LongReads {
  readonly #waiting = new Set<ClientConnection>();
  #cost = 0;

  /** Returns whether a request of this type must wait for the next tick. */
  mustWait(type: number): boolean {
    return this.#cost >= costMax && isLong(type);
  }

  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /**
   * Queues a connection that has an expensive read partially processed or at the head of its request queue.
   */
  wait(connection: ClientConnection): void {
    this.#waiting.add(connection);
  }

  /** Charges a list reply of `bytes` bytes to the budget. Returns whether it was large enough to count. */
  listed(bytes: number): boolean {
    if (bytes < longBytesMin) return false;
    this.#cost += bytes;
    return true;
  }

  /** Charges the budget for setting up to `count` watches from a setWatches of `requestBytes` bytes. */
  watchesSet(requestBytes: number, count: number): void {
    if (requestBytes >= longBytesMin) this.#cost += Math.min(requestBytes, count * pathBytes) * watchFactor;
  }

  /**
   * Resets the budget and passes waiting connections to `answer`, oldest first, until the budget is used up.
   */
  tick(answer: (connection: ClientConnection) => void): void {
    this.#cost = 0;
    for (const connection of this.#waiting) {
      if (this.#cost >= costMax) return;
      this.#waiting.delete(connection);
      answer(connection);
    }
  }
}

function isLong(type: number): boolean {
  switch (type) {
    case OpCode.getChildren:
    case OpCode.getChildren2:
    case OpCode.getEphemerals:
    case OpCode.multiRead:
    case OpCode.setWatches:
    case OpCode.setWatches2:
      return true;
    default:
      return false;
  }
}
