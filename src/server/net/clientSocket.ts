import { Socket } from "node:net";
import type { Duplex, Writable } from "node:stream";
import { FrameSplitter, type FrameListener } from "../../../protocol/frameSplitter.ts";
import { minSharedBytes } from "../../../protocol/immutableBytes.ts";
import {
  DisconnectReason,
  type ClientConnection,
  type ConnectionOrigin,
} from "../../core/requests/clients/clientConnection.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import { clearInterval, monotonicMs, setInterval } from "../../node/realTime.ts";
import { disableWritev, getWriteQueueBytes } from "../../node/runtimeInternals.ts";
import { enableDirectIo, type InputReceiver } from "../../node/socketInput.ts";
import { writeOutput, writeParts } from "../../node/socketOutput.ts";
import { findCommand, type ClientCommand } from "../admin/fourLetter/namesAndWhitelist.ts";
import type { FlushScheduler } from "../runtime/flushScheduler.ts";
import { sendChunks } from "./chunkedResponse.ts";
import type { ClientScheduler, OutputKind } from "./clientScheduler.ts";

/**
 * The subset of the socket interface that the server uses. A test server wraps the socket in its own stream.
 */
export interface ClientStream extends Duplex {
  readonly bytesWritten: number;
  /** The TCP or TLS socket that carries this stream, if the stream is not a socket itself. */
  readonly rawSocket?: object;
  setTimeout(timeoutMs: number, callback?: () => void): unknown;
  destroySoon(): void;
}

/** An accepted connection that is ready for input, with the client's address and identities. */
export interface AcceptedClient {
  readonly socket: ClientStream;
  readonly secure: boolean;
  readonly origin: ConnectionOrigin;
}

/**
 * Writes the last frame separately, so that it starts a new TLS record. Earlier frames share records, which
 * is much faster than one record per frame.
 *
 * Some clients, such as kazoo and the C client, read one frame each time select() reports their socket as
 * readable. select() does not see frames that OpenSSL has already decrypted. With this layout, the last
 * record stays unread while any decrypted frame is pending, so select() keeps reporting the socket until
 * every frame has been read.
 *
 * Call `disableWritev` on the stream first. Otherwise Node coalesces buffered writes, which would put the
 * last frame in the same record as later frames.
 *
 * @param bytes Complete frames, each with its length prefix.
 */
function writeLastFrameSeparately(socket: Writable, bytes: Uint8Array): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let lastFrameStart = 0;
  for (let offset = 0; offset < bytes.length; offset += 4 + view.getInt32(offset)) lastFrameStart = offset;
  if (lastFrameStart > 0) socket.write(bytes.subarray(0, lastFrameStart));
  socket.write(bytes.subarray(lastFrameStart));
}

/** Node holds an encrypted copy of the current write, so shared values are written in pieces of this size. */
const maxTlsPieceBytes = 128 * 1024;

/** Writes output that may contain shared values. The last record belongs to the last frame alone. */
function writeTlsParts(socket: Writable, parts: readonly Uint8Array[]): void {
  if (parts.length === 1) return writeLastFrameSeparately(socket, parts[0]);
  const lastPart = parts[parts.length - 1];
  for (const part of [...parts.slice(0, -1), lastPart.subarray(0, -1), lastPart.subarray(-1)])
    for (let offset = 0; offset < part.length; offset += maxTlsPieceBytes)
      socket.write(part.subarray(offset, offset + maxTlsPieceBytes));
}

