import { isIPv6 } from "node:net";
import { delay, setTimeout } from "../../node/realTime.ts";

/**
 * An address is throttled after this many failed attempts. The count resets after `failureExpiryMs` without a
 * failure.
 */
const maxUnthrottledFailures = 5;
const failureExpiryMs = 60_000;
/** Minimum interval between attempts from a throttled address. */
const attemptIntervalMs = 1000;
/**
 * Limits on how long an attempt is delayed and how many attempts are delayed at once. Attempts beyond either
 * limit are rejected immediately.
 */
const maxAttemptDelayMs = 3000;
const maxDelayedAttempts = 10;
/** Maximum number of tracked addresses. */
const maxTrackedAddresses = 1000;

/** Throttling state for one address. */
interface FailureRecord {
  readonly failureCount: number;
  readonly lastFailureMs: number;
  /** Earliest time at which the next attempt may be checked. */
  readonly nextAttemptMs: number;
}

/**
 * Throttles password guessing. After five failures, an address is limited to one attempt per second. Requests
 * without a password and requests from other addresses are never delayed. A successful authentication resets
 * the limit.
 */
export class AuthThrottle {
  readonly #failuresByNetwork = new Map<string, FailureRecord>();
  #delayedAttemptCount = 0;

  /**
   * Waits until an authentication attempt may proceed, then resolves to true. Resolves to false immediately
   * if too many attempts are already waiting.
   *
   * @param sleep Resolves after the given number of milliseconds.
   */
  async waitForAttempt(address: string, nowMs: number, sleep = sleepUnref): Promise<boolean> {
    const networkKey = getNetworkKey(address);
    const record = this.#failuresByNetwork.get(networkKey);
    if (
      record === undefined ||
      record.failureCount < maxUnthrottledFailures ||
      nowMs - record.lastFailureMs > failureExpiryMs
    )
      return true;
    const attemptMs = Math.max(record.nextAttemptMs, nowMs);
    const waitMs = attemptMs - nowMs;
    if (waitMs > maxAttemptDelayMs || (waitMs > 0 && this.#delayedAttemptCount >= maxDelayedAttempts))
      return false;
    this.#failuresByNetwork.set(networkKey, { ...record, nextAttemptMs: attemptMs + attemptIntervalMs });
    this.#delayedAttemptCount++;
    if (waitMs > 0) await sleep(waitMs);
    this.#delayedAttemptCount--;
    return true;
  }

  recordFailure(address: string, nowMs: number): void {
    const networkKey = getNetworkKey(address);
    const previous = this.#failuresByNetwork.get(networkKey);
    const previousCount =
      previous === undefined || nowMs - previous.lastFailureMs > failureExpiryMs ? 0 : previous.failureCount;
    // Reinsert the entry so that the map is ordered by most recent failure and the oldest entry is evicted
    // first.
    this.#failuresByNetwork.delete(networkKey);
    const nextAttemptMs = Math.max(previous?.nextAttemptMs ?? 0, nowMs + attemptIntervalMs);
    this.#failuresByNetwork.set(networkKey, {
      failureCount: previousCount + 1,
      lastFailureMs: nowMs,
      nextAttemptMs,
    });
    const [oldestNetwork] = this.#failuresByNetwork.keys();
    if (this.#failuresByNetwork.size > maxTrackedAddresses && oldestNetwork !== undefined)
      this.#failuresByNetwork.delete(oldestNetwork);
  }

  recordSuccess(address: string): void {
    this.#failuresByNetwork.delete(getNetworkKey(address));
  }
}

/**
 * Returns the throttling key: an IPv4 address, or the /64 prefix of an IPv6 address, because one client may
 * control an entire /64. IPv6 addresses must be uncompressed (eight groups).
 */
function getNetworkKey(address: string): string {
  return isIPv6(address) ? address.split(":").slice(0, 4).join(":") : address;
}

function sleepUnref(ms: number): Promise<void> {
  return delay(ms, undefined, { ref: false });
}

const summaryIntervalMs = 10_000;
/** Maximum number of addresses listed in one log message. */
const maxListedAddresses = 10;

/**
 * Logs failed and rejected authentication attempts. The first is logged immediately, and later attempts are
 * summarized every ten seconds.
 */
export class AuthFailureLog {
  readonly #warn: (text: string) => void;
  readonly #isStopped: () => boolean;
  readonly #schedule: (callback: () => void, ms: number) => void;
  readonly #countByAddress = new Map<string, number>();
  #unlistedCount = 0;
  #isSummaryScheduled = false;

  /** @param isStopped Returns true once the server has stopped and its logger may be closed. */
  constructor(warn: (text: string) => void, isStopped: () => boolean, schedule = scheduleUnref) {
    this.#warn = warn;
    this.#isStopped = isStopped;
    this.#schedule = schedule;
  }

  add(address: string): void {
    const previousCount = this.#countByAddress.get(address) ?? 0;
    if (previousCount > 0 || this.#countByAddress.size < maxListedAddresses)
      this.#countByAddress.set(address, previousCount + 1);
    else this.#unlistedCount++;
    if (!this.#isSummaryScheduled) this.#flush();
  }

  #flush(): void {
    this.#isSummaryScheduled = this.#countByAddress.size > 0 && !this.#isStopped();
    if (!this.#isSummaryScheduled) return;
    const summaries = Array.from(this.#countByAddress, ([address, count]) => `${count} from ${address}`);
    if (this.#unlistedCount > 0) summaries.push(`${this.#unlistedCount} from other addresses`);
    this.#countByAddress.clear();
    this.#unlistedCount = 0;
    this.#warn(`AdminServer: wrong or refused logins: ${summaries.join(", ")}`);
    this.#schedule(() => this.#flush(), summaryIntervalMs);
  }
}

function scheduleUnref(callback: () => void, ms: number): void {
  setTimeout(callback, ms).unref();
}
