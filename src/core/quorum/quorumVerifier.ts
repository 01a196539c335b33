/** Decides whether a set of servers is a quorum. */
export interface QuorumVerifier {
  readonly votingMembers: ReadonlySet<bigint>;
  containsQuorum(sids: ReadonlySet<bigint>): boolean;
}

/** Majority quorums: more than half of the voters. A standalone server's own vote or ack forms a quorum. */
export class MajorityQuorum implements QuorumVerifier {
  readonly votingMembers: ReadonlySet<bigint>;
  readonly #half: number;

  constructor(votingMembers: Iterable<bigint>) {
    this.votingMembers = new Set(votingMembers);
    this.#half = this.votingMembers.size / 2;
  }

  containsQuorum(sids: ReadonlySet<bigint>): boolean {
    let count = 0;
    for (const sid of sids) if (this.votingMembers.has(sid)) count++;
    return count > this.#half;
  }
}

/**
 * Requires a quorum in both the old and the new configuration. Used while a reconfiguration is in progress.
 */
export class JointQuorum implements QuorumVerifier {
  readonly votingMembers: ReadonlySet<bigint>;
  readonly #before: QuorumVerifier;
  readonly #after: QuorumVerifier;

  constructor(before: QuorumVerifier, after: QuorumVerifier) {
    this.#before = before;
    this.#after = after;
    this.votingMembers = new Set([...before.votingMembers, ...after.votingMembers]);
  }

  containsQuorum(sids: ReadonlySet<bigint>): boolean {
    return this.#before.containsQuorum(sids) && this.#after.containsQuorum(sids);
  }
}
