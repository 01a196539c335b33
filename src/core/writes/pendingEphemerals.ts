import { assert } from "../assert.ts";
import { Fifo } from "../fifo.ts";
import type { JavaHashSet } from "../java/javaHashSet.ts";
import { StatOffset } from "../znode/statLayout.ts";
import type { PendingNode } from "./pendingNode.ts";

/** The creation or deletion of a znode that has an owner. */
interface Event {
  readonly path: string;
  readonly isDeleted: boolean;
  readonly owner: Owner;
  /** Sequence number of the change. */
  readonly number: number;
}

/** A session ID split into two signed 32-bit halves, to avoid allocating a 64-bit value for each znode. */
export interface Owner {
  readonly high: number;
  readonly low: number;
}

export function ownerOf(sessionId: bigint): Owner {
  return { high: Number(BigInt.asIntN(32, sessionId >> 32n)), low: Number(BigInt.asIntN(32, sessionId)) };
}

export function isOwnedBy(node: PendingNode, { high, low }: Owner): boolean {
  return node.int(StatOffset.ephemeralOwner) === high && node.int(StatOffset.ephemeralOwner + 4) === low;
}

/**
 * Tracks in-flight creations and deletions of znodes that have an owner. Their order is preserved because it
 * determines the iteration order of ZooKeeper's set of ephemeral nodes. Usually empty.
 *
 *     events: /a of 5   /b of 6   /c of 5      all events, in order, for applying or rolling back
 *     byOwner: 5 -> /a /c   6 -> /b            per-owner index, used when a session closes
 */
export class PendingEphemerals {
  readonly #events = new Fifo<Event>();
  /** Events keyed by the low 32 bits of the owner. Sessions from different servers can share a list. */
  readonly #byOwner = new Map<number, Fifo<Event>>();

  /** Records that change `number` creates or deletes the node. */
  changed(node: PendingNode, number: number): void {
    const high = node.int(StatOffset.ephemeralOwner);
    const low = node.int(StatOffset.ephemeralOwner + 4);
    if ((high | low) === 0) return;
    const { path, isDeleted } = node;
    const event = { path, isDeleted, owner: { high, low }, number };
    this.#events.push(event);
    let own = this.#byOwner.get(low);
    if (own === undefined) this.#byOwner.set(low, (own = new Fifo()));
    own.push(event);
  }

  /** Discards the events up to change `number`, which have been applied to the tree. */
  applied(number: number): void {
    for (
      let first = this.#events.first();
      first !== null && first.number <= number;
      first = this.#events.first()
    ) {
      this.#events.shift();
      const own = this.#byOwner.get(first.owner.low);
      const oldest = own?.shift();
      assert(oldest === first, "changes of a session are applied out of their order");
      if (own?.length === 0) this.#byOwner.delete(first.owner.low);
    }
  }

  /** Discards the events after change `number`, which have been rolled back. */
  cutBehind(number: number): void {
    for (let last = this.#events.last(); last !== null && last.number > number; last = this.#events.last()) {
      this.#events.pop();
      const own = this.#byOwner.get(last.owner.low);
      const newest = own?.pop();
      assert(newest === last, "changes of a session are taken back out of their order");
      if (own?.length === 0) this.#byOwner.delete(last.owner.low);
    }
  }

  /** Returns whether an in-flight change might create or delete a znode with this owner. */
  hasChangesOf({ low }: Owner): boolean {
    return this.#byOwner.has(low);
  }

  /** Applies the in-flight changes to a copy of the session's set of ephemeral nodes. */
  applyTo(paths: JavaHashSet, { high, low }: Owner): void {
    for (const { path, isDeleted, owner } of this.#byOwner.get(low) ?? []) {
      if (owner.high !== high) continue;
      if (isDeleted) paths.delete(path);
      else paths.add(path);
    }
  }
}
