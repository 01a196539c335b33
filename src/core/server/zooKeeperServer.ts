import type { Clock } from "../clock.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import type { GssResult } from "../auth/sasl/gssStep.ts";
import type { ExpirySink } from "../sessions/session.ts";
import type { SnapshotSource } from "../storage/storageInterfaces.ts";
import type { ClientConnection, ConnectionOrigin } from "./clients/clientConnection.ts";
import { ServedClients } from "./clients/servedClients.ts";
import { Commits } from "./pipeline/commits.ts";
import { Connects } from "./pipeline/connects.ts";
import { Cxids } from "./pipeline/cxids.ts";
import { ContainerCleaner } from "./upkeep/containerCleaner.ts";
import { DigestCheck } from "./upkeep/digestCheck.ts";
import { UnknownSessions } from "./upkeep/unknownSessions.ts";
import { EagerAclWrites } from "./pipeline/eagerAclWrites.ts";
import type { Effects } from "./effects.ts";
import { FreshReads } from "./pipeline/freshReads.ts";
import { LearnerWrites } from "./pipeline/learnerWrites.ts";
import { LocalSessionRequests } from "./pipeline/localSessionRequests.ts";
import type { MemoryState } from "./clients/memoryRoom.ts";
import type { Role } from "./role.ts";
import { ReadOnlyWrites } from "./pipeline/readOnlyWrites.ts";
import { ReadRequests } from "./pipeline/readRequests.ts";
import { RequestDispatch } from "./pipeline/requestDispatch.ts";
import { Revalidations } from "./pipeline/revalidations.ts";
import { SampledRequests } from "./pipeline/sampledRequests.ts";
import type { ServerOptions } from "./serverOptions.ts";
import type { RecoveredState } from "./serverState.ts";
import { SessionEnds } from "./pipeline/sessionEnds.ts";
import { SessionValidator } from "./pipeline/sessionValidator.ts";
import { SharedSyncs } from "./pipeline/sharedSyncs.ts";
import { WritePath } from "./pipeline/writePath.ts";
import { LeaderWrites } from "./pipeline/leaderWrites.ts";

/** Maximum number of sessions expired per tick, so that other work is not starved. */
const expiriesPerTickMax = 250;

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
export class ZooKeeperServer extends ServedClients {
  readonly connects: Connects;
  readonly reads: ReadRequests;
  /** Null unless this server is a leader or a learner. */
  readonly freshReads: FreshReads | null;
  readonly writePath: WritePath;
  /** Null on a learner or a read-only server. */
  readonly leaderWrites: LeaderWrites | null;
  /** Null unless this server is a learner. */
  readonly learnerWrites: LearnerWrites | null;
  /** Null on a learner or a read-only server. */
  readonly sessionValidator: SessionValidator | null;
  /** Null unless this server is a learner. */
  readonly revalidations: Revalidations | null;
  readonly #dispatch: RequestDispatch;
  readonly #samples: SampledRequests;
  /** Null if this server does not expire sessions. */
  readonly #expiries: ExpirySink<ClientConnection> | null;
  readonly #unknownSessions: UnknownSessions;
  /** Null unless this server is a leader or standalone, because other roles do not remove containers. */
  readonly #containers: ContainerCleaner | null;
  readonly #digestCheck: DigestCheck;
  readonly #reader = new JuteReader(new Uint8Array(0));

