import { OpCode } from "../../../protocol/opcodes.ts";

/**
 * The replicated session state: a map from session ID to the timeout, in ms, that createSession logged. It is
 * included in snapshots. Reconnecting with a different timeout does not change it.
 */
export type SessionTimeouts = Map<bigint, number>;

/** Applies a logged createSession or closeSession to the map. Other transaction types are ignored. */
export function applySessionTxn(
  timeouts: SessionTimeouts,
  type: number,
  sessionId: bigint,
  timeoutMs: number,
): void {
  if (type === OpCode.createSession) timeouts.set(sessionId, timeoutMs);
  else if (type === OpCode.closeSession) timeouts.delete(sessionId);
}

/**
 * Returns the negotiated session timeout in ms: the requested value, clamped first to the minimum and then to
 * the maximum, without rounding. If the minimum exceeds the maximum, the maximum wins
 * (ZooKeeperServer.processConnectRequest).
 */
export function negotiateTimeout(
  requestedMs: number,
  minSessionTimeoutMs: number,
  maxSessionTimeoutMs: number,
): number {
  return Math.min(Math.max(requestedMs, minSessionTimeoutMs), maxSessionTimeoutMs);
}
