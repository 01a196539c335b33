import type { Contact, LeadingContact, LearningContact, LookingContact } from "./quorumContact.ts";

/** Number of ticks without a response or progress after which a server is considered not ready. */
export const silentTicksMax = 2;

/**
 * Stable identifiers for the health conditions that a server reports to operators. Monitoring may depend on
 * them.
 */
export type HealthCode =
  | "starting"
  | "loading"
  | "damaged"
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
 * - `out`: another server can serve clients better, so load balancers and Kubernetes should take this one out
 *   of service.
 * - `stays`: writes may fail, but no other server is known to be healthier. These problems often affect all
 *   members at the same time, and taking them all out of service would also prevent reads and deletes.
 * - `writes`: writes succeed, and the condition is only of interest to operators.
 */
const effectByCode: Readonly<Record<HealthCode, "out" | "stays" | "writes">> = {
  starting: "out",
  loading: "out",
  damaged: "out",
  no_leader: "out",
  synchronising: "out",
  // The leader may be partitioned from the other members, which then elect a new leader.
  no_quorum: "out",
  // This server may be partitioned. If the leader is hung instead, all members soon start an election.
  leader_silent: "out",
  // The server can reach its leader and a quorum, so the entire ensemble is slow.
  not_committed: "stays",
  // Writes still commit through the other members' disks. A standalone server has no other members to fail
  // over to.
  slow_disk: "stays",
  memory_short: "stays",
  read_only: "stays",
  // A leader with leaderServes=no reports this for as long as it is the leader.
  clients_not_served: "writes",
  // TLS clients would fail in the same way on members with equally old certificates. Other clients are still
  // served.
  certificate_expired: "writes",
  stopping: "out",
  ended: "out",
};

/** All codes. */
export const healthCodes = Object.keys(effectByCode);

/** Returns whether a server with these health conditions should serve clients. */
export function isReady(codes: readonly HealthCode[]): boolean {
  // Read-only mode implies that there is no leader, but its purpose is to keep serving clients in that state.
  return codes.includes("read_only") || codes.every((code) => effectByCode[code] !== "out");
}

/** Returns whether a write would currently succeed. */
export function takesWrites(codes: readonly HealthCode[]): boolean {
  return codes.every((code) => effectByCode[code] === "writes");
}

/** A health condition, with a machine-readable code and a human-readable description. */
export interface HealthReason {
  readonly code: HealthCode;
  readonly text: string;
}

/** The lifecycle state of a server. */
export type LifeState = "starting" | "serving" | "stopping" | "failed" | "stopped";

/** Progress of loading data at startup. */
export interface LoadProgress {
  readonly nodes: number;
  /** Estimated number of nodes in the snapshot, or 0 if unknown. */
  readonly expectedNodes: number;
  /** Number of transactions replayed after the snapshot. Null while the snapshot is being loaded. */
  readonly transactions: number | null;
}

/** The inputs to the health check. Times are durations in ms. */
export interface HealthFacts {
  readonly life: LifeState;
  readonly tickTimeMs: number;
  /** Null if no data is being loaded. */
  readonly loading: LoadProgress | null;
  /** Null on a standalone server. */
  readonly contact: Contact | null;
  /** How long the oldest in-flight write has been waiting to commit, or 0 if there is none. */
  readonly uncommittedMs: number;
  /** How long the oldest pending log sync has been running, or 0 if there is none. */
  readonly syncingMs: number;
  /** See `MemoryLevel`. */
  readonly memory: "enough" | "short" | "full";
  /** Whether only reads are served, because there is no leader. */
  readonly isReadOnly: boolean;
  /** False for a leader with leaderServes=no. */
  readonly servesClients: boolean;
  /** The parties to which this server presents an expired certificate. */
  readonly expiredFor: readonly CertificateUser[];
}

export const certificateUsers = ["clients", "other servers"] as const;

/** A party that verifies one of this server's certificates. */
export type CertificateUser = (typeof certificateUsers)[number];

/** Returns the reason that the server is not live, or null if it is running, with or without a leader. */
export function whyNotLive(life: LifeState): HealthReason | null {
  if (life === "failed") return { code: "ended", text: "the server has failed and is exiting; see its log" };
  return life === "stopped" ? { code: "ended", text: "the server has ended" } : null;
}

/** Returns the server's current health problems, most important first. */
export function healthReasons(facts: HealthFacts): readonly HealthReason[] {
  const { life, loading, contact, tickTimeMs } = facts;
  const ended = whyNotLive(life);
  if (ended !== null) return [ended];
  if (life === "stopping") return [{ code: "stopping", text: "the server is stopping" }];
  if (loading !== null) return [{ code: "loading", text: loadingText(loading) }];
  if (life === "starting") return [{ code: "starting", text: "the server is starting" }];
  const patienceMs = silentTicksMax * tickTimeMs;
  return [
    ...(contact === null ? [] : whyNotInTouch(contact, patienceMs)),
    ...whyNotServed(facts, patienceMs),
  ];
}

