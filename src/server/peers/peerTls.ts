import { discard, type TransportEnd } from "./transportEnd.ts";
import type { X509Certificate } from "node:crypto";
import { isIP, type Socket } from "node:net";
import { connect, createSecureContext, type SecureContext } from "node:tls";
import { errorText } from "../../core/thrown.ts";
import { readStoreFile } from "../net/clientTls.ts";
import type { QuorumTlsConfig } from "../config/serverConfig.ts";
import { HandshakeContexts } from "../tls/handshakeContexts.ts";
import { certificateIsFor, checkPeerName, reverseDnsLookup } from "../tls/peerName.ts";
import { checkKeyLengths } from "../tls/certificateUse.ts";
import { handshakeError } from "../tls/peerCertificate.ts";
import { closedWords, refusalWords, type Sides } from "../tls/handshakeAdvice.ts";
import { buildSecureContextOptions } from "../tls/secureContext.ts";
import { RevocationCheck } from "../tls/revocation/revocationCheck.ts";
import { StoreKeeper } from "../tls/certReload.ts";
import { TlsAcceptor } from "../tls/tlsAcceptor.ts";
import { clearTimeout, setTimeout, wallMs } from "../../node/realTime.ts";
import { selectStores } from "../tls/tlsDefaults.ts";
import type { TlsLog, TlsServerOptions } from "../tls/tlsServerOptions.ts";
import type { ZabraError } from "../../core/zabraError.ts";
import { findHostsAt } from "./memberLookup.ts";

/** Maximum number of pending handshakes, far more than any ensemble needs. */
const handshakesMax = 1000;

/**
 * A server-to-server connection times out after a few seconds, so an unresponsive OCSP responder must leave
 * time to fall back to CRLs.
 */
const revocation = { silenceMs: 1000 };

/** Returns the host names of all servers in the current configuration. */
export type KnownHosts = () => Iterable<string>;

/**
 * TLS between servers (`ssl.quorum.*`). By default, both sides must present a certificate that matches their
 * address.
 */
export class PeerTls {
  /**
   * True if this server uses TLS for outbound connections. Otherwise it only accepts TLS on inbound
   * connections.
   */
  readonly dials: boolean;
  readonly #config: QuorumTlsConfig;
  readonly #acceptor: TlsAcceptor;
  /** A single entry shared by both directions, or one per direction if their stores differ. */
  readonly #stores: readonly StoreKeeper[];
  /** Describes outbound connections in messages. */
  readonly #sides: Sides;
  /** Contexts for connections that this server opens. */
  readonly #contexts: HandshakeContexts<SecureContext>;
  readonly #revocation: RevocationCheck;
  readonly #knownHosts: KnownHosts;
  #trusted: readonly X509Certificate[];

