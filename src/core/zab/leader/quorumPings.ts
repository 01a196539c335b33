import { leaseSupport, PacketType } from "../../../../protocol/records/quorum.ts";
import { Fifo } from "../../fifo.ts";
import type { Proofs } from "../../server/role.ts";
import type { ConnectedLearner } from "./connectedLearner.ts";
import type { LearnerConnections } from "./learnerConnections.ts";

/** The leader whose leadership is being confirmed. */
export interface PingingLeader {
  readonly sid: bigint;
  /** The zxid of the newest proposal. */
  lastProposed(): bigint;
  /** Returns whether these servers form a quorum under the current quorum rules. */
  isQuorum(sids: ReadonlySet<bigint>): boolean;
  /** Called when `QuorumPings.proven` advances. */
  proved(): void;
}

/** The latest ticket issued while `zxid` was the latest proposal. */
interface TicketAt {
  readonly zxid: bigint;
  ticket: number;
}

/**
 * Sends the leader's PINGs and uses the responses to confirm that it is still the leader. A paused or
 * partitioned leader may not know that it has been replaced, so it must confirm its leadership before
 * responding to a sync.
 *
 * Each confirmation request gets a ticket. A ticket is confirmed when a quorum has responded to packets sent
 * after the ticket was issued. None of those servers had accepted a later epoch at that point, so no later
 * leader could have committed anything. Responses to earlier packets do not count because they may have been
 * sitting in a socket buffer. The protocol does not rely on clocks.
 *
 *     ask -> PING ... PING from a quorum -> proved        ask ... PROPOSAL ... ACK from a quorum -> proved
 *
 * At most one confirmation PING is in flight per follower. Tickets issued in the meantime share the next one.
 * DIFFERS: a ZooKeeper leader responds to a sync without confirming its leadership.
 */
export class QuorumPings implements Proofs {
  readonly #leader: PingingLeader;
  readonly #learners: LearnerConnections;
  /** Unconfirmed tickets, oldest first, with at most one entry per proposal. */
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
    // If earlier tickets are pending, this server is not a quorum on its own and PINGs are already in flight.
    if (ticket === this.#proven + 1) this.goOn();
    return ticket;
  }

  /**
   * Sends a heartbeat to the learners. Before the quorum is established, only synced learners are pinged.
   * They are waiting for the quorum, which can take as long as a voter's snapshot transfer, and would
   * otherwise time out on this leader. DIFFERS: a ZooKeeper leader steps down after initLimit.
   */
  pingAll(isEstablished: boolean): void {
    for (const learner of this.#learners)
      if (isEstablished ? learner.isForwarding : learner.phase === "synced") this.#ping(learner);
    this.goOn();
  }

  /** Handles the learner's response to its oldest outstanding PING. */
  answered({ pings }: ConnectedLearner): void {
    if (pings.answered()) this.goOn();
  }

  /**
   * Confirms the tickets issued before the proposal `zxid`, which a quorum has acknowledged. Called before
   * the commit is broadcast or applied, because a write must not overtake an earlier sync from the same
   * session.
   */
  commits(zxid: bigint): void {
    let ticket = 0;
    for (const each of this.#tickets) {
      if (each.zxid >= zxid) break;
      ticket = each.ticket;
    }
    this.#prove(ticket);
  }

  /**
   * Confirms as many tickets as the responses so far allow, and sends PINGs for the rest. Also called when
   * the followers or the quorum change.
   */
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

  /** Returns the latest ticket confirmed by enough followers to form a quorum with this server. */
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
    // A learner ignores PINGs that arrive before UPTODATE and responds to all later ones in order.
    if (learner.phase === "serving") learner.pings.sent();
    this.#learners.send(learner, PacketType.PING, this.#leader.lastProposed(), leaseSupport);
  }
}
