import type { ServerAddress } from "./clientWorld.ts";

/** Delay before the second round of connection attempts. It doubles with each subsequent round. */
const pauseMs = 50;
const pauseMsMax = 1000;

/** Cycles through the servers in a random order, so that clients are spread evenly across them. */
export class ServerList {
  #servers: ServerAddress[] = [];
  readonly #random: () => number;
  #next = 0;
  /** Number of servers tried since the last healthy connection. */
  #tried = 0;

  /** @param random Returns a number in the range [0, 1). */
  constructor(servers: readonly ServerAddress[], random: () => number) {
    this.#random = random;
    this.update(servers);
  }

  /**
   * Replaces the servers. If the set is unchanged, the order is preserved so that every server is still tried
   * in turn.
   */
  update(servers: readonly ServerAddress[]): void {
    if (keyOf(servers) === keyOf(this.#servers)) return;
    this.#servers = [...servers];
    this.#next = 0;
    for (let i = this.#servers.length - 1; i > 0; i--) {
      const other = Math.floor(this.#random() * (i + 1));
      [this.#servers[i], this.#servers[other]] = [this.#servers[other], this.#servers[i]];
    }
  }

  get length(): number {
    return this.#servers.length;
  }

  /**
   * True if every server has been tried since the last healthy connection and a new round is about to start.
   */
  get isRoundOver(): boolean {
    return this.#tried > 0 && this.#tried % this.#servers.length === 0;
  }

  /** Delay before trying the next server, in ms. Nonzero only between rounds. */
  get pauseMs(): number {
    if (!this.isRoundOver) return 0;
    const round = this.#tried / this.#servers.length;
    return Math.min(pauseMsMax, pauseMs * 2 ** Math.min(round - 1, 10)) * (0.5 + this.#random() / 2);
  }

  /** The server that `take` will return. */
  get next(): ServerAddress {
    return this.#servers[this.#next];
  }

  /** Skips the next server. */
  skip(): void {
    this.#next = (this.#next + 1) % this.#servers.length;
  }

  take(): ServerAddress {
    const server = this.next;
    this.#tried++;
    this.skip();
    return server;
  }

  /** Records a healthy connection, so that the next server can be tried immediately. */
  wasGood(): void {
    this.#tried = 0;
  }
}

function keyOf(servers: readonly ServerAddress[]): string {
  return servers
    .map(({ host, port }) => `${host}:${port}`)
    .sort()
    .join();
}
