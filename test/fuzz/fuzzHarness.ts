import { FrameSplitter, type FrameListener } from "../../protocol/frameSplitter.ts";
import { JuteWriter } from "../../protocol/jute/writer.ts";
import type { Clock } from "../../src/core/clock.ts";
import type { ClientConnection } from "../../src/core/requests/clients/clientConnection.ts";
import type { Effects } from "../../src/core/requests/effects.ts";
import type { ServerOptions } from "../../src/core/requests/serverOptions.ts";
import { ZooKeeperServer } from "../../src/core/requests/zooKeeperServer.ts";
import type { TxnLog } from "../../src/core/storage/types.ts";
import { DataTree } from "../../src/core/tree/dataTree.ts";
import { CoreClient } from "../harness/coreClient.ts";
import { SeededRandom } from "../simulation/random.ts";

/** ZooKeeper's default jute.maxbuffer. */
const maxFrameBytes = 0xfffff;
/** Offset of the type field in a transaction header, after the client ID, xid, zxid and time. */
const txnTypeOffset = 28;
const errorTxnType = -1;

/** A client that sends arbitrary bytes to the server core. */
export class FuzzClient implements FrameListener {
  readonly connection: ClientConnection;
  readonly #harness: FuzzHarness;
  readonly #splitter: FrameSplitter;
  isClosed = false;

  constructor(harness: FuzzHarness, connection: ClientConnection) {
    this.#harness = harness;
    this.connection = connection;
    this.#splitter = new FrameSplitter(maxFrameBytes, this);
    connection.transport = this;
  }

  /** Feeds in bytes as if they had been read from a socket. */
  push(bytes: Uint8Array): void {
    this.#splitter.push(bytes);
  }

  onFrame(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#harness.server.handleFrame(this.connection, bytes, start, end);
  }

  onBadLength(): void {
    this.#harness.server.close(this.connection, "invalid frame length");
  }

  resume(): void {
    this.#splitter.resume();
  }

  end(): void {
    this.isClosed = true;
    this.#splitter.end();
  }
}

/**
 * Hosts a server core with a stub log and stub sockets. The stubs are as cheap as possible because millions
 * of frames pass through them.
 */
export class FuzzHarness implements Effects, TxnLog {
  readonly clock: Clock = { monotonicMs: 1_000_000, wallMs: 1_700_000_000_000 };
  readonly server: ZooKeeperServer;
  readonly autoLog = false;
  readonly healthyClients: CoreClient[] = [];
  /** The client whose bytes the core is currently processing. */
  activeClient: FuzzClient | null = null;
  /** The first invariant violation, if any. */
  violation: string | null = null;
  readonly #txnWriter = new JuteWriter();
  #appendedZxid = 0n;
  #loggedZxid = 0n;
  /** The unsigned tree digest of the latest successful transaction, or null if no digest has been logged. */
  #expectedDigest: bigint | null = null;
  readonly #dirtyConnections: ClientConnection[] = [];
  readonly #resumedClients: FuzzClient[] = [];

  constructor(options: ServerOptions, seed: number) {
    const random = new SeededRandom(seed);
    const tree = new DataTree(options.prep);
    const state = { tree, timeouts: new Map<bigint, number>(), lastZxid: 0n, log: this };
    this.server = new ZooKeeperServer(options, state, this, this.clock, () => random.next());
  }

  // ---- effects ----

  flush(connection: ClientConnection): void {
    this.#dirtyConnections.push(connection);
  }

  close(connection: ClientConnection, reason: string): void {
    const { transport } = connection;
    if (transport instanceof FuzzClient) {
      transport.end();
      // Resuming a session closes that session's previous connection. In all other cases, a frame may close
      // only its own connection.
      if (this.activeClient !== null && this.activeClient !== transport && reason !== "client reconnected")
        this.violation ??= `a frame on one connection closed a different connection: ${reason}`;
    } else this.violation ??= `the healthy session was closed: ${reason}`;
  }

  callGssapi(): void {}

  pause(): void {}

  unread(): void {
    throw new Error("this harness never changes roles");
  }

