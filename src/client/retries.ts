import { asError } from "../core/thrown.ts";
import { Backoff } from "./backoff.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";
import { ConnectionLossError, SessionMovedError, ThrottledOpError } from "./zooKeeperErrors.ts";

/** The errors after which the same request may succeed. */
export const retryableErrors = [ConnectionLossError, SessionMovedError, ThrottledOpError];

/** The listener that `keepSession` registers to learn that a recipe's request keeps failing. */
export const retryListeners = new WeakMap<ZooKeeper, (error: unknown) => void>();

export function warnOfRetry(error: unknown): void {
  // oxlint-disable-next-line no-console
  console.warn(`zabra/client: ${asError(error).message}; retrying`);
}

/** Paces the retries of one request, and reports its error once per session timeout. */
export class Retries {
  readonly #zk: ZooKeeper;
  readonly #backoff = new Backoff();
  #reportAtMs: number | null = null;

  constructor(zk: ZooKeeper) {
    this.#zk = zk;
  }

  /** Resolves when the next attempt is due. Rethrows `error` if it is not retryable. */
  async wait(error: unknown, signal?: AbortSignal): Promise<void> {
    if (!retryableErrors.some((each) => error instanceof each)) throw error;
    const session = sessionOf(this.#zk);
    const { world, timeoutMs } = session;
    this.#reportAtMs ??= world.nowMs() + timeoutMs;
    if (world.nowMs() >= this.#reportAtMs) {
      this.#reportAtMs = world.nowMs() + timeoutMs;
      // The session's state shows a lost connection, but nothing shows the other errors.
      const fallback = error instanceof ConnectionLossError ? undefined : warnOfRetry;
      (retryListeners.get(this.#zk) ?? fallback)?.(error);
    }
    // The session already backs off between connections.
    if (error instanceof ConnectionLossError || session.hasEnded) return;
    const stateChanged = new AbortController();
    const stopListening = session.onState(() => stateChanged.abort());
    this.#backoff.start(world);
    await this.#backoff.wait(signal, stateChanged.signal);
    stopListening();
  }
}