/** The server interface used by a client socket. */
export interface ClientSocketDeps {
  /** Maximum frame size. */
  readonly maxFrameBytes: number;
  /**
   * Maximum number of bytes buffered for a client that is not reading. Beyond that, the client is
   * disconnected.
   */
  readonly maxOutboundBytes: number;
  readonly core: Pick<ZooKeeperServer, "handleFrame">;
  /** The server's cached clock, which is updated before each batch of input. */
  readonly clock: { update(): void };
  readonly flusher: Pick<FlushScheduler, "onInputProcessed">;
  readonly scheduler: Pick<ClientScheduler<ClientSocket>, "tryAdmit" | "enqueue">;
  /** Called when `core` throws, which indicates a bug. */
  onCrash(error: unknown): void;
  /** Called when only the first `sizeBytes` bytes of a request have arrived. */
  onPartialFrame(sizeBytes: number): void;
  /** Restarts the timeouts of a live client whose requests, including its pings, have to wait. */
  touch(connection: ClientConnection): void;
  onDisconnect(connection: ClientConnection): void;
  /**
   * Returns whether the session's lease still allows sending output. If not, `ZooKeeperServer` holds the
   * output and requests another flush after the renewal.
   */
  canFlush(connection: ClientConnection): boolean;
  close(connection: ClientConnection, reason: string): void;
  /** Returns the number of argument bytes that follow a four-letter command. */
  getArgumentBytes(command: ClientCommand): number;
  /**
   * Returns the response to a four-letter command, in chunks that each take a few milliseconds to produce.
   * Null closes the connection without a response.
   */
  runCommand(
    connection: ClientConnection,
    command: ClientCommand,
    argument: Uint8Array,
  ): Generator<string, string> | null;
  /** @param received The start of the frame, as far as it has arrived. */
  onBadLength(connection: ClientConnection, length: number, received: Uint8Array): void;
  /** Called with the request after which more than a mebibyte of output is waiting to be flushed. */
  onLargeOutput(connection: ClientConnection, request: Uint8Array): void;
  /** Called when the client has drained an output backlog that began at `sinceMs` (monotonic clock). */
  onOutputDrained(connection: ClientConnection, sinceMs: number): void;
  /** Called when the socket is closed. */
  onClose(socket: ClientSocket): void;
}

/** The server stops processing a client's requests while its unsent output exceeds this size. */
const outputHighWaterMarkBytes = 1024 * 1024;
/**
 * Maximum number of write requests handled per client per event-loop iteration, a few milliseconds of work.
 * The remainder waits until other clients have been served and the log has been written.
 */
const maxWritesPerIteration = 64;
/** How long a closed connection may take to send its last bytes. */
const lingerMs = 5000;
/** How often per session timeout the server checks whether a client is reading its backlog. */
const progressChecksPerTimeout = 10;
const emptyBuffer = new Uint8Array(0);

const ownerSymbol = Symbol("client");
type OwnedStream = ClientStream & { readonly [ownerSymbol]: ClientSocket };

/**
 * One client's TCP or TLS connection. Splits input into frames and writes output once per event-loop
 * iteration.
 */
export class ClientSocket implements FrameListener, InputReceiver {
  readonly connection: ClientConnection;
  lastServedMs = -Infinity;
  /**
   * Whether the client has sent requests in quick succession. An inactive client, such as one that only sends
   * pings, does not retain an output buffer.
   */
  isActive = false;
  readonly #socket: ClientStream;
  readonly #deps: ClientSocketDeps;
  readonly #splitter: FrameSplitter;
  readonly #isSecure: boolean;
  /** The socket's file descriptor if it uses direct writes, or null if all output goes through the stream. */
  readonly #fd: number | null;
  #directlySentBytes = 0;
  #command: ClientCommand | null = null;
  #argument: Uint8Array = emptyBuffer;
  #isPausedByCore = false;
  #isPausedByOutput = false;
  /** When the unsent output first exceeded `outputHighWaterMarkBytes`, or 0 if there is no backlog. */
  #backloggedSinceMs = 0;
  #progressTimer: NodeJS.Timeout | null = null;
  #isYielding = false;
  /** The number of outstanding requests at which this client yields to other clients. */
  #yieldThreshold = 0;
  #isClosing = false;
  #isScheduled = false;
  /** Whether the client has sent a request whose reply has not been written to the socket. */
  #isAwaitingReply = false;

