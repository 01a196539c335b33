import { connect, createServer, type LookupFunction, type Socket } from "node:net";
import { clearInterval, clearTimeout, setInterval, setTimeout } from "../../node/realTime.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { QuorumSaslConfig } from "../config/quorumSecurityConfig.ts";
import type { EnsembleConfig } from "../config/serverConfig.ts";
import type { DataDirConfig } from "../kerberos/krb5ConfAndReplayCache.ts";
import { describeConnectError, formatJavaAddress } from "../net/addresses.ts";
import type { PortServer } from "../net/portListener.ts";
import type { TlsLog } from "../tls/types.ts";
import { AddressWatcher, prefetchAddresses, resolveCurrentAddresses } from "./hostResolver.ts";
import type { PeerAuthenticator } from "./quorumDigestMd5.ts";
import type { KnownHostsProvider, QuorumTls } from "./quorumTls.ts";
import { destroySocket, type HandshakeListener } from "./unidentifiedConnections.ts";

export interface DialTarget {
  readonly host: string;
  readonly port: number;
}

/** Longer than Kubernetes' DNS caches return the previous address of a member that has moved. */
const addressLookupIntervalMs = 60_000;

/**
 * The server-to-server transport for the election and quorum ports: TCP, followed by TLS and SASL if
 * configured.
 */
export class PeerTransport {
  readonly #tls: QuorumTls | null;
  readonly #authenticator: PeerAuthenticator | null;
  readonly #keepAlive: boolean;
  /** The host name that each socket was dialed with. */
  readonly #dialedHosts = new WeakMap<Socket, string>();
  /** The addresses of the member at the other end of each open connection that has passed authentication. */
  readonly #addressesBySocket = new Map<Socket, readonly (string | null)[]>();
  readonly #getKnownHosts: KnownHostsProvider;

  /** @param keepAlive Whether to enable TCP keepalive (tcpKeepAlive). */
  constructor(
    tls: QuorumTls | null,
    authenticator: PeerAuthenticator | null,
    keepAlive = false,
    getKnownHosts: KnownHostsProvider = () => [],
  ) {
    this.#getKnownHosts = getKnownHosts;
    this.#tls = tls;
    this.#authenticator = authenticator;
    this.#keepAlive = keepAlive;
  }

  /**
   * Expiry time of the certificate presented to other servers, in ms since the Unix epoch. Infinity if there
   * is none.
   */
  get certificateExpiryMs(): number {
    return this.#tls?.certificateExpiryMs ?? Infinity;
  }

  /**
   * Connects to a host. Resolves the name on every call and tries its addresses in order, IPv4 first. Starts
   * over if the name resolves to different addresses during the attempt. Returns a function that cancels the
   * attempt without calling `listener`.
   */
  dial(
    target: DialTarget,
    timeoutMs: number,
    { onReady, onError: onDialError }: HandshakeListener,
  ): () => void {
    const listener: HandshakeListener = {
      onReady: (dialedSocket) => {
        this.#dialedHosts.set(dialedSocket, target.host);
        onReady(dialedSocket);
      },
      onError: onDialError,
    };
    let cancel = (): void => abort();
    let socket: Socket;
    const startAttempt = (): void => {
      socket = this.#connect(target, timeoutMs, addressWatcher.lookup)
        .on("error", onError)
        .on("connect", onConnect);
    };
    const cleanup = (): void => {
      clearTimeout(timer);
      addressWatcher.stop();
      socket.off("error", onError).off("connect", onConnect);
    };
    const abort = (): void => {
      cleanup();
      destroySocket(socket);
    };
    const fail = (reason: string): void => {
      abort();
      listener.onError(reason, "info", addressWatcher.isUnresolved ? "unresolved" : undefined);
    };
    const onError = (error: Error): void => fail(describeConnectError(error));
    const onConnect = (): void => {
      cleanup();
      if (this.#tls?.isOutboundEnabled !== true) return listener.onReady(socket);
      cancel = this.#tls.connect(socket, target.host, timeoutMs, listener);
    };
    const timer = setTimeout(
      () => fail(addressWatcher.isUnresolved ? "DNS lookup timed out" : "timeout"),
      timeoutMs,
    );
    const restartAttempt = (): void => {
      destroySocket(socket.off("error", onError).off("connect", onConnect));
      startAttempt();
    };
    const addressWatcher = new AddressWatcher(target.host, restartAttempt, (address) =>
      [...this.#addressesBySocket.values()].some((addresses) =>
        addresses.includes(formatJavaAddress(address)),
      ),
    );
    startAttempt();
    return () => cancel();
  }

  #connect({ host, port }: DialTarget, timeoutMs: number, lookup: LookupFunction): Socket {
    return connect({
      host,
      port,
      noDelay: true,
      keepAlive: this.#keepAlive,
      lookup,
      autoSelectFamily: true,
      // This timeout applies to each address except the last, which gets the remaining time.
      autoSelectFamilyAttemptTimeout: Math.max(250, Math.trunc(timeoutMs / 4)),
    });
  }

