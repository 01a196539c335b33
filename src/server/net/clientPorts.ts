import { createServer, type AddressInfo, type Socket } from "node:net";
import { LineLimit } from "../../core/logLineLimit.ts";
import { friendlyOrigin } from "../config/defaultsWithoutFile.ts";
import { clientClaims } from "../config/configuredPorts.ts";
import type { ListenAddress, ServerConfig } from "../config/serverConfig.ts";
import type { FileReserve } from "../limits/fileReserve.ts";
import type { Log } from "../log/log.ts";
import type { StoreKeeper } from "../tls/certReload.ts";
import type { AcceptedClient } from "./acceptedClient.ts";
import { needsTls, openClientStores, readStoreFile } from "./clientTls.ts";
import { EarlyClient, type EarlyHost } from "./earlyClient.ts";
import { listenRefusal, systemCode, type WantedPort } from "./listenRefusal.ts";
import { plainAddress } from "./javaAddressText.ts";
import { checkPortClashes } from "./portClashes.ts";
import { PortListener } from "./portListener.ts";
import type { AcceptedSocket, TlsAcceptor } from "../tls/tlsAcceptor.ts";
import { steadyMs } from "../../node/realTime.ts";
import type { ZabraError } from "../../core/zabraError.ts";

/**
 * Default listen backlog. The kernel caps it at net.core.somaxconn. Node accepts one connection per
 * event-loop iteration, and a client whose connection attempt is dropped waits a second or more before
 * retrying.
 */
const backlogDefault = 65_535;

export type ClientPortKind = "plain" | "tls";

/** The client listeners: plaintext, TLS, or both on one port. Clients are served once `open` is called. */
export class ClientPorts {
  readonly #config: ServerConfig;
  readonly #log: Log;
  readonly #onAccept: (accepted: AcceptedClient) => void;
  readonly #onTlsFailed: (error: ZabraError) => void;
  readonly #listeners: Partial<Record<ClientPortKind, PortListener>> = {};
  /** The requested addresses that the ports are bound to. */
  readonly #requested: Record<ClientPortKind, ListenAddress | null> = { plain: null, tls: null };
  #tls: TlsAcceptor | null = null;
  #stores: StoreKeeper | null = null;
  readonly #earlyHost: EarlyHost;
  readonly #files: FileReserve;
  readonly #refusals = new LineLimit();
  #open = false;
  /** True after shutdown. A port that finishes binding later is closed immediately. */
  #isOver = false;
  /** Clients that connected before `open`. */
  readonly #early = new Set<EarlyClient>();
  /** Sockets in a TLS handshake, or waiting for their first byte. Only this class can close them. */
  readonly #handshaking = new Set<Socket>();

  constructor(
    config: ServerConfig,
    log: Log,
    earlyHost: EarlyHost,
    onAccept: (accepted: AcceptedClient) => void,
    onTlsFailed: (error: ZabraError) => void,
    files: FileReserve,
  ) {
    this.#files = files;
    this.#config = config;
    this.#log = log;
    this.#earlyHost = earlyHost;
    this.#onAccept = onAccept;
    this.#onTlsFailed = onTlsFailed;
  }

  /**
   * Expiry time of the certificate presented to clients, in ms since the Unix epoch. Infinity if there is
   * none.
   */
  get certificateEndMs(): number {
    return this.#stores?.certificateEndMs ?? Infinity;
  }

  get outstandingHandshakes(): number {
    return this.#tls?.outstandingHandshakes ?? 0;
  }

  get address(): { readonly host: string; readonly port: number; readonly securePort: number } {
    const plain = this.boundAddress("plain");
    const secure = this.boundAddress("tls");
    return {
      host: (plain ?? secure)?.address ?? "",
      port: plain?.port ?? -1,
      securePort: secure?.port ?? -1,
    };
  }

  /** Undefined if the port is closed. */
  boundAddress(kind: ClientPortKind): AddressInfo | undefined {
    return this.#listeners[kind]?.address ?? undefined;
  }

