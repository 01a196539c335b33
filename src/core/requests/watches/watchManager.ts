import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { AddWatchMode, EventType, WatcherType } from "../../../../protocol/flags.ts";
import { assert } from "../../../util/assert.ts";
import { Fifo } from "../../../util/fifo.ts";
import { LargeMap, LargeSet } from "../../../util/largeCollections.ts";
import type { Steps } from "../../../util/yieldPoints.ts";
import { iterateInJavaMapOrder } from "../../jvm/iterationOrder.ts";

/** The per-connection state used by the watch tables. Watches are keyed by this object. */
export interface Watcher {
  /** True once the connection has closed. A closed connection cannot register watches. */
  readonly stale: boolean;
  /** ID of the last trigger that notified this connection, initially 0. Only `WatchTables` modifies it. */
  lastTriggerId: number;
}

/** A path as sent by the client. Watch registration does not validate it, so it can be null or invalid. */
export type WatchPath = string | null;

/**
 * Receives the events of a trigger while the watch tables are being iterated. `notify` may remove watchers,
 * for example by closing a connection, but must not add a watch or start another trigger. `Acl` is the tree's
 * ACL type, which the tables treat as opaque.
 */
export interface WatchListener<W extends Watcher, Acl> {
  /**
   * Delivers an event to one connection. If the client lacks READ permission on the node, the event is
   * dropped, but the watch is still consumed.
   */
  notify(watcher: W, type: EventType, path: string, acl: Acl): void;
  /**
   * Records the number of connections that a trigger matched, including those that were already notified or
   * whose event was dropped (node_*_watch_count).
   */
  recordTrigger(type: EventType, count: number): void;
}

/**
 * The lifetime and scope of a watch (WatcherMode). The values are bit flags because one entry can have
 * multiple modes.
 */
export const WatcherMode = { STANDARD: 1, PERSISTENT: 2, PERSISTENT_RECURSIVE: 4 } as const;
export type WatcherMode = (typeof WatcherMode)[keyof typeof WatcherMode];

/** Listeners for new watches. `sessions` is null while no listener is registered. */
export interface WatchHooks<W extends Watcher> {
  readonly sessions: { onWatchSet(watcher: W, path: WatchPath): void } | null;
}

const emptyHooks: WatchHooks<Watcher> = { sessions: null };

/** The modes of each watcher of a path that has multiple watchers or a persistent watch. */
class SharedEntry<W extends Watcher> extends LargeMap<W, number> {
  /**
   * The path string. All watchers share this instance instead of each retaining the copy from its own
   * request.
   */
  readonly path: WatchPath;

  constructor(path: WatchPath) {
    super();
    this.path = path;
  }
}

/**
 * The paths watched by one connection. `peakCount` is the set's largest size so far, which is needed to
 * reproduce Java's iteration order in watch dumps.
 */
class WatchedPaths extends LargeSet<WatchPath> {
  peakCount = 0;
}

/**
 * Tracks the lengths of all paths with recursive watches, so that a trigger only looks up ancestors of those
 * lengths. Each lookup takes time proportional to the path length, so checking every ancestor would be
 * quadratic in the znode's depth.
 */
class PathLengthIndex {
  readonly #countByLength = new Map<number, number>();

  get isEmpty(): boolean {
    return this.#countByLength.size === 0;
  }

  hasLength(length: number): boolean {
    return this.#countByLength.has(length);
  }

  add(path: WatchPath): void {
    const length = path?.length ?? 0;
    this.#countByLength.set(length, (this.#countByLength.get(length) ?? 0) + 1);
  }

