import type { QuorumConfig } from "../quorum/quorumConfig.ts";

/**
 * Selects the server that an observer syncs from when observer masters are configured. Iterates over the
 * voters round-robin, in an order that is shuffled for each configuration
 * (QuorumPeer.updateObserverMasterList in ZooKeeper 3.9.6). The list includes the leader, which does not
 * accept observers on that port, so the observer moves on to the next server.
 */
export class ObserverMasterList {
  readonly #random: () => number;
  #config: QuorumConfig | null = null;
  #sids: bigint[] = [];
  #next = 0;

  constructor(random: () => number) {
    this.#random = random;
  }

  /**
   * Returns the next server, or null if the configuration has no voters. `isRound` is true when every voter
   * has been tried and the list wraps around.
   */
  next(config: QuorumConfig): { readonly sid: bigint; readonly isRound: boolean } | null {
    if (config !== this.#config) {
      this.#config = config;
      this.#sids = this.#shuffled(config.votingMembers);
      this.#next = 0;
    }
    const isRound = this.#next >= this.#sids.length;
    if (isRound) this.#next = 0;
    const sid = this.#sids.at(this.#next++);
    return sid === undefined ? null : { sid, isRound };
  }

  #shuffled(sids: Iterable<bigint>): bigint[] {
    const left = [...sids];
    const shuffled: bigint[] = [];
    while (left.length > 0) shuffled.push(...left.splice(Math.floor(this.#random() * left.length), 1));
    return shuffled;
  }
}
