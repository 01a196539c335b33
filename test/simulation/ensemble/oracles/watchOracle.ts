import { EventType } from "../../../../protocol/flags.ts";
import type { Received } from "../../../support/coreFrames.ts";
import type { ReferenceTree, TreeEvent } from "./referenceTree.ts";
import { hex } from "./verdicts.ts";

type WatchEvent = Received & { readonly kind: "event" };

/** The names of the watch lists in a setWatches request. */
export type WatchKind =
  "dataWatches" | "existWatches" | "childWatches" | "persistentWatches" | "persistentRecursiveWatches";

export interface Watch {
  readonly kind: WatchKind;
  readonly path: string;
  /** The zxid of the reply to the request that set the watch. */
  readonly sinceZxid: bigint;
  /**
   * False after a change that the client may not be authorized to see, because the server may have dropped
   * the watch.
   */
  isCertain: boolean;
}

/**
 * Tracks the watches of one session as a client library would, and checks them against the reference tree. A
 * watch must report each change once, in order, and before any reply that could reveal the change. For
 * one-time watches, this also holds across reconnects.
 */
export class WatchOracle {
  #watches: Watch[] = [];
  /** All changes up to this zxid have been reported. */
  #checkedZxid = 0n;
  /** True from the start of a new connection until the first reply after its setWatches request. */
  #isCatchingUp = false;
  /** Events received on this connection since the last reply. */
  #received: WatchEvent[] = [];
  readonly #tree: ReferenceTree;
  readonly #violated: (text: string) => void;

  constructor(tree: ReferenceTree, violated: (text: string) => void) {
    this.#tree = tree;
    this.#violated = violated;
  }

  get watches(): readonly Watch[] {
    return this.#watches;
  }

  add(kind: WatchKind, path: string, sinceZxid: bigint): void {
    // A read that sets the watch again reveals whether the znode exists, so it replaces both the data and the
    // exists watch.
    const isData = (each: WatchKind): boolean => each === "dataWatches" || each === "existWatches";
    this.remove(
      (watch) => watch.path === path && (watch.kind === kind || (isData(kind) && isData(watch.kind))),
    );
    this.#watches.push({ kind, path, sinceZxid, isCertain: true });
  }

  remove(isRemoved: (watch: Watch) => boolean): void {
    this.#watches = this.#watches.filter((watch) => !isRemoved(watch));
  }

  onConnected(): void {
    this.#isCatchingUp = true;
    this.#received = [];
  }

  onEvent(event: WatchEvent): void {
    const { zxid, type, path } = event;
    // A deletion reported by setWatches belongs to a different watch list and leaves the server's exists
    // watch in place.
    const isSpared = ({ kind }: Watch): boolean =>
      zxid < 0n && type === EventType.NodeDeleted && kind === "existWatches";
    const fired = this.#watches.filter((watch) => covers(watch, type, path ?? "") && !isSpared(watch));
    this.remove((watch) => !isPersistent(watch) && fired.includes(watch));
    // Events triggered by setWatches have no zxid. Two of its watch lists may report the same deletion.
    if (zxid < 0n) {
      const oneTime = fired.filter((watch) => !isPersistent(watch));
      if (oneTime.length > 0 && !oneTime.some((watch) => this.#hasChangedSince(watch)))
        this.#violated(`gets an event of type ${type} for ${path}, which has not changed`);
      return;
    }
    const text = `an event of type ${type} for ${path} at ${hex(zxid)}`;
    if (fired.length === 0 && !this.#isCatchingUp) this.#violated(`gets ${text} that it does not watch for`);
    if (zxid < (this.#received.at(-1)?.zxid ?? 0n) || (zxid <= this.#checkedZxid && !this.#isCatchingUp))
      this.#violated(`gets ${text} out of order`);
    this.#received.push(event);
    const changes = this.#tree.events.slice(this.#tree.firstEventAfter(zxid - 1n));
    if (countOf(this.#received, event) > countOf(changes, event))
      this.#violated(`gets ${text} that has not happened`);
  }

  /** Called when a reply to a regular request reveals the state at `zxid`. */
  onReply(zxid: bigint): void {
    const { events } = this.#tree;
    if (this.#watches.length > 0) {
      let at = this.#tree.firstEventAfter(this.#checkedZxid);
      for (; at < events.length && events[at].zxid <= zxid; at++)
        for (const watch of this.#watches)
          if (events[at].zxid > watch.sinceZxid && covers(watch, events[at].type, events[at].path))
            this.#judgeUnfired(watch, events[at], zxid);
    }
    this.#checkedZxid = zxid;
    this.#isCatchingUp = false;
    if (this.#received.length > 0) this.#received = [];
  }

  /** Checks a watch that is still set even though a change that it covers is visible at `zxid`. */
  #judgeUnfired(watch: Watch, change: TreeEvent, zxid: bigint): void {
    if (!change.isPublic && !isPersistent(watch)) watch.isCertain = false;
    if (!change.isPublic || !watch.isCertain) return;
    if (isPersistent(watch) && (this.#isCatchingUp || countOf(this.#received, change) > 0)) return;
    // As in ZooKeeper, an exists watch misses a znode that is created and deleted while the client is
    // disconnected.
    if (this.#isCatchingUp && watch.kind === "existWatches" && this.#tree.get(watch.path, zxid) === null)
      return;
    // setWatches sends no event for a znode that became unreadable after the watch was set.
    if (this.#isCatchingUp && this.#tree.hasBeenPrivate(watch.path)) {
      watch.isCertain = false;
      return;
    }
    this.remove((other) => other === watch);
    this.#violated(
      `sees ${hex(zxid)}, but its watch on ${watch.path} has missed the change ${hex(change.zxid)}`,
    );
  }

  #hasChangedSince(watch: Watch): boolean {
    const changes = this.#tree.events.slice(this.#tree.firstEventAfter(watch.sinceZxid));
    return changes.some(({ type, path }) => covers(watch, type, path));
  }
}

function isPersistent({ kind }: Watch): boolean {
  return kind === "persistentWatches" || kind === "persistentRecursiveWatches";
}

function covers(watch: Watch, type: number, path: string): boolean {
  const isOfChildren = type === EventType.NodeChildrenChanged;
  if (watch.kind === "persistentRecursiveWatches")
    return !isOfChildren && (path === watch.path || path.startsWith(`${watch.path}/`));
  if (path !== watch.path) return false;
  if (watch.kind === "childWatches") return isOfChildren || type === EventType.NodeDeleted;
  return watch.kind === "persistentWatches" || !isOfChildren;
}

function countOf(
  events: readonly (TreeEvent | WatchEvent)[],
  { zxid, type, path }: TreeEvent | WatchEvent,
): number {
  return events.filter((other) => other.zxid === zxid && other.type === type && other.path === path).length;
}