  delete(path: WatchPath): void {
    const length = path?.length ?? 0;
    const remainingCount = (this.#countByLength.get(length) ?? 0) - 1;
    assert(remainingCount >= 0, "recursive watch count underflow");
    if (remainingCount > 0) this.#countByLength.set(length, remainingCount);
    else this.#countByLength.delete(length);
  }
}

function isSharedEntry<W extends Watcher>(entry: W | SharedEntry<W>): entry is SharedEntry<W> {
  return entry instanceof SharedEntry;
}

function isOpen(watcher: Watcher): boolean {
  return !watcher.stale;
}

/**
 * A watch table that maps each path to its watchers and each connection to its paths (WatchManager). A server
 * has two tables. See `WatchTables`.
 *
 *     path --> connection                       common case: one standard watch, no extra object
 *          \-> SharedEntry --> connection, modes
 *     connection --> its paths
 *
 * A path is in a connection's set if and only if the connection is in the path's entry. The exception is
 * closed connections, which can remain in path entries until they are cleaned up.
 */
export class WatchManager<W extends Watcher> {
  readonly #entryByPath = new LargeMap<WatchPath, W | SharedEntry<W>>();
  readonly #pathsByWatcher = new LargeMap<W, WatchedPaths>();
  /** Closed connections pending cleanup, each with an iterator over the paths still to be removed. */
  readonly #pendingRemovals = new Fifo<{ readonly watcher: W; readonly paths: Iterator<WatchPath> }>();
  #peakPathCount = 0;
  #watchCount = 0;
  readonly #recursivePathLengths = new PathLengthIndex();
  readonly #hooks: WatchHooks<W>;

  constructor(hooks: WatchHooks<W> = emptyHooks) {
    this.#hooks = hooks;
  }

  /** Number of (path, connection) pairs. Multiple watch modes for the same pair count once. */
  get watchCount(): number {
    return this.#watchCount;
  }

  /** Number of paths that a connection watches. */
  getWatchCount(watcher: W): number {
    return this.#pathsByWatcher.get(watcher)?.size ?? 0;
  }

  /** Number of paths with at least one watch. */
  get pathCount(): number {
    return this.#entryByPath.size;
  }

