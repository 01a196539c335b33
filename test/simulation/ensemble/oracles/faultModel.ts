import type { Cluster } from "../cluster.ts";

/**
 * Tracks which servers have lost data to injected faults. Decides whether a loss of data or availability is a
 * server bug or the result of more faults than the ensemble can tolerate.
 */
export class FaultModel {
  /**
   * Servers with detectable data loss: their disk is empty or corrupt, or their tree has a digest mismatch.
   */
  readonly #sidsWithoutData = new Set<bigint>();
  /** Servers whose newest log has corruption that is indistinguishable from a torn write. */
  readonly #silentlyTruncatedSids = new Set<bigint>();
  readonly #cluster: Cluster;
  #hasLostData = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  onDataLost(sid: bigint): void {
    this.#hasLostData = true;
    this.#sidsWithoutData.add(sid);
  }

  onSilentTruncation(sid: bigint): void {
    this.#silentlyTruncatedSids.add(sid);
  }

  /** Called when the server has synchronized with an established leader. */
  onSynchronized(sid: bigint): void {
    this.#sidsWithoutData.delete(sid);
    this.#silentlyTruncatedSids.delete(sid);
  }

  /**
   * Returns the reason why the ensemble cannot currently uphold its guarantees, or null if the guarantees
   * must hold.
   */
  getExemption(): string | null {
    const cluster = this.#cluster;
    if (this.#silentlyTruncatedSids.size > 0) return "corruption indistinguishable from a torn write";
    // Do not count a server with a digest mismatch as intact. Before detecting the mismatch, it may have
    // become leader and replicated its diverged tree.
    const isSuspect = (sid: bigint): boolean =>
      this.#hasLostData && cluster.getProcess(sid)?.data?.isSuspect === true;
    const intactSids = new Set(
      cluster.getSidsExcept(...this.#sidsWithoutData).filter((sid) => !isSuspect(sid)),
    );
    if (cluster.getLiveConfigs().some((config) => !config.containsQuorum(intactSids)))
      return "no quorum has intact data";
    return null;
  }
}
