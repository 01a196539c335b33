import { ErrorCode } from "../../../protocol/errors.ts";
import { assert } from "../assert.ts";
import { ExpiryQueue, notQueued, type ExpiryBucket } from "./expiryQueue.ts";
import type { SessionTimeouts } from "./sessionTimeouts.ts";
import { Session, type ExpirySink, type GlobalSessions } from "./session.ts";

/**
 * Tracks the sessions that this server is responsible for expiring (SessionTrackerImpl). Times are in ms on
 * the monotonic clock. A session expires at most one tick after its timeout.
 */
export class SessionTracker<Connection extends object = object> implements GlobalSessions<Connection> {
  readonly #sessionById = new Map<bigint, Session<Connection>>();
  readonly #queue: ExpiryQueue<Session<Connection>>;
  readonly #isLocal: boolean;
  /** Sessions in the bucket being expired that have not been passed to the sink yet, in reverse order. */
  #expiring: Session<Connection>[] = [];

  /**
   * @param isLocal True if the sessions exist only on this server.
   * @param timeouts The sessions recovered at startup. Each starts with its full timeout.
   */
  constructor(tickTimeMs: number, nowMs: number, isLocal = false, timeouts: SessionTimeouts = new Map()) {
    this.#isLocal = isLocal;
    this.#queue = new ExpiryQueue(tickTimeMs, nowMs);
    for (const [id, timeoutMs] of timeouts) this.create(id, timeoutMs, nowMs);
  }

  get count(): number {
    return this.#sessionById.size;
  }

  get localCount(): number {
    return this.#isLocal ? this.count : 0;
  }

  get globalCount(): number {
    return this.#isLocal ? 0 : this.count;
  }

  /**
   * Starts tracking a session and starts its timeout. If the session is already tracked, only restarts the
   * timeout.
   */
  create(id: bigint, timeoutMs: number, nowMs: number): Session<Connection> {
    let session = this.#sessionById.get(id);
    if (session === undefined) {
      session = new Session(id, timeoutMs, this.#isLocal);
      this.#sessionById.set(id, session);
    }
    this.#queue.update(session, timeoutMs, nowMs);
    return session;
  }

  track(session: Session<Connection>, nowMs: number): void {
    this.#sessionById.set(session.id, session);
    this.#queue.update(session, session.timeoutMs, nowMs);
  }

  get(id: bigint): Session<Connection> | undefined {
    return this.#sessionById.get(id);
  }

  /**
   * Restarts the session's timeout. Does nothing and returns false if the session is closing or not tracked.
   */
  touch(session: Session<Connection>, nowMs: number): boolean {
    if (session.closing || session.expiryMs === notQueued) return false;
    this.#queue.update(session, session.timeoutMs, nowMs);
    return true;
  }

  /** Unlike `touch`, this never moves the expiry earlier, which would shorten a lease. */
  extend(session: Session<Connection>, timeoutMs: number, nowMs: number): boolean {
    if (session.closing || session.expiryMs === notQueued) return false;
    if (nowMs + timeoutMs >= session.expiryMs) this.#queue.update(session, timeoutMs, nowMs);
    return true;
  }

  /**
   * Checks whether a request that arrived through `owner` may act on behalf of the session. Returns OK,
   * UNKNOWNSESSION, SESSIONEXPIRED if the session is closing, or SESSIONMOVED if it has a different owner. A
   * session without an owner is assigned to `owner`.
   */
  checkOwner(session: Session<Connection> | undefined, owner: object): ErrorCode {
    if (session === undefined || session.expiryMs === notQueued) return ErrorCode.UNKNOWNSESSION;
    if (session.closing) return ErrorCode.SESSIONEXPIRED;
    session.owner ??= owner;
    return session.owner === owner ? ErrorCode.OK : ErrorCode.SESSIONMOVED;
  }

  /**
   * Transfers the session to a new owner. Returns OK, or SESSIONEXPIRED if the session is closing or not
   * tracked.
   */
  setOwner(session: Session<Connection> | undefined, owner: object): ErrorCode {
    if (session === undefined || session.closing || session.expiryMs === notQueued)
      return ErrorCode.SESSIONEXPIRED;
    session.owner = owner;
    return ErrorCode.OK;
  }

  /** Does nothing, because losing its connection does not change a session's expiry time. */
  detached(): void {}

  /** Stops tracking a closed session. Returns false if it was not tracked. */
  remove(session: Session<Connection>): boolean {
    if (!this.#queue.remove(session)) return false;
    this.#sessionById.delete(session.id);
    return true;
  }

  /** Time at which `expireDue` must next be called, or 0 if it already has sessions to expire. */
  get nextDueMs(): number {
    return this.#expiring.length > 0 ? 0 : this.#queue.nextDueMs;
  }

  /**
   * Passes up to `countMax` expired sessions to the sink and returns their number. All sessions in a bucket
   * are marked as closing together, so that a touch cannot revive a session that is still waiting to be
   * processed.
   */
  expireDue(nowMs: number, sink: ExpirySink<Connection>, countMax = Infinity): number {
    let count = 0;
    while (count < countMax) {
      const session = this.#expiring.pop() ?? this.#pollDue(nowMs);
      if (session === undefined) break;
      if (session.expiryMs === notQueued) continue;
      count++;
      sink.expire(session);
    }
    return count;
  }

  /**
   * Returns the "Session Sets" for the `dump` command: all buckets in chronological order, including empty
   * ones. The total shown with them is `count`.
   */
  buckets(): ExpiryBucket<Session<Connection>>[] {
    return this.#queue.buckets();
  }

  #pollDue(nowMs: number): Session<Connection> | undefined {
    const due = this.#queue.poll(nowMs);
    if (due === null) return undefined;
    this.#expiring = [...due].reverse();
    for (const session of this.#expiring) {
      assert(session.expiryMs <= nowMs, "a session expires early");
      session.closing = true;
    }
    return this.#expiring.pop();
  }
}
