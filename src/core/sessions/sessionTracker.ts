import { ErrorCode } from "../../../protocol/errors.ts";
import { assert } from "../assert.ts";
import { ExpiryQueue, notQueued, type ExpiryBucket } from "./expiryQueue.ts";
import type { SessionTimeouts } from "./sessionTimeouts.ts";
import { Session, type ExpirySink, type GlobalSessions } from "./session.ts";

/**
 * The sessions that this server expires (SessionTrackerImpl). Times are ms of the monotonic clock. A session
 * ends 0 to 1 tick after its timeout.
 */
export class SessionTracker<Connection extends object = object> implements GlobalSessions<Connection> {
  readonly #sessionById = new Map<bigint, Session<Connection>>();
  readonly #queue: ExpiryQueue<Session<Connection>>;
  readonly #isLocal: boolean;
  /** Sessions of the bucket being expired that the sink has not received yet, in reverse order. */
  #expiring: Session<Connection>[] = [];

  /**
   * @param isLocal True if the sessions live on this server only.
   * @param timeouts The sessions after a start. Each gets its whole timeout.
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

  /** Tracks a session and starts its time. One that is already tracked only gets this time again. */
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

  /** Gives the session its whole timeout again. Does nothing and returns false if it is closing or gone. */
  touch(session: Session<Connection>, nowMs: number): boolean {
    if (session.closing || session.expiryMs === notQueued) return false;
    this.#queue.update(session, session.timeoutMs, nowMs);
    return true;
  }

  /** Unlike `touch`, this never brings the expiry forward, which would cut short a lease. */
  extend(session: Session<Connection>, timeoutMs: number, nowMs: number): boolean {
    if (session.closing || session.expiryMs === notQueued) return false;
    if (nowMs + timeoutMs >= session.expiryMs) this.#queue.update(session, timeoutMs, nowMs);
    return true;
  }

  /**
   * Tells whether a request that arrived through `owner` may act for the session. Returns OK, UNKNOWNSESSION,
   * SESSIONEXPIRED if it is closing, or SESSIONMOVED if it is attached elsewhere. A session without an owner
   * gets this one.
   */
  checkOwner(session: Session<Connection> | undefined, owner: object): ErrorCode {
    if (session === undefined || session.expiryMs === notQueued) return ErrorCode.UNKNOWNSESSION;
    if (session.closing) return ErrorCode.SESSIONEXPIRED;
    session.owner ??= owner;
    return session.owner === owner ? ErrorCode.OK : ErrorCode.SESSIONMOVED;
  }

  /** Attaches the session to another owner. Returns OK, or SESSIONEXPIRED if it is closing or gone. */
  setOwner(session: Session<Connection> | undefined, owner: object): ErrorCode {
    if (session === undefined || session.closing || session.expiryMs === notQueued)
      return ErrorCode.SESSIONEXPIRED;
    session.owner = owner;
    return ErrorCode.OK;
  }

  /** Does nothing: without its connection, the session keeps its time. */
  detached(): void {}

  /** Forgets a closed session; returns false if it is not tracked. */
  remove(session: Session<Connection>): boolean {
    if (!this.#queue.remove(session)) return false;
    this.#sessionById.delete(session.id);
    return true;
  }

  /** Time at which `expireDue` next has something to do; 0 if it already has. */
  get nextDueMs(): number {
    return this.#expiring.length > 0 ? 0 : this.#queue.nextDueMs;
  }

  /**
   * Hands at most `countMax` sessions whose bucket is due to the sink, and returns their number. The whole
   * bucket is marked as closing at once. So no touch can revive a session that waits for its turn.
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
   * Returns the "Session Sets" of the word `dump`: buckets in the order of time, including empty ones. The
   * number beside them is `count`.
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
