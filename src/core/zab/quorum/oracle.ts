import type { QuorumVerifier } from "./quorumConfig.ts";

/**
 * An external arbiter that lets one of two voters form a quorum on its own when the other is down
 * (QuorumOracleMaj in ZooKeeper 3.9.6, oraclePath). The oracle is consulted only when there are exactly two
 * voters, and a leader consults it only while no follower is connected. The oracle must never authorize both
 * servers. The authorized server continues with its own data.
 *
 * DIFFERS: if a leader steps down while its follower is still connected, ZooKeeper stops consulting the
 * oracle until that server becomes leader again. Until then, the server can neither lead on its own nor join
 * another leader.
 */
export class Oracle {
  readonly #query: () => boolean;
  /** Whether the oracle may be consulted. False while this server is the leader and has a follower. */
  isNeeded = true;

  /** @param query Returns whether this server is currently allowed to continue on its own. */
  constructor(query: () => boolean) {
    this.#query = query;
  }

  /** Returns whether the oracle currently applies to this set of voters. */
  isApplicable(votingMembers: ReadonlySet<bigint>): boolean {
    return this.isNeeded && votingMembers.size === 2;
  }

  /** Returns whether `sids` contains a voter that the oracle allows to form a quorum on its own. */
  isAuthorized(sids: ReadonlySet<bigint>, votingMembers: ReadonlySet<bigint>): boolean {
    if (!this.isApplicable(votingMembers)) return false;
    for (const sid of sids) if (votingMembers.has(sid)) return this.#query();
    return false;
  }
}

/** Accepts the configuration's regular quorums, as well as a single server authorized by the oracle. */
export class OracleQuorum implements QuorumVerifier {
  readonly votingMembers: ReadonlySet<bigint>;
  readonly #config: QuorumVerifier;
  readonly #oracle: Oracle;

  constructor(config: QuorumVerifier, oracle: Oracle) {
    this.votingMembers = config.votingMembers;
    this.#config = config;
    this.#oracle = oracle;
  }

  containsQuorum(sids: ReadonlySet<bigint>): boolean {
    return this.#config.containsQuorum(sids) || this.#oracle.isAuthorized(sids, this.votingMembers);
  }
}
