import type { Socket } from "node:net";
import type { QuorumPacket } from "../../../protocol/records/quorum.ts";
import { restorePacketType } from "../../../protocol/records/restore.ts";
import type { LearnerHandler } from "../../core/zab/leader/learnerHandler.ts";
import type { LearnerPort } from "../../core/zab/learner/learner.ts";
import type { LearnerStream } from "../../core/zab/peer/peerDisk.ts";
import type { LearnerTransport } from "../../core/zab/peer/peerIo.ts";
import type { ServerAddress } from "../../core/zab/quorum/quorumServer.ts";
import { bytesPerMebibyte } from "../../util/byteSizes.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { Fifo } from "../../util/fifo.ts";
import { LogRateLimiter } from "../../util/logRateLimiter.ts";
import { getReadLimitBytes } from "../../util/storedRecordLimit.ts";
import type { EnsembleConfig } from "../config/serverConfig.ts";
import { PortListener } from "../net/portListener.ts";
import type { MemberDeps, MemberInput, MemberOptions } from "./memberDeps.ts";
import { PacketSocket } from "./packetSocket.ts";
import type { RestoreForwarder } from "./restoreForwarder.ts";
import { destroySocket, type FailureLevel, type UnidentifiedConnections } from "./unidentifiedConnections.ts";

/** Warns about packets that exceed this server's own jute.maxbuffer. */
export class PacketSizeMonitor {
  readonly #maxJuteLength: number;
  readonly #deps: MemberDeps;
  readonly #logLimiter = new LogRateLimiter();

  constructor(maxJuteLength: number, deps: MemberDeps) {
    this.#maxJuteLength = maxJuteLength;
    this.#deps = deps;
  }

  /**
   * Logs a warning if the packet is oversized.
   * @param sid The sender's server ID, or null if the sender is the leader.
   */
  check({ data }: QuorumPacket, sid: bigint | null): void {
    if (data === null || data.length <= this.#maxJuteLength) return;
    const sender = sid === null ? "the leader" : `server ${sid}`;
    if (this.#logLimiter.tryAcquire(sender, this.#deps.clock.monotonicMs) === null) return;
    this.#deps.log.warn(
      `${sender} sent a packet of ${data.length} bytes, which exceeds this server's limit of ` +
        `${this.#maxJuteLength} (jute.maxbuffer plus its extrasize). This server accepted the packet, ` +
        "but its own clients cannot write that much data; set the same jute.maxbuffer on all servers",
    );
  }
}

/**
 * Maximum number of connections on a quorum port, far more than any ensemble needs. Further connections are
 * closed immediately.
 */
const maxLearnerConnections = 1000;

/**
 * Returns the maximum number of bytes queued for one learner, in addition to uncommitted proposals. ZooKeeper
 * limits this queue only by its heap, and a learner that must resync disconnects its clients, so the limit
 * grows with the memory that the server may use.
 */
export function getMaxLearnerQueueBytes(machineBytes: number, javaHeapBytes: number): number {
  const shareBytes = Math.min(machineBytes / 8, javaHeapBytes / 4);
  return Math.min(Math.max(shareBytes, 256 * bytesPerMebibyte), 1024 * bytesPerMebibyte);
}

/** Accepts and manages learner connections on a leader or observer master. */
export class LearnerAcceptor implements LearnerTransport {
  readonly #options: MemberOptions;
  readonly #deps: MemberDeps;
  readonly #member: MemberInput;
  readonly #sizeMonitor: PacketSizeMonitor;
  readonly #listeners = new Set<PortListener>();
  /** Connections whose peers have not been authenticated yet. */
  readonly #unauthenticatedSockets = new Set<Socket>();
  readonly #unidentifiedConnections: UnidentifiedConnections;
  readonly #restoreForwarder: RestoreForwarder;
  /** Learners with output to write. */
  readonly #dirtyLearners = new Fifo<LearnerHandler>();

  /**
   * @param unidentifiedConnections Tracks connections whose peer has not identified itself yet, across all
   * server-to-server ports.
   * @param restoreForwarder Takes over connections that deliver a snapshot to restore.
   */
  constructor(
    options: MemberOptions,
    deps: MemberDeps,
    member: MemberInput,
    unidentifiedConnections: UnidentifiedConnections,
    restoreForwarder: RestoreForwarder,
  ) {
    this.#options = options;
    this.#deps = deps;
    this.#member = member;
    this.#unidentifiedConnections = unidentifiedConnections;
    this.#restoreForwarder = restoreForwarder;
    this.#sizeMonitor = new PacketSizeMonitor(options.maxJuteLength, deps);
  }

