import { notQueued, type Expiring, type ExpiryBucket } from "./expiryQueue.ts";
import type { ErrorCode } from "../../../protocol/errors.ts";

/** A session that this server tracks. Its connection refers to it directly, so a touch needs no lookup. */
export class Session<Connection extends object = object> implements Expiring {
  readonly id: bigint;
  /** The timeout that the current connection has negotiated. `SessionTimeouts` has the logged one. */
  timeoutMs: number;
  /** The timeout at the session's creation, which an upgrade logs. */
  readonly createdTimeoutMs: number;
  /** True after a closeSession is on its way. Touches and new requests are then refused. */
  closing = false;
  /**
   * True if the session lives on this server only, without a transaction. An upgrade ends that, see
   * `UpgradeableSessions`.
   */
  local: boolean;
  /** The server or learner handler that has the session; null until the first owner check claims it. */
  owner: object | null = null;
  /** The session's connection to this server, if there is one. The server sets it, not the tracker. */
  connection: Connection | null = null;
  /** Belongs to the tracker's queue. */
  expiryMs: number = notQueued;
  /** On a learner: the time of the last touch, and of the last one that the leader has confirmed. */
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

/** The receiver of expired sessions, which proposes a closeSession for each. */
export interface ExpirySink<Connection extends object> {
  /**
   * Takes a session that is marked as closing. It stays tracked until its closeSession is applied and
   * `remove` is called.
   */
  expire(session: Session<Connection>): void;
}

/**
 * The sessions that a server knows, as the rest of the server uses them.
 * - `SessionTracker` has all sessions of the ensemble and expires them, on a leader or a lone server.
 * - `LearnerSessions` has those of a learner's own clients.
 * - `UpgradeableSessions` adds local sessions to either of the two.
 */
export interface Sessions<Connection extends object> {
  readonly count: number;
  readonly localCount: number;
  readonly globalCount: number;
  readonly nextDueMs: number;
  create(id: bigint, timeoutMs: number, nowMs: number): Session<Connection>;
  get(id: bigint): Session<Connection> | undefined;
  touch(session: Session<Connection>, nowMs: number): boolean;
  /** Keeps the session alive for at least `timeoutMs`. Returns false if it is closing or not expired here. */
  extend(session: Session<Connection>, timeoutMs: number, nowMs: number): boolean;
  checkOwner(session: Session<Connection> | undefined, owner: object): ErrorCode;
  setOwner(session: Session<Connection> | undefined, owner: object): ErrorCode;
  /** Notes that the session's connection is gone. The session lives on. */
  detached(session: Session<Connection>): void;
  remove(session: Session<Connection>): boolean;
  expireDue(nowMs: number, sink: ExpirySink<Connection>, countMax?: number): number;
  buckets(): ExpiryBucket<Session<Connection>>[];
}

/** Global sessions: those that the whole ensemble knows. A local session may join them. */
export interface GlobalSessions<Connection extends object> extends Sessions<Connection> {
  /** Tracks a session that was local before, with its whole timeout from now. */
  track(session: Session<Connection>, nowMs: number): void;
}
