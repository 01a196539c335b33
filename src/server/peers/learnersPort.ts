import type { Socket } from "node:net";
import type { QuorumPacket } from "../../../protocol/records/quorum.ts";
import { restorePacketType } from "../../../protocol/records/restore.ts";
import { Fifo } from "../../core/fifo.ts";
import type { LearnerStream } from "../../core/peer/peerDisk.ts";
import type { LearnerLinks } from "../../core/peer/peerPorts.ts";
import type { ServerAddress } from "../../core/quorum/quorumServer.ts";
import { readableBytesMax } from "../../core/readableBytes.ts";
import { errorText } from "../../core/thrown.ts";
import type { ConnectedLearner } from "../../core/zab/leader/connectedLearner.ts";
import type { LearnerPort } from "../../core/zab/learner/learner.ts";
import type { EnsembleConfig } from "../config/serverConfig.ts";
import { PortListener } from "../net/portListener.ts";
import type { UnidentifiedCallers } from "./unidentifiedCallers.ts";
import type { MemberHost, MemberInputs, MemberOptions } from "./memberHost.ts";
import { PacketSizes } from "./packetSizes.ts";
import { PacketSocket } from "./packetSocket.ts";
import type { RestoreViaLeader } from "./restoreViaLeader.ts";
import { discard, type FailureLevel } from "./transportEnd.ts";

/**
 * Maximum number of connections on a quorum port, far more than any ensemble needs. Further connections are
 * closed immediately.
 */
const learnersMax = 1000;

/** The port on which a leader or observer master accepts learners, and the learners' connections. */
export class LearnersPort implements LearnerLinks {
  readonly #options: MemberOptions;
  readonly #host: MemberHost;
  readonly #member: MemberInputs;
  readonly #sizes: PacketSizes;
  readonly #listeners = new Set<PortListener>();
  /** Connections whose peers have not been authenticated yet. */
  readonly #unchecked = new Set<Socket>();
  readonly #callers: UnidentifiedCallers;
  readonly #restores: RestoreViaLeader;
  /** Learners with output to write. */
  readonly #dirty = new Fifo<ConnectedLearner>();

  /**
   * @param callers Tracks unidentified connections on all server-to-server ports, including this one.
   *
   * @param restores Takes over connections that deliver a snapshot to restore.
   */
  constructor(
    options: MemberOptions,
    host: MemberHost,
    member: MemberInputs,
    callers: UnidentifiedCallers,
    restores: RestoreViaLeader,
  ) {
    this.#options = options;
    this.#host = host;
    this.#member = member;
    this.#callers = callers;
    this.#restores = restores;
    this.#sizes = new PacketSizes(options.juteLengthMax, host);
  }

  // ---- the port ----------------------------------------------------------------------------------------

