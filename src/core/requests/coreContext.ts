import { QuotaReporter } from "../tree/quota/quotaMetrics.ts";
import { ConnectResponder } from "./clients/connectCodec.ts";
import { ConnectionManager } from "./clients/connectionManager.ts";
import { WatcherCleaner } from "./clients/deadWatcherCleaner.ts";
import { ReplySender } from "./clients/replySender.ts";
import { SessionLeases } from "./clients/sessionLeases.ts";
import { SuperuserAuthThrottle } from "./clients/superuserAuthThrottle.ts";
import { WatchNotifier } from "./clients/watchNotifier.ts";
import { RejectionLog } from "./limits/connectionLimits.ts";
import { MemoryAdmission } from "./limits/lowMemory.ts";
import { RequestThrottleQueue } from "./limits/requestThrottle.ts";
import { ServerState } from "./serverState.ts";
import { SessionExpiry } from "./clients/sessionExpiry.ts";
import { RequestRecorder } from "./telemetry/requestAndCommitMetrics.ts";
import { Prep } from "./writes/prep.ts";
import { SequenceLimit } from "./writes/sequenceLimit.ts";

/**
 * Extends the server state with the components that manage client connections and their output. These
 * components are shared by all request paths.
 */
export class CoreContext extends ServerState {
  readonly prep: Prep;
  readonly recorder: RequestRecorder;
  readonly rejectionLog: RejectionLog;
  readonly memory: MemoryAdmission;
  readonly watcherCleaner: WatcherCleaner;
  readonly connections: ConnectionManager;
  readonly expiry: SessionExpiry;
  readonly authThrottle: SuperuserAuthThrottle;
  readonly throttleQueue: RequestThrottleQueue;
  readonly leases: SessionLeases;
  readonly replies: ReplySender;
  readonly connectResponder: ConnectResponder;
  readonly watchNotifier: WatchNotifier;

  constructor(...args: ConstructorParameters<typeof ServerState>) {
    super(...args);
    const { options, tree, metrics, stats, clock, effects, watches, role, lastProcessedZxid } = this;
    const quotaReporter = new QuotaReporter(metrics, effects, clock);
    const ensemble = role.kind === "leader" ? role.ensemble : null;
    const sequenceLimit = new SequenceLimit(effects, (path) => tree.getSequenceCounter(path));
    this.prep = new Prep(
      options.prep,
      tree,
      options.access,
      lastProcessedZxid,
      quotaReporter,
      sequenceLimit,
      ensemble,
    );
    this.recorder = new RequestRecorder(this, this.prep.changes);
    this.rejectionLog = new RejectionLog(effects, clock);
    this.memory = new MemoryAdmission(this.rejectionLog);
    this.watcherCleaner = new WatcherCleaner(watches, metrics, clock);
    this.connections = new ConnectionManager(
      this,
      this.memory,
      this.rejectionLog,
      this.recorder,
      this.watcherCleaner,
      (connection) => this.leases.isStale(connection),
    );
    this.expiry = new SessionExpiry(this, this.connections);
    this.authThrottle = new SuperuserAuthThrottle(this.connections, clock);
    this.throttleQueue = new RequestThrottleQueue(this, this.connections);
    this.leases = new SessionLeases(this, this.connections, this.rejectionLog);
    this.replies = new ReplySender(this, this.connections, this.throttleQueue, this.recorder, this.leases);
    this.connectResponder = new ConnectResponder(this, this.connections, this.replies);
    this.watchNotifier = new WatchNotifier(watches, options.access, metrics, stats, this.replies, this.hooks);
    tree.listener = this.watchNotifier;
  }
}
