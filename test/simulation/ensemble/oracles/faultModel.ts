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
  /** Servers whose current disk has had files corrupted or removed. The damage can outlast a synchronization. */
  readonly #sidsWithAlteredFiles = new Set<bigint>();
  readonly #synchronizedSids = new Set<bigint>();
  readonly #cluster: Cluster;
  #hasLostData = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  onDataLost(sid: bigint): void {
    this.#hasLostData = true;
    this.#sidsWithoutData.add(sid);
  }

  onFilesAltered(sid: bigint): void {
    this.onDataLost(sid);
    this.#sidsWithAlteredFiles.add(sid);
  }

  onDiskReplaced(sid: bigint): void {
    this.onDataLost(sid);
    this.#sidsWithAlteredFiles.delete(sid);
  }

  hasAlteredFiles(sid: bigint): boolean {
    return this.#sidsWithAlteredFiles.has(sid);
  }

  hasSynchronized(sid: bigint): boolean {
    return this.#synchronizedSids.has(sid);
  }

  onSilentTruncation(sid: bigint): void {
    this.#silentlyTruncatedSids.add(sid);
  }

  /** Called when the server has synchronized with an established leader. */
  onSynchronized(sid: bigint): void {
    this.#synchronizedSids.add(sid);
    this.#sidsWithoutData.delete(sid);
    this.#silentlyTruncatedSids.delete(sid);
  }

  /**
   * Returns the reason why the ensemble cannot currently uphold its guarantees, or null if the guarantees
   * must hold.
   */
  getExemption(): string | null {
    if (this.#silentlyTruncatedSids.size > 0) return "corruption indistinguishable from a torn write";
    return this.canTolerateLoss([]) ? null : "no quorum has intact data";
  }

  /** Returns whether a quorum would still have intact data if these servers lost theirs. */
  canTolerateLoss(sids: readonly bigint[]): boolean {
    const intactSids = this.getIntactSids();
    for (const sid of sids) intactSids.delete(sid);
    return this.#cluster.isQuorum(intactSids);
  }

  getIntactSids(): Set<bigint> {
    const cluster = this.#cluster;
    // Do not count a server with a digest mismatch as intact. Before detecting the mismatch, it may have
    // become leader and replicated its diverged tree.
    const isSuspect = (sid: bigint): boolean =>
      this.#hasLostData && cluster.getProcess(sid)?.data?.isSuspect === true;
    return new Set(cluster.getSidsExcept(...this.#sidsWithoutData).filter((sid) => !isSuspect(sid)));
  }
}