  /** Number of connections with watches. Takes time proportional to the number of connections. */
  get watcherCount(): number {
    let count = 0;
    for (const [, paths] of this.#pathsByWatcher) if (paths.size > 0) count++;
    return count;
  }

  /**
   * Like `watcherCount`, but includes the connections whose watches have all fired. Their empty sets are
   * retained, because most clients set the watch again at once.
   */
  get retainedWatcherCount(): number {
    return this.#pathsByWatcher.size;
  }

  /** Returns the connections that watch exactly this path, each with its modes (bits of WatcherMode). */
  getWatchers(path: WatchPath): readonly (readonly [watcher: W, modes: number])[] {
    const entry = this.#entryByPath.get(path);
    if (entry === undefined) return [];
    const watchers = isSharedEntry(entry) ? Array.from(entry) : [[entry, WatcherMode.STANDARD] as const];
    return watchers.filter(([watcher]) => isOpen(watcher));
  }

  /** Registers a watch. Returns false if the watch already exists or the connection is closed. */
  add(path: WatchPath, watcher: W, mode: WatcherMode): boolean {
    if (watcher.stale) return false;
    const entry = this.#entryByPath.get(path);
    if (entry === undefined && mode === WatcherMode.STANDARD) {
      this.#setEntry(path, watcher);
      this.#addWatchedPath(watcher, path);
      return true;
    }
    if (entry === watcher && mode === WatcherMode.STANDARD) return false;
    const sharedEntry = this.#toSharedEntry(path, entry);
    const modes = sharedEntry.get(watcher) ?? 0;
    if ((modes & mode) !== 0) return false;
    sharedEntry.set(watcher, modes | mode);
    if (modes === 0) this.#addWatchedPath(watcher, sharedEntry.path);
    if (mode === WatcherMode.PERSISTENT_RECURSIVE) this.#recursivePathLengths.add(path);
    return true;
  }

  /**
   * Returns whether the connection has a watch with the given mode on this exact path. A null mode matches
   * any mode.
   */
  contains(path: WatchPath, watcher: W, mode: WatcherMode | null): boolean {
    const modes = this.#getModes(this.#entryByPath.get(path), watcher);
    return mode === null ? modes !== 0 : (modes & mode) !== 0;
  }

  /**
   * Removes one mode of the connection's watch on this path, or all modes if `mode` is null. Returns false if
   * there was no matching watch.
   */
  remove(path: WatchPath, watcher: W, mode: WatcherMode | null): boolean {
    const entry = this.#entryByPath.get(path);
    const modes = this.#getModes(entry, watcher);
    const remainingModes = mode === null ? 0 : modes & ~mode;
    if (entry === undefined || remainingModes === modes) return false;
    if ((modes & ~remainingModes & WatcherMode.PERSISTENT_RECURSIVE) !== 0)
      this.#recursivePathLengths.delete(path);
    if (remainingModes !== 0) {
      if (isSharedEntry(entry)) entry.set(watcher, remainingModes);
      return true;
    }
    this.#removeFromEntry(path, entry, watcher);
    const watchedPaths = this.#removeWatchedPath(watcher, path);
    if (watchedPaths !== undefined && watchedPaths.size === 0) this.#pathsByWatcher.delete(watcher);
    return true;
  }

  /**
   * Removes a connection and all of its watches so that it receives no more events. Because a connection can
   * watch a million paths, at most `maxCount` are removed immediately, and `removeBatch` removes the rest.
   * Returns the number of paths removed.
   */
  removeWatcher(watcher: W, maxCount = Infinity): number {
    const watchedPaths = this.#pathsByWatcher.get(watcher);
    if (watchedPaths === undefined) return 0;
    this.#pathsByWatcher.delete(watcher);
    this.#watchCount -= watchedPaths.size;
    assert(this.#watchCount >= 0, "watch count underflow");
    this.#pendingRemovals.push({ watcher, paths: watchedPaths.keys() });
    return this.removeBatch(maxCount);
  }

  /** Number of closed connections whose paths are pending removal. */
  get pendingRemovalCount(): number {
    return this.#pendingRemovals.length;
  }

  /** Whether any paths of closed connections are pending removal. */
  get hasPendingRemovals(): boolean {
    return this.#pendingRemovals.length > 0;
  }

  /** Removes up to `maxCount` paths of closed connections. Returns the number of paths removed. */
  removeBatch(maxCount: number): number {
    let count = 0;
    for (
      let removal = this.#pendingRemovals.first();
      removal !== null && count < maxCount;
      removal = this.#pendingRemovals.first()
    ) {
      const next = removal.paths.next();
      if (next.done === true) {
        this.#pendingRemovals.shift();
        continue;
      }
      count++;
      this.#removeClosedWatcher(next.value, removal.watcher);
    }
    return count;
  }

  /** Removes a closed connection from a path's entry, if present. */
  #removeClosedWatcher(path: WatchPath, watcher: W): void {
    const entry = this.#entryByPath.get(path);
    const modes = this.#getModes(entry, watcher);
    if (entry === undefined || modes === 0) return;
    if ((modes & WatcherMode.PERSISTENT_RECURSIVE) !== 0) this.#recursivePathLengths.delete(path);
    this.#removeFromEntry(path, entry, watcher);
  }

  /**
   * Triggers the watches on `path` and the recursive watches on its ancestors (WatchManager.triggerWatch).
   * Standard watches are removed when they fire. Returns the number of matched connections. A connection
   * already marked with `triggerId` is not notified again, but is still counted if it watches `path` itself.
   */
  trigger<Acl>(
    path: string,
    triggerId: number,
    type: EventType,
    acl: Acl,
    listener: WatchListener<W, Acl>,
  ): number {
    // Reads accept "" as the root, but watches on "" are stored separately from "/" and never fire
    // (PathParentIterator.hasNext).
    if (path === "") return 0;
    let count = this.#triggerExactPath(path, triggerId, type, acl, listener);
    if (this.#recursivePathLengths.isEmpty) return count;
    for (let end = path.length; end > 1;) {
      end = Math.max(1, path.lastIndexOf("/", end - 1));
      if (!this.#recursivePathLengths.hasLength(end)) continue;
      const entry = this.#entryByPath.get(path.slice(0, end));
      if (entry === undefined || !isSharedEntry(entry)) continue;
      for (const [watcher, modes] of entry) {
        if ((modes & WatcherMode.PERSISTENT_RECURSIVE) === 0 || watcher.stale) continue;
        if (watcher.lastTriggerId === triggerId) continue;
        watcher.lastTriggerId = triggerId;
        count++;
        listener.notify(watcher, type, path, acl);
      }
    }
    return count;
  }

  /** Yields each path with its connections, in Java map order (wchp). The table can change between steps. */
  *iterateByPath(): Generator<[path: WatchPath, watchers: readonly W[]] | undefined> {
    for (const path of iterateInJavaMapOrder(this.#entryByPath, "HashMap", this.#peakPathCount)) {
      const entry = path === undefined ? undefined : this.#entryByPath.get(path);
      if (path === undefined || entry === undefined) {
        yield undefined;
        continue;
      }
      const watchers = isSharedEntry(entry) ? Array.from(entry.keys()).filter(isOpen) : [entry];
      if (watchers.length > 0 && isOpen(watchers[0])) yield [path, watchers];
    }
  }

  /**
   * Yields each connection with its paths, in Java map order (wchc). The table can change between steps, so
   * the output may include a connection that has since closed.
   */
  *iterateByWatcher(): Generator<[watcher: W, paths: Steps<WatchPath>]> {
    for (const [watcher, paths] of Array.from(this.#pathsByWatcher))
      if (paths.size > 0) yield [watcher, iterateInJavaMapOrder(paths, "HashMap", paths.peakCount)];
  }

  #triggerExactPath<Acl>(
    path: string,
    triggerId: number,
    type: EventType,
    acl: Acl,
    listener: WatchListener<W, Acl>,
  ): number {
    const entry = this.#entryByPath.get(path);
    if (entry === undefined) return 0;
    if (!isSharedEntry(entry)) {
      this.#entryByPath.delete(path);
      if (entry.stale) return 0;
      this.#removeWatchedPath(entry, path);
      if (entry.lastTriggerId !== triggerId) {
        entry.lastTriggerId = triggerId;
        listener.notify(entry, type, path, acl);
      }
      return 1;
    }
    let count = 0;
    for (const [watcher, modes] of entry) {
      if (watcher.stale) continue;
      count++;
      const remainingModes = modes & ~WatcherMode.STANDARD;
      if (remainingModes === 0) {
        entry.delete(watcher);
        this.#removeWatchedPath(watcher, path);
      } else if (remainingModes !== modes) {
        entry.set(watcher, remainingModes);
      }
      if (watcher.lastTriggerId === triggerId) continue;
      watcher.lastTriggerId = triggerId;
      listener.notify(watcher, type, path, acl);
    }
    if (entry.size === 0) this.#entryByPath.delete(path);
    return count;
  }

  #getModes(entry: W | SharedEntry<W> | undefined, watcher: W): number {
    if (entry === watcher) return WatcherMode.STANDARD;
    if (entry === undefined || !isSharedEntry(entry)) return 0;
    return entry.get(watcher) ?? 0;
  }

  /** Returns the path's entry as a `SharedEntry`, creating one if necessary. */
  #toSharedEntry(path: WatchPath, entry: W | SharedEntry<W> | undefined): SharedEntry<W> {
    if (entry !== undefined && isSharedEntry(entry)) return entry;
    const sharedEntry = new SharedEntry<W>(path);
    if (entry !== undefined) sharedEntry.set(entry, WatcherMode.STANDARD);
    this.#setEntry(path, sharedEntry);
    return sharedEntry;
  }

  #setEntry(path: WatchPath, entry: W | SharedEntry<W>): void {
    this.#entryByPath.set(path, entry);
    if (this.#entryByPath.size > this.#peakPathCount) this.#peakPathCount = this.#entryByPath.size;
  }

  #removeFromEntry(path: WatchPath, entry: W | SharedEntry<W>, watcher: W): void {
    if (isSharedEntry(entry)) {
      entry.delete(watcher);
      if (entry.size > 0) return;
    }
    this.#entryByPath.delete(path);
  }

  #addWatchedPath(watcher: W, path: WatchPath): void {
    let watchedPaths = this.#pathsByWatcher.get(watcher);
    if (watchedPaths === undefined) {
      watchedPaths = new WatchedPaths();
      this.#pathsByWatcher.set(watcher, watchedPaths);
    }
    watchedPaths.add(path);
    // ZooKeeper discards a connection's empty map, so the peak starts again with the first path.
    const { size } = watchedPaths;
    if (size === 1 || size > watchedPaths.peakCount) watchedPaths.peakCount = size;
    this.#watchCount++;
    if (this.#hooks.sessions !== null) this.#hooks.sessions.onWatchSet(watcher, path);
  }

  #removeWatchedPath(watcher: W, path: WatchPath): WatchedPaths | undefined {
    const watchedPaths = this.#pathsByWatcher.get(watcher);
    const wasRemoved = watchedPaths !== undefined && watchedPaths.delete(path);
    assert(wasRemoved || watcher.stale, "watch was already removed");
    if (wasRemoved) this.#watchCount--;
    return watchedPaths;
  }
}

/** Maximum number of watches removed per cleanup batch. A batch takes a few milliseconds. */
export const maxRemovalBatch = 5000;

/** A server's two watch tables. Watches belong to connections and are local to this server. */
export class WatchTables<W extends Watcher> {
  /**
   * Watches set by exists, getData, and both addWatch modes. The wchs, wchc, and wchp commands report only
   * this table.
   */
  readonly data: WatchManager<W>;
  /**
   * Watches set by getChildren, plus persistent watches. Recursive watches are not in this table, so they do
   * not receive NodeChildrenChanged.
   */
  readonly child: WatchManager<W>;
  #lastTriggerId = 0;
  /** Number of watches that `removeWatcher` may still remove before the next `removeBatch` call. */
  #removalBudget = maxRemovalBatch;

