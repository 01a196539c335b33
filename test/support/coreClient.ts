import { expect } from "chai";
import { CreateMode } from "../../protocol/flags.ts";
import type { Infer } from "../../protocol/jute/schema.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import type { replyBodies, requestBodies } from "../../protocol/records/bodiesByOpcode.ts";
import type { ACL, ConnectResponse } from "../../protocol/records/client.ts";
import type { ClientConnection } from "../../src/core/server/clients/clientConnection.ts";
import type { ZooKeeperServer } from "../../src/core/server/zooKeeperServer.ts";
import {
  type ConnectFields,
  connectFrame,
  rawFrame,
  type Received,
  type Reply,
  ReplyDecoder,
  requestFrame,
} from "./coreFrames.ts";

export const openAcl: ACL[] = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];

/** The parts of the harness that a client uses. */
interface CoreHost {
  readonly server: ZooKeeperServer;
  /** Whether all transactions are marked as logged after each input. */
  readonly autoLog: boolean;
  pump(): void;
  settle(): void;
}

/** A test client with an in-memory connection. */
export class CoreClient {
  readonly harness: CoreHost;
  readonly connection: ClientConnection;
  readonly number: number;
  readonly received: Received[] = [];
  /** The reason why the core closed the connection, or null while it is open. */
  closeReason: string | null = null;
  /** True while the core is not accepting frames. */
  blocked = false;
  readonly #decoder = new ReplyDecoder();
  readonly #unsent: Uint8Array[] = [];
  #nextXid = 1;
  #session: ConnectResponse | null = null;

  constructor(harness: CoreHost, connection: ClientConnection, number: number) {
    this.harness = harness;
    this.connection = connection;
    this.number = number;
  }

  get closed(): boolean {
    return this.closeReason !== null;
  }

  get sessionId(): bigint {
    return this.connected().sessionId;
  }

  get passwd(): Uint8Array {
    return this.connected().passwd ?? new Uint8Array(0);
  }

  /** Returns the ConnectResponse. Throws if it has not been received. */
  connected(): ConnectResponse {
    if (this.#session !== null) return this.#session;
    const first = this.received.shift();
    if (first?.kind !== "connect") throw new Error(`no ConnectResponse but ${JSON.stringify(first?.kind)}`);
    this.#session = first.response;
    return first.response;
  }

  /** Stores the ConnectResponse, for callers that removed it from `received` themselves. */
  remember(response: ConnectResponse): void {
    this.#session = response;
  }

  connect(request: ConnectFields = {}): void {
    this.frame(connectFrame(request));
  }

  /** Sends a request and returns its xid. The reply is appended to `received`. */
  send<K extends keyof typeof requestBodies>(
    type: K,
    body: Infer<(typeof requestBodies)[K]>,
    xid: number = this.#nextXid++,
  ): number {
    this.#decoder.sent(xid, type);
    this.frame(requestFrame(type, xid, body));
    return xid;
  }

  sendRaw(type: number, body: Uint8Array = new Uint8Array(0), xid: number = this.#nextXid++): number {
    this.#decoder.sent(xid, type);
    this.frame(rawFrame(type, xid, body));
    return xid;
  }

  /** Sends arbitrary bytes as one frame. */
  frame(bytes: Uint8Array): void {
    this.#unsent.push(bytes);
    this.harness.pump();
    if (this.harness.autoLog) this.harness.settle();
  }

  /** Disconnects without closing the session. */
  disconnect(): void {
    this.harness.server.disconnected(this.connection);
    this.closeReason = "gone";
    this.#unsent.length = 0;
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
  ok<K extends keyof typeof requestBodies & keyof typeof replyBodies>(
    type: K,
    body: Infer<(typeof requestBodies)[K]>,
  ): Infer<(typeof replyBodies)[K]> {
    const reply = this.call(type, body);
    expect(reply.err, `opcode ${type} ${JSON.stringify(body, showBigint)}`).to.equal(0);
    return reply.body as Infer<(typeof replyBodies)[K]>;
  }

  create(
    path: string,
    data: Uint8Array | null = new Uint8Array(0),
    flags: number = CreateMode.PERSISTENT,
  ): string {
    return this.ok(OpCode.create, { path, data, acl: openAcl, flags }).path ?? "";
  }

  takeReply(xid: number): Reply {
    const index = this.received.findIndex((one) => one.kind === "reply" && one.xid === xid);
    const [reply] = index < 0 ? [] : this.received.splice(index, 1);
    if (reply?.kind !== "reply") throw new Error(`no reply to xid ${xid}`);
    return reply;
  }

  /** Returns everything received since the last call. */
  take(): Received[] {
    return this.received.splice(0);
  }

  /**
   * Called by the harness. Delivers frames as long as the core accepts them, and returns whether any were
   * delivered.
   */
  deliver(): boolean {
    let moved = false;
    while (!this.blocked && !this.closed && this.#unsent.length > 0) {
      const bytes = this.#unsent.shift();
      if (bytes === undefined) break;
      // Set the flag first, so that a resume issued while the frame is being handled is not lost.
      this.blocked = true;
      if (this.harness.server.frame(this.connection, bytes, 0, bytes.length)) this.blocked = false;
      moved = true;
    }
    return moved;
  }

  /** Called by the harness. Collects the core's output. */
  collect(): void {
    const { out } = this.connection;
    if (out.length > 0 && !this.connection.flushing && !this.closed) {
      // Output may be held back for a session lease, in which case a deadline is set.
      if (this.harness.server.leases.nextDueMs !== Infinity) return;
      throw new Error("output that nobody announced");
    }
    if (out.length > 0) this.received.push(...this.#decoder.push(out.copy()));
    out.clear();
    this.connection.flushing = false;
  }
}

function showBigint(_key: string, value: unknown): unknown {
  return typeof value === "bigint" ? `${value}n` : value;
}
