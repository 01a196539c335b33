import type { Cluster } from "../cluster.ts";

/**
 * Tracks which servers have lost data to injected faults. Decides whether a loss of data or availability is a
 * server bug or the result of more faults than the ensemble can tolerate.
 */
export class FaultModel {
  /** Servers that have synchronized with a leader, and have not lost data to a fault since. */
  readonly #sidsWithData = new Set<bigint>();
  /** Servers that have lost data to a fault, and have not synchronized since. */
  readonly #sidsWithLostData = new Set<bigint>();
  /** Servers whose newest log has corruption that is indistinguishable from a torn write. */
  readonly #silentlyTruncatedSids = new Set<bigint>();
  /** Servers whose current disk has had files corrupted or removed. The damage can outlast a synchronization. */
  readonly #sidsWithAlteredFiles = new Set<bigint>();
  readonly #cluster: Cluster;
  #hasLostData = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  onDataLost(sid: bigint): void {
    this.#hasLostData = true;
    this.#sidsWithData.delete(sid);
    this.#sidsWithLostData.add(sid);
  }

  /** Returns whether the server has lost data to a fault, and has not synchronized since. */
  isMissingData(sid: bigint): boolean {
    return this.#sidsWithLostData.has(sid);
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

  onSilentTruncation(sid: bigint): void {
    this.#silentlyTruncatedSids.add(sid);
  }

  /** Called when the server has synchronized with an established leader. */
  onSynchronized(sid: bigint): void {
    this.#sidsWithData.add(sid);
    this.#sidsWithLostData.delete(sid);
    this.#silentlyTruncatedSids.delete(sid);
  }

  /**
   * Returns the reason why the ensemble cannot currently uphold its guarantees, or null if the guarantees
   * must hold.
   */
  getExemption(): string | null {
    if (this.#silentlyTruncatedSids.size > 0) return "corruption indistinguishable from a torn write";
    // As in ZooKeeper, startup deletes the file before it writes the first snapshot.
    const cluster = this.#cluster;
    const votingSids = new Set(cluster.sids.filter((sid) => cluster.getProcess(sid)?.data?.lastZxid !== -1n));
    if (this.#sidsWithData.size === 0 && !this.#hasLostData && !cluster.isQuorum(votingSids))
      return "a first start failed after it had deleted the initialize file";
    return !this.#hasLostData || this.canTolerateLoss([]) ? null : "no quorum has intact data";
  }

  /** Returns whether a quorum would still have intact data if these servers lost theirs. */
  canTolerateLoss(sids: readonly bigint[]): boolean {
    const intactSids = this.getIntactSids();
    for (const sid of sids) intactSids.delete(sid);
    return this.#cluster.isQuorum(intactSids);
  }

  /** Returns the servers with intact data. A server that has never synchronized has no data. */
  getIntactSids(): Set<bigint> {
    const cluster = this.#cluster;
    // Do not count a server with a digest mismatch as intact. Before detecting the mismatch, it may have
    // become leader and replicated its diverged tree.
    const isSuspect = (sid: bigint): boolean =>
      this.#hasLostData && cluster.getProcess(sid)?.data?.isSuspect === true;
    return new Set([...this.#sidsWithData].filter((sid) => !isSuspect(sid)));
  }
}
