import type { Cluster, ClusterOptions } from "../machines/cluster.ts";
import type { Machine } from "../machines/machine.ts";
import { waitUntil } from "../timeouts.ts";
import type { PinnedReaders } from "../workloads/register.ts";

/**
 * The clients that run during a fault. They keep setting /register, and creating znodes whose data starts
 * with "entry ".
 */
export interface Load {
  /** Resolves once a write that was sent after this call is acknowledged. */
  waitForNextWrite(): Promise<void>;
  waitForProgress(): Promise<void>;
  /** Only a load that checks for stale reads has this method. */
  openPinnedReaders?(sid: number): Promise<PinnedReaders>;
}

/** The context passed to a fault. At this point all members are serving and all workloads are running. */
export interface FaultContext {
  readonly cluster: Cluster;
  readonly load: Load;
  readonly leader: Machine;
  /** A follower chosen by the seed. */
  readonly follower: Machine;
  readonly random: () => number;
  /** Waits for the row's configured fault duration. */
  readonly waitFaultDuration: () => Promise<void>;
}

export interface Fault extends ClusterOptions {
  /** Commands that this fault requires, in addition to those that every row requires. */
  readonly requiredCommands?: readonly string[];
  /**
   * Implementations that are allowed to exit or hang under this fault, in which case the supervisor recovers
   * them. For any other implementation, an exit or hang fails the row.
   */
  readonly recoverableKinds?: readonly string[];
  /**
   * Matches the error that ZooKeeper logs when it cannot restart after this fault. Set only if the failure to
   * restart is a known ZooKeeper issue.
   */
  readonly apacheFailurePattern?: RegExp;
  /** Whether the fault can leave a corrupt snapshot behind. `canLosePower` implies this. */
  readonly canCorruptSnapshots?: boolean;
  /**
   * If true, the register workload reads without calling sync first. Only Zabra has a setting that makes such
   * reads linearizable.
   */
  readonly shouldReadWithoutSync?: boolean;
  /**
   * How long the fault lasts, or each occurrence if it recurs. The availability comparison assumes the row's
   * configured fault duration if this is not set.
   */
  readonly durationMs?: number;
  /** The number of elections that the availability comparison allows Zabra, unless ZooKeeper has more. */
  readonly maxElections?: number;
  /**
   * Injects the fault and then clears it. Returns a description of the fault's observed effect, or rejects if
   * the fault had no effect.
   */
  inject(context: FaultContext): Promise<string>;
}

export type Faults = Readonly<Record<string, Fault>>;

/** Waits until the other members have elected a new leader that accepts writes. */
export async function waitForFailover({ cluster, leader, load }: FaultContext): Promise<string> {
  const newLeader = await cluster.waitForLeader(cluster.getMembersExcept(leader));
  await load.waitForNextWrite();
  return `server ${newLeader.sid} replaced server ${leader.sid} as leader`;
}

/** Waits until the member stops serving and the other members accept writes without it. */
export async function waitForMemberToStopServing({ load }: FaultContext, member: Machine): Promise<string> {
  await waitUntil(`server ${member.sid} stops serving`, async () => !(await member.isServing()));
  await load.waitForNextWrite();
  return `writes continued without server ${member.sid}`;
}

/** Fails the run for a missed requirement that only Zabra has to meet. ZooKeeper's run continues. */
export function failIfZabra({ leader }: FaultContext, message: string): void {
  if (leader.kind === "zabra") throw new Error(message);
}
