import type { SeededRandom } from "../../random.ts";
import type { ViolationReporter } from "../oracles/reporter.ts";
import { currentRelease, type Release } from "../release.ts";

/** The subset of the cluster that upgrades and downgrades need. */
interface ReleaseManagerDeps {
  readonly sids: readonly bigint[];
  readonly random: SeededRandom;
  readonly reporter: ViolationReporter;
  kill(sid: bigint): void;
  restart(sid: bigint): void;
  schedule(delayMs: number, action: () => void): void;
  trace(sid: bigint, message: string): void;
}

/** Tracks the release that each server runs, and performs in-place upgrades and downgrades. */
export class ReleaseManager {
  readonly #cluster: ReleaseManagerDeps;
  readonly #previousRelease: Release | null;
  readonly #previousReleaseSids = new Set<bigint>();

  /**
   * If `lastRelease` is given, at least one server starts on that release and at least one on the current
   * code. The remaining servers are assigned a release at random.
   */
  constructor(cluster: ReleaseManagerDeps, lastRelease: Release | null) {
    this.#cluster = cluster;
    this.#previousRelease = lastRelease;
    if (lastRelease === null) return;
    const { sids, random } = cluster;
    const firstIndex = random.nextInt(sids.length);
    for (const [i, sid] of sids.entries())
      if (i === firstIndex || (i !== (firstIndex + 1) % sids.length && random.chance(0.5)))
        this.#previousReleaseSids.add(sid);
  }

  get canDowngrade(): boolean {
    return this.#previousRelease !== null;
  }

  getRelease(sid: bigint): Release {
    return this.#previousReleaseSids.has(sid) ? (this.#previousRelease ?? currentRelease) : currentRelease;
  }

  /** Switches a random server to the other release. */
  switchOne(): void {
    const { sids, random } = this.#cluster;
    const sid = sids[random.nextInt(sids.length)];
    this.#switchRelease(sid, !this.#previousReleaseSids.has(sid));
  }

  /** Performs a rolling upgrade or downgrade of all servers to the same release. */
  switchAll(): void {
    const cluster = this.#cluster;
    const isDowngrade = cluster.random.chance(0.5);
    for (const [i, sid] of cluster.sids.entries())
      cluster.schedule(i * 1500, () => this.#switchRelease(sid, isDowngrade));
  }

  #switchRelease(sid: bigint, isDowngrade: boolean): void {
    const cluster = this.#cluster;
    if (this.#previousRelease === null || this.#previousReleaseSids.has(sid) === isDowngrade) return;
    cluster.kill(sid);
    if (isDowngrade) this.#previousReleaseSids.add(sid);
    else this.#previousReleaseSids.delete(sid);
    cluster.trace(sid, `switched to ${this.getRelease(sid).name}`);
    cluster.reporter.recordCase(isDowngrade ? "downgrades" : "upgrades");
    cluster.schedule(cluster.random.nextInt(500), () => cluster.restart(sid));
  }
}
