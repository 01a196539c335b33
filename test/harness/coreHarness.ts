import { JuteWriter } from "../../protocol/jute/writer.ts";
import { AccessControl } from "../../src/core/auth/accessControl.ts";
import { AuthEnforcement } from "../../src/core/auth/authEnforcement.ts";
import type { AuthToLocal } from "../../src/core/auth/sasl/authToLocal.ts";
import { createClientAuthExchange, type GssStep } from "../../src/core/auth/sasl/gssapi.ts";
import { SaslNegotiation } from "../../src/core/auth/sasl/negotiation.ts";
import type { AuthSettings } from "../../src/core/auth/settings.ts";
import type { Clock } from "../../src/core/clock.ts";
import type { LogMessage } from "../../src/core/logMessage.ts";
import { ServerMetrics } from "../../src/core/metrics/serverMetrics.ts";
import type { ClientConnection, ConnectionOrigin } from "../../src/core/requests/clients/clientConnection.ts";
import type { Effects } from "../../src/core/requests/effects.ts";
import type { ServerOptions } from "../../src/core/requests/serverOptions.ts";
import type { Role } from "../../src/core/requests/serverRole.ts";
import { SessionPasswords } from "../../src/core/requests/sessions/sessionPasswords.ts";
import type { PrepOptions } from "../../src/core/requests/writes/prepContext.ts";
import { ZooKeeperServer } from "../../src/core/requests/zooKeeperServer.ts";
import type { TxnLog } from "../../src/core/storage/types.ts";
import { DataTree } from "../../src/core/tree/dataTree.ts";
import { SeededRandom } from "../simulation/random.ts";
import { nodeHashFunctions } from "../unit/core/auth/testHashFunctions.ts";
import { CoreClient } from "./coreClient.ts";
import type { ConnectFields } from "./coreFrames.ts";
import { defaultAuthSettings, defaultCoreOptions } from "./defaultOptions.ts";

/** A side effect that the core requested, recorded in order. `client` is the ID of a `CoreClient`. */
export type Effect =
  | { readonly tag: "flush" | "pause" | "resume"; readonly client: number }
  | { readonly tag: "close"; readonly client: number; readonly reason: string }
  | {
      readonly tag: "login";
      readonly client: number;
      readonly call: GssStep["call"];
      readonly bytes: Uint8Array;
    }
  | { readonly tag: "append"; readonly zxid: bigint }
  | { readonly tag: "report"; readonly level: LogMessage["level"]; readonly message: string };

/** Overrides for the harness defaults, which describe a basic server with a tickTime of 2000 ms. */
export interface HarnessOptions extends Partial<
  Omit<ServerOptions, "prep" | "access" | "authEnforcement" | "sasl">
> {
  readonly prep?: Partial<PrepOptions>;
  readonly auth?: Partial<AuthSettings>;
  /** Enables Kerberos authentication, with these rules for mapping principals to names. */
  readonly kerberos?: AuthToLocal;
  readonly emulate353TTLNodes?: boolean;
  /** The initial tree and last zxid. Defaults to an empty tree. */
  readonly state?: Partial<ConstructorParameters<typeof ZooKeeperServer>[1]>;
  readonly seed?: number;
  /** The server's role. Defaults to standalone. */
  readonly role?: Role;
  /** A clock shared with other components. */
  readonly clock?: Clock;
}

export const defaultPrepOptions: PrepOptions = defaultCoreOptions.prep;

/** Returns the server options related to authentication and access control. */
export function createAuthOptions(
  auth: Partial<AuthSettings> = {},
  kerberos: AuthToLocal | null = null,
): Pick<ServerOptions, "access" | "authEnforcement" | "sasl"> {
  const settings = { ...defaultAuthSettings, ...auth };
  const access = new AccessControl(settings, nodeHashFunctions);
  const authEnforcement = new AuthEnforcement(settings, (scheme) => access.hasScheme(scheme));
  const sasl = new SaslNegotiation({
    passwords: null,
    beginKerberos: kerberos === null ? null : () => createClientAuthExchange(kerberos),
    superUsers: [],
    allowFailedClients: false,
    isRequired: false,
    hashFunctions: nodeHashFunctions,
    nextNonce: () => "nonce",
  });
  return { access, authEnforcement, sasl };
}

/** Returns the options of a basic server with a tickTime of 2000 ms, overridden by `options`. */
export function createServerOptions(options: HarnessOptions): ServerOptions {
  const {
    prep,
    auth,
    kerberos,
    state: _state,
    seed: _seed,
    emulate353TTLNodes: _emulate353TTLNodes,
    role: _role,
    clock: _clock,
    ...overrides
  } = options;
  return {
    ...defaultCoreOptions,
    maxClientCnxns: 60,
    slowRequestMs: Infinity,
    maxOutboundBytes: 1 << 20,
    // Without a secret, sessions have ZooKeeper's passwords.
    sessionPasswords: new SessionPasswords(true, nodeHashFunctions, new Uint8Array(32)),
    ...overrides,
    ...createAuthOptions(auth, kerberos),
    prep: { ...defaultPrepOptions, ...prep },
  };
}

/**
 * A complete server core with a fake clock, log and connections. A transaction is durable only after
 * `markLogged()` is called for it. `settle()` marks all transactions as durable, and setting `autoLog` calls
 * `settle()` after every input.
 */