  /** @param hooks Listeners for new watches. */
  constructor(hooks?: WatchHooks<W>) {
    this.data = new WatchManager(hooks);
    this.child = new WatchManager(hooks);
  }

  /**
   * Returns a new trigger ID. A trigger stores its ID on each connection that it notifies, which prevents
   * duplicate events without allocating a set.
   */
  allocateTriggerId(): number {
    return ++this.#lastTriggerId;
  }

  /** Total number of watches in both tables (zk_watch_count in mntr). */
  get watchCount(): number {
    return this.data.watchCount + this.child.watchCount;
  }

  /**
   * Removes the watches of a closed connection without firing events. Removals beyond the current budget are
   * deferred to `removeBatch`. This bounds the work when all sessions end at the same time or one session has
   * a million watches.
   */
  removeWatcher(watcher: W): void {
    this.#removalBudget -= this.data.removeWatcher(watcher, this.#removalBudget);
    this.#removalBudget -= this.child.removeWatcher(watcher, this.#removalBudget);
  }

  /** Number of closed connections pending removal, summed over both tables. */
  get pendingRemovalCount(): number {
    return this.data.pendingRemovalCount + this.child.pendingRemovalCount;
  }

  /** Whether `removeBatch` has pending work. */
  get hasPendingRemovals(): boolean {
    return this.data.hasPendingRemovals || this.child.hasPendingRemovals;
  }

