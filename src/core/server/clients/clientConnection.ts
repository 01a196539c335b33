import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { withAuthIds, type AuthId } from "../../auth/authId.ts";
import type { DigestMd5Server } from "../../auth/sasl/digestMd5Server.ts";
import type { GssapiServer } from "../../auth/sasl/gssapiServer.ts";
import { Fifo } from "../../fifo.ts";
import { notQueued, type Expiring } from "../../sessions/expiryQueue.ts";
import type { Session } from "../../sessions/session.ts";
import { ConnectionStats } from "../../stats/connectionStats.ts";
import type { Watcher } from "../../watches/watcher.ts";
import { WaitingRequests } from "./waitingRequests.ts";

/** The phase of a connection. Frames are only accepted in "new" (the ConnectRequest) and "open". */
export type ConnectionPhase = "new" | "connecting" | "open" | "closing" | "closed";

/** A request that waits until the earlier writes of its own session are committed, or for a proof. */
export class HeldRequest {
  /**
   * Distinguishes it from a write in flight. Each write checks this three times, and `instanceof` would cost
   * a call.
   */
  readonly isHeld = true;
  readonly xid: number;
  readonly type: number;
  /** The part of the frame after the header, in [start, end) of a block that several requests share. */
  readonly #block: Uint8Array;
  readonly #start: number;
  readonly #end: number;
  readonly receivedMs: number;
  /** Bytes of this request that count towards the limit of large requests. */
  readonly largeBytes: number;
  /** If not 0, the request is not carried out: this error is the reply, sent in its turn. */
  readonly err: number;
  /** The ticket of `Proofs` that it waits for; 0 if it needs none. */
  ticket = 0;

  constructor(
    xid: number,
    type: number,
    block: Uint8Array,
    start: number,
    end: number,
    receivedMs: number,
    largeBytes: number,
    err: number,
  ) {
    this.xid = xid;
    this.type = type;
    this.#block = block;
    this.#start = start;
    this.#end = end;
    this.receivedMs = receivedMs;
    this.largeBytes = largeBytes;
    this.err = err;
  }

  /** A request that is not carried out and only gets an error as its reply. */
  static refused(
    xid: number,
    type: number,
    receivedMs: number,
    largeBytes: number,
    err: number,
  ): HeldRequest {
    return new HeldRequest(xid, type, none, 0, 0, receivedMs, largeBytes, err);
  }

  /** Points the reader at the body. */
  open(reader: JuteReader): void {
    reader.reset(this.#block, this.#start, this.#end);
  }
}

const none = new Uint8Array(0);

/** A write in flight, as the queue of its connection sees it. */
export interface WriteUnderWay {
  readonly isHeld: false;
  /** The write was sent to the leader, which has not decided on it yet. */
  readonly isForwarded: boolean;
  readonly requestType: number;
  readonly receivedMs: number;
  readonly largeBytes: number;
}

/** What the shell knows about a client when it accepts the connection. */
export interface ConnectionOrigin {
  /** Peer address as text. An IPv4-mapped IPv6 address is given as IPv4. */
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly secure: boolean;
  /**
   * Whether the client came in by secureClientPort, which has limits of its own. A unified port counts as a
   * plain one.
   */
  readonly onSecurePort?: boolean;
  /**
   * Identities that the transport has proved, such as a client certificate. The address is not among them.
   */
  readonly authIds: readonly AuthId[];
}

/** A client's connection as the core sees it. The shell keeps its socket in `transport`. */
export class ClientConnection implements Watcher, Expiring {
  readonly origin: ConnectionOrigin;
  readonly stats = new ConnectionStats();
  /** Replies and events that are not written yet. The shell writes them out and empties it. */
  readonly out = new JuteWriter(0);
  /** Belongs to the shell; the core never reads it. */
  transport: object | null = null;
  phase: ConnectionPhase = "new";
  /** The client has disconnected. Requests that it had already sent may still come in and are carried out. */
  hasLeft = false;
  session: Session<ClientConnection> | null = null;
  /** 0 before the handshake. */
  sessionId = 0n;
  sessionTimeoutMs = 0;
  /** Whether the client sent the read-only byte. If so, the response has one, too. */
  sentReadOnlyByte = false;
  /** Replaced, never changed in place, so that requests in flight keep the identities they came with. */
  authIds: readonly AuthId[];
  /** True from the call of `Effects.flush` until the shell has written `out`. */
  flushing = false;
  /** Requests that were read and not answered yet. */
  outstandingCount = 0;
  readonly establishedMs: number;
  /** When the connection was accepted, in ms of the monotonic clock. */
  acceptedMs = 0;
  lastTriggerNumber = 0;
  /** Used by the expiry queue for silent connections. */
  expiryMs: number = notQueued;
  /** The SASL exchange in progress, if any. */
  sasl: DigestMd5Server | null = null;
  /** Its login by Kerberos, if any. */
  kerberos: GssapiServer | null = null;
  /** The sasl request whose call of the GSSAPI is under way. Nothing more is read until it has its answer. */
  loginXid: number | null = null;
  /** Set when the request throttle drops a request: all later requests of the connection are dropped, too. */
  invalid = false;
  /**
   * The shell was told to stop reading: the server has too many requests, or this connection has
   * (`holdsTooMuch`).
   */
  paused = false;
  /** The connection itself has too many requests that wait or are in flight. */
  holdsTooMuch = false;
  /** Guessed passwords make the connection wait, whatever else is answered (`SuperPasswordGuesses`). */
  isHeldBack = false;
  /** `out` waits for the session's lease, and is discarded if the connection closes first. */
  isOutputHeld = false;
  readonly #queue = new Fifo<HeldRequest | WriteUnderWay>();
  #heldCount = 0;
  readonly #waiting: WaitingRequests;

  /** @param waiting Counts the requests in the queues of all connections. */
  constructor(origin: ConnectionOrigin, establishedMs: number, waiting = new WaitingRequests()) {
    this.#waiting = waiting;
    this.origin = origin;
    this.establishedMs = establishedMs;
    this.authIds = withAuthIds([{ scheme: "ip", id: origin.remoteAddress }], origin.authIds);
  }

  get stale(): boolean {
    return this.phase === "closed";
  }

  /** Number of writes in flight and of requests held after them. */
  get waitingCount(): number {
    return this.#queue.length;
  }

  /** Number of held requests among them. */
  get heldCount(): number {
    return this.#heldCount;
  }

  enqueue(entry: HeldRequest | WriteUnderWay): void {
    const waiting = this.#waiting;
    if (this.#queue.length === 0) waiting.sessions++;
    this.#queue.push(entry);
    if (entry.isHeld) {
      this.#heldCount++;
      waiting.reads++;
    } else waiting.writes++;
  }

  /** Returns the oldest entry without removing it. */
  peek(): HeldRequest | WriteUnderWay | null {
    return this.#queue.first();
  }

  /** Removes the oldest entry. */
  dequeue(): void {
    const entry = this.#queue.shift();
    if (entry === null) return;
    const waiting = this.#waiting;
    if (this.#queue.length === 0) waiting.sessions--;
    if (entry.isHeld) {
      this.#heldCount--;
      waiting.reads--;
    } else waiting.writes--;
  }
}
