import {
  certificateAudiences,
  formatFalseAlarm,
  formatUnresponsiveServers,
  type CertificateAudience,
  type Connectivity,
  type FalseAlarm,
} from "../../../core/metrics/healthChecks.ts";
import { maxSequence } from "../../../core/requests/writes/sequenceLimit.ts";
import type { AuditStatus } from "../../log/auditLog.ts";
import { describeDisconnect, type DisconnectCode } from "../../runtime/disconnects.ts";
import { loopWindowMs, minLoopDisconnects, type ReconnectLoop } from "../../runtime/disconnectTracker.ts";

/** Stable identifiers for problems that affect neither readiness nor whether a write succeeds. */
export const warningCodes = [
  "clients_rejected",
  "slow_fsyncs",
  "voters_missing",
  "certificate_expiring",
  "leader_timeout_raised",
  "client_reconnecting",
  "sequence_high",
  "audit_slow",
  "audit_incomplete",
] as const;
export type WarningCode = (typeof warningCodes)[number];

export interface HealthWarning {
  readonly code: WarningCode;
  /** In the response to `hlth`, which any client can read, this text names no files, addresses or znodes. */
  readonly text: string;
  /** Present only with the code `client_reconnecting`. */
  readonly reason?: DisconnectCode;
}

/** A client connection that the server closed because of a limit. */
export interface ClientRejection {
  /** On the monotonic clock. */
  readonly timeMs: number;
  readonly limit: string;
}

/** A log sync that exceeded `fsync.warningthresholdms`. */
export interface SlowSync {
  /** On the monotonic clock. */
  readonly timeMs: number;
  readonly elapsedMs: number;
}

export interface WarningInputs {
  readonly monotonicMs: number;
  readonly wallMs: number;
  readonly lastRejection: ClientRejection | null;
  /** The last `minSlowSyncs` slow syncs, oldest first. */
  readonly slowSyncs: readonly SlowSync[];
  readonly auditStatus: AuditStatus | null;
  readonly connectivity: Connectivity | null;
  readonly falseAlarm: FalseAlarm | null;
  /** See `SequenceLimit.findHighestCounter`. */
  readonly highSequence: number | null;
  readonly certificateExpiries: Readonly<Record<CertificateAudience, number>>;
}

/** How long an event causes a warning. */
const recentMs = 60_000;
/** Fewer slow syncs than this are a hiccup rather than a slow disk. */
export const minSlowSyncs = 3;
/** A burst of entries causes a shorter backlog even on a fast disk. */
const minAuditBehindMs = 2000;
/** The same period as in the alert ZooKeeperCertificateEnds. */
const certificateWarningMs = 14 * 86_400_000;

export function getHealthWarnings(inputs: WarningInputs): HealthWarning[] {
  const { monotonicMs, wallMs, lastRejection, slowSyncs, connectivity, certificateExpiries } = inputs;
  const formatAge = (timeMs: number): string => `${Math.round((monotonicMs - timeMs) / 1000)} s ago`;
  const warnings: HealthWarning[] = [];
  if (lastRejection !== null && monotonicMs - lastRejection.timeMs < recentMs)
    warnings.push({
      code: "clients_rejected",
      text: `a new client was rejected ${formatAge(lastRejection.timeMs)} because of ${lastRejection.limit}`,
    });
  if (slowSyncs.length >= minSlowSyncs && monotonicMs - slowSyncs[0].timeMs < recentMs) {
    const { timeMs, elapsedMs } = slowSyncs[slowSyncs.length - 1];
    warnings.push({
      code: "slow_fsyncs",
      text: `the disk of the transaction log is slow: an fsync took ${Math.round(elapsedMs)} ms, ${formatAge(timeMs)}`,
    });
  }
  if (
    connectivity?.state === "leading" &&
    connectivity.isEstablished &&
    connectivity.unresponsiveSids.length > 0
  )
    warnings.push({ code: "voters_missing", text: formatUnresponsiveServers(connectivity.unresponsiveSids) });
  if (inputs.falseAlarm !== null)
    warnings.push({ code: "leader_timeout_raised", text: formatFalseAlarm(inputs.falseAlarm) });
  if (inputs.highSequence !== null)
    warnings.push({
      code: "sequence_high",
      text: `a znode's sequence counter is at ${inputs.highSequence}, and sequential creates under it fail from ${maxSequence} on`,
    });
  for (const audience of certificateAudiences) {
    const expiryMs = certificateExpiries[audience];
    if (expiryMs > wallMs && expiryMs - wallMs < certificateWarningMs)
      warnings.push({
        code: "certificate_expiring",
        text: `the certificate that the running server presents to ${audience} expires at ${new Date(expiryMs).toISOString()}`,
      });
  }
  return warnings.concat(getAuditWarnings(inputs));
}

function getAuditWarnings({ auditStatus, monotonicMs }: WarningInputs): HealthWarning[] {
  if (auditStatus === null) return [];
  const { behindSinceMs, isFailing, lastLossMs } = auditStatus;
  const warnings: HealthWarning[] = [];
  if (behindSinceMs !== null && monotonicMs - behindSinceMs >= minAuditBehindMs)
    warnings.push({ code: "audit_slow", text: "the disk of the audit file is slow, which can delay writes" });
  const lossAgeMs = monotonicMs - (lastLossMs ?? -Infinity);
  const problems = [
    ...(isFailing ? ["cannot be written"] : []),
    ...(lossAgeMs < recentMs ? [`lost entries ${Math.round(lossAgeMs / 1000)} s ago`] : []),
  ];
  if (problems.length > 0)
    warnings.push({ code: "audit_incomplete", text: `the audit file ${problems.join(", and ")}` });
  return warnings;
}

/**
 * Returns a warning for each client that keeps reconnecting.
 *
 * @param toVisiblePath See `describeDisconnect`. If null, the warnings name neither addresses nor paths.
 */
export function getReconnectWarnings(
  loops: readonly ReconnectLoop[],
  toVisiblePath: ((path: string) => string | null) | null,
): HealthWarning[] {
  return loops.map((loop) => ({
    code: "client_reconnecting",
    text:
      `a client${toVisiblePath === null ? "" : ` at ${loop.address}`} keeps reconnecting (at least ` +
      `${minLoopDisconnects} times in ${loopWindowMs / 60_000} minutes, last ` +
      `${Math.round(loop.ageMs / 1000)} s ago): ${describeDisconnect(loop, toVisiblePath ?? (() => null))}`,
    reason: loop.code,
  }));
}
