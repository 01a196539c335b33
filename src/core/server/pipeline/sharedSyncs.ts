import { OpCode } from "../../../../protocol/opcodes.ts";
import { SyncRequest } from "../../../../protocol/records/client.ts";
import { Fifo } from "../../fifo.ts";
import type { LeaderLink, Proofs } from "../role.ts";

const rootSync = SyncRequest.encode({ path: "/" });

/**
 * Tracks the syncs that a learner has sent to its leader, which answers them in order. The learner's own
 * syncs act as read barriers: one is in flight at a time, and all reads that arrive in the meantime share the
 * next one.
 */
export class SharedSyncs implements Proofs {
  readonly #leader: LeaderLink;
  readonly #proved: () => void;
  /** Callbacks for the syncs that the leader has not answered yet, oldest first. */
  readonly #answers = new Fifo<() => void>();
  #asked = 0;
  #sent = 0;
  #proven = 0;

  /** @param proved Called when `proven` advances. */
  constructor(leader: LeaderLink, proved: () => void) {
    this.#leader = leader;
    this.#proved = proved;
  }

  get proven(): number {
    return this.#proven;
  }

  ask(): number {
    this.#asked++;
    if (this.#sent === this.#proven) this.sendNow();
    return this.#asked;
  }

  /**
   * Sends the sync for any pending tickets immediately, so that a later write from the same session cannot
   * overtake it.
   */
  sendNow(): void {
    const ticket = this.#asked;
    if (ticket === this.#sent) return;
    this.#sent = ticket;
    this.send(() => {
      this.#proven = ticket;
      if (this.#sent === ticket) this.sendNow();
      this.#proved();
    });
  }

  /** Sends a sync on behalf of the learner itself. */
  send(answer: () => void, sessionId = 0n): void {
    this.await(answer);
    this.#leader.request(sessionId, 0, OpCode.sync, rootSync, null);
  }

  /**
   * Registers a sync that is about to be forwarded for a client, or for an observer attached to this
   * follower.
   */
  await(answer: () => void): void {
    this.#answers.push(answer);
  }

  /** Handles the leader's response to the oldest sync. Everything proposed before that sync is committed. */
  answered(): void {
    this.#answers.shift()?.();
  }
}
