import type { Stat } from "../../../protocol/records/client.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { signalRule, type OptionRules } from "../../util/optionValidation.ts";
import { getChildPath, getParentPath } from "../../util/znodePaths.ts";
import { ConnectionLossError, NoAuthError, NoNodeError, SessionExpiredError } from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import { notifyListener } from "../session/stateEvents.ts";
import { getSession, type ZooKeeper } from "../zooKeeper.ts";
import { ChangeWatcher } from "./changeWatcher.ts";
import { getRevision, type ZnodeData } from "./follow.ts";
import { outageListeners } from "./locks.ts";
import { checkRecipeArgs, functionRule } from "./options.ts";
import { withRetries } from "./retry.ts";

/** A change to a cached znode. For `deleted`, the data and stat are the last cached values. */
export interface CacheChange extends ZnodeData {
  readonly type: "created" | "changed" | "deleted";
}

/** Options for `cacheTree` and `cacheChildren`. */
export interface CacheOptions {
  /** Aborts the initial load with the signal's reason. */
  readonly signal?: AbortSignal;
  /**
   * Called for each change to the cache, starting with the znodes that already exist. Rapid changes may be
   * coalesced.
   */
  readonly onChange?: (change: CacheChange) => unknown;
}

/** An in-memory copy of znodes that stays in sync with the servers, including across reconnects. */
export interface ZnodeCache {
  /**
   * The cached znodes by path, excluding any that the session is not allowed to read. A stat is refreshed
   * only when the znode's data changes.
   */
  readonly znodes: ReadonlyMap<string, ZnodeData>;
  /**
   * Aborted when the cache can no longer be updated, for example when the session ends. The cache retains its
   * last state.
   */
  readonly lost: AbortSignal;
  /** Stops updating the cache. */
  close(): Promise<void>;
  /** Supports `await using cache = await cacheTree(…)`. */
  [Symbol.asyncDispose](): Promise<void>;
}

const cacheRules: OptionRules<CacheOptions> = { signal: signalRule, onChange: functionRule };

/** Maximum number of concurrent reads. */
const maxConcurrentReads = 256;

/**
 * Loads a znode and all its descendants, and resolves with a cache that keeps them up to date. The znode does
 * not need to exist.
 */
export function cacheTree(zk: ZooKeeper, path: string, options: CacheOptions = {}): Promise<ZnodeCache> {
  return openCache("cacheTree", zk, path, options);
}

/**
 * Loads the children of a znode, and resolves with a cache that keeps them up to date. The znode does not
 * need to exist.
 */
export function cacheChildren(zk: ZooKeeper, path: string, options: CacheOptions = {}): Promise<ZnodeCache> {
  return openCache("cacheChildren", zk, path, options);
}

async function openCache(
  caller: "cacheTree" | "cacheChildren",
  zk: ZooKeeper,
  path: string,
  options: CacheOptions,
): Promise<ZnodeCache> {
  checkRecipeArgs(caller, zk, path, options, cacheRules);
  const store = new CacheStore(zk, path, caller === "cacheTree", options.onChange);
  const watcher = new ChangeWatcher(zk, [path], true);
  await store.readAll(options.signal).catch((error: unknown) => {
    watcher.stop();
    throw error;
  });
  // Fail if the server rejected the watch. ZooKeeper before 3.6 does not support persistent watches.
  watcher.throwIfStopped();
  const [closeController, lostController] = [new AbortController(), new AbortController()];
  const { signal } = closeController;
  const runUpdateLoop = async (): Promise<never> => {
    for (let isInSync = true; ;) {
      const paths: ReadonlySet<string> | null = isInSync ? await watcher.next(signal) : null;
      const refreshPromise: Promise<void> =
        paths === null ? store.readAll(signal) : store.read(paths, signal);
      // If the read fails after repeated connection losses, reload the whole cache. If the session has ended,
      // let `watcher.next` throw instead.
      isInSync =
        (await refreshPromise.then(() => true, ignoreError(ConnectionLossError, false))) ||
        getSession(zk).hasEnded;
    }
  };
  const updateLoop = runUpdateLoop().catch((error: unknown) => {
    watcher.stop();
    if (signal.aborted) return;
    lostController.abort(error);
    if (error instanceof SessionExpiredError || getSession(zk).hasEnded) return;
    outageListeners.get(zk)?.(new Error(`cache of ${path} stopped updating: ${getErrorMessage(error)}`));
  });
  const close = (): Promise<void> => {
    closeController.abort();
    return updateLoop;
  };
  return { znodes: store.znodes, lost: lostController.signal, close, [Symbol.asyncDispose]: close };
}

