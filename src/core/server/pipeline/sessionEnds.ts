import { assert } from "../../assert.ts";
import { Fifo } from "../../fifo.ts";
import type { Proposal } from "./proposal.ts";

/**
 * Maximum cost of the session ends in flight. One unit is a changed znode, some 10 microseconds of work, and
 * clients wait meanwhile.
 */
export const endCostMax = 1200;
/**
 * Cost of ending a session without ephemeral nodes: its transaction, the reply, and closing its connection.
 */
const sessionCost = 8;

/** Proposes the end of a session. Returns null if there is nothing to propose. */
type ProposeEnd = () => Proposal | null;

/**
 * Limits how many session ends are in flight. Thousands of sessions may end at once: clients close them, they
 * expire, or their servers have failed. Every end passes through here, whatever its cause. The next ones are
 * proposed when earlier ones are committed, and requests of other clients are served in between.
 */
export class SessionEnds {
  readonly #waiting = new Fifo<{ readonly propose: ProposeEnd }>();
  #costUnderWay = 0;

  /** Ends a session: at once if there is room, otherwise after those that were added before. */
  add(propose: ProposeEnd): void {
    this.#waiting.push({ propose });
    this.#proposeNext();
  }

  /** A proposal with this cost has been applied. */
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
