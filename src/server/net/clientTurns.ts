import { Fifo } from "../../core/fifo.ts";
import { setImmediate } from "../../node/realTime.ts";

/**
 * Maximum number of waiting clients served per batch. A batch takes a few milliseconds, even before JIT
 * optimization.
 */
const portion = 48;
/** Maximum number of clients flushed per batch. */
const writtenPortion = 128;
/** A client served within this time counts as active, rather than as part of a thundering herd. */
const atWorkMs = 1000;

/** A client whose processing may be deferred. */
export interface WaitingClient {
  /** When the client was last served, on the monotonic clock. */
  servedMs: number;
  /** Whether the client had also been served shortly before that. */
  isAtWork: boolean;
  /** Processes the client's deferred input. */
  goOn(): void;
}

/**
 * Spreads work over several event-loop iterations when many clients send requests or disconnect at the same
 * time. Clients that were already active wait for only one batch of the burst rather than all of it.
 */
export class ClientTurns<T extends WaitingClient> {
  readonly #clock: { readonly monotonicMs: number };
  readonly #waiting = new Fifo<T>();
  #places = portion;
  #isGoingOn = false;

  constructor(clock: { readonly monotonicMs: number }) {
    this.#clock = clock;
  }

  /** Returns whether the client can be served in this iteration. If not, the client must call `wait`. */
  takePlace(client: T): boolean {
    const { monotonicMs } = this.#clock;
    const isAtWork = monotonicMs - client.servedMs < atWorkMs;
    client.servedMs = monotonicMs;
    client.isAtWork = isAtWork;
    return isAtWork || this.#places-- > 0;
  }

  /** Schedules the client's `goOn` for a later iteration. Never calls it synchronously. */
  wait(client: T): void {
    this.#waiting.push(client);
    this.#goOnLater();
  }

  /** Resets the client budget at the end of an iteration. */
  end(): void {
    this.#places = portion;
  }

  #goOnLater(): void {
    if (this.#isGoingOn) return;
    this.#isGoingOn = true;
    setImmediate(this.#goOn);
  }

  /** Serves one batch of waiting clients. The event loop reads new input before the next batch. */
  readonly #goOn = (): void => {
    this.#isGoingOn = false;
    for (let left = Math.min(portion, this.#waiting.length); left > 0; left--) this.#waiting.shift()?.goOn();
    if (this.#waiting.length > 0) this.#goOnLater();
  };
}

/** Items to write in batches at the end of an event-loop iteration. The newest items are written first. */
export class TurnOutput<T extends object> {
  readonly #fresh = new Fifo<T>();
  readonly #late = new Fifo<T>();

  push(item: T): void {
    this.#fresh.push(item);
  }

  /**
   * Calls `write` for one batch of new items and one batch of older items. Returns whether any items remain.
   */
  writePortion(write: (item: T) => void): boolean {
    // One iteration can reply to a batch of waiting clients and a batch of other clients. Anything beyond
    // that is an event fanned out to many clients, which can wait.
    while (this.#fresh.length > 2 * writtenPortion) take(this.#fresh, (item) => this.#late.push(item));
    for (let left = this.#fresh.length; left > 0; left--) take(this.#fresh, write);
    for (let left = Math.min(writtenPortion, this.#late.length); left > 0; left--) take(this.#late, write);
    return this.#late.length > 0;
  }
}

function take<T extends object>(items: Fifo<T>, write: (item: T) => void): void {
  const item = items.shift();
  if (item !== null) write(item);
}
