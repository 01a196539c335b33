import { JuteError } from "../../../../protocol/jute/juteError.ts";
import type { SessionSecret } from "../../../../protocol/records/extensions.ts";
import {
  LearnerInfo,
  learnerProtocolVersion,
  PacketType,
  packetTypeName,
  type QuorumPacket,
} from "../../../../protocol/records/quorum.ts";
import { formatHex, getEpoch } from "../../../../protocol/zxidAndHex.ts";
import { assert } from "../../../util/assert.ts";
import type { ServerMetrics } from "../../metrics/serverMetrics.ts";
import type { CommittedLog } from "../../storage/committedLog.ts";
import { writePacket } from "../packetCodec.ts";
import type { QuorumConfig } from "../quorum/quorumConfig.ts";
import type { RoleListener } from "../roleInterfaces.ts";
import { LearnerHandler, type LearnerPhase, type SyncKind } from "./learnerHandler.ts";
import { SharedPackets, type ChunkAllocator } from "./sharedPackets.ts";

/** The method to prefer once after an interrupted sync, so that the retry does not end the same way. */
export type SyncRetryBySid = Map<bigint, { readonly kind: SyncKind; readonly peerZxid: bigint }>;

/** Settings and shared state for a server that accepts learners. */
export interface LearnerMasterOptions {
  readonly sid: bigint;
  readonly committedLog: CommittedLog;
  /** See `PasswordSwitch.getSecret`. */
  readonly getSecret?: (learner: LearnerHandler) => SessionSecret | null;
  /** A leader needs this to outlive its role, because a failed sync can cost it its quorum. */
  readonly syncRetryBySid?: SyncRetryBySid;
  readonly tickTimeMs: number;
  /** `initLimit` and `syncLimit` are in ticks. */
  readonly initLimit: number;
  readonly syncLimit: number;
  /** Whether to always sync learners with a snapshot (zookeeper.forceSnapshotSync). */
  readonly forceSnapshot: boolean;
  /**
   * Maximum number of bytes queued for a learner, in addition to uncommitted proposals. Beyond this limit,
   * the learner is disconnected and must resync.
   */
  readonly maxOutboundBytes: number;
  /** Allocates the memory that the queues of lagging learners share. */
  readonly allocateQueueChunk?: ChunkAllocator | undefined;
  /**
   * Maximum number of concurrent syncs of each kind (zookeeper.leader.maxConcurrentSnapSyncs and
   * maxConcurrentDiffSyncs). Observers above the limit are rejected.
   */
  readonly maxConcurrentSyncs: Readonly<Record<SyncKind, number>>;
  /** The server's metrics, which persist across elections. If omitted, no metrics are recorded. */
  readonly metrics?: ServerMetrics | undefined;
}

/** Network operations on learner connections. */
export interface LearnerMasterNetwork {
  /**
   * Schedules a flush of `learner.out` before the end of the event-loop iteration. Called when `out` becomes
   * nonempty.
   */
  flushToLearner(learner: LearnerHandler): void;
  /** Flushes `learner.out`, then closes the connection. */
  closeLearner(learner: LearnerHandler): void;
  /** Probes an idle connection. Calls `onConnectionLost` if the connection is half-open. */
  probeLearner(learner: LearnerHandler): void;
}

/** Callbacks to the leader or observer master that owns the connections. */
interface LearnerConnectionListener {
  /** Handles a packet from a connected learner. Throws JuteError if the packet cannot be decoded. */
  onPacket(learner: LearnerHandler, packet: QuorumPacket): void;
  /** Called when the learner has disconnected. `phase` is the learner's last phase before the disconnect. */
  onDisconnect(learner: LearnerHandler, phase: LearnerPhase): void;
  /** Called when the learner is up to date and serving clients. Omit it if this event is not needed. */
  onServing?(learner: LearnerHandler): void;
  /** Returns the size of the uncommitted proposals. Only a leader sends those. */
  getUncommittedBytes?(): number;
}

/** A new connection with the same ID as a learner that is already connected. */
interface DuplicateConnection {
  readonly learner: LearnerHandler;
  readonly firstPacket: QuorumPacket;
  readonly existing: LearnerHandler;
  readonly sinceMs: number;
}

/**
 * Number of ticks that a connected learner has to respond after a new connection presents the same server ID.
 * Two PINGs are sent per tick.
 */
const probeTimeoutTicks = 2;
/** Maximum number of distinct warnings that `warnOnce` logs. */
const maxDistinctWarnings = 64;

