import { sendUncounted, trackAcquisition } from "./acquisitions.ts";
import type { RequestOptions, WatchOptions } from "./requestOptions.ts";
import { Retries } from "./retries.ts";
import type { Watch, WatchEvent, WatchReader } from "./watchReader.ts";
import type { ZooKeeper } from "./zooKeeper.ts";
import { ThrottledOpError } from "./zooKeeperErrors.ts";

/**
 * Calls `send` until the server no longer throttles it. A throttled write was not applied, so this is safe
 * for every request. A retry changes the order of pipelined requests: if their order matters, as for a sync
 * and a read, send all of them in one `send`.
 */
export async function retryThrottled<T>(
  zk: ZooKeeper,
  send: () => Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  for (let retries: Retries | undefined; ;) {
    try {
      return await sendUncounted(zk, send);
    } catch (error) {
      if (!(error instanceof ThrottledOpError)) throw error;
      await (retries ??= new Retries(zk)).wait(error, signal);
    }
  }
}

type Requests = Pick<ZooKeeper, "get" | "exists" | "children" | "childrenAndStat" | "create" | "multi">;

/** Returns the request methods that recipes use, each wrapped in `retryThrottled`. */
export function withRetries(zk: ZooKeeper): Requests {
  const retry = <T>(send: () => Promise<T>, options?: RequestOptions): Promise<T> =>
    retryThrottled(zk, send, options?.signal);
  return {
    get: (path, options) => retry(() => zk.get(path, options), options),
    exists: (path, options) => retry(() => zk.exists(path, options), options),
    children: (path, options) => retry(() => zk.children(path, options), options),
    childrenAndStat: (path, options) => retry(() => zk.childrenAndStat(path, options), options),
    create: (path, data, options) => retry(() => zk.create(path, data, options), options),
    multi: (ops, options) => retry(() => zk.multi(ops, options), options),
  };
}

/**
 * Adds a watch for a recipe. Its reader receives `missed` after every reconnect, because servers that were
 * restored from a backup can have different data at the client's last seen zxid.
 */
export function addRecipeWatch(zk: ZooKeeper, path: string, options?: WatchOptions): WatchReader {
  const reader = sendUncounted(zk, () => zk.watch(path, options)) as WatchReader;
  reader.missesOnReconnect = true;
  return reader;
}

/** A watch that is re-added if the server throttles it. Its reader then receives `missed`. */
export class RetryingWatch implements Watch {
  readonly #path: string;
  readonly #add: () => Watch;
  readonly #retries: Retries;
  readonly #returned = new AbortController();
  readonly #untrack: () => void;
  #watch: Watch;

  constructor(zk: ZooKeeper, path: string, options?: WatchOptions) {
    this.#path = path;
    this.#add = () => addRecipeWatch(zk, path, options);
    this.#retries = new Retries(zk);
    this.#watch = this.#add();
    this.#untrack = trackAcquisition(zk);
  }

  async next(): Promise<IteratorResult<WatchEvent, undefined>> {
    try {
      return await this.#watch.next();
    } catch (error) {
      if (!(error instanceof ThrottledOpError)) throw error;
      await this.#retries.wait(error, this.#returned.signal);
    }
    if (this.#returned.signal.aborted) return { value: undefined, done: true };
    this.#watch = this.#add();
    return { value: { type: "missed", path: this.#path, zxid: -1n }, done: false };
  }

  return(): Promise<IteratorResult<WatchEvent, undefined>> {
    this.#returned.abort();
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
