import type { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import type { LookingContact } from "../../core/stats/quorumContact.ts";
import type { ZabraError } from "../../core/zabraError.ts";
import { ownMembers } from "./nextMembers.ts";
import type { Scaling } from "./scalingSettings.ts";
import { doubtOf, named, sidsUpTo, type Trouble } from "./troubleNote.ts";

/** The view of the ensemble that is available on every server. */
export interface MemberSight {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  /** Members of the proposed configuration, which may already be active. */
  readonly proposed: readonly bigint[];
  /** The desired size, or null if it is unknown. */
  readonly replicas: number | null;
  /** Why the size source cannot be queried, or null if it can. */
  readonly error: ZabraError | null;
  readonly hasData: boolean;
  readonly dataDir: string;
}

type Rules = Pick<Scaling, "source" | "serverOf">;

const unknownLoss = "not known: acknowledged writes may exist only on the lost volumes";

/** Explains why there is no leader, if the cause is lost volumes or a size change. */
export function whyNoLeader(sight: MemberSight, contact: LookingContact, rules: Rules): Trouble | null {
  const { sid, config, replicas, hasData, dataDir } = sight;
  const { steps } = rules.source;
  if (replicas === 0) return null;
  if (!hasData && config.version === 0n)
    return {
      reason: "this server is empty and has not found an ensemble with a leader",
      advice: `server 1 bootstraps a new ensemble once all servers report that they are empty. To check it, ${steps.inspect(1n)}`,
      loss: "nothing if the ensemble is new; otherwise not known until the other servers answer",
    };
  const trouble = explainScaleDown(sight, rules) ?? explainLostData(sight, contact, rules);
  if (trouble !== null) return trouble;
  if (typeof contact.waitReason !== "string") return explainUnknownSize(sight, contact, rules);
  return {
    reason: contact.waitReason,
    advice: `to accept that risk, ${steps.initialize([sid], dataDir)}`,
    loss: "not known: this server may lack acknowledged writes",
  };
}

function explainScaleDown(sight: MemberSight, { source, serverOf }: Rules): Trouble | null {
  const { config, proposed, replicas, error } = sight;
  if (replicas === null) return null;
  const absent = [...ownMembers(config, serverOf), ...proposed].filter((sid) => sid > replicas);
  if (absent.length === 0) return null;
  const reason = `there is no leader that could remove ${named(absent)}, and ${describeSize(sight, source.name)}`;
  const scale = source.steps.scale(highest(absent));
  return {
    reason: error === null ? reason : `${reason}. No member can be removed while ${error.reason}`,
    advice:
      error === null
        ? `scale back up, wait for a leader, and then scale down again. To scale up, ${scale}`
        : `before you scale down again, ${error.advice}. To restore the quorum now, ${scale}`,
    loss: `nothing, as long as you keep the volumes of ${named(absent)}, which may hold the last writes`,
  };
}

/**
 * If the desired size is unknown, losing the members with the highest IDs may indicate either a scale-down or
 * an outage.
 */
function explainUnknownSize(sight: MemberSight, { silent }: LookingContact, rules: Rules): Trouble | null {
  const { config, replicas, error } = sight;
  const last = highest(ownMembers(config, rules.serverOf));
  if (error === null || replicas !== null || !silent.includes(last)) return null;
  return {
    reason: `there is no leader and no response from ${named(silent)}. The desired size is unknown because ${error.reason}`,
    advice: `start the missing servers. If you scaled down, they are still members, so ${rules.source.steps.scale(last)}`,
    loss: `nothing, as long as you keep the volumes of ${named(silent)}, which may hold the last writes`,
  };
}

function explainLostData(sight: MemberSight, contact: LookingContact, { source }: Rules): Trouble | null {
  const { sid, config, hasData, dataDir } = sight;
  const { silent, withoutData = [] } = contact;
  const voters = [...config.votingMembers].sort((one, other) => Number(one - other));
  const empty = voters.filter((voter) => (voter === sid ? !hasData : withoutData.includes(voter)));
  const intact = voters.filter((voter) => !empty.includes(voter));
  if (empty.length === 0 || config.containsQuorum(new Set(intact))) return null;
  const reason = `there is no leader, because too many members have lost their data: ${named(empty)}`;
  if (intact.length === 0)
    return {
      reason,
      advice: `bring their volumes back, or start a new ensemble and restore a backup. To start a new one, ${source.steps.deleteData(sidsUpTo(Math.max(sight.replicas ?? 0, Number(highest(voters)))))}`,
      loss: "all data that is in no backup, unless the volumes come back",
    };
  const down = intact.filter((voter) => silent.includes(voter));
  if (down.length > 0)
    return {
      reason,
      advice: `first start ${named(down)}. To find out what is wrong, ${source.steps.inspect(down[0])}`,
      loss: unknownLoss,
    };
  // The selected empty servers are too few to form a quorum on their own, so they will elect a server that
  // has data.
  const needed = empty.slice(0, Math.floor(voters.length / 2) + 1 - intact.length);
  return {
    reason,
    advice:
      `bring their volumes back. Or continue with the data of ${named(intact)}, which may lack the last writes, ` +
      `by giving a vote to ${named(needed)} and no other. To do so, ${source.steps.initialize(needed, dataDir)}`,
    loss: unknownLoss,
  };
}

/**
 * Explains why the actual membership differs from the desired membership in an ensemble that has a leader.
 */
export function whyOtherMembers(
  sight: MemberSight,
  silent: readonly bigint[],
  { source, serverOf }: Rules,
): Trouble | null {
  const { config, replicas, error } = sight;
  if (replicas === 0) return null;
  const own = ownMembers(config, serverOf);
  const desired = describeSize(sight, source.name);
  const surplus = own.filter((sid) => sid > (replicas ?? Infinity));
  if (surplus.length > 0) {
    const reason = `${desired}, and the members still include ${named(surplus)}`;
    if (error !== null)
      return {
        reason: `${reason}. No member can be removed while ${error.reason}`,
        advice: `${error.advice}. Or, to return to the previous size, ${source.steps.scale(highest(surplus))}`,
      };
    return {
      reason,
      advice:
        "start all servers that stay: a member is removed once its container is terminating and a quorum of the remaining members follows the leader",
    };
  }
  const missing = sidsUpTo(replicas ?? 0).filter((sid) => !config.servers.has(sid));
  if (missing.length > 0)
    return {
      reason: `${desired}, and the members do not include ${named(missing)}${error === null ? "" : `. Also, ${error.reason}`}`,
      advice: `a server becomes a member once it has caught up with the leader. To check it, ${source.steps.inspect(missing[0])}`,
    };
  const foreign = silent.filter((sid) => !own.includes(sid));
  if (foreign.length === 0) return null;
  return {
    reason: `there is no response from ${named(foreign)}, and a member whose address does not match ZABRA_MEMBER_ADDRESS is never removed automatically`,
    advice: `if the server is gone permanently, enter "addauth digest super:<password>" and "reconfig -remove ${foreign[0]}" in a shell. To open one, ${source.steps.shell(sight.sid)}`,
  };
}

/**
 * Describes a size source that cannot be queried. A fixed-size ensemble does not need access to the source.
 */
export function describeOutage(error: ZabraError): Trouble {
  if (error.code !== "NOT_NOW") return doubtOf(error, "the ensemble cannot be scaled");
  return {
    reason: `the ensemble cannot be scaled down, because ${error.reason}`,
    advice: `an ensemble of fixed size needs no action. Before you change the size, ${error.advice}`,
    isNote: true,
  };
}

function describeSize({ replicas, error }: MemberSight, sourceName: string): string {
  return error === null ? `${sourceName} asks for ${replicas}` : `the last known size is ${replicas}`;
}

function highest(sids: readonly bigint[]): bigint {
  return sids.reduce((one, other) => (one > other ? one : other), 0n);
}
