import { BufferStats } from "./bufferStats.ts";
import type { ConnectionStats } from "./connectionStats.ts";
import { AvgMinMaxCounter } from "./avgMinMaxCounter.ts";
import type { ServerMetrics } from "./serverMetrics.ts";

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
   * Sizes of replies and events sent to clients, in bytes. Excludes the length prefix, and ignores
   * ConnectResponses.
   */
  readonly clientResponseStats = new BufferStats();
  readonly #metrics: ServerMetrics;

  constructor(metrics: ServerMetrics) {
    this.#metrics = metrics;
  }

  /** Counts a received packet. */
  received(connection: ConnectionStats): void {
    this.packetsReceived++;
    connection.packetsReceived++;
  }

  /** Counts sent packets. */
  sent(connection: ConnectionStats, packets = 1): void {
    this.packetsSent += packets;
    connection.packetsSent += packets;
  }

  /** Counts a reply or event of `bytes` bytes, excluding the length prefix (ServerCnxn.serialize). */
  sentRecord(connection: ConnectionStats, bytes: number): void {
    this.sent(connection);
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
   * Implements `srst`. The counts of connections, authentication failures and slow syncs are not reset
   * (ServerStats.reset).
   */
  reset(): void {
    this.requestLatency.reset();
    this.packetsReceived = 0;
    this.packetsSent = 0;
    this.clientResponseStats.reset();
    this.#metrics.reset();
  }
}
