import type { Socket } from "node:net";
import type { Learner, LearnerPort } from "../../core/zab/learner/learner.ts";
import type { SnapshotStream } from "../../core/zab/peer/peerDisk.ts";
import type { MasterConnection } from "../../core/zab/peer/peerIo.ts";
import type { ServerAddress } from "../../core/zab/quorum/quorumServer.ts";
import { setImmediate } from "../../node/realTime.ts";
import { getReadLimitBytes } from "../../util/storedRecordLimit.ts";
import type { MemberDeps, MemberInput, MemberOptions } from "./memberDeps.ts";
import { PacketSocket } from "./packetSocket.ts";
import { getLearnerPortNumber, PacketSizeMonitor } from "./quorumPortListener.ts";

/** A learner's single connection to its leader or observer master. */
export class LeaderConnection implements MasterConnection {
  readonly #options: MemberOptions;
  readonly #deps: MemberDeps;
  readonly #member: MemberInput;
  readonly #sizeMonitor: PacketSizeMonitor;
  /** Functions that cancel pending connection and authentication attempts. */
  readonly #pendingDials = new Set<() => void>();
  #socket: PacketSocket | null = null;
  /** The most recently dialed leader or observer master, and the `Learner` that dialed it. */
  #upstream: { readonly sid: bigint; readonly learner: Learner } | null = null;
  /** The learner whose output is waiting to be flushed, or null if there is no output. */
  #dirtyLearner: Learner | null = null;

  constructor(options: MemberOptions, deps: MemberDeps, member: MemberInput) {
    this.#options = options;
    this.#deps = deps;
    this.#member = member;
    this.#sizeMonitor = new PacketSizeMonitor(options.maxJuteLength, deps);
  }

  /** See `LearnerNetwork.dial`. */
  dial(sid: bigint, learner: Learner, portKind: LearnerPort): void {
    const { peer } = this.#member;
    this.#upstream = { sid, learner };
    const addresses = peer.getAddresses(sid);
    if (addresses === null) {
      setImmediate(() =>
        this.#member.handleInput(() =>
          peer.onLeaderDisconnect(learner, `server ${sid} is not in the configuration`),
        ),
      );
      return;
    }
    const { ensemble, tickTimeMs, transport } = this.#options;
    // Dial all addresses concurrently and use the first that connects.
    const failureReasons: string[] = [];
    const dialAddress = (address: ServerAddress): void => {
      const target = { host: address.host, port: getLearnerPortNumber(address, portKind, ensemble) };
      const cancel = transport.dial(target, tickTimeMs * ensemble.connectLimit, {
        onReady: (socket) => {
          this.#cancelDials(cancel);
          this.#authenticate(`the ${getUpstreamName(portKind)} (server ${sid})`, socket, learner);
        },
        onError: (reason, level) => {
          this.#pendingDials.delete(cancel);
          failureReasons.push(reason);
          if (level === "warn")
            this.#deps.log.warn(
              `cannot connect to the ${getUpstreamName(portKind)} (server ${sid} at ${target.host}:${target.port}): ` +
                `${reason}`,
            );
          if (failureReasons.length < addresses.length) return;
          this.#member.handleInput(() => peer.onLeaderDisconnect(learner, failureReasons.join(", ")));
        },
      });
      this.#pendingDials.add(cancel);
    };
    for (const address of addresses) dialAddress(address);
  }

  #cancelDials(excludedCancel: (() => void) | null): void {
    for (const cancel of this.#pendingDials) if (cancel !== excludedCancel) cancel();
    this.#pendingDials.clear();
  }

  #authenticate(peerName: string, socket: Socket, learner: Learner): void {
    const cancel = (): void => void socket.destroy();
    this.#pendingDials.add(cancel);
    this.#options.transport.authenticate(socket, {
      onReady: () => {
        this.#pendingDials.delete(cancel);
        this.#onAuthenticated(socket, learner);
      },
      onError: (reason) => {
        if (!this.#pendingDials.delete(cancel)) return;
        this.#deps.log.warn(`cannot authenticate to ${peerName}: ${reason}`);
        this.#member.handleInput(() => this.#member.peer.onLeaderDisconnect(learner, reason));
      },
    });
  }

  #onAuthenticated(socket: Socket, learner: Learner): void {
    const { maxJuteLength, metrics, unlistedObserver } = this.#options;
    const { peer } = this.#member;
    this.#socket = new PacketSocket(
      unlistedObserver?.wrapSocket(socket) ?? socket,
      getReadLimitBytes(maxJuteLength),
      {
        updateClock: () => this.#deps.updateClock(),
        onData: () => learner.resetLeaderTimeout(),
        isFull: () => learner.isFull,
        onPauseChange: (isPaused) => this.#member.handleInput(() => learner.setReadPaused(isPaused)),
        onDrain: () => undefined,
        onClose: (elapsedMs) => metrics.summaries.socketClosingTime.add(Math.trunc(elapsedMs)),
        dispatch: (callback) => this.#member.dispatch(callback),
        onPacket: (packet) => {
          this.#sizeMonitor.check(packet, null);
          peer.handleLeaderPacket(learner, packet);
        },
        onConnectionLost: (reason) =>
          this.#member.handleInput(() => peer.onLeaderDisconnect(learner, reason)),
      },
    );
    this.#member.handleInput(() => peer.onLeaderConnect(learner));
  }

  /** Schedules `learner.out` to be written at the end of the event-loop iteration. */
  flushToLeader(learner: Learner): void {
    this.#dirtyLearner = learner;
    this.#deps.requestFlush();
  }

  /**
   * Writes the output of this event-loop iteration, and resumes reading if the learner can accept more input.
   */
  flush(): void {
    this.#socket?.updateBackpressure();
    const learner = this.#dirtyLearner;
    this.#dirtyLearner = null;
    if (learner === null) return;
    learner.isFlushing = false;
    this.#socket?.flush(learner.out);
  }

  /** Closes the connection or cancels the connection attempt. No further input is delivered. */
  disconnect(): void {
    this.#cancelDials(null);
    if (this.#socket !== null && this.#upstream !== null)
      this.#deps.electionHistory.recordConnectionLoss(this.#upstream.sid, this.#upstream.learner.idleMs);
    this.#upstream = null;
    this.#socket?.destroy();
    this.#socket = null;
    this.#dirtyLearner = null;
  }

  /** Switches to reading a snapshot from the connection. Returns null if the connection is closed. */
  beginSnapshot(): SnapshotStream | null {
    const socket = this.#socket;
    if (socket === null) return null;
    const { next } = socket.beginRaw();
    return {
      next,
      end: (rest) => socket.endRaw(rest),
      fail: (reason) => {
        // If this server has closed the connection, the snapshot is not at fault.
        if (this.#socket === socket) this.#deps.log.warn(`the leader's snapshot is incomplete: ${reason}`);
        socket.fail("cannot read the leader's snapshot");
      },
    };
  }
}

function getUpstreamName(portKind: LearnerPort): string {
  return portKind === "quorum" ? "leader" : "observer master";
}
