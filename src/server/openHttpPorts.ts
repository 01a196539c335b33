import { openAdmin } from "./openAdmin.ts";
import { openMetrics, type MetricsPort } from "./metrics/prometheusPort.ts";
import type { HttpPort } from "./http/httpPort.ts";
import type { OperationsSource } from "./http/operationsSource.ts";

/** The HTTP ports of a server. A field is null if that port is disabled or could not be opened. */
export interface OpenPorts {
  readonly admin: HttpPort | null;
  readonly metrics: MetricsPort | null;
}

/**
 * Opens the configured HTTP ports, and logs a warning for any port that cannot be opened. The build bundles
 * this module and its exclusive dependencies separately, so that a server compiles them only if it opens an
 * HTTP port (scripts/joinModules.mjs).
 */
export async function openPorts(source: OperationsSource): Promise<OpenPorts> {
  const [admin, metrics] = await Promise.all([openAdmin(source), openMetrics(source)]);
  return { admin, metrics };
}
