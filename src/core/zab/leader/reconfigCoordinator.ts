import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { getCounter, getEpoch, makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { assert } from "../../../util/assert.ts";
import { OracleQuorum, type Oracle } from "../quorum/oracle.ts";
import {
  JointQuorum,
  QuorumConfig,
  type EnsembleState,
  type QuorumVerifier,
} from "../quorum/quorumConfig.ts";
import { hasSameQuorumAddresses } from "../quorum/quorumServer.ts";
import type { StateSummary } from "./epochAgreement.ts";

/** The leader's current configurations. */
export interface LeaderConfigs {
  readonly committed: QuorumConfig;
  readonly lastSeen: QuorumConfig;
  /** Whether dynamic reconfiguration is enabled (reconfigEnabled). */
  readonly isReconfigEnabled: boolean;
  /**
   * An external arbiter that lets one of two voters commit alone if the other has failed. Null or omitted if
   * not configured.
   */
  readonly oracle?: Oracle | null;
}

/** Callbacks through which the leader records and activates configurations. */
export interface ReconfigListener {
  /** Records a proposed configuration. It must be persisted before it is sent to other servers. */
  setLastSeenConfig(config: QuorumConfig): void;
  /** Activates a configuration, with `designatedLeader` as its leader. */
  activateConfig(config: QuorumConfig, designatedLeader: bigint, zxid: bigint): void;
}

/** The leader's view of the other servers. */
export interface VoterView {
  /** Returns the IDs of this server and of the participants that are in sync. */
  getSyncedSids(): ReadonlySet<bigint>;
  /**
   * Returns the latest proposal or NEWLEADER zxid that a server has acknowledged, or null if there is none.
   */
  getAckedZxid(sid: bigint): bigint | null;
}

/**
 * The leader's side of reconfiguration. Determines which quorum applies before, during, and after a reconfig,
 * and which server leads the new configuration (Leader in ZooKeeper 3.9.6; spec/peer.md#reconfiguration).
 * From `begin()` (proposed) until `finish()` (committed), both the old and the new quorum are required.
 */
export class ReconfigCoordinator implements EnsembleState {
  readonly minVoters: number;
  readonly #sid: bigint;
  readonly #configs: LeaderConfigs;
  readonly #voterView: VoterView;
  readonly #listener: ReconfigListener;
  #pending: { readonly zxid: bigint; readonly config: QuorumConfig } | null = null;

  constructor(
    sid: bigint,
    minVoters: number,
    configs: LeaderConfigs,
    voterView: VoterView,
    listener: ReconfigListener,
  ) {
    this.#sid = sid;
    this.minVoters = minVoters;
    this.#configs = configs;
    this.#voterView = voterView;
    this.#listener = listener;
  }

  get committed(): QuorumConfig {
    return this.#configs.committed;
  }

  get lastSeen(): QuorumConfig {
    return this.#configs.lastSeen;
  }

  /** Whether dynamic reconfiguration is enabled (reconfigEnabled). */
  get isReconfigEnabled(): boolean {
    return this.#configs.isReconfigEnabled;
  }

  /** The quorum of the committed configuration. */
  get quorum(): QuorumVerifier {
    return this.#getQuorum(this.committed);
  }

  hasSyncedQuorum(config: QuorumConfig): boolean {
    return this.#getQuorum(config).containsQuorum(this.#voterView.getSyncedSids());
  }

  #getQuorum(config: QuorumConfig): QuorumVerifier {
    const { oracle = null } = this.#configs;
    return oracle === null ? config : new OracleQuorum(config, oracle);
  }

  /**
   * Returns whether these servers form a quorum in the committed configuration and also in any newer
   * configuration that may already be active. DIFFERS: when counting connected and following servers,
   * ZooKeeper checks only the committed configuration. A quorum of the newer configuration could then keep
   * committing under the old leader, and those commits would be lost.
   */
  isQuorum(sids: ReadonlySet<bigint>): boolean {
    const { committed, lastSeen } = this;
    if (!this.quorum.containsQuorum(sids)) return false;
    return lastSeen.version <= committed.version || this.#getQuorum(lastSeen).containsQuorum(sids);
  }

  /** Returns whether either configuration includes server `sid` as a voter or an observer. */
  isMember(sid: bigint): boolean {
    return this.committed.servers.has(sid) || this.lastSeen.servers.has(sid);
  }

  /** Returns whether a server is a voter in the committed configuration. */
  isVoter(sid: bigint): boolean {
    return this.committed.votingMembers.has(sid);
  }

  /**
   * Returns whether a server is a voter only in the proposed configuration. Its responses count toward that
   * configuration's quorum even while it is still an observer, because observers also persist their accepted
   * epoch.
   */
  isPendingVoter(sid: bigint): boolean {
    const { committed, lastSeen } = this;
    return lastSeen.votingMembers.has(sid) && !committed.votingMembers.has(sid);
  }

  /**
   * Returns whether a server's transactions beyond the end of the local log could have been committed. If the
   * server is not a voter in the committed configuration, that is possible only if the proposed configuration
   * is active.
   *
   * The proposed configuration can be active only if a quorum of the committed configuration has logged the
   * reconfig transaction, whose zxid is the configuration version. If too few servers could have logged it,
   * the configuration is not active. DIFFERS: ZooKeeper rejects every server that is ahead of the leader, and
   * waits forever if it needs that server as a new member.
   */
  couldHaveCommittedExtraTxns(sid: bigint, summaryBySid: ReadonlyMap<bigint, StateSummary>): boolean {
    const { committed, lastSeen } = this;
    const { version, votingMembers } = lastSeen;
    if (!committed.votingMembers.has(sid) && !votingMembers.has(sid)) return false;
    // The oracle may have allowed a single server to commit alone.
    if ((this.#configs.oracle ?? null) !== null || getCounter(version) === 0) return true;
    const possibleHolderSids = new Set(committed.votingMembers);
    // Do not rule out a server that reports zxid 0. A server with a digest mismatch reports 0 to request a
    // snapshot, but may have logged the transaction.
    for (const [voter, { currentEpoch, lastZxid }] of summaryBySid)
      if (currentEpoch <= getEpoch(version) && lastZxid < version && lastZxid !== 0n)
        possibleHolderSids.delete(voter);
    return committed.containsQuorum(possibleHolderSids);
  }

  /**
   * Assigns a version to the initial configuration, so that it takes precedence over a joining server's
   * configuration (ZOOKEEPER-1783). The config file has no version, so the first leader derives the version
   * from its epoch.
   */
  assignInitialVersion(epoch: number): void {
    const { isReconfigEnabled, committed, lastSeen } = this.#configs;
    if (!isReconfigEnabled || committed.version !== 0n || lastSeen.version !== 0n) return;
    this.#listener.setLastSeenConfig(committed.withVersion(makeZxid(epoch, 0)));
  }

  /** Activates the last seen configuration once the quorum is established. Returns the designated leader. */
  establish(zxid: bigint): bigint {
    if (!this.#configs.isReconfigEnabled) return this.#sid;
    return this.#activate(this.lastSeen, zxid);
  }

  /**
   * Called before a new configuration is proposed with `zxid`. Returns the joint quorum that applies to this
   * and all later proposals.
   */
  begin(zxid: bigint, configText: Uint8Array): QuorumVerifier {
    assert(this.#pending === null, "another reconfiguration is already in flight");
    const config = QuorumConfig.fromText(new JuteReader(configText).readText(configText.length));
    assert(config.version === zxid, "configuration version must equal the zxid of its transaction");
    const jointQuorum = new JointQuorum(this.quorum, this.#getQuorum(config));
    this.#pending = { zxid, config };
    this.#listener.setLastSeenConfig(config);
    return jointQuorum;
  }

  /** The zxid of the pending reconfiguration, or null if there is none. */
  get pendingZxid(): bigint | null {
    return this.#pending?.zxid ?? null;
  }

  /** Returns whether `zxid` identifies the pending reconfiguration. */
  isPending(zxid: bigint): boolean {
    return this.#pending?.zxid === zxid;
  }

  /**
   * Activates the pending reconfiguration once it is committed. Returns the leader of the new configuration.
   */
  finish(): bigint {
    assert(this.#pending !== null, "committed a configuration that was never proposed");
    const { config, zxid } = this.#pending;
    this.#pending = null;
    return this.#activate(config, zxid);
  }

  #activate(config: QuorumConfig, zxid: bigint): bigint {
    const designatedLeader = this.#chooseDesignatedLeader(config, zxid);
    this.#listener.activateConfig(config, designatedLeader, zxid);
    return designatedLeader;
  }

  /**
   * Chooses the leader of the new configuration. This server remains the leader if it is still a voter and
   * its addresses are unchanged. Otherwise, the voter that has acknowledged the most proposals since `zxid`
   * is chosen, to minimize the number of proposals that must be truncated.
   */
  #chooseDesignatedLeader(config: QuorumConfig, zxid: bigint): bigint {
    const oldServer = this.committed.servers.get(this.#sid);
    const newServer = config.servers.get(this.#sid);
    const isAddressUnchanged =
      oldServer === undefined || newServer === undefined || hasSameQuorumAddresses(oldServer, newServer);
    if (newServer?.isParticipant === true && isAddressUnchanged) return this.#sid;
    let bestSid = this.#sid;
    let bestZxid = -1n;
    for (const voter of config.votingMembers) {
      const ackedZxid = voter === this.#sid ? null : this.#voterView.getAckedZxid(voter);
      if (ackedZxid === null || ackedZxid < zxid) continue;
      if (ackedZxid < bestZxid || (ackedZxid === bestZxid && voter > bestSid)) continue;
      bestSid = voter;
      bestZxid = ackedZxid;
    }
    return bestSid;
  }
}
