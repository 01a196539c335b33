import { onAbort } from "../abort.ts";
import { ConnectionLossError, SessionMovedError, ThrottledOpError } from "../errors.ts";
import { toBytes, type Data } from "../operationCodec.ts";
import type { ClientPlatform } from "../platform.ts";
import { defaultMaxRequestBytes } from "../session/pendingRequest.ts";
import { reportRetry } from "../session/stateEvents.ts";
import { getSession, type RequestOptions, type ZooKeeper } from "../zooKeeper.ts";
import { sendUntracked } from "./leakTracker.ts";

const minBackoffMs = 100;
const maxBackoffMs = 5000;

/** Exponential backoff with jitter, so that clients do not all retry at once. */
export class Backoff {
  /** The source of timers and randomness. Null until `start` is called. */
  #platform: ClientPlatform | null = null;
  #attemptStartMs = Infinity;
  #delayMs = minBackoffMs;

  /** Marks the start of an attempt. If the attempt outlasts the maximum delay, the backoff is reset. */
  start(platform: ClientPlatform): void {
    this.#platform = platform;
    this.#attemptStartMs = platform.nowMs();
  }

  /** Waits before the next attempt. Resolves early if any of the signals is aborted. */
  async wait(...signals: (AbortSignal | undefined)[]): Promise<void> {
    if (signals.some((signal) => signal?.aborted === true)) return;
    const platform = this.#platform;
    if (platform !== null && platform.nowMs() - this.#attemptStartMs > maxBackoffMs)
      this.#delayMs = minBackoffMs;
    this.#attemptStartMs = Infinity;
    const delayMs =
      this.#delayMs * (0.5 + (platform === null ? Math.random() : platform.randomBytes(1)[0] / 256) / 2);
    this.#delayMs = Math.min(2 * this.#delayMs, maxBackoffMs);
    const cleanups: (() => void)[] = [];
    await new Promise<void>((resolve) => {
      cleanups.push(
        platform?.setTimer(delayMs, resolve) ?? setSystemTimer(delayMs, resolve),
        ...signals.map((signal) => onAbort(signal, resolve)),
      );
    });
    for (const cleanup of cleanups) cleanup();
  }
}

function setSystemTimer(delayMs: number, callback: () => void): () => void {
  const timer = setTimeout(callback, delayMs);
  return () => clearTimeout(timer);
}

/** The errors after which retrying the same request may succeed. */
export const retryableErrors = [ConnectionLossError, SessionMovedError, ThrottledOpError];

/** Applies backoff between retries of one request, and reports ongoing failures once per session timeout. */
export class Retrier {
  readonly #zk: ZooKeeper;
  readonly #backoff = new Backoff();
  #nextReportAtMs: number | null = null;

  constructor(zk: ZooKeeper) {
    this.#zk = zk;
  }

  /** Resolves when the next attempt is due. Rethrows `error` if it is not retryable. */
  async wait(error: unknown, signal?: AbortSignal): Promise<void> {
    if (!retryableErrors.some((errorClass) => error instanceof errorClass)) throw error;
    const session = getSession(this.#zk);
    const { platform, timeoutMs } = session;
    this.#nextReportAtMs ??= platform.nowMs() + timeoutMs;
    if (platform.nowMs() >= this.#nextReportAtMs) {
      this.#nextReportAtMs = platform.nowMs() + timeoutMs;
      reportRetry(session, error);
    }
    // Do not wait after a connection loss, because the session already backs off between connection attempts.
    if (error instanceof ConnectionLossError || session.hasEnded) return;
    const stateChangeController = new AbortController();
    const unsubscribe = session.subscribe(() => stateChangeController.abort());
    this.#backoff.start(platform);
    await this.#backoff.wait(signal, stateChangeController.signal);
    unsubscribe();
  }
}

/**
 * Calls `send` until the server no longer throttles it. This is safe for any request, because a throttled
 * write is not applied. Retries reorder pipelined requests, so if order matters, as for a sync followed by a
 * read, issue the requests in a single `send`.
 */
export async function retryThrottled<T>(
  zk: ZooKeeper,
  send: () => Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  for (let retrier: Retrier | undefined; ;) {
    try {
      return await sendUntracked(zk, send);
    } catch (error) {
      if (!(error instanceof ThrottledOpError)) throw error;
      await (retrier ??= new Retrier(zk)).wait(error, signal);
    }
  }
}

type RecipeClient = Pick<ZooKeeper, "get" | "exists" | "children" | "childrenAndStat" | "create" | "multi">;

/** Returns the request methods that recipes use, each wrapped in `retryThrottled`. */
export function withRetries(zk: ZooKeeper): RecipeClient {
  const retry = <T>(send: () => Promise<T>, options?: RequestOptions): Promise<T> =>
    retryThrottled(zk, send, options?.signal);
  return {
    get: (path, options) => retry(() => zk.get(path, options), options),
    exists: (path, options) => retry(() => zk.exists(path, options), options),
    children: (path, options) => retry(() => zk.children(path, options), options),
    childrenAndStat: (path, options) => retry(() => zk.childrenAndStat(path, options), options),
    create: (path, data, options) => retry(() => zk.create(path, data, options), options),
    multi: (ops, options) => retry(() => zk.multi(ops, options), options),
  };
}

/**
 * Maximum number of attempts for a write with caller-supplied data. Attempts are limited because the data
 * itself may be causing the connection losses.
 */
const maxWriteAttempts = 16;

/**
 * Returns the maximum number of attempts for a write with this data. Data that exceeds the default request
 * size limit gets a single attempt.
 */
export function getMaxAttempts(data: readonly Data[]): number {
  return data.reduce((sum, payload) => sum + toBytes(payload).length, 0) > defaultMaxRequestBytes
    ? 1
    : maxWriteAttempts;
}

/**
 * Calls `send` until it succeeds or fails with a non-retryable error. The request must be small and
 * idempotent.
 */
export async function retryIdempotent<T>(
  zk: ZooKeeper,
  send: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  const retrier = new Retrier(zk);
  for (;;) {
    try {
      return await send();
    } catch (error) {
      await retrier.wait(error, signal);
    }
  }
}
