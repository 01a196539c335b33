import { ErrorCode } from "../../../protocol/errors.ts";
import type { Touch } from "../../../protocol/records/quorum.ts";
import type { ExpiryBucket } from "./expiryQueue.ts";
import { Session, type GlobalSessions } from "./session.ts";

/** Placeholder for the expiry time, which only the leader knows. */
const notExpiredHere = 0;

/**
 * Tracks the sessions of clients connected to a learner. A learner never expires sessions. Instead, it
 * reports the active sessions to its leader with each ping (LearnerSessionTracker in ZooKeeper).
 */
export class LearnerSessions<Connection extends object = object> implements GlobalSessions<Connection> {
  readonly #sessionById = new Map<bigint, Session<Connection>>();
  /** Sessions that were active since the last ping. */
  readonly #touched = new Set<Session<Connection>>();
  /** Sessions that were active on this server's observers, with their timeouts in ms. */
  readonly #touchedElsewhere = new Map<bigint, number>();
  readonly nextDueMs = Number.POSITIVE_INFINITY;
  readonly localCount = 0;
  readonly #globalCount: () => number;

  /** @param globalCount Returns the number of sessions in the whole ensemble. */
  constructor(globalCount: () => number) {
    this.#globalCount = globalCount;
  }

  get count(): number {
    return this.#sessionById.size;
  }

  get globalCount(): number {
    return this.#globalCount();
  }

  create(id: bigint, timeoutMs: number): Session<Connection> {
    let session = this.#sessionById.get(id);
    if (session === undefined) {
      session = new Session(id, timeoutMs, false);
      this.track(session);
    }
    this.#touched.add(session);
    return session;
  }

  track(session: Session<Connection>): void {
    session.expiryMs = notExpiredHere;
    this.#sessionById.set(session.id, session);
    this.#touched.add(session);
  }

  get(id: bigint): Session<Connection> | undefined {
    return this.#sessionById.get(id);
  }

  touch(session: Session<Connection>, nowMs: number): boolean {
    if (session.closing) return false;
    session.touchedMs = nowMs;
    this.#touched.add(session);
    return true;
  }

  extend(): boolean {
    return false;
  }

  /** Records activity for a session on an observer attached to this server. */
  touchElsewhere(sessionId: bigint, timeoutMs: number): void {
    this.#touchedElsewhere.set(sessionId, timeoutMs);
  }

  /** Returns and clears the active sessions, for the reply to the leader's ping. */
  takeTouched(): Touch[] {
    const touches: Touch[] = [];
    for (const { id, timeoutMs } of this.#touched) touches.push({ sessionId: id, timeout: timeoutMs });
    for (const [sessionId, timeout] of this.#touchedElsewhere) touches.push({ sessionId, timeout });
    this.#touched.clear();
    this.#touchedElsewhere.clear();
    return touches;
  }

  /** Always returns OK. The leader checks ownership based on the server that forwarded the request. */
  checkOwner(): ErrorCode {
    return ErrorCode.OK;
  }

  setOwner(): ErrorCode {
    return ErrorCode.OK;
  }

  detached(session: Session<Connection>): void {
    this.#sessionById.delete(session.id);
  }

  remove(session: Session<Connection>): boolean {
    this.#touched.delete(session);
    return this.#sessionById.delete(session.id);
  }

  expireDue(): number {
    return 0;
  }

  buckets(): ExpiryBucket<Session<Connection>>[] {
    return [];
  }
}
