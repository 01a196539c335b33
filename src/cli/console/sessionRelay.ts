import type { WebSocket } from "ws";
import { FrameSplitter } from "../../../protocol/frames.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { ConnectRequest } from "../../../protocol/records/client.ts";
import { Call } from "../../client/call.ts";
import type { Ask } from "../../client/clientSession.ts";
import type { ClientWorld, Link, LinkEvents, ServerAddress } from "../../client/clientWorld.ts";
import { ServerConnection } from "../../client/serverConnection.ts";
import { AuthFailedError } from "../../client/zooKeeperErrors.ts";
import { asError, errorText } from "../../core/thrown.ts";
import { ReadingGate } from "../../server/console/readingGate.ts";
import { addressOf } from "./serverSurvey.ts";

/** Maximum frame size in either direction, and maximum number of bytes buffered for a page or a server. */
export const relayBytesMax = 256 * 1024 * 1024;
/** Handshake timeout for each server. The page may have to wait while all servers are tried. */
const welcomeMs = 3000;
/** The "Try Again Later" WebSocket close code (RFC 6455). */
const tryLater = 1013;

/** The ensemble to which a relay forwards sessions. */
export interface RelayTarget {
  readonly world: ClientWorld;
  /** Returns the servers in the order in which to try them. */
  servers(): readonly ServerAddress[];
  /** Authenticates a connection to the given server. */
  logIn(ask: Ask, server: ServerAddress): Promise<void>;
  /** Called with the reason why no session could be established, or with null on success. */
  tried(refusal: string | null): void;
}

/**
 * Relays a page's WebSocket to the first server that accepts the session. The page receives that server's
 * connect response once the relay has authenticated with the credentials from the command line. After that,
 * frames are forwarded unchanged, and closing either side closes the other.
 */
export class SessionRelay {
  readonly #web: WebSocket;
  readonly #target: RelayTarget;
  readonly #gate: ReadingGate | null;
  #link: Link | null = null;
  #isOpen = false;
  /** Number of bytes sent to the server since its last reply. */
  #unansweredBytes = 0;

  constructor(web: WebSocket, target: RelayTarget, onlyReads: boolean) {
    this.#web = web;
    this.#target = target;
    this.#gate = onlyReads ? new ReadingGate() : null;
    web.on("error", () => undefined);
    web.on("close", () => this.#link?.drop());
    web.once("message", (first: Buffer) => {
      web.on("message", (frame: Buffer) => this.#toServer(frame));
      this.#begin(this.#gate?.toServer(first) ?? first).catch(() => web.terminate());
    });
  }

  /** Tries each server in turn. Rejects if the first frame is not a connect request. */
  async #begin(first: Buffer): Promise<void> {
    const reader = new JuteReader(first, 0, first.length, first.length);
    const request = ConnectRequest.read(reader);
    const readOnly = reader.remaining > 0 && reader.readBoolean();
    const reasons: string[] = [];
    for (const server of this.#target.servers()) {
      if (this.#web.readyState !== this.#web.OPEN) return;
      try {
        await this.#enter(server, request, readOnly);
        return this.#target.tried(null);
      } catch (error) {
        this.#link?.drop();
        reasons.push(`${addressOf(server)}: ${errorText(error)}`);
        // The other servers would reject the same credentials.
        if (error instanceof AuthFailedError) break;
      }
    }
    this.#target.tried(reasons.join("; "));
    this.#web.close(tryLater, "no server accepted the session");
  }

  /** Connects and authenticates using the client library, and then hands the connection over to the page. */
  async #enter(server: ServerAddress, request: ConnectRequest, readOnly: boolean): Promise<void> {
    let welcome: Uint8Array | undefined;
    const open: ClientWorld["open"] = (_server, events) => {
      const link = this.#open(server, events, (frame) => (welcome ??= frame));
      return { send: (bytes) => link.send(bytes), drop: () => undefined };
    };
    const ignored = { onEvent: () => undefined, onAnswer: () => undefined };
    const connection = new ServerConnection({ ...this.#target.world, open }, server, welcomeMs, ignored);
    const ask: Ask = (type, record, xid) => {
      const call = new Call(type, "", record);
      connection.send(call, xid);
      void connection.ended.then((reason) => call.fail(reason));
      return call.answer;
    };
    try {
      const { timeOut } = await connection.open(request, readOnly);
      // A zero timeout means that the session has expired. The page must still receive that response.
      if (timeOut > 0) await this.#target.logIn(ask, server);
    } finally {
      connection.drop(new Error("the page has taken over"));
    }
    this.#isOpen = true;
    if (welcome !== undefined) this.#web.send(welcome);
  }

  /** Opens a connection whose frames are passed to `events` and `seen` until the page takes over. */
  #open(server: ServerAddress, events: LinkEvents, seen: (frame: Uint8Array) => void): Link {
    const onFrame = (frame: Uint8Array): void => {
      if (this.#isOpen) return this.#toPage(frame);
      seen(frame);
      events.onFrame(frame);
    };
    const onClosed = (reason: unknown): void => {
      if (this.#isOpen) this.#web.close(tryLater, "the server has closed the connection");
      else events.onClosed(asError(reason));
    };
    const splitter = new FrameSplitter(relayBytesMax, {
      onFrame(bytes, start, end) {
        onFrame(bytes.subarray(start, end));
        return true;
      },
      onBadLength: (length) => onClosed(new Error(`an answer claims to have ${length} bytes`)),
    });
    this.#link = this.#target.world.open(server, {
      onBytes: (bytes) => splitter.push(bytes),
      onFrame,
      onClosed,
    });
    return this.#link;
  }

  #toServer(frame: Buffer): void {
    this.#unansweredBytes += frame.length;
    if (!this.#isOpen || this.#unansweredBytes > relayBytesMax) return this.#web.terminate();
    const request = this.#gate?.toServer(frame) ?? frame;
    const length = Buffer.alloc(4);
    length.writeInt32BE(request.length);
    this.#link?.send(Buffer.concat([length, request]));
  }

  #toPage(frame: Uint8Array): void {
    this.#unansweredBytes = 0;
    if (this.#web.bufferedAmount > relayBytesMax) return this.#web.terminate();
    const reply = Buffer.from(frame.buffer, frame.byteOffset, frame.byteLength);
    this.#web.send(this.#gate?.toClient(reply) ?? reply);
  }
}
