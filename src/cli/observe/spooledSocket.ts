import { closeSync, ftruncateSync, openSync, readSync, rmSync } from "node:fs";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { clearTimeout, setImmediate, setTimeout } from "../../node/realTime.ts";
import { writeWhole } from "../../node/writeWhole.ts";
import type { PacketStream } from "../../server/peers/packetSocket.ts";
import { checkMemory } from "./memoryCheck.ts";

/** A snapshot can fill the heap between two timed checks, so memory is also checked after this many bytes. */
const memoryCheckBytes = 1 << 20;
/**
 * Maximum number of bytes passed to the reader per event-loop iteration. Node reads up to eight times as much
 * from the socket per iteration.
 */
const turnBytesMax = 256 * 1024;
const endLookMs = 20;

export interface SpoolHost {
  /** Called when data arrives. The callback may destroy the stream. */
  received(): void;
  /** Returns whether the reader is still processing data that would be lost if the stream ended now. */
  isBusy(): boolean;
  /** Called when the spool file cannot be written or read. The stream is already destroyed. */
  failed(error: unknown): void;
}

/**
 * Reads from the leader's socket as fast as data arrives, and spools to a file any data that the reader
 * cannot consume yet. A ZooKeeper leader has an unbounded queue per learner, so it must never wait for this
 * process to load a snapshot or apply transactions. The reader receives all data before the end of the
 * stream.
 */
export class SpooledSocket extends Duplex implements PacketStream {
  /** Total number of bytes received from the socket. */
  receivedBytes = 0;
  readonly #socket: Socket;
  readonly #path: string;
  readonly #host: SpoolHost;
  #file: number | null = null;
  /** The unread part of the spool file extends from `#readAt` to `#writeAt`. */
  #readAt = 0;
  #writeAt = 0;
  #turnBytes = 0;
  #uncheckedBytes = 0;
  #isWanted = false;
  #isTurnAsked = false;
  #isSocketOver = false;
  #endTimer: NodeJS.Timeout | undefined;

  /** @param path The path of the spool file, which is unlinked immediately after it is created. */
  constructor(socket: Socket, path: string, host: SpoolHost) {
    super();
    this.#socket = socket;
    this.#path = path;
    this.#host = host;
    socket.on("data", (chunk: Buffer) => this.#guarded(() => this.#take(chunk)));
    socket.on("error", () => undefined);
    socket.on("close", () => {
      this.#isSocketOver = true;
      this.#askTurn();
    });
  }

  /** Number of spooled bytes that have not been passed to the reader yet. */
  get waitingBytes(): number {
    return this.#writeAt - this.#readAt;
  }

  /** Size of the spool file, which is truncated when the reader catches up. */
  get fileBytes(): number {
    return this.#writeAt;
  }

  setNoDelay(isOn: boolean): void {
    this.#socket.setNoDelay(isOn);
  }

  setKeepAlive(isOn: boolean, afterMs: number): void {
    this.#socket.setKeepAlive(isOn, afterMs);
  }

  #take(chunk: Buffer): void {
    this.receivedBytes += chunk.length;
    this.#askTurn();
    if (this.waitingBytes === 0 && this.#isWanted && this.#turnBytes < turnBytesMax) this.#pass(chunk);
    else {
      writeWhole(this.#opened(), chunk, this.#writeAt);
      this.#writeAt += chunk.length;
    }
    this.#host.received();
  }

  #opened(): number {
    if (this.#file !== null) return this.#file;
    this.#file = openSync(this.#path, "w+", 0o600);
    // Unlink the file so that it is never left behind, however the process exits.
    rmSync(this.#path);
    return this.#file;
  }

  #pass(chunk: Buffer): void {
    this.#uncheckedBytes += chunk.length;
    if (this.#uncheckedBytes >= memoryCheckBytes) {
      this.#uncheckedBytes = 0;
      checkMemory();
    }
    this.#turnBytes += chunk.length;
    this.#isWanted = false;
    // `push` may call `_read` synchronously.
    if (this.push(chunk)) this.#isWanted = true;
  }

  #askTurn(): void {
    if (this.#isTurnAsked) return;
    this.#isTurnAsked = true;
    setImmediate(() => this.#guarded(() => this.#turn()));
  }

  #turn(): void {
    this.#isTurnAsked = false;
    this.#turnBytes = 0;
    if (this.waitingBytes === 0) return this.#endIfOver();
    if (!this.#isWanted) return;
    const piece = Buffer.allocUnsafe(Math.min(this.waitingBytes, turnBytesMax));
    const length = readSync(this.#opened(), piece, 0, piece.length, this.#readAt);
    this.#readAt += length;
    if (this.waitingBytes === 0) {
      ftruncateSync(this.#opened());
      this.#readAt = this.#writeAt = 0;
    }
    this.#askTurn();
    this.#pass(piece.subarray(0, length));
  }

  #endIfOver(): void {
    if (!this.#isSocketOver) return;
    clearTimeout(this.#endTimer);
    if (this.readableLength === 0 && !this.#host.isBusy()) this.push(null);
    else this.#endTimer = setTimeout(() => this.#askTurn(), endLookMs);
  }

  #guarded(run: () => void): void {
    if (this.destroyed) return;
    try {
      run();
    } catch (error) {
      this.destroy();
      this.#host.failed(error);
    }
  }

  override _read(): void {
    this.#isWanted = true;
    if (this.waitingBytes > 0) this.#askTurn();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    // Copy the chunk, because the caller reuses its buffer.
    if (this.#socket.writable) this.#socket.write(Buffer.from(chunk));
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy();
    clearTimeout(this.#endTimer);
    if (this.#file !== null) closeSync(this.#file);
    this.#file = null;
    done(error);
  }
}
