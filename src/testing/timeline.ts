import { formatHex } from "../../protocol/longs.ts";
import { noNode } from "../core/tree/nodeRef.ts";
import type { Tree } from "../core/tree/tree.ts";
import { StatOffset } from "../core/znode/statLayout.ts";
import type { WireEvent } from "./cluster/engineTypes.ts";

/** A change to a znode. */
export interface TreeChange {
  readonly what: "created" | "changed" | "deleted";
  readonly atMs: number;
  readonly path: string;
  /** The session that owns the znode, if it is ephemeral. */
  readonly session?: string;
}

/** A placeholder for evicted events. It represents all events up to and including its own number. */
interface Forgotten {
  readonly what: "forgotten";
  readonly atMs: number;
}

/** An event in the timeline. Events are numbered from 1. */
export type TestEvent = { readonly n: number } & (WireEvent | TreeChange | Forgotten);

/** Maximum number of retained events. */
const eventsMax = 100_000;

/** A chronological record of connection events and znode changes. */
export class Timeline {
  readonly #events: (WireEvent | TreeChange)[] = [];
  /** Number of events that have been evicted from `#events`. */
  #forgotten = 0;
  #forgottenMs = 0;
  /** The latest zxid that any member has applied, and the tree of the member that applied it first. */
  #lastZxid = 0n;
  #teller: Tree | null = null;
  /** The owner session of each ephemeral znode, by path. */
  readonly #owners = new Map<string, string>();

  add(event: WireEvent | TreeChange): void {
    this.#events.push(event);
    // Evict in batches of 10%, because each eviction copies all remaining events.
    if (this.#events.length > eventsMax * 1.1) {
      const old = this.#events.splice(0, this.#events.length - eventsMax);
      this.#forgotten += old.length;
      this.#forgottenMs = old.at(-1)?.atMs ?? 0;
    }
  }

  /**
   * Records the changes that are applied to a member's tree. All members apply the same transactions in the
   * same order, so each transaction is recorded only for the first member that applies it.
   *
   * @param changed Called for each recorded change.
   */
  watch(tree: Tree, nowMs: () => number, changed: (change: TreeChange) => void): void {
    const { listener } = tree;
    if (listener === null) return;
    const add = (what: TreeChange["what"], path: string, zxid: bigint): void => {
      if (zxid < this.#lastZxid || (zxid === this.#lastZxid && tree !== this.#teller)) return;
      this.#lastZxid = zxid;
      this.#teller = tree;
      if (what === "created") this.#keepOwner(tree, path);
      const session = this.#owners.get(path);
      if (what === "deleted") this.#owners.delete(path);
      const change = { what, atMs: nowMs(), path, ...(session !== undefined && { session }) };
      this.add(change);
      changed(change);
    };
    // Call the server's listener last, because it emits the watch events, which must follow the change.
    tree.listener = {
      created(path, bytes, acl, parentAcl, zxid) {
        add("created", path, zxid);
        listener.created(path, bytes, acl, parentAcl, zxid);
      },
      deleted(path, acl, parentAcl, zxid) {
        add("deleted", path, zxid);
        listener.deleted(path, acl, parentAcl, zxid);
      },
      dataChanged(path, bytes, acl, zxid) {
        add("changed", path, zxid);
        listener.dataChanged(path, bytes, acl, zxid);
      },
    };
  }

  #keepOwner(tree: Tree, path: string): void {
    const ref = tree.find(path);
    if (ref === noNode || tree.ownerKind(ref) !== "normal") return;
    const owner = tree.statBlock(ref).long(tree.statAt(ref) + StatOffset.ephemeralOwner);
    this.#owners.set(path, formatHex(owner));
  }

  /**
   * Returns the events with numbers above `since`. If some of them have been evicted, the result starts with
   * a `forgotten` event that has the number of the last evicted event.
   */
  since(since: number): TestEvent[] {
    const gone = this.#forgotten;
    const found: TestEvent[] = [];
    if (since < gone) found.push({ n: gone, what: "forgotten", atMs: this.#forgottenMs });
    for (let i = Math.max(0, since - gone); i < this.#events.length; i++)
      found.push({ n: gone + i + 1, ...this.#events[i] });
    return found;
  }
}
