import { Socket } from "node:net";
import { setImmediate } from "../../node/realTime.ts";
import { disableWritev } from "../../node/runtimeInternals.ts";
import { DelayQueue } from "./delayQueue.ts";

/**
 * One end of an in-process connection. The server treats it as a socket, but it does not use the network:
 * data written to one end is read from the other.
 */
export class MemorySocket extends Socket {
  readonly member: number;
  /** Data that this end has written but that has not yet been delivered to the other end. */
  readonly sendQueue = new DelayQueue();
  #peer: MemorySocket | null = null;
  #writeCallback: (() => void) | null = null;

  constructor(member: number) {
    super();
    this.member = member;
    // The inherited `_writev` would send buffered writes to the real network.
    disableWritev(this);
  }

  setPeer(peer: MemorySocket): void {
    this.#peer = peer;
  }

  override _read(): void {
    this.#peer?.resumeWrites();
  }

  /** Called when the other end can accept more data. */
  resumeWrites(): void {
    const callback = this.#writeCallback;
    this.#writeCallback = null;
    callback?.();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.sendQueue.add(() => {
      const peer = this.#peer;
      if (peer === null || peer.destroyed) return done();
      peer.#receive(chunk);
      if (peer.readableLength < peer.readableHighWaterMark) done();
      else this.#writeCallback = done;
    });
  }

  /**
   * Delivers data, or the end of the data, after the writer's call has returned. The reader could otherwise
   * reply at once, and the writer would handle that reply in the middle of the event that it is handling.
   */
  #receive(chunk: Buffer | null): void {
    void Promise.resolve().then(() => this.destroyed || this.push(chunk));
  }

  override _final(done: () => void): void {
    this.sendQueue.add(() => {
      if (this.#peer !== null) this.#peer.#receive(null);
      done();
    });
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.setTimeout(0);
    const peer = this.#peer;
    this.#peer = null;
    this.resumeWrites();
    // As with a real connection, the other end sees the close asynchronously. A paused member sees it only
    // after resuming.
    if (peer !== null) setImmediate(() => this.sendQueue.add(() => peer.onPeerClose()));
    done(error);
    // `net.Socket` disables `emitClose`, so emit `close` manually.
    setImmediate(() => this.emit("close", error !== null));
  }

  /** Called when the other end has closed. */
  onPeerClose(): void {
    this.#peer = null;
    if (!this.destroyed) this.destroy();
  }
}

/** Returns both ends of a new connection between the two given members. */
export function createSocketPair(sourceId: number, targetId: number): [MemorySocket, MemorySocket] {
  const sockets: [MemorySocket, MemorySocket] = [new MemorySocket(sourceId), new MemorySocket(targetId)];
  sockets[0].setPeer(sockets[1]);
  sockets[1].setPeer(sockets[0]);
  return sockets;
}
