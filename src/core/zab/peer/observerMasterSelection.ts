import { assert } from "../../../util/assert.ts";
import type { Clock } from "../../clock.ts";
import type { ZooKeeperServer } from "../../requests/zooKeeperServer.ts";
import { Learner } from "../learner/learner.ts";
import { ObserverMaster } from "../observerMaster.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import type { ConfigStore } from "./configStore.ts";
import type { PeerOptions } from "./options.ts";
import type { PeerIo } from "./peerIo.ts";
import type { PeerHistory } from "./peerTxnHistory.ts";

/**
 * Selects the server that an observer syncs from when observer masters are configured. Iterates over the
 * voters round-robin, in an order that is shuffled for each configuration
 * (QuorumPeer.updateObserverMasterList in ZooKeeper 3.9.6). The list includes the leader, but the leader does
 * not listen on observerMasterPort, so that attempt fails and the next server is tried.
 */
export class ObserverMasterList {
  readonly #random: () => number;
  #config: QuorumConfig | null = null;
  #sids: bigint[] = [];
  #nextIndex = 0;

  constructor(random: () => number) {
    this.#random = random;
  }

  /**
   * Returns the next server, or null if the configuration has no voters. `hasWrapped` is true when every
   * voter has been tried and the list wraps around.
   */
  next(config: QuorumConfig): { readonly sid: bigint; readonly hasWrapped: boolean } | null {
    if (config !== this.#config) {
      this.#config = config;
      this.#sids = this.#shuffle(config.votingMembers);
      this.#nextIndex = 0;
    }
    const hasWrapped = this.#nextIndex >= this.#sids.length;
    if (hasWrapped) this.#nextIndex = 0;
    const sid = this.#sids.at(this.#nextIndex++);
    return sid === undefined ? null : { sid, hasWrapped };
  }

  #shuffle(sids: Iterable<bigint>): bigint[] {
    const remainingSids = [...sids];
    const shuffledSids: bigint[] = [];
    while (remainingSids.length > 0)
      shuffledSids.push(...remainingSids.splice(Math.floor(this.#random() * remainingSids.length), 1));
    return shuffledSids;
  }
}

/** Acts as an observer master while this peer is a follower, if observerMasterPort is configured. */
export class ObserverMasterRole {
  readonly #options: PeerOptions;
  readonly #history: PeerHistory;
  readonly #config: ConfigStore;
  readonly #io: PeerIo;
  readonly #clock: Clock;
  #master: ObserverMaster | null = null;

  constructor(options: PeerOptions, history: PeerHistory, config: ConfigStore, io: PeerIo, clock: Clock) {
    this.#options = options;
    this.#history = history;
    this.#config = config;
    this.#io = io;
    this.#clock = clock;
  }

  /** The observer master, or null while this server is not accepting observers. */
  get master(): ObserverMaster | null {
    return this.#master;
  }

  /** Starts listening for observers if observerMasterPort is configured. */
  start(server: ZooKeeperServer, epoch: number, learner: Learner): void {
    const { sid, tickTimeMs, initLimit, syncLimit, forceSnapshot, maxOutboundBytes } = this.#options;
    const { allocateQueueChunk, maxConcurrentSyncs, metrics } = this.#options;
    if (!this.#options.hasObserverMasters) return;
    assert(this.#master === null, "observer master is already running");
    const { data } = this.#history;
    const { learners } = this.#io;
    learners.listen("observerMaster");
    this.#master = new ObserverMaster(
      {
        sid,
        epoch,
        history: data.historyRecord.history,
        getSecret: (observer) => this.#history.passwordSwitch.getSecret(observer),
        committedLog: data.committedLog,
        tickTimeMs,
        initLimit,
        syncLimit,
        forceSnapshot: forceSnapshot || this.#config.hasAmbiguousZxids,
        maxOutboundBytes,
        allocateQueueChunk,
        maxConcurrentSyncs,
        metrics,
      },
      this.#history,
      learners,
      {
        report: (level, message) => this.#io.report(level, message),
        getLastProcessedZxid: () => data.lastZxid,
        getCommittedConfig: () => this.#config.committed,
        forwardToLeader: (packet) => {
          server.connections.orphanedWriteCount++;
          learner.send(packet);
        },
        revalidate: (request, onResponse) => server.asLearner.revalidator.validate(request, onResponse),
        registerSync: (onResponse) => server.asLearner.writes.syncs.register(onResponse),
        supportsLease: () => learner.leases?.isSupported === true,
        requestLease: (touchTable, onResponse) => learner.leases?.request(touchTable, onResponse),
        isGlobalSession: (sessionId) => server.timeouts.has(sessionId),
        onSessionMoved: (sessionId) =>
          server.connectHandler.disconnectSession(sessionId, "session has moved"),
        touch: (sessionId, timeoutMs) => server.learnerSessions?.touchById(sessionId, timeoutMs),
      },
      () => this.#clock.monotonicMs,
    );
    learner.observerMaster = this.#master;
    server.asLearner.revalidator.onResume = (id): void => this.#master?.onLocalResume(id);
  }

  stop(reason: string): void {
    if (this.#master === null) return;
    this.#master.stop(reason);
    this.#master = null;
    this.#io.learners.stopListening();
  }
}
