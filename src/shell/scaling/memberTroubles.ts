import { join } from "node:path";
import type { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import type { LookingContact } from "../../core/stats/quorumContact.ts";
import { ownMembers } from "./nextMembers.ts";
import type { Scaling } from "./scalingSettings.ts";
import { named, sidsUpTo, type Trouble } from "./troubleNote.ts";

/** What every server knows. */
export interface MemberSight {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  /** Members of the proposed list, which may be in force already. */
  readonly proposed: readonly bigint[];
  readonly replicas: number;
  readonly hasData: boolean;
  readonly dataDir: string;
}

type Rules = Pick<Scaling, "source" | "serverOf">;

/** Says why a server finds no leader, as far as volumes or the number of servers are the cause. */
export function whyNoLeader(sight: MemberSight, contact: LookingContact, rules: Rules): Trouble | null {
  const { sid, config, proposed, replicas, hasData, dataDir } = sight;
  const { silent, withoutData = [] } = contact;
  if (replicas === 0) return null;
  if (!hasData && config.version === 0n)
    return {
      reason: "this server is empty, and has heard of no ensemble that has a leader",
      advice: "see the log of server 1, which founds a new ensemble when all servers say that they are empty",
    };
  const absent = [...new Set([...ownMembers(config, rules.serverOf), ...proposed])].filter(
    (one) => one > replicas,
  );
  if (absent.length > 0)
    return {
      reason: `there is no leader that could remove ${named(absent)}, and ${rules.source.name} asks for ${replicas}`,
      advice: `let them run until there is a leader, then lower the number again: ${rules.source.command(absent.reduce((one, other) => (one > other ? one : other)))}`,
    };
  const voters = [...config.votingMembers];
  const empty = voters.filter((voter) => (voter === sid ? !hasData : withoutData.includes(voter)));
  const whole = voters.filter((voter) => !empty.includes(voter));
  if (empty.length === 0 || config.containsQuorum(new Set(whole))) return null;
  const reason = `there is no leader, because too many members have lost their data: ${named(empty)}`;
  if (whole.length === 0)
    return {
      reason,
      advice: "bring their volumes back, or delete the volumes of all servers and restore a backup",
    };
  const unheard = whole.filter((voter) => silent.includes(voter));
  if (unheard.length > 0) return { reason, advice: `first start ${named(unheard)}` };
  // Too few to be a majority among themselves, so they elect a server with data.
  const needed = empty
    .toSorted((one, other) => Number(one - other))
    .slice(0, Math.floor(voters.length / 2) + 1 - whole.length);
  return {
    reason,
    advice:
      `bring their volumes back. Or go on with the data of ${named(whole)}, which may lack the last writes: ` +
      `touch ${join(dataDir, "initialize")} in ${named(needed)} and no other, and restart there`,
  };
}

/** Says why the members of an ensemble with a leader are not those that are asked for. */
export function whyOtherMembers(
  { config, replicas }: MemberSight,
  silent: readonly bigint[],
  { source, serverOf }: Rules,
): Trouble | null {
  if (replicas === 0) return null;
  const own = ownMembers(config, serverOf);
  const asked = `${source.name} asks for ${replicas}`;
  const surplus = own.filter((sid) => sid > replicas);
  if (surplus.length > 0)
    return {
      reason: `${asked}, and the members still include ${named(surplus)}`,
      advice:
        "start all servers that stay: a member is removed when its container ends and a majority of the rest follows",
    };
  const missing = sidsUpTo(replicas).filter((sid) => !config.servers.has(sid));
  if (missing.length > 0)
    return {
      reason: `${asked}, and the members do not include ${named(missing)}`,
      advice:
        "see whether each of them runs, and its log: a server gets its vote when it has caught up with the leader",
    };
  const foreign = silent.filter((sid) => !own.includes(sid));
  if (foreign.length === 0) return null;
  return {
    reason: `there is no answer from ${named(foreign)}, and a member with another address than ZABRA_MEMBER_ADDRESS is never removed`,
    advice: `if that is for good, type in zkCli.sh as the user super: reconfig -remove ${foreign[0]}`,
  };
}
