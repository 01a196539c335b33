import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { PacketType, packetTypeName, QuorumPacket } from "../../../../protocol/records/quorum.ts";
import { getEpoch, makeZxid } from "../../../../protocol/zxidAndHex.ts";
import { CommittedLog } from "../../../../src/core/storage/committedLog.ts";
import { Leader } from "../../../../src/core/zab/leader/leader.ts";
import type { LearnerHandler } from "../../../../src/core/zab/leader/learnerHandler.ts";
import type { LearnerSync } from "../../../../src/core/zab/learner/syncWithLeader.ts";
import type { HistoryReader, LeaderHistory } from "../../../../src/core/zab/roleInterfaces.ts";
import { formatPosition, type Position } from "../oracles/protocol/member.ts";
import { toHex } from "../oracles/reporter.ts";
import { DiscoveryRules } from "./discoveryRules.ts";
import { getPosition, Histories, lastEpoch, type StoredState, type Zxids } from "./histories.ts";
import { allSids, Membership, pick, pickOverlappingVoterSids, type Memberships } from "./membership.ts";
import type { TrialContext } from "./trial.ts";
import { TrialLearner, type LearnerEnvironment } from "./trialLearner.ts";

const maxConnectionsPerLearner = 3;
/** Nothing decodes a transaction, so any bytes will do. */
const txnData = new Uint8Array(40);
/** Thrown when the leader starts serving, for which the trial has no server. */
const establishedSignal = new Error("the leader is established");

/**
 * Runs a new leader and its learners until the leader is established. They start with random histories,
 * epochs and configurations, and the leader need not be the best candidate. Packets and disk operations
 * complete in random order, and connections break at any point.
 */
export class DiscoveryTrial implements LearnerEnvironment {
  readonly context: TrialContext;
  readonly memberships: Memberships;
  readonly histories: Histories;
  readonly leaderPosition: Position;
  readonly leaderZxids: Zxids;
  readonly #stored: StoredState;
  readonly #learners: readonly TrialLearner[];
  readonly #rules: DiscoveryRules;
  readonly #leader: Leader;
  readonly #actionsByQueue = new Map<object, (() => void)[]>();
  readonly #syncByHandler = new Map<LearnerHandler, LearnerSync>();
  readonly #breakRate: number;
  #hasBrokenConnection = false;

