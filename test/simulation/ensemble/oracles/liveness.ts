import type { Cluster } from "../cluster.ts";
import type { FaultModel } from "./faultModel.ts";
import type { History } from "./history.ts";

const persistentFaults = ["down", "isolated", "unable to send", "unable to receive"] as const;

/**
 * Requires progress from a minimal healthy quorum while every other server has a fault that does not heal.
 * Waiting for a failed server goes unnoticed if all faults end.
 */
export class LivenessCheck {
  readonly quorumSids: Set<bigint>;
  readonly #cluster: Cluster;
  readonly #faultModel: FaultModel;
  readonly #history: History;

  constructor(cluster: Cluster, faultModel: FaultModel, history: History) {
    this.#cluster = cluster;
    this.#faultModel = faultModel;
    this.#history = history;
    this.quorumSids = faultModel.getIntactSids();
    for (const sid of cluster.random.shuffle([...this.quorumSids])) {
      this.quorumSids.delete(sid);
      if (!cluster.isQuorum(this.quorumSids)) this.quorumSids.add(sid);
    }
  }

  /**
   * Whether the quorum must make progress. A member may wait for the failed servers if it has doubtful data,
   * has never synchronized, or does not know the outcome of a reconfiguration.
   */
  get isProgressRequired(): boolean {
    const cluster = this.#cluster;
    const intactSids = this.#faultModel.getIntactSids();
    const isHealthy = (sid: bigint): boolean =>
      intactSids.has(sid) &&
      cluster
        .getLiveConfigs()
        .every(({ version }) => version === cluster.storedConfigs.get(sid)?.committed.version);
    return cluster.isQuorum(this.quorumSids) && [...this.quorumSids].every(isHealthy);
  }

  /** Returns whether the quorum has committed a transaction that was proposed after `sinceMs`. */
  hasProgressed(sinceMs: number): boolean {
    const proposal = this.#history.getProposal(this.#history.lastZxid);
    return proposal !== null && proposal.proposedMs > sinceMs && this.quorumSids.has(proposal.leaderSid);
  }

  /** Injects a fault into each server outside the quorum. Only `Cluster.healAll()` ends these faults. */
  injectFaults(): void {
    const cluster = this.#cluster;
    for (const sid of cluster.getSidsExcept(...this.quorumSids)) {
      const fault = persistentFaults[cluster.random.nextInt(persistentFaults.length)];
      cluster.trace(sid, `remains ${fault}`);
      if (fault === "down") cluster.keepDown(sid);
      else
        for (const otherSid of cluster.getSidsExcept(sid)) {
          if (fault !== "unable to receive") cluster.network.partitionPersistently(sid, otherSid);
          if (fault !== "unable to send") cluster.network.partitionPersistently(otherSid, sid);
        }
    }
  }
}
