import type { SeededRandom } from "../../random.ts";
import type { Verdicts } from "../oracles/verdicts.ts";
import type { VirtualTime } from "../virtualTime.ts";
import { thisCode, type Release } from "../release.ts";

/** The subset of the cluster that upgrades and downgrades need. */
interface Cluster {
  readonly sids: readonly bigint[];
  readonly random: SeededRandom;
  readonly time: VirtualTime;
  readonly verdicts: Verdicts;
  kill(sid: bigint): void;
  restart(sid: bigint): void;
  later(ms: number, run: () => void): void;
  trace(sid: bigint, text: string): void;
}

/** Tracks the release that each server runs, and performs in-place upgrades and downgrades. */
export class ReleaseChanges {
  readonly #cluster: Cluster;
  readonly #last: Release | null;
  readonly #old = new Set<bigint>();
  /** When each server was last upgraded. */
  readonly #upgradedMs = new Map<bigint, number>();

  /**
   * If `last` is given, one server starts on that release, one on the current code, and the rest on either at
   * random.
   */
  constructor(cluster: Cluster, last: Release | null) {
    this.#cluster = cluster;
    this.#last = last;
    if (last === null) return;
    const { sids, random } = cluster;
    const first = random.below(sids.length);
    for (const [i, sid] of sids.entries())
      if (i === first || (i !== (first + 1) % sids.length && random.chance(0.5))) this.#old.add(sid);
  }

  of(sid: bigint): Release {
    return this.#old.has(sid) ? (this.#last ?? thisCode) : thisCode;
  }

  /** Whether the server has run the previous release within the last `ms`. */
  wasOld(sid: bigint, ms: number): boolean {
    return this.#old.has(sid) || (this.#upgradedMs.get(sid) ?? -Infinity) + ms > this.#cluster.time.nowMs;
  }

  /** Switches a random server to the other release. */
  changeOne(): void {
    const { sids, random } = this.#cluster;
    const sid = sids[random.below(sids.length)];
    this.#change(sid, !this.#old.has(sid));
  }

  /** Performs a rolling upgrade or downgrade of all servers to the same release. */
  changeAll(): void {
    const cluster = this.#cluster;
    const toOld = cluster.random.chance(0.5);
    for (const [i, sid] of cluster.sids.entries()) cluster.later(i * 1500, () => this.#change(sid, toOld));
  }

  #change(sid: bigint, toOld: boolean): void {
    const cluster = this.#cluster;
    if (this.#last === null || this.#old.has(sid) === toOld) return;
    cluster.kill(sid);
    if (toOld) this.#old.add(sid);
    else if (this.#old.delete(sid)) this.#upgradedMs.set(sid, cluster.time.nowMs);
    cluster.trace(sid, `gets ${this.of(sid).name}`);
    cluster.verdicts.met(toOld ? "downgrades" : "upgrades");
    cluster.later(cluster.random.below(500), () => cluster.restart(sid));
  }
}
