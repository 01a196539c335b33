import { Backoff } from "./backoff.ts";
import { reportRetry } from "./outageReports.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";
import { ConnectionLossError, SessionMovedError, ThrottledOpError } from "./zooKeeperErrors.ts";

/** The errors after which retrying the same request may succeed. */
export const retryableErrors = [ConnectionLossError, SessionMovedError, ThrottledOpError];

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
      reportRetry(session, error);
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
