import type { X509Certificate } from "node:crypto";
import { isIP, type Socket } from "node:net";
import { connect, createSecureContext, type SecureContext } from "node:tls";
import { clearTimeout, setTimeout, wallMs } from "../../node/realTime.ts";
import { readUserFile } from "../../node/textFile.ts";
import { disableIssuerLookup } from "../../node/tlsIssuerCycles.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { QuorumTlsConfig } from "../config/serverConfig.ts";
import { LookupCache } from "../net/lookupCache.ts";
import { TlsAcceptor } from "../tls/acceptor.ts";
import { StoreMonitor } from "../tls/certificateReload.ts";
import { CertificateVerifier } from "../tls/certificateVerifier.ts";
import {
  describeEarlyClose,
  describeHandshakeFailure,
  findCertificateProblem,
  type CertificateProblem,
  type ConnectionInfo,
} from "../tls/handshakeErrors.ts";
import { selectStores } from "../tls/keyStore.ts";
import {
  createHandshakeError,
  isValidForHost,
  reverseDnsLookup,
  verifyPeerHostName,
  type HostNamesLookup,
  type ReverseLookup,
} from "../tls/peerVerification.ts";
import { buildSecureContextOptions, SecureContextCache } from "../tls/secureContext.ts";
import type { TlsLog, TlsServerOptions } from "../tls/types.ts";
import { findHostsByAddress } from "./hostResolver.ts";
import { destroySocket, type HandshakeListener } from "./unidentifiedConnections.ts";

/** Maximum number of pending handshakes, far more than any ensemble needs. */
const maxPendingHandshakes = 1000;

/**
 * Fall back to CRLs quickly if the OCSP responder hangs, because a server-to-server connection times out
 * after a few seconds.
 */
const revocationOptions = { hedgeDelayMs: 1000 };

const reverseNameCache = new LookupCache(async (address) => {
  const name = await reverseDnsLookup(address);
  if (name === undefined) throw new Error(`no reverse DNS name for ${address}`);
  return name;
});

/** Like `reverseDnsLookup`, but falls back to the last known name. */
const reverseLookup: ReverseLookup = async (address) =>
  (await reverseNameCache.resolve(address).catch(() => null))?.value;

/** Returns the host names of all servers in the current configuration. */
export type KnownHostsProvider = () => Iterable<string>;

/**
 * TLS between servers (`ssl.quorum.*`). By default, both sides must present a certificate that matches their
 * address.
 */
export class QuorumTls {
  /**
   * True if this server uses TLS for outbound connections. Otherwise it only accepts TLS on inbound
   * connections.
   */
  readonly isOutboundEnabled: boolean;
  readonly #config: QuorumTlsConfig;
  readonly #acceptor: TlsAcceptor;
  /**
   * Watches the key and trust stores. Inbound and outbound connections share one monitor unless they use
   * different stores.
   */
  readonly #storeMonitors: readonly StoreMonitor[];
  /** Labels that describe outbound connections in error messages. */
  readonly #connectionInfo: ConnectionInfo;
  /** Contexts for connections that this server opens. */
  readonly #secureContextCache: SecureContextCache<SecureContext>;
  readonly #outboundVerifier: CertificateVerifier;
  readonly #lookupNames: HostNamesLookup;

