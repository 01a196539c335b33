import type { ErrorCode } from "../../../protocol/errors.ts";
import type { ExpiryBucket } from "./expiryQueue.ts";
import type { ExpirySink, Session, GlobalSessions, Sessions } from "./session.ts";
import { SessionTracker } from "./sessionTracker.ts";

/**
 * The session tracker used with localSessionsEnabled (UpgradeableSessionTracker in ZooKeeper). A new session
 * is local: it exists and expires only on this server and is never logged. It is upgraded to a global session
 * when it creates an ephemeral node.
 */
export class UpgradeableSessions<Connection extends object = object> implements Sessions<Connection> {
  readonly #global: GlobalSessions<Connection>;
  readonly #local: SessionTracker<Connection>;

  /** @param global The tracker for global sessions, which is the one used without localSessionsEnabled. */
  constructor(global: GlobalSessions<Connection>, tickTimeMs: number, nowMs: number) {
    this.#global = global;
    this.#local = new SessionTracker(tickTimeMs, nowMs, true);
  }

  get count(): number {
    return this.#global.count + this.#local.count;
  }

  get localCount(): number {
    return this.#local.count;
  }

  get globalCount(): number {
    return this.#global.globalCount;
  }

  get nextDueMs(): number {
    return Math.min(this.#local.nextDueMs, this.#global.nextDueMs);
  }

  /** Tracks a global session. */
  create(id: bigint, timeoutMs: number, nowMs: number): Session<Connection> {
    return this.#global.create(id, timeoutMs, nowMs);
  }

  /** Tracks a local session. */
  createLocal(id: bigint, timeoutMs: number, nowMs: number): Session<Connection> {
    return this.#local.create(id, timeoutMs, nowMs);
  }

  /** Upgrades a local session to a global session in place. The caller must propose its createSession. */
  upgrade(session: Session<Connection>, nowMs: number): void {
    this.#local.remove(session);
    session.local = false;
    // The leader starts the session's timer when it receives the createSession, using the logged timeout.
    session.confirmedMs = nowMs - Math.max(0, session.timeoutMs - session.createdTimeoutMs);
    this.#global.track(session, nowMs);
  }

  get(id: bigint): Session<Connection> | undefined {
    return this.#local.get(id) ?? this.#global.get(id);
  }

  touch(session: Session<Connection>, nowMs: number): boolean {
    return this.#of(session).touch(session, nowMs);
  }

  extend(session: Session<Connection>, timeoutMs: number, nowMs: number): boolean {
    return this.#of(session).extend(session, timeoutMs, nowMs);
  }

  checkOwner(session: Session<Connection> | undefined, owner: object): ErrorCode {
    return this.#of(session).checkOwner(session, owner);
  }

  setOwner(session: Session<Connection> | undefined, owner: object): ErrorCode {
    return this.#of(session).setOwner(session, owner);
  }

  detached(session: Session<Connection>): void {
    this.#of(session).detached(session);
  }

  remove(session: Session<Connection>): boolean {
    return this.#of(session).remove(session);
  }

  expireDue(nowMs: number, sink: ExpirySink<Connection>, countMax = Infinity): number {
    const count = this.#local.expireDue(nowMs, sink, countMax);
    return count + this.#global.expireDue(nowMs, sink, countMax - count);
  }

  /** Returns the buckets of the global sessions. */
  buckets(): ExpiryBucket<Session<Connection>>[] {
    return this.#global.buckets();
  }

  localBuckets(): ExpiryBucket<Session<Connection>>[] {
    return this.#local.buckets();
  }

  #of(session: Session<Connection> | undefined): Sessions<Connection> {
    return session?.local === true ? this.#local : this.#global;
  }
}
