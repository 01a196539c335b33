import { Socket } from "node:net";
import { Server as TlsServer, TLSSocket, createSecureContext } from "node:tls";
import type { SecureContextOptions } from "node:tls";
import type { X509Certificate } from "node:crypto";
import type { ClientAuth, TlsServerOptions } from "./tlsServerOptions.ts";

import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { readClientHello } from "./clientHello.ts";
import type { ClientHello } from "./clientHello.ts";
import { lookAhead, tlsOrPlain } from "./tlsOrPlain.ts";
import { HandshakeContexts } from "./handshakeContexts.ts";
import { checkPeerName, reverseDnsLookup } from "./peerName.ts";
import type { NamesLookup, ReverseLookup } from "./peerName.ts";
import { RevocationCheck, type RevocationSeams } from "./revocation/revocationCheck.ts";
import type { TlsLog } from "./tlsServerOptions.ts";
import type { TlsSettings } from "./tlsDefaults.ts";
import { checkKeyLengths } from "./certificateUse.ts";
import { ResumedSessions, certificateError, chainOf, handshakeError } from "./peerCertificate.ts";
import { closedWords, type Sides } from "./handshakeAdvice.ts";
import { x509Identities } from "./x509Identity.ts";
import type { TlsIdentity } from "./x509Identity.ts";
import { clearTimeout, setImmediate, setTimeout, wallMs } from "../../node/realTime.ts";
import { getWrappedSocket, replaceSecureContext } from "../../node/nodeInternals.ts";

/**
 * A connection that is ready for use. The caller must attach an `error` listener before the callback returns.
 */
export interface AcceptedSocket {
  readonly socket: Socket;
  /** False for a plaintext connection on a port with port unification. */
  readonly secure: boolean;
  /**
   * The peer's DER-encoded certificates, leaf first. Empty if the peer sent none. A resumed session has only
   * the leaf.
   */
  readonly chain: readonly Uint8Array[];
  /** The identities to add to the connection, in order. */
  readonly identities: readonly TlsIdentity[];
}

export interface TlsAcceptorOptions {
  readonly server: TlsServerOptions;
  readonly settings: TlsSettings;
  /**
   * Maximum number of outstanding handshakes (`netty.server.outstandingHandshake.limit`). Unlimited if 0 or
   * less.
   */
  readonly outstandingHandshakeLimit: number;
  readonly log: Pick<TlsLog, "warn">;
  /** For an HTTP port, the setting that allows clients without a certificate. Used in log messages. */
  readonly admitsAll?: string;
  /** Handshake timeout. Defaults to 10000, as in Netty. */
  readonly handshakeTimeoutMs?: number;
  /**
   * Returns the known host names of an address. The certificate is checked against these names before DNS is
   * queried.
   */
  readonly namesOf?: NamesLookup;
  /** Returns the hosts that are expected to connect. Only used to explain a failed host name check. */
  readonly expectedHosts?: () => Iterable<string>;
  /** Replaces DNS in tests. */
  readonly reverseLookup?: ReverseLookup;
  /** Replaces CRL downloads and OCSP requests in tests. */
  readonly revocation?: RevocationSeams;
  /** Returns the wall-clock time in milliseconds, for checking certificate validity. */
  readonly now?: () => number;
}

/** For each accepted socket, either `OnReady` or `OnError` is called exactly once. */
type OnReady = (accepted: AcceptedSocket) => void;
type OnError = (error: ZabraError) => void;

interface Pending {
  readonly raw: Socket;
  readonly address: string;
  readonly onReady: OnReady;
  readonly onError: OnError;
  readonly onClose: () => void;
}

const HANDSHAKE_TIMEOUT_MS = 10_000;
const DETECTION_TIMEOUT_MS = 5_000;
const ENDPOINTS = ["remotePort", "remoteAddress", "localPort", "localAddress"] as const;

/**
 * Sets up TLS on accepted TCP connections. On secureClientPort, the handshake starts immediately. With port
 * unification, the first byte determines whether the connection is TLS or plaintext. A failure closes only
 * the affected connection and logs one short line.
 */
