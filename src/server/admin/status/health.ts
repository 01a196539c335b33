import {
  certificateAudiences,
  checkLiveness,
  getHealthReasons,
  isReady,
  type CertificateAudience,
  type Connectivity,
  type HealthCode,
  type HealthInputs,
  type HealthReason,
  type LoadProgress,
} from "../../../core/metrics/healthChecks.ts";
import { getRoleName } from "../../../core/metrics/serverView.ts";
import type { MemoryState } from "../../../core/requests/limits/lowMemory.ts";
import { monotonicMs, wallMs } from "../../../node/realTime.ts";
import type { AuditStatus } from "../../log/auditLog.ts";
import type { ServerContext } from "../../runtime/context.ts";
import type { DisconnectTracker } from "../../runtime/disconnectTracker.ts";
import type { UsageByLimit } from "../../runtime/limits/memoryMonitor.ts";
import { getPackageVersion } from "../../runtime/productVersion.ts";
import type { ServerAddress } from "../../runtime/serverAddress.ts";
import { DataAccess } from "./dataAccess.ts";
import {
  getHealthWarnings,
  getReconnectWarnings,
  type ClientRejection,
  type HealthWarning,
  type SlowSync,
} from "./healthWarnings.ts";

/** The components from which server health is computed. Reading them is cheap and has no side effects. */
export interface HealthSources {
  readonly context: Pick<ServerContext, "clock" | "config" | "lifecycle" | "stateMachines">;
  readonly clients: {
    readonly address: ServerAddress;
    readonly lastRejection?: ClientRejection | null;
    readonly disconnects?: Pick<DisconnectTracker, "countByCode" | "getLoops">;
  };
  readonly unlistedObserver?: { readonly waitingReason: string | null } | undefined;
  readonly disk: { readonly pendingSyncMs: number; readonly slowSyncs?: readonly SlowSync[] };
  readonly auditLog?: { readonly status: AuditStatus | null } | null;
  /** Tells when the connection to another member was lost, if it has not voted since. */
  readonly electionHistory?: { getMsSinceLoss(sid: bigint): number | null };
  readonly memoryMonitor: { readonly state: MemoryState; getUsageByLimit(): UsageByLimit };
  /**
   * Expiration times of this server's certificates, in ms since 1970. Infinity if there is no certificate.
   */
  getCertificateExpiries(): CertificateExpiries;
  /** Returns the progress of the current data load, or null if no data is being loaded. */
  getLoadProgress(): LoadProgress | null;
}

export type CertificateExpiries = Readonly<Record<CertificateAudience, number>>;

/**
 * Identifies the responding server, so that `zabra healthcheck` can verify that it reached the intended
 * server.
 */
export interface HealthIdentity {
  /** The ID from `myid`, or 0 on a standalone server. */
  readonly serverId: number;
  /** The client ports as reported by the `conf` command, or -1 if not configured. */
  readonly clientPort: number;
  readonly secureClientPort: number;
  /** `standalone`, `leader`, `follower`, `observer`, `read-only` or `looking`. */
  readonly role: string;
}

/** A disconnect caused by a lease. `cause` names the side that did not respond. */
export interface LeaseDisconnect {
  readonly ageMs: number;
  readonly cause: "quorum" | "client";
}

/**
 * The JSON response of /livez and /readyz. `codes` and `reasons` are parallel arrays with one element per
 * reason. The codes are stable, and the reasons are human-readable.
 */
export type HealthResponse = HealthIdentity & {
  readonly reasons: readonly string[];
  readonly codes: readonly HealthCode[];
  /** Present only with the code `no_leader`. See `HealthReason`. */
  readonly possibleDataLoss?: boolean;
  /** Present in /readyz after a disconnect caused by a lease. It does not affect readiness. */
  readonly lastLeaseDisconnect?: LeaseDisconnect;
  /** Present in /readyz if there are any. */
  readonly warnings?: readonly HealthWarning[];
} & ({ readonly live: boolean } | { readonly ready: boolean });

/**
 * Reports whether the process is alive. Liveness does not depend on having a leader. Any response proves that
 * the event loop is running.
 */
export function getLiveness(sources: HealthSources): HealthResponse {
  const reason = checkLiveness(sources.context.lifecycle.state);
  return {
    live: reason === null,
    ...toReasonFields(reason === null ? [] : [reason]),
    ...getIdentity(sources),
  };
}

/**
 * Reports whether clients should be routed to this server. Load balancers and Kubernetes stop sending traffic
 * to a server that is not ready, so the server reports ready unless another server would serve clients
 * better. The response lists all active health conditions, even if the server is ready.
 */
