import type { Overrides } from "./draws.ts";
import type { Mutant } from "./mutants/mutant.ts";
import type { Release } from "./release.ts";
import type { WorkloadName } from "./workloads/workloads.ts";

export interface RunOptions {
  readonly seed: number;
  /** By default the seed decides, as it does for the next. */
  readonly servers?: number;
  /** Simulated time under faults. */
  readonly seconds?: number;
  /** Disks that only say that they sync: acknowledged before it is durable, which a run must be able to notice. */
  readonly lyingDisks?: boolean;
  /** A fault in the servers themselves. */
  readonly mutant?: Mutant | null;
  /** How many clients there are. */
  readonly clients?: number;
  /** Kinds of faults; by default those that the seed keeps. */
  readonly kinds?: readonly string[];
  /** By default those that the mutant needs, or that the seed keeps. */
  readonly workloads?: readonly WorkloadName[];
  /** Settings in place of those that the seed draws. */
  readonly settings?: Overrides;
  /** Some servers run this release, and servers change between it and this code. */
  readonly lastRelease?: Release | null;
  /** Numbers of the faults that are left out, from 0: for shrinking. */
  readonly without?: ReadonlySet<number>;
}

/** What a run has seen; `violations` is empty where everything held. */
export interface RunResult {
  readonly violations: readonly string[];
  /** Why the run has ended early, outside the fault model; null if it has not. */
  readonly excuse: string | null;
  /** The settings that differ from their usual values. */
  readonly settings: ReadonlyMap<string, unknown>;
  /** Of the whole run. */
  readonly simulatedMs: number;
  readonly requests: number;
  readonly acked: number;
  readonly epochs: number;
  readonly faults: ReadonlyMap<string, number>;
  /** How often the cases have come that the checks are about. */
  readonly met: ReadonlyMap<string, number>;
  /** The highest share of each bound that was seen. */
  readonly highest: ReadonlyMap<string, number>;
  /** How many faults there would have been. */
  readonly faultCount: number;
  /** Of the whole trace: equal for equal seeds. */
  readonly digest: string;
  readonly trace: readonly string[];
}
