import { assert } from "../assert.ts";
import type { CommittedProposal } from "./committedLog.ts";

/** Estimated per-transaction object overhead, in bytes. Many transactions are no larger than this. */
const objectsBytes = 200;

/** Returns the number of bytes that a transaction of this length counts toward the memory limit. */
export function heldBytesOf(length: number): number {
  return length + objectsBytes;
}

/** Receives the history, or null if a snapshot must be sent instead. */
export type HistoryDone = (history: readonly CommittedProposal[] | null) => void;

interface Turn<Learner> {
  readonly learner: Learner;
  readonly read: (bytesMax: number, done: HistoryDone) => void;
  readonly done: HistoryDone;
}

/**
 * Reads from disk the transactions that learners missed during a long outage. Reads run for one learner at a
 * time, so that the remaining memory budget is known. A learner that needs more than the budget receives a
 * snapshot, which is never held in memory in full.
 */
export class DiskHistories<Learner extends { readonly isClosed: boolean }> {
  readonly #bytesMax: number;
  readonly #bytesBy = new Map<Learner, number>();
  /** Queued reads, at most one per learner. The first one is in progress. */
  readonly #turns: Turn<Learner>[] = [];

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Queues a read for the learner. Calls `read` when it reaches the front of the queue, and then `done`.
   * Neither is called if the learner has disconnected.
   */
  ask(learner: Learner, read: Turn<Learner>["read"], done: HistoryDone): void {
    this.#turns.push({ learner, read, done });
    if (this.#turns.length === 1) this.#next();
  }

  /** Releases the learner's memory budget after it has received its history or disconnected. */
  release(learner: Learner): void {
    this.#bytesBy.delete(learner);
  }

  #next(): void {
    while (this.#turns.length > 0 && this.#turns[0].learner.isClosed) this.#turns.shift();
    if (this.#turns.length === 0) return;
    const turn = this.#turns[0];
    const { learner, read, done } = turn;
    let leftBytes = this.#bytesMax;
    for (const bytes of this.#bytesBy.values()) leftBytes -= bytes;
    read(leftBytes, (history) => {
      assert(this.#turns.at(0) === turn, "the logs were read twice for one learner");
      if (!learner.isClosed) {
        if (history !== null) this.#bytesBy.set(learner, bytesOf(history));
        done(history);
      }
      this.#turns.shift();
      this.#next();
    });
  }
}

function bytesOf(history: readonly CommittedProposal[]): number {
  let bytes = 0;
  for (const { data } of history) bytes += heldBytesOf(data.length);
  return bytes;
}
