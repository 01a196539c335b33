import type { Clock } from "../../../src/core/clock.ts";
import { Notification } from "../../../protocol/records/election.ts";
import { isOutdone, PacketSplitter } from "../../../protocol/quorumPackets.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { PacketType, QuorumPacket, TouchTable } from "../../../protocol/records/quorum.ts";
import { keepCommitted, PeerData } from "../../../src/core/peer/peerData.ts";
import { PeerDisk, type LearnerStream, type SnapshotStream } from "../../../src/core/peer/peerDisk.ts";
import type {
  ElectionNetwork,
  LearnerLinks,
  MasterLink,
  PeerPorts,
  RoleDoor,
} from "../../../src/core/peer/peerPorts.ts";
import { QuorumPeer } from "../../../src/core/peer/quorumPeer.ts";
import type { ClientConnection } from "../../../src/core/server/clients/clientConnection.ts";
import type { Effects } from "../../../src/core/server/effects.ts";
import type { Role } from "../../../src/core/server/role.ts";
import { heldRequestsMax } from "../../../src/core/server/clients/waitingRequests.ts";
import { TreeLoader } from "../../../src/core/server/upkeep/treeLoader.ts";
import { ZooKeeperServer } from "../../../src/core/server/zooKeeperServer.ts";
import { admitDamage, isDamage, readRepairs } from "../../../src/core/storage/damage.ts";
import { loadEpochs } from "../../../src/core/storage/epochFiles.ts";
import type { TxnLog } from "../../../src/core/storage/storageInterfaces.ts";
import { Storage } from "../../../src/core/storage/storage.ts";
import { DataTree } from "../../../src/core/tree/dataTree.ts";
import type { Learner, LearnerPort } from "../../../src/core/zab/learner/learner.ts";
import type { ConnectedLearner } from "../../../src/core/zab/leader/connectedLearner.ts";
import { CommittedLog, commitLogCountMin } from "../../../src/core/storage/committedLog.ts";
import type { MemoryState } from "../../../src/core/server/clients/memoryRoom.ts";
import { ServerMetrics } from "../../../src/core/stats/serverMetrics.ts";
import { SnapshotGivenUp } from "../../../src/core/storage/snapshotError.ts";
import { SnapshotPieces } from "../../../src/server/peers/snapshotPieces.ts";
import { serverOptionsOf } from "../../support/coreHarness.ts";
import { pooledCopy } from "../pooledCopy.ts";
import type { SeededRandom } from "../random.ts";
import { notificationsMax } from "./oracles/bounds.ts";
import type { WriteRequest } from "./oracles/writeRules.ts";
import { juteLengthMax } from "./settings.ts";
import { deflater, inflater } from "./syncGzip.ts";
import { KnownSessions } from "./oracles/knownSessions.ts";
import type { OtherProcess, ProcessHost, ProcessOptions, RareState } from "./processHost.ts";
import type { SimulatedDisk } from "../simulatedDisk.ts";
import { withChanged, type MutantTools } from "./mutants/mutant.ts";
import type { Endpoint, SimulatedNetwork, StreamEnd } from "./simulatedNetwork.ts";
import type { Scheduled } from "./virtualTime.ts";

const syncPacketTypes: ReadonlySet<number> = new Set([
  PacketType.LEADERINFO,
  PacketType.DIFF,
  PacketType.TRUNC,
  PacketType.SNAP,
  PacketType.NEWLEADER,
]);

