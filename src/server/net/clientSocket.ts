import { FrameSplitter, type FrameSink } from "../../../protocol/frames.ts";
import type { ClientConnection } from "../../core/server/clients/clientConnection.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { wordOf, type ClientWord } from "../fourLetter/wordNames.ts";
import type { ClientStream } from "./acceptedClient.ts";
import { writeLastFrameApart } from "./tlsRecords.ts";
import type { ClientTurns } from "./clientTurns.ts";
import { steadyMs } from "../../node/realTime.ts";
import { sendPieces } from "./sendPieces.ts";
import type { TurnEnd } from "../runtime/turnEnd.ts";
import { disableWritev } from "../../node/nodeInternals.ts";

/** The server interface used by a client socket. */
export interface SocketHost {
  /** Maximum frame size. */
  readonly frameBytesMax: number;
  /**
   * Maximum number of bytes buffered for a client that is not reading. Beyond that, the client is
   * disconnected.
   */
  readonly outboundBytesMax: number;
  readonly core: Pick<ZooKeeperServer, "frame">;
  /** The core's clock, which is updated before each batch of input. */
  readonly clock: { enter(): void };
  readonly turn: Pick<TurnEnd, "handedOver">;
  readonly turns: Pick<ClientTurns<ClientSocket>, "takePlace" | "wait">;
  /** Called when the core throws, which indicates a bug. */
  crashed(error: unknown): void;
  /** Called when only the first `bytes` bytes of a request have arrived. */
  queued(bytes: number): void;
  disconnected(connection: ClientConnection): void;
  close(connection: ClientConnection, reason: string): void;
  /** Returns the number of argument bytes that follow a four-letter command. */
  extraBytes(word: ClientWord): number;
  /**
   * Returns the response to a four-letter command, in chunks that each take a few milliseconds to produce.
   * Null closes the connection without a response.
   */
  answer(connection: ClientConnection, word: ClientWord, extra: Uint8Array): Generator<string, string> | null;
  badLength(connection: ClientConnection, length: number): void;
  /**
   * Called when the client has read replies that had been backed up since `sinceMs` (a `steadyMs` timestamp).
   */
  hasRead(connection: ClientConnection, sinceMs: number): void;
  /** Called when the socket is closed. */
  released(socket: ClientSocket): void;
}

/** The server stops reading from a client while its unsent output exceeds this size. */
const readPauseBytes = 1024 * 1024;
/**
 * Maximum number of write requests handled per client per event-loop iteration, a few milliseconds of work.
 * The remainder waits until other clients have been served and the log has been written.
 */
const writesAtOnce = 64;
/** An output buffer larger than this is released after use. */
const outboxKeptBytes = 256 * 1024;
/** How long a closed connection may take to send its last bytes. */
const lingerMs = 5000;
const none = new Uint8Array(0);

const owner = Symbol("client");
type OwnedStream = ClientStream & { readonly [owner]: ClientSocket };

/**
 * One client's TCP or TLS connection. Splits input into frames and writes output once per event-loop
 * iteration.
 */
export class ClientSocket implements FrameSink {
  readonly connection: ClientConnection;
  servedMs = -Infinity;
  /** Whether the client is active. A client that only sends pings does not retain an output buffer. */
  isAtWork = false;
  readonly #socket: ClientStream;
  readonly #host: SocketHost;
  readonly #splitter: FrameSplitter;
  readonly #secure: boolean;
  #word: ClientWord | null = null;
  #extra: Uint8Array = none;
  #pausedByCore = false;
  #pausedByOutput = false;
  /** The time since which more than a megabyte of output has been pending, or 0 if less is pending. */
  #unreadSinceMs = 0;
  #pausedForOthers = false;
  /** The number of outstanding requests at which this client yields to other clients. */
  #outstandingMax = 0;
  #closing = false;
  #isWaiting = false;

  constructor(socket: ClientStream, connection: ClientConnection, host: SocketHost, secure: boolean) {
    this.#socket = socket;
    this.connection = connection;
    this.#host = host;
    this.#secure = secure;
    if (secure) disableWritev(socket);
    this.#splitter = new FrameSplitter(host.frameBytesMax, this);
    connection.transport = this;
    // Prevent Node from closing the socket as soon as the client disconnects, so that a mass disconnect can
    // be spread over several event-loop iterations.
    socket.allowHalfOpen = true;
    const listeners = ClientSocket.#listeners;
    const owned: OwnedStream = Object.assign(socket, { [owner]: this });
    owned.on("data", listeners.data).on("drain", listeners.drain).on("error", listeners.error);
    owned.on("end", listeners.end).on("close", listeners.close);
  }

