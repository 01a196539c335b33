/**
 * Per-connection statistics shown by `cons` (ServerCnxn). Times are in ms on the monotonic clock. Until the
 * first request is answered, `lastOp` is `SESS` if the connection created its session, and null if it resumed
 * one, which ZooKeeper prints as `lop=null`. After `crst`, it is `NA`.
 */
export class ConnectionStats {
  packetsReceived = 0;
  packetsSent = 0;
  lastOp: string | null = null;
  /** The xid of the last application request. After a reset it is -1, which is not displayed. */
  lastCxid = 0;
  lastZxid = 0n;
  lastResponseTimeMs = 0;
  lastLatencyMs = 0;
  /**
   * Stays 0 until the first `crst`. This matches ZooKeeper, which initializes it to 0 but resets it to a "no
   * value" sentinel.
   */
  #minLatencyMs = 0;
  maxLatencyMs = 0;
  #count = 0;
  #totalLatencyMs = 0;

  /**
   * Records an answered request, given its xid, the server's zxid, its `AnsweredOp` name, and its arrival and
   * reply times.
   */
  updateForResponse(cxid: number, zxid: bigint, op: string, startMs: number, endMs: number): void {
    // Pings and similar requests have negative xids. Skip them, because operators want the application's last
    // request.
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
    this.lastResponseTimeMs = 0;
    this.lastLatencyMs = 0;
    this.#minLatencyMs = Number.MAX_SAFE_INTEGER;
    this.maxLatencyMs = 0;
    this.#count = 0;
    this.#totalLatencyMs = 0;
  }
}
