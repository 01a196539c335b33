import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { getReadiness } from "../../server/admin/status/health.ts";
import type { Server } from "../../server/server.ts";

/** Summarizes a server's state in one line. It takes constant time, so that it is safe during an incident. */
export function describeServerStatus(server: Server): string {
  const health = getReadiness(server.healthSources);
  const { role, reasons } = health;
  const { view } = server;
  const readiness = "ready" in health && health.ready ? "ready" : "not ready";
  const state = `${role}, ${readiness}${reasons.length > 0 ? ` (${reasons.join("; ")})` : ""}`;
  if (view === null || view.mode === null) return state;
  return (
    `${state}, zxid ${formatHex(view.lastProcessedZxid)}, ${view.nodeCount} znodes, ` +
    `${view.connectionCount} connections, ${view.outstandingRequests} outstanding requests`
  );
}