/** One server process, from start until it is killed. The disk outlives the process. */
export class SimulatedProcess
  implements ElectionNetwork, MasterLink, LearnerLinks, RoleDoor, Effects, TxnLog, Endpoint
{
  readonly sid: bigint;
  readonly disk: SimulatedDisk;
  isAlive = true;
  pausedUntilMs = 0;
  /** Skew of the process's wall clock, in ms. */
  wallSkewMs = 0;
  core: ZooKeeperServer | null = null;
  peer: QuorumPeer | null = null;
  listening: LearnerPort | null = null;
  readonly #options: ProcessOptions;
  readonly #host: ProcessHost;
  readonly #random: SeededRandom;
  readonly #clock: Clock = { monotonicMs: 0, wallMs: 0 };
  readonly #txn = new JuteWriter();
  readonly #reader = new JuteReader(new Uint8Array(0));
  readonly #ends = new Set<StreamEnd>();
  readonly #dirtyClients = new Set<ClientConnection>();
  readonly #dirtyHandlers = new Set<ConnectedLearner>();
  #dirtyLearner: Learner | null = null;
  #storage: Storage | null = null;
  #data: PeerData | null = null;
  #leaderEnd: StreamEnd | null = null;
  #leaderSplitter: PacketSplitter | null = null;
  #raw: SnapshotPieces | null = null;
  #timer: Scheduled | null = null;
  #timerMs = Infinity;
  #isInInput = false;
  #learner: Learner | null = null;
  #waitingBytes = 0;
  /** Null unless the server is the leader. */
  #known: KnownSessions | null = null;
  /** The request that the leader is converting into a transaction. */
  #submitted: WriteRequest | null = null;
  #memory: MemoryState | null = null;
  readonly #metrics = new ServerMetrics(() => 0.5);

  constructor(options: ProcessOptions, disk: SimulatedDisk, host: ProcessHost, random: SeededRandom) {
    this.sid = options.sid;
    this.disk = disk;
    this.#options = options;
    this.#host = host;
    this.#random = random;
  }

  get #time(): SimulatedNetwork["time"] {
    return this.#host.network.time;
  }

  get data(): PeerData | null {
    return this.#data;
  }

  /** Null until the data is loaded. */
  get storage(): Storage | null {
    return this.#storage;
  }

  // ---- lifecycle
  // --------------------------------------------------------------------------------------------

  async start(): Promise<void> {
    try {
      await this.#load();
    } catch (error) {
      if (this.isAlive) this.#host.ended(this.sid, error);
    }
  }

  async #load(): Promise<void> {
    const { sid, configs, settings, mutant } = this.#options;
    const { digestEnabled, extendedTypesEnabled, emulate353TTLNodes } = settings.server.prep;
    const folder = settings.storage.folders.snapshots;
    const tree = new DataTree({ digestEnabled, extendedTypesEnabled, emulate353TTLNodes }, 7);
    const timeouts = new Map<bigint, number>();
    // Buffer recovery messages. They are harmless if recovery then rejects the data as corrupt.
    let held: string[] | null = [];
    const report = ({ message }: { message: string }): void => {
      if (held === null) this.#report(message);
      else held.push(message);
    };
    const loader = new TreeLoader(tree, timeouts, digestEnabled, juteLengthMax, report);
    const committedLog = new CommittedLog();
    const add = committedLog.add.bind(committedLog);
    committedLog.add = (proposal) => {
      const isCommitted = this.core !== null && this.core.role.kind !== "readOnly";
      if (this.isAlive) this.#host.observer.onApplied(sid, proposal, committedLog.maxZxid, isCommitted);
      add(proposal);
      this.#see("committed transactions in memory", committedLog.size, commitLogCountMin);
    };
    loader.onTxn = keepCommitted(committedLog);
    await this.disk.makeDirectory("/data");
    await this.disk.makeDirectory("/logs");
    const fileSystem = mutant?.disk?.(this.disk) ?? this.disk;
    const storage = new Storage(
      settings.storage,
      {
        fileSystem,
        random: () => this.#random.next(),
        nextSlice: () => this.#time.sleep(1).then(() => settings.snapshotSliceNodes),
        deflater,
        inflater,
      },
      {
        onSynced: (zxid) => this.input(() => this.peer?.logged(zxid)),
        onFatal: (error) => this.#fatal(error),
        onSnapshotDue: () => void this.#snapshot(),
        warn: () => undefined,
        progress: () => undefined,
      },
    );
    this.#storage = storage;
    const recovered = await storage.recover(loader, loader).catch((error: unknown) => {
      if (isDamage(error)) return error;
      throw error;
    });
    const isDamaged = isDamage(recovered);
    const { lastZxid, snapshotZxid } = isDamaged ? { lastZxid: -1n, snapshotZxid: -1n } : recovered;
    if (!isDamaged) for (const message of held) this.#report(message);
    held = null;
    if (snapshotZxid === null && lastZxid >= 0n)
      await storage.takeSnapshot(tree.snapshot(lastZxid, timeouts));
    const epochs = await (isDamaged
      ? admitDamage(fileSystem, folder, recovered)
      : loadEpochs(fileSystem, folder, lastZxid));
    const data = new PeerData(tree, timeouts, committedLog, loader, epochs, lastZxid);
    data.repairsMs = await readRepairs(fileSystem, folder);
    if (isDamaged) data.lose(recovered);
    else data.hasOverride = recovered.hadInitializeFile;
    if (!isDamaged && recovered.hasLostLogs) data.loseLogs();
    if (!this.isAlive) return;
    this.#data = data;
    const disk = new PeerDisk(
      { folder, juteLengthMax, snapshotSizeFactor: settings.snapshotSizeFactor },
      data,
      storage,
      fileSystem,
      {
        input: (run) => this.input(run),
        failed: (error) => this.#fatal(error),
        warn: () => undefined,
        nextSlice: () => this.#time.sleep(1),
      },
    );
    const config = mutant?.config?.(configs.committed) ?? configs.committed;
    this.#setClock();
    this.peer = new QuorumPeer(
      {
        ...settings.peer,
        sid,
        isParticipant: config.servers.get(sid)?.isParticipant ?? true,
        config,
        lastSeenConfig: mutant?.lastSeen === undefined ? configs.lastSeen : mutant.lastSeen(configs.lastSeen),
        askOracle: settings.oracleSid === null ? null : () => settings.oracleSid === sid,
        metrics: this.#metrics,
      },
      data,
      this.#ports(data, disk),
      this.#clock,
      () => this.#random.next(),
    );
    mutant?.peer?.(this.peer, this.#mutantTools(data));
    this.#host.trace(sid, `starts at ${lastZxid.toString(16)}, epochs ${epochs.accepted} ${epochs.current}`);
    this.input(() => this.peer?.begin());
  }

  #mutantTools(data: PeerData): MutantTools {
    return {
      soon: (run, ms = 0) => void this.#time.after(ms, () => this.input(run)),
      logged: (zxid) => this.peer?.logged(zxid),
      data,
    };
  }

  #ports(data: PeerData, disk: PeerDisk): PeerPorts {
    const report = (_level: string, message: string): void => {
      this.#host.trace(this.sid, message);
      this.#report(message);
    };
    const repair = disk.repair.bind(disk);
    disk.repair = (...parameters) => {
      this.#enter("repairing");
      repair(...parameters);
    };
    const ports: PeerPorts = {
      disk,
      network: this,
      master: this,
      learners: this,
      door: this,
      configFiles: this.#options.configs,
      report,
    };
    return withChanged(ports, this.#options.mutant, this.#mutantTools(data));
  }

  /** No-op: the simulated network addresses servers by ID, so addresses never change. */
  reconfigured(): void {}

  /** Delivers a packet to this server's learner that the leader never sent. */
  injectLeaderPacket(packet: QuorumPacket): void {
    const learner = this.#learner;
    if (learner !== null && this.pausedUntilMs <= this.#time.nowMs)
      this.input(() => this.peer?.leaderPacket(learner, packet));
  }

  /** Drops all connections to other servers. */
  dropConnections(): void {
    for (const end of this.#ends) {
      if (end.isClosed) continue;
      end.close();
      end.listener?.closed();
    }
  }

  /** Finishes in-flight writes and closes the files, as on SIGTERM. Must be followed by `kill`. */
  async stop(): Promise<void> {
    this.input(() => this.core?.stop());
    await this.#time.sleep(20);
    this.input(() => this.peer?.stop());
    if (this.isAlive && this.peer !== null)
      await this.#storage?.close().catch((error: unknown) => this.#fatal(error));
  }

  /** Notifies the server of its memory state, in the current role and all later roles. */
  setMemory(state: MemoryState): void {
    this.#memory = state;
    this.input(() => this.core?.memoryIs(state));
  }

  /**
   * Kills the process immediately. If `isMachine` is set, the whole machine fails: in-flight data is lost and
   * clients are not notified.
   */
  kill(isMachine: boolean): void {
    this.isAlive = false;
    this.#timer?.cancel();
    this.#raw?.abort();
    for (const end of this.#ends) {
      if (isMachine) end.vanish();
      end.close();
    }
    if (!isMachine)
      for (const connection of this.core?.connections ?? []) this.#host.clientClosed(connection);
    this.core = null;
    this.#host.trace(this.sid, "is killed");
  }

  #fatal(error: unknown): void {
    if (this.isAlive) this.#host.ended(this.sid, error);
  }

  #report(message: string): void {
    if (this.isAlive && /digest/.test(message)) this.#host.observer.onDigestMismatch(this.sid, message);
  }

  #enter(state: RareState): void {
    if (this.isAlive) this.#host.observer.onRareState(this.sid, state);
  }

  async #snapshot(): Promise<void> {
    const source = this.core?.snapshotSource();
    if (source === undefined) return;
    this.#enter("snapshotting");
    const { snapRetainCount } = this.#options.settings;
    try {
      await this.#storage?.takeSnapshot(source);
    } catch (error) {
      if (!(error instanceof Error && error.cause instanceof SnapshotGivenUp)) return this.#fatal(error);
    }
    // As in the real server, a failed purge is retried later.
    if (snapRetainCount > 0 && this.isAlive)
      await this.#storage?.purge(snapRetainCount).catch(() => undefined);
  }

  // ---- inputs -----------------------------------------------------------------------------------------------

  #setClock(): void {
    this.#clock.monotonicMs = Math.floor(this.#time.nowMs * this.#options.clockRate);
    this.#clock.wallMs = 1_700_000_000_000 + this.#clock.monotonicMs + this.wallSkewMs;
  }

  /** Runs one state machine input and then finishes the event-loop iteration. */
  input(run: () => void): void {
    if (!this.isAlive) return;
    if (this.#isInInput) return this.#host.violated("an effect has called back");
    this.#setClock();
    this.#isInInput = true;
    try {
      run();
      this.#storage?.flushIfDue();
    } catch (error) {
      // Wrap the error so that a bug hit inside a disk callback is not mistaken for an injected disk fault.
      return this.#host.ended(
        this.sid,
        new Error(String(error).replaceAll("simulated", "injected"), { cause: error }),
      );
    } finally {
      this.#isInInput = false;
    }
    this.#endTurn();
  }

  #endTurn(): void {
    this.#storage?.flush();
    for (const connection of this.#dirtyClients) {
      this.#dirtyClients.delete(connection);
      this.#seeClient(connection);
      connection.flushing = false;
      if (connection.out.length > 0) this.#host.toClient(connection, pooledCopy(taken(connection.out)));
    }
    for (const handler of this.#dirtyHandlers) {
      const link = handler.transport as Link | null;
      this.#see("bytes for a learner", handler.out.length, this.#options.settings.bounds.learnerBytesMax);
      if (link === null || link.isStreaming || this.#isFull(link)) continue;
      this.#dirtyHandlers.delete(handler);
      handler.flushing = false;
      handler.queue.sent(handler.sid, this.#metrics, this.#clock.monotonicMs);
      if (handler.out.length > 0) link.end.send(taken(handler.out));
    }
    const learner = this.#dirtyLearner;
    this.#dirtyLearner = null;
    if (learner !== null) {
      learner.flushing = false;
      if (learner.out.length > 0) this.#leaderEnd?.send(taken(learner.out));
    }
    this.#holdLeader();
    const { outstandingProposals = 0 } = this.core ?? {};
    this.#see("proposals under way", outstandingProposals, this.#options.settings.bounds.proposalsMax);
    this.#arm();
  }

  // ---- bounds -----------------------------------------------------------------------------------------------

  #see(what: string, value: number, max: number): void {
    this.#host.boundsCheck.see(this.sid, what, value, max);
  }

  #seeClient({ out, heldCount }: ClientConnection): void {
    const { requestThrottle } = this.#options.settings.server;
    this.#see("bytes for a client", out.length, this.#options.settings.bounds.clientBytesMax);
    this.#see(
      "requests of a client that wait",
      heldCount,
      Math.max(heldRequestsMax, requestThrottle.maxRequests),
    );
  }

  /** Pauses reading from the leader while the learner's queue is full, as `PacketSocket` does. */
  #holdLeader(): void {
    const end = this.#leaderEnd;
    const isHeld = this.#learner?.isFull === true;
    if (end === null || end.isHeld === isHeld) return;
    end.isHeld = isHeld;
    this.#learner?.held(isHeld);
  }

  /** Checks the limit on the bytes that a learner buffers while its queue is full. */
  #seeWaiting(length: number): void {
    this.#waitingBytes = this.#learner?.isFull === true ? this.#waitingBytes + length : 0;
    this.#see(
      "bytes of its leader that wait",
      this.#waitingBytes,
      this.#options.settings.bounds.learnerBytesMax,
    );
  }

  /** Returns whether the socket buffer to a learner is full. Sending resumes once it drains. */
  #isFull({ end }: Link): boolean {
    if (end.unsentBytes <= this.#options.settings.bounds.socketBytesMax) return false;
    end.whenDrained ??= () => this.#wake();
    return true;
  }

  /** Schedules an event-loop iteration with no input. */
  #wake(): void {
    const waitMs = Math.max(0, this.pausedUntilMs - this.#time.nowMs);
    this.#time.after(waitMs, () => this.input(() => undefined));
  }

  #arm(): void {
    const dueMs = Math.min(this.core?.nextDueMs ?? Infinity, this.peer?.nextDueMs ?? Infinity);
    if (dueMs / this.#options.clockRate >= this.#timerMs && this.#timerMs > this.#time.nowMs) return;
    this.#timer?.cancel();
    this.#timerMs = Infinity;
    if (dueMs === Infinity) return;
    this.#timerMs = Math.max(dueMs / this.#options.clockRate, this.#time.nowMs + 1);
    this.#timer = this.#time.after(this.#timerMs - this.#time.nowMs, () => this.#tick());
  }

  #tick(): void {
    this.#timerMs = Infinity;
    if (this.pausedUntilMs > this.#time.nowMs) {
      this.#timerMs = this.pausedUntilMs;
      this.#timer = this.#time.after(this.pausedUntilMs - this.#time.nowMs, () => this.#tick());
      return;
    }
    this.input(() => {
      this.core?.tick();
      this.peer?.tick();
    });
  }

  // ---- votes ------------------------------------------------------------------------------------------------

  notify(sid: bigint, notification: Notification): void {
    const bytes = Notification.encode(notification);
    const target = (): OtherProcess | null => this.#host.process(sid);
    this.#host.network.datagram(this, target, sid, () => target()?.hear(this.sid, bytes));
    this.#see("notifications under way", this.#host.network.underWay(this.sid, sid), notificationsMax);
  }

  hear(sid: bigint, bytes: Uint8Array): void {
    this.input(() => this.peer?.heard(sid, Notification.decode(bytes)));
  }

  // ---- connection to the leader
  // -----------------------------------------------------------------------------

  dial(sid: bigint, learner: Learner, port: LearnerPort): void {
    const refused = (): void => this.input(() => this.peer?.leaderLost(learner, "refused"));
    const { network } = this.#host;
    this.#time.after(network.delayMs * 2, () => {
      const target = this.#host.process(sid);
      if (!this.isAlive || network.isCut(this.sid, sid) || network.isCut(sid, this.sid)) {
        if (this.isAlive) this.#time.after(1000, refused);
        return;
      }
      if (target === null || target.listening !== port) return refused();
      const [near, far] = network.stream(this, target);
      this.#ends.add(near);
      this.#leaderEnd = near;
      this.#learner = learner;
      const splitter = this.#splitter((packet) => {
        if (syncPacketTypes.has(packet.type)) this.#enter("learnerSyncing");
        this.input(() => this.peer?.leaderPacket(learner, packet));
      }, near);
      this.#leaderSplitter = splitter;
      near.listener = {
        bytes: (bytes) => {
          this.#seeWaiting(bytes.length);
          splitter.push(bytes);
        },
        closed: () => {
          this.#raw?.abort();
          this.input(() => this.peer?.leaderLost(learner, "closed"));
        },
      };
      target.accept(far);
      this.input(() => this.peer?.leaderConnected(learner));
    });
  }

  #splitter(take: (packet: QuorumPacket) => void, end: StreamEnd): PacketSplitter {
    return new PacketSplitter(juteLengthMax, {
      onPacket: (bytes, start, stop, filled) => {
        if (isOutdone(bytes, start, stop, filled)) return;
        if (this.isAlive && !end.isClosed) take(QuorumPacket.read(this.#readerOf(bytes, start, stop)));
      },
      onBadPacket: (reason) => this.#host.violated(`server ${this.sid}: ${reason}`),
    });
  }

  #readerOf(bytes: Uint8Array, start: number, stop: number): JuteReader {
    this.#reader.reset(bytes, start, stop);
    return this.#reader;
  }

  flushToLeader(learner: Learner): void {
    this.#dirtyLearner = learner;
  }

  hangUp(): void {
    this.#leaderEnd?.close();
    this.#leaderEnd = null;
    this.#leaderSplitter?.end();
    this.#raw?.abort();
    this.#raw = null;
    this.#dirtyLearner = null;
  }

  beginSnapshot(): SnapshotStream | null {
    const splitter = this.#leaderSplitter;
    const end = this.#leaderEnd;
    if (splitter === null || end === null) return null;
    const raw = new SnapshotPieces(
      () => undefined,
      () => undefined,
    );
    let isRaw = true;
    this.#raw = raw;
    splitter.readRaw((bytes, start, stop) => (isRaw ? raw.push(bytes, start, stop) : 0));
    return {
      next: raw.next,
      end: (rest) => {
        isRaw = false;
        if (rest.length > 0) splitter.push(rest);
        for (const piece of raw.takeAll()) splitter.push(piece);
      },
      fail: () => {
        end.close();
        end.listener?.closed();
      },
    };
  }

  // ---- connections from learners
  // ----------------------------------------------------------------------------

  listen(port: LearnerPort): void {
    this.listening = port;
    if (port === "quorum") this.#enter("elected");
  }

  unlisten(): void {
    this.listening = null;
  }

  accept(end: StreamEnd): void {
    const handler = this.peer?.accept("simulated") ?? null;
    if (handler === null) return end.close();
    this.#ends.add(end);
    handler.transport = new Link(end);
    const splitter = this.#splitter((packet) => {
      if (
        packet.type === PacketType.PING &&
        packet.data !== null &&
        packet.data.length % 12 === 0 &&
        this.#known !== null
      )
        for (const { sessionId } of TouchTable.decode(packet.data)) this.#heardOf(sessionId);
      if (packet.type === PacketType.REVALIDATE) this.#enter("sessionResuming");
      this.input(() => this.peer?.learnerPacket(handler, packet));
    }, end);
    end.listener = {
      bytes: (bytes) => splitter.push(bytes),
      closed: () => this.input(() => this.peer?.learnerLost(handler, "closed")),
    };
  }

  flushToLearner(handler: ConnectedLearner): void {
    this.#dirtyHandlers.add(handler);
  }

  closeLearner(handler: ConnectedLearner): void {
    const link = handler.transport as Link | null;
    this.#dirtyHandlers.delete(handler);
    if (link === null) return;
    if (!link.isStreaming && handler.out.length > 0) link.end.send(taken(handler.out));
    link.end.close();
  }

  /** No-op: the simulated network reports every closed connection without probing. */
  probeLearner(): void {}

  beginStream(handler: ConnectedLearner): LearnerStream | null {
    const link = handler.transport as Link | null;
    if (link === null) return null;
    if (handler.out.length > 0) link.end.send(taken(handler.out));
    link.isStreaming = true;
    return {
      write: async (bytes) => {
        if (this.#host.network.breaksSnapshots) {
          link.end.send(bytes.subarray(0, bytes.length / 2));
          link.end.close();
          this.#time.after(0, () => link.end.listener?.closed());
        }
        link.end.send(bytes);
        do await this.#time.sleep(1);
        while (
          link.end.unsentBytes > this.#options.settings.bounds.socketBytesMax &&
          !link.end.isClosed &&
          this.isAlive
        );
      },
      end: () => (link.isStreaming = false),
      fail: (error) =>
        this.#host.violated(`server ${this.sid}: a learner is not sent what it lacks: ${String(error)}`),
    };
  }

  // ---- the disk ---------------------------------------------------------------------------------------------

  begin(): JuteWriter {
    this.#txn.clear();
    return this.#txn;
  }

  end(zxid: bigint): void {
    const data = this.#txn.view();
    const request = this.#submitted;
    if (request !== null) {
      this.#host.observer.onProposed(this.sid, zxid, pooledCopy(data), request);
      if (request.type === OpCode.createSession) this.#heardOf(request.sessionId);
      if (request.type === OpCode.closeSession) this.#enter("sessionClosing");
      if (request.type === OpCode.reconfig) this.#enter("reconfigPending");
    }
    this.#storage?.append(zxid, data);
  }

  // ---- clients ----------------------------------------------------------------------------------------------

  openDoor(role: Role, mode: "leader" | "follower" | "observer"): ZooKeeperServer {
    const data = this.#data;
    if (data === null) throw new Error("a role without data");
    const { sid, settings, mutant } = this.#options;
    const options = serverOptionsOf({ ...settings.server, sessionServerId: Number(sid) });
    const { tree, timeouts, lastZxid } = data;
    this.#host.trace(sid, `serves as ${mode} at ${lastZxid.toString(16)}`);
    const epoch = role.kind === "leader" ? Number(role.epochZxid >> 32n) : null;
    if (role.kind === "readOnly") this.#host.observer.onReadOnly(sid, lastZxid);
    else this.#host.observer.onServing(sid, epoch, lastZxid);
    const state = { tree, timeouts, lastZxid, log: this, metrics: this.#metrics };
    const core = new ZooKeeperServer(options, state, this, this.#clock, () => this.#random.next(), role);
    this.core = core;
    if (this.#memory !== null) core.memoryIs(this.#memory);
    if (role.kind === "leader") this.#observeLeader(core);
    mutant?.served?.(core, this.#mutantTools(data));
    return core;
  }

  /** Records the request behind each transaction, and checks that no session expires early. */
  #observeLeader({ writePath, leaderWrites }: ZooKeeperServer): void {
    const known = (this.#known = new KnownSessions(this.#clock.monotonicMs));
    const submit = writePath.submit.bind(writePath);
    writePath.submit = (submission, reader, ...others) => {
      const { type, sessionId, fromClient } = submission;
      const { position } = reader;
      this.#submitted = { type, sessionId, fromClient, body: pooledCopy(reader.readBytes(reader.remaining)) };
      reader.position = position;
      return submit(submission, reader, ...others);
    };
    if (leaderWrites === null) return;
    const expire = leaderWrites.expire.bind(leaderWrites);
    leaderWrites.expire = (session) => {
      const silentMs = known.silentMs(session.id, this.#clock.monotonicMs);
      if (silentMs < session.timeoutMs && !session.local)
        this.#host.violated(`server ${this.sid} expires a session ${silentMs} ms after it has heard of it`);
      expire(session);
    };
  }

  #heardOf(sessionId: bigint): void {
    // An expired session may be waiting in a queue to be closed, and activity cannot revive it during that
    // time.
    if (this.#known === null || this.core?.sessions.get(sessionId)?.closing === true) return;
    this.#setClock();
    this.#known.onHeard(sessionId, this.#clock.monotonicMs);
  }

  closeDoor(): void {
    this.core = null;
    this.#known = null;
  }

  /**
   * Passes a client frame to the server as an input. Every request except authentication keeps its session
   * alive.
   */
  frame(connection: ClientConnection, bytes: Uint8Array): void {
    const isCounted = bytes.length >= 8 && connection.phase === "open" && this.core?.stopped === false;
    this.core?.frame(connection, bytes, 0, bytes.length);
    if (isCounted && !connection.stale && !isAuthentication(bytes)) this.#heardOf(connection.sessionId);
  }

  flush(connection: ClientConnection): void {
    this.#dirtyClients.add(connection);
  }

  close(connection: ClientConnection, reason: string): void {
    this.#host.trace(this.sid, `disconnects session ${connection.sessionId.toString(16)}: ${reason}`);
    if (connection.out.length > 0) this.#host.toClient(connection, pooledCopy(taken(connection.out)));
    this.#dirtyClients.delete(connection);
    this.#host.clientClosed(connection);
  }

  pause(): void {}

  login(): void {}

  resume(): void {}

  report(): void {}
}

/** A learner's connection, stored as the `transport` of its handler. */
class Link {
  readonly end: StreamEnd;
  isStreaming = false;

  constructor(end: StreamEnd) {
    this.end = end;
  }
}

/** Clears a writer and returns its contents, which remain valid until the next write. */
function taken(out: JuteWriter): Uint8Array {
  const bytes = out.view();
  out.clear();
  return bytes;
}

function isAuthentication(frame: Uint8Array): boolean {
  const type = new DataView(frame.buffer, frame.byteOffset).getInt32(4);
  return type === OpCode.auth || type === OpCode.sasl;
}
