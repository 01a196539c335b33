/** Output counters of a client connection. */
export interface Taker {
  /** Number of bytes waiting to be sent to the client. */
  readonly unsentBytes: number;
  /** Number of bytes sent to the client so far. */
  readonly sentBytes: number;
}

/**
 * A client with less unsent output than this is never considered stuck. Above this limit, the server stops
 * reading from the client.
 */
const unsentBytesMin = 1024 * 1024;
/**
 * Number of checks without progress after which a client is considered stuck. A single write can be many
 * megabytes, and counts as progress only when it completes.
 */
const looksMax = 10;

/** Detects clients that are not reading their output, by checking all clients periodically. */
export class StuckClients<T extends Taker> {
  /**
   * For each backed-up client: the bytes sent as of its last progress, and the number of checks since then.
   */
  #waiting = new Map<T, { readonly sentBytes: number; readonly looks: number }>();

  /**
   * Returns the clients that have more than a megabyte unsent and made no progress in the last ten checks.
   */
  find(clients: Iterable<T>): T[] {
    const before = this.#waiting;
    this.#waiting = new Map();
    const stuck: T[] = [];
    for (const client of clients) {
      const { unsentBytes, sentBytes } = client;
      if (unsentBytes <= unsentBytesMin) continue;
      const last = before.get(client);
      const looks = last?.sentBytes === sentBytes ? last.looks + 1 : 0;
      if (looks >= looksMax) stuck.push(client);
      else this.#waiting.set(client, { sentBytes, looks });
    }
    return stuck;
  }
}
