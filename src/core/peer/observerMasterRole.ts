import type { Clock } from "../clock.ts";
import { assert } from "../assert.ts";
import type { ZooKeeperServer } from "../server/zooKeeperServer.ts";
import type { Learner } from "../zab/learner/learner.ts";
import { ObserverMaster } from "../zab/observers/observerMaster.ts";
import type { StoredConfigs } from "./storedConfigs.ts";
import type { PeerHistory } from "./peerHistory.ts";
import type { PeerPorts } from "./peerPorts.ts";
import type { PeerOptions } from "./peerOptions.ts";

/** Acts as an observer master while this peer is a follower, if observerMasterPort is configured. */
export class ObserverMasterRole {
  readonly #setup: PeerOptions;
  readonly #history: PeerHistory;
  readonly #config: StoredConfigs;
  readonly #ports: PeerPorts;
  readonly #clock: Clock;
  #master: ObserverMaster | null = null;

  constructor(
    setup: PeerOptions,
    history: PeerHistory,
    config: StoredConfigs,
    ports: PeerPorts,
    clock: Clock,
  ) {
    this.#setup = setup;
    this.#history = history;
    this.#config = config;
    this.#ports = ports;
    this.#clock = clock;
  }

  /** The observer master, or null while this server is not accepting observers. */
  get master(): ObserverMaster | null {
    return this.#master;
  }

  /** Starts listening for observers if observerMasterPort is configured. */
  begin(server: ZooKeeperServer, epoch: number, learner: Learner): void {
    const { sid, tickTimeMs, initLimit, syncLimit, forceSnapshot, outboundBytesMax } = this.#setup;
    const { concurrentSyncsMax, metrics } = this.#setup;
    if (this.#setup.hasObserverMasters !== true) return;
    assert(this.#master === null, "the port for observers was opened twice");
    const { data } = this.#history;
    const { learners } = this.#ports;
    learners.listen("observerMaster");
    this.#master = new ObserverMaster(
      {
        sid,
        epoch,
        committedLog: data.committedLog,
        tickTimeMs,
        initLimit,
        syncLimit,
        forceSnapshot: forceSnapshot || this.#config.mayReuseZxids,
        outboundBytesMax,
        concurrentSyncsMax,
        metrics,
      },
      this.#history,
      learners,
      {
        report: (level, message) => this.#ports.report(level, message),
        lastProcessedZxid: () => data.lastZxid,
        committedConfig: () => this.#config.committed,
        toLeader: (packet) => {
          server.connections.orphanedWrites++;
          learner.send(packet);
        },
        revalidate: (sessionId, timeoutMs, onResponse) =>
          server.revalidations?.validate(sessionId, timeoutMs, onResponse),
        awaitSync: (answer) => server.learnerWrites?.syncs.await(answer),
        supportsLease: () => learner.leases?.isSupported === true,
        requestLease: (touchTable, onResponse) => learner.leases?.request(touchTable, onResponse),
        isSession: (sessionId) => server.timeouts.has(sessionId),
        movedAway: (sessionId) => server.connects.disconnectSession(sessionId, "session has moved"),
        touch: (sessionId, timeoutMs) => server.learnerSessions?.touchElsewhere(sessionId, timeoutMs),
      },
      () => this.#clock.monotonicMs,
    );
    learner.observers = this.#master;
    if (server.revalidations !== null)
      server.revalidations.onResume = (id): void => this.#master?.onLocalResume(id);
  }

  end(reason: string): void {
    if (this.#master === null) return;
    this.#master.end(reason);
    this.#master = null;
    this.#ports.learners.unlisten();
  }
}
