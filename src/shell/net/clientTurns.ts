import { Fifo } from "../../core/fifo.ts";
import { setImmediate } from "../../node/realTime.ts";

/** Most waiting clients served at once. It takes a few milliseconds, even before the code is optimised. */
const portion = 48;
/** Most clients that are written to at once. */
const writtenPortion = 128;
/** A client that was served this recently is active, and not part of a crowd that wakes up. */
const atWorkMs = 1000;

/** A client that may have to wait for its turn. */
export interface WaitingClient {
  /** Time when it was last served, on the monotonic clock. */
  servedMs: number;
  /** Whether it was served shortly before that, too. */
  isAtWork: boolean;
  /** Handles the client's waiting input. */
  goOn(): void;
}

/**
 * Spreads work over several turns of the event loop when many clients send requests or disconnect at once.
 * Clients that are active meanwhile wait for one portion of that crowd, not for all of it.
 */
export class ClientTurns<T extends WaitingClient> {
  readonly #clock: { readonly monotonicMs: number };
  readonly #waiting = new Fifo<T>();
  #places = portion;
  #isGoingOn = false;

  constructor(clock: { readonly monotonicMs: number }) {
    this.#clock = clock;
  }

  /** Whether the client is served in this turn. If not, it must `wait`. */
  takePlace(client: T): boolean {
    const { monotonicMs } = this.#clock;
    const isAtWork = monotonicMs - client.servedMs < atWorkMs;
    client.servedMs = monotonicMs;
    client.isAtWork = isAtWork;
    return isAtWork || this.#places-- > 0;
  }

  /** Calls `goOn` of the client in one of the next turns, never at once. */
  wait(client: T): void {
    this.#waiting.push(client);
    this.#goOnLater();
  }

  /** Ends the turn. The next turn has free places again. */
  end(): void {
    this.#places = portion;
  }

  #goOnLater(): void {
    if (this.#isGoingOn) return;
    this.#isGoingOn = true;
    setImmediate(this.#goOn);
  }

  /** Serves a portion of the waiting clients. The event loop then reads new input before the next portion. */
  readonly #goOn = (): void => {
    this.#isGoingOn = false;
    for (let left = Math.min(portion, this.#waiting.length); left > 0; left--) this.#waiting.shift()?.goOn();
    if (this.#waiting.length > 0) this.#goOnLater();
  };
}

/** Items to be written at the end of a turn, a portion at a time. The newest items come first. */
export class TurnOutput<T extends object> {
  readonly #fresh = new Fifo<T>();
  readonly #late = new Fifo<T>();

  push(item: T): void {
    this.#fresh.push(item);
  }

  /** Calls `write` for a portion of the new items and one of the older ones. Returns whether any are left. */
  writePortion(write: (item: T) => void): boolean {
    // A turn may answer one portion of waiting clients and one of others. Anything beyond that is an event
    // sent to a crowd, and can wait.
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
