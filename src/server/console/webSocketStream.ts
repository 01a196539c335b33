import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { WebSocket } from "ws";
import type { ClientStream } from "../net/acceptedClient.ts";
import type { ReadingGate } from "./readingGate.ts";

const lengthBytes = 4;
/** WebSocket close codes (RFC 6455). */
const done = 1000;
const onlyBinary = 1003;

/**
 * Adapts a WebSocket to an ordinary client connection. Each binary message is one frame without its length
 * prefix, which this stream adds.
 *
 * The server stops reading from the socket while its read buffer is full, and a write completes only when the
 * kernel has accepted the bytes. All limits of the client port therefore also apply to WebSockets.
 */
export class WebSocketStream extends Duplex implements ClientStream {
  readonly #web: WebSocket;
  readonly #raw: Socket;
  readonly #frameBytesMax: number;
  readonly #gate: ReadingGate | null;
  #takenBytes = 0;

  /**
   * @param raw The underlying socket, which may be a TLS socket.
   * @param frameBytesMax The message size limit of `web`, which rejects longer messages.
   * @param gate Null if the client is allowed to write.
   */
  constructor(web: WebSocket, raw: Socket, frameBytesMax: number, gate: ReadingGate | null) {
    super({ highWaterMark: 64 * 1024 });
    this.#web = web;
    this.#raw = raw;
    this.#frameBytesMax = frameBytesMax;
    this.#gate = gate;
    web.on("message", (data, isBinary) => this.#take(data, isBinary));
    web.on("error", (error) => this.#failed(error));
    web.on("close", () => this.push(null));
    raw.on("timeout", () => this.emit("timeout"));
  }

  get bytesWritten(): number {
    return this.#takenBytes + this.writableLength;
  }

  setTimeout(silentMs: number, then?: () => void): this {
    if (then !== undefined) this.once("timeout", then);
    this.#raw.setTimeout(silentMs);
    return this;
  }

  /** Closes the connection after all pending data has been sent. */
  destroySoon(): void {
    this.end();
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy());
  }

  #take(data: unknown, isBinary: boolean): void {
    if (!isBinary || !Buffer.isBuffer(data)) return this.#web.close(onlyBinary, "send binary messages only");
    const request = this.#gate?.toServer(data) ?? data;
    const frame = Buffer.allocUnsafe(lengthBytes + request.length);
    frame.writeInt32BE(request.length);
    request.copy(frame, lengthBytes);
    this.#push(frame);
  }

  #push(frame: Buffer): void {
    if (!this.readableEnded && !this.destroyed && !this.push(frame)) this.#web.pause();
  }

  /** Handles a WebSocket error. The WebSocket closes automatically afterward. */
  #failed(error: Error): void {
    if (!("code" in error) || error.code !== "WS_ERR_UNSUPPORTED_MESSAGE_LENGTH") return;
    // The full length of an oversized message is unknown. Push a length above the limit, so that the client
    // listener logs the problem.
    const length = Buffer.alloc(lengthBytes);
    length.writeInt32BE(Math.min(this.#frameBytesMax + 1, 0x7fffffff));
    this.#push(length);
  }

  override _read(): void {
    if (this.#web.isPaused) this.#web.resume();
  }

  /** @param chunk Complete frames, each with its length prefix. */
  override _write(chunk: Buffer, _encoding: string, then: (error?: Error | null) => void): void {
    const raw = this.#raw;
    let isOver = false;
    const end = (error?: Error | null): void => {
      if (isOver) return;
      isOver = true;
      this.#takenBytes += chunk.length;
      then(error);
    };
    raw.cork();
    for (let at = 0; at < chunk.length;) {
      const start = at + lengthBytes;
      at = start + chunk.readInt32BE(at);
      const reply = chunk.subarray(start, at);
      this.#web.send(this.#gate?.toClient(reply) ?? reply, at < chunk.length ? undefined : end);
    }
    raw.uncork();
    // The kernel has copied all the data, so the caller can reuse its buffer immediately.
    if (raw.writableLength === 0 && !raw.destroyed && !("encrypted" in raw)) end();
  }

  override _final(then: (error?: Error | null) => void): void {
    if (this.#web.readyState === this.#web.CLOSED) return then();
    this.#web.once("close", () => then());
    this.#web.close(done);
  }

  override _destroy(error: Error | null, then: (error?: Error | null) => void): void {
    this.#web.terminate();
    then(error);
  }
}
