/** Output counters of a client connection. */
interface OutputCounters {
  /** Number of bytes waiting to be sent to the client. */
  readonly unsentBytes: number;
  /** Number of bytes sent to the client so far. */
  readonly sentBytes: number;
}

/** Minimum unsent output for a client to count as stuck. The server also pauses reading above this size. */
const stuckThresholdBytes = 1024 * 1024;
/**
 * Number of checks without progress after which a client is considered stuck. A single write can be many
 * megabytes, and counts as progress only when it completes.
 */
const maxStalledChecks = 10;

/** Detects clients that are not reading their output, by checking all clients periodically. */
export class StuckClientDetector<T extends OutputCounters> {
  /** For each client with a backlog: its `sentBytes`, and the number of checks since that value changed. */
  #progressByClient = new Map<T, { readonly sentBytes: number; readonly stalledChecks: number }>();

  /**
   * Returns the clients that have more than a megabyte unsent and made no progress in the last ten checks.
   */
  find(clients: Iterable<T>): T[] {
    const previousProgress = this.#progressByClient;
    this.#progressByClient = new Map();
    const stuckClients: T[] = [];
    for (const client of clients) {
      const { unsentBytes, sentBytes } = client;
      if (unsentBytes <= stuckThresholdBytes) continue;
      const previous = previousProgress.get(client);
      const stalledChecks = previous?.sentBytes === sentBytes ? previous.stalledChecks + 1 : 0;
      if (stalledChecks >= maxStalledChecks) stuckClients.push(client);
      else this.#progressByClient.set(client, { sentBytes, stalledChecks });
    }
    return stuckClients;
  }
}
