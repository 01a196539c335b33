import type { ServedClients } from "../clients/servedClients.ts";
import { digestReport } from "./treeLoader.ts";

/**
 * At this rate, checking a million nodes takes ten seconds and uses a tenth of the CPU time. A client request
 * is delayed by at most 0.1 ms.
 */
const nodesAtOnce = 200;
const pauseMs = 2;

/**
 * Verifies the tree against its snapshot's digest in the background, a few nodes at a time. Used when startup
 * did not wait for this check.
 */
export class DigestCheck {
  readonly #server: ServedClients;
  #nextMs: number;

  constructor(server: ServedClients) {
    this.#server = server;
    this.#nextMs = server.clock.monotonicMs + pauseMs;
  }

  get nextDueMs(): number {
    return this.#server.tree.owesDigests ? this.#nextMs : Infinity;
  }

  tick(): void {
    const { tree, clock, metrics, effects, prep } = this.#server;
    if (clock.monotonicMs < this.nextDueMs) return;
    this.#nextMs = clock.monotonicMs + pauseMs;
    const mismatch = tree.sumLate(nodesAtOnce);
    if (mismatch === null) return;
    prep.changes.correctDigest(mismatch.actual - mismatch.expected);
    metrics.counters.digestMismatchesCount.add(1);
    effects.report(digestReport(mismatch));
  }
}
