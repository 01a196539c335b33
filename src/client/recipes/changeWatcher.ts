import { onAbort } from "../abort.ts";
import { ThrottledOpError } from "../errors.ts";
import type { Watch, WatchEvent, WatchReader } from "../session/watchManager.ts";
import type { WatchOptions, ZooKeeper } from "../zooKeeper.ts";
import { sendUntracked, trackAcquisition } from "./leakTracker.ts";
import { Retrier, withRetries } from "./retry.ts";

/** Maximum number of buffered changed paths. On overflow, `next` reports that changes were missed. */
const maxBufferedPaths = 100_000;

/**
 * Coalesces watch events into a set of changed paths, so that a busy consumer can handle them in one pass.
 */
export class ChangeWatcher {
  readonly #watches: readonly Watch[];
  /** The paths that have changed since the last `next`, or null if changes were missed. */
  #changedPaths: Set<string> | null = new Set();
  #stopReason: { readonly error: unknown } | null = null;
  #wake = (): void => {};

  constructor(zk: ZooKeeper, paths: readonly string[], recursive: boolean) {
    this.#watches = paths.map((path) => new RetryingWatch(zk, path, { recursive }));
    for (const watch of this.#watches)
      this.#collectEvents(zk, watch).catch((error: unknown) => this.stop(error));
  }

  /**
   * Waits for a change. Resolves with the paths that have changed since the last call, or with null if some
   * changes were missed. Rejects if the session has ended.
   */
  async next(signal: AbortSignal | undefined): Promise<ReadonlySet<string> | null> {
    const removeAbortListener = onAbort(signal, () => this.#wake());
    if (this.#changedPaths?.size === 0 && this.#stopReason === null && signal?.aborted !== true)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    removeAbortListener();
    signal?.throwIfAborted();
    this.throwIfStopped();
    const paths = this.#changedPaths;
    this.#changedPaths = new Set();
    return paths;
  }

  /** Throws if a watch has failed or the session has ended. */
  throwIfStopped(): void {
    if (this.#stopReason !== null) throw this.#stopReason.error;
  }

  /** Removes the watches. Subsequent calls to `next` reject with `error`. */
  stop(error?: unknown): void {
    this.#stopReason ??= { error };
    for (const watch of this.#watches) void watch.return();
    this.#wake();
  }

  async #collectEvents(zk: ZooKeeper, watch: Watch): Promise<void> {
    for await (const { type, path } of watch) {
      if (type === "missed" || this.#changedPaths?.size === maxBufferedPaths) this.#changedPaths = null;
      this.#changedPaths?.add(path);
      this.#wake();
    }
    if (this.#stopReason === null) throw (await zk.closed).error;
  }
}

/**
 * Calls `check` immediately and after each change to the given znodes or their child lists, until it returns
 * something other than null or false.
 */
export async function watchUntil<T>(
  zk: ZooKeeper,
  paths: readonly string[],
  signal: AbortSignal | undefined,
  check: () => Promise<T | null | false>,
): Promise<T> {
  const watcher = new ChangeWatcher(zk, paths, false);
  try {
    for (;;) {
      const result = await check();
      if (result !== null && result !== false) return result;
      await watcher.next(signal);
    }
  } finally {
    watcher.stop();
  }
}

/** Resolves once the znode does not exist. */
export async function waitForDeletion(
  zk: ZooKeeper,
  path: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  await watchUntil(zk, [path], signal, async () => (await withRetries(zk).exists(path, { signal })) === null);
}

/**
 * Adds a watch that emits `missed` after every reconnect, because servers restored from a backup can have
 * different data at the same zxid that the client last saw.
 */
export function addRecipeWatch(zk: ZooKeeper, path: string, options?: WatchOptions): WatchReader {
  const reader = sendUntracked(zk, () => zk.watch(path, options)) as WatchReader;
  reader.shouldReportGap = true;
  return reader;
}

/**
 * A watch that is re-registered if the server throttles addWatch. The consumer then receives a `missed`
 * event.
 */
export class RetryingWatch implements Watch {
  readonly #path: string;
  readonly #addWatch: () => Watch;
  readonly #retrier: Retrier;
  readonly #abortController = new AbortController();
  readonly #untrack: () => void;
  #watch: Watch;

  constructor(zk: ZooKeeper, path: string, options?: WatchOptions) {
    this.#path = path;
    this.#addWatch = () => addRecipeWatch(zk, path, options);
    this.#retrier = new Retrier(zk);
    this.#watch = this.#addWatch();
    this.#untrack = trackAcquisition(zk);
  }

  async next(): Promise<IteratorResult<WatchEvent, undefined>> {
    try {
      return await this.#watch.next();
    } catch (error) {
      if (!(error instanceof ThrottledOpError)) throw error;
      await this.#retrier.wait(error, this.#abortController.signal);
    }
    if (this.#abortController.signal.aborted) return { value: undefined, done: true };
    this.#watch = this.#addWatch();
    return { value: { type: "missed", path: this.#path, zxid: -1n }, done: false };
  }

  return(): Promise<IteratorResult<WatchEvent, undefined>> {
    this.#abortController.abort();
    this.#untrack();
    return this.#watch.return();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
