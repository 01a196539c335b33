import { children } from "./children.ts";
import { containers } from "./containers.ts";
import { counter } from "./counter.ts";
import { lock } from "./lock.ts";
import { logins } from "./logins.ts";
import { persistentWatches } from "./persistentWatches.ts";
import { sequence } from "./sequence.ts";
import { transfers } from "./transfers.ts";
import { ttl } from "./ttl.ts";

/** What makes each workload, by its name. */
export const workloads = {
  children,
  containers,
  counter,
  lock,
  logins,
  persistentWatches,
  sequence,
  transfers,
  ttl,
};

export type WorkloadName = keyof typeof workloads;
