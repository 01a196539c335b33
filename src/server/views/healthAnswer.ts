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
import type { ServerAddress } from "../runtime/serverAddress.ts";
import { wallMs } from "../../node/realTime.ts";
import type { ServerContext } from "../runtime/serverContext.ts";
import { roleName } from "../../core/stats/roleName.ts";

/** The server components that determine its health. Reading them is cheap and has no side effects. */
export interface HealthSources {
  readonly context: Pick<ServerContext, "clock" | "config" | "life" | "machines">;
  readonly clients: { readonly address: ServerAddress };
  readonly guest?: { readonly waitingReason: string | null } | undefined;
  readonly disk: { readonly syncingMs: number };
  readonly memory: { readonly state: MemoryState };
  /**
   * Expiration times of this server's certificates, in ms since 1970. Infinity if there is no certificate.
   */
  certificateEnds(): CertificateEnds;
  /** Null if no data is being loaded. */
  loading(): LoadProgress | null;
}

export type CertificateEnds = Readonly<Record<CertificateUser, number>>;

/** Identifies the responding server. A health check compares this with the configuration. */
export interface HealthIdentity {
  /** The ID from `myid`, or 0 on a standalone server. */
  readonly serverId: number;
  /** Ports as in `conf`: -1 means none. */
  readonly clientPort: number;
  readonly secureClientPort: number;
  /** `standalone`, `leader`, `follower`, `observer`, `read-only` or `looking`. */
  readonly role: string;
}

/**
 * The JSON response of /livez and /readyz. `codes` and `reasons` are parallel arrays with one element per
 * reason. The codes are stable, and the reasons are human-readable.
 */
export type HealthAnswer = HealthIdentity & {
  readonly reasons: readonly string[];
  readonly codes: readonly HealthCode[];
} & ({ readonly live: boolean } | { readonly ready: boolean });

/**
 * Reports whether the process is alive, whether or not there is a leader. Any response proves that the event
 * loop is running.
 */
export function liveness(sources: HealthSources): HealthAnswer {
  const why = whyNotLive(sources.context.life.state);
  return { live: why === null, ...reasonsOf(why === null ? [] : [why]), ...identityOf(sources) };
}

/**
 * Reports whether clients should be routed to this server. Load balancers and Kubernetes stop sending traffic
 * to a server that is not ready. A server therefore reports ready unless another server would serve clients
 * better, and lists any concerns in either case.
 */
export function readiness(sources: HealthSources): HealthAnswer {
  // Update the clock, so that ages are measured from now rather than from the last input.
  sources.context.clock.enter();
  let why = healthReasons(factsOf(sources));
  const text = sources.guest?.waitingReason;
  if (text) why = [{ code: "synchronising", text }, ...why.filter(({ code }) => code !== "synchronising")];
  const reasons = reasonsOf(why);
  return { ready: isReady(reasons.codes), ...reasons, ...identityOf(sources) };
}

/** Returns the HTTP status for a health response: 200 or 503. */
export function healthStatus(answer: HealthAnswer): 200 | 503 {
  return isWell(answer) ? 200 : 503;
}

/**
 * Formats a health response as plain text: `ready`, `live`, `not ready` or `not live`, followed by one line
 * per reason.
 */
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
