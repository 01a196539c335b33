import type { Duplex } from "node:stream";
import { isOutdone, PacketSplitter } from "../../../protocol/quorumPackets.ts";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { QuorumPacket } from "../../../protocol/records/quorum.ts";
import { SnapshotPieces } from "./snapshotPieces.ts";
import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { setTimeout, steadyMs } from "../../node/realTime.ts";

/** A socket, or a stream that wraps one. */
export interface PacketStream extends Duplex {
  setNoDelay(isOn: boolean): unknown;
  setKeepAlive(isOn: boolean, afterMs: number): unknown;
}

/** Callbacks for a connection between a learner and its leader. */
export interface PacketSocketHost {
  /** Called before each batch of input. */
  enter(): void;
  /** Runs a function that delivers one or more packets. Any error that it throws is a bug. */
  take(run: () => void): void;
  /** Called for each packet. The packet's buffers are views that are valid only during the call. */
  packet(packet: QuorumPacket): void;
  /** Called when bytes arrive, even if they do not complete a packet. */
  heard(): void;
  /**
   * Returns whether the owner is applying backpressure. If so, reading pauses until a call to `goOn` finds
   * that it has cleared.
   */
  isFull(): boolean;
  /** Called when reading pauses because of backpressure, and again when it resumes. */
  held(isHeld: boolean): void;
  /** Called when all pending output has been sent. */
  drained(): void;
  /** Called when the socket has closed, with the time it took to close. */
  closed?(elapsedMs: number): void;
  /**
   * Called once when the connection is lost or is closed because of invalid input. Not called after
   * `destroy`.
   */
  lost(reason: string): void;
}

/** How long a closed connection may take to send its last bytes. */
const lingerMs = 2000;

/** Idle time before TCP keepalive probes start. Ten probes are then sent, one per second (libuv). */
const probeAfterMs = 1000;

/**
 * Maximum number of bytes buffered in the socket. Further output stays with the owner, which enforces its own
 * limit and disconnects a learner that is not reading.
 */
const unsentBytesMax = 1024 * 1024;

/** An output buffer larger than this is released after use. */
const outboxKeptBytes = 256 * 1024;

const none = new Uint8Array(0);

/** One end of the connection between a learner and its leader. */
export class PacketSocket {
  readonly #socket: PacketStream;
  #host: PacketSocketHost;
  readonly #splitter: PacketSplitter;
  readonly #reader: JuteReader;
  #raw: SnapshotPieces | null = null;
  #isHeld = false;
  #isOver = false;
  #closingMs = 0;

