import type { Overrides } from "./draws.ts";
import type { Mutant } from "./mutants/mutant.ts";
import type { Release } from "./release.ts";
import type { WorkloadName } from "./workloads/workloads.ts";

export interface RunOptions {
  readonly seed: number;
  /** Number of servers. By default, the seed determines this and `seconds`. */
  readonly servers?: number;
  /** Simulated duration of the fault injection phase. */
  readonly seconds?: number;
  /**
   * Simulates disks that acknowledge a sync before the data is durable. A run must be able to detect this.
   */
  readonly lyingDisks?: boolean;
  /** A bug injected into the servers. */
  readonly mutant?: Mutant | null;
  /** Number of clients. */
  readonly clients?: number;
  /** Fault kinds to inject. Defaults to those selected by the seed. */
  readonly kinds?: readonly string[];
  /** Defaults to the workloads that the mutant requires, or else those selected by the seed. */
  readonly workloads?: readonly WorkloadName[];
  /** Overrides for the settings chosen by the seed. */
  readonly settings?: Overrides;
  /** If set, some servers run this release, and servers switch between it and the current code. */
  readonly lastRelease?: Release | null;
  /** Zero-based indexes of the faults to skip. Used for shrinking. */
  readonly without?: ReadonlySet<number>;
}

/** The result of a run. `violations` is empty if all guarantees held. */
export interface RunResult {
  readonly violations: readonly string[];
  /** The reason why the run left the fault model and ended early, or null if it did not. */
  readonly excuse: string | null;
  /** The settings that differ from their defaults. */
  readonly settings: ReadonlyMap<string, unknown>;
  /** Simulated duration of the entire run. */
  readonly simulatedMs: number;
  readonly requests: number;
  readonly acked: number;
  readonly epochs: number;
  readonly faults: ReadonlyMap<string, number>;
  /** How often each scenario covered by a check occurred. */
  readonly met: ReadonlyMap<string, number>;
  /** Peak utilization of each limit, as a fraction. */
  readonly highest: ReadonlyMap<string, number>;
  /** Total number of faults, including skipped ones. */
  readonly faultCount: number;
  /** Hash of the entire trace. The same seed produces the same hash. */
  readonly digest: string;
  readonly trace: readonly string[];
}
