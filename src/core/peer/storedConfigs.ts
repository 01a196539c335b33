import type { ElectionConfigs } from "../election/electionConfig.ts";
import type { Oracle } from "../quorum/oracle.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";

/**
 * Stores the configurations of a member, so that they survive a restart. They are on disk when the call
 * returns: a configuration counts in elections as soon as a server has acknowledged it.
 */
export interface ConfigFiles {
  saveProposed(config: QuorumConfig): void;
  /** `isLastSeen`: the stored proposed configuration is not newer than this one and may be deleted. */
  saveCommitted(config: QuorumConfig, isLastSeen: boolean): void;
}

/**
 * The two configurations of a member: the committed one and the last proposed one. The proposed one may
 * already be in force without this member knowing it. Without reconfigurations both are the one in the config
 * file (QuorumPeer.setQuorumVerifier, setLastSeenQuorumVerifier of Apache 3.9.6;
 * spec/peer.md#config-version).
 */
export class StoredConfigs {
  readonly isChangeable: boolean;
  /** Null if none is configured. */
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
    isChangeable: boolean,
    files: ConfigFiles,
    oracle: Oracle | null = null,
  ) {
    this.oracle = oracle;
    this.isChangeable = isChangeable;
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

  /** Whether this server is a participant. One that is in no configuration follows without a vote. */
  get isParticipant(): boolean {
    return this.#isParticipant;
  }

  /**
   * Whether a zxid may stand for different transactions on different servers, so that learners need a
   * snapshot. With an oracle, each of two voters can lead the same epoch alone, one after the other.
   * DIFFERS: Apache ZooKeeper sends a DIFF, and the trees diverge.
   */
  get mayReuseZxids(): boolean {
    return this.oracle !== null && this.#committed.votingMembers.size === 2;
  }

  get forElection(): ElectionConfigs {
    const { committed, lastSeen, oracle } = this;
    return { committed, lastSeen: lastSeen.version > committed.version ? lastSeen : null, oracle };
  }

  /** Stores a proposed configuration. Two configurations with the same version are the same. */
  see(config: QuorumConfig): void {
    if (!this.isChangeable || config.version === this.#lastSeen.version) return;
    this.#lastSeen = config;
    this.#files.saveProposed(config);
  }

  /** Takes another list of members, without storing it. Only a guest does so: its vote never counts. */
  replace(config: QuorumConfig): void {
    this.#committed = this.#lastSeen = config;
  }

  /** Stores a committed configuration. Returns whether its members differ from those of the last one. */
  commit(config: QuorumConfig): boolean {
    const before = this.#committed;
    if (!this.isChangeable || before.version >= config.version) return false;
    this.#committed = config;
    if (config.version > this.#lastSeen.version) this.#lastSeen = config;
    this.#files.saveCommitted(config, config.version === this.#lastSeen.version);
    return !config.hasMembersOf(before);
  }

  /**
   * Takes over the role that the committed configuration gives this server. Returns whether it has changed.
   */
  takeRole(): boolean {
    const isParticipant = this.#committed.servers.get(this.#sid)?.isParticipant ?? true;
    if (isParticipant === this.#isParticipant) return false;
    this.#isParticipant = isParticipant;
    return true;
  }
}
