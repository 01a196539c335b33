import type { Cluster } from "../cluster.ts";

/**
 * Tracks the data that each server has lost to injected faults. Faults are injected regardless of the state
 * of the ensemble, so this class decides whether a loss of data or availability is a server bug.
 */
export class FaultModel {
  /**
   * Servers with detectable data loss: their disk is empty or corrupt, or their tree has a digest mismatch.
   */
  readonly #withoutData = new Set<bigint>();
  /** Servers whose newest log has corruption that is indistinguishable from a torn write. */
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

  /** Called when the server has synchronized with an established leader. */
  onSynchronized(sid: bigint): void {
    this.#withoutData.delete(sid);
    this.#silentlyTruncated.delete(sid);
  }

  /**
   * Returns the reason why the ensemble cannot currently uphold its guarantees, or null if they must hold.
   */
  excuse(): string | null {
    const cluster = this.#cluster;
    if (this.#silentlyTruncated.size > 0) return "corruption that looks like a torn write";
    // A server may become leader before its digest is compared, and then replicates its tree to the other
    // servers.
    const isInDoubt = (sid: bigint): boolean =>
      this.#hasLostData && cluster.process(sid)?.data?.isInDoubt === true;
    const intact = new Set(cluster.othersThan(...this.#withoutData).filter((sid) => !isInDoubt(sid)));
    if (cluster.liveConfigs().some((config) => !config.containsQuorum(intact)))
      return "no quorum has kept its data";
    return null;
  }
}
