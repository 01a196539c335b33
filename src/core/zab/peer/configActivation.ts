import type { FastLeaderElection } from "../election/fastLeaderElection.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import { hasSameQuorumAddresses } from "../quorum/quorumServer.ts";
import { ConfigConflictDetector } from "./configMismatchWarnings.ts";
import type { ConfigStore } from "./configStore.ts";
import type { PeerIo } from "./peerIo.ts";
import type { PeerHistory } from "./peerTxnHistory.ts";

/** This server's next leader, and the zxid of the reconfiguration that designated it. */
interface DesignatedLeader {
  readonly leader: bigint;
  readonly zxid: bigint;
}

/** Activates configurations received from the leader or from another member. */
export class ConfigActivator {
  readonly #configStore: ConfigStore;
  readonly #history: PeerHistory;
  readonly #io: PeerIo;
  readonly #election: FastLeaderElection;
  readonly #conflictDetector: ConfigConflictDetector;
  #designatedLeader: DesignatedLeader | null = null;

  constructor(
    configStore: ConfigStore,
    history: PeerHistory,
    io: PeerIo,
    election: FastLeaderElection,
    conflictDetector: ConfigConflictDetector,
  ) {
    this.#configStore = configStore;
    this.#history = history;
    this.#io = io;
    this.#election = election;
    this.#conflictDetector = conflictDetector;
  }

  /**
   * Returns and clears the leader designated by a reconfiguration, or null if there is none. A designated
   * leader takes over without an election.
   */
  takeDesignatedLeader(): DesignatedLeader | null {
    const designatedLeader = this.#designatedLeader;
    this.#designatedLeader = null;
    return designatedLeader;
  }

  /** Records a proposed configuration, or the leader's current configuration. */
  setLastSeenConfig(config: QuorumConfig): void {
    const { unlistedObserver } = this.#history.data;
    if (unlistedObserver !== null) this.#configStore.replace(unlistedObserver.deriveLocalConfig(config));
    else if (this.#configStore.isReconfigEnabled) this.#configStore.setLastSeenConfig(config);
    else return this.#conflictDetector.checkLeaderConfig(config, this.#configStore.committed);
    this.#election.setConfigs(this.#configStore.electionConfigs);
  }

  /**
   * Activates a configuration (QuorumPeer.processReconfig). Returns true if this server's role or leader has
   * changed, in which case the caller must stop leading, following or observing. If a leader is designated,
   * no election is needed.
   */
  activate(config: QuorumConfig, designatedLeader: bigint | null, zxid: bigint): boolean {
    if (!this.#configStore.isReconfigEnabled) return false;
    const previousConfig = this.#configStore.committed;
    const hasMembershipChanged = this.#configStore.commit(config);
    this.#history.writeConfigNode();
    this.#election.setConfigs(this.#configStore.electionConfigs);
    if (!hasMembershipChanged) return false;
    this.#io.report("info", `activated configuration version ${config.version.toString(16)}`);
    this.#io.network.onReconfigured(config);
    const hasRoleChanged = this.#configStore.updateRole();
    const { leader } = this.#election.currentVote;
    if (designatedLeader === null) {
      const [oldLeader, newLeader] = [previousConfig.servers.get(leader), config.servers.get(leader)];
      const isSameLeader =
        oldLeader !== undefined &&
        newLeader?.isParticipant === true &&
        hasSameQuorumAddresses(oldLeader, newLeader);
      return hasRoleChanged || !isSameLeader;
    }
    const shouldLeaveRole = hasRoleChanged || designatedLeader !== leader;
    if (shouldLeaveRole) this.#designatedLeader = { leader: designatedLeader, zxid };
    return shouldLeaveRole;
  }

  /**
   * Adopts a newer configuration from a notification while this server is LOOKING. Returns true if the
   * membership has changed.
   */
  adopt(config: QuorumConfig): boolean {
    const hasMembershipChanged = this.#configStore.commit(config);
    this.#history.writeConfigNode();
    if (!hasMembershipChanged) return false;
    this.#configStore.updateRole();
    this.#io.report(
      "info",
      `activated configuration version ${config.version.toString(16)}, received from another server`,
    );
    this.#io.network.onReconfigured(config);
    return true;
  }
}
