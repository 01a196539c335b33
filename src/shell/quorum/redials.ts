import { clearInterval, setInterval } from "../../node/realTime.ts";

const againMs = 1000;

/**
 * Calls servers again for which a vote waits, once a second while this server looks for a leader. The next
 * vote may be up to a minute away. DIFFERS: Apache only calls when it sends a vote, so that servers whose
 * names become known late find each other late.
 */
export class Redials {
  readonly #isLooking: () => boolean;
  readonly #dialAll: () => void;
  #timer: NodeJS.Timeout | null = null;

  /** @param dialAll Calls all servers for which a vote waits. */
  constructor(isLooking: () => boolean, dialAll: () => void) {
    this.#isLooking = isLooking;
    this.#dialAll = dialAll;
  }

  /** Called when a vote has to wait for a connection. */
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