  /** Throws ZabraError if a key or trust store is unusable. */
  constructor(config: QuorumTlsConfig, log: TlsLog, knownHosts: KnownHosts) {
    this.dials = config.dials;
    this.#config = config;
    this.#knownHosts = knownHosts;
    const { settings } = config;
    const { keyStoreName } = selectStores(settings, "client");
    this.#sides = { other: "other server", prefix: "ssl.quorum.", isDialled: true, keyStoreName };
    const isShared = settings.clientKeyStore === undefined && settings.serverTrustStore === undefined;
    const options = buildSecureContextOptions(settings, readStoreFile);
    const outbound = isShared
      ? options
      : buildSecureContextOptions(settings, readStoreFile, wallMs(), "client");
    const warnings = new Map([...options.warnings, ...outbound.warnings].map((each) => [each.text, each]));
    for (const [text, warning] of warnings) log.warn(text, warning);
    this.#trusted = outbound.trusted;
    this.#revocation = new RevocationCheck(config.settings, revocation);
    this.#contexts = new HandshakeContexts(outbound, "client", (context) => createSecureContext(context));
    this.#acceptor = new TlsAcceptor({
      server: options,
      settings: config.settings,
      outstandingHandshakeLimit: handshakesMax,
      // The owner of each port logs its own connection events.
      log: { warn: () => undefined },
      namesOf: (address) => findHostsAt(address, knownHosts()),
      expectedHosts: knownHosts,
      revocation,
    });
    const applyOutbound = (changed: TlsServerOptions): void => {
      this.#contexts.replace(changed);
      this.#trusted = changed.trusted;
    };
    const applyInbound = (changed: TlsServerOptions): void => {
      if (isShared) applyOutbound(changed);
      this.#acceptor.setContext(changed);
    };
    const reload = { settings, readFile: readStoreFile, isOn: config.reload, log };
    this.#stores = [
      new StoreKeeper(options, { ...reload, apply: applyInbound }),
      ...(isShared ? [] : [new StoreKeeper(outbound, { ...reload, role: "client", apply: applyOutbound })]),
    ];
  }

  /** Expiry time of the certificate presented to other servers, in ms since the Unix epoch. */
  get certificateEndMs(): number {
    return Math.min(...this.#stores.map(({ certificateEndMs }) => certificateEndMs));
  }

  /**
   * Starts a TLS handshake on an open connection. Returns a function that cancels it without calling `end`.
   */
  connect(raw: Socket, host: string, patienceMs: number, end: TransportEnd): () => void {
    const address = raw.remoteAddress ?? host;
    const socket = connect({
      socket: raw,
      secureContext: this.#contexts.get(),
      ...(isIP(host) === 0 ? { servername: host } : {}),
      rejectUnauthorized: true,
      // The host name is verified below, because resolving an address to a name is asynchronous.
      checkServerIdentity: () => undefined,
    });
    let isOver = false;
    const leave = (): void => {
      isOver = true;
      clearTimeout(timer);
      socket.off("error", onError).off("close", onClose).off("secureConnect", onSecure);
    };
    const giveUp = (): void => {
      leave();
      discard(socket);
      raw.destroy();
    };
    const fail = (reason: string): void => {
      if (isOver) return;
      giveUp();
      end.failed(`TLS: ${reason}`, "warn");
    };
    const onError = (error: Error): void => fail(handshakeError(error, socket, this.#sides).message);
    const onClose = (): void => fail(closedWords(this.#sides));
    const onSecure = (): void => {
      this.#checkCertificate(socket.getPeerX509Certificate(), host, address).then(
        () => {
          if (isOver) return;
          leave();
          socket.on("error", (error: Error) => putInWords(error, this.#sides));
          end.ready(socket);
        },
        (error: unknown) => fail(errorText(error)),
      );
    };
    const timer = setTimeout(() => fail("no handshake in time"), patienceMs);
    socket.on("error", onError).on("close", onClose).on("secureConnect", onSecure);
    return giveUp;
  }

  async #checkCertificate(
    certificate: X509Certificate | undefined,
    host: string,
    address: string,
  ): Promise<void> {
    checkKeyLengths(certificate, this.#trusted);
    await this.#checkName(certificate, host, address);
    if (certificate !== undefined) await this.#revocation.check(certificate, this.#trusted);
  }

  async #checkName(certificate: X509Certificate | undefined, host: string, address: string): Promise<void> {
    const { hostnameVerification, allowReverseDnsLookup } = this.#config.settings;
    if (!hostnameVerification) return;
    if (certificate === undefined) throw new Error("it shows no certificate");
    if (certificateIsFor(certificate, host)) return;
    // A joining server is dialed back by IP address, not by name.
    const namesOf =
      isIP(host) === 0 ? undefined : (ip: string): Promise<string[]> => findHostsAt(ip, this.#knownHosts());
    try {
      await checkPeerName(
        certificate,
        address,
        allowReverseDnsLookup ? reverseDnsLookup : undefined,
        namesOf,
      );
    } catch (error) {
      const tried = isIP(host) === 0 ? `${errorText(error)}, nor for ${host}` : errorText(error);
      throw new Error(`${tried} (ssl.quorum.hostnameVerification)`, { cause: error });
    }
  }

  accept(socket: Socket, end: TransportEnd): void {
    const ready = (accepted: { readonly socket: Socket }): void => end.ready(accepted.socket);
    const failed = (error: ZabraError): void => {
      // A port probe does not warrant a warning.
      const level = error.code === "ERR_TLS_GONE" ? "debug" : "warn";
      end.failed(`TLS: ${inWords(error)}`, level);
    };
    if (this.#config.takesPlain) this.#acceptor.acceptUnified(socket, ready, failed);
    else this.#acceptor.acceptTls(socket, ready, failed);
  }

  close(): void {
    for (const stores of this.#stores) stores.close();
    this.#acceptor.close();
  }
}

/**
 * Rewrites the message of a fatal connection error. In TLS 1.3, the peer verifies the client certificate only
 * after the connecting server already considers the connection ready.
 */
function putInWords(error: Error, sides: Sides): void {
  const reason: unknown = Reflect.get(error, "reason");
  if (typeof reason === "string") error.message = refusalWords(reason, sides);
}

/**
 * Appends the name of the hostname verification setting. The acceptor does not know it, because the same
 * class serves all ports.
 */
function inWords({ message, key }: ZabraError): string {
  return key === "hostnameVerification" ? `${message} (ssl.quorum.clientHostnameVerification)` : message;
}
