import type { Socket } from "node:net";
import { FrameSplitter } from "../../../protocol/frames.ts";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import { Notification, notificationBytesMax } from "../../../protocol/records/election.ts";

/** Callbacks for an election connection. */
export interface ElectionSocketHost {
  heard(sid: bigint, notification: Notification): void;
  /** Called when the connection is lost, or is closed because of invalid input. */
  lost(connection: ElectionSocket, reason: string): void;
  /**
   * Called for a malformed notification. As in ZooKeeper, the notification is dropped and the connection
   * stays open.
   */
  unreadable(sid: bigint, reason: string): void;
  /** Called when queued messages can be sent. */
  drained(sid: bigint): void;
}

/** The election connection to one server, regardless of which side opened it. */
export class ElectionSocket {
  readonly sid: bigint;
  /** The peer's address. Null if the peer had already disconnected. */
  readonly remoteAddress: string | null;
  /**
   * True if this connection received a message after a newer one with the same ID was opened, which means
   * that two servers share the ID.
   */
  isBesideAnother = false;
  readonly #socket: Socket;
  readonly #host: ElectionSocketHost;
  readonly #splitter: FrameSplitter;
  #isOver = false;

  constructor(sid: bigint, socket: Socket, host: ElectionSocketHost) {
    this.sid = sid;
    // A dual-stack socket reports IPv4 addresses in IPv4-mapped IPv6 form.
    this.remoteAddress = socket.remoteAddress?.replace(/^::ffff:/i, "") ?? null;
    this.#socket = socket;
    this.#host = host;
    this.#splitter = new FrameSplitter(notificationBytesMax, {
      onFrame: (bytes, start, end) => this.#onFrame(bytes.subarray(start, end)),
      onBadLength: (length) => this.#lose(`a message of ${length} bytes`),
    });
    socket.setTimeout(0);
    socket.on("data", (chunk: Uint8Array) => this.#splitter.push(chunk));
    socket.on("drain", () => host.drained(sid));
    socket.on("end", () => this.#lose("closed by the other server"));
    socket.on("error", (error) => this.#lose(error.message));
    socket.on("close", () => this.#lose("closed"));
  }

  /**
   * Whether the socket's write buffer is full. A queued message can be replaced by a newer one until it is
   * sent.
   */
  get isFull(): boolean {
    return this.#socket.writableNeedDrain;
  }

  send(notification: Notification): void {
    const body = Notification.encode(notification);
    const length = Buffer.alloc(4);
    length.writeInt32BE(body.length);
    this.#socket.write(Buffer.concat([length, body]));
  }

  /** Closes the connection without notifying the host. */
  close(): void {
    this.#isOver = true;
    this.#splitter.end();
    this.#socket.destroy();
  }

  #onFrame(bytes: Uint8Array): boolean {
    try {
      this.#host.heard(this.sid, Notification.decode(bytes));
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      this.#host.unreadable(this.sid, error.message);
    }
    return !this.#isOver;
  }

  #lose(reason: string): void {
    if (this.#isOver) return;
    this.close();
    this.#host.lost(this, reason);
  }
}