  /** Removes the next batch of watches left by closed connections. */
  removeBatch(): void {
    this.#removalBudget = maxRemovalBatch;
    this.#removalBudget -= this.data.removeBatch(this.#removalBudget);
    this.#removalBudget -= this.child.removeBatch(this.#removalBudget);
  }

  /**
   * Handles addWatch. Returns OK, even for a duplicate watch, or MARSHALLINGERROR for an unknown mode
   * (DataTree.addWatch).
   */
  addWatch(path: WatchPath, watcher: W, mode: number): ErrorCode {
    switch (mode) {
      case AddWatchMode.PERSISTENT:
        this.data.add(path, watcher, WatcherMode.PERSISTENT);
        this.child.add(path, watcher, WatcherMode.PERSISTENT);
        return ErrorCode.OK;
      case AddWatchMode.PERSISTENT_RECURSIVE:
        this.data.add(path, watcher, WatcherMode.PERSISTENT_RECURSIVE);
        return ErrorCode.OK;
      default:
        return ErrorCode.MARSHALLINGERROR;
    }
  }

  /**
   * Handles checkWatches. Returns OK, NOWATCHER, or MARSHALLINGERROR for an unknown type
   * (DataTree.containsWatcher). The CHILDREN and DATA types match only standard watches. ANY matches every
   * mode in both tables.
   */
  checkWatches(path: WatchPath, type: number, watcher: W): ErrorCode {
    switch (type) {
      case WatcherType.CHILDREN:
        return toErrorCode(this.child.contains(path, watcher, WatcherMode.STANDARD));
      case WatcherType.DATA:
        return toErrorCode(this.data.contains(path, watcher, WatcherMode.STANDARD));
      case WatcherType.PERSISTENT:
        return toErrorCode(this.data.contains(path, watcher, WatcherMode.PERSISTENT));
      case WatcherType.PERSISTENT_RECURSIVE:
        return toErrorCode(this.data.contains(path, watcher, WatcherMode.PERSISTENT_RECURSIVE));
      case WatcherType.ANY:
        return toErrorCode(
          this.child.contains(path, watcher, null) || this.data.contains(path, watcher, null),
        );
      default:
        return ErrorCode.MARSHALLINGERROR;
    }
  }