  constructor(context: TrialContext) {
    const { random } = context;
    this.context = context;
    this.histories = new Histories(random);
    // In half of the trials, the last leader has failed while it was replacing voters.
    const isReplacing = random.chance(0.5);
    const [voterSids, newVoterSids] = isReplacing ? pickOverlappingVoterSids(random) : [];
    const committed = new Membership(random, 0n, voterSids);
    const versionEpoch = isReplacing && random.chance(0.8) ? lastEpoch : 1 + random.nextInt(lastEpoch);
    const proposed = new Membership(random, makeZxid(versionEpoch, pick(random, [0, 1, 1, 2])), newVoterSids);
    this.memberships = isReplacing || random.chance(0.3) ? [committed, proposed] : [committed];
    const sid = pick(random, committed.voterSids);
    const epoch = isReplacing || random.chance(0.7) ? lastEpoch : 1 + random.nextInt(lastEpoch);
    this.#stored = this.histories.pickState(epoch);
    this.#stored.acceptedEpoch = Math.max(this.#stored.acceptedEpoch, lastEpoch);
    this.leaderPosition = getPosition(this.#stored);
    this.leaderZxids = this.#stored.zxids;
    this.#breakRate = pick(random, [0, 0, 0.03]);
    this.#learners = allSids
      .filter((learnerSid) => learnerSid !== sid && random.chance(0.9))
      .map((learnerSid) => {
        const currentEpoch = random.chance(isReplacing ? 0.85 : 0.3) ? epoch : random.nextInt(lastEpoch + 1);
        const stored = this.histories.pickState(currentEpoch);
        // Typically, only the new voters have logged more than the leader.
        if (isReplacing && currentEpoch === epoch && random.chance(0.7))
          stored.zxids = committed.isVoter(learnerSid)
            ? stored.zxids.slice(0, this.leaderZxids.length)
            : this.histories.getLog(epoch);
        return new TrialLearner(this, learnerSid, stored);
      });
    this.#traceInitialState(sid);
    this.#rules = new DiscoveryRules(this, sid, this.#stored, this.#learners);
    this.#leader = this.#createLeader(sid);
  }

  run(): void {
    const { random } = this.context;
    for (const learner of this.#learners) this.enqueue(learner, () => this.#connect(learner, 1));
    try {
      while (this.#actionsByQueue.size > 0) {
        const [queue, actions] = pick(random, [...this.#actionsByQueue]);
        const action = actions.shift();
        if (actions.length === 0) this.#actionsByQueue.delete(queue);
        action?.();
        if (random.chance(this.#breakRate)) this.#breakConnection();
      }
    } catch (error) {
      if (error === establishedSignal) return;
      throw error;
    }
    if (!this.#hasBrokenConnection) this.#rules.onStalled();
  }

  enqueue(queue: object, action: () => void): void {
    this.#actionsByQueue.set(queue, [...(this.#actionsByQueue.get(queue) ?? []), action]);
  }

  #traceInitialState(leaderSid: bigint): void {
    const format = (stored: StoredState): string =>
      `accepted epoch ${stored.acceptedEpoch}, ${formatPosition(getPosition(stored))}`;
    const leaderState = { ...this.#stored };
    this.context.trace(() => `configurations: ${this.memberships.join("; ")}`);
    this.context.trace(() => `leader ${leaderSid}: ${format(leaderState)}`);
    for (const { sid, stored, needsSnapshot, hasAbstained, hasDatabase } of this.#learners) {
      const [state, flags] = [{ ...stored }, { needsSnapshot, hasAbstained, hasDatabase }];
      this.context.trace(() => `server ${sid}: ${format(state)}, ${JSON.stringify(flags)}`);
    }
  }

  // ---- connections ----

  #connect(learner: TrialLearner, attempt: number): void {
    const { learners } = this.#leader;
    const handler = learners.accept("simulated");
    const sync = learner.connect(
      (packet) =>
        this.enqueue(handler, () => {
          if (handler.isClosed) return;
          this.context.trace(() => `from server ${learner.sid}: ${formatPacket(packet)}`);
          this.#rules.onReceived(learner, packet);
          learners.handlePacket(handler, packet);
        }),
      () =>
        this.enqueue(handler, () => {
          learners.onConnectionLost(handler, "closed");
          if (attempt < maxConnectionsPerLearner) this.#connect(learner, attempt + 1);
        }),
    );
    this.#syncByHandler.set(handler, sync);
  }

  #breakConnection(): void {
    if (this.#syncByHandler.size === 0) return;
    this.#hasBrokenConnection = true;
    pick(this.context.random, [...this.#syncByHandler.values()]).onConnectionLost("closed");
  }

  #flush(handler: LearnerHandler): void {
    const bytes = handler.out.copy();
    handler.out.clear();
    handler.isFlushing = false;
    this.#send(handler, bytes);
  }

  #send(handler: LearnerHandler, bytes: Uint8Array): void {
    const sync = this.#syncByHandler.get(handler);
    for (const reader = new JuteReader(bytes); sync !== undefined && reader.remaining > 0;) {
      const packet = QuorumPacket.read(reader);
      this.context.trace(() => `to server ${handler.sid}: ${formatPacket(packet)}`);
      if (packet.type === PacketType.LEADERINFO) this.#rules.onEpochAnnounced(getEpoch(packet.zxid));
      this.enqueue(sync, () => sync.handlePacket(packet));
    }
  }

  // ---- the leader ----

  #createLeader(sid: bigint): Leader {
    const { random } = this.context;
    const committedLog = new CommittedLog();
    for (const zxid of this.leaderZxids.slice(random.nextInt(this.leaderZxids.length + 1)))
      committedLog.add({ zxid, data: txnData });
    const { config: committed } = this.memberships[0];
    const lastSeen = this.memberships.at(1)?.config ?? committed;
    const ignore = (): void => undefined;
    return new Leader(
      {
        ...this.#stored,
        sid,
        lastZxid: this.leaderPosition.zxid,
        committedLog,
        configs: { committed, lastSeen, isReconfigEnabled: lastSeen !== committed },
        tickTimeMs: 1000,
        initLimit: 10,
        syncLimit: 5,
        forceSnapshot: random.chance(0.1),
        maxOutboundBytes: 1 << 30,
        maxConcurrentSyncs: { SNAP: pick(random, [0, 10]), DIFF: pick(random, [0, 10]) },
        minVoters: 2,
        leaderTimeoutMs: 0,
      },
      this.#createLeaderHistory(),
      {
        flushToLearner: (handler) => this.enqueue(handler.out, () => this.#flush(handler)),
        closeLearner: (handler) => {
          const sync = this.#syncByHandler.get(handler);
          this.#flush(handler);
          if (sync !== undefined) this.enqueue(sync, () => sync.onConnectionLost("closed"));
        },
        probeLearner: ignore,
        stopListening: ignore,
        flushLearners: ignore,
      },
      {
        setLastSeenConfig: ignore,
        activateConfig: (config, designatedLeader) => {
          this.#rules.onConfigActivated(config, designatedLeader);
          return false;
        },
        onEstablished: (_role, epoch) => {
          this.#rules.onEstablished(epoch);
          throw establishedSignal;
        },
        onLearnerServing: ignore,
        onRoleEnd: ignore,
        report: ignore,
      },
      () => 0,
    );
  }

  #createLeaderHistory(): LeaderHistory {
    return {
      writeEpoch: (kind, epoch, done) => {
        this.context.trace(() => `the leader writes ${kind} epoch ${epoch}`);
        this.#rules.onEpochWrite(kind, epoch);
        this.enqueue(this.#stored, () => {
          this.#stored[`${kind}Epoch`] = epoch;
          done();
        });
      },
      openReader: () => this.#createReader(),
      stream: (handler, chunks, _onChunkSent, done) => {
        this.#rules.onSyncData();
        this.#flush(handler);
        for (const chunk of chunks ?? []) this.#send(handler, chunk);
        this.enqueue(handler.out, done);
      },
      onBecomeLeader: () => undefined,
      applyDeferredTxns: () => undefined,
      onProposed: () => undefined,
      onProposalCommitted: () => undefined,
    };
  }

  #createReader(): HistoryReader {
    const { random } = this.context;
    const zxids = this.leaderZxids;
    return {
      canServeDiff: (afterZxid, _untilZxid, _isAnySize, done) =>
        this.enqueue({}, () => done(zxids.includes(afterZxid) && random.chance(0.8))),
      read: (afterZxid, untilZxid, done) => {
        const txns = zxids
          .filter((zxid) => zxid > afterZxid && zxid <= untilZxid)
          .map((zxid) => ({ zxid, data: txnData }));
        this.enqueue({}, () => done(txns.length > 0 ? txns.slice(0, 1 + random.nextInt(3)) : "not logged"));
      },
      close: () => undefined,
    };
  }
}

function formatPacket({ type, zxid }: QuorumPacket): string {
  return `${packetTypeName(type)} ${toHex(zxid)}`;
}
