import type { Load } from "../clients/load.ts";
import type { Cluster, Setup } from "../machines/cluster.ts";
import type { Member } from "../machines/member.ts";
import { until } from "../waiting.ts";

/** The context passed to a fault. At this point all members are serving and all workloads are running. */
export interface Scene {
  readonly cluster: Cluster;
  readonly load: Load;
  readonly leader: Member;
  /** A follower chosen by the seed. */
  readonly follower: Member;
  readonly random: () => number;
  /** Waits for the row's configured fault duration. */
  readonly hold: () => Promise<void>;
}

export interface Fault extends Setup {
  /** Commands that this fault requires, in addition to those that every row requires. */
  readonly needs?: readonly string[];
  /**
   * Server implementations that are allowed to exit or hang and be recovered by the supervisor. For any other
   * implementation, that is a failure.
   */
  readonly mayNeedHelp?: readonly string[];
  /** Set if ZooKeeper is known to stay down after this fault. Matches the line that it logs in that case. */
  readonly stopsApache?: RegExp;
  /**
   * If true, the register is read without a sync. Only Zabra has a setting that guarantees up-to-date data
   * for such reads.
   */
  readonly readsWithoutSync?: boolean;
  /**
   * Injects the fault and then clears it. Returns evidence that the fault took effect, or rejects if there is
   * none.
   */
  strike(scene: Scene): Promise<string>;
}

export type Faults = Readonly<Record<string, Fault>>;

/** Waits until the other members have elected a new leader that accepts writes. */
export async function replaced({ cluster, leader, load }: Scene): Promise<string> {
  const next = await cluster.leader(cluster.others(leader));
  await load.register.nextWrite();
  return `server ${next.sid} leads in place of ${leader.sid}`;
}

/** Waits until the member stops serving and the other members accept writes without it. */
export async function droppedOut({ load }: Scene, member: Member): Promise<string> {
  await until(`server ${member.sid} stops serving`, async () => !(await member.isServing()));
  await load.register.nextWrite();
  return `writes go on without server ${member.sid}`;
}
