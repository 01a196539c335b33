import type { EventType } from "../../../protocol/flags.ts";
import { assert } from "../assert.ts";
import { Fifo } from "../fifo.ts";
import { stepsInJavaMapOrder } from "../java/javaMapOrder.ts";
import type { Steps } from "../steps.ts";
import { WatcherMode, type Watcher, type WatchPath, type WatchSink } from "./watcher.ts";

/** Listeners for new watches. `sessions` is null while no listener is registered. */
export interface WatchTaps<W extends Watcher> {
  readonly sessions: { watchSet(watcher: W, path: WatchPath): void } | null;
}

const noTaps: WatchTaps<Watcher> = { sessions: null };

/** The watchers of a path that has multiple watchers or a watch mode other than standard. */
class SharedPath<W extends Watcher> {
  /** The path string, shared by all later watchers so that each request's copy is not retained. */
  readonly path: WatchPath;
  readonly modesByWatcher = new Map<W, number>();

  constructor(path: WatchPath) {
    this.path = path;
  }
}

/**
 * The paths watched by one connection. `peakCount` is the largest size the set has reached, which determines
 * the order of watch dumps.
 */
class WatchedPaths {
  readonly paths = new Set<WatchPath>();
  peakCount = 0;
}

/**
 * Tracks the lengths of all paths with recursive watches, so that only ancestors of those lengths are looked
 * up. Slicing and looking up an ancestor takes time proportional to its length, so checking every ancestor of
 * a deep znode would be quadratic in its depth.
 */
class WatchedLengths {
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
    const left = (this.#countByLength.get(length) ?? 0) - 1;
    assert(left >= 0, "a recursive watch ends that was never counted");
    if (left > 0) this.#countByLength.set(length, left);
    else this.#countByLength.delete(length);
  }
}

function isShared<W extends Watcher>(entry: W | SharedPath<W>): entry is SharedPath<W> {
  return entry instanceof SharedPath;
}

function isPresent(watcher: Watcher): boolean {
  return !watcher.stale;
}

/**
 * A watch table that maps each path to its watchers and each connection to its paths (WatchManager). A server
 * has two tables. See `WatchTables`.
 *
 *     path --> connection                       common case: one standard watch, no extra object
 *          \-> SharedPath --> connection, modes
 *     connection --> its paths
 *
 * A path is in a connection's set if and only if the connection is in the path's entry. The exception is
 * closed connections, which can remain in path entries until they are cleaned up.
 */
export class WatchManager<W extends Watcher> {
  readonly #entryByPath = new Map<WatchPath, W | SharedPath<W>>();
  readonly #pathsByWatcher = new Map<W, WatchedPaths>();
  /**
   * Closed connections pending cleanup, each with an iterator over its paths that remain in `#entryByPath`.
   */
  readonly #leaving = new Fifo<{ readonly watcher: W; readonly paths: Iterator<WatchPath> }>();
  #peakPathCount = 0;
  #watchCount = 0;
  readonly #recursive = new WatchedLengths();
  readonly #taps: WatchTaps<W>;

  constructor(taps: WatchTaps<W> = noTaps) {
    this.#taps = taps;
  }

  /** Number of (path, connection) pairs. Multiple watch modes for the same pair count once. */
  get watchCount(): number {
    return this.#watchCount;
  }

  /** Number of paths that a connection watches. */
  countOf(watcher: W): number {
    return this.#pathsByWatcher.get(watcher)?.paths.size ?? 0;
  }

  /** Number of paths with at least one watch. */
  get pathCount(): number {
    return this.#entryByPath.size;
  }

  /**
   * Number of connections with watches. As in ZooKeeper, a connection is still counted after its last watch
   * fires, but not after it explicitly removes its last watch.
   */
  get watcherCount(): number {
    return this.#pathsByWatcher.size;
  }

  /** Returns the connections that watch exactly this path, each with its modes (bits of WatcherMode). */
  watchersOf(path: WatchPath): readonly (readonly [watcher: W, modes: number])[] {
    const entry = this.#entryByPath.get(path);
    if (entry === undefined) return [];
    const all = isShared(entry) ? Array.from(entry.modesByWatcher) : [[entry, WatcherMode.STANDARD] as const];
    return all.filter(([watcher]) => isPresent(watcher));
  }

  /** Registers a watch. Returns false if the watch already exists or the connection is closed. */
  add(path: WatchPath, watcher: W, mode: WatcherMode): boolean {
    if (watcher.stale) return false;
    const entry = this.#entryByPath.get(path);
    if (entry === undefined && mode === WatcherMode.STANDARD) {
      this.#setEntry(path, watcher);
      this.#link(watcher, path);
      return true;
    }
    if (entry === watcher && mode === WatcherMode.STANDARD) return false;
    const shared = this.#shared(path, entry);
    const modes = shared.modesByWatcher.get(watcher) ?? 0;
    if ((modes & mode) !== 0) return false;
    shared.modesByWatcher.set(watcher, modes | mode);
    if (modes === 0) this.#link(watcher, shared.path);
    if (mode === WatcherMode.PERSISTENT_RECURSIVE) this.#recursive.add(path);
    return true;
  }

