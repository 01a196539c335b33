import { afterReading } from "./afterReading.ts";
import type { ClientWorld } from "./clientWorld.ts";

/** The session operations that `SessionProof` needs. */
export interface ProvenSession {
  /** The negotiated session timeout, in ms. */
  readonly timeoutMs: number;
  /** Sends a request to verify that the session is alive. Resolves when the request succeeds or fails. */
  askForProof(): Promise<void>;
  /** Switches to another server, if there is one. */
  changeServer(): void;
}

/**
 * Tracks how long a session is guaranteed to be alive. Only a response that requires a quorum proves
 * liveness, because a partitioned follower keeps responding to pings and reads. While a lock is held, the
 * session renews the proof every third of its timeout.
 */
export class SessionProof {
  readonly #world: Pick<ClientWorld, "after" | "nowMs">;
  readonly #session: ProvenSession;
  readonly #holders = new Set<() => void>();
  #provenMs = 0;
  #isRevoked = false;
  #isAsking = false;
  /** True if the session has switched servers because it received no proof of liveness. */
  #hasMoved = false;
  #cancel = (): void => {};

  constructor(world: Pick<ClientWorld, "after" | "nowMs">, session: ProvenSession) {
    this.#world = world;
    this.#session = session;
  }

  /** True if the proof is recent enough to acquire a lock without renewing it. */
  get isFresh(): boolean {
    return this.#ageMs < this.#session.timeoutMs / 3;
  }

  /** True if the proof remains valid long enough for a caller to receive a lock and listen for its loss. */
  get isUsable(): boolean {
    return this.#ageMs < 0.9 * this.#session.timeoutMs;
  }

  get isRevoked(): boolean {
    return this.#isRevoked;
  }

  /** Permanently invalidates the proof, because the client is about to end the session. */
  revoke(): void {
    this.#isRevoked = true;
    this.#check();
  }

  /** Records that a quorum took part in responding to a request sent at `sentMs`. */
  note(sentMs: number): void {
    if (sentMs <= this.#provenMs) return;
    this.#provenMs = sentMs;
    this.#hasMoved = false;
  }

  /**
   * Calls `run` once the session timeout has elapsed since the last quorum-confirmed request was sent. After
   * that point, the servers may have expired the session. Returns a function that cancels the call.
   */
  whenTooOld(run: () => void): () => void {
    const own = (): void => run();
    this.#holders.add(own);
    this.#check();
    return () => {
      this.#holders.delete(own);
      if (this.#holders.size === 0) this.#cancel();
    };
  }

  /**
   * Runs any overdue callbacks. Used when a caller checks the state before the timer fires in a busy process.
   */
  endIfTooOld(): void {
    if (this.#ageMs < this.#session.timeoutMs) return;
    const holders = [...this.#holders];
    this.#holders.clear();
    for (const run of holders) run();
  }

  get #ageMs(): number {
    return this.#isRevoked ? Infinity : this.#world.nowMs() - this.#provenMs;
  }

  #check(): void {
    this.#cancel();
    if (this.#holders.size === 0) return;
    const { timeoutMs } = this.#session;
    const ageMs = this.#ageMs;
    const thirds = Math.floor((3 * ageMs) / timeoutMs);
    if (thirds >= 3) return this.endIfTooOld();
    if (thirds >= 1 && !this.#isAsking) void this.#ask();
    // The server has not responded to the sync, so it may be partitioned from the quorum.
    else if (thirds === 2 && !this.#hasMoved) {
      this.#hasMoved = true;
      this.#session.changeServer();
    }
    let leftMs = ((thirds + 1) * timeoutMs) / 3 - ageMs;
    // The server may throttle the request, so retry well before the next third of the timeout.
    if (thirds >= 1) leftMs = Math.min(leftMs, timeoutMs / 20);
    this.#cancel = afterReading(this.#world, Math.max(1, Math.ceil(leftMs)), () => this.#check());
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    await this.#session.askForProof();
    this.#isAsking = false;
  }
}
