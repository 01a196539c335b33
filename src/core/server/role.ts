import type { Ensemble } from "../quorum/quorumConfig.ts";
import type { AuthId } from "../auth/authId.ts";
import type { QuorumVerifier } from "../quorum/quorumVerifier.ts";

/** The role of a server in its ensemble, with its links to the other servers. */
export type Role = AloneRole | LeaderRole | LearnerRole | ReadOnlyRole;

export interface AloneRole {
  readonly kind: "alone";
}

/** A leader. Writes of its own clients and of the learners become proposals here. */
export interface LeaderRole {
  readonly kind: "leader";
  readonly sid: bigint;
  readonly quorum: QuorumVerifier;
  /** The zxid with which the epoch begins. The first proposal has the next one. */
  readonly epochZxid: bigint;
  readonly learners: BroadcastListener;
  readonly ensemble: Ensemble;
  /** The leader calls `FreshReads.proved` and `SessionValidator.advance` when more is proven. */
  readonly proofs: Proofs;
}

/** Finds out that this server's tree has every write that was acknowledged before some moment. */
export interface Proofs {
  /** Returns a ticket for the present moment. Tickets count from 1. */
  ask(): number;
  /** The newest ticket that is proven, like all before it; 0 at first. It may grow during `ask`. */
  readonly proven: number;
}

/**
 * Passes proposals and commits on to the learners. `data` is the content of PROPOSAL and INFORM: header,
 * record and digest. The listener may keep it.
 */
export interface BroadcastListener {
  /** The next proposal changes the configuration to the given text. */
  reconfiguring(zxid: bigint, configText: Uint8Array): void;
  proposed(zxid: bigint, data: Uint8Array): void;
  committed(zxid: bigint, data: Uint8Array): void;
  /** The epoch has no zxid left, so a new epoch has to begin. */
  exhausted(): void;
}

/** A follower or an observer. It sends the writes of its clients to the leader. */
export interface LearnerRole {
  readonly kind: "learner";
  readonly leader: LeaderLink;
}

/** A member that finds no leader. It serves reads to clients that accept a read-only server. */
export interface ReadOnlyRole {
  readonly kind: "readOnly";
  /** The local sessions that ended with this server's previous role. No other server can know them. */
  readonly endedSessionIds?: ReadonlySet<bigint>;
}

/** The connection to the leader. */
export interface LeaderLink {
  /**
   * Sends a request. `body` is valid during the call only. `authIds` is null for the server's own requests.
   */
  request(
    sessionId: bigint,
    cxid: number,
    type: number,
    body: Uint8Array,
    authIds: readonly AuthId[] | null,
  ): void;
  /** Asks whether the session is alive. The answer goes to `Revalidations.onResponse`. */
  revalidate(sessionId: bigint, timeoutMs: number): void;
}
