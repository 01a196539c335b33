import { JuteReader } from "../../../protocol/jute/reader.ts";
import type { GssResult } from "../auth/sasl/gssapi.ts";
import type { Clock } from "../clock.ts";
import type { SnapshotSource } from "../storage/types.ts";
import {
  DisconnectReason,
  type ClientConnection,
  type ConnectionOrigin,
} from "./clients/clientConnection.ts";
import { CoreContext } from "./coreContext.ts";
import type { Effects } from "./effects.ts";
import type { MemoryState } from "./limits/lowMemory.ts";
import { SessionCloseLimiter } from "./limits/sessionCloseLimiter.ts";
import { ContainerCleaner } from "./maintenance/containerAndTtlCleaner.ts";
import { DigestVerifier } from "./maintenance/digestVerification.ts";
import { OrphanedEphemeralCleaner } from "./maintenance/orphanedEphemerals.ts";
import { CommitBarriers } from "./pipeline/commitBarriers.ts";
import { Committer } from "./pipeline/committer.ts";
import { ConnectHandler } from "./pipeline/connectHandler.ts";
import { EagerAclWriteHandler } from "./pipeline/eagerAclCheck.ts";
import { LeaderWriteHandler } from "./pipeline/leaderWriteHandler.ts";
import { CxidGenerator, LearnerWriteHandler } from "./pipeline/learnerWriteHandler.ts";
import { LocalSessionHandler } from "./pipeline/localSessionHandler.ts";
import { ReadHandler } from "./pipeline/readHandler.ts";
import { ReadOnlyWriteHandler } from "./pipeline/readOnlyWriteHandler.ts";
import { RequestDispatcher } from "./pipeline/requestDispatcher.ts";
import { SessionRevalidator, SessionValidator } from "./pipeline/sessionValidation.ts";
import { LinearizableReads, SyncTracker } from "./pipeline/syncAndLinearizableReads.ts";
import { WritePipeline } from "./pipeline/writePipeline.ts";
import type { ServerOptions } from "./serverOptions.ts";
import type { Role } from "./serverRole.ts";
import type { RecoveredState } from "./serverState.ts";
import type { ExpiryListener } from "./sessions/sessionTracker.ts";
import { RequestSampler } from "./telemetry/requestTracing.ts";

/** Maximum number of sessions expired per tick, so that other work is not starved. */
const maxExpirationsPerTick = 250;

/**
 * The server as a deterministic state machine. Its inputs are the methods of this class: frames, disconnects,
 * disk completions and ticks. Its outputs go through `Effects`. Time comes from `clock`, which the I/O layer
 * sets before each input.
 *
 *     frame -> dispatch -> reads:  answered from the applied tree, after the session's own earlier writes
 *                       -> writes: prep -> log -> ack -> commits: apply -> reply, watch events before replies
 *
 * The constructor builds the components in this order: state, clients, request pipeline, periodic tasks.
 */
export class ZooKeeperServer extends CoreContext {
  readonly connectHandler: ConnectHandler;
  readonly reads: ReadHandler;
  /** Null unless this server is a leader or a learner. */
  readonly linearizableReads: LinearizableReads | null;
  readonly writePath: WritePipeline;
  /** Proposes writes on a leader or standalone server. Null in every other role. */
  readonly leaderWrites: LeaderWriteHandler | null;
  /** Null unless this server is a learner. */
  readonly learnerWrites: LearnerWriteHandler | null;
  /** Validates session resumption on a leader or standalone server. Null in every other role. */
  readonly sessionValidator: SessionValidator | null;
  /** Null unless this server is a learner. */
  readonly revalidator: SessionRevalidator | null;
  readonly #dispatcher: RequestDispatcher;
  readonly #sampler: RequestSampler;
  /** Null if this server does not expire sessions. */
  readonly #expiryListener: ExpiryListener<ClientConnection> | null;
  readonly #orphanCleaner: OrphanedEphemeralCleaner;
  /** Null unless this server is a leader or standalone, because other roles do not remove containers. */
  readonly #containerCleaner: ContainerCleaner | null;
  readonly #digestVerifier: DigestVerifier;
  readonly #reader = new JuteReader(new Uint8Array(0));

