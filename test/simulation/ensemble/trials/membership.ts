import { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import type { SeededRandom } from "../../random.ts";

export const allSids: readonly bigint[] = [1n, 2n, 3n, 4n, 5n];

interface Voter {
  readonly sid: bigint;
  readonly group: number;
  readonly weight: number;
}

export function pick<T>(random: SeededRandom, items: readonly T[]): T {
  return items[random.nextInt(items.length)];
}

function pickVoterSids(random: SeededRandom): readonly bigint[] {
  return random.shuffle(allSids).slice(0, pick(random, [2, 3, 3, 3, 4, 5]));
}

/** Returns two lists of three voters that share one voter or two, so their quorums can be disjoint. */
export function pickOverlappingVoterSids(random: SeededRandom): [bigint[], bigint[]] {
  const sids = random.shuffle(allSids);
  const offset = pick(random, [1, 2, 2]);
  return [sids.slice(0, 3), sids.slice(offset, offset + 3)];
}

/** A random configuration, with a quorum rule that shares no code with the server. */
export class Membership {
  readonly config: QuorumConfig;
  readonly voterSids: readonly bigint[];
  readonly #voters: readonly Voter[];

  constructor(random: SeededRandom, version: bigint, voterSids = pickVoterSids(random)) {
    const hasGroups = random.chance(0.2);
    this.voterSids = voterSids;
    this.#voters = this.voterSids.map((sid, index) => ({
      sid,
      group: hasGroups ? random.nextInt(3) : 0,
      weight: hasGroups && index > 0 ? pick(random, [0, 1, 1, 2, 3]) : 1,
    }));
    const entries = allSids.flatMap((sid): [string, string][] => {
      if (!this.isVoter(sid) && random.chance(0.5)) return [];
      return [[`server.${sid}`, `10.0.0.${sid}:2888:3888${this.isVoter(sid) ? "" : ":observer"}`]];
    });
    if (hasGroups) {
      for (const { sid, weight } of this.#voters) entries.push([`weight.${sid}`, String(weight)]);
      for (const group of new Set(this.#voters.map((voter) => voter.group))) {
        const members = this.#voters.filter((voter) => voter.group === group);
        entries.push([`group.${group + 1}`, members.map(({ sid }) => sid).join(":")]);
      }
    }
    this.config = QuorumConfig.fromEntries([...entries, ["version", version.toString(16)]]);
  }

  isVoter(sid: bigint): boolean {
    return this.voterSids.includes(sid);
  }

  /** A server that is not listed follows without voting. */
  isParticipant(sid: bigint): boolean {
    return this.isVoter(sid) || !this.config.servers.has(sid);
  }

  hasWeight(sid: bigint): boolean {
    return this.#voters.some((voter) => voter.sid === sid && voter.weight > 0);
  }

  /** A quorum has most of the weight in most of the groups that have any weight. */
  isQuorum(sids: readonly bigint[]): boolean {
    const marginByGroup = new Map<number, number>();
    for (const { sid, group, weight } of this.#voters)
      if (weight > 0)
        marginByGroup.set(group, (marginByGroup.get(group) ?? 0) + (sids.includes(sid) ? weight : -weight));
    return 2 * [...marginByGroup.values()].filter((margin) => margin > 0).length > marginByGroup.size;
  }

  toString(): string {
    return this.config.text.replaceAll(/=10\S*3888|:participant/g, "").replaceAll("\n", " ");
  }
}

/** The committed configuration, followed by the proposed configuration if there is one. */
export type Memberships = readonly Membership[];

export function isJointQuorum(memberships: Memberships, sids: readonly bigint[]): boolean {
  return memberships.every((membership) => membership.isQuorum(sids));
}

export function getVoterSids(memberships: Memberships): bigint[] {
  return allSids.filter((sid) => memberships.some((membership) => membership.isVoter(sid)));
}
