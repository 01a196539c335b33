import { JuteError } from "../../../../protocol/jute/juteError.ts";
import { epochOf, formatHex } from "../../../../protocol/longs.ts";
import {
  LearnerInfo,
  learnerProtocolVersion,
  PacketType,
  packetTypeName,
  type QuorumPacket,
} from "../../../../protocol/records/quorum.ts";
import { assert } from "../../assert.ts";
import type { QuorumConfig } from "../../quorum/quorumConfig.ts";
import { copyOf } from "../../copyBytes.ts";
import { writePacket } from "../packetWriter.ts";
import { ConnectedLearner, type LearnerPhase } from "./connectedLearner.ts";
import type { RoleOwner } from "../roleOwner.ts";
import type { LearnersOptions } from "./learnersOptions.ts";

/** Network operations on learner connections. */
export interface LearnersNetwork {
  /**
   * Requests that `learner.out`, which has become nonempty, be flushed before the event-loop iteration ends.
   */
  flushToLearner(learner: ConnectedLearner): void;
  /** Flushes `learner.out`, then closes the connection. */
  closeLearner(learner: ConnectedLearner): void;
  /** Probes an idle connection to detect whether it is half-open. If so, `lost` is called. */
  probeLearner(learner: ConnectedLearner): void;
}

/** The owner of the connections: a leader or an observer master. */
export interface LearnersListener {
  /** Handles a packet from a connected learner. Throws JuteError if the packet cannot be decoded. */
  take(learner: ConnectedLearner, packet: QuorumPacket): void;
  /** Called when the learner has disconnected. `phase` is the phase it was in at the time. */
  gone(learner: ConnectedLearner, phase: LearnerPhase): void;
  /** Called when the learner is up to date and serving clients. Omit it if this event is not needed. */
  serves?(learner: ConnectedLearner): void;
}

/** Learner counts. A learner counts as synced if it receives proposals or commits. */
interface LearnerCounts {
  readonly learners: number;
  readonly syncedFollowers: number;
  readonly syncedNonVotingFollowers: number;
  readonly syncedObservers: number;
}

/** A new connection with the same ID as a learner that is already connected. */
interface WaitingCall {
  readonly learner: ConnectedLearner;
  readonly packet: QuorumPacket;
  readonly before: ConnectedLearner;
  readonly sinceMs: number;
}

/**
 * Number of ticks within which a learner must respond after a new connection claims its ID. Two PINGs are
 * sent per tick.
 */
const answerTicks = 2;
/** Maximum number of distinct warnings about servers. Each warning is logged once. */
const warningsMax = 64;

/** A packet size that every server accepts because it is within the default jute.maxbuffer. */
const usualBytesMax = 0xfffff;

/**
 * Manages the learners connected to this server: their IDs, deadlines, and outgoing packets (LearnerHandler
 * in ZooKeeper 3.9.6; spec/peer.md#discovery).
 */
export class LearnerConnections {
  readonly #setup: LearnersOptions;
  readonly #network: LearnersNetwork;
  readonly #log: Pick<RoleOwner, "report">;
  readonly #nowMs: () => number;
  readonly #listener: LearnersListener;
  readonly #learners = new Set<ConnectedLearner>();
  readonly #learnerBySid = new Map<bigint, ConnectedLearner>();
  /** Connections waiting on a duplicate ID. Bounded by the number of connections. */
  #calls: WaitingCall[] = [];
  readonly #warnings = new Set<string>();
  #isOver = false;

  constructor(
    setup: LearnersOptions,
    network: LearnersNetwork,
    log: Pick<RoleOwner, "report">,
    nowMs: () => number,
    listener: LearnersListener,
  ) {
    this.#setup = setup;
    this.#network = network;
    this.#log = log;
    this.#nowMs = nowMs;
    this.#listener = listener;
  }

  get size(): number {
    return this.#learners.size;
  }

  [Symbol.iterator](): Iterator<ConnectedLearner> {
    return this.#learners[Symbol.iterator]();
  }

  /** Returns the learner that identified itself with this ID. */
  of(sid: bigint): ConnectedLearner | undefined {
    return this.#learnerBySid.get(sid);
  }

  /** Returns learner counts by type. `votes` reports whether a server is a voter. */
  counts(votes: (sid: bigint) => boolean): LearnerCounts {
    let syncedFollowers = 0;
    let syncedNonVotingFollowers = 0;
    let syncedObservers = 0;
    for (const { sid, isParticipant, isForwarding } of this.#learners) {
      if (!isForwarding) continue;
      if (!isParticipant) syncedObservers++;
      else {
        syncedFollowers++;
        if (!votes(sid)) syncedNonVotingFollowers++;
      }
    }
    return { learners: this.size, syncedFollowers, syncedNonVotingFollowers, syncedObservers };
  }

