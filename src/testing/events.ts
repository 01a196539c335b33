import { formatHex } from "../../protocol/zxidAndHex.ts";
import { noNode } from "../core/tree/nodeRef.ts";
import type { Tree } from "../core/tree/tree.ts";
import { StatOffset } from "../core/tree/znode/statLayout.ts";
import type { ConnectionEvent } from "./cluster/types.ts";

/** A timeline event for a znode that was created, changed or deleted. */
export interface TreeChange {
  readonly what: "created" | "changed" | "deleted";
  readonly atMs: number;
  readonly path: string;
  /** The session that owns the znode, if it is ephemeral. */
  readonly session?: string;
}

/** A placeholder for all evicted events. Its event number is that of the last evicted event. */
interface EvictionMarker {
  readonly what: "forgotten";
  readonly atMs: number;
}

/** An event in the timeline. Events are numbered from 1. */
export type TestEvent = { readonly n: number } & (ConnectionEvent | TreeChange | EvictionMarker);

/** Maximum number of retained events. */
const maxEvents = 100_000;

/** A chronological record of connection events and znode changes. */
export class Timeline {
  readonly #events: (ConnectionEvent | TreeChange)[] = [];
  /** Number of events that have been evicted from `#events`. */
  #evictedCount = 0;
  #lastEvictedMs = 0;
  /** The latest zxid that any member has applied, and the tree of the member that applied it first. */
  #lastZxid = 0n;
  #lastZxidTree: Tree | null = null;
  /** The owner session of each ephemeral znode, by path. */
  readonly #ownerByPath = new Map<string, string>();

  add(event: ConnectionEvent | TreeChange): void {
    this.#events.push(event);
    // Evict in batches of 10%, because each eviction copies all remaining events.
    if (this.#events.length > maxEvents * 1.1) {
      const evictedEvents = this.#events.splice(0, this.#events.length - maxEvents);
      this.#evictedCount += evictedEvents.length;
      this.#lastEvictedMs = evictedEvents.at(-1)?.atMs ?? 0;
    }
  }

  /**
   * Records the changes that are applied to a member's tree. All members apply the same transactions in the
   * same order, so each transaction is recorded only for the first member that applies it.
   *
   * @param onChange Called for each recorded change.
   */
  watch(tree: Tree, nowMs: () => number, onChange: (change: TreeChange) => void): void {
    const { listener } = tree;
    if (listener === null) return;
    const recordChange = (type: TreeChange["what"], path: string, zxid: bigint): void => {
      if (zxid < this.#lastZxid || (zxid === this.#lastZxid && tree !== this.#lastZxidTree)) return;
      this.#lastZxid = zxid;
      this.#lastZxidTree = tree;
      if (type === "created") this.#recordOwner(tree, path);
      const session = this.#ownerByPath.get(path);
      if (type === "deleted") this.#ownerByPath.delete(path);
      const change = { what: type, atMs: nowMs(), path, ...(session !== undefined && { session }) };
      this.add(change);
      onChange(change);
    };
    // Record each change before calling the server's listener, so that its watch events follow the change in
    // the timeline.
    tree.listener = {
      onCreate(path, bytes, acl, parentAcl, zxid) {
        recordChange("created", path, zxid);
        listener.onCreate(path, bytes, acl, parentAcl, zxid);
      },
      onDelete(path, acl, parentAcl, zxid) {
        recordChange("deleted", path, zxid);
        listener.onDelete(path, acl, parentAcl, zxid);
      },
      onDataChange(path, bytes, acl, zxid) {
        recordChange("changed", path, zxid);
        listener.onDataChange(path, bytes, acl, zxid);
      },
    };
  }

  #recordOwner(tree: Tree, path: string): void {
    const ref = tree.find(path);
    if (ref === noNode || tree.getOwnerKind(ref) !== "normal") return;
    const owner = tree.getStatBlock(ref).getLong(tree.getStatOffset(ref) + StatOffset.ephemeralOwner);
    this.#ownerByPath.set(path, formatHex(owner));
  }

  /**
   * Returns the events numbered above `since`. If some of those events have been evicted, the result starts
   * with a `forgotten` event that has the number of the last evicted event.
   */
  getEventsSince(since: number): TestEvent[] {
    const evictedCount = this.#evictedCount;
    const events: TestEvent[] = [];
    if (since < evictedCount) events.push({ n: evictedCount, what: "forgotten", atMs: this.#lastEvictedMs });
    for (let i = Math.max(0, since - evictedCount); i < this.#events.length; i++)
      events.push({ n: evictedCount + i + 1, ...this.#events[i] });
    return events;
  }
}
