import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { encodeInt, RawClient, requests, Xid } from "../../../test/harness/rawClient.ts";
import { encodeBody, getOpCode, type EncodeContext } from "./encodeRequest.ts";
import type { Request } from "./steps.ts";
import type { ReceivedItem } from "./trace.ts";

const replyTimeoutMs = 10_000;
const fenceXid = 0x7ffffff0;

/** A client connection in a test sequence. Every received frame is passed to `record`, in order. */
export class Connection {
  readonly client: RawClient;
  readonly number: number;
  /** Identifies this connection's session by the number of the connection that created the session. */
  session: number;
  lastZxid = 0n;
  isClosed = false;
  record: (received: ReceivedItem) => void = () => {};
  #nextXid = 1;

  constructor(client: RawClient, connId: number, session: number) {
    this.client = client;
    this.number = connId;
    this.session = session;
  }

  /** Sends all requests in a single socket write. */
  send(requests: readonly Request[], context: EncodeContext): void {
    const frames = requests.map((request) => {
      const body = Buffer.concat([
        encodeInt(request.xid ?? this.#nextXid++),
        encodeInt(getOpCode(request)),
        encodeBody(request, context),
      ]);
      return Buffer.concat([encodeInt(body.length), body]);
    });
    this.client.socket.write(Buffer.concat(frames));
  }

  /** Records frames until every request has a reply or the connection closes. */
  async waitForReplies(requests: readonly Request[]): Promise<void> {
    for (const request of requests) {
      let willClose = false;
      const hasReply = await this.#readUntil((bytes) => {
        willClose = isFinalReply(request, bytes);
        return this.#handleReply(request, bytes);
      });
      if (!hasReply) return;
      // ZooKeeper closes the connection shortly after this reply. Wait for the close, or it would race with
      // `sendFence`.
      if (willClose) return this.waitForClose();
    }
  }

  /** Performs one round trip to ensure that everything the server sent earlier has arrived. */
  async sendFence(): Promise<void> {
    if (this.isClosed) return;
    this.client.submit({ ...requests.sync(), xid: fenceXid });
    await this.#readUntil((bytes) => {
      if (bytes.readInt32BE(0) !== fenceXid) return this.#handleEvent(bytes);
      this.#updateLastZxid(bytes);
      this.record({ kind: "fence", bytes });
      return true;
    });
  }

  /** Records frames until the server closes the connection. */
  async waitForClose(): Promise<void> {
    await this.#readUntil((bytes) => {
      this.#handleEvent(bytes);
      return false;
    });
  }

  #handleReply(request: Request, bytes: Buffer): boolean {
    if (bytes.readInt32BE(0) === Xid.watchEvent) return this.#handleEvent(bytes);
    // The reply to createSession is a ConnectResponse, which has no header.
    if (request.op !== "createSession") this.#updateLastZxid(bytes);
    this.record({ kind: "reply", request, bytes });
    return true;
  }

  #handleEvent(bytes: Buffer): false {
    this.#updateLastZxid(bytes);
    this.record({ kind: "event", bytes });
    return false;
  }

  #updateLastZxid(bytes: Buffer): void {
    const zxid = bytes.length < 16 ? 0n : bytes.readBigInt64BE(4);
    if (zxid > this.lastZxid) this.lastZxid = zxid;
  }

  /**
   * Passes frames to `onFrame` until it returns true. Returns false if the connection closes or times out
   * first.
   */
  async #readUntil(onFrame: (bytes: Buffer) => boolean): Promise<boolean> {
    if (this.isClosed) return false;
    let isTimedOut = false;
    const timer = setTimeout(() => {
      isTimedOut = true;
      this.client.close();
    }, replyTimeoutMs);
    try {
      for (;;) {
        const bytes = await this.client.nextFrame();
        if (bytes === null) {
          this.isClosed = true;
          this.record({ kind: isTimedOut ? "silent" : "closed" });
          return false;
        }
        if (onFrame(bytes)) return true;
      }
    } finally {
      clearTimeout(timer);
    }
  }
}

/** Checks whether the server closes the connection after this reply. */
function isFinalReply(request: Request, bytes: Buffer): boolean {
  if (request.op === "createSession") return false;
  if (request.op === "closeSession") return bytes.readInt32BE(0) !== Xid.watchEvent;
  const err = bytes.readInt32BE(12);
  const isUnknownOpCode = err === ErrorCode.UNIMPLEMENTED && bytes.readBigInt64BE(4) === -1n;
  return isUnknownOpCode || err === ErrorCode.AUTHFAILED;
}
