import { formatHex } from "../../protocol/longs.ts";
import { noNode } from "../core/tree/nodeRef.ts";
import type { Tree } from "../core/tree/tree.ts";
import { StatOffset } from "../core/znode/statLayout.ts";
import type { WireEvent } from "./engine/engineTypes.ts";

/** What happened to a znode. */
export interface TreeChange {
  readonly what: "created" | "changed" | "deleted";
  readonly atMs: number;
  readonly path: string;
  /** The session that owns the znode, if it is ephemeral. */
  readonly session?: string;
}

/** Stands for the events that are no longer kept: all up to its own number. */
interface Forgotten {
  readonly what: "forgotten";
  readonly atMs: number;
}

/** An event of the timeline. The first one has the number 1. */
export type TestEvent = { readonly n: number } & (WireEvent | TreeChange | Forgotten);

/** Most events that are kept. */
const eventsMax = 100_000;

/** What happened on the wire and to the znodes, in its order. */
export class Timeline {
  readonly #events: (WireEvent | TreeChange)[] = [];
  /** Number of events that are no longer in `#events`. */
  #forgotten = 0;
  #forgottenMs = 0;
  /** The newest transaction that a member has applied, and the tree of that member. */
  #lastZxid = 0n;
  #teller: Tree | null = null;
  /** The sessions of ephemeral znodes, by path. */
  readonly #owners = new Map<string, string>();

  add(event: WireEvent | TreeChange): void {
    this.#events.push(event);
    // Forgets a tenth at once, because that copies all the others.
    if (this.#events.length > eventsMax * 1.1) {
      const old = this.#events.splice(0, this.#events.length - eventsMax);
      this.#forgotten += old.length;
      this.#forgottenMs = old.at(-1)?.atMs ?? 0;
    }
  }

  /**
   * Adds what is applied to the tree of a member. All members apply the same, in the same order, so only the
   * first one of each transaction counts.
   *
   * @param changed Is told of the same changes.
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
    // The server's own listener comes last, since it writes the events of the watches.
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
   * Returns the events with numbers above `since`. If some of them are no longer kept, the first one is
   * `forgotten`, with the number of the last event that is gone.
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
