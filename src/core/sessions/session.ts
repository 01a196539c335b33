import { notQueued, type Expiring, type ExpiryBucket } from "./expiryQueue.ts";
import type { ErrorCode } from "../../../protocol/errors.ts";

/** A session that this server tracks. Its connection refers to it directly, so a touch needs no lookup. */
export class Session<Connection extends object = object> implements Expiring {
  readonly id: bigint;
  /** The timeout negotiated by the current connection. The logged timeout is stored in `SessionTimeouts`. */
  timeoutMs: number;
  /** The timeout that the session was created with. This is the value logged when the session is upgraded. */
  readonly createdTimeoutMs: number;
  /** True once a closeSession is pending. Touches and new requests are then rejected. */
  closing = false;
  /**
   * True if the session exists only on this server and has no transaction. Becomes false when the session is
   * upgraded; see `UpgradeableSessions`.
   */
  local: boolean;
  /** The server or learner handler that owns the session, or null until the first owner check claims it. */
  owner: object | null = null;
  /** The session's connection to this server, if any. Set by the server rather than the tracker. */
  connection: Connection | null = null;
  /** Owned by the tracker's expiry queue. */
  expiryMs: number = notQueued;
  /** On a learner, the time of the last touch and of the last touch confirmed by the leader. */
  touchedMs = 0;
  confirmedMs = 0;
  /** Whether the session owned ephemeral znodes when this server last sent it anything. */
  mayHoldLock = false;

  constructor(id: bigint, timeoutMs: number, local: boolean) {
    this.id = id;
    this.timeoutMs = timeoutMs;
    this.createdTimeoutMs = timeoutMs;
    this.local = local;
  }
}

/** Receives expired sessions and proposes a closeSession for each. */
export interface ExpirySink<Connection extends object> {
  /**
   * Handles a session that has been marked as closing. The session remains tracked until its closeSession is
   * applied and `remove` is called.
   */
  expire(session: Session<Connection>): void;
}

/**
 * The session tracker interface used by the rest of the server.
 * - `SessionTracker` tracks and expires all sessions in the ensemble, on a leader or standalone server.
 * - `LearnerSessions` tracks the sessions of a learner's own clients.
 * - `UpgradeableSessions` adds local sessions to either of them.
 */
export interface Sessions<Connection extends object> {
  readonly count: number;
  readonly localCount: number;
  readonly globalCount: number;
  readonly nextDueMs: number;
  create(id: bigint, timeoutMs: number, nowMs: number): Session<Connection>;
  get(id: bigint): Session<Connection> | undefined;
  touch(session: Session<Connection>, nowMs: number): boolean;
  /**
   * Keeps the session alive for at least `timeoutMs`. Returns false if the session is closing or this server
   * does not manage its expiry.
   */
  extend(session: Session<Connection>, timeoutMs: number, nowMs: number): boolean;
  checkOwner(session: Session<Connection> | undefined, owner: object): ErrorCode;
  setOwner(session: Session<Connection> | undefined, owner: object): ErrorCode;
  /** Records that the session lost its connection. The session stays alive. */
  detached(session: Session<Connection>): void;
  remove(session: Session<Connection>): boolean;
  expireDue(nowMs: number, sink: ExpirySink<Connection>, countMax?: number): number;
  buckets(): ExpiryBucket<Session<Connection>>[];
}

/**
 * Tracks global sessions, which are known to the entire ensemble. A local session can be upgraded to a global
 * session.
 */
export interface GlobalSessions<Connection extends object> extends Sessions<Connection> {
  /** Starts tracking a formerly local session, with a full timeout starting at `nowMs`. */
  track(session: Session<Connection>, nowMs: number): void;
}
