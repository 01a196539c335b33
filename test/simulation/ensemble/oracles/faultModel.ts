import type { Cluster } from "../cluster.ts";

/**
 * Keeps track of what injected faults have taken from each server. Faults are injected without regard to the state of the
 * ensemble, so this decides whether a loss of data or availability is the server's fault.
 */
export class FaultModel {
  /** Servers that have lost data and can know it: their disk is empty or corrupt, or their tree fails its digest. */
  readonly #withoutData = new Set<bigint>();
  /** Servers whose newest log is corrupt in a way that a torn write could have left, too. */
  readonly #silentlyTruncated = new Set<bigint>();
  readonly #cluster: Cluster;
  #hasLostData = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get sidsWithoutData(): bigint[] {
    return [...this.#withoutData];
  }

  onDataLost(sid: bigint): void {
    this.#hasLostData = true;
    this.#withoutData.add(sid);
  }

  onSilentTruncation(sid: bigint): void {
    this.#silentlyTruncated.add(sid);
  }

  /** The server has the data of an established leader. */
  onSynchronized(sid: bigint): void {
    this.#withoutData.delete(sid);
    this.#silentlyTruncated.delete(sid);
  }

  /** Returns why the ensemble cannot keep its guarantees now; null if it must. */
  excuse(): string | null {
    const cluster = this.#cluster;
    if (this.#silentlyTruncated.size > 0) return "corruption that looks like a torn write";
    // A server may lead before its digest has been compared, and then passes its tree on.
    const isInDoubt = (sid: bigint): boolean =>
      this.#hasLostData && cluster.process(sid)?.data?.isInDoubt === true;
    const intact = new Set(cluster.othersThan(...this.#withoutData).filter((sid) => !isInDoubt(sid)));
    if (cluster.liveConfigs().some((config) => !config.containsQuorum(intact)))
      return "no quorum has kept its data";
    return null;
  }
}
