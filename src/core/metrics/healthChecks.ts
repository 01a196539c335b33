/**
 * An ensemble member's connectivity to the other members. All time fields are durations in ms. `durationMs`
 * is the time since the member stopped serving clients.
 */
export type Connectivity = LookingConnectivity | LeaderConnectivity | LearnerConnectivity;

/** Connectivity of a member in the LOOKING state, which has not found a leader yet. */
export interface LookingConnectivity {
  readonly state: "looking";
  readonly durationMs: number;
  /** Voters that have not responded since the member stopped serving clients. */
  readonly unresponsiveSids: readonly bigint[];
  /** Other voters that are reachable but cannot vote because their data is corrupt or missing. */
  readonly sidsWithoutData?: readonly bigint[];
  /**
   * If this member's data is corrupt, a message that explains what is blocking the repair. Otherwise null or
   * omitted.
   */
  readonly corruption?: string | null;
  /**
   * Reason why this member is not voting or not running for leader. Null or omitted if it is participating
   * normally.
   */
  readonly waitReason?: string | null;
  /** True if `waitReason` names members whose data belongs to another history. */
  readonly hasOtherHistory?: boolean;
  /** True if this member withholds its vote because it may have lost data. */
  readonly isAbstaining?: boolean;
  /** True if another voter reports a leader, which this member has not joined. */
  readonly isLeaderReported?: boolean;
}

/** Connectivity of the elected leader. */
export interface LeaderConnectivity {
  readonly state: "leading";
  /** False until a quorum has synced with the leader and the leader has started serving. */
  readonly isEstablished: boolean;
  readonly durationMs: number;
  /**
   * Time since a quorum (counting the leader itself) last responded. Infinity if too few followers are
   * connected.
   */
  readonly quorumIdleMs: number;
  /** Voters that are unresponsive or, before the leader is established, have not synced yet. */
  readonly unresponsiveSids: readonly bigint[];
}

/** Connectivity of a learner that is attached to the leader or to an observer master. */
export interface LearnerConnectivity {
  readonly state: "following" | "observing";
  /** False until this member has synced and is serving clients. */
  readonly isEstablished: boolean;
  readonly durationMs: number;
  readonly masterSid: bigint;
  /** True until the leader or observer master has accepted this member's connection. */
  readonly isDialing?: boolean;
  /** Time since data was last received from the leader or observer master. */
  readonly masterIdleMs: number;
  /** How long the oldest proposal has been waiting to commit, or 0 if there is none. */
  readonly uncommittedMs: number;
}

/** Number of ticks without a response or progress after which a server is considered not ready. */
export const maxUnresponsiveTicks = 2;

/**
 * Stable identifiers for the health conditions that a server reports to operators. Monitoring may depend on
 * them.
 */
export type HealthCode =
  | "starting"
  | "loading"
  | "damaged"
  | "other_history"
  | "no_leader"
  | "synchronising"
  | "no_quorum"
  | "leader_silent"
  | "not_committed"
  | "slow_disk"
  | "memory_short"
  | "read_only"
  | "clients_not_served"
  | "certificate_expired"
  | "stopping"
  | "ended";

/**
 * How each code affects readiness:
 * - `out`: not ready. Load balancers and Kubernetes should send clients to a healthier server.
 * - `stays`: ready, although writes may fail. These problems often affect all members at the same time, and
 *   taking them all out of service would also prevent reads and deletes.
 * - `writes`: ready, and writes succeed. The condition is informational.
 */
const readinessEffectByCode: Readonly<Record<HealthCode, "out" | "stays" | "writes">> = {
  starting: "out",
  loading: "out",
  damaged: "out",
  other_history: "out",
  no_leader: "out",
  synchronising: "out",
  // The leader may be partitioned from the other members, which then elect a new leader.
  no_quorum: "out",
  // This server may be partitioned from the leader. If the leader is hung instead, an election starts soon.
  leader_silent: "out",
  // The leader and a quorum are reachable, so the slowness affects the entire ensemble. Moving clients to
  // another server would not help.
  not_committed: "stays",
  // In an ensemble, writes still commit through the other members' disks. A standalone server has nothing to
  // fail over to.
  slow_disk: "stays",
  memory_short: "stays",
  read_only: "stays",
  // Reported for as long as this server is the leader with leaderServes=no. See also `isReady`.
  clients_not_served: "writes",
  // Stay ready, because the other members' certificates may have expired too and plaintext clients still
  // work.
  certificate_expired: "writes",
  stopping: "out",
  ended: "out",
};

