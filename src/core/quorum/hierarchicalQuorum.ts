import type { QuorumVerifier } from "./quorumVerifier.ts";
import { ZabraError } from "../zabraError.ts";

/** Groups of servers, and the weight of each server's vote. */
export interface Hierarchy {
  readonly groupBySid: ReadonlyMap<bigint, bigint>;
  /** Weights of all voters and of any other server that has a weight.N entry. */
  readonly weightBySid: ReadonlyMap<bigint, bigint>;
}

/**
 * Hierarchical quorums: a quorum needs more than half of the weight in more than half of the groups with
 * nonzero weight. As in ZooKeeper (QuorumHierarchical), halves are rounded down, so more than half of 3 is 2.
 */
export class HierarchicalQuorum implements QuorumVerifier {
  readonly votingMembers: ReadonlySet<bigint>;
  readonly #hierarchy: Hierarchy;
  readonly #weightByGroup = new Map<bigint, bigint>();
  readonly #groupsNeeded: number;

  constructor(votingMembers: Iterable<bigint>, hierarchy: Hierarchy) {
    this.votingMembers = new Set(votingMembers);
    this.#hierarchy = hierarchy;
    for (const sid of this.votingMembers)
      if (!hierarchy.groupBySid.has(sid))
        throw new ZabraError(`server.${sid} is in no group`, "name it in one line group.N", {
          code: "MEMBERS",
          key: `server.${sid}`,
        });
    for (const [sid, group] of hierarchy.groupBySid) {
      const weight = hierarchy.weightBySid.get(sid);
      if (weight === undefined)
        throw new ZabraError(`group.${group} names server ${sid}, which is no voter`, "take it out", {
          code: "MEMBERS",
          key: `group.${group}`,
        });
      this.#weightByGroup.set(group, (this.#weightByGroup.get(group) ?? 0n) + weight);
    }
    const weighty = [...this.#weightByGroup.values()].filter((weight) => weight !== 0n).length;
    this.#groupsNeeded = Math.floor(weighty / 2) + 1;
  }

  containsQuorum(sids: ReadonlySet<bigint>): boolean {
    const present = new Map<bigint, bigint>();
    for (const sid of sids) {
      const group = this.#hierarchy.groupBySid.get(sid);
      if (group === undefined || !this.votingMembers.has(sid)) continue;
      const weight = this.#hierarchy.weightBySid.get(sid) ?? 0n;
      present.set(group, (present.get(group) ?? 0n) + weight);
    }
    let groups = 0;
    for (const [group, weight] of present) if (weight > (this.#weightByGroup.get(group) ?? 0n) / 2n) groups++;
    return groups >= this.#groupsNeeded;
  }
}
