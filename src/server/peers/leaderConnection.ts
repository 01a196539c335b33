import type { Socket } from "node:net";
import type { SnapshotStream } from "../../core/peer/peerDisk.ts";
import type { MasterLink } from "../../core/peer/peerPorts.ts";
import type { ServerAddress } from "../../core/quorum/quorumServer.ts";
import { readableBytesMax } from "../../core/readableBytes.ts";
import type { Learner, LearnerPort } from "../../core/zab/learner/learner.ts";
import { setImmediate } from "../../node/realTime.ts";
import { portNumberOf } from "./learnersPort.ts";
import type { MemberHost, MemberInputs, MemberOptions } from "./memberHost.ts";
import { PacketSizes } from "./packetSizes.ts";
import { PacketSocket } from "./packetSocket.ts";

/** A learner's connection to its leader or observer master. There is at most one at a time. */
export class LeaderConnection implements MasterLink {
  readonly #options: MemberOptions;
  readonly #host: MemberHost;
  readonly #member: MemberInputs;
  readonly #sizes: PacketSizes;
  /** Functions that cancel pending connection and authentication attempts. */
  readonly #dials = new Set<() => void>();
  #socket: PacketSocket | null = null;
  /** The most recently dialed server, and the learner that follows it. */
  #upstream: { readonly sid: bigint; readonly learner: Learner } | null = null;
  /** The learner, if it has output to write. */
  #dirty: Learner | null = null;

  constructor(options: MemberOptions, host: MemberHost, member: MemberInputs) {
    this.#options = options;
    this.#host = host;
    this.#member = member;
    this.#sizes = new PacketSizes(options.juteLengthMax, host);
  }

  /** See `LearnerNetwork.dial`. */
  dial(sid: bigint, learner: Learner, port: LearnerPort): void {
    const { peer } = this.#member;
    this.#upstream = { sid, learner };
    const addresses = peer.addressesOf(sid);
    if (addresses === null) {
      setImmediate(() =>
        this.#member.input(() => peer.leaderLost(learner, `server ${sid} is not in the configuration`)),
      );
      return;
    }
    const { ensemble, tickTimeMs, transport } = this.#options;
    // Dial all addresses concurrently and use the first that connects.
    const reasons: string[] = [];
    const one = (address: ServerAddress): void => {
      const target = { host: address.host, port: portNumberOf(address, port, ensemble) };
      const cancel = transport.dial(target, tickTimeMs * ensemble.connectLimit, {
        ready: (socket) => {
          this.#giveDialsUp(cancel);
          this.#prove(`the ${nameOf(port)}, server ${sid},`, socket, learner);
        },
        failed: (reason, level) => {
          this.#dials.delete(cancel);
          reasons.push(reason);
          if (level === "warn")
            this.#host.log.warn(
              `the ${nameOf(port)}, server ${sid} at ${target.host}:${target.port}: ${reason}`,
            );
          if (reasons.length < addresses.length) return;
          this.#member.input(() => peer.leaderLost(learner, reasons.join(", ")));
        },
      });
      this.#dials.add(cancel);
    };
    for (const address of addresses) one(address);
  }

  #giveDialsUp(but: (() => void) | null): void {
    for (const cancel of this.#dials) if (cancel !== but) cancel();
    this.#dials.clear();
  }

  #prove(whom: string, socket: Socket, learner: Learner): void {
    const giveUp = (): void => void socket.destroy();
    this.#dials.add(giveUp);
    this.#options.transport.prove(socket, {
      ready: () => {
        this.#dials.delete(giveUp);
        this.#onProved(socket, learner);
      },
      failed: (reason) => {
        if (!this.#dials.delete(giveUp)) return;
        this.#host.log.warn(`${whom} does not let us in: ${reason}`);
        this.#member.input(() => this.#member.peer.leaderLost(learner, reason));
      },
    });
  }

  #onProved(socket: Socket, learner: Learner): void {
    const { juteLengthMax, metrics, guest } = this.#options;
    const { peer } = this.#member;
    this.#socket = new PacketSocket(guest?.stream(socket) ?? socket, readableBytesMax(juteLengthMax), {
      enter: () => this.#host.enter(),
      heard: () => learner.heardFromLeader(),
      isFull: () => learner.isFull,
      held: (isHeld) => this.#member.input(() => learner.held(isHeld)),
      drained: () => undefined,
      closed: (elapsedMs) => metrics.summaries.socketClosingTime.add(Math.trunc(elapsedMs)),
      take: (run) => this.#member.take(run),
      packet: (packet) => {
        this.#sizes.check(packet, null);
        peer.leaderPacket(learner, packet);
      },
      lost: (reason) => this.#member.input(() => peer.leaderLost(learner, reason)),
    });
    this.#member.input(() => peer.leaderConnected(learner));
  }

  /** Schedules `learner.out` to be written at the end of the event-loop iteration. */
  flushToLeader(learner: Learner): void {
    this.#dirty = learner;
    this.#host.requestTurn();
  }

  /** Writes the output of this iteration, and resumes reading if the learner has capacity again. */
  flush(): void {
    this.#socket?.goOn();
    const learner = this.#dirty;
    this.#dirty = null;
    if (learner === null) return;
    learner.flushing = false;
    this.#socket?.flush(learner.out);
  }

  /** Closes the connection or cancels the connection attempt. No further input is delivered. */
  hangUp(): void {
    this.#giveDialsUp(null);
    if (this.#socket !== null && this.#upstream !== null)
      this.#host.memberLog.lost(this.#upstream.sid, this.#upstream.learner.silentMs);
    this.#upstream = null;
    this.#socket?.destroy();
    this.#socket = null;
    this.#dirty = null;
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
        this.#host.log.warn(`the leader's snapshot is incomplete: ${reason}`);
        socket.fail("its snapshot cannot be read");
      },
    };
  }
}

function nameOf(port: LearnerPort): string {
  return port === "quorum" ? "leader" : "master of observers";
}