  /**
   * Returns whether the connection has a watch with the given mode on this exact path. A null mode matches
   * any mode.
   */
  contains(path: WatchPath, watcher: W, mode: WatcherMode | null): boolean {
    const modes = this.#modes(this.#entryByPath.get(path), watcher);
    return mode === null ? modes !== 0 : (modes & mode) !== 0;
  }

  /**
   * Removes one mode of the connection's watch on this path, or all modes if `mode` is null. Returns false if
   * there was no matching watch.
   */
  remove(path: WatchPath, watcher: W, mode: WatcherMode | null): boolean {
    const entry = this.#entryByPath.get(path);
    const modes = this.#modes(entry, watcher);
    const left = mode === null ? 0 : modes & ~mode;
    if (entry === undefined || left === modes) return false;
    if ((modes & ~left & WatcherMode.PERSISTENT_RECURSIVE) !== 0) this.#recursive.delete(path);
    if (left !== 0) {
      if (isShared(entry)) entry.modesByWatcher.set(watcher, left);
      return true;
    }
    this.#dropFromEntry(path, entry, watcher);
    const watched = this.#unlink(watcher, path);
    if (watched !== undefined && watched.paths.size === 0) this.#pathsByWatcher.delete(watcher);
    return true;
  }

  /**
   * Removes a connection and all of its watches so that it receives no more events. Because a connection can
   * watch a million paths, at most `countMax` are removed immediately, and `removeSome` removes the rest.
   * Returns the number of paths removed.
   */
  removeWatcher(watcher: W, countMax = Infinity): number {
    const watched = this.#pathsByWatcher.get(watcher);
    if (watched === undefined) return 0;
    this.#pathsByWatcher.delete(watcher);
    this.#watchCount -= watched.paths.size;
    assert(this.#watchCount >= 0, "more watches end than were set");
    this.#leaving.push({ watcher, paths: watched.paths.values() });
    return this.removeSome(countMax);
  }

  /** Number of closed connections whose paths are pending removal. */
  get leavingCount(): number {
    return this.#leaving.length;
  }

  /** Whether any paths of closed connections are pending removal. */
  get isRemoving(): boolean {
    return this.#leaving.length > 0;
  }

  /** Removes up to `countMax` paths of closed connections. Returns the number of paths removed. */
  removeSome(countMax: number): number {
    let count = 0;
    for (
      let first = this.#leaving.first();
      first !== null && count < countMax;
      first = this.#leaving.first()
    ) {
      const next = first.paths.next();
      if (next.done === true) {
        this.#leaving.shift();
        continue;
      }
      count++;
      this.#dropGone(next.value, first.watcher);
    }
    return count;
  }

  /** Removes a closed connection from a path's entry, if present. */
  #dropGone(path: WatchPath, watcher: W): void {
    const entry = this.#entryByPath.get(path);
    const modes = this.#modes(entry, watcher);
    if (entry === undefined || modes === 0) return;
    if ((modes & WatcherMode.PERSISTENT_RECURSIVE) !== 0) this.#recursive.delete(path);
    this.#dropFromEntry(path, entry, watcher);
  }