export function getReadiness(sources: HealthSources, isPublic = false): HealthResponse {
  // Refresh the cached clock, which otherwise holds the time of the last processed event.
  sources.context.clock.update();
  const inputs = collectHealthInputs(sources, isPublic);
  let conditions = getHealthReasons(inputs);
  const waitingReason = sources.unlistedObserver?.waitingReason;
  if (waitingReason)
    conditions = [
      { code: "synchronising", text: waitingReason },
      ...conditions.filter(({ code }) => code !== "synchronising"),
    ];
  const reasonFields = toReasonFields(conditions);
  const { stateMachines, clock } = sources.context;
  const warnings = getHealthWarnings({
    monotonicMs: monotonicMs(),
    wallMs: wallMs(),
    lastRejection: sources.clients.lastRejection ?? null,
    slowSyncs: sources.disk.slowSyncs ?? [],
    auditStatus: sources.auditLog?.status ?? null,
    connectivity: inputs.connectivity,
    falseAlarm: stateMachines.peer?.falseAlarm ?? null,
    highSequence: stateMachines.core?.prep.sequenceLimit.findHighestCounter() ?? null,
    certificateExpiries: sources.getCertificateExpiries(),
  }).concat(checkClients(sources, isPublic));
  const response = {
    ready: isReady(reasonFields.codes),
    ...reasonFields,
    ...getIdentity(sources),
    ...(warnings.length === 0 ? {} : { warnings }),
  };
  const disconnect = stateMachines.core?.metrics.lastLeaseDisconnect ?? null;
  if (disconnect === null) return response;
  const ageMs = Math.round(clock.monotonicMs - disconnect.timeMs);
  return { ...response, lastLeaseDisconnect: { ageMs, cause: disconnect.cause } };
}

/** Reveals no more than `top_clients` and `hot_paths` do without credentials. */
function checkClients(sources: HealthSources, isPublic: boolean): HealthWarning[] {
  const { core } = sources.context.stateMachines;
  // The client port reveals no addresses, and `zabra observe` requires credentials for those commands.
  const isRedacted = isPublic || sources.unlistedObserver !== undefined;
  return getReconnectWarnings(
    sources.clients.disconnects?.getLoops() ?? [],
    isRedacted
      ? null
      : (path) =>
          core === null ? null : new DataAccess(core, sources.context.config, []).findListablePath(path),
  );
}

/** Returns the response to the four-letter command `hlth`. Any client can read it, so it names no files. */
export function getPublicHealth(sources: HealthSources): HealthResponse & { readonly version: string } {
  return { ...getReadiness(sources, true), version: getPackageVersion() };
}

/** Returns the HTTP status for a health response: 200 or 503. */
export function getHealthStatusCode(response: HealthResponse): 200 | 503 {
  return isHealthy(response) ? 200 : 503;
}

/**
 * Formats a health response as plain text: `ready`, `live`, `not ready` or `not live`, followed by one line
 * per reason.
 */
export function formatHealth(response: HealthResponse): string {
  const label = "ready" in response ? "ready" : "live";
  return [isHealthy(response) ? label : `not ${label}`, ...response.reasons, ""].join("\n");
}

function isHealthy(response: HealthResponse): boolean {
  return "ready" in response ? response.ready : response.live;
}

function toReasonFields(
  conditions: readonly HealthReason[],
): Pick<HealthResponse, "reasons" | "codes" | "possibleDataLoss"> {
  const possibleDataLoss = conditions.find(({ code }) => code === "no_leader")?.possibleDataLoss;
  return {
    reasons: conditions.map(({ text }) => text),
    codes: conditions.map(({ code }) => code),
    ...(possibleDataLoss === undefined ? {} : { possibleDataLoss }),
  };
}

function getIdentity({ context, clients }: HealthSources): HealthIdentity {
  const { port, securePort } = clients.address;
  return {
    serverId: Number(context.config.ensemble?.sid ?? 0n),
    clientPort: port,
    secureClientPort: securePort,
    role: getRoleName(context.stateMachines, context.config.ensemble !== null),
  };
}

function collectHealthInputs(sources: HealthSources, isPublic: boolean): HealthInputs {
  const { context, disk, memoryMonitor } = sources;
  const expiries = sources.getCertificateExpiries();
  const { config, lifecycle, stateMachines } = context;
  const { core } = stateMachines;
  const isReadOnly = core?.role.kind === "readOnly";
  const isLeader = core?.role.kind === "leader";
  return {
    lifecycleState: lifecycle.state,
    tickTimeMs: config.sessions.tickTimeMs,
    loadProgress: sources.getLoadProgress(),
    connectivity: getConnectivity(sources, isPublic),
    uncommittedMs: core?.uncommittedMs ?? 0,
    pendingFsyncMs: disk.pendingSyncMs,
    memoryLevel: memoryMonitor.state.level,
    isReadOnly,
    isServingClients: isReadOnly
      ? core.localSessions !== null
      : !isLeader || config.ensemble?.leaderServes !== false,
    expiredCertificates: certificateAudiences.filter((audience) => expiries[audience] <= wallMs()),
  };
}

/** Time for which an election connection may be down before its voter counts as unresponsive. */
export const reconnectGracePeriodMs = 1500;

function getConnectivity(
  { context, electionHistory }: HealthSources,
  isPublic: boolean,
): Connectivity | null {
  const { peer } = context.stateMachines;
  const connectivity = peer?.getConnectivity() ?? null;
  if (peer === null || connectivity?.state !== "looking") return connectivity;
  // The peer knows which voters have not responded in this election, but not which have gone down since.
  const lostSids = [...peer.config.votingMembers].filter(
    (sid) => (electionHistory?.getMsSinceLoss(sid) ?? 0) > reconnectGracePeriodMs,
  );
  const isCorruptionHidden = isPublic && typeof connectivity.corruption === "string";
  return {
    ...connectivity,
    unresponsiveSids: [...new Set([...connectivity.unresponsiveSids, ...lostSids])].sort((a, b) =>
      Number(a - b),
    ),
    ...(isCorruptionHidden ? { corruption: "this server's data is corrupt, so it does not vote" } : {}),
  };
}
