import {
  healthReasons,
  isReady,
  whyNotLive,
  certificateUsers,
  type CertificateUser,
  type HealthCode,
  type HealthFacts,
  type HealthReason,
  type LoadProgress,
} from "../../core/stats/healthReasons.ts";
import type { MemoryState } from "../../core/server/clients/memoryRoom.ts";
import type { ServerAddress } from "../running/serverAddress.ts";
import { wallMs } from "../../node/realTime.ts";
import type { ServerContext } from "../running/serverContext.ts";
import { roleName } from "../../core/stats/roleName.ts";

/**
 * The parts of a server that its health depends on. Reading them costs next to nothing and writes nothing.
 */
export interface HealthSources {
  readonly context: Pick<ServerContext, "clock" | "config" | "life" | "machines">;
  readonly clients: { readonly address: ServerAddress };
  readonly guest?: { readonly waitingReason: string | null } | undefined;
  readonly disk: { readonly syncingMs: number };
  readonly memory: { readonly state: MemoryState };
  /** When the certificates of this server end, in ms since 1970. Infinity without one. */
  certificateEnds(): CertificateEnds;
  /** Null if no data is being loaded. */
  loading(): LoadProgress | null;
}

export type CertificateEnds = Readonly<Record<CertificateUser, number>>;

/** Which server answers. A health check compares it with the configuration. */
export interface HealthIdentity {
  /** The number in `myid`; 0 on a standalone server. */
  readonly serverId: number;
  /** Ports as in `conf`: -1 means none. */
  readonly clientPort: number;
  readonly secureClientPort: number;
  /** `standalone`, `leader`, `follower`, `observer`, `read-only` or `looking`. */
  readonly role: string;
}

/**
 * The answer to /livez and /readyz, as JSON has it. `codes` and `reasons` have one element each for every
 * reason. Codes are stable, and reasons are for people.
 */
export type HealthAnswer = HealthIdentity & {
  readonly reasons: readonly string[];
  readonly codes: readonly HealthCode[];
} & ({ readonly live: boolean } | { readonly ready: boolean });

/** Tells whether the process works, with or without a leader. An answer proves that the event loop turns. */
export function liveness(sources: HealthSources): HealthAnswer {
  const why = whyNotLive(sources.context.life.state);
  return { live: why === null, ...reasonsOf(why === null ? [] : [why]), ...identityOf(sources) };
}

/**
 * Tells whether clients should be sent to this server. Balancers and Kubernetes take "not ready" as an order.
 * So a server is ready unless another one would do better, and its reasons for concern are named anyway.
 */
export function readiness(sources: HealthSources): HealthAnswer {
  // Ages are measured from this moment, not from the last input.
  sources.context.clock.enter();
  let why = healthReasons(factsOf(sources));
  const text = sources.guest?.waitingReason;
  if (text) why = [{ code: "synchronising", text }, ...why.filter(({ code }) => code !== "synchronising")];
  const reasons = reasonsOf(why);
  return { ready: isReady(reasons.codes), ...reasons, ...identityOf(sources) };
}

/** Returns the HTTP status of an answer: 200, or 503. */
export function healthStatus(answer: HealthAnswer): 200 | 503 {
  return isWell(answer) ? 200 : 503;
}

/** Returns the answer as text: `ready`, `live` or their contrary, and one line for each reason. */
export function healthText(answer: HealthAnswer): string {
  const word = "ready" in answer ? "ready" : "live";
  return [isWell(answer) ? word : `not ${word}`, ...answer.reasons, ""].join("\n");
}

function isWell(answer: HealthAnswer): boolean {
  return "ready" in answer ? answer.ready : answer.live;
}

function reasonsOf(why: readonly HealthReason[]): Pick<HealthAnswer, "reasons" | "codes"> {
  return { reasons: why.map(({ text }) => text), codes: why.map(({ code }) => code) };
}

function identityOf({ context, clients }: HealthSources): HealthIdentity {
  const { port, securePort } = clients.address;
  return {
    serverId: Number(context.config.ensemble?.sid ?? 0n),
    clientPort: port,
    secureClientPort: securePort,
    role: roleName(context.machines),
  };
}

function factsOf(sources: HealthSources): HealthFacts {
  const { context, disk, memory } = sources;
  const ends = sources.certificateEnds();
  const { config, life, machines } = context;
  const { core, peer } = machines;
  const isLeader = core?.role.kind === "leader";
  return {
    life: life.state,
    tickTimeMs: config.sessions.tickTimeMs,
    loading: sources.loading(),
    contact: peer?.contact() ?? null,
    uncommittedMs: core?.uncommittedMs ?? 0,
    syncingMs: disk.syncingMs,
    memory: memory.state.level,
    isReadOnly: core?.role.kind === "readOnly",
    servesClients: !isLeader || config.ensemble?.leaderServes !== false,
    expiredFor: certificateUsers.filter((user) => ends[user] <= wallMs()),
  };
}
