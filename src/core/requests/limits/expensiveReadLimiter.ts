import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";

/**
 * Cost budget for expensive reads per event-loop iteration, about 20 ms of work. The cost of a list reply is
 * its size in bytes, and the cost of a setWatches request is eight times its size.
 */
const maxCostPerTick = 1 << 20;
/** Minimum size at which a list reply or setWatches request counts against the expensive read budget. */
const minExpensiveBytes = 1 << 14;
/** Assumed size of a path in a setWatches request. Used to estimate the cost of one batch. */
const assumedPathBytes = 32;
/**
 * Cost per byte of a setWatches request, relative to a list reply. Adding a watch to a heavily watched path
 * takes up to eight times as long as listing a child.
 */
const watchCostFactor = 8;

/**
 * Rate-limits expensive reads, whose cost grows with the data: listing children and restoring watches. After
 * a change or a reconnect, all clients may send these requests at the same time. Requests over the budget are
 * deferred to the next tick. Until then, the server pauses their connections and serves other clients.
 */
export class ExpensiveReadLimiter {
  readonly #deferredConnections = new Set<ClientConnection>();
  #usedBudget = 0;

  /** Returns whether a request of this type must wait for the next tick. */
  shouldDefer(type: number): boolean {
    return this.#usedBudget >= maxCostPerTick && isExpensiveRead(type);
  }

  get hasDeferred(): boolean {
    return this.#deferredConnections.size > 0;
  }

  /**
   * Defers a connection to the next tick, because its expensive read is either unfinished or not yet started.
   */
  defer(connection: ClientConnection): void {
    this.#deferredConnections.add(connection);
  }

  /**
   * Charges a list reply of `bytes` bytes to the budget. Returns false if the reply is too small to be
   * charged.
   */
  chargeList(bytes: number): boolean {
    if (bytes < minExpensiveBytes) return false;
    this.#usedBudget += bytes;
    return true;
  }

  /** Charges the budget for setting up to `count` watches from a setWatches of `requestBytes` bytes. */
  chargeSetWatches(requestBytes: number, count: number): void {
    if (requestBytes >= minExpensiveBytes)
      this.#usedBudget += Math.min(requestBytes, count * assumedPathBytes) * watchCostFactor;
  }

  /**
   * Resets the budget and passes waiting connections to `resume`, oldest first, until the budget is used up.
   */
  tick(resume: (connection: ClientConnection) => void): void {
    this.#usedBudget = 0;
    for (const connection of this.#deferredConnections) {
      if (this.#usedBudget >= maxCostPerTick) return;
      this.#deferredConnections.delete(connection);
      resume(connection);
    }
  }
}

function isExpensiveRead(type: number): boolean {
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
