import { PacketType, type QuorumPacket } from "../../../../../protocol/records/quorum.ts";
import { getCounter, getEpoch } from "../../../../../protocol/zxidAndHex.ts";
import type { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { toHex } from "../reporter.ts";
import { formatPosition, isAhead, type Member, type Position } from "./member.ts";

/** What a learner has promised with an ACKEPOCH that counts toward the quorum. */
export interface EpochPromise {
  readonly reported: Position;
  /** Differs from `reported` if the learner requests a snapshot by reporting zxid 0. */
  readonly actual: Position;
}

/** Checks that each step of one leader, from its election to its last commit, has a quorum. */
export class LeaderOracle {
  /** The leader's history when it was elected. */
  readonly position: Position;
  readonly #member: Member;
  /** The configurations at the election, which apply until the leader is established. */
  readonly #configs: readonly QuorumConfig[];
  readonly #acceptedEpochBySid = new Map<bigint, number>();
  readonly #promiseBySid = new Map<bigint, EpochPromise>();
  /** The voters that reported a newer history before the leader had a quorum for its epoch. */
  readonly #aheadSids = new Set<bigint>();
  readonly #syncedSids = new Set<bigint>();
  readonly #ackedZxidBySid = new Map<bigint, bigint>();
  #epoch: number | null = null;

  constructor(member: Member) {
    this.#member = member;
    this.#configs = member.configs;
    this.position = member.readPosition();
    this.#acceptedEpochBySid.set(member.sid, member.durable.readEpoch("acceptedEpoch"));
  }

  onReceived(sid: bigint, { type, zxid }: QuorumPacket, promise: EpochPromise | null): void {
    if (type === PacketType.FOLLOWERINFO || type === PacketType.OBSERVERINFO) {
      const acceptedEpoch = Math.min(getEpoch(zxid), this.#acceptedEpochBySid.get(sid) ?? Infinity);
      this.#acceptedEpochBySid.set(sid, acceptedEpoch);
      this.#aheadSids.delete(sid);
    } else if (type === PacketType.ACKEPOCH) this.#onPromise(sid, promise);
    else if (type === PacketType.ACK && getCounter(zxid) === 0) this.#syncedSids.add(sid);
    else if (type === PacketType.ACK) this.#ackedZxidBySid.set(sid, zxid);
  }

  #onPromise(sid: bigint, promise: EpochPromise | null): void {
    const member = this.#member;
    const isEarly = !member.isQuorum(this.#findPromisedSids(), this.#configs);
    if (promise === null) {
      if (isEarly) member.recordCase("uncounted ACKEPOCHs before a quorum");
      return;
    }
    if (isEarly && member.isVoter(sid) && isAhead(promise.reported, this.position)) {
      this.#aheadSids.add(sid);
      member.recordCase("voters ahead of a new leader");
    }
    this.#promiseBySid.set(sid, promise);
  }

  /** Checks a LEADERINFO. */
  onEpochAnnounced(epoch: number): void {
    const member = this.#member;
    if (this.#epoch === epoch) return;
    if (this.#epoch !== null) member.report(`announced epoch ${epoch} after epoch ${this.#epoch}`);
    this.#epoch = epoch;
    if (member.durable.readEpoch("acceptedEpoch") !== epoch)
      member.report(`announced epoch ${epoch}, which is not its durable accepted epoch`);
    const entries = [...this.#acceptedEpochBySid];
    const olderSids = new Set(entries.filter(([, accepted]) => accepted < epoch).map(([sid]) => sid));
    if (!olderSids.has(member.sid) || !member.isQuorum(olderSids, this.#configs))
      member.report(`announced epoch ${epoch}, which does not exceed the accepted epochs of a quorum`);
    if (epoch > (this.#acceptedEpochBySid.get(member.sid) ?? 0) + 1)
      member.recordCase("epochs advanced by a learner");
  }

  /** Checks the DIFF, TRUNC or SNAP for a learner, which keeps nothing after `retainedZxid`. */
  onSyncStart(sid: bigint, epoch: number, retainedZxid: bigint): void {
    this.#checkDiscovery(epoch);
    if (this.#aheadSids.has(sid)) this.#member.report(`synchronized server ${sid}, which is ahead of it`);
    if ((this.#ackedZxidBySid.get(sid) ?? 0n) <= retainedZxid) return;
    this.#ackedZxidBySid.set(sid, retainedZxid);
    this.#member.recordCase("acknowledged proposals truncated");
    // Otherwise, one more ACK could commit a proposal that the learner no longer has.
    const server = this.#member.process.core;
    const countedZxid = server?.writePath.getAckedZxid(sid) ?? 0n;
    if (server !== null && countedZxid > retainedZxid && countedZxid > server.lastProcessedZxid)
      this.#member.report(`still counts the ACK of ${toHex(countedZxid)}, which server ${sid} discards`);
  }

  onEstablished(epoch: number): void {
    const member = this.#member;
    this.#checkDiscovery(epoch);
    if (!member.isQuorum(new Set([member.sid, ...this.#syncedSids]), this.#configs))
      member.report(`established epoch ${epoch} before a quorum had acknowledged NEWLEADER`);
  }

  onCommit(zxid: bigint): void {
    const member = this.#member;
    const configs = member.configs.filter(({ version }, index) => index === 0 || version <= zxid);
    if (configs.length > 1) member.recordCase("commits that need two quorums");
    const sids = new Set<bigint>();
    for (const [sid, ackedZxid] of this.#ackedZxidBySid) if (ackedZxid >= zxid) sids.add(sid);
    if (member.hasUnreliableFiles || member.durable.hasReached(zxid)) sids.add(member.sid);
    if (sids.size === 0 || !member.isQuorum(sids, configs))
      member.report(`committed ${toHex(zxid)}, which is durable only on servers [${[...sids].join(", ")}]`);
  }

  #checkDiscovery(epoch: number): void {
    const member = this.#member;
    if (!member.isQuorum(this.#findPromisedSids(), this.#configs))
      member.report(
        `leads epoch ${epoch} without a quorum that has newly accepted the epoch and is not ahead of ` +
          formatPosition(this.position),
      );
    if (member.durable.readEpoch("currentEpoch") !== epoch)
      member.report(`leads epoch ${epoch}, which is not its durable current epoch`);
  }

  /** A voter of only the proposed configuration may be ahead, if its extra transactions are uncommitted. */
  #findPromisedSids(): Set<bigint> {
    const sids = new Set([this.#member.sid]);
    for (const [sid, { actual }] of this.#promiseBySid)
      if (!isAhead(actual, this.position) || !this.#configs[0].votingMembers.has(sid)) sids.add(sid);
    return sids;
  }
}