export class TlsAcceptor {
  /** One TLS server per key selection, which handles the handshakes that use those keys. */
  readonly #servers: HandshakeContexts<TlsServer>;
  readonly #settings: TlsSettings;
  readonly #clientAuth: ClientAuth;
  readonly #limit: number;
  readonly #detectionTimeoutMs: number;
  readonly #handshakeTimeoutMs: number;
  readonly #now: () => number;
  readonly #sides: Sides;
  readonly #sessionEnds: ResumedSessions;
  readonly #log: Pick<TlsLog, "warn">;
  readonly #reverseLookup: ReverseLookup;
  readonly #namesOf: NamesLookup | undefined;
  readonly #expectedHosts: (() => Iterable<string>) | undefined;
  readonly #revocation: RevocationCheck;
  #trusted: readonly X509Certificate[];
  readonly #pendingByRaw = new Map<Socket, Pending>();
  #unsuccessfulHandshakes = 0;
  #handshakesExceeded = 0;

  constructor({ server, settings, outstandingHandshakeLimit, log, ...rest }: TlsAcceptorOptions) {
    this.#settings = settings;
    this.#clientAuth = server.clientAuth;
    this.#limit = outstandingHandshakeLimit;
    // Like ZooKeeper, ignore a timeout below 1 ms.
    const { handshakeDetectionTimeoutMs } = settings;
    this.#detectionTimeoutMs =
      handshakeDetectionTimeoutMs < 1 ? DETECTION_TIMEOUT_MS : handshakeDetectionTimeoutMs;
    this.#log = log;
    this.#reverseLookup = rest.reverseLookup ?? reverseDnsLookup;
    this.#namesOf = rest.namesOf;
    this.#expectedHosts = rest.expectedHosts;
    this.#handshakeTimeoutMs = rest.handshakeTimeoutMs ?? HANDSHAKE_TIMEOUT_MS;
    this.#now = rest.now ?? wallMs;
    this.#trusted = server.trusted;
    this.#revocation = new RevocationCheck(settings, rest.revocation);
    this.#sides = {
      other: settings.prefix === "ssl.quorum." && rest.admitsAll === undefined ? "other server" : "client",
      prefix: settings.prefix,
      trustStoreName: server.trustStoreName ?? "trustStore",
      admitsAll: rest.admitsAll,
    };
    this.#sessionEnds = new ResumedSessions(this.#sides);
    this.#servers = new HandshakeContexts(server, "server", (made) => this.#makeServer(made), this.#now);
  }

  #makeServer(context: SecureContextOptions): TlsServer {
    const server = new TlsServer({
      requestCert: this.#clientAuth !== "NONE",
      rejectUnauthorized: this.#clientAuth === "NEED",
      handshakeTimeout: this.#handshakeTimeoutMs,
    });
    server.setSecureContext(context);
    // setSecureContext drops this option.
    if (
      context.allowPartialTrustChain === true &&
      !replaceSecureContext(server, createSecureContext(context))
    )
      server.setSecureContext({ ...context, ca: this.#trusted.map(formatTrustAnchor) });
    server.on("secureConnection", (socket) => void this.#onSecure(socket));
    server.on("tlsClientError", (error, socket) => {
      const pending = this.#pendingOf(socket);
      if (pending !== undefined) this.#fail(pending, handshakeError(error, socket, this.#sides));
    });
    return server;
  }

  /** Number of connections in a handshake, or waiting for their first byte (`outstanding_tls_handshake`). */
  get outstandingHandshakes(): number {
    return this.#pendingByRaw.size;
  }

  /** Metric `unsuccessful_handshake`. */
  get unsuccessfulHandshakes(): number {
    return this.#unsuccessfulHandshakes;
  }

  /** Metric `tls_handshake_exceeded`. */
  get handshakesExceeded(): number {
    return this.#handshakesExceeded;
  }

  /**
   * Sets the keys, certificates and trust store for subsequent handshakes. Existing connections are not
   * affected.
   */
  setContext(server: TlsServerOptions): void {
    this.#servers.replace(server);
    this.#trusted = server.trusted;
  }

  /** Accepts a connection on secureClientPort, where the client must start with a TLS handshake. */
  acceptTls(socket: Socket, onReady: OnReady, onError: OnError): void {
    const pending = this.#begin(socket, onReady, onError);
    if (pending !== undefined) this.#shakeHands(pending);
  }

  /**
   * Accepts a connection on a port with port unification. Waits up to `ssl.handshakeDetectionTimeoutMillis`
   * for the first byte to detect TLS. A plaintext `socket` is passed through unchanged. The caller must not
   * have read from it.
   */
  acceptUnified(socket: Socket, onReady: OnReady, onError: OnError): void {
    const pending = this.#begin(socket, onReady, onError);
    if (pending === undefined) return;
    tlsOrPlain(socket, this.#detectionTimeoutMs, {
      tls: () => this.#shakeHands(pending),
      plain: () => {
        this.#end(pending);
        onReady({ socket, secure: false, chain: [], identities: [] });
      },
      gone: () =>
        this.#fail(pending, new ZabraError("closed before its first byte", "", { code: "ERR_TLS_GONE" })),
    });
  }

  /** Starts the handshake. If there are several keys, first reads which host name the client requests. */
  #shakeHands(pending: Pending): void {
    if (!this.#servers.dependsOnClient) return this.#startTls(pending);
    const stopLooking = lookAhead(pending.raw, readClientHello, {
      seen: (hello) => {
        clearTimeout(timer);
        this.#startTls(pending, hello);
      },
      // The `close` event follows, which `#begin` handles.
      gone: () => clearTimeout(timer),
    });
    const timer = setTimeout(() => {
      stopLooking();
      this.#fail(pending, new ZabraError("handshake timed out", "", { code: "ERR_TLS_HANDSHAKE" }));
    }, this.#handshakeTimeoutMs);
  }

  #startTls(pending: Pending, hello?: ClientHello): void {
    try {
      this.#servers.get(hello).emit("connection", pending.raw);
    } catch (error) {
      this.#fail(pending, new ZabraError(errorText(error), "", { code: "ERR_TLS_HANDSHAKE" }));
    }
  }

  /**
   * Closes all pending connections. The caller is responsible for connections that were already handed over.
   */
  close(): void {
    const error = new ZabraError("the server stops", "", { code: "ERR_TLS_GONE" });
    for (const pending of this.#pendingByRaw.values()) this.#fail(pending, error);
  }

  #begin(raw: Socket, onReady: OnReady, onError: OnError): Pending | undefined {
    raw.on("error", ignore);
    if (this.#limit > 0 && this.#pendingByRaw.size >= this.#limit) {
      this.#handshakesExceeded++;
      raw.destroy();
      onError(
        new ZabraError(`${this.#limit} handshakes are outstanding already`, "", {
          code: "ERR_TLS_HANDSHAKE_LIMIT",
        }),
      );
      return undefined;
    }
    const onClose = (): void => {
      // Defer, so that the more informative error that node:tls emits for the same event is handled first.
      setImmediate(() =>
        this.#fail(pending, new ZabraError(closedWords(this.#sides), "", { code: "ERR_TLS_HANDSHAKE" })),
      );
    };
    const pending = {
      raw,
      address: (raw.remoteAddress ?? "unknown address").replace(/^::ffff:(?=\d+\.)/, ""),
      onReady,
      onError,
      onClose,
    };
    this.#pendingByRaw.set(raw, pending);
    raw.once("close", onClose);
    return pending;
  }

  /** Removes a pending connection. Returns false if it was already removed. */
  #end(pending: Pending): boolean {
    pending.raw.off("close", pending.onClose);
    pending.raw.off("error", ignore);
    return this.#pendingByRaw.delete(pending.raw);
  }

  #fail(pending: Pending, error: ZabraError): void {
    if (!this.#end(pending)) return;
    pending.raw.on("error", ignore);
    pending.raw.destroy();
    if (error.code !== "ERR_TLS_GONE") {
      this.#unsuccessfulHandshakes++;
      this.#log.warn(`TLS connection from ${pending.address} refused: ${error.message}`);
    }
    pending.onError(error);
  }

  /**
   * Finds the pending connection for a TLSSocket. If Node does not expose the wrapped socket, matches on the
   * local and remote endpoints. A closed socket has no endpoints, so in that case the log omits the reason
   * for the failure.
   */
  #pendingOf(socket: TLSSocket): Pending | undefined {
    const wrapped = getWrappedSocket(socket);
    if (wrapped instanceof Socket) return this.#pendingByRaw.get(wrapped);
    if (socket.remotePort === undefined) return undefined;
    return [...this.#pendingByRaw.values()].find(({ raw }) =>
      ENDPOINTS.every((key) => raw[key] === socket[key]),
    );
  }

  async #onSecure(socket: TLSSocket): Promise<void> {
    const pending = this.#pendingOf(socket);
    if (pending === undefined) {
      socket.destroy();
      return;
    }
    socket.on("error", ignore);
    let accepted: AcceptedSocket;
    try {
      const certificate = this.#trustedCertificate(socket);
      const links = chainOf(certificate);
      checkKeyLengths(certificate, this.#trusted);
      if (certificate !== undefined && this.#checksNames()) {
        const expected = this.#expectedHosts?.();
        await checkPeerName(certificate, pending.address, this.#dnsLookup(), this.#namesOf, expected);
      }
      if (certificate !== undefined && this.#revocation.isOn)
        await this.#revocation.check(certificate, this.#trusted);
      if (links.length > 0) this.#sessionEnds.check(links, this.#now());
      const chain = links.map(({ raw }) => raw);
      accepted = {
        socket,
        secure: true,
        chain,
        identities: x509Identities(chain[0], this.#settings.superUser),
      };
    } catch (error) {
      socket.destroy();
      this.#fail(
        pending,
        error instanceof ZabraError ? error : new ZabraError(errorText(error), "", { code: "ERR_TLS_PEER" }),
      );
      return;
    }
    // The connection may have closed during the host name or revocation check.
    if (!this.#end(pending)) return;
    pending.raw.on("error", ignore);
    pending.onReady(accepted);
    socket.off("error", ignore);
  }

  /**
   * Returns the peer's certificate, if any. Throws if it is invalid, because OpenSSL does not reject invalid
   * certificates with WANT.
   */
  #trustedCertificate(socket: TLSSocket): X509Certificate | undefined {
    if (this.#clientAuth === "NONE") return undefined;
    const certificate = socket.getPeerX509Certificate();
    if (certificate !== undefined && socket.authorized) return certificate;
    if (certificate === undefined && this.#clientAuth === "WANT") return undefined;
    throw certificateError(socket, this.#sides);
  }

  #checksNames(): boolean {
    return this.#settings.hostnameVerification && this.#settings.clientHostnameVerification;
  }

  /**
   * Returns the reverse DNS lookup for host name verification. On the client port in fips-mode, ZooKeeper
   * uses Java's built-in verification, which never queries DNS. DIFFERS: in fips-mode, which is the default,
   * ZooKeeper does not verify host names between servers. Zabra always applies ZooKeeper's own verification
   * rules.
   */
  #dnsLookup(): ReverseLookup | undefined {
    const { allowReverseDnsLookup, fipsMode, prefix } = this.#settings;
    const isOff = fipsMode && prefix === "ssl.";
    return allowReverseDnsLookup && !isOff ? this.#reverseLookup : undefined;
  }
}

/** DER-encoded OpenSSL trust settings to append to a certificate, marking it as trusted for clientAuth. */
const TRUSTED_FOR_CLIENTS = Buffer.from("300c300a06082b06010505070302", "hex");

/**
 * Formats a certificate as a trust anchor, so that a chain may end at it even if it is an intermediate CA.
 * Unlike `allowPartialTrustChain`, this does not work for a client's leaf certificate.
 */
function formatTrustAnchor({ raw }: X509Certificate): string {
  const lines = Buffer.concat([raw, TRUSTED_FOR_CLIENTS])
    .toString("base64")
    .replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
}

function ignore(): void {
  // The error is handled through the `close` event that follows.
}