/** The queue limit divided by this number is the size above which a learner is lagging. */
const laggingQueueDivisor = 128;

/** The default jute.maxbuffer. All learners are assumed to accept packets up to this size. */
const defaultMaxPacketBytes = 0xfffff;

/**
 * Manages the learners connected to this server: their IDs, deadlines, and outgoing packets (LearnerHandler
 * in ZooKeeper 3.9.6; spec/peer.md#discovery).
 */
export class LearnerConnections {
  readonly #options: LearnerMasterOptions;
  readonly #network: LearnerMasterNetwork;
  readonly #log: Pick<RoleListener, "report">;
  readonly #nowMs: () => number;
  readonly #listener: LearnerConnectionListener;
  readonly #learners = new Set<LearnerHandler>();
  readonly #learnerBySid = new Map<bigint, LearnerHandler>();
  /** New connections that are on hold because their server ID is already in use. */
  #duplicateConnections: DuplicateConnection[] = [];
  readonly #warnedKeys = new Set<string>();
  readonly #followerPackets: SharedPackets;
  readonly #observerPackets: SharedPackets;
  /** A learner with a longer queue is lagging, and shares its packets with the other lagging learners. */
  readonly #laggingQueueBytes: number;
  #isStopped = false;
  #maxQueuedBytes: number;

  constructor(
    options: LearnerMasterOptions,
    network: LearnerMasterNetwork,
    log: Pick<RoleListener, "report">,
    nowMs: () => number,
    listener: LearnerConnectionListener,
  ) {
    this.#options = options;
    this.#network = network;
    this.#log = log;
    this.#nowMs = nowMs;
    this.#listener = listener;
    this.#maxQueuedBytes = options.maxOutboundBytes;
    this.#followerPackets = new SharedPackets(options.allocateQueueChunk);
    this.#observerPackets = new SharedPackets(options.allocateQueueChunk);
    this.#laggingQueueBytes = Math.floor(options.maxOutboundBytes / laggingQueueDivisor);
  }

  /** The current limit on the bytes queued for a learner. */
  get maxQueuedBytes(): number {
    return this.#maxQueuedBytes;
  }

  get size(): number {
    return this.#learners.size;
  }

  [Symbol.iterator](): Iterator<LearnerHandler> {
    return this.#learners[Symbol.iterator]();
  }

  /** Returns the learner that identified itself with this ID. */
  get(sid: bigint): LearnerHandler | undefined {
    return this.#learnerBySid.get(sid);
  }

  // ---- inputs -----------------------------------------------------------------------------------