/** All health codes. */
export const healthCodes = Object.keys(readinessEffectByCode);

/** Returns whether a server with these health conditions should serve clients. */
export function isReady(codes: readonly string[]): boolean {
  // A read-only server also reports `no_leader`, but is meant to keep serving clients without a leader.
  if (codes.includes("read_only")) return !codes.includes("clients_not_served");
  return codes.every((code) => readinessEffectByCode[code as HealthCode] !== "out");
}

/** Returns whether no health problem affects writes. */
export function canAcceptWrites(codes: readonly HealthCode[]): boolean {
  return codes.every((code) => readinessEffectByCode[code] === "writes");
}

/** A health condition, with a machine-readable code and a human-readable description. */
export interface HealthReason {
  readonly code: HealthCode;
  readonly text: string;
  /** For `no_leader`: whether a voter cannot vote because it may have lost acknowledged writes. */
  readonly possibleDataLoss?: boolean;
}

/** The start of the text for `no_leader`, which is followed by the details. */
export const noLeaderPrefix = "no leader: ";

/** The lifecycle state of a server. */
export type LifecycleState = "starting" | "serving" | "stopping" | "failed" | "stopped";

/** Progress of loading data at startup. */
export interface LoadProgress {
  readonly nodes: number;
  /** Estimated number of nodes in the snapshot, or 0 if unknown. */
  readonly expectedNodes: number;
  /** Number of transactions replayed after the snapshot. Null while the snapshot is being loaded. */
  readonly transactions: number | null;
}

/** The server state that the health check evaluates. All time fields are durations in ms. */
export interface HealthInputs {
  readonly lifecycleState: LifecycleState;
  readonly tickTimeMs: number;
  /** Null if no data is being loaded. */
  readonly loadProgress: LoadProgress | null;
  /** Null on a standalone server. */
  readonly connectivity: Connectivity | null;
  /** How long the oldest in-flight write has been waiting to commit, or 0 if there is none. */
  readonly uncommittedMs: number;
  /** How long the oldest pending log sync has been running, or 0 if there is none. */
  readonly pendingFsyncMs: number;
  /** How close the process is to its memory limit. See `MemoryLevel`. */
  readonly memoryLevel: "enough" | "short" | "full";
  /** Whether the server is in read-only mode because it has no leader. */
  readonly isReadOnly: boolean;
  /** Whether the server accepts clients. False with leaderServes=no, or read-only without local sessions. */
  readonly isServingClients: boolean;
  /** The parties (clients, other servers) to which this server presents an expired certificate. */
  readonly expiredCertificates: readonly CertificateAudience[];
}

export const certificateAudiences = ["clients", "other servers"] as const;

/** Who a certificate is presented to: clients or other servers. */
export type CertificateAudience = (typeof certificateAudiences)[number];

/**
 * Returns the reason that the liveness check fails, or null if the server is running. A leader is not
 * required.
 */
export function checkLiveness(lifecycleState: LifecycleState): HealthReason | null {
  if (lifecycleState === "failed")
    return { code: "ended", text: "the server has failed and is exiting; check the log for details" };
  return lifecycleState === "stopped" ? { code: "ended", text: "the server has stopped" } : null;
}

