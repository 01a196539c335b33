import type { Stat } from "../../protocol/records/client.ts";
import { ChangedPaths } from "./changedPaths.ts";
import { revisionOf, type Found } from "./follow.ts";
import { outageListeners } from "./lockLoss.ts";
import { childOf, parentOf } from "./lostAnswers.ts";
import { signal as signalKind, type OptionKinds } from "../core/optionKinds.ts";
import { errorText } from "../core/thrown.ts";
import { callback, checkRecipe } from "./recipeCall.ts";
import { withRetries } from "./retryingClient.ts";
import { tell } from "./sessionEvents.ts";
import { unless } from "./unless.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";
import { ConnectionLossError, NoAuthError, NoNodeError, SessionExpiredError } from "./zooKeeperErrors.ts";

/** What has become of a znode. For `deleted`, data and stat are the last ones that the cache had. */
export interface CacheChange extends Found {
  readonly type: "created" | "changed" | "deleted";
}

export interface CacheOptions {
  /** Gives up the first reading, with the signal's reason. */
  readonly signal?: AbortSignal;
  /** Hears of each change of the cache, first of the znodes that are there. Quick changes may come as one. */
  readonly onChange?: (change: CacheChange) => unknown;
}

/** Znodes in memory that follow those of the servers, also over reconnects. */
export interface ZnodeCache {
  /**
   * The znodes by their paths, without those that the session may not read. Each stat is that of the last
   * change of the data.
   */
  readonly znodes: ReadonlyMap<string, Found>;
  /** Fires when the cache cannot follow any more, as at the end of the session. It keeps its last state. */
  readonly lost: AbortSignal;
  /** Stops following. */
  close(): Promise<void>;
  /** For `await using cache = await cacheTree(…)`. */
  [Symbol.asyncDispose](): Promise<void>;
}

const cacheKinds: OptionKinds<CacheOptions> = { signal: signalKind, onChange: callback };

/** Reads that are under way at the same time. */
const readsMax = 256;

/** Reads a znode, which need not exist, and all below it. Resolves with a cache that follows them. */
export function cacheTree(zk: ZooKeeper, path: string, options: CacheOptions = {}): Promise<ZnodeCache> {
  return openCache("cacheTree", zk, path, options);
}

/** Reads the children of a znode, which need not exist. Resolves with a cache that follows them. */
export function cacheChildren(zk: ZooKeeper, path: string, options: CacheOptions = {}): Promise<ZnodeCache> {
  return openCache("cacheChildren", zk, path, options);
}

async function openCache(
  owner: "cacheTree" | "cacheChildren",
  zk: ZooKeeper,
  path: string,
  options: CacheOptions,
): Promise<ZnodeCache> {
  checkRecipe(owner, zk, path, options, cacheKinds);
  const copy = new Copy(zk, path, owner === "cacheTree", options.onChange);
  const changed = new ChangedPaths(zk, [path], true);
  await copy.readAll(options.signal).catch((error: unknown) => {
    changed.stop();
    throw error;
  });
  // The server may have rejected the watch, as ZooKeeper before 3.6 does.
  changed.throwIfStopped();
  const [closing, losing] = [new AbortController(), new AbortController()];
  const { signal } = closing;
  const follow = async (): Promise<never> => {
    for (let isWhole = true; ;) {
      const paths: ReadonlySet<string> | null = isWhole ? await changed.next(signal) : null;
      const reading: Promise<void> = paths === null ? copy.readAll(signal) : copy.read(paths, signal);
      // A read that has met too many lost connections leaves a gap. The end of the session shows at `next`.
      isWhole =
        (await reading.then(() => true, unless(ConnectionLossError, false))) || sessionOf(zk).hasEnded;
    }
  };
  const stopped = follow().catch((error: unknown) => {
    changed.stop();
    if (signal.aborted) return;
    losing.abort(error);
    if (error instanceof SessionExpiredError || sessionOf(zk).hasEnded) return;
    outageListeners.get(zk)?.(new Error(`the cache of ${path} has stopped: ${errorText(error)}`));
  });
  const close = (): Promise<void> => {
    closing.abort();
    return stopped;
  };
  return { znodes: copy.znodes, lost: losing.signal, close, [Symbol.asyncDispose]: close };
}

