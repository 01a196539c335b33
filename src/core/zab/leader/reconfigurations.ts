import { QuorumConfig, type Ensemble } from "../../quorum/quorumConfig.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { counterOf, epochOf, zxidOf } from "../../../../protocol/longs.ts";
import { assert } from "../../assert.ts";
import { hasQuorumAddressesOf } from "../../quorum/quorumServer.ts";
import { OracleQuorum, type Oracle } from "../../quorum/oracle.ts";
import { JointQuorum, type QuorumVerifier } from "../../quorum/quorumVerifier.ts";
import type { StateSummary } from "../discovery/epochAgreement.ts";

/** The present configurations of a leader. */
export interface LeaderConfigs {
  readonly committed: QuorumConfig;
  readonly lastSeen: QuorumConfig;
  /** Whether configurations can change (reconfigEnabled). */
  readonly isChangeable: boolean;
  /** May allow one of two servers to decide alone if the other one has failed. Null or absent: never. */
  readonly oracle?: Oracle | null;
}

/** The interface of a leader's configurations to the outside world. */
export interface ReconfigurationEffects {
  /** A configuration was proposed. It must be on disk before others hear of it. */
  see(config: QuorumConfig): void;
  /** A configuration is in force, with `designatedLeader` as its leader. */
  activate(config: QuorumConfig, designatedLeader: bigint, zxid: bigint): void;
}

/** What the leader knows about the other servers. */
export interface ReconfigurationVoters {
  /** This server and the participants that are in sync. */
  synced(): ReadonlySet<bigint>;
  /** The newest zxid of a proposal or NEWLEADER that a server has acknowledged; null if there is none. */
  ackedZxidOf(sid: bigint): bigint | null;
}

/**
 * The leader's part in reconfigurations: which quorum decides before, during and after one, and which server
 * leads in the new configuration (Leader of Apache 3.9.6; spec/peer.md#reconfiguration).
 *
 *     begin: proposed, both configurations decide -> activate: committed, the new one is in force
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

  /** Whether configurations can change while the servers run (reconfigEnabled). */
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
   * Whether these servers are a quorum of the committed configuration, and also of a newer one that may
   * already be in force. DIFFERS: for connected and following servers, Apache only checks the committed one.
   * A quorum of the newer one could then continue with an old leader, and its commits would be lost.
   */
  isQuorum(sids: ReadonlySet<bigint>): boolean {
    const { committed, lastSeen } = this;
    if (!this.quorum.containsQuorum(sids)) return false;
    return lastSeen.version <= committed.version || this.#quorumOf(lastSeen).containsQuorum(sids);
  }

  /** Whether a configuration contains this server, as a voter or an observer. */
  isMember(sid: bigint): boolean {
    return this.committed.servers.has(sid) || this.lastSeen.servers.has(sid);
  }

  /** Whether a server has a vote in the committed configuration. */
  votesNow(sid: bigint): boolean {
    return this.committed.votingMembers.has(sid);
  }

  /**
   * Whether a server votes in the proposed configuration but not in the committed one. Observers also keep
   * their promises on disk, so its answers count in the proposed configuration before it has the new role.
   */
  votesLater(sid: bigint): boolean {
    const { committed, lastSeen } = this;
    return lastSeen.votingMembers.has(sid) && !committed.votingMembers.has(sid);
  }

  /**
   * Whether the transactions that a server has beyond the end of this log may have been committed. For a
   * server without a vote in the committed configuration, that requires the proposed one to be in force.
   *
   * It can only be in force if a quorum of the committed one has logged its transaction, whose zxid is its
   * version. If too few servers may have it, it is not in force. DIFFERS: Apache refuses every server that
   * has more. It waits for ever if it needs that server as a new member.
   */
  mayHaveMore(sid: bigint, summaries: ReadonlyMap<bigint, StateSummary>): boolean {
    const { committed, lastSeen } = this;
    const { version, votingMembers } = lastSeen;
    if (!committed.votingMembers.has(sid) && !votingMembers.has(sid)) return false;
    // The oracle may have allowed one server to decide alone.
    if ((this.#configs.oracle ?? null) !== null || counterOf(version) === 0) return true;
    const mayHaveIt = new Set(committed.votingMembers);
    // A server that reports an empty log may only distrust its tree.
    for (const [voter, { currentEpoch, lastZxid }] of summaries)
      if (currentEpoch <= epochOf(version) && lastZxid < version && lastZxid !== 0n) mayHaveIt.delete(voter);
    return committed.containsQuorum(mayHaveIt);
  }

  /**
   * Gives the first configuration a version. In the config file it has none, so the first leader uses its
   * epoch. It then takes precedence over the configuration of a server that is about to join
   * (ZOOKEEPER-1783).
   */
  nameFirst(epoch: number): void {
    const { isChangeable, committed, lastSeen } = this.#configs;
    if (!isChangeable || committed.version !== 0n || lastSeen.version !== 0n) return;
    this.#effects.see(committed.withVersion(zxidOf(epoch, 0)));
  }

  /** The ensemble is established, so the last seen configuration is in force. Returns its leader. */
  establish(zxid: bigint): bigint {
    if (!this.#configs.isChangeable) return this.#sid;
    return this.#activate(this.lastSeen, zxid);
  }

  /**
   * A new configuration is about to be proposed with `zxid`. Returns the quorum for the proposals from there
   * on.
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

  /** The pending reconfiguration is committed and in force. Returns the leader of the new configuration. */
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
   * Chooses the leader of the new configuration. It is this server if it still votes and keeps its addresses.
   * Otherwise it is the voter that has acknowledged most proposals since `zxid`, so that the fewest have to
   * be truncated.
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
