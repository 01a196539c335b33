import type { LookingConnectivity } from "../../core/metrics/healthChecks.ts";
import type { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import { repairFirstHint } from "../../util/recoveryAdvice.ts";
import type { ZabraError } from "../../util/zabraError.ts";
import { getManagedMembers } from "./addressComparison.ts";
import { errorToProblem, formatServerIds, getSidsUpTo, type ScalingProblem } from "./problemReporter.ts";
import type { ScalingSettings } from "./settings.ts";

/** The ensemble state as seen by any server, whether or not it is the leader. */
export interface MemberView {
  readonly sid: bigint;
  readonly config: QuorumConfig;
  /** Members of the proposed configuration, which may already be active. */
  readonly proposedSids: readonly bigint[];
  /** The desired size, or null if it is unknown. */
  readonly replicas: number | null;
  /** The error from querying the desired size, or null if the query succeeded. */
  readonly error: ZabraError | null;
  readonly hasData: boolean;
  readonly dataDir: string;
}

type ScalingPolicy = Pick<ScalingSettings, "source" | "getServer">;

const unknownLossMessage = "unknown, because acknowledged writes may exist only on the lost volumes";

/** Explains why there is no leader, if the cause is lost volumes or a size change. */
export function explainNoLeader(
  view: MemberView,
  connectivity: LookingConnectivity,
  policy: ScalingPolicy,
): ScalingProblem | null {
  const { sid, config, replicas, hasData, dataDir } = view;
  const { instructions } = policy.source;
  if (replicas === 0 || connectivity.isLeaderReported === true) return null;
  if (!hasData && config.version === 0n)
    return {
      reason: "this server has no data and has not found an ensemble with a leader",
      hint:
        "server 1 bootstraps a new ensemble once all servers report that they have no data. To check " +
        `server 1, ${instructions.inspect(1n)}`,
      loss: "none if the ensemble is new; otherwise unknown until the other servers respond",
    };
  const problem = explainScaleDown(view, policy) ?? explainLostData(view, connectivity, policy);
  if (problem !== null) return problem;
  if (typeof connectivity.waitReason !== "string") return explainUnknownSize(view, connectivity, policy);
  return {
    reason: connectivity.waitReason,
    hint: `${repairFirstHint}. If there is still no leader and you accept that risk, ${instructions.initialize([sid], dataDir)}`,
    loss: "unknown, because this server may be missing acknowledged writes",
  };
}

function explainScaleDown(view: MemberView, { source, getServer }: ScalingPolicy): ScalingProblem | null {
  const { config, proposedSids, replicas, error } = view;
  if (replicas === null) return null;
  const surplusSids = [...getManagedMembers(config, getServer), ...proposedSids].filter(
    (sid) => sid > replicas,
  );
  if (surplusSids.length === 0) return null;
  const reason = `${describeDesiredSize(view, source.name)}, but there is no leader to remove ${formatServerIds(surplusSids)}`;
  const scaleHint = source.instructions.scale(getHighestSid(surplusSids));
  return {
    reason: error === null ? reason : `${reason}. Members cannot be removed: ${error.reason}`,
    hint:
      error === null
        ? `scale back up, wait for a leader, and then scale down again. To scale up, ${scaleHint}`
        : `before you scale down again, ${error.advice}. To restore the quorum now, ${scaleHint}`,
    loss: `none, as long as you keep the volumes of ${formatServerIds(surplusSids)}, which may hold the latest writes`,
  };
}

/**
 * Explains a missing leader when the desired size is unknown and the member with the highest ID is
 * unresponsive. The cause may be either a scale-down or an outage.
 */
function explainUnknownSize(
  view: MemberView,
  { unresponsiveSids }: LookingConnectivity,
  policy: ScalingPolicy,
): ScalingProblem | null {
  const { config, replicas, error } = view;
  const highestSid = getHighestSid(getManagedMembers(config, policy.getServer));
  if (error === null || replicas !== null || !unresponsiveSids.includes(highestSid)) return null;
  return {
    reason:
      `there is no leader and no response from ${formatServerIds(unresponsiveSids)}. The desired size is unknown: ` +
      `${error.reason}`,
    hint:
      "start the missing servers. If you scaled down, those servers are still members; to scale back up, " +
      `${policy.source.instructions.scale(highestSid)}`,
    loss: `none, as long as you keep the volumes of ${formatServerIds(unresponsiveSids)}, which may hold the latest writes`,
  };
}

function explainLostData(
  view: MemberView,
  connectivity: LookingConnectivity,
  { source }: ScalingPolicy,
): ScalingProblem | null {
  const { sid, config, hasData, dataDir } = view;
  const { unresponsiveSids, sidsWithoutData = [] } = connectivity;
  const voterSids = [...config.votingMembers].sort((a, b) => Number(a - b));
  const emptySids = voterSids.filter((voterSid) =>
    voterSid === sid ? !hasData : sidsWithoutData.includes(voterSid),
  );
  const intactSids = voterSids.filter((voterSid) => !emptySids.includes(voterSid));
  if (emptySids.length === 0 || config.containsQuorum(new Set(intactSids))) return null;
  const reason = `there is no leader, because too many members have lost their data: ${formatServerIds(emptySids)}`;
  if (intactSids.length === 0)
    return {
      reason,
      hint:
        "restore the volumes of those members. If a member is only corrupt, repair it with zabra doctor. " +
        "Only if no member has data, start a new ensemble and restore a backup. To start a new ensemble, " +
        `${source.instructions.deleteData(getSidsUpTo(Math.max(view.replicas ?? 0, Number(getHighestSid(voterSids)))))}`,
      loss: "all data that has not been backed up is lost unless you restore the volumes",
    };
  const unresponsiveIntactSids = intactSids.filter((voterSid) => unresponsiveSids.includes(voterSid));
  if (unresponsiveIntactSids.length > 0)
    return {
      reason,
      hint:
        `start ${formatServerIds(unresponsiveIntactSids)} first. To investigate, ` +
        `${source.instructions.inspect(unresponsiveIntactSids[0])}`,
      loss: unknownLossMessage,
    };
  // Select just enough servers without data to complete a quorum. They cannot form a quorum on their own, so
  // the elected leader will have data.
  const requiredSids = emptySids.slice(0, Math.floor(voterSids.length / 2) + 1 - intactSids.length);
  return {
    reason,
    hint:
      "restore the volumes of those members. Alternatively, " +
      `${repairFirstHint}. If there is still no leader, allow only ` +
      `${formatServerIds(requiredSids)} to vote without data; the ensemble then continues with the ` +
      `data on ${formatServerIds(intactSids)}, which may be missing the latest writes. To do so, ` +
      `${source.instructions.initialize(requiredSids, dataDir)}`,
    loss: unknownLossMessage,
  };
}

/**
 * Explains why the actual membership differs from the desired membership in an ensemble that has a leader.
 */
export function explainMembershipDrift(
  view: MemberView,
  unresponsiveSids: readonly bigint[],
  { source, getServer }: ScalingPolicy,
): ScalingProblem | null {
  const { config, replicas, error } = view;
  if (replicas === 0) return null;
  const managedSids = getManagedMembers(config, getServer);
  const sizeDescription = describeDesiredSize(view, source.name);
  const surplusSids = managedSids.filter((sid) => sid > (replicas ?? Infinity));
  if (surplusSids.length > 0) {
    const reason = `${sizeDescription}, but the membership still includes ${formatServerIds(surplusSids)}`;
    if (error !== null)
      return {
        reason: `${reason}. Members cannot be removed: ${error.reason}`,
        hint:
          `${error.advice}. Alternatively, to return to the previous size, ` +
          `${source.instructions.scale(getHighestSid(surplusSids))}`,
      };
    return {
      reason,
      hint:
        "start all remaining servers, because a member is removed only when its container is " +
        "terminating and a quorum of the remaining members is in sync with the leader",
    };
  }
  const missingSids = getSidsUpTo(replicas ?? 0).filter((sid) => !config.servers.has(sid));
  if (missingSids.length > 0)
    return {
      reason:
        `${sizeDescription}, but the membership does not include ` +
        `${formatServerIds(missingSids)}${error === null ? "" : `. Also, ${error.reason}`}`,
      hint:
        "a server becomes a member once it has caught up with the leader. To check the server, " +
        `${source.instructions.inspect(missingSids[0])}`,
    };
  const unmanagedSids = unresponsiveSids.filter((sid) => !managedSids.includes(sid));
  if (unmanagedSids.length === 0) return null;
  return {
    reason:
      `there is no response from ${formatServerIds(unmanagedSids)}; members whose addresses do not match ` +
      "ZABRA_MEMBER_ADDRESS must be removed manually",
    hint:
      `if the server is permanently down, enter "addauth digest super:<password>" and "reconfig -remove ` +
      `${unmanagedSids[0]}" in a ZooKeeper shell. To open a shell, ${source.instructions.openShell(view.sid)}`,
  };
}

/**
 * Describes a failure to query the desired size. An inaccessible `SizeSource` is only informational, because
 * a fixed-size ensemble does not need it.
 */
export function createSourceOutageProblem(error: ZabraError): ScalingProblem {
  if (error.code !== "NOT_NOW") return errorToProblem(error, "the ensemble cannot be scaled");
  return {
    reason: `the ensemble cannot be scaled down, because ${error.reason}`,
    hint: `no action is needed for a fixed-size ensemble. Before you change the size, ${error.advice}`,
    isInformational: true,
  };
}

function describeDesiredSize({ replicas, error }: MemberView, sourceName: string): string {
  return error === null
    ? `${sourceName} specifies a size of ${replicas}`
    : `the last known size is ${replicas}`;
}

function getHighestSid(sids: readonly bigint[]): bigint {
  return sids.reduce((a, b) => (a > b ? a : b), 0n);
}