  /**
   * Listeners are shared by all sockets. Five closures per socket would take a tenth of an idle session's
   * memory.
   */
  static readonly #listeners = {
    data(this: OwnedStream, chunk: Uint8Array): void {
      this[owner].#onData(chunk);
    },
    drain(this: OwnedStream): void {
      this[owner].#onDrain();
    },
    error(this: OwnedStream): void {
      this[owner].#onLeft();
    },
    end(this: OwnedStream): void {
      const client = this[owner];
      // After sending a four-letter command, a client may half-close the connection and still wait for the
      // response.
      if (client.#word === null || !client.#closing) client.#onLeft();
    },
    close(this: OwnedStream): void {
      const client = this[owner];
      client.#onLeft();
      client.#host.released(client);
    },
  };

  #onData(chunk: Uint8Array): void {
    if (this.#closing) return;
    this.#host.clock.enter();
    if (this.#word !== null) return this.#moreOfWord(chunk);
    if (!this.#splitter.isStopped && !this.#host.turns.takePlace(this)) {
      this.#splitter.stop();
      this.#letOthersOn();
    }
    this.#handOver(chunk);
    if (this.#word !== null) return this.#moreOfWord(this.#splitter.takeHeld());
    const { heldBytes } = this.#splitter;
    if (heldBytes > 0 && !this.#splitter.isStopped) this.#host.queued(heldBytes);
    if (this.#holdsEnough()) this.#socket.pause();
  }

  /**
   * Passes the frames in `chunk` to the core, or the deferred frames if `chunk` is null. More clients may
   * follow in the same event-loop iteration.
   */
  #handOver(chunk: Uint8Array | null): void {
    this.#outstandingMax = this.connection.outstandingCount + writesAtOnce;
    try {
      if (chunk === null) this.#splitter.resume();
      else this.#splitter.push(chunk);
    } catch (error) {
      return this.#host.crashed(error);
    }
    this.#host.turn.handedOver(!this.#pausedForOthers);
  }

  /**
   * Returns whether the splitter has buffered at least a maximum-size frame. That only happens while the
   * splitter is stopped, so it is certain to be resumed. With less data, a frame may be incomplete, and a
   * paused socket would never deliver the rest.
   */
  #holdsEnough(): boolean {
    return this.#splitter.heldBytes >= this.#host.frameBytesMax + 4;
  }

  /**
   * Passes a frame to the core. The replies to a chunk can be a thousand times its size, so they are sent
   * before more of the chunk is processed.
   */
  onFrame(bytes: Uint8Array, start: number, end: number): boolean {
    const goesOn = this.#host.core.frame(this.connection, bytes, start, end);
    if (this.connection.out.length > readPauseBytes) this.#pausedByOutput = true;
    if (this.connection.outstandingCount >= this.#outstandingMax) this.#letOthersOn();
    return goesOn && !this.#pausedByOutput && !this.#pausedForOthers;
  }

  onBadLength(length: number): void {
    this.#host.badLength(this.connection, length);
  }

  /** Detects four-letter commands, which are valid only before a ConnectRequest. */
  onLength(length: number): boolean {
    if (this.connection.phase !== "new") return false;
    this.#word = wordOf(length);
    return this.#word !== null;
  }

  #moreOfWord(chunk: Uint8Array): void {
    const word = this.#word;
    if (word === null) return;
    const extra = new Uint8Array(this.#extra.length + chunk.length);
    extra.set(this.#extra);
    extra.set(chunk, this.#extra.length);
    const needed = this.#host.extraBytes(word);
    this.#extra = extra.subarray(0, needed);
    if (extra.length < needed) return;
    const pieces = this.#host.answer(this.connection, word, this.#extra);
    this.#closing = true;
    const close = (): void => this.#host.close(this.connection, word);
    if (pieces === null) close();
    else sendPieces(this.#socket, pieces, close);
  }

  /**
   * Writes the entire output buffer to the socket. Disconnects a client that has too much earlier output
   * unread.
   */
  flush(): void {
    const { out } = this.connection;
    this.connection.flushing = false;
    if (this.connection.hasLeft) {
      out.clear();
      return this.#onDrain();
    }
    if (out.length === 0 || this.#socket.destroyed) return;
    if (this.#socket.writableLength > this.#host.outboundBytesMax) {
      out.detach(0);
      this.#host.close(this.connection, "client does not read its replies");
      return this.destroy();
    }
    if (this.#secure) writeLastFrameApart(this.#socket, out.view());
    else this.#socket.write(out.chunk());
    const unsent = this.#socket.writableLength;
    // The buffer can be reused once a plaintext socket has sent everything. A TLS socket may still be
    // encrypting it.
    if (unsent === 0 && !this.#secure && this.isAtWork && out.capacity <= outboxKeptBytes) out.clear();
    else out.detach(this.isAtWork ? Math.min(Math.max(out.length, 512), outboxKeptBytes) : 0);
    if (unsent > readPauseBytes) {
      this.#pausedByOutput = true;
      if (this.#unreadSinceMs === 0) this.#unreadSinceMs = steadyMs();
    } else if (this.#pausedByOutput) this.#onDrain();
  }

  #onDrain(): void {
    if (!this.#pausedByOutput) return;
    if (this.#socket.writableLength > readPauseBytes && !this.connection.hasLeft) return;
    this.#pausedByOutput = false;
    if (this.#unreadSinceMs > 0 && !this.connection.hasLeft)
      this.#host.hasRead(this.connection, this.#unreadSinceMs);
    this.#unreadSinceMs = 0;
    this.#goOnLater();
  }

  /** Stops passing frames to the core until `resume`. */
  pause(): void {
    this.#pausedByCore = true;
  }

  resume(): void {
    this.#pausedByCore = false;
    this.#goOnLater();
  }

  #letOthersOn(): void {
    this.#pausedForOthers = true;
    this.#goOnLater();
  }

  /**
   * Defers processing to a later event-loop iteration, because the caller is in the middle of core input or
   * an output flush.
   */
  #goOnLater(): void {
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    this.#host.turns.wait(this);
  }

  /** Processes the client's deferred input. */
  goOn(): void {
    this.#isWaiting = false;
    this.#pausedForOthers = false;
    if (this.connection.hasLeft && !this.#splitter.isStopped) return this.#onGone();
    if (this.#closing || this.#pausedByCore || this.#pausedByOutput) return;
    this.#host.clock.enter();
    this.#handOver(null);
    if (this.#word !== null) return this.#moreOfWord(this.#splitter.takeHeld());
    if (this.connection.hasLeft && !this.#splitter.isStopped) this.#onGone();
    else if (this.#socket.isPaused() && !this.#holdsEnough()) this.#socket.resume();
  }

  /**
   * Flushes pending output, then closes the connection. A client that does not read it in time is
   * disconnected.
   */
  close(): void {
    this.flush();
    this.#closing = true;
    this.#splitter.end();
    if (this.#socket.destroyed) return;
    this.#socket.setTimeout(lingerMs, () => this.#socket.destroy());
    this.#socket.destroySoon();
  }

  /** Number of bytes waiting to be sent to the client. */
  get unsentBytes(): number {
    return this.#socket.writableLength + this.connection.out.length;
  }

  /** Total number of bytes that the kernel has accepted for this client. */
  get sentBytes(): number {
    return this.#socket.bytesWritten - this.#socket.writableLength;
  }

  destroy(): void {
    this.#closing = true;
    this.#socket.destroy();
  }

  /** Handles a client disconnect. Requests that the client already sent are still executed. */
  #onLeft(): void {
    if (this.connection.hasLeft) return;
    this.connection.hasLeft = true;
    const isBusy = this.#splitter.isStopped || !this.#host.turns.takePlace(this);
    if (isBusy && !this.#closing) this.#goOnLater();
    else this.#onGone();
  }

  #onGone(): void {
    if (this.connection.phase === "closed") return;
    this.#closing = true;
    this.#splitter.end();
    this.#host.clock.enter();
    this.#host.disconnected(this.connection);
    this.#socket.destroy();
  }
}
