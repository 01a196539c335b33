import type { ClientLedger } from "./clientLedger.ts";
import type { OtherClient } from "./clientWork.ts";
import type { SimulatedProcess } from "./simulatedProcess.ts";
import type { Operation } from "./swarm.ts";
import type { Workload, WorkloadHost } from "./workloads/workload.ts";

/** What a client asks of the simulation. */
export interface ClientHost extends WorkloadHost {
  /** A server that may take it, or not. */
  anyProcess(): SimulatedProcess | null;
  readonly ledger: ClientLedger;
  /** All of them, itself included. */
  readonly clients: readonly OtherClient[];
  readonly operations: readonly Operation[];
  readonly workloads: readonly Workload[];
  /** Whether this server believes that it leads, though a later epoch has a leader. */
  isDeposed(process: SimulatedProcess): boolean;
  /** Whether such a server runs the last release. That one answers a sync without asking a quorum. */
  readonly isOldLeaderDeposed: boolean;
  /** Since when nothing has gone wrong; Infinity while faults may come. */
  readonly quietSinceMs: number;
}
