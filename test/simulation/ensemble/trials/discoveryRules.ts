import { PacketType, type QuorumPacket } from "../../../../protocol/records/quorum.ts";
import { getCounter, getEpoch } from "../../../../protocol/zxidAndHex.ts";
import type { EpochKind } from "../../../../src/core/storage/epochFiles.ts";
import type { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import { isAhead, type Position } from "../oracles/protocol/member.ts";
import { getPosition, type StoredState } from "./histories.ts";
import { isJointQuorum } from "./membership.ts";
import { check } from "./trial.ts";
import type { LearnerEnvironment, TrialLearner } from "./trialLearner.ts";

/** Checks a new leader's steps against the actual state of its learners. See spec/peer.md#discovery. */
export class DiscoveryRules {
  readonly #environment: LearnerEnvironment;
  readonly #sid: bigint;
  readonly #stored: StoredState;
  /** The learners that can complete a quorum, if the leader's epoch is new to them. */
  readonly #eligibleEpochBySid = new Map<bigint, number>();
  /** What the leader has received. */
  readonly #acceptedEpochBySid = new Map<bigint, number>();
  readonly #promiseBySid = new Map<bigint, Position>();
  readonly #syncedSids: bigint[];
  #epoch: number | null = null;

  constructor(
    environment: LearnerEnvironment,
    sid: bigint,
    stored: StoredState,
    learners: readonly TrialLearner[],
  ) {
    this.#environment = environment;
    this.#sid = sid;
    this.#stored = stored;
    this.#syncedSids = [sid];
    this.#acceptedEpochBySid.set(sid, stored.acceptedEpoch);
    this.#promiseBySid.set(sid, environment.leaderPosition);
    for (const learner of learners)
      if (!learner.hasAbstained && !this.#isAhead(getPosition(learner.stored)))
        this.#eligibleEpochBySid.set(learner.sid, learner.stored.acceptedEpoch);
  }

  /** Call before the leader handles the packet. */
  onReceived({ sid, promise, isSynced }: TrialLearner, { type, zxid }: QuorumPacket): void {
    if (type === PacketType.FOLLOWERINFO || type === PacketType.OBSERVERINFO)
      this.#acceptedEpochBySid.set(sid, getEpoch(zxid));
    else if (type === PacketType.ACK && isSynced) this.#syncedSids.push(sid);
    else if (type === PacketType.ACKEPOCH && promise !== null) this.#promiseBySid.set(sid, promise);
  }

  onEpochWrite(kind: EpochKind, epoch: number): void {
    const { memberships, context } = this.#environment;
    if (kind === "accepted") {
      this.#epoch = epoch;
      const sids = [...this.#acceptedEpochBySid.keys()];
      const isExceeded = (sid: bigint): boolean =>
        epoch > (this.#acceptedEpochBySid.get(sid) ?? 0) ||
        memberships.every(({ config }) => !config.servers.has(sid));
      check(isJointQuorum(memberships, sids), "the leader chose an epoch before a quorum had connected");
      return check(sids.every(isExceeded), "the leader chose an epoch that a member had accepted");
    }
    const promises = [...this.#promiseBySid];
    const canDiscard = (sid: bigint): boolean => !memberships[0].isVoter(sid) && !this.#canBeReconfigured();
    const sids = promises.flatMap(([sid, promise]) =>
      !this.#isAhead(promise) || canDiscard(sid) ? [sid] : [],
    );
    check(epoch === this.#stored.acceptedEpoch, "the leader stored an epoch that it has not accepted");
    check(
      isJointQuorum(memberships, sids),
      "the leader took the epoch without a quorum that has newly accepted it and has no further commits",
    );
    if (promises.some(([sid, promise]) => this.#isAhead(promise) && sids.includes(sid)))
      context.recordCase("uncommitted reconfigurations ruled out in trials");
  }

  onEpochAnnounced(epoch: number): void {
    const isStored = epoch === this.#epoch && epoch === this.#stored.acceptedEpoch;
    check(isStored, "the leader announced an epoch that it has not stored");
  }

  onSyncData(): void {
    check(this.#stored.currentEpoch === this.#epoch, "the leader synchronized before it stored its epoch");
  }

  onConfigActivated(config: QuorumConfig, designatedLeader: bigint | null): void {
    const proposed = this.#environment.memberships.at(-1);
    check(config === proposed?.config, "the leader did not activate the configuration that it inherited");
    check(
      proposed.isVoter(this.#sid)
        ? designatedLeader === this.#sid
        : this.#syncedSids.some((sid) => sid === designatedLeader && proposed.isVoter(sid)),
      `the leader designated server ${designatedLeader}`,
    );
  }

  onEstablished(epoch: number): void {
    const { memberships, context } = this.#environment;
    check(epoch === this.#stored.currentEpoch, "the leader serves in an epoch that it has not stored");
    check(isJointQuorum(memberships, this.#syncedSids), "the leader serves without a synchronized quorum");
    context.recordCase("leaders established in trials");
  }

  /** Called if nothing remains to be done, no connection was broken, and the leader is not established. */
  onStalled(): void {
    const epoch = this.#epoch ?? Infinity;
    const sids = [...this.#eligibleEpochBySid].flatMap(([sid, accepted]) => (accepted < epoch ? [sid] : []));
    check(
      !isJointQuorum(this.#environment.memberships, [this.#sid, ...sids]),
      `the leader was not established, although servers ${sids.join(", ")} can follow it`,
    );
  }

  #isAhead(position: Position): boolean {
    return isAhead(position, this.#environment.leaderPosition);
  }

  /** The proposed configuration can be active if a quorum may have logged its transaction. */
  #canBeReconfigured(): boolean {
    const { memberships } = this.#environment;
    const version = memberships.at(1)?.config.version ?? 0n;
    const canHaveLogged = (sid: bigint): boolean => {
      const promise = this.#promiseBySid.get(sid);
      return promise === undefined || promise.epoch > getEpoch(version) || promise.zxid >= version;
    };
    return (
      getCounter(version) === 0 || memberships[0].isQuorum(memberships[0].voterSids.filter(canHaveLogged))
    );
  }
}
