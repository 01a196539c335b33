import { setImmediate } from "../../node/realTime.ts";
import { Fifo } from "../../util/fifo.ts";

/**
 * Number of waiting clients served per batch. A batch takes a few milliseconds, even before JIT
 * optimization.
 */
const clientBatchSize = 48;
/**
 * While active clients keep the server busy, a batch grows to this many waiting clients for each active
 * client served, up to `maxBusyBatchSize`. Otherwise the waiting clients would get a small share of the
 * server.
 */
const busyBatchRatio = 2;
const maxBusyBatchSize = 256;
/**
 * Maximum number of replies to active clients per batch. The other kinds of output get `busyBatchRatio` times
 * as many. Throughput is the same for 32 and 128, but smaller batches let new connections in sooner.
 */
const flushBatchSize = 64;
/** A client served within this time counts as active, rather than as part of a thundering herd. */
const activeWindowMs = 1000;

/** A client whose processing may be deferred. */
export interface SchedulableClient {
  /** When the client was last served, on the monotonic clock. */
  lastServedMs: number;
  /** Whether the client has been served twice within `activeWindowMs`. */
  isActive: boolean;
  /** Processes the client's deferred input. */
  processDeferred(): void;
}

/**
 * Spreads work over several event-loop iterations when many clients send requests or disconnect at the same
 * time. An already active client is then delayed by one batch rather than by the entire burst.
 */
export class ClientScheduler<T extends SchedulableClient> {
  readonly #clock: { readonly monotonicMs: number };
  readonly #queue = new Fifo<T>();
  #remainingBudget = clientBatchSize;
  /** Number of times that an active client was admitted since the next batch was scheduled. */
  #activeCount = 0;
  #isScheduled = false;

  constructor(clock: { readonly monotonicMs: number }) {
    this.#clock = clock;
  }

  /** Returns whether the client can be served immediately. If not, the client must call `enqueue`. */
  tryAdmit(client: T): boolean {
    const { monotonicMs } = this.#clock;
    const isActive = monotonicMs - client.lastServedMs < activeWindowMs;
    client.lastServedMs = monotonicMs;
    client.isActive = isActive;
    if (isActive && this.#isScheduled) this.#activeCount++;
    return isActive || this.#remainingBudget-- > 0;
  }

  /** Schedules the client's `processDeferred` for a later iteration. Never calls it synchronously. */
  enqueue(client: T): void {
    this.#queue.push(client);
    this.#scheduleBatch();
  }

  /** Resets the client budget. Called once per flush. */
  resetBudget(): void {
    this.#remainingBudget = clientBatchSize;
  }

  #scheduleBatch(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(this.#runBatch);
  }

  /** Serves one batch of waiting clients. The event loop reads new input before the next batch. */
  readonly #runBatch = (): void => {
    this.#isScheduled = false;
    const batchSize = Math.max(
      clientBatchSize,
      Math.min(busyBatchRatio * this.#activeCount, maxBusyBatchSize),
    );
    this.#activeCount = 0;
    for (let remaining = Math.min(batchSize, this.#queue.length); remaining > 0; remaining--)
      this.#queue.shift()?.processDeferred();
    if (this.#queue.length > 0) this.#scheduleBatch();
  };
}

/** Why a connection has output to write. */
export type OutputKind = "activeReply" | "idleReply" | "notification";

/**
 * The connections that have output to write, in one FIFO queue for each `OutputKind`. Every flush writes
 * one batch from each queue. No client is overtaken by a client of the same kind, and neither a burst of idle
 * clients nor a watch event for thousands of clients delays the replies to active clients.
 *
 * Limiting the replies also limits the requests that arrive in response, which keeps iterations short under
 * sustained load. That matters because Node accepts only one connection per iteration.
 */
export class FlushQueue<T extends object> {
  readonly #activeReplies = new Fifo<T>();
  readonly #idleReplies = new Fifo<T>();
  readonly #notifications = new Fifo<T>();

  push(item: T, kind: OutputKind): void {
    if (kind === "activeReply") this.#activeReplies.push(item);
    else if (kind === "idleReply") this.#idleReplies.push(item);
    else this.#notifications.push(item);
  }

  /** Calls `write` for the oldest items of each kind. Returns whether any items remain. */
  flushBatch(write: (item: T) => void): boolean {
    writeBatch(this.#activeReplies, flushBatchSize, write);
    writeBatch(this.#idleReplies, busyBatchRatio * flushBatchSize, write);
    writeBatch(this.#notifications, busyBatchRatio * flushBatchSize, write);
    return this.#activeReplies.length + this.#idleReplies.length + this.#notifications.length > 0;
  }
}

function writeBatch<T extends object>(items: Fifo<T>, batchSize: number, write: (item: T) => void): void {
  for (let remaining = Math.min(batchSize, items.length); remaining > 0; remaining--) {
    const item = items.shift();
    if (item !== null) write(item);
  }
}