  constructor(
    options: ServerOptions,
    recoveredState: RecoveredState,
    effects: Effects,
    clock: Clock,
    random: () => number,
    role: Role = { kind: "alone" },
  ) {
    super(options, recoveredState, effects, clock, random, role);
    this.#reader.lengthMax = options.maxJuteLength;
    this.#orphanCleaner = new OrphanedEphemeralCleaner(this);

    const { localSessions } = this;
    const localSessionHandler = localSessions === null ? null : new LocalSessionHandler(this, localSessions);
    const readHandler = new ReadHandler(this, localSessionHandler);
    const commitBarriers = new CommitBarriers(this, readHandler);
    const sessionValidator =
      this.learnerSessions === null
        ? new SessionValidator(
            this,
            commitBarriers,
            () => this.writePath.getOutstanding(),
            (sessionId, reason) => this.connectHandler.disconnectSession(sessionId, reason),
          )
        : null;
    this.sessionValidator = sessionValidator;
    const closeLimiter = new SessionCloseLimiter();
    const committer = new Committer(this, commitBarriers, readHandler, closeLimiter, sessionValidator);
    this.reads = readHandler;
    this.writePath = new WritePipeline(this, committer);
    this.leaderWrites =
      sessionValidator === null
        ? null
        : new LeaderWriteHandler(
            this,
            readHandler,
            localSessionHandler,
            this.writePath,
            closeLimiter,
            sessionValidator,
          );
    if (role.kind === "learner") {
      const syncs = new SyncTracker(role.leader, () => this.linearizableReads?.onBarrierComplete());
      const cxidGenerator = new CxidGenerator(options.sessionServerId, random());
      this.learnerWrites = new LearnerWriteHandler(
        this,
        readHandler,
        localSessionHandler,
        role.leader,
        committer,
        syncs,
        cxidGenerator,
      );
      this.revalidator = new SessionRevalidator(this, role.leader, syncs);
      this.linearizableReads = new LinearizableReads(this, readHandler, syncs);
    } else {
      this.learnerWrites = this.revalidator = null;
      this.linearizableReads =
        role.kind === "leader" ? new LinearizableReads(this, readHandler, role.readBarrier) : null;
    }
    const writes = this.leaderWrites ?? this.learnerWrites ?? new ReadOnlyWriteHandler(this);
    const isEagerAclCheckEnabled =
      options.enableEagerAclCheck && (role.kind === "leader" || role.kind === "learner");
    const writeHandler = isEagerAclCheckEnabled
      ? new EagerAclWriteHandler(this, readHandler, writes, localSessionHandler)
      : writes;
    this.#dispatcher = new RequestDispatcher(
      this,
      commitBarriers,
      readHandler,
      this.linearizableReads,
      writeHandler,
      localSessionHandler,
    );
    this.#sampler = new RequestSampler(this, this.#dispatcher);
    this.connectHandler = new ConnectHandler(
      this,
      commitBarriers,
      localSessionHandler,
      writes,
      sessionValidator,
      this.revalidator,
      random,
    );