  resume(connection: ClientConnection): void {
    const { transport } = connection;
    if (transport instanceof FuzzClient) this.#resumedClients.push(transport);
    else if (transport instanceof CoreClient) transport.isBlocked = false;
  }

  begin(): JuteWriter {
    this.#txnWriter.clear();
    return this.#txnWriter;
  }

  end(zxid: bigint): void {
    if (zxid !== this.#appendedZxid + 1n)
      this.violation ??= `zxid ${zxid} was logged out of order, after ${this.#appendedZxid}`;
    this.#appendedZxid = zxid;
    if (!this.server.options.prep.digestEnabled) return;
    const view = this.#txnWriter.target;
    const isError = view.getInt32(txnTypeOffset) === errorTxnType;
    if (!isError) this.#expectedDigest = view.getBigUint64(this.#txnWriter.length - 8);
  }

  report(): void {}

  // ---- inputs ----

  accept(): FuzzClient {
    const origin = { remoteAddress: "127.0.0.1", remotePort: 40_000, secure: false, authIds: [] };
    const connection = this.server.accept(origin);
    if (connection === null) throw new Error("the server rejected a fuzz connection");
    return new FuzzClient(this, connection);
  }

  acceptHealthyClient(): CoreClient {
    const origin = { remoteAddress: "10.0.0.1", remotePort: 40_000, secure: false, authIds: [] };
    const connection = this.server.accept(origin);
    if (connection === null) throw new Error("the server rejected the healthy connection");
    const client = new CoreClient(this, connection, this.healthyClients.length);
    connection.transport = client;
    this.healthyClients.push(client);
    return client;
  }

  /**
   * Simulates one event-loop iteration: delivers the bytes, processes input from connections that were
   * unpaused as a result, and drains the output.
   */
  push(client: FuzzClient, bytes: Uint8Array): void {
    this.activeClient = client;
    client.push(bytes);
    this.activeClient = null;
    this.pump();
  }

  pump(): void {
    for (let hasProgressed = true; hasProgressed;) {
      hasProgressed = false;
      for (
        let resumedClient = this.#resumedClients.pop();
        resumedClient !== undefined;
        resumedClient = this.#resumedClients.pop()
      ) {
        if (resumedClient.isClosed) continue;
        this.activeClient = resumedClient;
        resumedClient.resume();
        this.activeClient = null;
        hasProgressed = true;
      }
      for (const client of this.healthyClients) hasProgressed = client.deliverFrames() || hasProgressed;
    }
    for (const client of this.healthyClients) client.collectOutput();
    for (const connection of this.#dirtyConnections.splice(0))
      if (connection.transport instanceof FuzzClient) this.#drainOutput(connection);
  }

  /**
   * Drains the connection's output and checks that it contains only complete frames, even after a malformed
   * request.
   */
  #drainOutput(connection: ClientConnection): void {
    const { out } = connection;
    const bytes = out.view();
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let offset = 0;
    while (offset + 4 <= bytes.length) {
      const length = view.getInt32(offset);
      if (length < 16) break;
      offset += 4 + length;
    }
    if (offset !== bytes.length)
      this.violation ??= `the output has an incomplete or invalid frame at byte ${offset} of ${bytes.length}`;
    if (out.capacity > 64 * 1024) out.detach(512);
    else out.clear();
    connection.flushing = false;
  }

  /**
   * Marks appended transactions as durable until the server appends no more, and then verifies the digest.
   */
  settle(): void {
    this.pump();
    while (this.#loggedZxid < this.#appendedZxid) {
      this.#loggedZxid = this.#appendedZxid;
      this.server.onLogSynced(this.#loggedZxid);
      this.pump();
    }
    const digest = this.server.tree.getDigest();
    if (this.#expectedDigest !== null && this.#expectedDigest !== digest)
      this.violation ??= `digest mismatch: the log has ${this.#expectedDigest.toString(16)}, the tree has ${digest.toString(16)}`;
  }

  advance(ms: number): void {
    this.clock.monotonicMs += ms;
    this.clock.wallMs += ms;
    this.server.tick();
    this.settle();
  }
}
