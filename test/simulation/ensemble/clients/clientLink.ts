import type { VirtualTime } from "../virtualTime.ts";

/** One direction of the network between a client and the servers. As with TCP, nothing is lost or reordered. */
export class ClientLink {
  readonly #time: VirtualTime;
  #blockedUntilMs = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  get isBlocked(): boolean {
    return this.#blockedUntilMs > this.#time.nowMs;
  }

  /**
   * Delays all traffic for `ms`, including traffic on connections that the client abandons during that time.
   */
  block(ms: number): void {
    this.#blockedUntilMs = Math.max(this.#blockedUntilMs, this.#time.nowMs + ms);
    this.#time.after(ms + 0.001, () => {
      while (!this.isBlocked && this.#waiting.length > 0) this.#waiting.shift()?.();
    });
  }

  pass(deliver: () => void): void {
    if (this.isBlocked || this.#waiting.length > 0) this.#waiting.push(deliver);
    else deliver();
  }
}