  /**
   * Handles removeWatches. Removes the watches that `checkWatches` would match for the same type, and returns
   * the same codes. Does not fire any events (DataTree.removeWatch).
   */
  removeWatches(path: WatchPath, type: number, watcher: W): ErrorCode {
    switch (type) {
      case WatcherType.CHILDREN:
        return toErrorCode(this.child.remove(path, watcher, WatcherMode.STANDARD));
      case WatcherType.DATA:
        return toErrorCode(this.data.remove(path, watcher, WatcherMode.STANDARD));
      case WatcherType.PERSISTENT:
        return toErrorCode(this.#removeFromBothTables(path, watcher, WatcherMode.PERSISTENT));
      case WatcherType.PERSISTENT_RECURSIVE:
        return toErrorCode(this.data.remove(path, watcher, WatcherMode.PERSISTENT_RECURSIVE));
      case WatcherType.ANY:
        return toErrorCode(this.#removeFromBothTables(path, watcher, null));
      default:
        return ErrorCode.MARSHALLINGERROR;
    }
  }

  #removeFromBothTables(path: WatchPath, watcher: W, mode: WatcherMode | null): boolean {
    const wasChildWatchRemoved = this.child.remove(path, watcher, mode);
    return this.data.remove(path, watcher, mode) || wasChildWatchRemoved;
  }
}

function toErrorCode(isFound: boolean): ErrorCode {
  return isFound ? ErrorCode.OK : ErrorCode.NOWATCHER;
}

/** Fires the watch events for each change applied to the tree. `Acl` is the tree's ACL reference type. */
export class WatchTriggers<W extends Watcher, Acl> {
  readonly #tables: WatchTables<W>;
  readonly #listener: WatchListener<W, Acl>;

  constructor(tables: WatchTables<W>, listener: WatchListener<W, Acl>) {
    this.#tables = tables;
    this.#listener = listener;
  }

  /**
   * Fires the events for an applied create: NodeCreated to data watches on the path, then NodeChildrenChanged
   * to child watches on the parent (DataTree.createNode). `acl` is the new node's ACL, and `parentAcl` is the
   * parent's ACL.
   */
  onCreate(path: string, acl: Acl, parentAcl: Acl): void {
    this.#trigger(this.#tables.data, path, this.#tables.allocateTriggerId(), EventType.NodeCreated, acl);
    this.#triggerParent(path, parentAcl);
  }

  /**
   * Fires the events for an applied delete in the following order (DataTree.deleteNode). `acl` is the deleted
   * node's ACL.
   * - NodeDeleted to data watches on the path
   * - NodeDeleted to child watches on the path, except for connections that were just notified (their watches
   *   are still consumed)
   * - NodeChildrenChanged to child watches on the parent
   */
  onDelete(path: string, acl: Acl, parentAcl: Acl): void {
    const triggerId = this.#tables.allocateTriggerId();
    this.#trigger(this.#tables.data, path, triggerId, EventType.NodeDeleted, acl);
    this.#trigger(this.#tables.child, path, triggerId, EventType.NodeDeleted, acl);
    this.#triggerParent(path, parentAcl);
  }

  /** Fires NodeDataChanged to data watches on the path after a setData is applied (DataTree.setData). */
  onDataChange(path: string, acl: Acl): void {
    this.#trigger(this.#tables.data, path, this.#tables.allocateTriggerId(), EventType.NodeDataChanged, acl);
  }

  #triggerParent(path: string, parentAcl: Acl): void {
    if (this.#tables.child.pathCount === 0) return;
    const slashIndex = path.lastIndexOf("/");
    const parent = slashIndex <= 0 ? "/" : path.slice(0, slashIndex);
    this.#trigger(
      this.#tables.child,
      parent,
      this.#tables.allocateTriggerId(),
      EventType.NodeChildrenChanged,
      parentAcl,
    );
  }

  #trigger(table: WatchManager<W>, path: string, triggerId: number, type: EventType, acl: Acl): void {
    if (table.pathCount === 0) return;
    const count = table.trigger(path, triggerId, type, acl, this.#listener);
    if (count > 0) this.#listener.recordTrigger(type, count);
  }
}
