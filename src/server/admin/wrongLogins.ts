import { isIPv6 } from "node:net";
import { delay, setTimeout } from "../../node/realTime.ts";

/**
 * Number of failed attempts allowed before an address is throttled, and how long the last failure is
 * remembered.
 */
const freeMax = 5;
const memoryMs = 60_000;
/** Minimum interval between attempts from a throttled address. */
const stepMs = 1000;
/**
 * Maximum delay and maximum number of concurrently delayed attempts. Attempts beyond either limit are
 * rejected immediately.
 */
const waitMsMax = 3000;
const waitingMax = 10;
/** Maximum number of tracked addresses. */
const addressesMax = 1000;

/** Throttling state for one address. */
interface Guesser {
  readonly wrong: number;
  readonly lastMs: number;
  /** Earliest time at which the next attempt may be checked. */
  readonly nextMs: number;
}

/**
 * Throttles password guessing. After five failures, an address is limited to one attempt per second. Requests
 * without a password and requests from other addresses are never delayed. A successful authentication resets
 * the limit.
 */
export class LoginPace {
  readonly #guessers = new Map<string, Guesser>();
  #waiting = 0;

  /**
   * Waits until an authentication attempt may proceed. Resolves to false if too many attempts are already
   * waiting, in which case the attempt is rejected.
   *
   * @param pause Resolves after the given number of milliseconds.
   */
  async turn(address: string, nowMs: number, pause = pauseFor): Promise<boolean> {
    const network = networkOf(address);
    const guesser = this.#guessers.get(network);
    if (guesser === undefined || guesser.wrong < freeMax || nowMs - guesser.lastMs > memoryMs) return true;
    const turnMs = Math.max(guesser.nextMs, nowMs);
    const waitMs = turnMs - nowMs;
    if (waitMs > waitMsMax || (waitMs > 0 && this.#waiting >= waitingMax)) return false;
    this.#guessers.set(network, { ...guesser, nextMs: turnMs + stepMs });
    this.#waiting++;
    if (waitMs > 0) await pause(waitMs);
    this.#waiting--;
    return true;
  }

  wrong(address: string, nowMs: number): void {
    const network = networkOf(address);
    const old = this.#guessers.get(network);
    const before = old === undefined || nowMs - old.lastMs > memoryMs ? 0 : old.wrong;
    // Reinsert the entry so that the map is ordered by most recent failure and the oldest entry is evicted
    // first.
    this.#guessers.delete(network);
    const nextMs = Math.max(old?.nextMs ?? 0, nowMs + stepMs);
    this.#guessers.set(network, { wrong: before + 1, lastMs: nowMs, nextMs });
    const [oldest] = this.#guessers.keys();
    if (this.#guessers.size > addressesMax && oldest !== undefined) this.#guessers.delete(oldest);
  }

  right(address: string): void {
    this.#guessers.delete(networkOf(address));
  }
}

/**
 * Groups IPv6 addresses by /64 prefix, because a single client may control an entire /64. Expects the
 * uncompressed format with eight groups.
 */
function networkOf(address: string): string {
  return isIPv6(address) ? address.split(":").slice(0, 4).join(":") : address;
}

function pauseFor(ms: number): Promise<void> {
  return delay(ms, undefined, { ref: false });
}

const pauseMs = 10_000;
/** Maximum number of addresses listed in one log message. */
const namedMax = 10;

/**
 * Logs failed and rejected authentication attempts. The first is logged immediately, and later attempts are
 * summarized every ten seconds.
 */
export class WrongLoginLines {
  readonly #warn: (text: string) => void;
  readonly #isOver: () => boolean;
  readonly #later: (run: () => void, ms: number) => void;
  readonly #counts = new Map<string, number>();
  #others = 0;
  #isPausing = false;

  /** @param isOver Returns true once the server has stopped, after which its log may be closed. */
  constructor(warn: (text: string) => void, isOver: () => boolean, later = runLater) {
    this.#warn = warn;
    this.#isOver = isOver;
    this.#later = later;
  }

  add(address: string): void {
    const known = this.#counts.get(address) ?? 0;
    if (known > 0 || this.#counts.size < namedMax) this.#counts.set(address, known + 1);
    else this.#others++;
    if (!this.#isPausing) this.#tell();
  }

  #tell(): void {
    this.#isPausing = this.#counts.size > 0 && !this.#isOver();
    if (!this.#isPausing) return;
    const parts = Array.from(this.#counts, ([address, count]) => `${count} from ${address}`);
    if (this.#others > 0) parts.push(`${this.#others} from other addresses`);
    this.#counts.clear();
    this.#others = 0;
    this.#warn(`AdminServer: wrong or refused logins: ${parts.join(", ")}`);
    this.#later(() => this.#tell(), pauseMs);
  }
}

function runLater(run: () => void, ms: number): void {
  setTimeout(run, ms).unref();
}
