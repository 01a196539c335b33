import { assert } from "../../assert.ts";
import { Fifo } from "../../fifo.ts";
import type { Proposal } from "./proposal.ts";

/**
 * Maximum total cost of in-flight session closes. One unit is one changed znode, which takes about 10
 * microseconds and blocks other clients for that time.
 */
export const endCostMax = 1200;
/**
 * Cost of closing a session that has no ephemeral nodes: the transaction, the reply and closing the
 * connection.
 */
const sessionCost = 8;

/** Proposes a closeSession. Returns null if there is nothing to propose. */
type ProposeEnd = () => Proposal | null;

/**
 * Limits the number of in-flight session closes. Thousands of sessions can end at the same time, because
 * clients close them, they expire, or their servers fail. Every close goes through this class, regardless of
 * its cause. Queued closes are proposed as earlier ones commit, so that other clients are served in between.
 */
export class SessionEnds {
  readonly #waiting = new Fifo<{ readonly propose: ProposeEnd }>();
  #costUnderWay = 0;

  /** Closes a session immediately if there is capacity, otherwise queues it behind earlier closes. */
  add(propose: ProposeEnd): void {
    this.#waiting.push({ propose });
    this.#proposeNext();
  }

  /** Called when a proposal with this cost has been applied. */
  applied(cost: number): void {
    assert(this.#costUnderWay >= cost, "a session end was applied twice, or never counted");
    this.#costUnderWay -= cost;
    this.#proposeNext();
  }

  #proposeNext(): void {
    while (this.#costUnderWay < endCostMax) {
      const next = this.#waiting.shift();
      if (next === null) return;
      const proposal = next.propose();
      if (proposal === null) continue;
      proposal.endCost = sessionCost + proposal.changeCount;
      this.#costUnderWay += proposal.endCost;
    }
  }
}
