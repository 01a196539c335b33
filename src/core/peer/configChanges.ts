import type { FastLeaderElection } from "../election/fastLeaderElection.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import { hasQuorumAddressesOf } from "../quorum/quorumServer.ts";
import type { EnsembleMismatch } from "./ensembleMismatch.ts";
import type { StoredConfigs } from "./storedConfigs.ts";
import type { PeerHistory } from "./peerHistory.ts";
import type { PeerPorts } from "./peerPorts.ts";

/** This server's next leader, and the zxid of the reconfiguration that designated it. */
export interface Appointed {
  readonly leader: bigint;
  readonly zxid: bigint;
}

/** Activates configurations received from the leader or from another member. */
export class ConfigChanges {
  readonly #config: StoredConfigs;
  readonly #history: PeerHistory;
  readonly #ports: PeerPorts;
  readonly #election: FastLeaderElection;
  readonly #misfits: EnsembleMismatch;
  #appointed: Appointed | null = null;

  constructor(
    config: StoredConfigs,
    history: PeerHistory,
    ports: PeerPorts,
    election: FastLeaderElection,
    misfits: EnsembleMismatch,
  ) {
    this.#config = config;
    this.#history = history;
    this.#ports = ports;
    this.#election = election;
    this.#misfits = misfits;
  }

  /**
   * Returns and clears the leader designated by a reconfiguration, if any. No election is needed in that
   * case.
   */
  takeAppointed(): Appointed | null {
    const appointed = this.#appointed;
    this.#appointed = null;
    return appointed;
  }

  /** Records a proposed configuration, or the leader's current one. */
  see(config: QuorumConfig): void {
    const { guest } = this.#history.data;
    if (guest !== null) this.#config.replace(guest.membersBy(config));
    else if (this.#config.isChangeable) this.#config.see(config);
    else return this.#misfits.leaderHas(config, this.#config.committed);
    this.#election.configured(this.#config.forElection);
  }

  /**
   * Activates a configuration (QuorumPeer.processReconfig). Returns true if this server must leave its role
   * because its role or its leader has changed. If there is a designated leader, the next role is already
   * known. Otherwise, an election is needed.
   */
  activate(config: QuorumConfig, designatedLeader: bigint | null, zxid: bigint): boolean {
    if (!this.#config.isChangeable) return false;
    const before = this.#config.committed;
    const isOther = this.#config.commit(config);
    this.#history.writeConfigNode();
    this.#election.configured(this.#config.forElection);
    if (!isOther) return false;
    this.#ports.report("info", `configuration ${config.version.toString(16)} is in force`);
    this.#ports.network.reconfigured(config);
    const hasOtherRole = this.#config.takeRole();
    const { leader } = this.#election.currentVote;
    if (designatedLeader === null) {
      const [old, now] = [before.servers.get(leader), config.servers.get(leader)];
      const isSame = old !== undefined && now?.isParticipant === true && hasQuorumAddressesOf(old, now);
      return hasOtherRole || !isSame;
    }
    const mustLeave = hasOtherRole || designatedLeader !== leader;
    if (mustLeave) this.#appointed = { leader: designatedLeader, zxid };
    return mustLeave;
  }

  /**
   * Adopts a newer configuration from a notification while this server is LOOKING. Returns true if the
   * membership has changed.
   */
  adopt(config: QuorumConfig): boolean {
    const isOther = this.#config.commit(config);
    this.#history.writeConfigNode();
    if (!isOther) return false;
    this.#config.takeRole();
    this.#ports.report("info", `configuration ${config.version.toString(16)} was heard of, and is in force`);
    this.#ports.network.reconfigured(config);
    return true;
  }
}