  /** See `LearnerLinks.listen`. */
  listen(which: LearnerPort): void {
    const { ensemble } = this.#options;
    const everywhere = ensemble.listenOnAllIps;
    const ports = new Set<number>();
    for (const address of this.#member.addresses) {
      const { host } = address;
      const port = portNumberOf(address, which, ensemble);
      if (everywhere && ports.has(port)) continue;
      ports.add(port);
      this.#listenOn(
        which === "quorum" ? "quorum port" : "observerMasterPort",
        everywhere ? null : host,
        port,
      );
    }
  }

  #listenOn(name: string, host: string | null, port: number): void {
    const listener = new PortListener(
      () => {
        const server = this.#options.transport.listener((socket) => this.#onCaller(socket));
        server.maxConnections = learnersMax;
        return server;
      },
      {
        leftOut: (message) => this.#host.log.warn(`${name}: ${message}`),
        acceptFailed: (error) => this.#options.files.acceptFailed(name, error),
      },
    );
    this.#listeners.add(listener);
    listener.open({ host, port }).catch((error: unknown) => {
      if (!this.#listeners.delete(listener)) return;
      const reason = `cannot listen on the ${name} ${port}: ${errorText(error)}`;
      // Binding one of several addresses is enough, because one network may be down.
      if (this.#listeners.size > 0) this.#host.log.warn(reason);
      else this.#member.input(() => this.#member.peer.portFailed(reason));
    });
  }

  /** Closes the listeners and all connections that have not been authenticated yet. */
  unlisten(): void {
    for (const listener of this.#listeners) void listener.close();
    this.#listeners.clear();
    for (const socket of this.#unchecked) discard(socket);
    this.#unchecked.clear();
  }

  #onCaller(raw: Socket): void {
    this.#callers.arrived(raw);
    if (raw.destroyed) return;
    this.#unchecked.add(raw);
    const { transport } = this.#options;
    const refuse = (reason: string, level: FailureLevel): void => {
      if (this.#unchecked.delete(raw))
        this.#host.log[level](`quorum connection from ${raw.remoteAddress ?? "nowhere"}: ${reason}`);
      discard(raw);
    };
    const admit = (socket: Socket): void => {
      // Close the connection if this server stopped leading during the handshake.
      this.#callers.becomes(raw, socket);
      if (this.#unchecked.delete(raw)) this.#onChecked(socket);
      else discard(socket);
    };
    transport.accept(raw, {
      ready: (socket) => transport.check(socket, { ready: () => admit(socket), failed: refuse }),
      failed: refuse,
    });
  }

  #onChecked(socket: Socket): void {
    this.#host.enter();
    const { peer } = this.#member;
    const handler = peer.accept(`${socket.remoteAddress}:${socket.remotePort}`);
    if (handler === null) return discard(socket);
    const { juteLengthMax, ensemble, metrics } = this.#options;
    let isKnown = false;
    let isTrusted = false;
    const link = new LearnerLink(
      new PacketSocket(socket, juteLengthMax, {
        enter: () => this.#host.enter(),
        heard: () => undefined,
        isFull: () => false,
        held: () => undefined,
        drained: () => this.#host.requestTurn(),
        closed: (elapsedMs) => metrics.summaries.socketClosingTime.add(Math.trunc(elapsedMs)),
        take: (run) => this.#member.take(run),
        packet: (packet) => {
          if (!isKnown) {
            this.#callers.known(socket);
            if (packet.type === restorePacketType) return this.#takeRestore(handler, link.socket, packet);
          }
          isKnown = true;
          // A forwarded client request may exceed this server's size limit. That must not disconnect the
          // member that forwarded it.
          if (!isTrusted && handler.phase === "serving" && ensemble.config.servers.has(handler.sid)) {
            isTrusted = true;
            link.socket.allow(readableBytesMax(juteLengthMax));
          }
          this.#sizes.check(packet, handler.sid);
          peer.learnerPacket(handler, packet);
        },
        lost: (reason) => {
          this.#recordLoss(handler);
          this.#member.input(() => peer.learnerLost(handler, reason));
        },
      }),
    );
    handler.transport = link;
  }

  /** Hands over a connection that delivers a snapshot to restore rather than belonging to a learner. */
  #takeRestore(handler: ConnectedLearner, socket: PacketSocket, packet: QuorumPacket): void {
    handler.transport = null;
    this.#member.peer.learnerLost(handler, "it brings a snapshot to restore");
    this.#restores.take(socket, packet);
  }

  // ---- output to learners ------------------------------------------------------------------------------

  /** Schedules `handler.out` to be written at the end of the event-loop iteration. */
  flushToLearner(handler: ConnectedLearner): void {
    this.#dirty.push(handler);
    this.#host.requestTurn();
  }

  /**
   * Writes the output of this iteration. Learners that are slow to read or are receiving a snapshot are
   * deferred.
   */
  flush(): void {
    for (let left = this.#dirty.length; left > 0; left--) {
      const handler = this.#dirty.shift();
      const link = handler === null ? null : linkOf(handler);
      // A learner that disconnects while receiving a snapshot will never read the rest.
      if (handler === null || link === null || handler.isClosed) continue;
      if (link.isStreaming || link.socket.isBackedUp) this.#dirty.push(handler);
      else {
        handler.flushing = false;
        handler.queue.sent(handler.sid, this.#options.metrics, this.#host.clock.monotonicMs);
        link.socket.flush(handler.out);
      }
    }
  }

  #recordLoss({ sid, heardMs }: ConnectedLearner): void {
    this.#host.memberLog.lost(sid, Math.max(0, this.#host.clock.monotonicMs - heardMs));
  }

  /** Flushes `handler.out`, then closes the connection. */
  closeLearner(handler: ConnectedLearner): void {
    this.#recordLoss(handler);
    const link = linkOf(handler);
    if (link === null) return;
    if (link.isStreaming) return link.socket.destroy();
    link.socket.flush(handler.out);
    link.socket.end();
  }

  /** See `LearnersNetwork.probeLearner`. */
  probeLearner(handler: ConnectedLearner): void {
    linkOf(handler)?.socket.probe();
  }

  /** See `LearnerLinks.beginStream`. */
  beginStream(handler: ConnectedLearner): LearnerStream | null {
    const link = linkOf(handler);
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
        this.#host.log.debug(
          `the synchronisation of server ${handler.sid} was interrupted: ${String(error)}`,
        ),
    };
  }
}

/** The socket of a learner, attached to its `ConnectedLearner`. */
class LearnerLink {
  readonly socket: PacketSocket;
  /** True while a DIFF or a snapshot is being sent. Other packets are held until it completes. */
  isStreaming = false;

  constructor(socket: PacketSocket) {
    this.socket = socket;
  }
}

function linkOf({ transport }: ConnectedLearner): LearnerLink | null {
  return transport instanceof LearnerLink ? transport : null;
}

/**
 * Returns the port on which a server accepts learners. All observer masters are assumed to use the port in
 * this server's configuration.
 */
export function portNumberOf(
  { quorumPort }: ServerAddress,
  port: LearnerPort,
  { observerMasterPort }: EnsembleConfig,
): number {
  return port === "quorum" ? quorumPort : (observerMasterPort ?? quorumPort);
}
