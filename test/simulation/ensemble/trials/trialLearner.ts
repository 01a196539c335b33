import { AckEpoch, PacketType, type QuorumPacket } from "../../../../protocol/records/quorum.ts";
import { getEpoch } from "../../../../protocol/zxidAndHex.ts";
import type { EpochKind } from "../../../../src/core/storage/epochFiles.ts";
import { LearnerSync } from "../../../../src/core/zab/learner/syncWithLeader.ts";
import type { ProposedTxn, SyncHistory } from "../../../../src/core/zab/roleInterfaces.ts";
import { isAhead, type Position } from "../oracles/protocol/member.ts";
import {
  getLastZxid,
  getPosition,
  isSameHistory,
  type Histories,
  type StoredState,
  type Zxids,
} from "./histories.ts";
import type { Memberships } from "./membership.ts";
import { check, type TrialContext } from "./trial.ts";

/** The new leader, as a learner of a discovery trial sees it. */
export interface LearnerEnvironment {
  readonly context: TrialContext;
  readonly memberships: Memberships;
  readonly histories: Histories;
  readonly leaderPosition: Position;
  readonly leaderZxids: Zxids;
  /** Runs `action` after the earlier actions of `queue`, and at any point among those of other queues. */
  enqueue(queue: object, action: () => void): void;
}

/** A learner's synchronization on a modeled disk and tree. Checks each packet and each disk operation. */
export class TrialLearner implements SyncHistory {
  readonly sid: bigint;
  readonly stored: StoredState;
  readonly hasAbstained: boolean;
  readonly hasDatabase: boolean;
  /** Whether the learner's tree may be corrupt, or its files did not allow a truncation. */
  needsSnapshot: boolean;
  /** The learner's history when it accepted the leader's epoch. Null unless that counts toward a quorum. */
  promise: Position | null = null;
  isSynced = false;
  readonly #environment: LearnerEnvironment;
  #sync: LearnerSync | null = null;
  /** The transactions in the tree. */
  #treeZxids: Zxids;
  #hasUnsavedSnapshot = false;
  #isNewEpoch = false;
  #configVersion: bigint | null = null;

  constructor(environment: LearnerEnvironment, sid: bigint, stored: StoredState) {
    const { random } = environment.context;
    this.#environment = environment;
    this.sid = sid;
    this.stored = stored;
    this.#treeZxids = stored.zxids;
    this.hasDatabase = stored.currentEpoch > 0 || stored.zxids.length > 0 || random.chance(0.5);
    this.hasAbstained = !this.hasDatabase || (stored.currentEpoch === 0 && random.chance(0.5));
    this.needsSnapshot = this.hasDatabase && random.chance(0.25);
  }

  /** Starts a synchronization. `onEnd` is called when it has failed and the disk is idle. */
  connect(send: (packet: QuorumPacket) => void, onEnd: () => void): LearnerSync {
    const { sid, stored, needsSnapshot, hasAbstained } = this;
    const { memberships, leaderPosition } = this.#environment;
    const isParticipant = memberships[0].isParticipant(sid);
    const hasZxid = this.hasDatabase || stored.zxids.length > 0;
    this.#isNewEpoch = false;
    this.#sync = new LearnerSync(
      {
        ...stored,
        sid,
        isParticipant,
        isPendingVoter: !isParticipant && memberships.at(1)?.isVoter(sid) === true,
        lastLoggedZxid: hasZxid ? getLastZxid(stored.zxids) : -1n,
        needsSnapshot,
        hasAbstained,
        leader: { currentEpoch: leaderPosition.epoch, lastZxid: leaderPosition.zxid },
        configVersion: memberships[0].config.version,
      },
      this,
      {
        send: (packet) => {
          this.#checkPacket(packet);
          send(packet);
        },
        setLastSeenConfig: ({ version }) => (this.#configVersion = version),
        activateConfig: () => false,
        resetLeaderTimeout: () => undefined,
        onSyncComplete: () => undefined,
        fail: (reason, isDirty) => {
          this.#environment.context.trace(() => `server ${sid} fails: ${reason}`);
          this.#runOnDisk(() => this.#onFailed(isDirty), onEnd);
        },
      },
    );
    this.#sync.start();
    return this.#sync;
  }

