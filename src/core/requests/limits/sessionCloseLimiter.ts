import { assert } from "../../../util/assert.ts";
import { Fifo } from "../../../util/fifo.ts";
import type { Proposal } from "../pipeline/proposal.ts";

/**
 * Maximum total cost of in-flight session closes. Each znode change counts as one unit and blocks other
 * clients for about 10 microseconds.
 */
export const maxCloseCost = 1200;
/**
 * Base cost of closing a session, excluding its ephemeral nodes. Covers the transaction, the reply and
 * closing the connection.
 */
const baseCloseCost = 8;

/** Proposes a closeSession. Returns null if there is nothing to propose. */
type ProposeCloseCallback = () => Proposal | null;

/**
 * Limits the number of in-flight session closes. Thousands of sessions can end at once through client
 * requests, expiry or a server failure. Queued closes are proposed as earlier closes commit, so that other
 * clients are served in between.
 */
export class SessionCloseLimiter {
  readonly #queue = new Fifo<{ readonly propose: ProposeCloseCallback }>();
  #inFlightCost = 0;

  /** Closes a session immediately if there is capacity, otherwise queues it behind earlier closes. */
  add(propose: ProposeCloseCallback): void {
    this.#queue.push({ propose });
    this.#proposeNext();
  }

  /** Releases the cost of an applied closeSession and proposes queued closes. */
  release(cost: number): void {
    assert(this.#inFlightCost >= cost, "session close cost accounting underflow");
    this.#inFlightCost -= cost;
    this.#proposeNext();
  }

  #proposeNext(): void {
    while (this.#inFlightCost < maxCloseCost) {
      const next = this.#queue.shift();
      if (next === null) return;
      const proposal = next.propose();
      if (proposal === null) continue;
      proposal.closeCost = baseCloseCost + proposal.changeCount;
      this.#inFlightCost += proposal.closeCost;
    }
  }
}