export class CoreHarness implements Effects, TxnLog {
  readonly clock: Clock;
  readonly effects: Effect[] = [];
  /**
   * The transactions appended to the log, oldest first. Each `body` is the serialized transaction, including
   * its digest.
   */
  readonly log: { readonly zxid: bigint; readonly body: Uint8Array }[] = [];
  readonly clients: CoreClient[] = [];
  readonly server: ZooKeeperServer;
  readonly #txnWriter = new JuteWriter();
  /** The highest zxid marked as durable. */
  loggedZxid: bigint;
  autoLog = false;

  constructor(options: HarnessOptions = {}) {
    this.clock = options.clock ?? { monotonicMs: 1_000_000, wallMs: 1_700_000_000_000 };
    const serverOptions = createServerOptions(options);
    const tree = options.state?.tree ?? new DataTree(serverOptions.prep);
    const lastZxid = options.state?.lastZxid ?? 0n;
    this.loggedZxid = lastZxid;
    const random = new SeededRandom(options.seed ?? 1);
    const nextRandom = (): number => random.next();
    const timeouts = options.state?.timeouts ?? new Map<bigint, number>();
    const metrics = options.state?.metrics ?? new ServerMetrics(nextRandom);
    const state = { tree, timeouts, lastZxid, metrics, log: this };
    this.server = new ZooKeeperServer(serverOptions, state, this, this.clock, nextRandom, options.role);
  }

  // ---- effects ----

  flush(connection: ClientConnection): void {
    this.effects.push({ tag: "flush", client: this.#getClient(connection).id });
  }

  close(connection: ClientConnection, reason: string): void {
    const client = this.#getClient(connection);
    this.effects.push({ tag: "close", client: client.id, reason });
    client.closeReason = reason;
  }

  callGssapi(connection: ClientConnection, step: GssStep): void {
    const { call, bytes } = step;
    this.effects.push({ tag: "login", client: this.#getClient(connection).id, call, bytes: bytes.slice() });
  }

  pause(connection: ClientConnection): void {
    this.effects.push({ tag: "pause", client: this.#getClient(connection).id });
  }

  unread(connection: ClientConnection, frames: readonly Uint8Array[]): void {
    this.#getClient(connection).unread(frames);
  }

  resume(connection: ClientConnection): void {
    const client = this.#getClient(connection);
    this.effects.push({ tag: "resume", client: client.id });
    client.isBlocked = false;
  }

  begin(): JuteWriter {
    this.#txnWriter.clear();
    return this.#txnWriter;
  }

  end(zxid: bigint): void {
    this.effects.push({ tag: "append", zxid });
    this.log.push({ zxid, body: this.#txnWriter.copy() });
  }

  report({ level, message }: LogMessage): void {
    this.effects.push({ tag: "report", level, message });
  }

  #getClient(connection: ClientConnection): CoreClient {
    if (connection.transport instanceof CoreClient) return connection.transport;
    throw new Error("the core requested an effect for an unknown connection");
  }

  // ---- inputs ----

  /** Accepts a connection. Throws if a connection limit rejects it. */
  accept(origin: Partial<ConnectionOrigin> = {}): CoreClient {
    const client = this.tryAccept(origin);
    if (client === null) throw new Error("the server rejected the connection");
    return client;
  }

  tryAccept(origin: Partial<ConnectionOrigin> = {}): CoreClient | null {
    const fullOrigin = {
      remoteAddress: "127.0.0.1",
      remotePort: 40_000,
      secure: false,
      authIds: [],
      ...origin,
    };
    const connection = this.server.accept(fullOrigin);
    if (connection === null) return null;
    const client = new CoreClient(this, connection, this.clients.length);
    connection.transport = client;
    this.clients.push(client);
    return client;
  }

  /** Returns a client with a new session whose createSession transaction is durable. */
  createSession(request: ConnectFields = {}, origin: Partial<ConnectionOrigin> = {}): CoreClient {
    const client = this.accept(origin);
    client.connect(request);
    this.settle();
    client.getConnectResponse();
    return client;
  }

  get lastAppendedZxid(): bigint {
    return this.log.at(-1)?.zxid ?? this.loggedZxid;
  }

  /** Marks all transactions up to `zxid` as durable. */
  markLogged(zxid: bigint): void {
    if (zxid <= this.loggedZxid) return;
    this.loggedZxid = zxid;
    this.server.onLogSynced(zxid);
    this.pump();
  }

  /** Marks all appended transactions as durable, repeating until the core appends no new ones. */
  settle(): void {
    this.pump();
    while (this.loggedZxid < this.lastAppendedZxid || this.server.writePath.hasBacklog) {
      this.markLogged(this.lastAppendedZxid);
      this.server.runDeferredWork();
      this.pump();
    }
  }

  advance(ms: number): void {
    this.clock.monotonicMs += ms;
    this.clock.wallMs += ms;
    this.server.tick();
    this.pump();
    if (this.autoLog) this.settle();
  }

  /** Delivers pending client frames as long as the core accepts them, and collects the core's output. */
  pump(): void {
    for (let hasProgressed = true; hasProgressed;) {
      hasProgressed = false;
      for (const client of this.clients) hasProgressed = client.deliverFrames() || hasProgressed;
    }
    for (const client of this.clients) client.collectOutput();
  }

  /** Returns the effects recorded since the last call. */
  takeEffects(): Effect[] {
    return this.effects.splice(0);
  }
}
