import { OpCode } from "../../../../protocol/opcodes.ts";
import { SyncRequest } from "../../../../protocol/records/client.ts";
import { Fifo } from "../../fifo.ts";
import type { LeaderLink, Proofs } from "../role.ts";

const rootSync = SyncRequest.encode({ path: "/" });

/**
 * The syncs that a learner has sent to its leader, which answers them in order. Its own syncs prove tickets:
 * one is under way at a time, and the reads that come meanwhile share the next one.
 */
export class SharedSyncs implements Proofs {
  readonly #leader: LeaderLink;
  readonly #proved: () => void;
  /** What to do for each sync that the leader has not answered yet, oldest first. */
  readonly #answers = new Fifo<() => void>();
  #asked = 0;
  #sent = 0;
  #proven = 0;

  /** @param proved Called when `proven` has grown. */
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

  /** Sends the sync that tickets wait for, if any. A later write of their sessions must not overtake it. */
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

  /** Sends a sync of the learner's own. */
  send(answer: () => void, sessionId = 0n): void {
    this.await(answer);
    this.#leader.request(sessionId, 0, OpCode.sync, rootSync, null);
  }

  /** Registers a sync that is about to be sent: that of a client, or of an observer through this follower. */
  await(answer: () => void): void {
    this.#answers.push(answer);
  }

  /** The leader has answered the oldest sync: everything proposed before it is committed. */
  answered(): void {
    this.#answers.shift()?.();
  }
}
