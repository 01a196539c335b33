import type { Clock } from "../clock.ts";
import { DigestLog } from "../metrics/digestLog.ts";
import { ServerMetrics } from "../metrics/serverMetrics.ts";
import { ServerStats } from "../metrics/serverStats.ts";
import { TrafficSampler } from "../metrics/trafficSampling.ts";
import type { TxnLog } from "../storage/types.ts";
import type { Tree } from "../tree/tree.ts";
import type { ClientConnection } from "./clients/clientConnection.ts";
import { MemberClients } from "./clients/memberClients.ts";
import type { Effects } from "./effects.ts";
import {
  LargeRequestLimiter,
  OutstandingRequests,
  type PendingRequestCounter,
} from "./limits/outstandingAndLargeRequests.ts";
import type { ServerOptions } from "./serverOptions.ts";
import type { Role } from "./serverRole.ts";
import {
  LearnerSessionTracker,
  SessionTracker,
  UpgradeableSessionTracker,
  type GlobalSessionRegistry,
  type SessionRegistry,
  type SessionTimeouts,
} from "./sessions/sessionTracker.ts";
import { ServerHooks } from "./telemetry/hooks.ts";
import type { WatchTables } from "./watches/watchManager.ts";

/** The recovered state that a new server starts from. */
export interface RecoveredState {
  readonly tree: Tree;
  readonly timeouts: SessionTimeouts;
  readonly lastZxid: bigint;
  /**
   * The transaction log that a leader or standalone server appends to. Synced transactions are reported
   * through `ZooKeeperServer.onLogSynced`.
   */
  readonly log: TxnLog;
  /**
   * Metrics carried over from this server's previous role, such as follower. If omitted, new metrics are
   * created.
   */
  readonly metrics?: ServerMetrics;
  /** The connections that this server has kept from its previous role, if any. */
  readonly clients?: MemberClients | undefined;
}

/** Receives the input and output of connections that are waiting for the next role. */
export interface ClientSuspension {
  /** Retains a request and pauses its connection. */
  holdFrame(connection: ClientConnection, frame: Uint8Array): void;
  /** Called when output has been added to `connection.out`. */
  onOutput(connection: ClientConnection): void;
}

/**
 * The state shared by all server components. The subclasses `CoreContext` and `ZooKeeperServer` add the
 * components, each of which can access this state and the components constructed before it.
 *
 * Inheritance lets the compiler enforce this order. A single class would form an import cycle with every
 * component, and composition would add an indirection to every access on the request path.
 */
export class ServerState {
  readonly options: ServerOptions;
  readonly clock: Clock;
  readonly effects: Effects;
  readonly role: Role;
  readonly log: TxnLog;
  readonly tree: Tree;
  readonly timeouts: SessionTimeouts;
  readonly metrics: ServerMetrics;
  readonly stats: ServerStats;
  readonly digestLog = new DigestLog();
  readonly hooks: ServerHooks;
  readonly traffic: TrafficSampler;
  readonly clients: MemberClients;
  readonly watches: WatchTables<ClientConnection>;
  readonly outstanding: OutstandingRequests;
  readonly pendingRequests: PendingRequestCounter;
  readonly largeRequests: LargeRequestLimiter;
  readonly sessions: SessionRegistry<ClientConnection>;
  /**
   * On a learner or read-only server, tracks the global sessions of this server's clients. Null in every
   * other role.
   */
  readonly learnerSessions: LearnerSessionTracker<ClientConnection> | null;
  /** Tracks local sessions. Null if they are disabled or the server is standalone. */
  readonly localSessions: UpgradeableSessionTracker<ClientConnection> | null;
  /** The zxid of the last transaction applied to the tree. */
  lastProcessedZxid: bigint;
  /**
   * Whether the server has stopped accepting requests, because of a shutdown, a role change (such as losing
   * leadership) or a disk failure.
   */
  stopped = false;
  /** Set once the role has ended, if its connections are waiting for the next role. */
  suspension: ClientSuspension | null = null;
  /** Whether this leader has learned that another server has become the leader. */
  isSuperseded = false;

  constructor(
    options: ServerOptions,
    recoveredState: RecoveredState,
    effects: Effects,
    clock: Clock,
    random: () => number,
    role: Role,
  ) {
    this.options = options;
    this.hooks = options.hooks ?? new ServerHooks();
    this.clock = clock;
    this.effects = effects;
    this.role = role;
    this.log = recoveredState.log;
    this.tree = recoveredState.tree;
    this.timeouts = recoveredState.timeouts;
    this.lastProcessedZxid = role.kind === "leader" ? role.epochZxid : recoveredState.lastZxid;
    this.metrics = recoveredState.metrics ?? new ServerMetrics(random);
    this.stats = new ServerStats(this.metrics);
    this.traffic = new TrafficSampler(clock.monotonicMs);
    this.clients = recoveredState.clients ?? new MemberClients(options, this.hooks);
    this.watches = this.clients.watches;
    this.outstanding = new OutstandingRequests(options.globalOutstandingLimit);
    this.pendingRequests = this.clients.pendingRequests;
    const { largeRequestThresholdBytes, largeRequestMaxBytes } = options;
    this.largeRequests = new LargeRequestLimiter(largeRequestThresholdBytes, largeRequestMaxBytes);
    const isLearner = role.kind === "learner" || role.kind === "readOnly";
    this.learnerSessions = isLearner ? new LearnerSessionTracker(() => this.timeouts.size) : null;
    const globalSessions: GlobalSessionRegistry<ClientConnection> =
      this.learnerSessions ?? new SessionTracker(options.tickTimeMs, clock.monotonicMs, false, this.timeouts);
    this.localSessions = this.#createUpgradeableSessionTracker(globalSessions);
    this.sessions = this.localSessions ?? globalSessions;
  }

  #createUpgradeableSessionTracker(
    globalSessions: GlobalSessionRegistry<ClientConnection>,
  ): UpgradeableSessionTracker<ClientConnection> | null {
    const { localSessionsEnabled, tickTimeMs } = this.options;
    if (!localSessionsEnabled || this.role.kind === "alone") return null;
    return new UpgradeableSessionTracker(globalSessions, tickTimeMs, this.clock.monotonicMs);
  }
}