  #onFailed(isDirty: boolean): void {
    const isClean = !this.#hasUnsavedSnapshot && isSameHistory(this.#treeZxids, this.stored.zxids);
    this.#check(isDirty || isClean, "did not reload a tree that differs from its disk");
    this.#treeZxids = this.stored.zxids;
    this.#hasUnsavedSnapshot = false;
  }

  #checkPacket({ type, data }: QuorumPacket): void {
    const { memberships, leaderPosition, leaderZxids, context } = this.#environment;
    const { stored } = this;
    const epoch = this.#sync?.epoch;
    if (type === PacketType.ACKEPOCH && data !== null) {
      const position = getPosition(stored);
      const isVoter = memberships.some((membership) => membership.isVoter(this.sid));
      this.#check(stored.acceptedEpoch === epoch, "acknowledged an epoch that it has not stored");
      // The leader cannot tell, because such a learner reports zxid 0.
      if (this.needsSnapshot && isVoter)
        this.#check(!isAhead(position, leaderPosition), "requested a snapshot from a leader that is behind");
      const { currentEpoch } = AckEpoch.decode(data);
      const canCount = this.#isNewEpoch && !this.hasAbstained;
      this.#check(currentEpoch === (canCount ? position.epoch : -1), `reported epoch ${currentEpoch}`);
      if (canCount) this.promise = position;
    } else if (type === PacketType.ACK) {
      this.#check(stored.currentEpoch === epoch, "acknowledged NEWLEADER before it stored the epoch");
      this.#check(
        isSameHistory(this.#treeZxids, leaderZxids) && !this.needsSnapshot,
        "acknowledged NEWLEADER without the leader's tree",
      );
      this.isSynced = true;
      context.recordCase("learners synchronized in trials");
    }
  }

  // ---- the disk ----

  writeEpoch(kind: EpochKind, epoch: number, done: () => void): void {
    const { stored } = this;
    const { histories, leaderZxids, memberships } = this.#environment;
    const isLeaderEpoch = epoch === this.#sync?.epoch;
    if (kind === "accepted") this.#check(epoch > stored.acceptedEpoch, "accepted an epoch that is not new");
    else {
      const history = isLeaderEpoch ? leaderZxids : histories.getInitialHistory(epoch);
      const zxids = stored.zxids.filter((zxid) => getEpoch(zxid) < epoch);
      this.#check(epoch >= stored.currentEpoch, "decreased its current epoch");
      this.#check(isSameHistory(zxids, history), `stored epoch ${epoch} without its initial history`);
      const hasConfig = this.#configVersion === memberships.at(-1)?.config.version;
      this.#check(hasConfig || !isLeaderEpoch, "stored the epoch without the leader's configuration");
    }
    this.#runOnDisk(() => {
      if (kind === "accepted") this.#isNewEpoch = true;
      stored[`${kind}Epoch`] = epoch;
    }, done);
  }

  truncate(zxid: bigint, done: (isTruncated: boolean) => void): void {
    const { stored } = this;
    const isPossible =
      (zxid === 0n || stored.zxids.includes(zxid)) && this.#environment.context.random.chance(0.9);
    this.#runOnDisk(
      () => {
        if (isPossible) this.#treeZxids = stored.zxids = stored.zxids.filter((logged) => logged <= zxid);
        else this.needsSnapshot = true;
      },
      () => done(isPossible),
    );
  }

  receiveSnapshot(zxid: bigint, done: () => void): void {
    const { leaderZxids } = this.#environment;
    this.#check(zxid === getLastZxid(leaderZxids), "received a snapshot with the wrong zxid");
    this.#hasUnsavedSnapshot = true;
    this.#runOnDisk(() => (this.#treeZxids = leaderZxids), done);
  }

  applyToSnapshot(txns: readonly ProposedTxn[]): void {
    this.#treeZxids = [...this.#treeZxids, ...txns.map(({ zxid }) => zxid)];
  }

  saveSnapshot(zxid: bigint, txns: readonly ProposedTxn[], done: () => void): void {
    this.applyToSnapshot(txns);
    this.#check(zxid === getLastZxid(this.#treeZxids), "saved a snapshot under the wrong zxid");
    this.#runOnDisk(() => {
      this.stored.zxids = this.#treeZxids;
      this.#hasUnsavedSnapshot = this.needsSnapshot = false;
    }, done);
  }

  applyDeferredTxns(): void {}

  logAndApply(txns: readonly ProposedTxn[], done: () => void): void {
    const zxids = [...this.stored.zxids, ...txns.map(({ zxid }) => zxid)];
    const leaderZxids = this.#environment.leaderZxids.slice(0, zxids.length);
    this.#check(isSameHistory(zxids, leaderZxids), "logged a history that is not the leader's");
    this.#runOnDisk(() => (this.#treeZxids = this.stored.zxids = zxids), done);
  }

  #runOnDisk(operation: () => void, done: () => void): void {
    this.#environment.enqueue(this.stored, () => {
      operation();
      done();
    });
  }

  #check(condition: boolean, message: string): void {
    check(condition, `server ${this.sid} ${message}`);
  }
}