  /** Throws ZabraError if a key or trust store is unusable. */
  constructor(config: QuorumTlsConfig, log: TlsLog, getKnownHosts: KnownHostsProvider) {
    this.isOutboundEnabled = config.isOutboundTls;
    this.#config = config;
    this.#lookupNames = (address, isWanted) => findHostsByAddress(address, getKnownHosts(), isWanted);
    const { settings } = config;
    const { keyStoreName } = selectStores(settings, "client");
    this.#connectionInfo = { peer: "other server", prefix: "ssl.quorum.", isOutbound: true, keyStoreName };
    const hasSharedStores = settings.clientKeyStore === undefined && settings.serverTrustStore === undefined;
    const options = buildSecureContextOptions(settings, readUserFile);
    const outboundOptions = hasSharedStores
      ? options
      : buildSecureContextOptions(settings, readUserFile, wallMs(), "client");
    const warnings = new Map(
      [...options.warnings, ...outboundOptions.warnings].map((warning) => [warning.text, warning]),
    );
    for (const [text, warning] of warnings) log.warn(text, warning);
    this.#outboundVerifier = new CertificateVerifier(
      settings,
      outboundOptions.trustedCertificates,
      this.#connectionInfo,
      revocationOptions,
    );
    this.#secureContextCache = new SecureContextCache(outboundOptions, "client", (context) =>
      createSecureContext(context),
    );
    this.#acceptor = new TlsAcceptor({
      server: options,
      settings: config.settings,
      outstandingHandshakeLimit: maxPendingHandshakes,
      // The election and quorum listeners log their own connection errors.
      log: { warn: () => undefined },
      lookupNames: this.#lookupNames,
      reverseLookup,
      expectedHosts: getKnownHosts,
      revocation: revocationOptions,
    });
    const applyOutbound = (newOptions: TlsServerOptions): void => {
      this.#secureContextCache.replaceStores(newOptions);
      this.#outboundVerifier.setTrustStore(newOptions.trustedCertificates);
    };
    const applyInbound = (newOptions: TlsServerOptions): void => {
      if (hasSharedStores) applyOutbound(newOptions);
      this.#acceptor.setContext(newOptions);
    };
    const reloadOptions = { settings, readFile: readUserFile, isOn: config.shouldReload, log };
    this.#storeMonitors = [
      new StoreMonitor(options, { ...reloadOptions, apply: applyInbound }),
      ...(hasSharedStores
        ? []
        : [new StoreMonitor(outboundOptions, { ...reloadOptions, role: "client", apply: applyOutbound })]),
    ];
  }

  /** Expiry time of the certificate presented to other servers, in ms since the Unix epoch. */
  get certificateExpiryMs(): number {
    return Math.min(...this.#storeMonitors.map(({ certificateExpiryMs }) => certificateExpiryMs));
  }

  /**
   * Starts a TLS handshake on an open connection. Returns a function that cancels it without calling
   * `listener`.
   */
  connect(rawSocket: Socket, host: string, timeoutMs: number, listener: HandshakeListener): () => void {
    const address = rawSocket.remoteAddress ?? host;
    const socket = connect({
      socket: rawSocket,
      secureContext: this.#secureContextCache.get(),
      ...(isIP(host) === 0 ? { servername: host } : {}),
      // `readCertificates` rejects an untrusted certificate, and names it in the error.
      rejectUnauthorized: false,
      // The host name is verified below, because resolving an address to a name is asynchronous.
      checkServerIdentity: () => undefined,
    });
    disableIssuerLookup(socket);
    const readCertificates = this.#outboundVerifier.createHandshakeReader();
    const checkCertificate = async (): Promise<void> => {
      const certificates = readCertificates(socket);
      if (certificates === undefined) throw new Error("the peer presented no certificate");
      await this.#checkHostname(certificates.chain[0], host, address);
      await this.#outboundVerifier.authenticate(certificates);
    };
    let isDone = false;
    const cleanup = (): void => {
      isDone = true;
      clearTimeout(timer);
      socket.off("error", onError).off("close", onClose).off("secureConnect", onSecure);
    };
    const cancel = (): void => {
      cleanup();
      destroySocket(socket);
      rawSocket.destroy();
    };
    const fail = (reason: string, problem?: CertificateProblem | "timeout"): void => {
      if (isDone) return;
      cancel();
      listener.onError(`TLS: ${reason}`, "warn", problem);
    };
    const onError = (error: Error): void =>
      fail(createHandshakeError(error, socket, this.#connectionInfo).message, findCertificateProblem(error));
    const onClose = (): void => fail(describeEarlyClose(this.#connectionInfo), "rejectedByPeer");
    const onSecure = (): void => {
      checkCertificate().then(
        () => {
          if (isDone) return;
          cleanup();
          socket.on("error", (error: Error) => rewriteErrorMessage(error, this.#connectionInfo));
          listener.onReady(socket);
        },
        (error: unknown) => fail(getErrorMessage(error), "other"),
      );
    };
    const timer = setTimeout(() => fail("handshake timed out", "timeout"), timeoutMs);
    socket.on("error", onError).on("close", onClose).on("secureConnect", onSecure);
    return cancel;
  }

  async #checkHostname(certificate: X509Certificate, host: string, address: string): Promise<void> {
    const { hostnameVerification, allowReverseDnsLookup } = this.#config.settings;
    if (!hostnameVerification) return;
    if (isValidForHost(certificate, host)) return;
    // A joining server is dialed back by IP address, not by name.
    const getHostNames = isIP(host) === 0 ? undefined : this.#lookupNames;
    try {
      await verifyPeerHostName(
        certificate,
        address,
        allowReverseDnsLookup ? reverseLookup : undefined,
        getHostNames,
      );
    } catch (error) {
      if (!(error instanceof ZabraError)) throw error;
      const reason = isIP(host) === 0 ? `${error.reason}, nor for ${host}` : error.reason;
      throw new ZabraError(`${reason} (ssl.quorum.hostnameVerification)`, error.advice, { cause: error });
    }
  }

  accept(socket: Socket, listener: HandshakeListener): void {
    const onReady = (acceptedSocket: { readonly socket: Socket }): void =>
      listener.onReady(acceptedSocket.socket);
    const onError = (error: ZabraError): void => {
      // A client that disconnects immediately is probably a health check, so log it at debug level.
      const level = error.code === "ERR_TLS_GONE" ? "debug" : "warn";
      listener.onError(`TLS: ${describeAcceptError(error)}`, level);
    };
    if (this.#config.allowsPlaintext) this.#acceptor.acceptUnified(socket, onReady, onError);
    else this.#acceptor.acceptTls(socket, onReady, onError);
  }

  close(): void {
    for (const monitor of this.#storeMonitors) monitor.close();
    this.#acceptor.close();
  }
}

/**
 * Replaces a TLS error's message with a handshake failure description. In TLS 1.3, a rejected client
 * certificate is reported only after the connecting side considers the handshake complete.
 */
function rewriteErrorMessage(error: Error, connectionInfo: ConnectionInfo): void {
  const reason: unknown = Reflect.get(error, "reason");
  if (typeof reason === "string") error.message = describeHandshakeFailure(reason, connectionInfo);
}

/**
 * Returns the error message. For a hostname verification failure, appends the name of the quorum setting,
 * which `TlsAcceptor` cannot do because it is shared by all ports.
 */
function describeAcceptError({ message, key }: ZabraError): string {
  return key === "hostnameVerification" ? `${message} (ssl.quorum.clientHostnameVerification)` : message;
}
