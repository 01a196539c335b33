import { assert } from "../../../util/assert.ts";

/** The per-connection state used by `OutstandingRequests`. */
interface ConnectionRequestCount {
  /**
   * Number of requests received but not yet replied to, excluding those with xid <= 0. Starts at 0. The cons
   * and stat commands report it as `queued`.
   */
  outstandingCount: number;
}

/**
 * Returns one ensemble member's share of globalOutstandingLimit (FollowerZooKeeperServer,
 * LeaderZooKeeperServer).
 */
export function computeOutstandingLimitShare(limit: number, quorumSize: number): number {
  return quorumSize > 2 ? Math.trunc(limit / (quorumSize - 1)) : limit;
}

/**
 * While the server is at globalOutstandingLimit, each connection may have this fraction of the limit in
 * flight, but at most `maxPerConnection` requests.
 */
const perConnectionLimitRatio = 1 / 25;
const maxPerConnection = 40;
/** Once the server exceeds its limit by this factor, each connection may have only one request in flight. */
const overloadFactor = 80;
/**
 * Maximum size of a frame that counts as small. At this size, `maxPerConnection` frames use no more memory
 * than one large frame.
 */
const maxSmallFrameBytes = 4096;

/**
 * Stops reading from connections with outstanding requests while the server is over globalOutstandingLimit
 * (ZooKeeperServer.shouldThrottle, ServerCnxn.incrOutstandingAndCheckThrottle). In this state, ZooKeeper
 * accepts one request at a time per connection. Zabra accepts several small requests so that their replies
 * can be sent in a single write. With 1,000 connections and 16 requests in flight on each, this raises
 * throughput from 37,000 to 100,000 setData requests per second.
 */
export class OutstandingRequests {
  readonly #limit: number;
  readonly #perConnectionLimit: number;
  /**
   * Number of client requests in the pipeline. The caller increments it after submitting a request and
   * decrements it when the reply is sent.
   */
  inProcess = 0;
  /** Number of requests queued in the request throttle. */
  queuedCount = 0;

  constructor(limit: number) {
    this.#limit = limit;
    this.#perConnectionLimit = Math.min(
      maxPerConnection,
      Math.max(1, Math.trunc(limit * perConnectionLimitRatio)),
    );
  }

  /**
   * Records a received request of `bytes` bytes before it is submitted. Returns true if the server must stop
   * reading from this connection.
   */
  onRequest(connection: ConnectionRequestCount, xid: number, bytes: number): boolean {
    if (xid <= 0) return false;
    connection.outstandingCount++;
    if (!this.#isOverLimit()) return false;
    const isOverloaded = this.inProcess > this.#limit * overloadFactor;
    return (
      isOverloaded || bytes > maxSmallFrameBytes || connection.outstandingCount >= this.#perConnectionLimit
    );
  }

  /**
   * Records a sent reply. Returns true if the server can resume reading from this connection. `xid` is the
   * reply's xid, which is always -2 for a ping. As in ZooKeeper, a ping request with a positive xid therefore
   * counts as outstanding forever.
   */
  onReply(connection: ConnectionRequestCount, xid: number): boolean {
    if (xid <= 0) return false;
    assert(connection.outstandingCount > 0, "per-connection outstanding request count underflow");
    connection.outstandingCount--;
    return !this.#isOverLimit() || connection.outstandingCount <= 0;
  }

  #isOverLimit(): boolean {
    return this.#limit < this.queuedCount || this.#limit < this.inProcess;
  }
}

/**
 * Limits the total size of in-flight large requests (largeRequestThreshold, largeRequestMaxBytes). Rejecting
 * a request closes its connection (ZooKeeperServer.checkRequestSize*). The limit is checked against the frame
 * length on arrival, and again against the body length (the frame minus its 8-byte header) before submission.
 * ZooKeeper performs the first check before it reads the frame, which gives the same result.
 */
export class LargeRequestLimiter {
  readonly #thresholdBytes: number;
  readonly #maxBytes: number;
  #reservedBytes = 0;

  /** A `thresholdBytes` below 1 disables the limit. */
  constructor(thresholdBytes: number, maxBytes: number) {
    this.#thresholdBytes = thresholdBytes < 1 ? -1 : thresholdBytes;
    this.#maxBytes = maxBytes;
  }

  /** Total size of the in-flight large requests, in bytes. */
  get bytes(): number {
    return this.#reservedBytes;
  }

  /** Returns whether a frame of this length can be processed. Does not reserve any capacity. */
  canReceive(frameBytes: number): boolean {
    return !this.#isLarge(frameBytes) || this.#reservedBytes + frameBytes <= this.#maxBytes;
  }

  /**
   * Reserves capacity for a request. Returns the byte count to pass to `release` (0 if the request is not
   * large), or null if the request is rejected.
   */
  admit(bodyBytes: number): number | null {
    if (!this.#isLarge(bodyBytes)) return 0;
    if (this.#reservedBytes + bodyBytes > this.#maxBytes) return null;
    this.#reservedBytes += bodyBytes;
    return bodyBytes;
  }

  /** Releases the capacity of a completed or dropped request. `admittedBytes` is the result of `admit`. */
  release(admittedBytes: number): void {
    assert(admittedBytes <= this.#reservedBytes, "large request byte count underflow");
    this.#reservedBytes -= admittedBytes;
  }

  #isLarge(bytes: number): boolean {
    return this.#thresholdBytes !== -1 && bytes > this.#thresholdBytes;
  }
}

/**
 * Maximum number of requests that can be queued behind a connection's writes before the server stops reading
 * from the connection. This bounds the output buffer, because held requests are all answered in one
 * event-loop iteration and each reply can be a megabyte.
 */
export const maxHeldRequests = 50;

/**
 * The server stops reading from a connection that has this many in-flight and queued requests, or
 * globalOutstandingLimit if that is larger. globalOutstandingLimit alone does not count requests with an xid
 * of 0 or less, which could exhaust memory while the disk is slow.
 */
const minPendingLimit = 1000;

/**
 * Counts the requests queued across all of a server's connections: in-flight writes and the reads waiting for
 * them.
 */
export class PendingRequestCounter {
  reads = 0;
  writes = 0;
  /** Number of connections with at least one queued request. */
  sessions = 0;
  readonly #maxPerConnection: number;

  constructor(globalOutstandingLimit = 0) {
    this.#maxPerConnection = Math.max(minPendingLimit, globalOutstandingLimit);
  }

  /** Returns whether a connection may queue another request. If not, the server must pause the connection. */
  canEnqueue(connection: { readonly heldCount: number; readonly waitingCount: number }): boolean {
    return connection.heldCount < maxHeldRequests && connection.waitingCount < this.#maxPerConnection;
  }
}
