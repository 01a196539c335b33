import type { ServerAddress } from "./clientWorld.ts";

/** Pause before the second round over all servers. It doubles with each further round. */
const pauseMs = 50;
const pauseMsMax = 1000;

/** The servers in random order, so that many clients spread over them. After the last one comes the first. */
export class ServerList {
  #servers: ServerAddress[] = [];
  readonly #random: () => number;
  #next = 0;
  /** Servers tried since the last connection that was good. */
  #tried = 0;

  /** @param random Returns a number from 0 up to, but not including, 1. */
  constructor(servers: readonly ServerAddress[], random: () => number) {
    this.#random = random;
    this.update(servers);
  }

  /** Replaces the servers. The same set keeps its order, so that each server is tried in turn. */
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

  /** True when each server was tried since the last good connection, and the next round begins. */
  get isRoundOver(): boolean {
    return this.#tried > 0 && this.#tried % this.#servers.length === 0;
  }

  /** How long to wait before the next server, in ms: only between two rounds. */
  get pauseMs(): number {
    if (!this.isRoundOver) return 0;
    const round = this.#tried / this.#servers.length;
    return Math.min(pauseMsMax, pauseMs * 2 ** Math.min(round - 1, 10)) * (0.5 + this.#random() / 2);
  }

  /** The server that `take` will return. */
  get next(): ServerAddress {
    return this.#servers[this.#next];
  }

  /** Passes over the next server. */
  skip(): void {
    this.#next = (this.#next + 1) % this.#servers.length;
  }

  take(): ServerAddress {
    const server = this.next;
    this.#tried++;
    this.skip();
    return server;
  }

  /** Notes that a connection was good, so the next server may be tried at once. */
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
