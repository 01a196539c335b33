import { PacketType } from "../../../../../protocol/records/quorum.ts";
import type { ReadBarrier } from "../../../../../src/core/requests/serverRole.ts";
import type { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import type { Member } from "./member.ts";

/**
 * Checks that a leader completes a read barrier only after a quorum has sent it a PING or ACK since the
 * request. An earlier response causes a stale read only if the leader is replaced at that very time.
 * See docs/design/ensemble.md#read-barrier.
 */
export class ReadBarrierOracle {
  readonly #member: Member;
  readonly #barrier: ReadBarrier;
  #issuedTicket = 0;
  #checkedTicket = 0;
  /** For each connection, the last ticket that was issued before each response that is still in flight. */
  readonly #ticketsByConnection = new WeakMap<object, { readonly key: string; readonly ticket: number }[]>();
  readonly #confirmedTicketBySid = new Map<bigint, number>();
  /** The committed configuration at the end of the previous step. */
  #previousConfig: QuorumConfig;

  constructor(member: Member, barrier: ReadBarrier) {
    this.#member = member;
    this.#barrier = barrier;
    this.#previousConfig = member.configs[0];
    const requestTicket = barrier.requestTicket.bind(barrier);
    barrier.requestTicket = () => {
      const ticket = requestTicket();
      this.#issuedTicket = Math.max(this.#issuedTicket, ticket);
      return ticket;
    };
  }

  /** Observes a packet when a learner sends it. */
  onSent(connection: object, type: number, zxid: bigint): void {
    if (type !== PacketType.PING && type !== PacketType.ACK) return;
    const tickets = this.#ticketsByConnection.get(connection) ?? [];
    this.#ticketsByConnection.set(connection, tickets);
    tickets.push({ key: `${type} ${zxid}`, ticket: this.#issuedTicket });
  }

  /** Call before the leader handles the packet. The leader never sees an ACK that a later one supersedes. */
  onReceived(connection: object, sid: bigint, type: number, zxid: bigint): void {
    if (type !== PacketType.PING && type !== PacketType.ACK) return;
    const tickets = this.#ticketsByConnection.get(connection) ?? [];
    const responses = tickets.splice(0, tickets.findIndex(({ key }) => key === `${type} ${zxid}`) + 1);
    const previousTicket = this.#confirmedTicketBySid.get(sid) ?? 0;
    this.#confirmedTicketBySid.set(sid, Math.max(previousTicket, responses.at(-1)?.ticket ?? 0));
  }

  onStep(): void {
    const member = this.#member;
    const ticket = this.#barrier.completedTicket;
    const { configs } = member;
    const previousConfig = this.#previousConfig;
    this.#previousConfig = configs[0];
    if (ticket === this.#checkedTicket) return;
    this.#checkedTicket = ticket;
    const sids = new Set([member.sid]);
    for (const [sid, confirmedTicket] of this.#confirmedTicketBySid)
      if (confirmedTicket >= ticket) sids.add(sid);
    // A proposal from before a reconfiguration needs no quorum of the new configuration.
    if (![previousConfig, configs[0]].some((config) => member.isQuorum(sids, [config])))
      member.report(`completed a read barrier that only servers [${[...sids].join(", ")}] have confirmed`);
  }
}