  /** @param dataBytesMax Maximum payload size of a packet. */
  constructor(socket: PacketStream, dataBytesMax: number, host: PacketSocketHost) {
    this.#socket = socket;
    this.#host = host;
    this.#reader = new JuteReader(none, 0, 0, dataBytesMax);
    this.#splitter = new PacketSplitter(dataBytesMax, {
      onPacket: (bytes, start, end, filled) => this.#onPacket(bytes, start, end, filled),
      onBadPacket: (reason) => this.#lose(reason),
    });
    socket.setNoDelay(true);
    socket.on("data", (chunk: Uint8Array) => this.#onData(chunk));
    socket.on("end", () => this.#lose("closed by the other server"));
    socket.on("error", (error) => this.#lose(error.message));
    socket.on("close", () => {
      this.#lose("closed");
      this.#host.closed?.(steadyMs() - this.#closingMs);
    });
    socket.on("drain", () => this.#host.drained());
  }

  /** Transfers the connection to a new owner, which receives all packets after the current one. */
  become(host: PacketSocketHost): void {
    this.#host = host;
  }

  /** Raises the packet size limit once the peer is known to be a member. */
  allow(dataBytesMax: number): void {
    this.#splitter.allow(dataBytesMax);
    this.#reader.lengthMax = dataBytesMax;
  }

  /**
   * Whether the peer is reading more slowly than output is written. If so, `drained` is called once it
   * catches up.
   */
  get isBackedUp(): boolean {
    return this.#socket.writableLength > unsentBytesMax;
  }

  /** Writes the buffered output in a single write. */
  flush(out: JuteWriter): void {
    if (out.length === 0) return;
    if (!this.#isOver) this.#socket.write(out.chunk());
    // The buffer can be reused once a plaintext socket has sent everything. A TLS socket may still be
    // encrypting it.
    const isTaken = this.#isOver || (this.#socket.writableLength === 0 && !("encrypted" in this.#socket));
    if (isTaken && out.capacity <= outboxKeptBytes) out.clear();
    else out.detach(4096);
  }

  /** Writes bytes and resolves when the socket can accept more. Rejects if the connection is closed. */
  async write(bytes: Uint8Array): Promise<void> {
    if (this.#isOver) throw new Error("the connection is gone");
    if (this.#socket.write(bytes)) return;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        this.#socket.off("drain", done);
        this.#socket.off("close", done);
        resolve();
      };
      this.#socket.once("drain", done);
      this.#socket.once("close", done);
    });
  }

  /** Switches to raw bytes until `endRaw`. Must be called while the preceding packet is being delivered. */
  beginRaw(): SnapshotPieces {
    const raw = new SnapshotPieces(
      () => this.#hold(true),
      () => this.#hold(false),
    );
    this.#raw = raw;
    this.#splitter.readRaw((bytes, start, end) => (this.#raw === null ? 0 : raw.push(bytes, start, end)));
    return raw;
  }

  /** Switches back to packets. `rest` holds any bytes that were read past the end of the raw data. */
  endRaw(rest: Uint8Array): void {
    const raw = this.#raw;
    this.#raw = null;
    if (raw === null || this.#isOver) return;
    this.#host.take(() => {
      if (rest.length > 0) this.#splitter.push(rest);
      for (const piece of raw.takeAll()) this.#splitter.push(piece);
    });
    this.goOn();
  }

  /** Resumes reading if the owner has capacity again. */
  goOn(): void {
    if (this.#raw === null) this.#hold(this.#host.isFull());
  }

  #hold(isHeld: boolean): void {
    if (isHeld === this.#isHeld || this.#isOver) return;
    this.#isHeld = isHeld;
    if (isHeld) this.#socket.pause();
    else this.#socket.resume();
    this.#host.held(isHeld);
  }

  /** Sends the remaining output, then closes the connection. */
  end(): void {
    if (this.#isOver) return;
    this.#quiet();
    this.#socket.end();
    setTimeout(() => this.#socket.destroy(), lingerMs).unref();
  }

  destroy(): void {
    this.#quiet();
    this.#socket.destroy();
  }

  #quiet(): void {
    if (!this.#isOver) this.#closingMs = steadyMs();
    this.#isOver = true;
    this.#splitter.end();
    this.#raw?.abort();
  }

  #onData(chunk: Uint8Array): void {
    if (this.#isOver) return;
    this.#host.enter();
    this.#host.heard();
    this.#host.take(() => this.#splitter.push(chunk));
    this.goOn();
  }

  #onPacket(bytes: Uint8Array, start: number, end: number, filled: number): void {
    if (isOutdone(bytes, start, end, filled)) return;
    let packet: QuorumPacket;
    try {
      this.#reader.reset(bytes, start, end);
      packet = QuorumPacket.read(this.#reader);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      return this.#lose(error.within("QuorumPacket").message);
    }
    this.#host.packet(packet);
  }

  /**
   * Enables TCP keepalive to check that the peer still knows the connection, which it does not after a
   * reboot.
   */
  probe(): void {
    if (!this.#isOver) this.#socket.setKeepAlive(true, probeAfterMs);
  }

  /** Closes the connection because of invalid input. */
  fail(reason: string): void {
    this.#lose(reason);
  }

  #lose(reason: string): void {
    if (this.#isOver) return;
    this.destroy();
    this.#host.enter();
    this.#host.lost(reason);
  }
}
