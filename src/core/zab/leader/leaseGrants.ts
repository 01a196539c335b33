import { PacketType, TouchTable } from "../../../../protocol/records/quorum.ts";
import { Fifo } from "../../fifo.ts";
import type { Proofs } from "../../server/role.ts";
import type { ZooKeeperServer } from "../../server/zooKeeperServer.ts";
import type { ConnectedLearner } from "./connectedLearner.ts";
import type { LearnerConnections } from "./learnerConnections.ts";

/**
 * Number of ticks after syncLimit that a learner may need to disconnect its clients after losing its leader.
 */
const shutdownTicks = 2;

/** The leader's side of session leases (`SessionLeases`). Renews both local leases and those of learners. */
export class LeaseGrants {
  readonly #server: ZooKeeperServer;
  readonly #learners: LearnerConnections;
  readonly #proofs: Proofs;
  readonly #tickTimeMs: number;
  /** Renewals waiting for leadership confirmation, oldest first. */
  readonly #pending = new Fifo<{ readonly ticket: number; readonly grant: () => void }>();
  /** When the last periodic round of PINGs was sent. */
  #pingedMs = -Infinity;

  constructor(server: ZooKeeperServer, learners: LearnerConnections, proofs: Proofs, tickTimeMs: number) {
    this.#server = server;
    this.#learners = learners;
    this.#proofs = proofs;
    this.#tickTimeMs = tickTimeMs;
    server.leases.enable();
  }

  get nextDueMs(): number {
    return this.#server.leases.renewalDueMs;
  }

  /** Renews the leases of local clients if a renewal is due. */
  tick(): void {
    const { leases, clock } = this.#server;
    const beganMs = clock.monotonicMs;
    if (beganMs < leases.renewalDueMs) return;
    leases.beginRenewal();
    this.#afterProof(() => leases.endRenewal(beganMs));
  }

  /** Handles a LEASE request. The response lists the sessions that are closed or closing. */
  onRequest(learner: ConnectedLearner, touchTable: Uint8Array): void {
    const { sessions, clock } = this.#server;
    learner.keepsLeases = true;
    const rejected = TouchTable.decode(touchTable).filter(({ sessionId, timeout }) => {
      const session = sessions.get(sessionId);
      return session === undefined || !sessions.extend(session, timeout, clock.monotonicMs);
    });
    this.#afterProof(() => this.#learners.send(learner, PacketType.LEASE, -1n, TouchTable.encode(rejected)));
  }

  /** Called when `Proofs.proven` advances. */
  onProof(): void {
    while ((this.#pending.first()?.ticket ?? Infinity) <= this.#proofs.proven) this.#pending.shift()?.grant();
  }

  /**
   * A learner without lease support, such as a ZooKeeper server, keeps serving clients until syncLimit
   * elapses without contact from the leader. If one of these learners misses a PING, this method keeps its
   * sessions that own ephemeral znodes alive for that period. Called before each periodic round of PINGs.
   * DIFFERS: a ZooKeeper leader expires these sessions while their clients are still connected.
   */
  protectUnresponsive(): void {
    const { sessions, tree, clock } = this.#server;
    const now = clock.monotonicMs;
    const pingedMs = this.#pingedMs;
    this.#pingedMs = now;
    for (const learner of this.#learners) {
      if (learner.keepsLeases || learner.phase !== "serving" || learner.heardMs >= pingedMs) continue;
      const remainingMs = learner.deadlineMs + shutdownTicks * this.#tickTimeMs - now;
      for (const sessionId of tree.ephemeralOwners()) {
        const session = sessions.get(sessionId);
        if (session?.owner === learner) sessions.extend(session, remainingMs, now);
      }
    }
  }

  #afterProof(grant: () => void): void {
    this.#pending.push({ ticket: this.#proofs.ask(), grant });
    this.onProof();
  }
}
