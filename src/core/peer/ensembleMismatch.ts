import type { QuorumConfig } from "../quorum/quorumConfig.ts";

/**
 * Number of consecutive connections that the leader must close without responding before a warning is logged.
 * A leader that has no quorum may legitimately close one or two.
 */
const unansweredMax = 3;

/**
 * Detects that this server's configuration conflicts with the rest of the ensemble: its server list differs,
 * or another server has the same ID. Each problem is logged once.
 */
export class EnsembleMismatch {
  readonly #sid: bigint;
  readonly #warn: (message: string) => void;
  #lists = "";
  #unanswered = 0;

  constructor(sid: bigint, warn: (message: string) => void) {
    this.#sid = sid;
    this.#warn = warn;
  }

  /**
   * Compares this server's configuration with the leader's. Only called when dynamic reconfiguration is
   * disabled.
   */
  leaderHas(leaders: QuorumConfig, own: QuorumConfig): void {
    const [there, here] = [membersOf(leaders), membersOf(own)];
    if (there === here || there === this.#lists) return;
    this.#lists = there;
    const vote = leaders.servers.has(this.#sid) ? "" : `; server ${this.#sid}, this one, has no vote there`;
    this.#warn(
      `the leader's configuration names the servers ${there}, and this server's ${here}${vote}: ` +
        "give all servers the same lines server.N",
    );
  }

  /**
   * Records that the leader closed the connection.
   * @param hasSpoken Whether the leader responded before closing it.
   */
  leftBy(leader: bigint, own: QuorumConfig, hasSpoken: boolean): void {
    this.#unanswered = hasSpoken ? 0 : this.#unanswered + 1;
    if (this.#unanswered !== unansweredMax) return;
    const [ours, theirs] = [this.#sid, leader].map((sid) => addressOf(own, sid));
    this.#warn(
      `server ${leader} at ${theirs} turns this server away, ${this.#sid} at ${ours}; its log says why. If another server ` +
        `has the id ${this.#sid} too, give one of them another myid, and a line server.N of its own`,
    );
  }
}

function membersOf({ servers }: QuorumConfig): string {
  const inOrder = Array.from(servers.values()).sort((a, b) => Number(a.sid - b.sid));
  return inOrder.map(({ sid, isParticipant }) => `${sid}${isParticipant ? "" : " (observer)"}`).join(", ");
}

function addressOf({ servers }: QuorumConfig, sid: bigint): string {
  const address = servers.get(sid)?.addresses.at(0);
  return address === undefined ? "an unknown address" : `${address.host}:${address.quorumPort}`;
}
