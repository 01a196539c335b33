/**
 * Maximum number of requests that a connection may have waiting behind its own writes. At this limit the
 * server stops reading from the connection. The held requests are all answered in one event-loop iteration,
 * and each reply can be a megabyte in size.
 */
export const heldRequestsMax = 50;

/**
 * Maximum number of in-flight or queued requests per connection, unless globalOutstandingLimit is larger. At
 * this limit the server stops reading from the connection. globalOutstandingLimit does not count requests
 * with an xid of 0 or less, so they could otherwise exhaust memory while the disk is slow.
 */
const waitingRequestsMin = 1000;

/**
 * Counts the requests queued across all of a server's connections: in-flight writes and the reads waiting for
 * them.
 */
export class WaitingRequests {
  reads = 0;
  writes = 0;
  /** Number of connections with at least one queued request. */
  sessions = 0;
  readonly #max: number;

  constructor(globalOutstandingLimit = 0) {
    this.#max = Math.max(waitingRequestsMin, globalOutstandingLimit);
  }

  /** Returns whether a connection may queue another request. If not, the server pauses reading from it. */
  mayWait(connection: { readonly heldCount: number; readonly waitingCount: number }): boolean {
    return connection.heldCount < heldRequestsMax && connection.waitingCount < this.#max;
  }
}