/** The znodes of a cache, and how they are read. */
class Copy {
  readonly znodes = new Map<string, Found>();
  readonly #zk: ZooKeeper;
  readonly #root: string;
  readonly #isDeep: boolean;
  readonly #onChange: CacheOptions["onChange"];

  constructor(zk: ZooKeeper, root: string, isDeep: boolean, onChange: CacheOptions["onChange"]) {
    this.#zk = zk;
    this.#root = root;
    this.#isDeep = isDeep;
    this.#onChange = onChange;
  }

  /** Reads those of some paths that belong to the cache. */
  async read(paths: Iterable<string>, signal: AbortSignal | undefined): Promise<void> {
    const isChild = (path: string): boolean => path !== this.#root && parentOf(path) === this.#root;
    for (const batch of batchesOf([...paths].filter((path) => this.#isDeep || isChild(path)))) {
      const asked = batch.map((path) =>
        withRetries(this.#zk).get(path, { signal }).catch(this.#missing(path)),
      );
      (await Promise.all(asked)).forEach((found, i) =>
        this.#note(batch[i], found && { path: batch[i], ...found }),
      );
    }
  }

  /** Compares all znodes with those of the servers, level by level. It fetches only data that has changed. */
  async readAll(signal: AbortSignal | undefined): Promise<void> {
    const unseen = new Set(this.znodes.keys());
    for (let level = [this.#root]; level.length > 0;) {
      const below: string[] = [];
      for (const batch of batchesOf(level)) {
        const lists = await Promise.all(
          batch.map((path) => this.#list(path, signal).catch(this.#missing(path))),
        );
        const stale = batch.filter(
          (path, i) => revisionOf(lists[i]?.stat) !== revisionOf(this.znodes.get(path)?.stat),
        );
        await this.read(stale, signal);
        batch.forEach((path, i) => {
          unseen.delete(path);
          for (const name of lists[i]?.children ?? []) below.push(childOf(path, name));
        });
      }
      level = below;
    }
    for (const path of [...unseen].reverse()) this.#note(path, null);
  }

  /** Resolves with the stat of a znode, and with its children if they belong to the cache. */
  async #list(
    path: string,
    signal: AbortSignal | undefined,
  ): Promise<{ children: string[]; stat: Stat } | null> {
    if (this.#isDeep || path === this.#root) return withRetries(this.#zk).childrenAndStat(path, { signal });
    const stat = await withRetries(this.#zk).exists(path, { signal });
    return stat && { children: [], stat };
  }

  /** Returns a handler for the errors that leave a znode out. A root that cannot be read is a fault. */
  #missing(path: string): (error: unknown) => null {
    return (error) => {
      if (error instanceof NoNodeError || (error instanceof NoAuthError && path !== this.#root)) return null;
      throw error;
    };
  }

  #note(path: string, found: Found | null): void {
    const known = this.znodes.get(path);
    if (revisionOf(known?.stat) === revisionOf(found?.stat)) return;
    const isSame = known?.stat.czxid === found?.stat.czxid;
    if (known !== undefined && !isSame) {
      this.znodes.delete(path);
      tell(this.#onChange, { type: "deleted", ...known });
    }
    if (found === null) return;
    this.znodes.set(path, found);
    tell(this.#onChange, { type: isSame ? "changed" : "created", ...found });
  }
}

function* batchesOf(paths: readonly string[]): Generator<string[]> {
  for (let at = 0; at < paths.length; at += readsMax) yield paths.slice(at, at + readsMax);
}
