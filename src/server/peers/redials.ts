import { clearInterval, setInterval } from "../../node/realTime.ts";

const againMs = 1000;

/**
 * Redials servers that have a queued vote, once per second during leader election, because the next vote may
 * not be sent for up to a minute. DIFFERS: ZooKeeper dials only when it sends a vote, so servers whose DNS
 * names appear late are slow to find each other.
 */
export class Redials {
  readonly #isLooking: () => boolean;
  readonly #dialAll: () => void;
  #timer: NodeJS.Timeout | null = null;

  /** @param dialAll Dials all servers that have a queued vote. */
  constructor(isLooking: () => boolean, dialAll: () => void) {
    this.#isLooking = isLooking;
    this.#dialAll = dialAll;
  }

  /** Called when a vote is queued because there is no connection. */
  start(): void {
    this.#timer ??= setInterval(() => {
      if (this.#isLooking()) this.#dialAll();
      else this.stop();
    }, againMs).unref();
  }

  stop(): void {
    clearInterval(this.#timer ?? undefined);
    this.#timer = null;
  }
}
