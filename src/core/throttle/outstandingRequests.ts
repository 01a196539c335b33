import { assert } from "../assert.ts";

/** The per-connection state used by `OutstandingRequests`. */
export interface OutstandingConnection {
  /**
   * Number of requests received but not yet replied to, excluding those with xid <= 0. Starts at 0. The cons
   * and stat commands report it as `queued`.
   */
  outstandingCount: number;
}

/** Returns one server's share of the configured limit in an ensemble (FollowerZooKeeperServer, Leader...). */
export function globalOutstandingLimitShare(limit: number, quorumSize: number): number {
  return quorumSize > 2 ? Math.trunc(limit / (quorumSize - 1)) : limit;
}

/**
 * Fraction of the limit that one connection may have in flight when the server is at the limit, and the
 * absolute cap on that allowance.
 */
const connectionShare = 1 / 25;
const ofOneConnectionMax = 40;
/**
 * Above this multiple of the limit, each connection may have only one request in flight, regardless of size.
 */
const crowdedFactor = 80;
/**
 * Maximum size of a small frame, chosen so that many small frames use no more memory than one large frame.
 */
const smallFrameBytes = 4096;

/**
 * Stops reading from connections with outstanding requests while the server has too many requests
 * (ZooKeeperServer.shouldThrottle, ServerCnxn.incrOutstandingAndCheckThrottle). In this state, ZooKeeper
 * accepts one request at a time per connection. Zabra accepts several small requests so that their replies
 * can be sent in a single write. With 1,000 connections and 16 requests in flight on each, this raises
 * throughput from 37,000 to 100,000 setData requests per second.
 */
export class OutstandingRequests {
  readonly #limit: number;
  readonly #ofOneConnection: number;
  /**
   * Number of client requests in the pipeline. The caller increments it after submitting a request and
   * decrements it when the reply is sent.
   */
  inProcess = 0;
  /** Number of requests queued in the request throttle. */
  queued = 0;

  constructor(limit: number) {
    this.#limit = limit;
    this.#ofOneConnection = Math.min(ofOneConnectionMax, Math.max(1, Math.trunc(limit * connectionShare)));
  }

  /**
   * Records a received request of `bytes` bytes before it is submitted. Returns true if the server must stop
   * reading from this connection.
   */
  received(connection: OutstandingConnection, xid: number, bytes: number): boolean {
    if (xid <= 0) return false;
    connection.outstandingCount++;
    if (!this.#isFull()) return false;
    const isCrowded = this.inProcess > this.#limit * crowdedFactor;
    return isCrowded || bytes > smallFrameBytes || connection.outstandingCount >= this.#ofOneConnection;
  }

  /**
   * Records a sent reply. Returns true if the server can resume reading from this connection. `xid` is the
   * reply's xid, which is always -2 for a ping. As in ZooKeeper, a ping sent with a different xid remains
   * outstanding forever.
   */
  answered(connection: OutstandingConnection, xid: number): boolean {
    if (xid <= 0) return false;
    assert(connection.outstandingCount > 0, "a client gets more replies than it has sent requests");
    connection.outstandingCount--;
    return !this.#isFull() || connection.outstandingCount <= 0;
  }

  #isFull(): boolean {
    return this.#limit < this.queued || this.#limit < this.inProcess;
  }
}