  constructor(socket: ClientStream, connection: ClientConnection, deps: ClientSocketDeps, isSecure: boolean) {
    this.#socket = socket;
    this.connection = connection;
    this.#deps = deps;
    this.#isSecure = isSecure;
    if (isSecure) disableWritev(socket);
    // The streams of WebSockets and test servers expect whole frames in each write.
    if (socket instanceof Socket)
      connection.out.shareFromBytes = isSecure ? maxTlsPieceBytes : minSharedBytes;
    this.#splitter = new FrameSplitter(deps.maxFrameBytes, this);
    connection.transport = this;
    // Prevent Node from closing the socket as soon as the client disconnects, so that a mass disconnect can
    // be spread over several event-loop iterations.
    socket.allowHalfOpen = true;
    const listeners = ClientSocket.#listeners;
    const stream: OwnedStream = Object.assign(socket, { [ownerSymbol]: this });
    stream.on("data", listeners.data).on("drain", listeners.drain).on("error", listeners.error);
    stream.on("end", listeners.end).on("close", listeners.close);
    this.#fd = enableDirectIo(stream, this);
  }

  /**
   * Event listeners shared by all sockets. Five closures per socket would add 10% to an idle session's
   * memory.
   */
  static readonly #listeners = {
    data(this: OwnedStream, chunk: Uint8Array): void {
      this[ownerSymbol].onInput(chunk, 0, chunk.length);
    },
    drain(this: OwnedStream): void {
      this[ownerSymbol].#onDrain();
    },
    error(this: OwnedStream): void {
      this[ownerSymbol].#onDisconnect();
    },
    end(this: OwnedStream): void {
      const client = this[ownerSymbol];
      // A client that has only half-closed the connection can still read the replies that are ready.
      client.flushQueuedOutput(true);
      // After sending a four-letter command, a client may half-close the connection and still wait for the
      // response.
      if (client.#command === null || !client.#isClosing) client.#onDisconnect();
    },
    close(this: OwnedStream): void {
      const client = this[ownerSymbol];
      client.#onDisconnect();
      client.#deps.onClose(client);
    },
  };

  canBorrowInput(bytes: Uint8Array, length: number): boolean {
    return length >= minSharedBytes && this.#splitter.isLargeFramePart(bytes, length);
  }

