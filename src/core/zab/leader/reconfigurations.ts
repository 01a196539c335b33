import { QuorumConfig, type Ensemble } from "../../quorum/quorumConfig.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { counterOf, epochOf, zxidOf } from "../../../../protocol/longs.ts";
import { assert } from "../../assert.ts";
import { hasQuorumAddressesOf } from "../../quorum/quorumServer.ts";
import { OracleQuorum, type Oracle } from "../../quorum/oracle.ts";
import { JointQuorum, type QuorumVerifier } from "../../quorum/quorumVerifier.ts";
import type { StateSummary } from "../discovery/epochAgreement.ts";

/** The leader's current configurations. */
export interface LeaderConfigs {
  readonly committed: QuorumConfig;
  readonly lastSeen: QuorumConfig;
  /** Whether dynamic reconfiguration is enabled (reconfigEnabled). */
  readonly isChangeable: boolean;
  /** Can allow one of two servers to commit alone if the other has failed. Disabled if null or omitted. */
  readonly oracle?: Oracle | null;
}

/** Side effects requested by the leader's reconfiguration logic. */
export interface ReconfigurationEffects {
  /** Records a proposed configuration. It must be persisted before it is sent to other servers. */
  see(config: QuorumConfig): void;
  /** Activates a configuration, with `designatedLeader` as its leader. */
  activate(config: QuorumConfig, designatedLeader: bigint, zxid: bigint): void;
}

/** The leader's view of the other servers. */
export interface ReconfigurationVoters {
  /** This server and the participants that are in sync. */
  synced(): ReadonlySet<bigint>;
  /**
   * Returns the latest proposal or NEWLEADER zxid that a server has acknowledged, or null if there is none.
   */
  ackedZxidOf(sid: bigint): bigint | null;
}

/**
 * The leader's side of reconfiguration. Determines which quorum applies before, during, and after a reconfig,
 * and which server leads the new configuration (Leader in ZooKeeper 3.9.6; spec/peer.md#reconfiguration).
 *
 *     begin: proposed, both quorums required -> activate: committed, the new configuration is active
 */
export class Reconfigurations implements Ensemble {
  readonly votersMin: number;
  readonly #sid: bigint;
  readonly #configs: LeaderConfigs;
  readonly #voters: ReconfigurationVoters;
  readonly #effects: ReconfigurationEffects;
  #pending: { readonly zxid: bigint; readonly config: QuorumConfig } | null = null;

  constructor(
    sid: bigint,
    votersMin: number,
    configs: LeaderConfigs,
    voters: ReconfigurationVoters,
    effects: ReconfigurationEffects,
  ) {
    this.#sid = sid;
    this.votersMin = votersMin;
    this.#configs = configs;
    this.#voters = voters;
    this.#effects = effects;
  }

  get committed(): QuorumConfig {
    return this.#configs.committed;
  }

  get lastSeen(): QuorumConfig {
    return this.#configs.lastSeen;
  }

  /** Whether dynamic reconfiguration is enabled (reconfigEnabled). */
  get isChangeable(): boolean {
    return this.#configs.isChangeable;
  }

  /** The quorum of the committed configuration. */
  get quorum(): QuorumVerifier {
    return this.#quorumOf(this.committed);
  }

  isSynced(config: QuorumConfig): boolean {
    return this.#quorumOf(config).containsQuorum(this.#voters.synced());
  }