  requestedAddress(kind: ClientPortKind): ListenAddress | null {
    return this.#requested[kind];
  }

  /**
   * Binds the configured ports. Rejects if a port is in use. Throws ZabraError if two settings specify the
   * same port or a key store is unusable.
   */
  async listen(): Promise<void> {
    for (const warning of await checkPortClashes(this.#config)) this.#log.warn(warning.text);
    if (needsTls(this.#config)) await this.#setUpTls();
    for (const claim of clientClaims(this.#config))
      await this.#listenOn(claim.kind === "tls" ? "tls" : "plain", claim);
  }

  /**
   * Opens a port, moves it to another address, or closes it if `address` is null. Existing connections stay
   * open. Rejects if the new address cannot be bound, leaving the old one in use. If the addresses overlap,
   * for example because one is a wildcard, the old listener must be closed first.
   */
  async move(kind: ClientPortKind, address: ListenAddress | null): Promise<void> {
    const listener = this.#listeners[kind];
    const before = this.#requested[kind];
    if (address === null) {
      this.#requested[kind] = null;
      delete this.#listeners[kind];
      return void listener?.close();
    }
    if (kind === "tls" && this.#tls === null) await this.#setUpTls();
    try {
      await this.#listenOn(kind, moved(address));
      void listener?.close();
    } catch (error) {
      const overlaps = address.port === before?.port && systemCode(error) === "EADDRINUSE";
      if (before === null || (this.boundAddress(kind) !== undefined && !overlaps)) throw error;
      void listener?.close();
      await this.#listenOn(kind, moved(address)).catch(async (second: unknown) => {
        await this.#listenOn(kind, moved(before));
        throw second;
      });
    }
  }

  async #listenOn(kind: ClientPortKind, wanted: WantedPort): Promise<void> {
    this.#listeners[kind] = await this.#bind(wanted, (socket) => this.#onSocket(kind, socket));
    this.#requested[kind] = { host: wanted.host, port: this.boundAddress(kind)?.port ?? wanted.port };
  }

  #onSocket(kind: ClientPortKind, socket: Socket): void {
    const { portUnification, earlyDropSecureConnectionHandshakes } = this.#config.network;
    const tls = this.#tls;
    if (kind === "plain") {
      if (tls === null || !portUnification)
        this.#ready(socket, { socket, secure: false, chain: [], identities: [] });
      else this.#handshake(socket, (done) => tls.acceptUnified(socket, done.ready, done.failed));
    } else if (tls === null || (!this.#open && earlyDropSecureConnectionHandshakes)) {
      this.#earlyHost.refused();
      socket.destroy();
    } else {
      this.#handshake(socket, (done) => tls.acceptTls(socket, done.ready, done.failed), true);
    }
  }

  /** Starts serving clients, including those that are already waiting. */
  open(): void {
    this.#open = true;
    for (const early of Array.from(this.#early)) {
      const accepted = early.handOver();
      if (accepted !== null) this.#serve(accepted);
    }
    this.#early.clear();
  }

  /** Makes new clients wait until `open` is called again. */
  shut(): void {
    this.#open = false;
  }

  /** Closes the listeners. Existing connections stay open. */
  async stopAccepting(): Promise<void> {
    this.#open = false;
    this.#isOver = true;
    // Do not await this: closing a listener waits for its connections, which are closed later.
    for (const listener of Object.values(this.#listeners)) void listener.close();
    await Promise.resolve();
  }

  async close(): Promise<void> {
    this.#isOver = true;
    this.#stores?.close();
    this.#tls?.close();
    for (const socket of this.#handshaking) socket.destroy();
    for (const early of Array.from(this.#early)) early.end();
    await Promise.all(Object.values(this.#listeners).map((listener) => listener.close()));
  }

  async #setUpTls(): Promise<void> {
    const { tls, network } = this.#config;
    const [server, { TlsAcceptor }, { StoreKeeper }] = await Promise.all([
      openClientStores(this.#config),
      import("../tls/tlsAcceptor.ts"),
      import("../tls/certReload.ts"),
    ]);
    if (this.#isOver) return;
    for (const warning of server.warnings) this.#log.warn(warning.text);
    const acceptor = new TlsAcceptor({
      server,
      settings: tls.settings,
      outstandingHandshakeLimit: network.outstandingHandshakeLimit,
      log: { warn: (text) => this.#refused(text) },
    });
    this.#tls = acceptor;
    this.#stores = new StoreKeeper(server, {
      settings: tls.settings,
      readFile: readStoreFile,
      isOn: tls.certReload,
      apply: (changed) => acceptor.setContext(changed),
      log: this.#log,
    });
  }

  /** Logs a rejected client. Rate limited, because a client may retry ten times per second. */
  #refused(text: string): void {
    const omitted = this.#refusals.take(text, steadyMs());
    if (omitted !== null) this.#log.warn({ omitted }, text);
  }

  async #bind(wanted: WantedPort, onSocket: (socket: Socket) => void): Promise<PortListener> {
    const { host, port } = wanted;
    const { clientPortListenBacklog, clientTcpKeepAlive } = this.#config.network;
    const options = { noDelay: true, keepAlive: clientTcpKeepAlive, pauseOnConnect: false };
    const listener = new PortListener(
      () =>
        createServer(options, (socket) => {
          if (this.#files.admitsClient(socket)) onSocket(socket);
          else socket.destroy();
        }),
      {
        leftOut: (message) => this.#log.warn(`client port ${port}: ${message}`),
        acceptFailed: (error) => this.#files.acceptFailed("client port", error),
      },
    );
    try {
      await listener.open({
        host,
        port,
        backlog: clientPortListenBacklog > 0 ? clientPortListenBacklog : backlogDefault,
        spareHost: this.#isDefaultHost() ? "::1" : undefined,
      });
    } catch (error) {
      throw listenRefusal(wanted, error);
    }
    if (this.#isOver) void listener.close();
    return listener;
  }

  #isDefaultHost(): boolean {
    return this.#config.source.effective.get("clientPortAddress")?.origin === friendlyOrigin;
  }

  #handshake(
    socket: Socket,
    start: (done: { ready: (accepted: AcceptedSocket) => void; failed: (error: ZabraError) => void }) => void,
    onSecurePort = false,
  ): void {
    this.#handshaking.add(socket);
    socket.once("close", () => this.#handshaking.delete(socket));
    start({
      ready: (accepted) => {
        this.#handshaking.delete(socket);
        this.#ready(socket, accepted, onSecurePort);
      },
      failed: (error) => {
        this.#handshaking.delete(socket);
        this.#onTlsFailed(error);
      },
    });
  }

  #ready(raw: Socket, { socket, secure, identities }: AcceptedSocket, onSecurePort = false): void {
    const remoteAddress = plainAddress(raw.remoteAddress ?? socket.remoteAddress);
    if (remoteAddress === null) {
      socket.on("error", () => undefined);
      socket.destroy();
      return;
    }
    const remotePort = raw.remotePort ?? socket.remotePort ?? 0;
    const origin = { remoteAddress, remotePort, secure, onSecurePort, authIds: identities };
    this.admit({ socket, secure, origin });
  }

  /** Serves a client, or holds it until the server starts serving. */
  admit(accepted: AcceptedClient): void {
    if (this.#open) return this.#serve(accepted);
    if (this.#isOver) return void accepted.socket.destroy();
    const { sessionlessCnxnTimeoutMs } = this.#config.network;
    const gone = (early: EarlyClient): void => void this.#early.delete(early);
    this.#early.add(new EarlyClient(accepted, this.#earlyHost, sessionlessCnxnTimeoutMs, gone));
  }

  #serve(accepted: AcceptedClient): void {
    this.#onAccept(accepted);
    if (!accepted.secure) accepted.socket.resume();
  }
}

/** Describes an address that comes from a reconfiguration. */
function moved(address: ListenAddress): WantedPort {
  const setting = "the client address of the reconfiguration";
  return { ...address, setting, hostSetting: setting };
}