  // ---- listener ----------------------------------------------------------------------------------------

  /** See `LearnerTransport.listen`. */
  listen(portKind: LearnerPort): void {
    const { ensemble } = this.#options;
    const listenOnAllIps = ensemble.listenOnAllIps;
    const ports = new Set<number>();
    for (const address of this.#member.addresses) {
      const { host } = address;
      const port = getLearnerPortNumber(address, portKind, ensemble);
      if (listenOnAllIps && ports.has(port)) continue;
      ports.add(port);
      this.#listenOn(
        portKind === "quorum" ? "quorum port" : "observerMasterPort",
        listenOnAllIps ? null : host,
        port,
      );
    }
  }

  #listenOn(portName: string, host: string | null, port: number): void {
    const listener = new PortListener(
      () => {
        const server = this.#options.transport.createServer((socket) => this.#onAccept(socket));
        server.maxConnections = maxLearnerConnections;
        return server;
      },
      {
        onAddressSkipped: (message) => this.#deps.log.warn(`${portName}: ${message}`),
        onAcceptError: (error) => this.#options.descriptors.onAcceptError(portName, error),
      },
    );
    this.#listeners.add(listener);
    listener.open({ host, port }).catch((error: unknown) => {
      if (!this.#listeners.delete(listener)) return;
      const reason = `cannot listen on ${portName} ${port}: ${getErrorMessage(error)}`;
      // Binding one of several addresses is enough, because one network may be down.
      if (this.#listeners.size > 0) this.#deps.log.warn(reason);
      else this.#member.handleInput(() => this.#member.peer.onListenError(reason));
    });
  }

  /** Closes the listeners and all connections that have not been authenticated yet. */
  stopListening(): void {
    for (const listener of this.#listeners) void listener.close();
    this.#listeners.clear();
    for (const socket of this.#unauthenticatedSockets) destroySocket(socket);
    this.#unauthenticatedSockets.clear();
  }

  #onAccept(rawSocket: Socket): void {
    this.#unidentifiedConnections.add(rawSocket);
    if (rawSocket.destroyed) return;
    this.#unauthenticatedSockets.add(rawSocket);
    const { transport } = this.#options;
    const reject = (reason: string, level: FailureLevel): void => {
      if (this.#unauthenticatedSockets.delete(rawSocket))
        this.#deps.log[level](
          `quorum connection from ${rawSocket.remoteAddress ?? "an unknown address"}: ${reason}`,
        );
      destroySocket(rawSocket);
    };
    const admit = (socket: Socket): void => {
      // Close the connection if this server stopped leading during the handshake.
      this.#unidentifiedConnections.replace(rawSocket, socket);
      if (this.#unauthenticatedSockets.delete(rawSocket)) this.#onAuthenticated(socket);
      else destroySocket(socket);
    };
    transport.accept(rawSocket, {
      onReady: (socket) => transport.verifyPeer(socket, { onReady: () => admit(socket), onError: reject }),
      onError: reject,
    });
  }

  #onAuthenticated(socket: Socket): void {
    this.#deps.updateClock();
    const { peer } = this.#member;
    const handler = peer.accept(`${socket.remoteAddress}:${socket.remotePort}`);
    if (handler === null) return destroySocket(socket);
    const { maxJuteLength, ensemble, metrics } = this.#options;
    let isIdentified = false;
    let isTrusted = false;
    const link = new LearnerLink(
      new PacketSocket(socket, maxJuteLength, {
        updateClock: () => this.#deps.updateClock(),
        onData: () => undefined,
        isFull: () => false,
        onPauseChange: () => undefined,
        onDrain: () => this.#deps.requestFlush(),
        onClose: (elapsedMs) => metrics.summaries.socketClosingTime.add(Math.trunc(elapsedMs)),
        dispatch: (callback) => this.#member.dispatch(callback),
        onPacket: (packet) => {
          if (!isIdentified) {
            this.#unidentifiedConnections.markIdentified(socket);
            if (packet.type === restorePacketType) return this.#handleRestore(handler, link.socket, packet);
          }
          isIdentified = true;
          // Raise the packet size limit for a known member, so that forwarding an oversized client request
          // does not disconnect the member.
          if (!isTrusted && handler.phase === "serving" && ensemble.config.servers.has(handler.sid)) {
            isTrusted = true;
            link.socket.setMaxDataBytes(getReadLimitBytes(maxJuteLength));
          }
          this.#sizeMonitor.check(packet, handler.sid);
          peer.handleLearnerPacket(handler, packet);
        },
        onConnectionLost: (reason) => {
          this.#recordConnectionLoss(handler);
          this.#member.handleInput(() => peer.onLearnerDisconnect(handler, reason));
        },
      }),
    );
    handler.transport = link;
  }

  /** Hands over a connection that carries a snapshot to restore instead of learner traffic. */
  #handleRestore(handler: LearnerHandler, socket: PacketSocket, packet: QuorumPacket): void {
    handler.transport = null;
    this.#member.peer.onLearnerDisconnect(handler, "connection handed over to a snapshot restore");
    this.#restoreForwarder.accept(socket, packet);
  }

  // ---- output to learners ------------------------------------------------------------------------------

  /** Schedules `handler.out` to be written at the end of the event-loop iteration. */
  flushToLearner(handler: LearnerHandler): void {
    this.#dirtyLearners.push(handler);
    this.#deps.requestFlush();
  }

  /**
   * Writes the output of this event-loop iteration. Defers output to learners that are slow to read or are
   * receiving a snapshot.
   */
  flushLearners(): void {
    for (let remaining = this.#dirtyLearners.length; remaining > 0; remaining--) {
      const handler = this.#dirtyLearners.shift();
      const link = handler === null ? null : getLink(handler);
      // Drop closed learners. Otherwise, a learner that disconnected during a snapshot would stay queued
      // forever.
      if (handler === null || link === null || handler.isClosed) continue;
      if (link.isStreaming || link.socket.isBackedUp) this.#dirtyLearners.push(handler);
      else {
        handler.isFlushing = false;
        handler.queueMetrics.recordFlush(handler.sid, this.#options.metrics, this.#deps.clock.monotonicMs);
        link.socket.flush(handler.out);
      }
    }
  }

  #recordConnectionLoss({ sid, lastReceivedMs }: LearnerHandler): void {
    this.#deps.electionHistory.recordConnectionLoss(
      sid,
      Math.max(0, this.#deps.clock.monotonicMs - lastReceivedMs),
    );
  }

  /** Flushes `handler.out`, then closes the connection. */
  closeLearner(handler: LearnerHandler): void {
    this.#recordConnectionLoss(handler);
    const link = getLink(handler);
    if (link === null) return;
    if (link.isStreaming) return link.socket.destroy();
    link.socket.flush(handler.out);
    link.socket.end();
  }

  /** See `LearnerMasterNetwork.probeLearner`. */
  probeLearner(handler: LearnerHandler): void {
    getLink(handler)?.socket.enableKeepAlive();
  }

  /** See `LearnerTransport.beginStream`. */
  beginStream(handler: LearnerHandler): LearnerStream | null {
    const link = getLink(handler);
    if (link === null) return null;
    link.socket.flush(handler.out);
    link.isStreaming = true;
    return {
      write: (bytes) => link.socket.write(bytes),
      end: () => {
        link.isStreaming = false;
        this.flushToLearner(handler);
      },
      fail: (error) =>
        this.#deps.log.debug(`synchronization of server ${handler.sid} was interrupted: ${String(error)}`),
    };
  }
}

/** The socket of a learner, attached to its `LearnerHandler`. */
class LearnerLink {
  readonly socket: PacketSocket;
  /** True while a DIFF or a snapshot is being sent. Other packets are held until the transfer completes. */
  isStreaming = false;

  constructor(socket: PacketSocket) {
    this.socket = socket;
  }
}

function getLink({ transport }: LearnerHandler): LearnerLink | null {
  return transport instanceof LearnerLink ? transport : null;
}

/**
 * Returns the port on which a server accepts learners. Assumes that all observer masters use this server's
 * `observerMasterPort`.
 */
export function getLearnerPortNumber(
  { quorumPort }: ServerAddress,
  portKind: LearnerPort,
  { observerMasterPort }: EnsembleConfig,
): number {
  return portKind === "quorum" ? quorumPort : (observerMasterPort ?? quorumPort);
}
