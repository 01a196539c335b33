import { FrameSplitter, type FrameSink } from "../../../protocol/frames.ts";
import type { ClientConnection } from "../../core/server/clients/clientConnection.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { wordOf, type ClientWord } from "../fourLetter/wordNames.ts";
import type { ClientStream } from "./acceptedClient.ts";
import { writeLastFrameApart } from "./tlsRecords.ts";
import type { ClientTurns } from "./clientTurns.ts";
import { steadyMs } from "../../node/realTime.ts";
import { sendPieces } from "./sendPieces.ts";
import type { TurnEnd } from "../running/turnEnd.ts";
import { disableWritev } from "../../node/nodeInternals.ts";

/** The server, as one client's socket sees it. */
export interface SocketHost {
  /** Longest accepted frame. */
  readonly frameBytesMax: number;
  /** Most bytes that may wait for a client that does not read. Beyond that it is disconnected. */
  readonly outboundBytesMax: number;
  readonly core: Pick<ZooKeeperServer, "frame">;
  /** The core's clock. It is set before each batch of input. */
  readonly clock: { enter(): void };
  readonly turn: Pick<TurnEnd, "handedOver">;
  readonly turns: Pick<ClientTurns<ClientSocket>, "takePlace" | "wait">;
  /** The core has thrown an error, which is a bug. */
  crashed(error: unknown): void;
  /** Called when `bytes` bytes of a request have arrived and the rest has not. */
  queued(bytes: number): void;
  disconnected(connection: ClientConnection): void;
  close(connection: ClientConnection, reason: string): void;
  /** Number of bytes that follow a four-letter word. */
  extraBytes(word: ClientWord): number;
  /**
   * Returns the answer to a four-letter word, in pieces that take a few milliseconds each. Null closes the
   * connection without an answer.
   */
  answer(connection: ClientConnection, word: ClientWord, extra: Uint8Array): Generator<string, string> | null;
  badLength(connection: ClientConnection, length: number): void;
  /** The client has read replies that had waited for it since the time `sinceMs` of `steadyMs`. */
  hasRead(connection: ClientConnection, sinceMs: number): void;
  /** Called when the socket is closed. */
  released(socket: ClientSocket): void;
}

/** While more output than this is unsent, the server reads nothing from the client. */
const readPauseBytes = 1024 * 1024;
/**
 * Most writes that one client may request in one turn of the event loop, worth a few milliseconds. Then other
 * clients are served and the log is written, before the rest is handled.
 */
const writesAtOnce = 64;
/** A larger outbox is released after use. */
const outboxKeptBytes = 256 * 1024;
/** How long a closed connection may take to send its last bytes. */
const lingerMs = 5000;
const none = new Uint8Array(0);

const owner = Symbol("client");
type OwnedStream = ClientStream & { readonly [owner]: ClientSocket };

/** One client's TCP or TLS connection. Splits input into frames, and writes all output of a turn at once. */
export class ClientSocket implements FrameSink {
  readonly connection: ClientConnection;
  servedMs = -Infinity;
  /** A client that only pings keeps no outbox. */
  isAtWork = false;
  readonly #socket: ClientStream;
  readonly #host: SocketHost;
  readonly #splitter: FrameSplitter;
  readonly #secure: boolean;
  #word: ClientWord | null = null;
  #extra: Uint8Array = none;
  #pausedByCore = false;
  #pausedByOutput = false;
  /** Since when over a megabyte has waited for the client; 0 if that is not so. */
  #unreadSinceMs = 0;
  #pausedForOthers = false;
  /** At this number of outstanding requests, other clients are served first. */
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
    // Keeps Node from closing the socket as soon as the client disconnects. If many clients disconnect at
    // once, that work is spread over several turns.
    socket.allowHalfOpen = true;
    const listeners = ClientSocket.#listeners;
    const owned: OwnedStream = Object.assign(socket, { [owner]: this });
    owned.on("data", listeners.data).on("drain", listeners.drain).on("error", listeners.error);
    owned.on("end", listeners.end).on("close", listeners.close);
  }

  /** All sockets share their listeners. Five closures would take a tenth of an idle session's memory. */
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
      // After a four-letter word, a client may end its side and still wait for the answer.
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
   * Passes frames to the core: those in `chunk`, or those that were left for later if it is null. Further
   * clients may follow in the same turn.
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
   * Whether the splitter holds at least the longest frame. It does so only while it is stopped, so somebody
   * will resume it. With less, part of a frame may be missing, which a paused socket would never deliver.
   */
  #holdsEnough(): boolean {
    return this.#splitter.heldBytes >= this.#host.frameBytesMax + 4;
  }

  /**
   * Passes a frame to the core. The replies to a chunk may be a thousand times as long as the chunk, so they
   * are sent before more of it is handled.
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

  /** Recognises four-letter words. They are only valid before a ConnectRequest. */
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

  /** Writes the whole outbox at once. Disconnects a client that has not read enough of earlier output. */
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
    // A plain socket has copied the bytes once it has sent everything. TLS may still be encrypting them.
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

  /** Continues in a later turn. The caller is busy with an input to the core or with a turn's output. */
  #goOnLater(): void {
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    this.#host.turns.wait(this);
  }

  /** Handles input that the client has sent and that was left for later. */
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

  /** Sends the outbox, then closes the connection. A client that does not read it in time is disconnected. */
  close(): void {
    this.flush();
    this.#closing = true;
    this.#splitter.end();
    if (this.#socket.destroyed) return;
    this.#socket.setTimeout(lingerMs, () => this.#socket.destroy());
    this.#socket.destroySoon();
  }

  /** Number of bytes that wait for the client. */
  get unsentBytes(): number {
    return this.#socket.writableLength + this.connection.out.length;
  }

  /** Number of bytes that the system has accepted for this client so far. */
  get sentBytes(): number {
    return this.#socket.bytesWritten - this.#socket.writableLength;
  }

  destroy(): void {
    this.#closing = true;
    this.#socket.destroy();
  }

  /** The client has disconnected. Requests that it had already sent are still carried out. */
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
