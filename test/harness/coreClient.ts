import { expect } from "chai";
import { CreateMode } from "../../protocol/flags.ts";
import type { Infer } from "../../protocol/jute/schema.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import type { replyBodies, requestBodies } from "../../protocol/records/bodiesByOpcode.ts";
import type { ACL, ConnectResponse } from "../../protocol/records/client.ts";
import type { ClientConnection } from "../../src/core/requests/clients/clientConnection.ts";
import type { ZooKeeperServer } from "../../src/core/requests/zooKeeperServer.ts";
import {
  encodeConnectRequest,
  encodeRawRequest,
  encodeRequest,
  ReplyDecoder,
  type ConnectFields,
  type Reply,
  type ServerMessage,
} from "./coreFrames.ts";

export const openAcl: ACL[] = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];

/** The parts of the harness that a client uses. */
interface CoreClientDeps {
  readonly server: ZooKeeperServer;
  /** Whether appended transactions are automatically marked as durable after each input. */
  readonly autoLog: boolean;
  pump(): void;
  settle(): void;
}

/** A test client with an in-memory connection. */
export class CoreClient {
  readonly harness: CoreClientDeps;
  readonly connection: ClientConnection;
  readonly id: number;
  readonly received: ServerMessage[] = [];
  /** The reason why the core closed the connection, or null while it is open. */
  closeReason: string | null = null;
  /** True while the core has paused reading from this connection. */
  isBlocked = false;
  readonly #decoder = new ReplyDecoder();
  readonly #unsentFrames: Uint8Array[] = [];
  #nextXid = 1;
  #connectResponse: ConnectResponse | null = null;

  constructor(harness: CoreClientDeps, connection: ClientConnection, id: number) {
    this.harness = harness;
    this.connection = connection;
    this.id = id;
  }

  get isClosed(): boolean {
    return this.closeReason !== null;
  }

  get sessionId(): bigint {
    return this.getConnectResponse().sessionId;
  }

  get passwd(): Uint8Array {
    return this.getConnectResponse().passwd ?? new Uint8Array(0);
  }

  /** Returns the ConnectResponse. Throws if it has not been received. */
  getConnectResponse(): ConnectResponse {
    if (this.#connectResponse !== null) return this.#connectResponse;
    const message = this.received.shift();
    if (message?.kind !== "connect")
      throw new Error(`expected a ConnectResponse, got ${JSON.stringify(message?.kind)}`);
    this.#connectResponse = message.response;
    return message.response;
  }

  /** Stores the ConnectResponse. Call this after removing the response from `received` manually. */
  setConnectResponse(response: ConnectResponse): void {
    this.#connectResponse = response;
  }

  connect(request: ConnectFields = {}): void {
    this.sendFrame(encodeConnectRequest(request));
  }

  /** Sends a request and returns its xid. The reply is appended to `received`. */
  send<K extends keyof typeof requestBodies>(
    type: K,
    body: Infer<(typeof requestBodies)[K]>,
    xid: number = this.#nextXid++,
  ): number {
    this.#decoder.trackRequest(xid, type);
    this.sendFrame(encodeRequest(type, xid, body));
    return xid;
  }

  sendRaw(type: number, body: Uint8Array = new Uint8Array(0), xid: number = this.#nextXid++): number {
    this.#decoder.trackRequest(xid, type);
    this.sendFrame(encodeRawRequest(type, xid, body));
    return xid;
  }

  /** Sends arbitrary bytes as one frame. */
  sendFrame(bytes: Uint8Array): void {
    this.#unsentFrames.push(bytes);
    this.harness.pump();
    if (this.harness.autoLog) this.harness.settle();
  }

  /** Queues frames that the core has returned, before all others. Called by the harness. */
  unread(frames: readonly Uint8Array[]): void {
    this.#unsentFrames.unshift(...frames);
  }

  /** Disconnects without closing the session. */
  disconnect(): void {
    this.harness.server.onDisconnect(this.connection);
    this.closeReason = "gone";
    this.#unsentFrames.length = 0;
  }

  /**
   * Sends a request, completes all disk writes and returns the reply. Earlier replies remain in `received`.
   */
  call<K extends keyof typeof requestBodies>(type: K, body: Infer<(typeof requestBodies)[K]>): Reply {
    const xid = this.send(type, body);
    this.harness.settle();
    return this.takeReply(type === OpCode.ping ? -2 : xid);
  }

  /** Like `call`, but asserts success and returns the typed reply body. */
  callOk<K extends keyof typeof requestBodies & keyof typeof replyBodies>(
    type: K,
    body: Infer<(typeof requestBodies)[K]>,
  ): Infer<(typeof replyBodies)[K]> {
    const reply = this.call(type, body);
    expect(reply.err, `opcode ${type} ${JSON.stringify(body, bigintReplacer)}`).to.equal(0);
    return reply.body as Infer<(typeof replyBodies)[K]>;
  }

  create(
    path: string,
    data: Uint8Array | null = new Uint8Array(0),
    flags: number = CreateMode.PERSISTENT,
  ): string {
    return this.callOk(OpCode.create, { path, data, acl: openAcl, flags }).path ?? "";
  }

  takeReply(xid: number): Reply {
    const index = this.received.findIndex((message) => message.kind === "reply" && message.xid === xid);
    const [reply] = index < 0 ? [] : this.received.splice(index, 1);
    if (reply?.kind !== "reply") throw new Error(`no reply received for xid ${xid}`);
    return reply;
  }

  /** Returns everything received since the last call. */
  takeReceived(): ServerMessage[] {
    return this.received.splice(0);
  }

  /**
   * Delivers queued frames until the core stops accepting them. Returns true if any frame was delivered.
   * Called by the harness.
   */
  deliverFrames(): boolean {
    let hasDelivered = false;
    while (!this.isBlocked && !this.isClosed && this.#unsentFrames.length > 0) {
      const bytes = this.#unsentFrames.shift();
      if (bytes === undefined) break;
      // Set `isBlocked` before the call, so that a resume() during handleFrame() is not overwritten.
      this.isBlocked = true;
      if (this.harness.server.handleFrame(this.connection, bytes, 0, bytes.length)) this.isBlocked = false;
      hasDelivered = true;
    }
    return hasDelivered;
  }

  /** Decodes the core's output for this connection into `received`. Called by the harness. */
  collectOutput(): void {
    const { out } = this.connection;
    if (out.length > 0 && !this.connection.flushing && !this.isClosed) {
      // Unflushed output is expected while the core waits for a session lease, which sets `nextDueMs`.
      if (this.harness.server.leases.nextDueMs !== Infinity) return;
      throw new Error("the core wrote output without requesting a flush");
    }
    if (out.length > 0) this.received.push(...this.#decoder.push(out.copy()));
    out.clear();
    this.connection.flushing = false;
  }
}

function bigintReplacer(_key: string, value: unknown): unknown {
  return typeof value === "bigint" ? `${value}n` : value;
}
