import type { Contact, LeadingContact, LearningContact, LookingContact } from "./quorumContact.ts";

/** Ticks without an answer, or without progress, after which a server does not count as ready. */
export const silentTicksMax = 2;

/** Stable names of everything that operators should know of a server. Monitoring may depend on them. */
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
 * What a code means for others:
 * - `out`: another server does better, so balancers and Kubernetes should take this one out of service.
 * - `stays`: a write may fail, but no other server is known to do better. Often all members have the same
 *   trouble at once. If all were out of service, nobody could even read, or delete something.
 * - `writes`: writes succeed. Only operators need to know.
 */
const effectByCode: Readonly<Record<HealthCode, "out" | "stays" | "writes">> = {
  starting: "out",
  loading: "out",
  damaged: "out",
  no_leader: "out",
  synchronising: "out",
  // The leader may be cut off from others, who elect a new one.
  no_quorum: "out",
  // This server may be cut off. If the leader hangs instead, all look for a new one soon.
  leader_silent: "out",
  // The server is in touch with its leader and a quorum, so the whole ensemble is slow.
  not_committed: "stays",
  // Writes are committed by the disks of the others. A standalone server has no others.
  slow_disk: "stays",
  memory_short: "stays",
  read_only: "stays",
  // A leader with leaderServes=no is like this for as long as it leads.
  clients_not_served: "writes",
  // Clients with TLS get the same answer from members whose certificates are as old. Others are served.
  certificate_expired: "writes",
  stopping: "out",
  ended: "out",
};

/** All codes. */
export const healthCodes = Object.keys(effectByCode);

/** Whether a server should serve clients, although there are these reasons for concern. */
export function isReady(codes: readonly HealthCode[]): boolean {
  // In read-only mode there is no leader. This mode exists to serve clients all the same.
  return codes.includes("read_only") || codes.every((code) => effectByCode[code] !== "out");
}

/** Whether a write would succeed now. */
export function takesWrites(codes: readonly HealthCode[]): boolean {
  return codes.every((code) => effectByCode[code] === "writes");
}

/** A reason for programs and for people. */
export interface HealthReason {
  readonly code: HealthCode;
  readonly text: string;
}

/** State of a server from start to end. */
export type LifeState = "starting" | "serving" | "stopping" | "failed" | "stopped";

/** How far the data of a starting server is loaded. */
export interface LoadProgress {
  readonly nodes: number;
  /** About how many nodes the snapshot has; 0 if unknown. */
  readonly expectedNodes: number;
  /** Number of transactions replayed after the snapshot. Null while the snapshot is being loaded. */
  readonly transactions: number | null;
}

/** Everything that health depends on. Times are ages in ms. */
export interface HealthFacts {
  readonly life: LifeState;
  readonly tickTimeMs: number;
  /** Null if no data is being loaded. */
  readonly loading: LoadProgress | null;
  /** Null on a standalone server. */
  readonly contact: Contact | null;
  /** Time for which the oldest write has waited for its commit; 0 if there is none. */
  readonly uncommittedMs: number;
  /** Duration so far of the oldest sync of the log that is not finished; 0 if there is none. */
  readonly syncingMs: number;
  /** See `MemoryLevel`. */
  readonly memory: "enough" | "short" | "full";
  /** Whether only reads are served, because there is no leader. */
  readonly isReadOnly: boolean;
  /** False for a leader with leaderServes=no. */
  readonly servesClients: boolean;
  /** To whom this server shows a certificate that has expired. */
  readonly expiredFor: readonly CertificateUser[];
}

export const certificateUsers = ["clients", "other servers"] as const;

/** Who checks a certificate of this server. */
export type CertificateUser = (typeof certificateUsers)[number];

/** Returns why the server does not work at all. Null if it works, with or without a leader. */
export function whyNotLive(life: LifeState): HealthReason | null {
  if (life === "failed") return { code: "ended", text: "the server has failed and is exiting; see its log" };
  return life === "stopped" ? { code: "ended", text: "the server has ended" } : null;
}

/** Returns what is not as it should be, the most important reason first. */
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
  // An observer may learn from a follower.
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

/** Returns a time for people: whole seconds from 10 s on, tenths below. */
function seconds(ms: number): string {
  return `${ms < 10_000 ? Math.round(ms / 100) / 10 : Math.round(ms / 1000)} s`;
}