/** Returns the server's current health problems, most important first. */
export function getHealthReasons(inputs: HealthInputs): readonly HealthReason[] {
  const { lifecycleState, loadProgress, connectivity, tickTimeMs } = inputs;
  const livenessFailure = checkLiveness(lifecycleState);
  if (livenessFailure !== null) return [livenessFailure];
  if (lifecycleState === "stopping") return [{ code: "stopping", text: "the server is stopping" }];
  if (loadProgress !== null) return [{ code: "loading", text: describeLoadProgress(loadProgress) }];
  if (lifecycleState === "starting") return [{ code: "starting", text: "the server is starting" }];
  const timeoutMs = maxUnresponsiveTicks * tickTimeMs;
  return [
    ...(connectivity === null ? [] : checkConnectivity(connectivity, timeoutMs)),
    ...checkRequestProcessing(inputs, timeoutMs),
  ];
}

export function describeLoadProgress({ nodes, expectedNodes, transactions }: LoadProgress): string {
  if (transactions !== null)
    return `loading data: snapshot loaded, ${transactions} transactions replayed so far`;
  const percentText = expectedNodes > nodes ? ` (about ${Math.floor((nodes / expectedNodes) * 100)}%)` : "";
  return `loading data: ${nodes} znodes loaded from the snapshot${percentText}`;
}

function checkConnectivity(connectivity: Connectivity, timeoutMs: number): readonly HealthReason[] {
  switch (connectivity.state) {
    case "looking":
      return checkElection(connectivity);
    case "leading":
      return checkLeaderConnectivity(connectivity, timeoutMs);
    default:
      return checkLearnerConnectivity(connectivity, timeoutMs);
  }
}

function checkElection(connectivity: LookingConnectivity): readonly HealthReason[] {
  const {
    durationMs,
    unresponsiveSids,
    sidsWithoutData = [],
    corruption = null,
    waitReason = null,
  } = connectivity;
  const causes = unresponsiveSids.length === 0 ? [] : [formatUnresponsiveServers(unresponsiveSids)];
  if (sidsWithoutData.length > 0)
    causes.push(`${formatServerList(sidsWithoutData)} cannot vote because of corrupt or missing data`);
  const conflict = connectivity.hasOtherHistory === true ? waitReason : null;
  if (waitReason !== null) causes.push(conflict === null ? waitReason : "the members' histories differ");
  const detail = causes.join("; ") || "the election is in progress";
  const reason = {
    code: "no_leader",
    text: `${noLeaderPrefix}in the LOOKING state for ${formatSeconds(durationMs)}; ${detail}`,
    possibleDataLoss:
      connectivity.isLeaderReported !== true &&
      (sidsWithoutData.length > 0 || connectivity.isAbstaining === true),
  } as const;
  return [
    ...(conflict === null ? [] : [{ code: "other_history", text: conflict } as const]),
    ...(corruption === null ? [] : [{ code: "damaged", text: corruption } as const]),
    reason,
  ];
}

function checkLeaderConnectivity(
  connectivity: LeaderConnectivity,
  timeoutMs: number,
): readonly HealthReason[] {
  const { isEstablished, durationMs, quorumIdleMs, unresponsiveSids } = connectivity;
  if (!isEstablished) {
    const unsyncedText =
      unresponsiveSids.length === 0 ? "" : `; not yet synchronized: ${formatServerList(unresponsiveSids)}`;
    return [
      {
        code: "synchronising",
        text:
          "elected as leader, but still waiting for a quorum after " +
          `${formatSeconds(durationMs)}${unsyncedText}`,
      },
    ];
  }
  if (quorumIdleMs <= timeoutMs) return [];
  const durationText = quorumIdleMs === Infinity ? "" : ` for ${formatSeconds(quorumIdleMs)}`;
  return [
    { code: "no_quorum", text: `quorum lost${durationText}; ${formatUnresponsiveServers(unresponsiveSids)}` },
  ];
}

