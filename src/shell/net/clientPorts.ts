import { createServer, type Socket } from "node:net";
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
 * Connections that may wait to be accepted. The system lowers it to its own limit (net.core.somaxconn). Node
 * accepts one in each turn, and a client whose connection is dropped tries again after a second or more.
 */
const backlogDefault = 65_535;

/** The ports for clients: plain, TLS or both on one port. Clients are served after `open`. */
export class ClientPorts {
  readonly #config: ServerConfig;
  readonly #log: Log;
  readonly #onAccept: (accepted: AcceptedClient) => void;
  readonly #onTlsFailed: (error: ZabraError) => void;
  #plain: PortListener | null = null;
  #onPlain: ((socket: Socket) => void) | null = null;
  /** Address that the plain port is bound to, as requested. */
  #plainAddress: ListenAddress = { host: null, port: 0 };
  #secure: PortListener | null = null;
  #tls: TlsAcceptor | null = null;
  #stores: StoreKeeper | null = null;
  readonly #earlyHost: EarlyHost;
  readonly #files: FileReserve;
  readonly #refusals = new LineLimit();
  #open = false;
  /** True after the end. A port that finishes binding later is closed at once. */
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

  /** When the certificate for clients ends, in ms since 1970. Infinity without one. */
  get certificateEndMs(): number {
    return this.#stores?.certificateEndMs ?? Infinity;
  }

  get outstandingHandshakes(): number {
    return this.#tls?.outstandingHandshakes ?? 0;
  }

  get address(): { readonly host: string; readonly port: number; readonly securePort: number } {
    const plain = this.#plain?.address;
    const secure = this.#secure?.address;
    return {
      host: (plain ?? secure)?.address ?? "",
      port: plain?.port ?? -1,
      securePort: secure?.port ?? -1,
    };
  }

  /**
   * Binds the configured ports. Rejects if a port is taken. Throws ZabraError if two settings ask for the
   * same port, or if a key store is unusable.
   */
  async listen(): Promise<void> {
    const { network } = this.#config;
    for (const warning of await checkPortClashes(this.#config)) this.#log.warn(warning.text);
    const [plain, secure] = ["plain", "tls"].map((kind) =>
      clientClaims(this.#config).find((claim) => claim.kind === kind),
    );
    if (needsTls(this.#config)) await this.#setUpTls();
    if (plain !== undefined) {
      const unified = network.portUnification ? this.#tls : null;
      this.#onPlain = (socket) => {
        if (unified === null) this.#ready(socket, { socket, secure: false, chain: [], identities: [] });
        else this.#handshake(socket, (done) => unified.acceptUnified(socket, done.ready, done.failed));
      };
      this.#plain = await this.#bind(plain, this.#onPlain);
      this.#plainAddress = { host: plain.host, port: this.address.port };
    }
    const tls = this.#tls;
    if (secure !== undefined && tls !== null) {
      this.#secure = await this.#bind(secure, (socket) => {
        if (!this.#open && network.earlyDropSecureConnectionHandshakes) {
          this.#earlyHost.refused();
          return void socket.destroy();
        }
        this.#handshake(socket, (done) => tls.acceptTls(socket, done.ready, done.failed), true);
      });
    }
  }

  /**
   * Moves the plain port to another address. Existing connections stay. Rejects if the new address cannot be
   * bound; the old one then stays in use. If both addresses overlap, for example because one stands for all
   * addresses, the old one has to be closed first.
   */
  async move(address: ListenAddress): Promise<void> {
    const before = this.#plain;
    const onSocket = this.#onPlain;
    if (before === null || onSocket === null) return;
    const isOpen = this.address.port !== -1;
    try {
      this.#plain = await this.#bind(moved(address), onSocket);
      void before.close();
    } catch (error) {
      const isInUse = systemCode(error) === "EADDRINUSE";
      if (isOpen && (address.port !== this.#plainAddress.port || !isInUse)) throw error;
      void before.close();
      await this.#bindOneOf(address, this.#plainAddress, onSocket);
    }
    this.#plainAddress = address;
  }

  /** Binds `address`, or `before` if that fails. Then rejects with the error of the first. */
  async #bindOneOf(
    address: ListenAddress,
    before: ListenAddress,
    onSocket: (socket: Socket) => void,
  ): Promise<void> {
    try {
      this.#plain = await this.#bind(moved(address), onSocket);
    } catch (error) {
      this.#plain = await this.#bind(moved(before), onSocket);
      throw error;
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

  /** Lets new clients wait, as before `open`. */
  shut(): void {
    this.#open = false;
  }

  /** Closes the ports. Existing connections stay. */
  async stopAccepting(): Promise<void> {
    this.#open = false;
    this.#isOver = true;
    // Closing a server waits for its connections, which are closed later. So nothing waits for it here.
    void this.#plain?.close();
    void this.#secure?.close();
    await Promise.resolve();
  }

  async close(): Promise<void> {
    this.#isOver = true;
    this.#stores?.close();
    this.#tls?.close();
    for (const socket of this.#handshaking) socket.destroy();
    for (const early of Array.from(this.#early)) early.end();
    await Promise.all([this.#plain?.close(), this.#secure?.close()]);
  }

  async #setUpTls(): Promise<void> {
    const { tls, network } = this.#config;
    const [server, { TlsAcceptor }, { StoreKeeper }] = await Promise.all([
      openClientStores(this.#config),
      import("../tls/tlsAcceptor.ts"),
      import("../tls/certReload.ts"),
    ]);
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

  /** Logs a refused client, with a limit: a client may try again ten times a second. */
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

  /** Serves a client, or lets it wait until somebody is served. */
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
