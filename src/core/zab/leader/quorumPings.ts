import { leaseSupport, PacketType } from "../../../../protocol/records/quorum.ts";
import { Fifo } from "../../fifo.ts";
import type { Proofs } from "../../server/role.ts";
import type { ConnectedLearner } from "./connectedLearner.ts";
import type { LearnerConnections } from "./learnerConnections.ts";

/** The leader that asks whether it still leads. */
export interface PingingLeader {
  readonly sid: bigint;
  /** The zxid of the newest proposal. */
  lastProposed(): bigint;
  /** Whether these servers are a quorum by the rule in force. */
  isQuorum(sids: ReadonlySet<bigint>): boolean;
  /** `QuorumPings.proven` has grown. */
  proved(): void;
}

/** The newest ticket that was given out while `zxid` was the newest proposal. */
interface TicketAt {
  readonly zxid: bigint;
  ticket: number;
}

/**
 * Sends a leader's PINGs, and proves by their answers that it still leads. A leader that was paused or cut
 * off does not know its successor, so it needs that proof before it answers a sync.
 *
 * A ticket is proven when a quorum has answered packets that were sent after it was given out. None of these
 * servers had accepted a later epoch by then, so no later leader had committed anything. Answers to earlier
 * packets prove nothing, because they may have waited in a socket. No clock takes part.
 *
 *     ask -> PING ... PING of a quorum -> proved        ask ... PROPOSAL ... ACK of a quorum -> proved
 *
 * Each follower has one such PING under way at most. Tickets that come meanwhile share the next one.
 * DIFFERS: Apache's leader answers a sync without asking.
 */
export class QuorumPings implements Proofs {
  readonly #leader: PingingLeader;
  readonly #learners: LearnerConnections;
  /** Of the tickets that are not proven, oldest first. There is one entry for each proposal at most. */
  readonly #tickets = new Fifo<TicketAt>();
  #asked = 0;
  #proven = 0;

  constructor(leader: PingingLeader, learners: LearnerConnections) {
    this.#leader = leader;
    this.#learners = learners;
  }

  get proven(): number {
    return this.#proven;
  }

  ask(): number {
    const ticket = ++this.#asked;
    const zxid = this.#leader.lastProposed();
    const newest = this.#tickets.last();
    if (newest?.zxid === zxid) newest.ticket = ticket;
    else this.#tickets.push({ zxid, ticket });
    // If earlier tickets wait, this server is no quorum by itself, and the PINGs are under way.
    if (ticket === this.#proven + 1) this.goOn();
    return ticket;
  }

  /**
   * Asks the learners for a sign of life. Before the ensemble is established, only learners in sync are
   * asked. They wait for the quorum, which may take as long as a voter's snapshot, and would give up this
   * server otherwise. DIFFERS: Apache's leader gives up after initLimit.
   */
  pingAll(isEstablished: boolean): void {
    for (const learner of this.#learners)
      if (isEstablished ? learner.isForwarding : learner.phase === "synced") this.#ping(learner);
    this.goOn();
  }

  /** The learner has answered its oldest PING. */
  answered({ pings }: ConnectedLearner): void {
    if (pings.answered()) this.goOn();
  }

  /**
   * A quorum has acknowledged the proposal `zxid`, which proves the tickets from before it. Called before the
   * commit is told or applied: a write must not overtake an earlier sync of its session.
   */
  commits(zxid: bigint): void {
    let ticket = 0;
    for (const each of this.#tickets) {
      if (each.zxid >= zxid) break;
      ticket = each.ticket;
    }
    this.#prove(ticket);
  }

  /** Proves what the answers allow, and pings for the rest. Also called when followers or quorums change. */
  goOn(): void {
    if (this.#proven === this.#asked) return;
    const followers: ConnectedLearner[] = [];
    for (const learner of this.#learners)
      if (learner.isParticipant && learner.phase === "serving") followers.push(learner);
    this.#prove(this.#ticketOfQuorum(followers));
    for (const follower of followers) {
      const { pings } = follower;
      if (this.#proven === this.#asked || pings.isAwaited || pings.provenTicket === this.#asked) continue;
      this.#ping(follower);
      pings.awaitLast(this.#asked);
    }
  }

  /** Returns the newest ticket for which this server and the followers that have answered are a quorum. */
  #ticketOfQuorum(followers: ConnectedLearner[]): number {
    const sids = new Set([this.#leader.sid]);
    if (this.#leader.isQuorum(sids)) return this.#asked;
    followers.sort((one, other) => other.pings.provenTicket - one.pings.provenTicket);
    for (const { sid, pings } of followers) {
      if (pings.provenTicket <= this.#proven) break;
      if (this.#leader.isQuorum(sids.add(sid))) return pings.provenTicket;
    }
    return 0;
  }

  #prove(ticket: number): void {
    if (ticket <= this.#proven) return;
    this.#proven = ticket;
    while ((this.#tickets.first()?.ticket ?? Infinity) <= ticket) this.#tickets.shift();
    this.#leader.proved();
  }

  #ping(learner: ConnectedLearner): void {
    // A learner passes over the PINGs that come before UPTODATE, and answers all later ones in order.
    if (learner.phase === "serving") learner.pings.sent();
    this.#learners.send(learner, PacketType.PING, this.#leader.lastProposed(), leaseSupport);
  }
}