/** Holds the cached znodes and loads them from the servers. */
class CacheStore {
  readonly znodes = new Map<string, ZnodeData>();
  readonly #zk: ZooKeeper;
  readonly #rootPath: string;
  readonly #isRecursive: boolean;
  readonly #onChange: CacheOptions["onChange"];

  constructor(zk: ZooKeeper, rootPath: string, isRecursive: boolean, onChange: CacheOptions["onChange"]) {
    this.#zk = zk;
    this.#rootPath = rootPath;
    this.#isRecursive = isRecursive;
    this.#onChange = onChange;
  }

  /** Reads the given paths, skipping any that are outside the cache's scope. */
  async read(paths: Iterable<string>, signal: AbortSignal | undefined): Promise<void> {
    const isChild = (path: string): boolean =>
      path !== this.#rootPath && getParentPath(path) === this.#rootPath;
    for (const batch of splitIntoBatches([...paths].filter((path) => this.#isRecursive || isChild(path)))) {
      const requests = batch.map((path) =>
        withRetries(this.#zk).get(path, { signal }).catch(this.#ignoreMissing(path)),
      );
      (await Promise.all(requests)).forEach((znode, i) =>
        this.#updateZnode(batch[i], znode && { path: batch[i], ...znode }),
      );
    }
  }

  /** Resynchronizes the whole cache level by level, fetching data only for the znodes that have changed. */
  async readAll(signal: AbortSignal | undefined): Promise<void> {
    const unvisitedPaths = new Set(this.znodes.keys());
    for (let level = [this.#rootPath]; level.length > 0;) {
      const nextLevel: string[] = [];
      for (const batch of splitIntoBatches(level)) {
        const listings = await Promise.all(
          batch.map((path) => this.#getChildrenAndStat(path, signal).catch(this.#ignoreMissing(path))),
        );
        const stalePaths = batch.filter(
          (path, i) => getRevision(listings[i]?.stat) !== getRevision(this.znodes.get(path)?.stat),
        );
        await this.read(stalePaths, signal);
        batch.forEach((path, i) => {
          unvisitedPaths.delete(path);
          for (const name of listings[i]?.children ?? []) nextLevel.push(getChildPath(path, name));
        });
      }
      level = nextLevel;
    }
    for (const path of [...unvisitedPaths].reverse()) this.#updateZnode(path, null);
  }

  /** Resolves with a znode's stat, and with its children if they are within the cache's scope. */
  async #getChildrenAndStat(
    path: string,
    signal: AbortSignal | undefined,
  ): Promise<{ children: string[]; stat: Stat } | null> {
    if (this.#isRecursive || path === this.#rootPath)
      return withRetries(this.#zk).childrenAndStat(path, { signal });
    const stat = await withRetries(this.#zk).exists(path, { signal });
    return stat && { children: [], stat };
  }

  /**
   * Returns an error handler that skips missing or unreadable znodes, but rethrows if the root is unreadable.
   */
  #ignoreMissing(path: string): (error: unknown) => null {
    return (error) => {
      if (error instanceof NoNodeError || (error instanceof NoAuthError && path !== this.#rootPath))
        return null;
      throw error;
    };
  }

  #updateZnode(path: string, znode: ZnodeData | null): void {
    const cachedZnode = this.znodes.get(path);
    if (getRevision(cachedZnode?.stat) === getRevision(znode?.stat)) return;
    const isSameZnode = cachedZnode?.stat.czxid === znode?.stat.czxid;
    if (cachedZnode !== undefined && !isSameZnode) {
      this.znodes.delete(path);
      notifyListener(getSession(this.#zk), this.#onChange, { type: "deleted", ...cachedZnode });
    }
    if (znode === null) return;
    this.znodes.set(path, znode);
    notifyListener(getSession(this.#zk), this.#onChange, {
      type: isSameZnode ? "changed" : "created",
      ...znode,
    });
  }
}

function* splitIntoBatches(paths: readonly string[]): Generator<string[]> {
  for (let start = 0; start < paths.length; start += maxConcurrentReads)
    yield paths.slice(start, start + maxConcurrentReads);
}