  /**
   * Triggers all watches affected by a change to `path`: the watches on the path itself and the recursive
   * watches on its ancestors up to `/`. Standard watches are removed when they fire. A connection already
   * marked with `triggerNumber` is not notified again, but still counts if it watches `path` itself. Returns
   * the number of matched connections (WatchManager.triggerWatch).
   */
  collect<Acl>(
    path: string,
    triggerNumber: number,
    type: EventType,
    acl: Acl,
    sink: WatchSink<W, Acl>,
  ): number {
    // Reads can refer to the root as "", which gets a separate entry here. No change ever uses that path
    // (PathParentIterator.hasNext).
    if (path === "") return 0;
    let count = this.#collectOn(path, triggerNumber, type, acl, sink);
    if (this.#recursive.isEmpty) return count;
    for (let end = path.length; end > 1;) {
      end = Math.max(1, path.lastIndexOf("/", end - 1));
      if (!this.#recursive.hasLength(end)) continue;
      const entry = this.#entryByPath.get(path.slice(0, end));
      if (entry === undefined || !isShared(entry)) continue;
      for (const [watcher, modes] of entry.modesByWatcher) {
        if ((modes & WatcherMode.PERSISTENT_RECURSIVE) === 0 || watcher.stale) continue;
        if (watcher.lastTriggerNumber === triggerNumber) continue;
        watcher.lastTriggerNumber = triggerNumber;
        count++;
        sink.notify(watcher, type, path, acl);
      }
    }
    return count;
  }

  /** Yields each path with its connections, in Java map order (wchp). The table can change between steps. */
  *byPath(): Generator<[path: WatchPath, watchers: readonly W[]] | undefined> {
    for (const path of stepsInJavaMapOrder(this.#entryByPath, "HashMap", this.#peakPathCount)) {
      const entry = path === undefined ? undefined : this.#entryByPath.get(path);
      if (path === undefined || entry === undefined) {
        yield undefined;
        continue;
      }
      const watchers = isShared(entry) ? Array.from(entry.modesByWatcher.keys()).filter(isPresent) : [entry];
      if (watchers.length > 0 && isPresent(watchers[0])) yield [path, watchers];
    }
  }

  /**
   * Yields each connection with its paths, in Java map order (wchc). The path list is empty if all of the
   * connection's watches have fired. The table can change between steps, so the output may include a
   * connection that has since closed.
   */
  *byWatcher(): Generator<[watcher: W, paths: Steps<WatchPath>]> {
    for (const [watcher, { paths, peakCount }] of Array.from(this.#pathsByWatcher))
      yield [watcher, stepsInJavaMapOrder(paths, "HashMap", peakCount)];
  }

  #collectOn<Acl>(
    path: string,
    triggerNumber: number,
    type: EventType,
    acl: Acl,
    sink: WatchSink<W, Acl>,
  ): number {
    const entry = this.#entryByPath.get(path);
    if (entry === undefined) return 0;
    if (!isShared(entry)) {
      this.#entryByPath.delete(path);
      if (entry.stale) return 0;
      this.#unlink(entry, path);
      if (entry.lastTriggerNumber !== triggerNumber) {
        entry.lastTriggerNumber = triggerNumber;
        sink.notify(entry, type, path, acl);
      }
      return 1;
    }
    let count = 0;
    for (const [watcher, modes] of entry.modesByWatcher) {
      if (watcher.stale) continue;
      count++;
      const left = modes & ~WatcherMode.STANDARD;
      if (left === 0) {
        entry.modesByWatcher.delete(watcher);
        this.#unlink(watcher, path);
      } else if (left !== modes) {
        entry.modesByWatcher.set(watcher, left);
      }
      if (watcher.lastTriggerNumber === triggerNumber) continue;
      watcher.lastTriggerNumber = triggerNumber;
      sink.notify(watcher, type, path, acl);
    }
    if (entry.modesByWatcher.size === 0) this.#entryByPath.delete(path);
    return count;
  }

  #modes(entry: W | SharedPath<W> | undefined, watcher: W): number {
    if (entry === watcher) return WatcherMode.STANDARD;
    if (entry === undefined || !isShared(entry)) return 0;
    return entry.modesByWatcher.get(watcher) ?? 0;
  }

  /** Returns the path's entry as a SharedPath, creating one if necessary. */
  #shared(path: WatchPath, entry: W | SharedPath<W> | undefined): SharedPath<W> {
    if (entry !== undefined && isShared(entry)) return entry;
    const shared = new SharedPath<W>(path);
    if (entry !== undefined) shared.modesByWatcher.set(entry, WatcherMode.STANDARD);
    this.#setEntry(path, shared);
    return shared;
  }

  #setEntry(path: WatchPath, entry: W | SharedPath<W>): void {
    this.#entryByPath.set(path, entry);
    if (this.#entryByPath.size > this.#peakPathCount) this.#peakPathCount = this.#entryByPath.size;
  }

  #dropFromEntry(path: WatchPath, entry: W | SharedPath<W>, watcher: W): void {
    if (isShared(entry)) {
      entry.modesByWatcher.delete(watcher);
      if (entry.modesByWatcher.size > 0) return;
    }
    this.#entryByPath.delete(path);
  }

  #link(watcher: W, path: WatchPath): void {
    let watched = this.#pathsByWatcher.get(watcher);
    if (watched === undefined) {
      watched = new WatchedPaths();
      this.#pathsByWatcher.set(watcher, watched);
    }
    watched.paths.add(path);
    if (watched.paths.size > watched.peakCount) watched.peakCount = watched.paths.size;
    this.#watchCount++;
    if (this.#taps.sessions !== null) this.#taps.sessions.watchSet(watcher, path);
  }

  #unlink(watcher: W, path: WatchPath): WatchedPaths | undefined {
    const watched = this.#pathsByWatcher.get(watcher);
    const isThere = watched !== undefined && watched.paths.delete(path);
    assert(isThere || watcher.stale, "a watch fires a second time");
    if (isThere) this.#watchCount--;
    return watched;
  }
}
