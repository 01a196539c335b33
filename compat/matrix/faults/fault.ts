import type { Load } from "../clients/load.ts";
import type { Cluster, Setup } from "../machines/cluster.ts";
import type { Member } from "../machines/member.ts";
import { until } from "../waiting.ts";

/** What a fault finds: all members serve, and all workloads run. */
export interface Scene {
  readonly cluster: Cluster;
  readonly load: Load;
  readonly leader: Member;
  /** One of the followers, by the seed. */
  readonly follower: Member;
  readonly random: () => number;
  /** Lets the fault last for the seconds of the row. */
  readonly hold: () => Promise<void>;
}

export interface Fault extends Setup {
  /** Commands beyond those that each row needs. */
  readonly needs?: readonly string[];
  /** The kinds of server that may end or hang, and get the supervisor's help. For others that is a failure. */
  readonly mayNeedHelp?: readonly string[];
  /** Apache is known to stay down after this fault, with such a line in its log. */
  readonly stopsApache?: RegExp;
  /** The register is read without a sync. Only Zabra has a key that promises fresh data then. */
  readonly readsWithoutSync?: boolean;
  /** Strikes, and takes the cause away again. Returns what shows that it has struck, and rejects without that. */
  strike(scene: Scene): Promise<string>;
}

export type Faults = Readonly<Record<string, Fault>>;

/** Waits until the others have a leader of their own that takes writes. */
export async function replaced({ cluster, leader, load }: Scene): Promise<string> {
  const next = await cluster.leader(cluster.others(leader));
  await load.register.nextWrite();
  return `server ${next.sid} leads in place of ${leader.sid}`;
}

/** Waits until the member serves no more, and the others take writes without it. */
export async function droppedOut({ load }: Scene, member: Member): Promise<string> {
  await until(`server ${member.sid} stops serving`, async () => !(await member.isServing()));
  await load.register.nextWrite();
  return `writes go on without server ${member.sid}`;
}