  onInput(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isClosing) return;
    // Send a queued notification now, so that the next reply does not wait in the queue for notifications.
    if (this.connection.flushing && !this.#isAwaitingReply) this.flushQueuedOutput(true);
    this.#deps.clock.update();
    if (this.#command !== null) return this.#onCommandData(bytes.subarray(start, end));
    if (this.#splitter.isStopped) this.#deps.touch(this.connection);
    else if (!this.#deps.scheduler.tryAdmit(this)) {
      this.#splitter.stop();
      this.#yieldToOthers();
    }
    this.#processInput(bytes, start, end);
    if (this.#command !== null) return this.#onCommandData(this.#splitter.takeHeld());
    const bufferedBytes = this.#splitter.heldBytes;
    if (bufferedBytes > 0 && !this.#splitter.isStopped) this.#deps.onPartialFrame(bufferedBytes);
    if (this.#isInputBufferFull()) this.#pauseSocket();
  }

  /**
   * Stops reading from the socket. The client's pings cannot arrive then, so its progress in reading a
   * backlog keeps its session alive instead. Progress is polled, because one write can outlast the timeout.
   */
  #pauseSocket(): void {
    this.#socket.pause();
    if (this.#progressTimer !== null || this.connection.phase !== "open") return;
    const rawSocket = this.#socket.rawSocket ?? this.#socket;
    let queuedBytes = getWriteQueueBytes(rawSocket);
    const timer = setInterval(() => {
      const previousBytes = queuedBytes;
      queuedBytes = getWriteQueueBytes(rawSocket);
      if (this.#socket.destroyed || !this.#socket.isPaused()) {
        clearInterval(timer);
        this.#progressTimer = null;
      } else if (previousBytes > 0 && queuedBytes !== previousBytes) this.#deps.touch(this.connection);
    }, this.connection.sessionTimeoutMs / progressChecksPerTimeout);
    this.#progressTimer = timer.unref();
  }

  /**
   * Processes the frames in `bytes[start, end)`, or the deferred frames if `bytes` is null. Input from other
   * clients may follow in the same event-loop iteration.
   */
  #processInput(bytes: Uint8Array | null, start: number, end: number): void {
    this.#yieldThreshold = this.connection.outstandingCount + maxWritesPerIteration;
    try {
      if (bytes === null) this.#splitter.resume();
      else this.#splitter.pushRange(bytes, start, end);
    } catch (error) {
      return this.#deps.onCrash(error);
    }
    this.#deps.flusher.onInputProcessed();
  }

  /**
   * Returns whether the splitter has buffered at least a maximum-size frame. Only then is it safe to pause
   * the socket, because that much buffered data implies that the splitter is stopped, and both are later
   * resumed together. With less data, a frame may be incomplete, and a paused socket would never deliver the
   * rest.
   */
  #isInputBufferFull(): boolean {
    return this.#splitter.heldBytes >= this.#deps.maxFrameBytes + 4;
  }

  /**
   * Passes a frame to `ZooKeeperServer`. Replies can be a thousand times larger than their requests, so
   * processing pauses while the output buffer exceeds the high-water mark.
   */
  onFrame(bytes: Uint8Array, start: number, end: number): boolean {
    this.#isAwaitingReply = true;
    const shouldContinue = this.#deps.core.handleFrame(this.connection, bytes, start, end);
    if (this.connection.out.totalBytes > outputHighWaterMarkBytes) this.#onLargeOutput(bytes, start, end);
    if (this.connection.outstandingCount >= this.#yieldThreshold) this.#yieldToOthers();
    return shouldContinue && !this.#isPausedByOutput && !this.#isYielding;
  }

  #onLargeOutput(bytes: Uint8Array, start: number, end: number): void {
    this.#isPausedByOutput = true;
    this.#deps.onLargeOutput(this.connection, bytes.subarray(start, end));
  }

  onBadLength(length: number, received: Uint8Array = emptyBuffer): void {
    this.#deps.onBadLength(this.connection, length, received);
  }

  /** Detects four-letter commands, which are valid only before a ConnectRequest. */
  onLength(length: number): boolean {
    if (this.connection.phase !== "new") return false;
    this.#command = findCommand(length);
    return this.#command !== null;
  }

  #onCommandData(chunk: Uint8Array): void {
    const command = this.#command;
    if (command === null) return;
    const argument = new Uint8Array(this.#argument.length + chunk.length);
    argument.set(this.#argument);
    argument.set(chunk, this.#argument.length);
    const requiredBytes = this.#deps.getArgumentBytes(command);
    this.#argument = argument.subarray(0, requiredBytes);
    if (argument.length < requiredBytes) return;
    const chunks = this.#deps.runCommand(this.connection, command, this.#argument);
    this.#isClosing = true;
    const close = (): void => this.#deps.close(this.connection, command);
    if (chunks === null) close();
    else sendChunks(this.#socket, chunks, close);
  }

  /** Determines the queue in which this client waits for `flush`. */
  get outputKind(): OutputKind {
    if (!this.#isAwaitingReply) return "notification";
    return this.isActive ? "activeReply" : "idleReply";
  }

  /**
   * Writes the output for which `ZooKeeperServer` requested a flush, unless it was already written.
   *
   * @param mayBeDelayed Whether the output may have waited behind other clients. The session's lease is then
   * checked again, because late output extends the time for which the client believes that it holds its
   * locks.
   */
  flushQueuedOutput(mayBeDelayed: boolean): void {
    const { connection } = this;
    if (!connection.flushing) return;
    if (mayBeDelayed && !connection.hasDisconnected && !this.#deps.canFlush(connection))
      connection.flushing = false;
    else this.flush();
  }

  /**
   * Writes the entire output buffer to the socket. Disconnects a client whose unsent output exceeds
   * `maxOutboundBytes`.
   */
  flush(): void {
    const { out } = this.connection;
    this.connection.flushing = false;
    this.#isAwaitingReply &&= this.connection.waitingCount > 0;
    if (this.connection.hasDisconnected) {
      out.clear();
      return this.#onDrain();
    }
    if (out.length === 0 || this.#socket.destroyed) return;
    if (this.#socket.writableLength > this.#deps.maxOutboundBytes) {
      out.replaceBuffer(0);
      this.#deps.close(this.connection, DisconnectReason.unreadReplies);
      return this.destroy();
    }
    const queue = this.#isSecure ? writeTlsParts : writeParts;
    this.#directlySentBytes += writeOutput(this.#socket, this.#fd, out, queue, this.isActive);
    const unsentBytes = this.#socket.writableLength;
    if (unsentBytes > outputHighWaterMarkBytes) {
      this.#isPausedByOutput = true;
      if (this.#backloggedSinceMs === 0) this.#backloggedSinceMs = monotonicMs();
    } else if (this.#isPausedByOutput) this.#onDrain();
  }

  #onDrain(): void {
    if (!this.#isPausedByOutput) return;
    if (this.#socket.writableLength > outputHighWaterMarkBytes && !this.connection.hasDisconnected) return;
    this.#isPausedByOutput = false;
    if (this.#backloggedSinceMs > 0 && !this.connection.hasDisconnected)
      this.#deps.onOutputDrained(this.connection, this.#backloggedSinceMs);
    this.#backloggedSinceMs = 0;
    this.#scheduleProcessing();
  }

  /** Stops processing frames until `resume` is called. */
  pause(): void {
    this.#isPausedByCore = true;
  }

  /** See `Effects.unread`. */
  unread(frames: readonly Uint8Array[]): void {
    this.#splitter.unshift(frames);
  }

  resume(): void {
    this.#isPausedByCore = false;
    this.#scheduleProcessing();
  }

  #yieldToOthers(): void {
    this.#isYielding = true;
    this.#scheduleProcessing();
  }

  /**
   * Defers processing to a later event-loop iteration, because the caller may be in the middle of handling
   * input or flushing output.
   */
  #scheduleProcessing(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#deps.scheduler.enqueue(this);
  }

  /** Processes the client's deferred input. */
  processDeferred(): void {
    this.#isScheduled = false;
    this.#isYielding = false;
    if (this.connection.hasDisconnected && !this.#splitter.isStopped) return this.#finishDisconnect();
    if (this.#isClosing || this.#isPausedByCore || this.#isPausedByOutput) return;
    this.#deps.clock.update();
    this.#processInput(null, 0, 0);
    if (this.#command !== null) return this.#onCommandData(this.#splitter.takeHeld());
    if (this.connection.hasDisconnected && !this.#splitter.isStopped) this.#finishDisconnect();
    else if (this.#socket.isPaused() && !this.#isInputBufferFull()) this.#socket.resume();
  }

  /**
   * Flushes pending output, then closes the connection. Gives up if the client reads nothing for `lingerMs`.
   */
  close(): void {
    this.flush();
    this.#isClosing = true;
    this.#splitter.end();
    if (this.#socket.destroyed) return;
    this.#socket.setTimeout(lingerMs, () => this.#socket.destroy());
    this.#socket.destroySoon();
  }

  /** Number of bytes waiting to be sent to the client. */
  get unsentBytes(): number {
    return this.#socket.writableLength + this.connection.out.totalBytes;
  }

  /** Total number of bytes that the kernel has accepted for this client. */
  get sentBytes(): number {
    return this.#directlySentBytes + this.#socket.bytesWritten - this.#socket.writableLength;
  }

  destroy(): void {
    this.#isClosing = true;
    this.#socket.destroy();
  }

  /** Handles a client disconnect. Requests that the client already sent are still executed. */
  #onDisconnect(): void {
    if (this.connection.hasDisconnected) return;
    this.connection.hasDisconnected = true;
    // The client will never read its backlog, so its remaining requests must not wait for that.
    this.#isPausedByOutput = false;
    const isBusy = this.#splitter.isStopped || !this.#deps.scheduler.tryAdmit(this);
    if (isBusy && !this.#isClosing) this.#scheduleProcessing();
    else this.#finishDisconnect();
  }

  #finishDisconnect(): void {
    if (this.connection.phase === "closed") return;
    this.#isClosing = true;
    this.#splitter.end();
    this.#deps.clock.update();
    this.#deps.onDisconnect(this.connection);
    this.#socket.destroy();
  }
}
