import { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { minSharedBytes } from "../../../protocol/immutableBytes.ts";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { isSupersededAck, PacketSplitter } from "../../../protocol/packetSplitter.ts";
import { QuorumPacket } from "../../../protocol/records/quorum.ts";
import { monotonicMs, setImmediate, setTimeout } from "../../node/realTime.ts";
import { enableDirectIo, type InputReceiver } from "../../node/socketInput.ts";
import { writeOutput, writeParts, type QueueOutput } from "../../node/socketOutput.ts";
import { Fifo } from "../../util/fifo.ts";

/** Maximum number of snapshot bytes buffered before the socket is paused. */
const maxQueuedBytes = 4 * 1024 * 1024;

/**
 * A queue of snapshot chunks received from the network. The socket pushes chunks, and the consumer pulls them
 * with `next`.
 */
export class ChunkQueue {
  readonly #pause: () => void;
  readonly #resume: () => void;
  #chunks: Uint8Array[] = [];
  #queuedBytes = 0;
  #isAborted = false;
  #pendingRead: ((chunk: Uint8Array | null) => void) | null = null;

  constructor(pause: () => void, resume: () => void) {
    this.#pause = pause;
    this.#resume = resume;
  }

  push(bytes: Uint8Array, start: number, end: number): -1 {
    const chunk = bytes.subarray(start, end);
    if (this.#pendingRead !== null) {
      const resolveRead = this.#pendingRead;
      this.#pendingRead = null;
      resolveRead(chunk);
      return -1;
    }
    this.#chunks.push(chunk);
    this.#queuedBytes += chunk.length;
    if (this.#queuedBytes > maxQueuedBytes) this.#pause();
    return -1;
  }

  /** Returns the next chunk, or null if the connection has closed. */
  readonly next = (): Promise<Uint8Array | null> => {
    const chunk = this.#chunks.shift();
    if (chunk !== undefined) {
      this.#queuedBytes -= chunk.length;
      if (this.#queuedBytes <= maxQueuedBytes) this.#resume();
      return Promise.resolve(chunk);
    }
    if (this.#isAborted) return Promise.resolve(null);
    return new Promise((resolve) => (this.#pendingRead = resolve));
  };

  takeAll(): Uint8Array[] {
    return this.#chunks.splice(0);
  }

  abort(): void {
    this.#isAborted = true;
    this.#chunks = [];
    this.#pendingRead?.(null);
    this.#pendingRead = null;
  }
}

/** A socket, or a stream that wraps one. */
export interface PacketStream extends Duplex {
  setNoDelay(isEnabled: boolean): unknown;
  setKeepAlive(isEnabled: boolean, initialDelayMs: number): unknown;
}

/** Callbacks for a connection between a learner and its leader. */
export interface PacketSocketListener {
  /** Called before each batch of input. */
  updateClock(): void;
  /**
   * Runs a callback that delivers one or more packets. An exception from the callback is treated as a bug.
   */
  dispatch(callback: () => void): void;
  /** Called for each packet. */
  onPacket(packet: QuorumPacket): void;
  /** Called when bytes arrive, even if they do not complete a packet. */
  onData(): void;
  /**
   * Returns true to apply backpressure. Reading then pauses until `updateBackpressure` is called and `isFull`
   * returns false.
   */
  isFull(): boolean;
  /** Called when reading pauses because of backpressure, and again when it resumes. */
  onPauseChange(isPaused: boolean): void;
  /** Called when all pending output has been sent. */
  onDrain(): void;
  /** Called when the socket has closed, with the time it took to close. */
  onClose?(elapsedMs: number): void;
  /**
   * Called once when the connection is lost or is closed because of invalid input. Not called after
   * `destroy`.
   */
  onConnectionLost(reason: string): void;
}

/** How long a closed connection may take to send its last bytes. */
const lingerMs = 2000;

/** Idle time before TCP keepalive probes start. Ten probes are then sent, one per second (libuv). */
const keepAliveDelayMs = 1000;

/**
 * Maximum number of bytes buffered in the socket. Further output stays in the caller's buffer. The caller
 * enforces its own limit and disconnects a learner that is not reading.
 */
const maxUnsentBytes = 1024 * 1024;

/**
 * Maximum number of bytes in one write. TLS copies and encrypts a write synchronously, so writing the whole
 * queue of a lagging learner would block the leader for seconds.
 */
export const maxWriteBytes = 16 * 1024 * 1024;

const emptyBuffer = new Uint8Array(0);

/** One end of the connection between a learner and its leader. */
export class PacketSocket implements InputReceiver {
  readonly #socket: PacketStream;
  /** The socket's file descriptor if it uses direct I/O, or null if all I/O goes through the stream. */
  readonly #fd: number | null;
  #listener: PacketSocketListener;
  readonly #splitter: PacketSplitter;
  readonly #reader: JuteReader;
  /** Output that has not been passed to the socket yet. No part is larger than `maxUnsentBytes`. */
  readonly #pendingParts = new Fifo<Uint8Array>();
  #rawQueue: ChunkQueue | null = null;
  #isPaused = false;
  #isClosed = false;
  #closeStartedMs = 0;

  /** @param maxDataBytes Maximum payload size of a packet. */
  constructor(socket: PacketStream, maxDataBytes: number, listener: PacketSocketListener) {
    this.#socket = socket;
    this.#listener = listener;
    this.#reader = new JuteReader(emptyBuffer, 0, 0, maxDataBytes);
    this.#splitter = new PacketSplitter(maxDataBytes, {
      onPacket: (bytes, start, end, inputEnd) => this.#onPacket(bytes, start, end, inputEnd),
      onBadPacket: (reason) => this.#abort(reason),
    });
    socket.setNoDelay(true);
    socket.on("data", (chunk: Uint8Array) => this.onInput(chunk, 0, chunk.length));
    this.#fd = "encrypted" in socket ? null : enableDirectIo(socket, this);
    socket.on("end", () => this.#abort("closed by the peer"));
    socket.on("error", (error) => this.#abort(error.message));
    socket.on("close", () => {
      this.#pendingParts.clear();
      this.#abort("closed");
      this.#listener.onClose?.(monotonicMs() - this.#closeStartedMs);
    });
    socket.on("drain", () => {
      // A fast peer could otherwise cause one drain event after another, without a turn of the event loop.
      if (this.#pendingParts.length > 0) setImmediate(() => this.#writePendingParts());
      else this.#listener.onDrain();
    });
  }

  /** Replaces the listener. The new listener receives all packets after the current one. */
  setListener(listener: PacketSocketListener): void {
    this.#listener = listener;
  }

  /** Raises the packet size limit once the peer is known to be a member. */
  setMaxDataBytes(maxDataBytes: number): void {
    this.#splitter.setMaxBytes(maxDataBytes);
    this.#reader.lengthMax = maxDataBytes;
  }

  /** Whether unsent output exceeds `maxUnsentBytes`. If so, `onDrain` is called once the peer catches up. */
  get isBackedUp(): boolean {
    return this.#socket.writableLength > maxUnsentBytes || this.#pendingParts.length > 0;
  }

  /** Writes the buffered output, in a single write unless it exceeds `maxWriteBytes`. */
  flush(out: JuteWriter): void {
    if (out.totalBytes === 0) return;
    if (this.#socket instanceof Socket) out.shareFromBytes = minSharedBytes;
    if (this.#isClosed) out.replaceBuffer(0);
    else if (out.totalBytes > maxWriteBytes || this.#pendingParts.length > 0)
      writeOutput(this.#socket, null, out, this.#enqueue, true);
    else writeOutput(this.#socket, this.#fd, out, writeParts, true);
  }

  readonly #enqueue: QueueOutput = (_socket, parts) => {
    const wasEmpty = this.#pendingParts.length === 0;
    for (const part of parts)
      for (let start = 0; start < part.length; start += maxUnsentBytes)
        this.#pendingParts.push(part.subarray(start, start + maxUnsentBytes));
    if (wasEmpty) this.#writePendingParts();
  };

  /** Writes pending output up to a limit. The next drain event continues with the rest. */
  #writePendingParts(limitBytes = maxWriteBytes): void {
    if (this.#pendingParts.length === 0 || this.#socket.destroyed) return;
    const parts: Uint8Array[] = [];
    for (let bytes = 0; bytes + maxUnsentBytes <= limitBytes;) {
      const part = this.#pendingParts.shift();
      if (part === null) break;
      parts.push(part);
      bytes += part.length;
    }
    writeParts(this.#socket, parts);
    if (this.#pendingParts.length > 0) return;
    if (this.#isClosed) this.#socket.end();
    // A short last write causes no drain event.
    else if (!this.#socket.writableNeedDrain) this.#listener.onDrain();
  }

  /**
   * Writes bytes that never change, and resolves when the socket can accept more. Rejects if the connection
   * is closed.
   */
  async write(bytes: Uint8Array): Promise<void> {
    if (this.#isClosed) throw new Error("the connection is closed");
    this.#writePendingParts(Infinity);
    if (this.#socket.write(bytes)) return;
    await new Promise<void>((resolve) => {
      const finish = (): void => {
        this.#socket.off("drain", finish);
        this.#socket.off("close", finish);
        resolve();
      };
      this.#socket.once("drain", finish);
      this.#socket.once("close", finish);
    });
  }

  /**
   * Switches from packets to raw bytes until `endRaw` is called. Must be called from `onPacket` for the
   * packet that precedes the raw bytes.
   */
  beginRaw(): ChunkQueue {
    const queue = new ChunkQueue(
      () => this.#setPaused(true),
      () => this.#setPaused(false),
    );
    this.#rawQueue = queue;
    this.#splitter.readRaw((bytes, start, end) =>
      this.#rawQueue === null ? 0 : queue.push(bytes, start, end),
    );
    return queue;
  }

  /** Switches back to packets. `rest` holds any bytes that were read past the end of the raw data. */
  endRaw(rest: Uint8Array): void {
    const queue = this.#rawQueue;
    this.#rawQueue = null;
    if (queue === null || this.#isClosed) return;
    this.#listener.dispatch(() => {
      if (rest.length > 0) this.#splitter.push(rest);
      for (const chunk of queue.takeAll()) this.#splitter.push(chunk);
    });
    this.updateBackpressure();
  }

  /** Pauses or resumes reading, depending on whether the listener is full. */
  updateBackpressure(): void {
    if (this.#rawQueue === null) this.#setPaused(this.#listener.isFull());
  }

  #setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused || this.#isClosed) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#socket.pause();
    else this.#socket.resume();
    this.#listener.onPauseChange(isPaused);
  }

  /** Sends the remaining output, then closes the connection. */
  end(): void {
    if (this.#isClosed) return;
    this.#markClosed();
    if (this.#pendingParts.length === 0) this.#socket.end();
    setTimeout(() => this.#socket.destroy(), lingerMs).unref();
  }

  destroy(): void {
    this.#markClosed();
    this.#socket.destroy();
  }

  #markClosed(): void {
    if (!this.#isClosed) this.#closeStartedMs = monotonicMs();
    this.#isClosed = true;
    this.#splitter.end();
    this.#rawQueue?.abort();
  }

  canBorrowInput(_bytes: Uint8Array, length: number): boolean {
    return this.#splitter.isPacketPart(length);
  }

  onInput(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isClosed) return;
    this.#listener.updateClock();
    this.#listener.onData();
    this.#listener.dispatch(() => this.#splitter.push(bytes, start, end));
    this.updateBackpressure();
  }

  #onPacket(bytes: Uint8Array, start: number, end: number, inputEnd: number): void {
    if (isSupersededAck(bytes, start, end, inputEnd)) return;
    let packet: QuorumPacket;
    try {
      this.#reader.reset(bytes, start, end);
      packet = QuorumPacket.read(this.#reader);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      return this.#abort(error.within("QuorumPacket").message);
    }
    this.#listener.onPacket(packet);
  }

  /** Enables TCP keepalive to detect a half-open connection, such as after the peer reboots. */
  enableKeepAlive(): void {
    if (!this.#isClosed) this.#socket.setKeepAlive(true, keepAliveDelayMs);
  }

  /** Closes the connection because of invalid input. */
  fail(reason: string): void {
    this.#abort(reason);
  }

  #abort(reason: string): void {
    if (this.#isClosed) return;
    this.destroy();
    this.#listener.updateClock();
    this.#listener.onConnectionLost(reason);
  }
}
