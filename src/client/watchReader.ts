/** A change to a znode, or a gap in the events. After `missed`, reread the watched znodes. */
export interface WatchEvent {
  /**
   * `children` means that a child was created or deleted. A recursive watch reports `created` and `deleted`
   * instead.
   */
  readonly type: "created" | "deleted" | "changed" | "children" | "missed";
  /** The path of the znode, or the watched path for `missed`. */
  readonly path: string;
  /**
   * The zxid of the transaction that caused the event. For `missed`, the last transaction that may have been
   * missed. It is -1 for events from ZooKeeper before 3.9.
   */
  readonly zxid: bigint;
}

/** The events of one watch. Breaking out of `for await` removes the watch. */
export interface Watch extends AsyncIterableIterator<WatchEvent> {
  return(): Promise<IteratorResult<WatchEvent, undefined>>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Maximum number of events buffered for a reader. */
const eventsMax = 10_000;

interface Waiter {
  readonly resolve: (result: IteratorResult<WatchEvent, undefined>) => void;
  readonly reject: (reason: unknown) => void;
}

/** Buffers a watch's events until they are read. */
export class WatchReader implements Watch {
  /** True if the reader receives `missed` after every reconnect. */
  missesOnReconnect = false;
  readonly #path: string;
  readonly #onReturn: () => void;
  #events: WatchEvent[] = [];
  /** Index of the oldest event. */
  #next = 0;
  #waiters: Waiter[] = [];
  #end: { readonly error: unknown } | "done" | null = null;

  /** @param onReturn Called once, when the caller stops iterating. */
  constructor(path: string, onReturn: () => void) {
    this.#path = path;
    this.#onReturn = onReturn;
  }

  /** The error that the watch failed with, unless a reader has already received it. */
  get error(): unknown {
    return this.#end === "done" ? undefined : this.#end?.error;
  }

  push(event: WatchEvent): void {
    if (this.#end !== null) return;
    const waiter = this.#waiters.shift();
    if (waiter !== undefined) return waiter.resolve({ value: event, done: false });
    if (this.#events.length - this.#next >= eventsMax) {
      this.#events = [{ type: "missed", path: this.#path, zxid: event.zxid }];
      this.#next = 0;
    } else {
      this.#events.push(event);
    }
  }

  /** Notifies the reader that events up to `zxid` may have been missed. */
  miss(zxid: bigint): void {
    this.push({ type: "missed", path: this.#path, zxid });
  }

  /** Makes `next` reject once with `error` after the buffered events have been read. */
  fail(error: unknown): void {
    this.#finish({ error });
  }

  /** Ends the iteration after the buffered events have been read. */
  end(): void {
    this.#finish("done");
  }

  async next(): Promise<IteratorResult<WatchEvent, undefined>> {
    if (this.#next < this.#events.length) {
      const value = this.#events[this.#next++];
      if (this.#next * 2 > this.#events.length) {
        this.#events = this.#events.slice(this.#next);
        this.#next = 0;
      }
      return { value, done: false };
    }
    const end = this.#end;
    if (end === null) return new Promise((resolve, reject) => this.#waiters.push({ resolve, reject }));
    this.#end = "done";
    if (end !== "done") throw end.error;
    return { value: undefined, done: true };
  }

  async return(): Promise<IteratorResult<WatchEvent, undefined>> {
    this.#events = [];
    this.#next = 0;
    const isFirst = this.#end === null;
    this.#finish("done");
    if (isFirst) this.#onReturn();
    return { value: undefined, done: true };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #finish(end: { readonly error: unknown } | "done"): void {
    if (this.#end !== null) return;
    this.#end = end;
    const [first, ...others] = this.#waiters;
    this.#waiters = [];
    if (first === undefined) return;
    if (end === "done") first.resolve({ value: undefined, done: true });
    else first.reject(end.error);
    this.#end = "done";
    for (const waiter of others) waiter.resolve({ value: undefined, done: true });
  }
}
