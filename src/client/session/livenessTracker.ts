import { setIoTimeout, type ClientPlatform } from "../platform.ts";

/** The session operations that `LivenessTracker` needs. */
export interface TrackedSession {
  /** The negotiated session timeout, in ms. */
  readonly timeoutMs: number;
  /** Sends a request to verify that the session is alive. Resolves when the request succeeds or fails. */
  probe(): Promise<void>;
  /** Switches to another server, if there is one. */
  failOver(): void;
}

/**
 * Tracks how long a session is guaranteed to be alive. Only a response that requires a quorum confirms
 * liveness, because a partitioned follower keeps responding to pings and reads. While a lock is held,
 * liveness is confirmed three times per session timeout.
 */
export class LivenessTracker {
  readonly #platform: Pick<ClientPlatform, "setTimer" | "nowMs">;
  readonly #session: TrackedSession;
  readonly #expiryCallbacks = new Set<() => void>();
  #lastConfirmedAtMs = 0;
  #isRevoked = false;
  #isProbing = false;
  /** True if the session has switched servers because its liveness was not confirmed. */
  #hasFailedOver = false;
  #cancelTimer = (): void => {};

  constructor(platform: Pick<ClientPlatform, "setTimer" | "nowMs">, session: TrackedSession) {
    this.#platform = platform;
    this.#session = session;
  }

  /** True if liveness was confirmed recently enough to acquire a lock without a new sync. */
  get isFresh(): boolean {
    return this.#confirmationAgeMs < this.#session.timeoutMs / 3;
  }

  /** True if enough of the session timeout remains for a caller to receive a lock and listen for its loss. */
  get isUsable(): boolean {
    return this.#confirmationAgeMs < 0.9 * this.#session.timeoutMs;
  }

  get isRevoked(): boolean {
    return this.#isRevoked;
  }

  /** Permanently revokes the liveness guarantee, because the client is about to end the session. */
  revoke(): void {
    this.#isRevoked = true;
    this.#checkLiveness();
  }

  /** Records that the session was alive at `sentMs`, the send time of a quorum-confirmed request. */
  confirm(sentMs: number): void {
    if (sentMs <= this.#lastConfirmedAtMs) return;
    this.#lastConfirmedAtMs = sentMs;
    this.#hasFailedOver = false;
  }

  /**
   * Calls `callback` once the session timeout has elapsed since the last quorum-confirmed request was sent.
   * After that point, the servers may have expired the session. Returns a function that cancels the call.
   */
  onExpiry(callback: () => void): () => void {
    const wrapper = (): void => callback();
    this.#expiryCallbacks.add(wrapper);
    this.#checkLiveness();
    return () => {
      this.#expiryCallbacks.delete(wrapper);
      if (this.#expiryCallbacks.size === 0) this.#cancelTimer();
    };
  }

  /** Runs the expiry callbacks now if they are overdue, because timers can fire late in a busy process. */
  checkExpiry(): void {
    if (this.#confirmationAgeMs < this.#session.timeoutMs) return;
    const callbacks = [...this.#expiryCallbacks];
    this.#expiryCallbacks.clear();
    for (const callback of callbacks) callback();
  }

  get #confirmationAgeMs(): number {
    return this.#isRevoked ? Infinity : this.#platform.nowMs() - this.#lastConfirmedAtMs;
  }

  #checkLiveness(): void {
    this.#cancelTimer();
    if (this.#expiryCallbacks.size === 0) return;
    const { timeoutMs } = this.#session;
    const ageMs = this.#confirmationAgeMs;
    const elapsedThirds = Math.floor((3 * ageMs) / timeoutMs);
    if (elapsedThirds >= 3) return this.checkExpiry();
    if (elapsedThirds >= 1 && !this.#isProbing) void this.#probe();
    // The server has not responded to the sync, so it may be partitioned from the quorum.
    else if (elapsedThirds === 2 && !this.#hasFailedOver) {
      this.#hasFailedOver = true;
      this.#session.failOver();
    }
    let delayMs = ((elapsedThirds + 1) * timeoutMs) / 3 - ageMs;
    // The server may throttle the probe, so retry at short intervals until liveness is confirmed.
    if (elapsedThirds >= 1) delayMs = Math.min(delayMs, timeoutMs / 20);
    this.#cancelTimer = setIoTimeout(this.#platform, Math.max(1, Math.ceil(delayMs)), () =>
      this.#checkLiveness(),
    );
  }

  async #probe(): Promise<void> {
    this.#isProbing = true;
    await this.#session.probe();
    this.#isProbing = false;
  }
}
