import { children } from "./children.ts";
import { containers } from "./containers.ts";
import { counter } from "./counter.ts";
import { lock } from "./lock.ts";
import { logins } from "./logins.ts";
import { persistentWatches } from "./persistentWatches.ts";
import type { Settings } from "../settings.ts";
import { randomRequests } from "./randomRequests.ts";
import { sequence } from "./sequence.ts";
import { transfers } from "./transfers.ts";
import { ttl } from "./ttl.ts";
import type { WorkloadName } from "./workloadName.ts";

/** Workload factories, by name. */
export const workloads = {
  children,
  containers,
  counter,
  lock,
  logins,
  persistentWatches,
  randomRequests,
  sequence,
  transfers,
  ttl,
} satisfies Record<WorkloadName, unknown>;

export type { WorkloadName };

/** Returns whether a workload's checks are valid under these settings. */
export function fitsSettings(name: WorkloadName, { server }: Settings): boolean {
  if (name === "ttl") return server.prep.extendedTypesEnabled;
  if (name === "logins") return !server.prep.skipAcl;
  return name !== "containers" || server.containerMaxNeverUsedMs === 0;
}
