import { assert } from "../../../util/assert.ts";
import { LogRateLimiter } from "../../../util/logRateLimiter.ts";
import type { Clock } from "../../clock.ts";
import type { LogMessage } from "../../logMessage.ts";
import type { Effects } from "../effects.ts";
import type { ConnectionOrigin } from "./clientConnection.ts";

/**
 * Logs which clients are rejected and why. Output is limited to a few lines every ten seconds, regardless of
 * the number of clients.
 */
export class RejectionLog {
  readonly #effects: Effects;
  readonly #clock: Clock;
  readonly #rateLimiter = new LogRateLimiter();

  constructor(effects: Effects, clock: Clock) {
    this.#effects = effects;
    this.#clock = clock;
  }

  /**
   * Logs a rate-limited warning.
   * @param key Each key, such as a client address or the name of a limit, is rate-limited separately.
   */
  report(key: string, message: string, details: LogMessage["details"] = {}): void {
    const omitted = this.#rateLimiter.tryAcquire(key, this.#clock.monotonicMs);
    if (omitted !== null) this.#effects.report({ level: "warn", message, details: { ...details, omitted } });
  }
}

/** Describes which limit a rejected connection exceeded. */
interface ConnectionRejection {
  /** The log rate-limiting key: the client's address, or "maxCnxns" if the port-wide limit was exceeded. */
  readonly logKey: string;
  readonly message: string;
}

/** Connection counts for one client port. */
interface PortCounts {
  total: number;
  readonly byAddress: Map<string, number>;
}

/**
 * Counts open connections in total and per address (maxCnxns, maxClientCnxns). A limit of 0 means unlimited.
 * The plaintext and TLS ports are counted separately, because ZooKeeper has a connection factory for each.
 */
export class ConnectionLimits {
  readonly #maxPerAddress: number;
  readonly #maxTotal: number;
  readonly #plaintextCounts: PortCounts = { total: 0, byAddress: new Map() };
  readonly #secureCounts: PortCounts = { total: 0, byAddress: new Map() };

  constructor(maxPerAddress: number, maxTotal: number) {
    this.#maxPerAddress = maxPerAddress;
    this.#maxTotal = maxTotal;
  }

  /** Total number of connections on both ports. */
  get count(): number {
    return this.#plaintextCounts.total + this.#secureCounts.total;
  }

  /**
   * Admits and counts a connection, and returns null. If the connection would exceed a limit, returns the
   * rejection reason instead.
   */
  admit(origin: ConnectionOrigin): ConnectionRejection | null {
    const { remoteAddress } = origin;
    const counts = this.#getPortCounts(origin);
    const addressCount = counts.byAddress.get(remoteAddress) ?? 0;
    if (this.#maxTotal > 0 && counts.total >= this.#maxTotal) {
      const message =
        `Too many connections ${counts.total} - max is ${this.#maxTotal} (maxCnxns); rejecting ` +
        `${remoteAddress}. Increase maxCnxns, or check for clients that leak connections`;
      return { logKey: "maxCnxns", message };
    }
    if (this.#maxPerAddress > 0 && addressCount >= this.#maxPerAddress) {
      const message =
        `Too many connections from ${remoteAddress} - max is ${this.#maxPerAddress} (maxClientCnxns). ` +
        "Increase maxClientCnxns, or check that host for a client that leaks connections";
      return { logKey: remoteAddress, message };
    }
    counts.total++;
    counts.byAddress.set(remoteAddress, addressCount + 1);
    return null;
  }

  release(origin: ConnectionOrigin): void {
    const counts = this.#getPortCounts(origin);
    const remainingCount = (counts.byAddress.get(origin.remoteAddress) ?? 0) - 1;
    assert(counts.total > 0, "connection count underflow");
    counts.total--;
    if (remainingCount <= 0) counts.byAddress.delete(origin.remoteAddress);
    else counts.byAddress.set(origin.remoteAddress, remainingCount);
  }

  #getPortCounts({ onSecurePort = false }: ConnectionOrigin): PortCounts {
    return onSecurePort ? this.#secureCounts : this.#plaintextCounts;
  }
}