  #quorumOf(config: QuorumConfig): QuorumVerifier {
    const { oracle = null } = this.#configs;
    return oracle === null ? config : new OracleQuorum(config, oracle);
  }

  /**
   * Returns whether these servers form a quorum in the committed configuration and also in any newer
   * configuration that may already be active. DIFFERS: when counting connected and following servers,
   * ZooKeeper checks only the committed configuration. A quorum of the newer configuration could then
   * continue under an old leader, and its commits would be lost.
   */
  isQuorum(sids: ReadonlySet<bigint>): boolean {
    const { committed, lastSeen } = this;
    if (!this.quorum.containsQuorum(sids)) return false;
    return lastSeen.version <= committed.version || this.#quorumOf(lastSeen).containsQuorum(sids);
  }

  /** Returns whether either configuration includes this server as a voter or an observer. */
  isMember(sid: bigint): boolean {
    return this.committed.servers.has(sid) || this.lastSeen.servers.has(sid);
  }

  /** Returns whether a server is a voter in the committed configuration. */
  votesNow(sid: bigint): boolean {
    return this.committed.votingMembers.has(sid);
  }

  /**
   * Returns whether a server is a voter in the proposed configuration but not in the committed one. Observers
   * also persist their promises, so the server's responses count in the proposed configuration even before it
   * assumes its new role.
   */
  votesLater(sid: bigint): boolean {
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
  mayHaveMore(sid: bigint, summaries: ReadonlyMap<bigint, StateSummary>): boolean {
    const { committed, lastSeen } = this;
    const { version, votingMembers } = lastSeen;
    if (!committed.votingMembers.has(sid) && !votingMembers.has(sid)) return false;
    // The oracle may have allowed a single server to commit alone.
    if ((this.#configs.oracle ?? null) !== null || counterOf(version) === 0) return true;
    const mayHaveIt = new Set(committed.votingMembers);
    // A server that reports an empty log may still have the transaction and merely distrust its own tree.
    for (const [voter, { currentEpoch, lastZxid }] of summaries)
      if (currentEpoch <= epochOf(version) && lastZxid < version && lastZxid !== 0n) mayHaveIt.delete(voter);
    return committed.containsQuorum(mayHaveIt);
  }

  /**
   * Assigns a version to the initial configuration. The config file does not specify one, so the first leader
   * derives it from its epoch. The configuration then takes precedence over that of a joining server
   * (ZOOKEEPER-1783).
   */
  nameFirst(epoch: number): void {
    const { isChangeable, committed, lastSeen } = this.#configs;
    if (!isChangeable || committed.version !== 0n || lastSeen.version !== 0n) return;
    this.#effects.see(committed.withVersion(zxidOf(epoch, 0)));
  }

  /** Activates the last seen configuration once the quorum is established. Returns the designated leader. */
  establish(zxid: bigint): bigint {
    if (!this.#configs.isChangeable) return this.#sid;
    return this.#activate(this.lastSeen, zxid);
  }

  /**
   * Called before a new configuration is proposed with `zxid`. Returns the joint quorum that applies to this
   * and all later proposals.
   */
  begin(zxid: bigint, configText: Uint8Array): QuorumVerifier {
    assert(this.#pending === null, "a configuration was proposed while another one was in flight");
    const config = QuorumConfig.fromText(new JuteReader(configText).readText(configText.length));
    assert(config.version === zxid, "the version of a configuration is not the zxid of its transaction");
    const joint = new JointQuorum(this.quorum, this.#quorumOf(config));
    this.#pending = { zxid, config };
    this.#effects.see(config);
    return joint;
  }

  /** The zxid of the pending reconfiguration, or null if there is none. */
  get pendingZxid(): bigint | null {
    return this.#pending?.zxid ?? null;
  }

  /** Whether the transaction is the pending reconfiguration. */
  isPending(zxid: bigint): boolean {
    return this.#pending?.zxid === zxid;
  }

  /**
   * Activates the pending reconfiguration once it is committed. Returns the leader of the new configuration.
   */
  finish(): bigint {
    assert(this.#pending !== null, "a configuration was committed that was never proposed");
    const { config, zxid } = this.#pending;
    this.#pending = null;
    return this.#activate(config, zxid);
  }

  #activate(config: QuorumConfig, zxid: bigint): bigint {
    const designated = this.#designatedLeader(config, zxid);
    this.#effects.activate(config, designated, zxid);
    return designated;
  }

  /**
   * Chooses the leader of the new configuration. This server remains the leader if it is still a voter and
   * its addresses are unchanged. Otherwise, the voter that has acknowledged the most proposals since `zxid`
   * is chosen, to minimize the number of proposals that must be truncated.
   */
  #designatedLeader(config: QuorumConfig, zxid: bigint): bigint {
    const before = this.committed.servers.get(this.#sid);
    const after = config.servers.get(this.#sid);
    const isReached = before === undefined || after === undefined || hasQuorumAddressesOf(before, after);
    if (after?.isParticipant === true && isReached) return this.#sid;
    let best = this.#sid;
    let bestZxid = -1n;
    for (const voter of config.votingMembers) {
      const acked = voter === this.#sid ? null : this.#voters.ackedZxidOf(voter);
      if (acked === null || acked < zxid) continue;
      if (acked < bestZxid || (acked === bestZxid && voter > best)) continue;
      best = voter;
      bestZxid = acked;
    }
    return best;
  }
}