  /** Registers a new learner connection. */
  accept(remoteAddress: string): LearnerHandler {
    const { initLimit, syncLimit, tickTimeMs } = this.#options;
    const learner = new LearnerHandler(remoteAddress, this.#nowMs() + (initLimit + syncLimit) * tickTimeMs);
    learner.stats.connectedMs = this.#nowMs();
    this.#learners.add(learner);
    return learner;
  }

  handlePacket(learner: LearnerHandler, packet: QuorumPacket): void {
    if (this.#isStopped || learner.isClosed) return;
    learner.lastReceivedMs = this.#nowMs();
    learner.stats.packetsReceived++;
    if (packet.type === PacketType.REQUEST) learner.stats.requests++;
    this.renewDeadline(learner);
    try {
      this.#listener.onPacket(learner, packet);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.disconnect(learner, `cannot decode ${packetTypeName(packet.type)}: ${error.message}`);
    }
  }

  /** Handles the ACK that a synced learner sends after UPTODATE, which signals that it is serving clients. */
  handleUpToDateAck(learner: LearnerHandler): void {
    if (learner.phase !== "serving" || learner.isServing) return;
    learner.isServing = true;
    this.#listener.onServing?.(learner);
  }

  /** Handles a lost connection. */
  onConnectionLost(learner: LearnerHandler, reason: string): void {
    if (learner.isClosed) return;
    this.#remove(learner);
    if (this.#isStopped) return;
    if (learner.sid !== -1n)
      this.#log.report(
        "warn",
        `server ${learner.sid} is gone: ${reason}${this.#formatPacketSizeHint(learner)}`,
      );
    this.#resolveDuplicates(this.#nowMs());
  }

  /**
   * Returns a hint if the learner disconnected right after a large packet was sent. A learner closes the
   * connection if a packet exceeds its jute.maxbuffer, but reports the reason only in its own log.
   */
  #formatPacketSizeHint({ largePacketBytes, largePacketSentMs }: LearnerHandler): string {
    if (largePacketBytes === 0 || this.#nowMs() - largePacketSentMs > this.#options.tickTimeMs) return "";
    return (
      ` immediately after a ${largePacketBytes}-byte packet was sent. If that server's jute.maxbuffer is ` +
      "smaller than this server's, set the same value on all servers"
    );
  }

  /**
   * Disconnects learners that are past their deadline or have not acknowledged a proposal within syncLimit.
   */
  tick(): void {
    const nowMs = this.#nowMs();
    const syncTimeoutMs = this.#options.syncLimit * this.#options.tickTimeMs;
    this.#resolveDuplicates(nowMs);
    for (const learner of Array.from(this.#learners)) {
      const { sid, phase, unackedSinceMs, deadlineMs } = learner;
      // Do not time out a synced learner. It sends nothing until UPTODATE, which the leader sends only once
      // it has a quorum.
      if (phase === "synced") continue;
      if (deadlineMs < nowMs) this.disconnect(learner, `server ${sid} is silent`);
      else if (unackedSinceMs !== null && phase === "serving" && unackedSinceMs + syncTimeoutMs < nowMs)
        this.disconnect(
          learner,
          `server ${sid} has not acknowledged ${formatHex(learner.unackedZxid)} in time`,
        );
    }
  }

  /** Closes all connections and ignores further packets. */
  stop(reason: string): void {
    this.#isStopped = true;
    for (const learner of Array.from(this.#learners)) this.disconnect(learner, reason);
  }

  // ---- handshake --------------------------------------------------------------------------------

  /**
   * Handles a learner's first packet, which contains its ID. Returns the learner's accepted epoch, or null if
   * the learner is rejected or must wait.
   */
  register(learner: LearnerHandler, packet: QuorumPacket, config: QuorumConfig): number | null {
    const { type, zxid, data } = packet;
    if (type !== PacketType.FOLLOWERINFO && type !== PacketType.OBSERVERINFO)
      return this.#reject(learner, `expected FOLLOWERINFO but received ${packetTypeName(type)}`);
    const { sid, protocolVersion, configVersion } = LearnerInfo.decode(data ?? emptyBytes);
    if (protocolVersion === null || protocolVersion < learnerProtocolVersion)
      return this.#reject(learner, `server ${sid} runs a ZooKeeper version older than 3.4`);
    if (configVersion !== null && configVersion > config.version)
      return this.#reject(learner, `server ${sid} has a newer configuration than the leader`);
    if (sid === this.#options.sid)
      return this.#reject(learner, `server ${sid} has the same ID as the leader`);
    const nowMs = this.#nowMs();
    const existing = this.#learnerBySid.get(sid);
    if (existing !== undefined) {
      learner.transitionTo("waiting", nowMs);
      const firstPacket = { type, zxid, data, authinfo: null };
      this.#duplicateConnections.push({ learner, firstPacket, existing, sinceMs: nowMs });
      this.#network.probeLearner(existing);
      return null;
    }
    learner.sid = sid;
    learner.isParticipant = type === PacketType.FOLLOWERINFO;
    learner.transitionTo("called", nowMs);
    this.#learnerBySid.set(sid, learner);
    return getEpoch(zxid);
  }

  #reject(learner: LearnerHandler, reason: string): null {
    this.disconnect(learner, reason);
    return null;
  }

  /**
   * Resolves new connections that have the same server ID as a connected learner. Usually, that learner has
   * restarted, and probing the old connection causes a TCP reset.
   *
   * The new connection is accepted if the old connection closes or times out, and rejected as soon as a
   * packet arrives on the old connection. DIFFERS: ZooKeeper accepts both connections and does not
   * distinguish their ACKs.
   */
  #resolveDuplicates(nowMs: number): void {
    const duplicates = this.#duplicateConnections;
    this.#duplicateConnections = [];
    for (const duplicate of duplicates) {
      const { learner, firstPacket, existing, sinceMs } = duplicate;
      if (learner.isClosed) continue;
      if (!existing.isClosed) {
        if (existing.lastReceivedMs > sinceMs) {
          this.#rejectDuplicate(learner, existing);
          continue;
        }
        const idleMs = nowMs - Math.max(sinceMs, existing.phaseSinceMs);
        if (!existing.isResponseExpected || idleMs < probeTimeoutTicks * this.#options.tickTimeMs) {
          this.#duplicateConnections.push(duplicate);
          continue;
        }
        this.disconnect(
          existing,
          `server ${existing.sid} has reconnected, and its previous connection is unresponsive`,
        );
      }
      learner.transitionTo("new", nowMs);
      this.handlePacket(learner, firstPacket);
    }
  }

  #rejectDuplicate(learner: LearnerHandler, { sid, remoteAddress }: LearnerHandler): void {
    this.warnOnce(
      `duplicate ${sid} ${getHost(learner.remoteAddress)}`,
      `two servers have the id ${sid}: the server at ${remoteAddress} is still connected, so the server at ` +
        `${learner.remoteAddress} is rejected. Give one of them a different myid and its own server.N entry`,
    );
    this.disconnect(learner, null);
  }

  /** Logs a warning about a server, at most once per `key`. */
  warnOnce(key: string, message: string): void {
    if (this.#warnedKeys.has(key) || this.#warnedKeys.size >= maxDistinctWarnings) return;
    this.#warnedKeys.add(key);
    this.#log.report("warn", message);
  }

  // ---- per-connection operations ----------------------------------------------------------------

  /**
   * Extends the deadline after activity from the learner. The timeout is syncLimit, plus initLimit while the
   * learner is syncing.
   */
  renewDeadline(learner: LearnerHandler): void {
    const { syncLimit, initLimit, tickTimeMs } = this.#options;
    const timeoutTicks = learner.phase === "serving" ? syncLimit : initLimit + syncLimit;
    learner.deadlineMs = this.#nowMs() + timeoutTicks * tickTimeMs;
  }

  /** Queues a packet. Disconnects a slow learner if its outbound backlog exceeds the limit. */
  send(learner: LearnerHandler, type: PacketType, zxid: bigint, data: Uint8Array | null): void {
    if (learner.isClosed) return;
    if (learner.out.totalBytes <= this.#laggingQueueBytes) writePacket(learner.out, type, zxid, data);
    else if (learner.isParticipant) this.#followerPackets.write(learner.out, type, zxid, data);
    else this.#observerPackets.write(learner.out, type, zxid, data);
    learner.stats.recordSent(zxid, !learner.isFlushing);
    learner.queueMetrics.add(this.#nowMs());
    if (data !== null && data.length > defaultMaxPacketBytes) {
      learner.largePacketBytes = data.length;
      learner.largePacketSentMs = this.#nowMs();
    }
    const queuedBytes = learner.out.totalBytes;
    if (queuedBytes > this.#maxQueuedBytes && queuedBytes > this.#raiseQueueLimit())
      return this.disconnect(
        learner,
        `server ${learner.sid} is too slow: ${queuedBytes} bytes are queued for it`,
      );
    if (learner.isFlushing) return;
    learner.isFlushing = true;
    this.#network.flushToLearner(learner);
  }

  /**
   * Returns the limit after making room for the uncommitted proposals, which globalOutstandingLimit bounds.
   * They are queued for every follower, so a burst of large writes would otherwise cost the leader its
   * quorum. The limit stays raised, because the slower learners receive the same burst after its commit.
   */
  #raiseQueueLimit(): number {
    const neededBytes = this.#options.maxOutboundBytes + (this.#listener.getUncommittedBytes?.() ?? 0);
    this.#maxQueuedBytes = Math.max(this.#maxQueuedBytes, neededBytes);
    return this.#maxQueuedBytes;
  }

  /**
   * Closes the connection and logs `reason` as a warning, or at info level after `stop()`. If `reason` is
   * null, nothing is logged.
   */
  disconnect(learner: LearnerHandler, reason: string | null): void {
    if (learner.isClosed) return;
    this.#remove(learner);
    const level = this.#isStopped ? "info" : "warn";
    if (reason !== null)
      this.#log.report(level, `closing the connection to server ${learner.sid}: ${reason}`);
    this.#network.closeLearner(learner);
  }

  #remove(learner: LearnerHandler): void {
    const { phase } = learner;
    const wasConnected = this.#learners.delete(learner);
    assert(wasConnected, "cannot remove a learner that is not connected");
    if (this.#learnerBySid.get(learner.sid) === learner) this.#learnerBySid.delete(learner.sid);
    learner.transitionTo("closed", this.#nowMs());
    this.#listener.onDisconnect(learner, phase);
  }
}

/** Returns the host part of a host:port address. */
function getHost(remoteAddress: string): string {
  return remoteAddress.slice(0, remoteAddress.lastIndexOf(":"));
}

const emptyBytes = new Uint8Array(0);
