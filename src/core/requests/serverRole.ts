import type { ReadonlySetLike } from "../../util/largeCollections.ts";
import type { AuthId } from "../auth/authId.ts";
import type { EnsembleState, QuorumVerifier } from "../zab/quorum/quorumConfig.ts";

/** The role of a server in its ensemble, with its links to the other servers. */
export type Role = StandaloneRole | LeaderRole | LearnerRole | ReadOnlyRole;

export interface StandaloneRole {
  readonly kind: "alone";
}

/** The leader role. The leader turns writes from its own clients and from learners into proposals. */
export interface LeaderRole {
  readonly kind: "leader";
  readonly sid: bigint;
  readonly quorum: QuorumVerifier;
  /** The first zxid of the epoch. The first proposal uses the next zxid. */
  readonly epochZxid: bigint;
  readonly learners: BroadcastListener;
  readonly ensemble: EnsembleState;
  /**
   * The leader's read barrier. Whenever its `completedTicket` advances, the leader must call
   * `LinearizableReads.onBarrierComplete` and `SessionValidator.advance`.
   */
  readonly readBarrier: ReadBarrier;
  /** Whether this leader announces session moves, so that its connections may outlive its role. */
  readonly keepsConnections?: boolean;
  /**
   * Called when a global session starts resuming, before the read barrier that confirms it is requested.
   * Returns the number of moves in this epoch so far.
   */
  readonly onSessionMove?: (sessionId: bigint) => number;
}

/**
 * Confirms that this server's tree contains every write that was acknowledged before the barrier was
 * requested.
 */
export interface ReadBarrier {
  /**
   * Requests a barrier for the current point in time and returns its ticket, a sequence number that starts at
   * 1.
   */
  requestTicket(): number;
  /**
   * The latest completed ticket, initially 0. All earlier tickets are also complete. May advance during
   * `requestTicket`.
   */
  readonly completedTicket: number;
}

/**
 * Relays proposals and commits to the learners. `data` is the payload of PROPOSAL and INFORM packets: header,
 * record and digest. The listener may retain it.
 */
export interface BroadcastListener {
  /** Called before proposing a reconfig that changes the configuration to `configText`. */
  onReconfig(zxid: bigint, configText: Uint8Array): void;
  onPropose(zxid: bigint, data: Uint8Array): void;
  onCommit(zxid: bigint, data: Uint8Array): void;
  /** Called before a step that can keep the leader from sending PINGs for seconds on a slow CPU. */
  onLongTask(): void;
  /** Called when the epoch has run out of zxids, so a new epoch must start. */
  onEpochExhausted(): void;
}

/** The follower or observer role. A learner forwards its clients' writes to the leader. */
export interface LearnerRole {
  readonly kind: "learner";
  readonly leader: LeaderLink;
}

/**
 * The role of a peer that cannot find a leader. It serves reads to clients that accept a read-only server.
 */
export interface ReadOnlyRole {
  readonly kind: "readOnly";
  /**
   * IDs of the local sessions that ended when this server last stopped serving. No other server knows about
   * these sessions.
   */
  readonly endedSessionIds?: ReadonlySetLike<bigint>;
}

/** A request to resume a session. */
export interface ValidationRequest {
  readonly sessionId: bigint;
  readonly timeoutMs: number;
  /** Whether the client's server has `CommitBarriers`. ZooKeeper does not. */
  readonly canHoldRequests: boolean;
}

/** `barrierZxid` is the write that the client's requests must wait for, or -1 if there is none. */
export type ValidationCallback = (isValid: boolean, barrierZxid: bigint) => void;

/** The connection to the leader. */
export interface LeaderLink {
  /** Whether the leader announces session moves, so that this server's connections may outlive its role. */
  readonly keepsConnections?: boolean;
  /** Forwards a request. `authIds` is null for internal requests. */
  forwardRequest(
    sessionId: bigint,
    cxid: number,
    type: number,
    body: Uint8Array,
    authIds: readonly AuthId[] | null,
  ): void;
  /**
   * Asks the leader whether the session is alive. The response is delivered to
   * `SessionRevalidator.onResponse`.
   */
  revalidate(request: ValidationRequest): void;
}