function loadingText({ nodes, expectedNodes, transactions }: LoadProgress): string {
  if (transactions !== null)
    return `loading data: the snapshot is loaded, and ${transactions} transactions have been replayed`;
  const share = expectedNodes > nodes ? `, about ${Math.floor((nodes / expectedNodes) * 100)} %` : "";
  return `loading data: ${nodes} znodes of the snapshot so far${share}`;
}

function whyNotInTouch(contact: Contact, patienceMs: number): readonly HealthReason[] {
  switch (contact.state) {
    case "looking":
      return whyNoLeader(contact);
    case "leading":
      return whyLeaderAlone(contact, patienceMs);
    default:
      return whyLearnerAlone(contact, patienceMs);
  }
}

function whyNoLeader(contact: LookingContact): readonly HealthReason[] {
  const { forMs, silent, withoutData = [], damage = null, waitReason = null } = contact;
  const causes = silent.length === 0 ? [] : [silentText(silent)];
  if (withoutData.length > 0)
    causes.push(`cannot vote because of corrupt or missing data: ${named(withoutData)}`);
  if (waitReason !== null) causes.push(waitReason);
  const why = causes.join("; ") || "the election is in progress";
  const reason = { code: "no_leader", text: `no leader: looking for ${seconds(forMs)}; ${why}` } as const;
  return damage === null ? [reason] : [{ code: "damaged", text: damage }, reason];
}

function whyLeaderAlone(contact: LeadingContact, patienceMs: number): readonly HealthReason[] {
  const { isEstablished, forMs, quorumSilentMs, silent } = contact;
  if (!isEstablished) {
    const missing = silent.length === 0 ? "" : `; not synchronized: ${named(silent)}`;
    return [{ code: "synchronising", text: `elected, waiting for a quorum for ${seconds(forMs)}${missing}` }];
  }
  if (quorumSilentMs <= patienceMs) return [];
  const time = quorumSilentMs === Infinity ? "" : ` for ${seconds(quorumSilentMs)}`;
  return [{ code: "no_quorum", text: `quorum lost${time}; ${silentText(silent)}` }];
}

function whyLearnerAlone(contact: LearningContact, patienceMs: number): readonly HealthReason[] {
  const { state, isEstablished, forMs, masterSid, masterSilentMs, uncommittedMs } = contact;
  // An observer may be attached to a follower rather than to the leader.
  const master = `the ${state === "following" ? "leader" : "master"} (server ${masterSid})`;
  if (!isEstablished)
    return [{ code: "synchronising", text: `synchronizing with ${master} for ${seconds(forMs)}` }];
  const reasons: HealthReason[] = [];
  if (masterSilentMs > patienceMs)
    reasons.push({
      code: "leader_silent",
      text: `no response from ${master} for ${seconds(masterSilentMs)}`,
    });
  if (uncommittedMs > patienceMs) reasons.push(notCommitted(uncommittedMs));
  return reasons;
}

function whyNotServed(facts: HealthFacts, patienceMs: number): readonly HealthReason[] {
  const { uncommittedMs, syncingMs, memory, isReadOnly, servesClients, expiredFor } = facts;
  const reasons: HealthReason[] = [];
  if (isReadOnly) reasons.push({ code: "read_only", text: "read-only mode: only reads are served" });
  if (syncingMs > patienceMs)
    reasons.push({
      code: "slow_disk",
      text: `transaction log fsync pending for ${seconds(syncingMs)}`,
    });
  if (uncommittedMs > patienceMs) reasons.push(notCommitted(uncommittedMs));
  if (memory !== "enough")
    reasons.push({
      code: "memory_short",
      text: `memory is ${memory === "full" ? "full: new sessions and" : "low:"} writes that grow the tree are rejected`,
    });
  if (!servesClients)
    reasons.push({
      code: "clients_not_served",
      text: "the leader does not accept clients (leaderServes=no)",
    });
  for (const user of expiredFor)
    reasons.push({
      code: "certificate_expired",
      text: `the certificate for ${user} has expired: they cannot open new TLS connections`,
    });
  return reasons;
}

function notCommitted(ms: number): HealthReason {
  return { code: "not_committed", text: `commit pending for ${seconds(ms)}` };
}

function silentText(sids: readonly bigint[]): string {
  return `${named(sids)} ${sids.length === 1 ? "is" : "are"} unresponsive`;
}

function named(sids: readonly bigint[]): string {
  const last = sids.at(-1);
  if (last === undefined) return "the other servers";
  return sids.length === 1 ? `server ${last}` : `servers ${sids.slice(0, -1).join(", ")} and ${last}`;
}

/** Formats a duration in seconds, with one decimal place below 10 s and as a whole number otherwise. */
function seconds(ms: number): string {
  return `${ms < 10_000 ? Math.round(ms / 100) / 10 : Math.round(ms / 1000)} s`;
}