  // ---- inputs -----------------------------------------------------------------------------------

  /** Registers a new learner connection. */
  accept(remote: string): ConnectedLearner {
    const { initLimit, syncLimit, tickTimeMs } = this.#setup;
    const learner = new ConnectedLearner(remote, this.#nowMs() + (initLimit + syncLimit) * tickTimeMs);
    learner.traffic.connectedMs = this.#nowMs();
    this.#learners.add(learner);
    return learner;
  }

  packet(learner: ConnectedLearner, packet: QuorumPacket): void {
    if (this.#isOver || learner.isClosed) return;
    learner.heardMs = this.#nowMs();
    learner.traffic.packetsReceived++;
    if (packet.type === PacketType.REQUEST) learner.traffic.requests++;
    this.renewDeadline(learner);
    try {
      this.#listener.take(learner, packet);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.drop(learner, `${packetTypeName(packet.type)} cannot be read: ${error.message}`);
    }
  }

  /** Handles the ACK that a synced learner sends after UPTODATE, which signals that it is serving clients. */
  answered(learner: ConnectedLearner): void {
    if (learner.phase !== "serving" || learner.servesClients) return;
    learner.servesClients = true;
    this.#listener.serves?.(learner);
  }

  /** Handles a lost connection. */
  lost(learner: ConnectedLearner, reason: string): void {
    if (learner.isClosed) return;
    this.#forget(learner);
    if (this.#isOver) return;
    if (learner.sid !== -1n)
      this.#log.report("warn", `server ${learner.sid} is gone: ${reason}${this.#sizeHint(learner)}`);
    this.#judgeCalls(this.#nowMs());
  }

  /**
   * Returns a hint about why a learner may have disconnected. A learner with a smaller jute.maxbuffer
   * disconnects immediately on a large packet and reports the reason only in its own log.
   */
  #sizeHint({ largeBytes, largeMs }: ConnectedLearner): string {
    if (largeBytes === 0 || this.#nowMs() - largeMs > this.#setup.tickTimeMs) return "";
    return (
      ` just after it was sent ${largeBytes} bytes at once. If its jute.maxbuffer is smaller than this server's, ` +
      "set the same on all servers"
    );
  }

  /**
   * Disconnects learners that are past their deadline or have not acknowledged a proposal within syncLimit.
   */
  tick(): void {
    const now = this.#nowMs();
    const syncMs = this.#setup.syncLimit * this.#setup.tickTimeMs;
    this.#judgeCalls(now);
    for (const learner of Array.from(this.#learners)) {
      const { sid, phase, unackedSinceMs, deadlineMs } = learner;
      // The learner sends nothing while it waits for UPTODATE, which requires a quorum.
      if (phase === "synced") continue;
      if (deadlineMs < now) this.drop(learner, `server ${sid} is silent`);
      else if (unackedSinceMs !== null && phase === "serving" && unackedSinceMs + syncMs < now)
        this.drop(learner, `server ${sid} has not acknowledged ${formatHex(learner.unackedZxid)} in time`);
    }
  }

  /** Ends the role and closes all connections. */
  end(reason: string): void {
    this.#isOver = true;
    for (const learner of Array.from(this.#learners)) this.drop(learner, reason);
  }

  // ---- handshake --------------------------------------------------------------------------------

  /**
   * Handles a learner's first packet, which contains its ID. Returns the learner's accepted epoch, or null if
   * the learner is rejected or must wait.
   */
  introduce(learner: ConnectedLearner, packet: QuorumPacket, config: QuorumConfig): number | null {
    const { type, zxid, data } = packet;
    if (type !== PacketType.FOLLOWERINFO && type !== PacketType.OBSERVERINFO)
      return this.#refuse(learner, `${packetTypeName(type)} instead of FOLLOWERINFO`);
    const { sid, protocolVersion, configVersion } = LearnerInfo.decode(data ?? none);
    if (protocolVersion === null || protocolVersion < learnerProtocolVersion)
      return this.#refuse(learner, `server ${sid} is older than 3.4`);
    if (configVersion !== null && configVersion > config.version)
      return this.#refuse(learner, `server ${sid} has a later configuration than its leader`);
    if (sid === this.#setup.sid) return this.#refuse(learner, `server ${sid} has the id of its leader`);
    const now = this.#nowMs();
    const before = this.#learnerBySid.get(sid);
    if (before !== undefined) {
      learner.become("waiting", now);
      const kept = { type, zxid, data: data === null ? null : copyOf(data), authinfo: null };
      this.#calls.push({ learner, packet: kept, before, sinceMs: now });
      this.#network.probeLearner(before);
      return null;
    }
    learner.sid = sid;
    learner.isParticipant = type === PacketType.FOLLOWERINFO;
    learner.become("called", now);
    this.#learnerBySid.set(sid, learner);
    return epochOf(zxid);
  }

  #refuse(learner: ConnectedLearner, reason: string): null {
    this.drop(learner, reason);
    return null;
  }

  /**
   * Resolves new connections that have the same ID as a connected learner. Usually, the same server has
   * restarted, in which case its host rejects the probe on the old connection.
   *
   * The new connection replaces the old one if the old one closes or fails to respond in time. The new
   * connection is rejected as soon as the old one sends a packet. DIFFERS: ZooKeeper accepts both connections
   * and attributes the ACKs from one to the other.
   */
  #judgeCalls(now: number): void {
    const calls = this.#calls;
    this.#calls = [];
    for (const call of calls) {
      const { learner, packet, before, sinceMs } = call;
      if (learner.isClosed) continue;
      if (!before.isClosed) {
        if (before.heardMs > sinceMs) {
          this.#turnAway(learner, before);
          continue;
        }
        const silentMs = now - Math.max(sinceMs, before.phaseSinceMs);
        if (!before.owesAnswer || silentMs < answerTicks * this.#setup.tickTimeMs) {
          this.#calls.push(call);
          continue;
        }
        this.drop(before, `server ${before.sid} does not answer, and has connected again`);
      }
      learner.become("new", now);
      this.packet(learner, packet);
    }
  }

  #turnAway(learner: ConnectedLearner, { sid, remote }: ConnectedLearner): void {
    this.warnOnce(
      `twin ${sid} ${hostOf(learner.remote)}`,
      `two servers have the id ${sid}: the one at ${remote} is in touch, and the one at ${learner.remote} is ` +
        "turned away. Give one of them another myid, and a line server.N of its own",
    );
    this.drop(learner, null);
  }

  /** Logs a warning about a server, at most once per `about` key. */
  warnOnce(about: string, text: string): void {
    if (this.#warnings.has(about) || this.#warnings.size >= warningsMax) return;
    this.#warnings.add(about);
    this.#log.report("warn", text);
  }

  // ---- per-connection operations ----------------------------------------------------------------

  /**
   * Extends the deadline after activity from the learner. The timeout is syncLimit, plus initLimit while the
   * learner is syncing.
   */
  renewDeadline(learner: ConnectedLearner): void {
    const { syncLimit, initLimit, tickTimeMs } = this.#setup;
    const ticks = learner.phase === "serving" ? syncLimit : initLimit + syncLimit;
    learner.deadlineMs = this.#nowMs() + ticks * tickTimeMs;
  }

  /** Queues a packet. Disconnects a slow learner if its outbound backlog exceeds the limit. */
  send(learner: ConnectedLearner, type: PacketType, zxid: bigint, data: Uint8Array | null): void {
    if (learner.isClosed) return;
    writePacket(learner.out, type, zxid, data);
    learner.traffic.sent(zxid, !learner.flushing);
    learner.queue.add(this.#nowMs());
    if (data !== null && data.length > usualBytesMax) {
      learner.largeBytes = data.length;
      learner.largeMs = this.#nowMs();
    }
    const waitingBytes = learner.out.length + learner.streamedBytes;
    if (waitingBytes > this.#setup.outboundBytesMax)
      return this.drop(learner, `server ${learner.sid} is too slow: ${waitingBytes} bytes wait for it`);
    if (learner.flushing) return;
    learner.flushing = true;
    this.#network.flushToLearner(learner);
  }

  /**
   * Closes the connection and logs a warning, or an info message if the role is ending. If `reason` is null,
   * nothing is logged.
   */
  drop(learner: ConnectedLearner, reason: string | null): void {
    if (learner.isClosed) return;
    this.#forget(learner);
    const level = this.#isOver ? "info" : "warn";
    if (reason !== null)
      this.#log.report(level, `closing the connection of server ${learner.sid}: ${reason}`);
    this.#network.closeLearner(learner);
  }

  #forget(learner: ConnectedLearner): void {
    const { phase } = learner;
    const wasConnected = this.#learners.delete(learner);
    assert(wasConnected, "a learner is closed that is not connected to this server");
    if (this.#learnerBySid.get(learner.sid) === learner) this.#learnerBySid.delete(learner.sid);
    learner.become("closed", this.#nowMs());
    this.#listener.gone(learner, phase);
  }
}

/** Returns the host part of a host:port address. */
function hostOf(remote: string): string {
  return remote.slice(0, remote.lastIndexOf(":"));
}

const none = new Uint8Array(0);