  /** Creates a TCP server for connections from other servers. The caller must call `listen`. */
  createServer(onSocket: (socket: Socket) => void): PortServer {
    return createServer({ noDelay: true }, onSocket);
  }

  /**
   * Sets up an inbound connection from another server: enables keepalive and performs the TLS handshake, if
   * configured.
   */
  accept(socket: Socket, listener: HandshakeListener): void {
    if (this.#keepAlive) socket.setKeepAlive(true);
    if (this.#tls === null) listener.onReady(socket);
    else this.#tls.accept(socket, listener);
  }

  /**
   * Authenticates to the other server, if configured. Bytes received after authentication stay on the socket.
   */
  authenticate(socket: Socket, listener: HandshakeListener): void {
    if (this.#authenticator === null) this.#handOff(socket, listener);
    else
      this.#authenticator.authenticate(
        socket,
        { ...listener, onReady: () => this.#handOff(socket, listener) },
        this.#dialedHosts.get(socket) ?? "localhost",
      );
  }

  /** Authenticates a server that has connected, if required. */
  verifyPeer(socket: Socket, listener: HandshakeListener): void {
    if (this.#authenticator === null) this.#handOff(socket, listener);
    else
      this.#authenticator.verifyPeer(socket, { ...listener, onReady: () => this.#handOff(socket, listener) });
  }

  /** Passes the socket to the listener and resumes it. Read-ahead bytes have already been unshifted. */
  #handOff(socket: Socket, listener: HandshakeListener): void {
    if (!socket.destroyed) {
      this.#addressesBySocket.set(socket, [formatJavaAddress(socket.remoteAddress)]);
      socket.once("close", () => this.#addressesBySocket.delete(socket));
    }
    // The member may be new or have a new address, and this server may not dial it until the leader fails.
    prefetchAddresses(this.#getKnownHosts());
    listener.onReady(socket);
    socket.resume();
  }

  /**
   * Tracks the addresses of a connected member, which can be dialed without DNS while `socket` is open. They
   * differ from its source address behind NAT or a Kubernetes Service. The first lookup is delayed, because a
   * new connection often follows a move that DNS does not show yet.
   */
  trackAddresses(socket: Socket, targets: readonly DialTarget[], intervalMs = addressLookupIntervalMs): void {
    if (!this.#addressesBySocket.has(socket)) return;
    const remoteAddress = formatJavaAddress(socket.remoteAddress);
    const lookUp = async (): Promise<void> => {
      const results = await Promise.all(targets.map(({ host }) => resolveCurrentAddresses(host)));
      const addresses = results.flat().map(formatJavaAddress);
      if (addresses.length > 0 && this.#addressesBySocket.has(socket))
        this.#addressesBySocket.set(socket, [remoteAddress, ...addresses]);
      if (addresses.includes(remoteAddress)) clearInterval(timer);
    };
    const timer = setInterval(() => void lookUp(), intervalMs).unref();
    socket.once("close", () => clearInterval(timer));
  }

  close(): void {
    this.#tls?.close();
    this.#authenticator?.close?.();
  }
}

/**
 * Creates the configured server-to-server transport. Rejects with ZabraError if a key or trust store is
 * unusable.
 */
export async function createTransport(
  { tls, sasl, tcpKeepAlive, handshakeTimeoutMs }: EnsembleConfig,
  log: TlsLog,
  knownHosts: KnownHostsProvider,
  dataDirs: DataDirConfig,
): Promise<PeerTransport> {
  const authenticator =
    sasl === null ? null : await createAuthenticator(sasl, dataDirs, handshakeTimeoutMs, log, knownHosts);
  if (tls === null) return new PeerTransport(null, authenticator, tcpKeepAlive, knownHosts);
  const { QuorumTls } = await import("./quorumTls.ts");
  try {
    return new PeerTransport(new QuorumTls(tls, log, knownHosts), authenticator, tcpKeepAlive, knownHosts);
  } catch (error) {
    authenticator?.close?.();
    throw error instanceof ZabraError ? error : new ZabraError(getErrorMessage(error), "", { cause: error });
  }
}

/** Sets up authentication between servers. Modules are loaded on demand to keep startup fast. */
async function createAuthenticator(
  sasl: QuorumSaslConfig,
  dataDirs: DataDirConfig,
  timeoutMs: number,
  log: TlsLog,
  knownHosts: KnownHostsProvider,
): Promise<PeerAuthenticator> {
  const { QuorumSasl } = await import("./quorumDigestMd5.ts");
  const warn = (message: string): void => log.warn(message);
  const { kerberos, ...passwordConfig } = sasl;
  const passwordAuth = new QuorumSasl({ ...passwordConfig, timeoutMs, warn });
  if (kerberos === null) return passwordAuth;
  const { createQuorumKerberos } = await import("./quorumKerberos.ts");
  return createQuorumKerberos(kerberos, dataDirs, {
    passwordAuth,
    isRequired: sasl.isRequired,
    timeoutMs,
    warn,
    knownHosts,
  });
}
