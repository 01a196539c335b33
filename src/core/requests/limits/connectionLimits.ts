import { assert } from "../../../util/assert.ts";
import { LargeMap } from "../../../util/largeCollections.ts";
import { LogRateLimiter } from "../../../util/logRateLimiter.ts";
import type { Clock } from "../../clock.ts";
import type { LogMessage } from "../../logMessage.ts";
import type { ConnectionOrigin } from "../clients/clientConnection.ts";
import type { Effects } from "../effects.ts";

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
  readonly byAddress: LargeMap<string, number>;
}

/**
 * Counts open connections in total and per address (maxCnxns, maxClientCnxns). A limit of 0 means unlimited.
 * The plaintext and TLS ports are counted separately, because ZooKeeper has a connection factory for each.
 */
export class ConnectionLimits {
  readonly #maxPerAddress: number;
  readonly #maxTotal: number;
  readonly #plaintextCounts: PortCounts = { total: 0, byAddress: new LargeMap() };
  readonly #secureCounts: PortCounts = { total: 0, byAddress: new LargeMap() };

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

/** Settings for `ConnectionThrottle`, each documented with its ZooKeeper property name. */
export interface ConnectionThrottleOptions {
  /** connection_throttle_tokens: size of the token bucket. 0 disables the throttle. */
  readonly maxTokens: number;
  /**
   * connection_throttle_fill_time: interval in ms at which `fillCount` tokens are added. Values below 1 are
   * treated as 1, whereas ZooKeeper fails with a division by zero for 0.
   */
  readonly fillTimeMs: number;
  /** connection_throttle_fill_count: number of tokens added every `fillTimeMs`. */
  readonly fillCount: number;
  /**
   * connection_throttle_freeze_time: minimum interval in ms between adjustments of the drop probability. -1
   * disables random drops.
   */
  readonly freezeTimeMs: number;
  /** connection_throttle_drop_increase: increment of the drop probability while the bucket is empty. */
  readonly dropIncrease: number;
  /**
   * connection_throttle_drop_decrease: decrement of the drop probability while the token deficit is within
   * `decreaseRatio`.
   */
  readonly dropDecrease: number;
  /**
   * connection_throttle_decrease_ratio: the drop probability decreases while the token deficit is at most
   * this fraction (0 to 1) of the bucket size.
   */
  readonly decreaseRatio: number;
}

/**
 * Decides whether to accept a ConnectRequest (BlueThrottle, based on the BLUE queue management algorithm).
 * Requests are first dropped at random, with a probability that increases while the token bucket is empty and
 * decreases while it is full. The remaining requests must acquire tokens from the bucket. The caller supplies
 * the monotonic time in ms and random numbers in [0, 1).
 */
export class ConnectionThrottle {
  readonly #options: ConnectionThrottleOptions;
  #availableTokens: number;
  #lastRefillMs: number;
  #dropChance = 0;
  #lastAdjustedMs: number;

  constructor(options: ConnectionThrottleOptions, nowMs: number) {
    this.#options = { ...options, fillTimeMs: Math.max(1, options.fillTimeMs) };
    this.#availableTokens = options.maxTokens;
    this.#lastRefillMs = nowMs;
    this.#lastAdjustedMs = nowMs;
  }

  /** Probability in [0, 1] of dropping a connect request (connection_drop_probability in mntr). */
  get dropChance(): number {
    return this.#dropChance;
  }

  /** Number of tokens needed to fill the bucket (connection_token_deficit). */
  get deficit(): number {
    return this.#options.maxTokens - this.#availableTokens;
  }

  /**
   * Tries to acquire the given number of tokens. If this returns false, the caller must close the connection
   * without responding.
   */
  checkLimit(requiredTokens: number, nowMs: number, random: number): boolean {
    if (this.#options.maxTokens === 0) return true;
    this.#refill(nowMs);
    if (this.#options.freezeTimeMs !== -1) {
      this.#adjustDropChance(nowMs);
      if (random < this.#dropChance) return false;
    }
    if (this.#availableTokens < requiredTokens) return false;
    this.#availableTokens -= requiredTokens;
    return true;
  }

  #refill(nowMs: number): void {
    const { maxTokens, fillTimeMs, fillCount } = this.#options;
    const elapsedMs = nowMs - this.#lastRefillMs;
    // As in ZooKeeper, tokens are refilled only when the elapsed time strictly exceeds the fill time.
    if (elapsedMs <= fillTimeMs) return;
    const newTokens = Math.trunc((elapsedMs * fillCount) / fillTimeMs);
    this.#availableTokens = Math.min(this.#availableTokens + newTokens, maxTokens);
    if (this.#availableTokens < 0) this.#availableTokens = maxTokens;
    this.#lastRefillMs = nowMs;
  }

  #adjustDropChance(nowMs: number): void {
    const { maxTokens, freezeTimeMs, dropIncrease, dropDecrease, decreaseRatio } = this.#options;
    if (nowMs - this.#lastAdjustedMs <= freezeTimeMs) return;
    if (this.#availableTokens === 0 && this.#dropChance < 1) {
      this.#dropChance = Math.min(this.#dropChance + dropIncrease, 1);
    } else if (this.deficit <= Math.round(maxTokens * decreaseRatio) && this.#dropChance > 0) {
      this.#dropChance = Math.max(this.#dropChance - dropDecrease, 0);
    }
    this.#lastAdjustedMs = nowMs;
  }
}

/** connection_throttle_{global,local,renew}_session_weight: token cost of each type of connect request. */
export interface ConnectionWeights {
  readonly global: number;
  readonly local: number;
  readonly renew: number;
}

/**
 * Returns the token cost of a connect request: 1 if `weights` is null, otherwise the weight for its type. A
 * renewal is a request that specifies an existing session. A new session is local if local sessions are
 * enabled (ZooKeeperServer.processConnectRequest).
 */
export function getConnectCost(
  weights: ConnectionWeights | null,
  isRenewal: boolean,
  localSessionsEnabled: boolean,
): number {
  if (weights === null) return 1;
  if (isRenewal) return weights.renew;
  return localSessionsEnabled ? weights.local : weights.global;
}
