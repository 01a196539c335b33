import type { Clock } from "../../src/core/clock.ts";
import { JuteWriter } from "../../protocol/jute/writer.ts";
import { FrameSplitter, type FrameSink } from "../../protocol/frames.ts";
import type { ClientConnection } from "../../src/core/server/clients/clientConnection.ts";
import type { Effects } from "../../src/core/server/effects.ts";
import type { ServerOptions } from "../../src/core/server/serverOptions.ts";
import { ZooKeeperServer } from "../../src/core/server/zooKeeperServer.ts";
import type { TxnLog } from "../../src/core/storage/storageInterfaces.ts";
import { DataTree } from "../../src/core/tree/dataTree.ts";
import { SeededRandom } from "../simulation/random.ts";
import { CoreClient } from "../support/coreClient.ts";

/** ZooKeeper's default jute.maxbuffer. */
const frameBytesMax = 0xfffff;
/** Offset of the type field in a transaction header, after the client ID, xid, zxid and time. */
const typeOffset = 28;
const errorType = -1;

/** A connection that sends arbitrary bytes. */
export class FuzzClient implements FrameSink {
  readonly connection: ClientConnection;
  readonly #host: FuzzHost;
  readonly #splitter: FrameSplitter;
  closed = false;

  constructor(host: FuzzHost, connection: ClientConnection) {
    this.#host = host;
    this.connection = connection;
    this.#splitter = new FrameSplitter(frameBytesMax, this);
    connection.transport = this;
  }

  /** Feeds in bytes as if they had been read from a socket. */
  push(bytes: Uint8Array): void {
    this.#splitter.push(bytes);
  }

  onFrame(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#host.server.frame(this.connection, bytes, start, end);
  }

  onBadLength(): void {
    this.#host.server.close(this.connection, "bad frame length");
  }

  resume(): void {
    this.#splitter.resume();
  }

  end(): void {
    this.closed = true;
    this.#splitter.end();
  }
}

/**
 * Hosts a server core with a stub log and stub sockets. The stubs are as cheap as possible because millions
 * of frames pass through them.
 */
export class FuzzHost implements Effects, TxnLog {
  readonly clock: Clock = { monotonicMs: 1_000_000, wallMs: 1_700_000_000_000 };
  readonly server: ZooKeeperServer;
  readonly autoLog = false;
  readonly healthy: CoreClient[] = [];
  /** The client whose bytes the core is currently processing. */
  speaking: FuzzClient | null = null;
  /** The first invariant violation, if any. */
  fault: string | null = null;
  readonly #txn = new JuteWriter();
  #appendedZxid = 0n;
  #loggedZxid = 0n;
  /** The unsigned tree digest recorded in the latest logged transaction, or null if it has none. */
  #foretold: bigint | null = null;
  readonly #dirty: ClientConnection[] = [];
  readonly #resumed: FuzzClient[] = [];

  constructor(options: ServerOptions, seed: number) {
    const random = new SeededRandom(seed);
    const tree = new DataTree(options.prep);
    const state = { tree, timeouts: new Map<bigint, number>(), lastZxid: 0n, log: this };
    this.server = new ZooKeeperServer(options, state, this, this.clock, () => random.next());
  }

  // ---- effects ----

  flush(connection: ClientConnection): void {
    this.#dirty.push(connection);
  }

  close(connection: ClientConnection, reason: string): void {
    const { transport } = connection;
    if (transport instanceof FuzzClient) {
      transport.end();
      // A session takeover closes the session's previous connection. Nothing else may close another client's
      // connection.
      if (this.speaking !== null && this.speaking !== transport && reason !== "client reconnected")
        this.fault ??= `a frame of one connection closed another: ${reason}`;
    } else this.fault ??= `the healthy session was closed: ${reason}`;
  }

  login(): void {}

  pause(): void {}

  resume(connection: ClientConnection): void {
    const { transport } = connection;
    if (transport instanceof FuzzClient) this.#resumed.push(transport);
    else if (transport instanceof CoreClient) transport.blocked = false;
  }

  begin(): JuteWriter {
    this.#txn.clear();
    return this.#txn;
  }

  end(zxid: bigint): void {
    if (zxid !== this.#appendedZxid + 1n) this.fault ??= `zxid ${zxid} logged behind ${this.#appendedZxid}`;
    this.#appendedZxid = zxid;
    if (!this.server.options.prep.digestEnabled) return;
    const view = this.#txn.target;
    const isError = view.getInt32(typeOffset) === errorType;
    if (!isError) this.#foretold = view.getBigUint64(this.#txn.length - 8);
  }

  report(): void {}

  // ---- inputs ----

  accept(): FuzzClient {
    const origin = { remoteAddress: "127.0.0.1", remotePort: 40_000, secure: false, authIds: [] };
    const connection = this.server.accept(origin);
    if (connection === null) throw new Error("a connection was refused");
    return new FuzzClient(this, connection);
  }

  acceptHealthy(): CoreClient {
    const origin = { remoteAddress: "10.0.0.1", remotePort: 40_000, secure: false, authIds: [] };
    const connection = this.server.accept(origin);
    if (connection === null) throw new Error("the healthy connection was refused");
    const client = new CoreClient(this, connection, this.healthy.length);
    connection.transport = client;
    this.healthy.push(client);
    return client;
  }

  /**
   * Simulates one event-loop iteration: delivers the bytes, runs any connections that resume as a result, and
   * drains the output.
   */
  push(client: FuzzClient, bytes: Uint8Array): void {
    this.speaking = client;
    client.push(bytes);
    this.speaking = null;
    this.pump();
  }

  pump(): void {
    for (let moved = true; moved;) {
      moved = false;
      for (let next = this.#resumed.pop(); next !== undefined; next = this.#resumed.pop()) {
        if (next.closed) continue;
        this.speaking = next;
        next.resume();
        this.speaking = null;
        moved = true;
      }
      for (const client of this.healthy) moved = client.deliver() || moved;
    }
    for (const client of this.healthy) client.collect();
    for (const connection of this.#dirty.splice(0))
      if (connection.transport instanceof FuzzClient) this.#take(connection);
  }

  /** Drains the output and checks that it consists of complete frames, regardless of the request. */
  #take(connection: ClientConnection): void {
    const { out } = connection;
    const bytes = out.view();
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let at = 0;
    while (at + 4 <= bytes.length) {
      const length = view.getInt32(at);
      if (length < 16) break;
      at += 4 + length;
    }
    if (at !== bytes.length)
      this.fault ??= `the output is not cut into frames at byte ${at} of ${bytes.length}`;
    if (out.capacity > 64 * 1024) out.detach(512);
    else out.clear();
    connection.flushing = false;
  }

  /** Marks all appended transactions as durable, including any that are appended as a result. */
  settle(): void {
    this.pump();
    while (this.#loggedZxid < this.#appendedZxid) {
      this.#loggedZxid = this.#appendedZxid;
      this.server.logged(this.#loggedZxid);
      this.pump();
    }
    const digest = this.server.tree.digest();
    if (this.#foretold !== null && this.#foretold !== digest)
      this.fault ??= `the log foretells digest ${this.#foretold.toString(16)}, the tree has ${digest.toString(16)}`;
  }

  advance(ms: number): void {
    this.clock.monotonicMs += ms;
    this.clock.wallMs += ms;
    this.server.tick();
    this.settle();
  }
}
