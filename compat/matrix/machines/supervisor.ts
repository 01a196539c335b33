import { until } from "../waiting.ts";
import type { Cluster } from "./cluster.ts";
import type { Member } from "./member.ts";

/**
 * If the fault allows intervention, a server that is running but still not serving this long after the fault
 * is restarted.
 */
const hangMsMax = 15_000;

/**
 * Waits until all members are serving again after a fault. If the fault allows it, the supervisor restarts a
 * member that has exited or hangs. If the restart does not help, it wipes the member's data directory, as an
 * operator would.
 */
export class Supervisor {
  /** The interventions that were needed, for the results table. */
  readonly help: string[] = [];
  readonly #cluster: Cluster;
  readonly #helpedKinds: readonly string[];
  readonly #helpCounts = new Map<Member, number>();

  constructor(cluster: Cluster, helpedKinds: readonly string[]) {
    this.#cluster = cluster;
    this.#helpedKinds = helpedKinds;
  }

  async recover(): Promise<void> {
    let sinceMs = performance.now();
    await until("all members serve again", async () => {
      for (const member of this.#cluster.members) {
        if (await member.isServing()) continue;
        const hangs = this.#helpedKinds.includes(member.kind) && performance.now() - sinceMs > hangMsMax;
        if (member.hasEnded) await this.#help(member, await member.endOf());
        else if (hangs) await this.#help(member, "hangs");
        else continue;
        sinceMs = performance.now();
      }
      return this.#cluster.allServe();
    });
  }

  async #help(member: Member, trouble: string): Promise<void> {
    const count = this.#helpCounts.get(member) ?? 0;
    if (!this.#helpedKinds.includes(member.kind) || count >= 2)
      throw new Error(`server ${member.sid} ${trouble}:\n${member.server?.tail()}`);
    this.#helpCounts.set(member, count + 1);
    await member.kill();
    if (count === 1) {
      // A member with no data may not vote until the other members have elected a leader.
      await this.#cluster.leader(this.#cluster.others(member));
      member.disk.keepAs("emptied");
      member.disk.empty();
    }
    this.help.push(`${trouble}: ${count === 0 ? "restarted" : "folder emptied"}`);
    await member.launch();
  }
}
