import type { Socket } from "node:net";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { nextIsQuorumAuth, QuorumAuthPacket } from "../../../protocol/records/quorum.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";

/** Combined size of the magic, status and token length fields. */
const headBytes = 16;
const magicBytes = 8;
/** Maximum size of a DIGEST-MD5 token. As in the JDK, longer tokens are rejected without being read. */
const digestBytesMax = 4096;

export interface AuthPacketsHost {
  /** Called for each packet. The token is a view that is only valid during the call. */
  packet(packet: QuorumAuthPacket): void;
  /** Called if the peer sends something other than an auth packet, closes the connection, or times out. */
  other(reason: string): void;
  /**
   * Called after `finish`. The socket is paused, and any bytes received after authentication have been pushed
   * back onto it.
   */
  ready(): void;
  /** Called after `fail`. Pending output is still sent before the socket is closed. */
  failed(reason: string): void;
}

/**
 * Reads QuorumAuthPackets, which have no length prefix, from a socket. Any subsequent bytes are left on the
 * socket.
 */
export class AuthPackets {
  readonly #socket: Socket;
  readonly #host: AuthPacketsHost;
  readonly #timer: NodeJS.Timeout;
  readonly #tokenBytesMax: number;
  #bytes: Buffer = Buffer.alloc(0);
  #isOver = false;

  constructor(
    socket: Socket,
    patienceMs: number,
    host: AuthPacketsHost,
    tokenBytesMax: number = digestBytesMax,
  ) {
    this.#socket = socket;
    this.#tokenBytesMax = tokenBytesMax;
    this.#host = host;
    this.#timer = setTimeout(() => host.other("it takes too long to log in"), patienceMs);
    socket.on("data", this.#onData);
    socket.on("error", this.#onGone);
    socket.on("close", this.#onGone);
    socket.on("end", this.#onEnd);
    socket.resume();
  }

  /** Completes authentication successfully. */
  finish(): void {
    if (!this.#end()) return;
    this.#socket.pause();
    if (this.#bytes.length > 0 && !this.#socket.readableEnded) this.#socket.unshift(this.#bytes);
    this.#host.ready();
  }

  fail(reason: string): void {
    if (!this.#end()) return;
    this.#socket.on("error", () => undefined);
    this.#socket.destroySoon();
    this.#host.failed(reason);
  }

  readonly #onGone = (): void => this.fail("closed before it had logged in");

  readonly #onEnd = (): void => this.#host.other("closed before it had logged in");

  readonly #onData = (chunk: Buffer): void => {
    this.#bytes = this.#bytes.length === 0 ? chunk : Buffer.concat([this.#bytes, chunk]);
    while (!this.#isOver && this.#take());
  };

  /** Reads one packet. Returns whether another packet may follow. */
  #take(): boolean {
    const bytes = this.#bytes;
    if (bytes.length < magicBytes) return false;
    if (!nextIsQuorumAuth(new JuteReader(bytes))) {
      this.#host.other("it does not log in");
      return false;
    }
    if (bytes.length < headBytes) return false;
    const length = bytes.readInt32BE(headBytes - 4);
    if (length < -1 || length > this.#tokenBytesMax) {
      this.fail(`a token of ${length} bytes`);
      return false;
    }
    const end = headBytes + Math.max(length, 0);
    if (bytes.length < end) return false;
    const packet = QuorumAuthPacket.decode(bytes.subarray(0, end));
    this.#bytes = bytes.subarray(end);
    this.#host.packet(packet);
    return true;
  }

  #end(): boolean {
    if (this.#isOver) return false;
    this.#isOver = true;
    clearTimeout(this.#timer);
    this.#socket.off("data", this.#onData);
    this.#socket.off("error", this.#onGone);
    this.#socket.off("close", this.#onGone);
    this.#socket.off("end", this.#onEnd);
    return true;
  }
}