    this.#expiryListener = this.leaderWrites ?? localSessionHandler;
    this.#digestVerifier = new DigestVerifier(this);
    const { leaderWrites } = this;
    this.#containerCleaner =
      leaderWrites === null
        ? null
        : new ContainerCleaner(this.tree, options, clock, leaderWrites.deleteContainer.bind(leaderWrites));
  }

  // ---- inputs ----------------------------------------------------------------------------------------

  /**
   * Accepts a client connection. Returns null if it is rejected, in which case the I/O layer closes it
   * without writing anything.
   */
  accept(origin: ConnectionOrigin): ClientConnection | null {
    return this.connections.accept(origin);
  }

  /**
   * Handles the frame in bytes[start, end) without retaining the buffer. Returns false if the connection is
   * paused or closed. The I/O layer must then stop delivering frames: until `Effects.resume` is called if the
   * connection is paused, or permanently if it is closed.
   */
  handleFrame(connection: ClientConnection, bytes: Uint8Array, start: number, end: number): boolean {
    this.metrics.counters.bytesReceivedCount.add(end - start + 4);
    if (!this.largeRequests.canReceive(end - start)) {
      this.#dispatcher.rejectLargeRequest(connection);
      return false;
    }
    this.#reader.reset(bytes, start, end);
    if (connection.phase === "open") {
      // During shutdown, only finish in-flight requests. Otherwise a client that keeps sending would prevent
      // the log from closing.
      if (this.stopped) {
        this.suspension?.holdFrame(connection, bytes.subarray(start, end));
        return false;
      }
      this.stats.recordReceived(connection.stats);
      if (--this.traffic.countdown === 0) this.#sampler.dispatch(connection, this.#reader, bytes, end);
      else this.#dispatcher.dispatch(connection, this.#reader, bytes, end);
      return connection.phase === "open" && !connection.paused;
    }
    if (connection.phase === "new") {
      this.stats.recordReceived(connection.stats);
      this.connectHandler.handleConnect(connection, this.#reader);
    }
    return false;
  }

  /** Handles the result of a GSSAPI call requested through `Effects.callGssapi`. */
  onGssResult(connection: ClientConnection, result: GssResult): void {
    this.#dispatcher.onGssResult(connection, result);
  }

  /** Records a four-letter command in the statistics as one received packet of four bytes. */
  recordFourLetterCommand(connection: ClientConnection): void {
    this.metrics.counters.bytesReceivedCount.add(4);
    this.stats.recordReceived(connection.stats);
  }

  /** Counts the response to a four-letter command as `packetCount` sent packets, one per 8192 characters. */
  recordFourLetterResponse(connection: ClientConnection, packetCount: number): void {
    this.stats.recordSent(connection.stats, packetCount);
  }

  /** Called when the client disconnects or sends invalid data. Its session stays alive until it times out. */
  onDisconnect(connection: ClientConnection): void {
    this.leases.onDisconnect(connection);
    this.connections.onDisconnect(connection);
  }

  /** Flushes pending output and closes the connection. Its session stays alive until it times out. */
  close(connection: ClientConnection, reason: string): void {
    this.connections.close(connection, reason);
  }

  /** Called when all transactions up to `zxid` are on disk. */
  onLogSynced(zxid: bigint): void {
    this.writePath.onLogSynced(zxid);
    if (this.stopped) this.#commitBacklog();
  }

  /**
   * Commits every proposal that has a quorum. Needed after `stop()`, when `tick()` no longer drains the
   * backlog.
   */
  #commitBacklog(): void {
    while (this.writePath.hasBacklog) this.writePath.tryCommit();
  }

  /** Whether any work was deferred to a later event-loop iteration. */
  get hasDeferredWork(): boolean {
    return (
      this.writePath.hasBacklog || this.watches.hasPendingRemovals || this.reads.expensiveReads.hasDeferred
    );
  }

  /** Continues deferred work. Never expires sessions or connections, so it is safe to call between ticks. */
  runDeferredWork(): void {
    if (this.writePath.hasBacklog) this.writePath.tryCommit();
    if (this.watches.hasPendingRemovals) this.watcherCleaner.removeBatch();
    this.reads.tick();
  }

  /**
   * Runs the tasks that are due according to `clock`. Sessions and connections that time out after
   * `expiryLimitMs` are left for a later call.
   */
  tick(expiryLimitMs = Infinity): void {
    const expiryMs = Math.min(this.clock.monotonicMs, expiryLimitMs);
    this.runDeferredWork();
    this.leases.tick();
    this.sessionValidator?.tick();
    this.#orphanCleaner.closeBatch(maxExpirationsPerTick, (id) => this.leaderWrites?.closeSession(id));
    if (this.sessions.nextDueMs <= expiryMs) this.sessionValidator?.extendWaitingSessions();
    if (this.#expiryListener !== null)
      this.sessions.expireDue(expiryMs, this.#expiryListener, maxExpirationsPerTick);
    this.connections.closeIdle(expiryMs);
    if (!this.stopped) this.#containerCleaner?.tick();
    this.throttleQueue.tick();
    this.authThrottle.tick();
    this.#digestVerifier.tick();
  }

  /** Monotonic time at which `tick` must next be called. */
  get nextDueMs(): number {
    return this.getNextDueMs(Infinity);
  }

  /** Returns the time at which `tick(expiryLimitMs)` next has work to do. */
  getNextDueMs(expiryLimitMs: number): number {
    if (this.#orphanCleaner.hasPending || this.hasDeferredWork) return this.clock.monotonicMs;
    const expiryMs = Math.min(this.sessions.nextDueMs, this.connections.nextDueMs);
    return Math.min(
      expiryMs <= expiryLimitMs ? expiryMs : Infinity,
      this.leases.nextDueMs,
      this.sessionValidator?.nextDueMs ?? Infinity,
      this.#containerCleaner?.nextDueMs ?? Infinity,
      this.throttleQueue.nextDueMs,
      this.authThrottle.nextDueMs,
      this.#digestVerifier.nextDueMs,
    );
  }

  /** Stops accepting new connections and requests, and finishes the in-flight requests. */
  stop(): void {
    this.stopped = true;
    this.#commitBacklog();
  }

  /**
   * Stops serving in the current role, such as leader or follower. Closes all connections so that clients
   * reconnect.
   */
  endRole(): void {
    this.stopped = true;
    for (const connection of Array.from(this.connections))
      this.connections.close(connection, DisconnectReason.roleEnded);
  }

  /**
   * Applies the result of the I/O layer's memory check. While memory is low, requests that need more memory
   * are rejected.
   */
  setMemoryState(state: MemoryState): void {
    this.memory.update(state);
    this.prep.isMemoryLow = state.level !== "enough";
    // Let snapshots use at most half of the remaining memory, because the rest of the server's data also
    // grows.
    this.tree.setSnapshotBudget((state.growthBytes ?? Infinity) / 2);
    this.tree.setCacheBudget(state.cacheBytes ?? Infinity);
  }

  /** The numbers of connections, watches and znodes, in that order. */
  get resourceCounts(): readonly number[] {
    return [this.connections.size, this.watches.watchCount, this.tree.nodeCount];
  }

  // ---- accessors for components and the I/O layer ------------------------------------------------------

  get outstandingProposals(): number {
    return this.writePath.outstandingCount;
  }

  /**
   * How long the oldest in-flight write has been waiting to commit, in ms, or 0 if there is none. Always 0 on
   * a learner.
   */
  get uncommittedMs(): number {
    for (const { receivedMs } of this.writePath.getOutstanding()) return this.clock.monotonicMs - receivedMs;
    return 0;
  }

  /**
   * Returns a snapshot source for the current state, identified by the last applied zxid. The snapshot is
   * abandoned if memory runs low, and can be retried later.
   */
  createSnapshotSource(): SnapshotSource {
    return this.tree.createSnapshot(this.lastProcessedZxid, this.timeouts, true);
  }
}
