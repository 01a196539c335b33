import { afterReading } from "./afterReading.ts";
import type { ClientWorld } from "./clientWorld.ts";

/** What a `SessionProof` needs of its session. */
export interface ProvenSession {
  /** The timeout that the servers have granted, in ms. */
  readonly timeoutMs: number;
  /** Asks the servers for a proof. Resolves when there is an answer, or when there will be none. */
  askForProof(): Promise<void>;
  /** Goes to another server, if there is one. */
  changeServer(): void;
}

/**
 * Knows until when a session lives for certain. Only an answer that needs the majority of the servers is a
 * proof: a follower that is cut off from the others goes on answering pings and reads. While something is
 * held, the session asks for a proof each third of its timeout.
 */
export class SessionProof {
  readonly #world: Pick<ClientWorld, "after" | "nowMs">;
  readonly #session: ProvenSession;
  readonly #holders = new Set<() => void>();
  #provenMs = 0;
  #isRevoked = false;
  #isAsking = false;
  /** True if the session has changed its server for want of a proof. */
  #hasMoved = false;
  #cancel = (): void => {};

  constructor(world: Pick<ClientWorld, "after" | "nowMs">, session: ProvenSession) {
    this.#world = world;
    this.#session = session;
  }

  /** True if no proof is needed before something is held. */
  get isFresh(): boolean {
    return this.#ageMs < this.#session.timeoutMs / 3;
  }

  /** True if the proof lasts long enough for a caller to receive a lock and listen for its loss. */
  get isUsable(): boolean {
    return this.#ageMs < 0.9 * this.#session.timeoutMs;
  }

  get isRevoked(): boolean {
    return this.#isRevoked;
  }

  /** Invalidates the proof for good, because the client is about to end the session. */
  revoke(): void {
    this.#isRevoked = true;
    this.#check();
  }

  /** Notes that the majority has taken part in the answer to a request that was sent at `sentMs`. */
  note(sentMs: number): void {
    if (sentMs <= this.#provenMs) return;
    this.#provenMs = sentMs;
    this.#hasMoved = false;
  }

  /**
   * Calls `run` when the session timeout has passed since the sending of the last request that was a proof.
   * From then on, the servers may have ended the session. Returns a function that prevents the call.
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

  /** Makes the calls that are due, for somebody who looks before the timer of a busy process comes. */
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
    // The server answers no sync. It may be cut off from the others.
    else if (thirds === 2 && !this.#hasMoved) {
      this.#hasMoved = true;
      this.#session.changeServer();
    }
    let leftMs = ((thirds + 1) * timeoutMs) / 3 - ageMs;
    // The server may throttle the request, so ask again long before the next third.
    if (thirds >= 1) leftMs = Math.min(leftMs, timeoutMs / 20);
    this.#cancel = afterReading(this.#world, Math.max(1, Math.ceil(leftMs)), () => this.#check());
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    await this.#session.askForProof();
    this.#isAsking = false;
  }
}
