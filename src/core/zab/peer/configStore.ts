import type { ElectionConfigs } from "../election/types.ts";
import type { Oracle } from "../quorum/oracle.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";

/**
 * Persists a peer's configurations across restarts. Each method returns only after the configuration is on
 * disk, because a configuration counts in elections as soon as a server acknowledges it.
 */
export interface ConfigFiles {
  saveProposed(config: QuorumConfig): void;
  /** @param supersedesProposed If true, the stored proposed configuration can be deleted. */
  saveCommitted(config: QuorumConfig, supersedesProposed: boolean): void;
}

/**
 * Holds a peer's committed configuration and its most recently proposed configuration. The proposed
 * configuration may already be in effect without this peer knowing it. If dynamic reconfiguration is
 * disabled, both come from the config file. See QuorumPeer.setQuorumVerifier and setLastSeenQuorumVerifier in
 * ZooKeeper 3.9.6, and spec/peer.md#config-version.
 */
export class ConfigStore {
  readonly isReconfigEnabled: boolean;
  /** The external arbiter for a two-voter ensemble, or null if none is configured. */
  readonly oracle: Oracle | null;
  readonly #sid: bigint;
  readonly #files: ConfigFiles;
  #committed: QuorumConfig;
  #lastSeen: QuorumConfig;
  #isParticipant: boolean;

  constructor(
    sid: bigint,
    committed: QuorumConfig,
    lastSeen: QuorumConfig | null,
    isParticipant: boolean,
    isReconfigEnabled: boolean,
    files: ConfigFiles,
    oracle: Oracle | null = null,
  ) {
    this.oracle = oracle;
    this.isReconfigEnabled = isReconfigEnabled;
    this.#sid = sid;
    this.#files = files;
    this.#committed = committed;
    this.#lastSeen = lastSeen === null || lastSeen.version < committed.version ? committed : lastSeen;
    this.#isParticipant = isParticipant;
  }

  get committed(): QuorumConfig {
    return this.#committed;
  }

  get lastSeen(): QuorumConfig {
    return this.#lastSeen;
  }

  /**
   * Whether this server is a participant rather than an observer. A server that is not in any configuration
   * counts as a participant, but follows without voting.
   */
  get isParticipant(): boolean {
    return this.#isParticipant;
  }

  /**
   * True if the same zxid may identify different transactions on different servers, in which case learners
   * must sync by snapshot. This can happen with an oracle, because each of the two voters may lead alone in
   * turn and choose the same epoch. DIFFERS: Apache ZooKeeper sends a DIFF, and the trees diverge.
   */
  get hasAmbiguousZxids(): boolean {
    return this.oracle !== null && this.#committed.votingMembers.size === 2;
  }

  get electionConfigs(): ElectionConfigs {
    const { committed, lastSeen, oracle } = this;
    return { committed, lastSeen: lastSeen.version > committed.version ? lastSeen : null, oracle };
  }

  /** Stores a proposed configuration. Configurations with the same version are considered identical. */
  setLastSeenConfig(config: QuorumConfig): void {
    if (!this.isReconfigEnabled || config.version === this.#lastSeen.version) return;
    this.#lastSeen = config;
    this.#files.saveProposed(config);
  }

  /**
   * Replaces the configuration without persisting it. Only for observers outside the ensemble's
   * configuration, which never vote.
   */
  replace(config: QuorumConfig): void {
    this.#committed = this.#lastSeen = config;
  }

  /**
   * Stores a committed configuration. Returns whether its membership differs from the previous configuration.
   */
  commit(config: QuorumConfig): boolean {
    const previous = this.#committed;
    if (!this.isReconfigEnabled || previous.version >= config.version) return false;
    this.#committed = config;
    if (config.version > this.#lastSeen.version) this.#lastSeen = config;
    this.#files.saveCommitted(config, config.version === this.#lastSeen.version);
    return !config.hasSameMembers(previous);
  }

  /**
   * Adopts the role that the committed configuration assigns to this server. Returns whether the role
   * changed.
   */
  updateRole(): boolean {
    const isParticipant = this.#committed.servers.get(this.#sid)?.isParticipant ?? true;
    if (isParticipant === this.#isParticipant) return false;
    this.#isParticipant = isParticipant;
    return true;
  }
}