function checkLearnerConnectivity(
  connectivity: LearnerConnectivity,
  timeoutMs: number,
): readonly HealthReason[] {
  const { state, isEstablished, durationMs, masterSid, masterIdleMs, uncommittedMs } = connectivity;
  // An observer may be attached to a follower rather than to the leader.
  const masterLabel = `the ${state === "following" ? "leader" : "master"} (server ${masterSid})`;
  if (connectivity.isDialing === true) {
    const detail = `not serving for ${formatSeconds(durationMs)}; no connection to ${masterLabel}`;
    return [{ code: "no_leader", text: `${noLeaderPrefix}${detail}`, possibleDataLoss: false }];
  }
  if (!isEstablished)
    return [
      { code: "synchronising", text: `synchronizing with ${masterLabel} for ${formatSeconds(durationMs)}` },
    ];
  const reasons: HealthReason[] = [];
  if (masterIdleMs > timeoutMs)
    reasons.push({
      code: "leader_silent",
      text: `no response from ${masterLabel} for ${formatSeconds(masterIdleMs)}`,
    });
  if (uncommittedMs > timeoutMs) reasons.push(createPendingCommitReason(uncommittedMs));
  return reasons;
}

function checkRequestProcessing(inputs: HealthInputs, timeoutMs: number): readonly HealthReason[] {
  const { uncommittedMs, pendingFsyncMs, memoryLevel, isReadOnly, isServingClients, expiredCertificates } =
    inputs;
  const reasons: HealthReason[] = [];
  if (isReadOnly)
    reasons.push({ code: "read_only", text: "the server is in read-only mode and rejects writes" });
  if (pendingFsyncMs > timeoutMs)
    reasons.push({
      code: "slow_disk",
      text: `transaction log fsync pending for ${formatSeconds(pendingFsyncMs)}`,
    });
  if (uncommittedMs > timeoutMs) reasons.push(createPendingCommitReason(uncommittedMs));
  // Only the leader rejects writes, because a learner must apply everything that is committed.
  const isLearner = inputs.connectivity !== null && inputs.connectivity.state !== "leading";
  const memoryPrefix = `memory is ${memoryLevel === "full" ? "full, so new sessions and" : "low, so"}`;
  if (memoryLevel !== "enough")
    reasons.push({
      code: "memory_short",
      text: isLearner
        ? `${memoryPrefix} new watches are rejected; writes that the leader accepts can exhaust this server's memory`
        : `${memoryPrefix} writes that grow the tree are rejected, as are new watches`,
    });
  if (!isServingClients)
    reasons.push({
      code: "clients_not_served",
      text: isReadOnly
        ? "read-only mode accepts no clients without localSessionsEnabled=true"
        : "the leader does not accept clients (leaderServes=no)",
    });
  for (const audience of expiredCertificates)
    reasons.push({
      code: "certificate_expired",
      text: `the certificate presented to ${audience} has expired, so new TLS connections will fail`,
    });
  return reasons;
}

function createPendingCommitReason(pendingMs: number): HealthReason {
  return {
    code: "not_committed",
    text: `a write has been waiting to commit for ${formatSeconds(pendingMs)}`,
  };
}

export function formatUnresponsiveServers(sids: readonly bigint[]): string {
  return `${formatServerList(sids)} ${sids.length === 1 ? "is" : "are"} unresponsive`;
}

export function formatServerList(sids: readonly bigint[]): string {
  const last = sids.at(-1);
  if (last === undefined) return "the other servers";
  return sids.length === 1 ? `server ${last}` : `servers ${sids.slice(0, -1).join(", ")} and ${last}`;
}

/** Formats a duration in seconds, with one decimal place below 10 s and as a whole number otherwise. */
export function formatSeconds(durationMs: number): string {
  return `${durationMs < 10_000 ? Math.round(durationMs / 100) / 10 : Math.round(durationMs / 1000)} s`;
}

/** A silent leader that this server left early, although it was still running. */
export interface FalseAlarm {
  readonly leaderSid: bigint;
  readonly silentMs: number;
  /** How long this server waits for a silent leader as a result. */
  readonly timeoutMs: number;
  /** False if a short session keeps the timeout at its configured value. */
  readonly isRaised: boolean;
}

export function formatFalseAlarm({ leaderSid, silentMs, timeoutMs, isRaised }: FalseAlarm): string {
  return (
    `this server gave up on server ${leaderSid} as its leader, which responded again after ${silentMs} ms, ` +
    (isRaised
      ? `and now waits ${timeoutMs} ms for a silent leader`
      : `but still waits ${timeoutMs} ms for a silent leader, to protect short sessions`)
  );
}
