import { ErrorCode } from "../../../protocol/errors.ts";
import { AddWatchMode, WatcherType } from "../../../protocol/flags.ts";
import { WatcherMode, type Watcher, type WatchPath } from "./watcher.ts";
import { WatchManager, type WatchTaps } from "./watchManager.ts";

/** Maximum number of watches of closed connections to remove in one batch, which takes a few milliseconds. */
export const removedAtOnceMax = 5000;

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
  #triggerCount = 0;
  /** Remaining budget of watch removals until the next `removeSome` call. */
  #room = removedAtOnceMax;

  /** @param taps Listeners for new watches. */
  constructor(taps?: WatchTaps<W>) {
    this.data = new WatchManager(taps);
    this.child = new WatchManager(taps);
  }

  /**
   * Returns a new trigger number. Marking connections with it avoids keeping a set of those already notified.
   */
  nextTriggerNumber(): number {
    return ++this.#triggerCount;
  }

  /** Total number of watches in both tables (zk_watch_count in mntr). */
  get watchCount(): number {
    return this.data.watchCount + this.child.watchCount;
  }

  /**
   * Removes the watches of a closed connection without firing events. If too many watches have been removed
   * since the last `removeSome` call, the rest are deferred to the next call. This bounds the work when all
   * sessions end at the same time or one session has a million watches.
   */
  removeWatcher(watcher: W): void {
    this.#room -= this.data.removeWatcher(watcher, this.#room);
    this.#room -= this.child.removeWatcher(watcher, this.#room);
  }

  /** Number of closed connections pending removal, summed over both tables. */
  get leavingCount(): number {
    return this.data.leavingCount + this.child.leavingCount;
  }

  /** Whether `removeSome` has pending work. */
  get isRemoving(): boolean {
    return this.data.isRemoving || this.child.isRemoving;
  }

  /** Removes the next batch of watches of closed connections. */
  removeSome(): void {
    this.#room = removedAtOnceMax;
    this.#room -= this.data.removeSome(this.#room);
    this.#room -= this.child.removeSome(this.#room);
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
        return found(this.child.contains(path, watcher, WatcherMode.STANDARD));
      case WatcherType.DATA:
        return found(this.data.contains(path, watcher, WatcherMode.STANDARD));
      case WatcherType.PERSISTENT:
        return found(this.data.contains(path, watcher, WatcherMode.PERSISTENT));
      case WatcherType.PERSISTENT_RECURSIVE:
        return found(this.data.contains(path, watcher, WatcherMode.PERSISTENT_RECURSIVE));
      case WatcherType.ANY:
        return found(this.child.contains(path, watcher, null) || this.data.contains(path, watcher, null));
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
        return found(this.child.remove(path, watcher, WatcherMode.STANDARD));
      case WatcherType.DATA:
        return found(this.data.remove(path, watcher, WatcherMode.STANDARD));
      case WatcherType.PERSISTENT:
        return found(this.#removeFromBoth(path, watcher, WatcherMode.PERSISTENT));
      case WatcherType.PERSISTENT_RECURSIVE:
        return found(this.data.remove(path, watcher, WatcherMode.PERSISTENT_RECURSIVE));
      case WatcherType.ANY:
        return found(this.#removeFromBoth(path, watcher, null));
      default:
        return ErrorCode.MARSHALLINGERROR;
    }
  }

  #removeFromBoth(path: WatchPath, watcher: W, mode: WatcherMode | null): boolean {
    const inChild = this.child.remove(path, watcher, mode);
    return this.data.remove(path, watcher, mode) || inChild;
  }
}

function found(isFound: boolean): ErrorCode {
  return isFound ? ErrorCode.OK : ErrorCode.NOWATCHER;
}
