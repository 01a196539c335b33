import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { AuthId } from "../../core/auth/authId.ts";

/** Initial credit of transferred bytes, which gives a connection time to send its first data. */
const creditBytes = 1024;

/** Tracks the state and throughput of one HTTP connection. */
export class HttpConnection {
  /** The accepted socket, before any TLS wrapping. */
  readonly raw: Socket;
  /**
   * Whether the port was at its connection limit when this connection arrived. If so, only health checks are
   * allowed.
   */
  readonly isSpare: boolean;
  /** Identities from the client certificate. */
  identities: readonly AuthId[] = [];
  /** The socket used by the HTTP server. Differs from `raw` when TLS is used. */
  #socket: Socket;
  #request: IncomingMessage | null = null;
  #response: ServerResponse | null = null;
  /**
   * Start time of the current phase: either waiting for a request, or handling a request and its response.
   */
  #stepMs: number;
  #readBefore = 0;
  #takenBefore = 0;
  #headSinceMs: number | null = null;

  constructor(raw: Socket, isSpare: boolean, nowMs: number) {
    this.raw = this.#socket = raw;
    this.isSpare = isSpare;
    this.#stepMs = nowMs;
  }

  /** Called when the connection is ready for HTTP, over TLS or plaintext. */
  isReady(socket: Socket, identities: readonly AuthId[], nowMs: number): void {
    this.#socket = socket;
    this.identities = identities;
    this.#beginStep(nowMs);
  }

  /** Called when the request headers are complete. A body may follow. */
  asked(request: IncomingMessage, response: ServerResponse, nowMs: number): void {
    this.#request = request;
    this.#response = response;
    this.#beginStep(nowMs);
  }

  /** Called when a response finishes. With pipelining, the next request may already have arrived. */
  answered(response: ServerResponse, nowMs: number): void {
    if (this.#response !== response) return;
    this.#request = this.#response = null;
    this.#beginStep(nowMs);
  }

  get isAsking(): boolean {
    return this.#request !== null;
  }

  /** Whether progress depends on the client sending or reading data. */
  get waitsForClient(): boolean {
    const request = this.#request;
    if (request === null || this.#socket.writableLength > 0) return true;
    return !request.complete && request.readableLength === 0;
  }

  /**
   * Returns the throughput of the current phase in bytes per second, or Infinity while the server is
   * preparing the response.
   */
  speed(nowMs: number): number {
    if (!this.waitsForClient) return Infinity;
    const moved = this.#read - this.#readBefore + this.#taken - this.#takenBefore;
    return (1000 * (creditBytes + moved)) / Math.max(1, nowMs - this.#stepMs);
  }

  /** Returns the time since incomplete request headers were first seen, or 0 if there are none. */
  unfinishedHeadMs(nowMs: number): number {
    const hasPart = this.#request === null && this.#read > this.#readBefore;
    this.#headSinceMs = hasPart ? (this.#headSinceMs ?? nowMs) : null;
    return nowMs - (this.#headSinceMs ?? nowMs);
  }

  get #read(): number {
    return this.#socket.bytesRead;
  }

  get #taken(): number {
    return this.#socket.bytesWritten - this.#socket.writableLength;
  }

  #beginStep(nowMs: number): void {
    this.#stepMs = nowMs;
    this.#readBefore = this.#read;
    this.#takenBefore = this.#taken;
    this.#headSinceMs = null;
  }
}