  constructor(
    options: ServerOptions,
    recovered: RecoveredState,
    effects: Effects,
    clock: Clock,
    random: () => number,
    role: Role = { kind: "alone" },
  ) {
    super(options, recovered, effects, clock, random, role);
    this.#reader.lengthMax = options.juteLengthMax;
    this.#unknownSessions = new UnknownSessions(this);

    const { localSessions } = this;
    const validator =
      this.learnerSessions === null ? new SessionValidator(this, () => this.writePath.outstanding()) : null;
    this.sessionValidator = validator;
    const local = localSessions === null ? null : new LocalSessionRequests(this, localSessions);
    const ends = new SessionEnds();
    const reads = new ReadRequests(this, local);
    const commits = new Commits(this, reads, ends, validator);
    this.reads = reads;
    this.writePath = new WritePath(this, commits);
    this.leaderWrites =
      validator === null ? null : new LeaderWrites(this, reads, local, this.writePath, ends, validator);
    if (role.kind === "learner") {
      const syncs = new SharedSyncs(role.leader, () => this.freshReads?.proved());
      const cxids = new Cxids(options.sessionServerId, random());
      this.learnerWrites = new LearnerWrites(this, reads, local, role.leader, commits, syncs, cxids);
      this.revalidations = new Revalidations(this, role.leader, syncs);
      this.freshReads = new FreshReads(this, reads, syncs);
    } else {
      this.learnerWrites = this.revalidations = null;
      this.freshReads = role.kind === "leader" ? new FreshReads(this, reads, role.proofs) : null;
    }
    const writes = this.leaderWrites ?? this.learnerWrites ?? new ReadOnlyWrites(this);
    const isEager =
      options.enableEagerAclCheck === true && (role.kind === "leader" || role.kind === "learner");
    const checked = isEager ? new EagerAclWrites(this, reads, writes, local) : writes;
    this.#dispatch = new RequestDispatch(this, reads, this.freshReads, checked, local);
    this.#samples = new SampledRequests(this, this.#dispatch);
    this.connects = new Connects(this, local, writes, validator, this.revalidations, random);

    this.#expiries = this.leaderWrites ?? local;
    this.#digestCheck = new DigestCheck(this);
    const { leaderWrites } = this;
    this.#containers =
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
   * Handles the frame in bytes[start, end) without retaining the buffer. Returns false if the I/O layer must
   * stop delivering frames, either until `Effects.resume` or permanently if the connection was closed.
   */
  frame(connection: ClientConnection, bytes: Uint8Array, start: number, end: number): boolean {
    this.metrics.counters.bytesReceivedCount.add(end - start + 4);
    if (!this.largeRequests.mayReceive(end - start)) {
      this.#dispatch.tooManyLarge(connection);
      return false;
    }
    this.#reader.reset(bytes, start, end);
    if (connection.phase === "open") {
      // During shutdown, only finish in-flight requests. Otherwise a client that keeps sending would prevent
      // the log from closing.
      if (this.stopped) return false;
      this.stats.received(connection.stats);
      if (--this.traffic.untilSample === 0) this.#samples.request(connection, this.#reader, bytes, end);
      else this.#dispatch.request(connection, this.#reader, bytes, end);
      return connection.phase === "open" && !connection.paused;
    }
    if (connection.phase === "new") {
      this.stats.received(connection.stats);
      this.connects.connect(connection, this.#reader);
    }
    return false;
  }

  /** Handles the result of a GSSAPI call requested through `Effects.login`. */
  loginStep(connection: ClientConnection, result: GssResult): void {
    this.#dispatch.loginStep(connection, result);
  }

  /** Counts a four-letter command as a four-byte packet. */
  countWord(connection: ClientConnection): void {
    this.metrics.counters.bytesReceivedCount.add(4);
    this.stats.received(connection.stats);
  }

  /** Counts the response to a four-letter command. The I/O layer reports one packet per 8192 characters. */
  countWordAnswer(connection: ClientConnection, packets: number): void {
    this.stats.sent(connection.stats, packets);
  }

  /** Called when the client disconnects or sends invalid data. Its session stays alive until it times out. */
  disconnected(connection: ClientConnection): void {
    this.connections.gone(connection);
  }

  /** Flushes pending output and closes the connection. Its session stays alive until it times out. */
  close(connection: ClientConnection, reason: string): void {
    this.connections.close(connection, reason);
  }

  /** Called when all transactions up to `zxid` are on disk. */
  logged(zxid: bigint): void {
    this.writePath.logged(zxid);
    if (this.stopped) this.#catchUp();
  }

  /** Commits every proposal that has a quorum, because a stopped server receives no more ticks. */
  #catchUp(): void {
    while (this.writePath.isBehind) this.writePath.decideAnew();
  }

  /** Whether any work was deferred to a later event-loop iteration. */
  get hasWorkLeft(): boolean {
    return this.writePath.isBehind || this.watches.isRemoving || this.reads.long.isWaiting;
  }

  /** Continues deferred work. This never expires anything, so it is safe to call before the next `tick`. */
  goOn(): void {
    if (this.writePath.isBehind) this.writePath.decideAnew();
    if (this.watches.isRemoving) this.deadWatchers.removeSome();
    this.reads.tick();
  }

  /** Runs the tasks that are due according to `clock`. */
  tick(): void {
    const now = this.clock.monotonicMs;
    this.goOn();
    this.leases.tick();
    this.#unknownSessions.closeSome(expiriesPerTickMax, (id) => this.leaderWrites?.closeSession(id));
    if (this.#expiries !== null) this.sessions.expireDue(now, this.#expiries, expiriesPerTickMax);
    this.connections.closeSilent(now);
    if (!this.stopped) this.#containers?.tick();
    this.queue.tick();
    this.guessers.tick();
    this.#digestCheck.tick();
  }

  /** Monotonic time at which `tick` must next be called. */
  get nextDueMs(): number {
    if (this.#unknownSessions.areLeft || this.hasWorkLeft) return this.clock.monotonicMs;
    return Math.min(
      this.sessions.nextDueMs,
      this.leases.nextDueMs,
      this.connections.nextDueMs,
      this.#containers?.nextDueMs ?? Infinity,
      this.queue.nextDueMs,
      this.guessers.nextDueMs,
      this.#digestCheck.nextDueMs,
    );
  }

  /** Stops accepting new connections and requests, and finishes the in-flight requests. */
  stop(): void {
    this.stopped = true;
    this.#catchUp();
  }

  /** Ends the server's role and closes all connections, which forces clients to reconnect. */
  endRole(): void {
    this.stopped = true;
    for (const connection of Array.from(this.connections))
      this.connections.close(connection, "the role is over");
  }

  /**
   * Applies the result of the I/O layer's memory check. While memory is low, requests that need more memory
   * are rejected.
   */
  memoryIs(state: MemoryState): void {
    this.memory.is(state);
    this.prep.memoryShort = state.level !== "enough";
    // Allow snapshots only half of the headroom, because other data grows as well.
    this.tree.snapshotsMayKeep((state.growthBytes ?? Infinity) / 2);
  }

  /** The number of connections, watches and znodes. */
  get held(): readonly number[] {
    return [this.connections.size, this.watches.watchCount, this.tree.nodeCount];
  }

  // ---- accessors for components and the I/O layer ------------------------------------------------------

  get outstandingProposals(): number {
    return this.writePath.outstandingCount;
  }

  /**
   * How long the oldest in-flight write has been waiting to commit, in ms. 0 if there is none or if this
   * server is a learner.
   */
  get uncommittedMs(): number {
    for (const { receivedMs } of this.writePath.outstanding()) return this.clock.monotonicMs - receivedMs;
    return 0;
  }

  /**
   * Returns a snapshot source for the current state, identified by the last applied zxid. The snapshot is
   * abandoned if memory runs low, and can be retried later.
   */
  snapshotSource(): SnapshotSource {
    return this.tree.snapshot(this.lastProcessedZxid, this.timeouts, true);
  }
}
