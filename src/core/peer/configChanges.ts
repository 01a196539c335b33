import type { FastLeaderElection } from "../election/fastLeaderElection.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import { hasQuorumAddressesOf } from "../quorum/quorumServer.ts";
import type { EnsembleMismatch } from "./ensembleMismatch.ts";
import type { StoredConfigs } from "./storedConfigs.ts";
import type { PeerHistory } from "./peerHistory.ts";
import type { PeerPorts } from "./peerPorts.ts";

/** The next leader of this server, and the zxid of the reconfiguration that has named it. */
export interface Appointed {
  readonly leader: bigint;
  readonly zxid: bigint;
}

/** Puts configurations in force that come from a leader or from another member. */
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
   * Returns the next role if a reconfiguration has assigned it, so that no election is needed. It does so
   * once.
   */
  takeAppointed(): Appointed | null {
    const appointed = this.#appointed;
    this.#appointed = null;
    return appointed;
  }

  /** Records a configuration that was proposed or that the leader has. */
  see(config: QuorumConfig): void {
    const { guest } = this.#history.data;
    if (guest !== null) this.#config.replace(guest.membersBy(config));
    else if (this.#config.isChangeable) this.#config.see(config);
    else return this.#misfits.leaderHas(config, this.#config.committed);
    this.#election.configured(this.#config.forElection);
  }

  /**
   * Puts a configuration in force (QuorumPeer.processReconfig). Returns whether this server has to leave its
   * role, for another role or another leader. With a designated leader the next role is known. Without one it
   * takes an election.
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
   * Takes over a newer configuration from a notification while this server looks for a leader. Returns
   * whether its members differ.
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
