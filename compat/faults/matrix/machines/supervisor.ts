import { createWaiter } from "../../../../test/harness/poll.ts";
import { ServerError } from "../rowTypes.ts";
import type { Cluster } from "./cluster.ts";
import type { Machine } from "./machine.ts";

/**
 * Waits until all members are serving again after a fault. A member that has exited or hung is restarted if
 * its implementation is in `recoverableKinds`. If the restart does not help, the supervisor wipes the
 * member's data directory, as an operator would.
 */
export class Supervisor {
  /** The interventions that were needed, for the results table. */
  readonly interventions: string[] = [];
  readonly #cluster: Cluster;
  readonly #recoverableKinds: readonly string[];
  readonly #hangTimeoutMs: number;
  readonly #interventionCounts = new Map<Machine, number>();

  /** A running server that is still not serving `hangTimeoutMs` after the fault is considered hung. */
  constructor(cluster: Cluster, recoverableKinds: readonly string[], hangTimeoutMs = 15_000) {
    this.#hangTimeoutMs = hangTimeoutMs;
    this.#cluster = cluster;
    this.#recoverableKinds = recoverableKinds;
  }

  async recover(): Promise<void> {
    const waitUntil = createWaiter({ timeoutMs: 4 * this.#hangTimeoutMs, intervalMs: 100 });
    let startMs = performance.now();
    await waitUntil("all members are serving again", async () => {
      for (const member of this.#cluster.members) {
        if (await member.isServing()) continue;
        const isHung =
          this.#recoverableKinds.includes(member.kind) && performance.now() - startMs > this.#hangTimeoutMs;
        if (member.hasCrashed) await this.#intervene(member, await member.describeExit());
        else if (isHung) await this.#intervene(member, "hung");
        else continue;
        startMs = performance.now();
      }
      return this.#cluster.areAllServing();
    });
  }

  async #intervene(member: Machine, problem: string): Promise<void> {
    const count = this.#interventionCounts.get(member) ?? 0;
    if (!this.#recoverableKinds.includes(member.kind) || count >= 2)
      throw new ServerError(member.sid, `${problem}:\n${member.process.tail()}`);
    this.#interventionCounts.set(member, count + 1);
    await member.kill();
    if (count === 1) {
      // A member with an empty data directory cannot vote, so wait until the other members have elected a
      // leader.
      await this.#cluster.waitForLeader(this.#cluster.getMembersExcept(member));
      member.disk.saveCopy("emptied");
      member.disk.wipe();
    }
    this.interventions.push(`${problem}: ${count === 0 ? "restarted" : "data directory wiped"}`);
    await member.launch();
  }
}
