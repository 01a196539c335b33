import { AvgMinMaxCounter } from "./metricTypes.ts";
import type { ServerMetrics } from "./serverMetrics.ts";

/**
 * Tracks the last, minimum and maximum buffer size in bytes (BufferStats). All are -1 until a size is added.
 */
export class BufferStats {
  last = -1;
  min = -1;
  max = -1;

  add(bytes: number): void {
    this.last = bytes;
    if (this.min === -1 || bytes < this.min) this.min = bytes;
    if (bytes > this.max) this.max = bytes;
  }

  reset(): void {
    this.last = -1;
    this.min = -1;
    this.max = -1;
  }

  /** Returns `last/min/max`, the format that srvr uses for a leader's proposal sizes. */
  format(): string {
    return `${this.last}/${this.min}/${this.max}`;
  }
}

/**
 * Per-connection statistics shown by `cons` (ServerCnxn). Times are in ms on the monotonic clock. Until the
 * first request is answered, `lastOp` is `SESS` for a new session and null (printed as `lop=null`) for a
 * resumed session. After `crst`, `lastOp` is `NA`.
 */
export class ConnectionStats {
  packetsReceived = 0;
  packetsSent = 0;
  lastOp: string | null = null;
  /** The xid of the last application request. A reset sets it to -1, which `cons` does not display. */
  lastCxid = 0;
  lastZxid = 0n;
  lastResponseTimeMs = 0;
  #lastResponseBeforeResetMs = 0;
  lastLatencyMs = 0;
  /**
   * Minimum latency, which stays 0 until the first `crst`. As in ZooKeeper, it is initialized to 0, and only
   * a reset sets it to the maximum integer.
   */
  #minLatencyMs = 0;
  maxLatencyMs = 0;
  #count = 0;
  #totalLatencyMs = 0;

  /**
   * Records an answered request, given its xid, the server's zxid, its `OpStats` name, and its arrival and
   * reply times.
   */
  updateForResponse(cxid: number, zxid: bigint, op: string, startMs: number, endMs: number): void {
    // Ignore the negative xids of pings and other internal requests, so that `cons` shows the last
    // application request.
    if (cxid >= 0) this.lastCxid = cxid;
    this.lastZxid = zxid;
    this.lastOp = op;
    this.lastResponseTimeMs = endMs;
    const latencyMs = endMs - startMs;
    this.lastLatencyMs = latencyMs;
    if (latencyMs < this.#minLatencyMs) this.#minLatencyMs = latencyMs;
    if (latencyMs > this.maxLatencyMs) this.maxLatencyMs = latencyMs;
    this.#count++;
    this.#totalLatencyMs += latencyMs;
  }

  /** Like `lastResponseTimeMs`, but survives a reset. */
  get lastActivityMs(): number {
    return Math.max(this.lastResponseTimeMs, this.#lastResponseBeforeResetMs);
  }

  get minLatencyMs(): number {
    return this.#minLatencyMs === Number.MAX_SAFE_INTEGER ? 0 : this.#minLatencyMs;
  }

  /** Mean latency, truncated to an integer as by Java's long division, or 0 before the first request. */
  get avgLatencyMs(): number {
    return this.#count === 0 ? 0 : Math.trunc(this.#totalLatencyMs / this.#count);
  }

  /** Resets the statistics, as `crst` does for every connection (ServerCnxn.resetStats). */
  reset(): void {
    this.packetsReceived = 0;
    this.packetsSent = 0;
    this.lastOp = "NA";
    this.lastCxid = -1;
    this.lastZxid = -1n;
    this.#lastResponseBeforeResetMs = this.lastActivityMs;
    this.lastResponseTimeMs = 0;
    this.lastLatencyMs = 0;
    this.#minLatencyMs = Number.MAX_SAFE_INTEGER;
    this.maxLatencyMs = 0;
    this.#count = 0;
    this.#totalLatencyMs = 0;
  }
}

/**
 * A server's request statistics (ServerStats). The fields are public so that the request path can update them
 * directly. Values owned by other components, such as the zxid, connections and uptime, are in `ServerView`.
 */
export class ServerStats {
  packetsReceived = 0;
  packetsSent = 0;
  /** Number of log syncs that took longer than `fsync.warningthresholdms`. */
  fsyncThresholdExceedCount = 0;
  /** Total number of non-TLS connections accepted from remote hosts and from the local host. */
  nonMtlsRemoteConnCount = 0;
  nonMtlsLocalConnCount = 0;
  authFailedCount = 0;
  /** Time from reading a request to replying to it, in ms, across all connections. */
  readonly requestLatency = new AvgMinMaxCounter("request_latency");
  /**
   * Sizes of replies and events sent to clients, in bytes, without the length prefix. ConnectResponses are
   * not counted.
   */
  readonly clientResponseStats = new BufferStats();
  readonly #metrics: ServerMetrics;

  constructor(metrics: ServerMetrics) {
    this.#metrics = metrics;
  }

  /** Counts a received packet. */
  recordReceived(connection: ConnectionStats): void {
    this.packetsReceived++;
    connection.packetsReceived++;
  }

  /** Counts sent packets. */
  recordSent(connection: ConnectionStats, packetCount = 1): void {
    this.packetsSent += packetCount;
    connection.packetsSent += packetCount;
  }

  /** Counts a reply or event of `bytes` bytes, excluding the length prefix (ServerCnxn.serialize). */
  recordResponse(connection: ConnectionStats, bytes: number): void {
    this.recordSent(connection);
    this.clientResponseStats.add(bytes);
  }

  /**
   * Records the latency of an answered request. A negative latency, for example after a clock change, is
   * ignored.
   */
  updateLatency(latencyMs: number, isWrite: boolean): void {
    if (latencyMs < 0) return;
    this.requestLatency.add(latencyMs);
    const { updatelatency, readlatency } = this.#metrics.percentiles;
    (isWrite ? updatelatency : readlatency).add(latencyMs);
  }

  /**
   * Resets the statistics for `srst` (ServerStats.reset), except the counts of connections, authentication
   * failures and slow fsyncs.
   */
  reset(): void {
    this.requestLatency.reset();
    this.packetsReceived = 0;
    this.packetsSent = 0;
    this.clientResponseStats.reset();
    this.#metrics.reset();
  }
}
