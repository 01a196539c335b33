import { constants, type X509Certificate } from "node:crypto";
import { Socket } from "node:net";
import { createSecureContext, Server as TlsServer, TLSSocket, type SecureContextOptions } from "node:tls";
import { clearTimeout, setImmediate, setTimeout, wallMs } from "../../node/realTime.ts";
import {
  getWrappedSocket,
  keepUnauthorizedSocket,
  replaceSecureContext,
} from "../../node/runtimeInternals.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { CertificateVerifier, type PeerCertificates, type TlsIdentity } from "./certificateVerifier.ts";
import { selectAnchors } from "./certificationPath.ts";
import { readClientHello, TLS_HANDSHAKE, type ClientHello } from "./clientHello.ts";
import { describeEarlyClose, describeHandshakeFailure, type ConnectionInfo } from "./handshakeErrors.ts";
import { getStablePeriod, getValidityPeriod } from "./keyUsageAndValidity.ts";
import {
  createHandshakeError,
  reverseDnsLookup,
  verifyPeerHostName,
  type HostNamesLookup,
  type ReverseLookup,
} from "./peerVerification.ts";
import type { RevocationOptions } from "./revocation/checker.ts";
import { SecureContextCache } from "./secureContext.ts";
import type { TlsSettings } from "./settings.ts";
import type { ClientAuth, TlsLog, TlsServerOptions } from "./types.ts";

/** Callbacks for the result of peeking at a connection's first bytes. Exactly one of them is called, once. */
interface PeekListener<Result> {
  onResult(result: Result): void;
  /** Called if the peer closes the connection before there is a result. */
  onClose(): void;
}

/** Callbacks for the result of protocol detection. Exactly one of them is called, once. */
interface ProtocolListener {
  onTls(): void;
  onPlaintext(): void;
  /** Called if the client closes the connection before sending any data. */
  onClose(): void;
}

/**
 * Detects whether a client uses TLS on a port with port unification. A first byte of 0x16 means TLS. The
 * connection is treated as plaintext if it starts with any other byte or sends nothing within `timeoutMs`.
 */
function detectProtocol(
  socket: Socket,
  timeoutMs: number,
  { onTls, onPlaintext, onClose }: ProtocolListener,
): void {
  const cancelPeek = peekSocket(socket, (bytes) => bytes[0] === TLS_HANDSHAKE, {
    onResult: (isTls) => {
      clearTimeout(timer);
      if (isTls) onTls();
      else onPlaintext();
    },
    onClose: () => {
      clearTimeout(timer);
      onClose();
    },
  });
  const timer = setTimeout(() => {
    cancelPeek();
    onPlaintext();
  }, timeoutMs);
}

/**
 * Buffers the first bytes of a connection until `parse` returns a result, then pushes the bytes back onto the
 * socket and reports the result. The socket must not have been read from yet. Returns a function that cancels
 * the operation.
 */
function peekSocket<Result>(
  socket: Socket,
  parse: (bytes: Buffer) => Result | undefined,
  listener: PeekListener<Result>,
): () => void {
  let bufferedBytes: Buffer = Buffer.alloc(0);
  const removeListeners = (): void => {
    socket.off("readable", onReadable);
    socket.off("close", onClose);
  };
  const onClose = (): void => {
    removeListeners();
    listener.onClose();
  };
  const onReadable = (): void => {
    const chunk: unknown = socket.read();
    if (!Buffer.isBuffer(chunk)) return onClose();
    bufferedBytes = bufferedBytes.length === 0 ? chunk : Buffer.concat([bufferedBytes, chunk]);
    const result = parse(bufferedBytes);
    if (result === undefined) return;
    removeListeners();
    socket.unshift(bufferedBytes);
    listener.onResult(result);
  };
  socket.on("readable", onReadable);
  socket.on("close", onClose);
  return removeListeners;
}

/**
 * A connection that is ready for use. The caller must attach an `error` listener before the callback returns.
 */
export interface AcceptedSocket {
  readonly socket: Socket;
  /** False for a plaintext connection on a port with port unification. */
  readonly isSecure: boolean;
  /** Undefined if the peer sent no certificate. */
  readonly certificates?: PeerCertificates | undefined;
  /** The identities that the certificate has under this port's trust store, in order. */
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
  readonly noClientAuthSetting?: string;
  /** Disables session resumption, because a resumed session has only the leaf certificate. */
  readonly needsFullChain?: boolean;
  /** Handshake timeout. Defaults to 10 s, as in Netty. */
  readonly handshakeTimeoutMs?: number;
  /**
   * Returns the known host names of an address. The certificate is checked against these names before DNS is
   * queried.
   */
  readonly lookupNames?: HostNamesLookup;
  /**
   * Returns the hosts that are expected to connect. Used only in the error message when host name
   * verification fails.
   */
  readonly expectedHosts?: () => Iterable<string>;
  /** Replaces DNS in tests. */
  readonly reverseLookup?: ReverseLookup;
  /** Replaces CRL downloads and OCSP requests in tests. */
  readonly revocation?: RevocationOptions;
  /** Returns the wall-clock time in milliseconds, for checking certificate validity. */
  readonly now?: () => number;
}

/** Called when a connection is ready. Each accepted socket gets exactly one ready or error callback. */
type ReadyCallback = (acceptedSocket: AcceptedSocket) => void;
type ErrorCallback = (error: ZabraError) => void;

interface PendingConnection {
  readonly rawSocket: Socket;
  readonly address: string;
  /** Wall-clock time at which the connection was accepted. */
  readonly acceptedMs: number;
  readonly onReady: ReadyCallback;
  readonly onError: ErrorCallback;
  readonly onClose: () => void;
}

/** A TLS server with its own session ticket keys. */
interface HandshakeServer {
  readonly tlsServer: TlsServer;
  readonly readCertificates: (socket: TLSSocket) => PeerCertificates | undefined;
  /**
   * When the first certificate that a peer presented to this server expires. OpenSSL does not validate
   * certificates when it resumes a session, so the server is then replaced, which forces full handshakes.
   */
  resumableUntilMs: number;
}

const DEFAULT_HANDSHAKE_TIMEOUT_MS = 10_000;
const ENDPOINT_FIELDS = ["remotePort", "remoteAddress", "localPort", "localAddress"] as const;

/**
 * Sets up TLS on accepted TCP connections. On secureClientPort, the handshake starts immediately. With port
 * unification, the first byte determines whether the connection is TLS or plaintext. A failure closes only
 * the affected connection and logs one short line.
 */
export class TlsAcceptor {
  /** Decides which certificates this port accepts. */
  readonly verifier: CertificateVerifier;
  /** Cached TLS servers, one for each set of private keys that may be selected for a handshake. */
  readonly #serverCache: SecureContextCache<HandshakeServer>;
  readonly #settings: TlsSettings;
  readonly #clientAuth: ClientAuth;
  readonly #handshakeLimit: number;
  readonly #detectionTimeoutMs: number;
  readonly #handshakeTimeoutMs: number;
  readonly #now: () => number;
  readonly #connectionInfo: ConnectionInfo;
  readonly #log: Pick<TlsLog, "warn">;
  readonly #reverseLookup: ReverseLookup;
  readonly #lookupNames: HostNamesLookup | undefined;
  readonly #expectedHosts: (() => Iterable<string>) | undefined;
  readonly #pendingBySocket = new Map<Socket, PendingConnection>();
  #unsuccessfulHandshakeCount = 0;
  #limitExceededCount = 0;

  constructor({ server, settings, outstandingHandshakeLimit, log, ...options }: TlsAcceptorOptions) {
    this.#settings = settings;
    this.#clientAuth = server.clientAuth;
    this.#handshakeLimit = outstandingHandshakeLimit;
    this.#detectionTimeoutMs = settings.handshakeDetectionTimeoutMs;
    this.#log = log;
    this.#reverseLookup = options.reverseLookup ?? reverseDnsLookup;
    this.#lookupNames = options.lookupNames;
    this.#expectedHosts = options.expectedHosts;
    this.#handshakeTimeoutMs = options.handshakeTimeoutMs ?? DEFAULT_HANDSHAKE_TIMEOUT_MS;
    this.#now = options.now ?? wallMs;
    this.#connectionInfo = {
      peer:
        settings.prefix === "ssl.quorum." && options.noClientAuthSetting === undefined
          ? "other server"
          : "client",
      prefix: settings.prefix,
      trustStoreName: server.trustStoreName ?? "trustStore",
      noClientAuthSetting: options.noClientAuthSetting,
    };
    this.verifier = new CertificateVerifier(
      settings,
      server.trustedCertificates,
      this.#connectionInfo,
      options.revocation,
    );
    const ticketOption = options.needsFullChain === true ? constants.SSL_OP_NO_TICKET : 0;
    this.#serverCache = new SecureContextCache(
      server,
      "server",
      (context) =>
        this.#createServer({ ...context, secureOptions: (context.secureOptions ?? 0) | ticketOption }),
      this.#now,
    );
  }

  #createServer(context: SecureContextOptions): HandshakeServer {
    const server = new TlsServer({
      requestCert: this.#clientAuth !== "NONE",
      rejectUnauthorized: this.#clientAuth === "NEED",
      handshakeTimeout: this.#handshakeTimeoutMs,
    });
    server.setSecureContext(context);
    // `setSecureContext` ignores `allowPartialTrustChain`, so replace the context directly.
    if (
      context.allowPartialTrustChain === true &&
      !replaceSecureContext(server, createSecureContext(context))
    )
      server.setSecureContext({
        ...context,
        ca: selectAnchors(this.verifier.trustStore, this.#now()).map(formatTrustAnchor),
      });
    const readCertificates = this.verifier.createHandshakeReader(context.ciphers?.endsWith("@SECLEVEL=0"));
    const handshakeServer = { tlsServer: server, readCertificates, resumableUntilMs: Infinity };
    // Only this event exposes the socket before the end of every handshake. The key material is not used.
    if (this.#clientAuth === "NEED") server.on("keylog", (_line, socket) => keepUnauthorizedSocket(socket));
    server.on("secureConnection", (socket) => void this.#onSecureConnection(socket, handshakeServer));
    server.on("tlsClientError", (error, socket) => {
      const pending = this.#findPendingConnection(socket);
      if (pending !== undefined)
        this.#failConnection(pending, createHandshakeError(error, socket, this.#connectionInfo));
    });
    return handshakeServer;
  }

  /** Number of connections in a handshake, or waiting for their first byte (`outstanding_tls_handshake`). */
  get outstandingHandshakes(): number {
    return this.#pendingBySocket.size;
  }

  /** Number of failed handshakes (`unsuccessful_handshake`). */
  get unsuccessfulHandshakes(): number {
    return this.#unsuccessfulHandshakeCount;
  }

  /** Number of connections rejected by the outstanding handshake limit (`tls_handshake_exceeded`). */
  get handshakesExceeded(): number {
    return this.#limitExceededCount;
  }

  /**
   * Sets the keys, certificates and trust store for subsequent handshakes. Existing connections are not
   * affected.
   */
  setContext(serverOptions: TlsServerOptions): void {
    this.#serverCache.replaceStores(serverOptions);
    this.verifier.setTrustStore(serverOptions.trustedCertificates);
  }

  /** Accepts a connection on secureClientPort, where the client must start with a TLS handshake. */
  acceptTls(socket: Socket, onReady: ReadyCallback, onError: ErrorCallback): void {
    const pending = this.#addPendingConnection(socket, onReady, onError);
    if (pending !== undefined) this.#startHandshake(pending);
  }

  /**
   * Accepts a connection on a port with port unification. Waits up to `ssl.handshakeDetectionTimeoutMillis`
   * for the first byte to detect TLS. A plaintext `socket` is passed through unchanged. The caller must not
   * have read from it.
   */
  acceptUnified(socket: Socket, onReady: ReadyCallback, onError: ErrorCallback): void {
    const pending = this.#addPendingConnection(socket, onReady, onError);
    if (pending === undefined) return;
    detectProtocol(socket, this.#detectionTimeoutMs, {
      onTls: () => this.#startHandshake(pending),
      onPlaintext: () => {
        this.#removePendingConnection(pending);
        onReady({ socket, isSecure: false, identities: [] });
      },
      onClose: () =>
        this.#failConnection(
          pending,
          new ZabraError("connection closed before any data was received", "", { code: "ERR_TLS_GONE" }),
        ),
    });
  }

  /** Starts the handshake. If there are several keys, first reads the ClientHello to select the right key. */
  #startHandshake(pending: PendingConnection): void {
    if (!this.#serverCache.requiresClientHello) return this.#startTls(pending);
    const cancelPeek = peekSocket(pending.rawSocket, readClientHello, {
      onResult: (hello) => {
        clearTimeout(timer);
        this.#startTls(pending, hello);
      },
      // The `close` listener registered in `#addPendingConnection` reports the failure.
      onClose: () => clearTimeout(timer),
    });
    const timer = setTimeout(() => {
      cancelPeek();
      this.#failConnection(pending, new ZabraError("handshake timed out", "", { code: "ERR_TLS_HANDSHAKE" }));
    }, this.#handshakeTimeoutMs);
  }

  #startTls(pending: PendingConnection, hello?: ClientHello): void {
    try {
      let server = this.#serverCache.get(hello);
      if (this.#now() >= server.resumableUntilMs) {
        this.#serverCache.clear();
        server = this.#serverCache.get(hello);
      }
      server.tlsServer.emit("connection", pending.rawSocket);
    } catch (error) {
      this.#failConnection(
        pending,
        new ZabraError(getErrorMessage(error), "", { code: "ERR_TLS_HANDSHAKE" }),
      );
    }
  }

  /**
   * Closes all pending connections. Connections already passed to `onReady` are the caller's responsibility.
   */
  close(): void {
    const error = new ZabraError("the server is shutting down", "", { code: "ERR_TLS_GONE" });
    for (const pending of this.#pendingBySocket.values()) this.#failConnection(pending, error);
  }

  #addPendingConnection(
    rawSocket: Socket,
    onReady: ReadyCallback,
    onError: ErrorCallback,
  ): PendingConnection | undefined {
    rawSocket.on("error", ignoreError);
    if (this.#handshakeLimit > 0 && this.#pendingBySocket.size >= this.#handshakeLimit) {
      this.#limitExceededCount++;
      rawSocket.destroy();
      onError(
        new ZabraError(`too many outstanding handshakes (limit: ${this.#handshakeLimit})`, "", {
          code: "ERR_TLS_HANDSHAKE_LIMIT",
        }),
      );
      return undefined;
    }
    const onClose = (): void => {
      // Defer, so that if node:tls also reports this disconnect, its more informative error is used.
      setImmediate(() =>
        this.#failConnection(
          pending,
          new ZabraError(describeEarlyClose(this.#connectionInfo), "", { code: "ERR_TLS_HANDSHAKE" }),
        ),
      );
    };
    const pending = {
      rawSocket,
      acceptedMs: this.#now(),
      address: (rawSocket.remoteAddress ?? "unknown address").replace(/^::ffff:(?=\d+\.)/, ""),
      onReady,
      onError,
      onClose,
    };
    this.#pendingBySocket.set(rawSocket, pending);
    rawSocket.once("close", onClose);
    return pending;
  }

  /** Removes a pending connection. Returns false if it was already removed. */
  #removePendingConnection(pending: PendingConnection): boolean {
    pending.rawSocket.off("close", pending.onClose);
    pending.rawSocket.off("error", ignoreError);
    return this.#pendingBySocket.delete(pending.rawSocket);
  }

  #failConnection(pending: PendingConnection, error: ZabraError): void {
    if (!this.#removePendingConnection(pending)) return;
    pending.rawSocket.on("error", ignoreError);
    pending.rawSocket.destroy();
    if (error.code !== "ERR_TLS_GONE") {
      this.#unsuccessfulHandshakeCount++;
      this.#log.warn(`rejected TLS connection from ${pending.address}: ${error.message}`);
    }
    pending.onError(error);
  }

  /**
   * Finds the pending connection for a TLSSocket. If Node does not expose the wrapped socket, falls back to
   * matching the local and remote endpoints. That fallback fails for a closed socket, so the specific
   * handshake error is then not logged.
   */
  #findPendingConnection(socket: TLSSocket): PendingConnection | undefined {
    const wrappedSocket = getWrappedSocket(socket);
    if (wrappedSocket instanceof Socket) return this.#pendingBySocket.get(wrappedSocket);
    if (socket.remotePort === undefined) return undefined;
    return [...this.#pendingBySocket.values()].find(({ rawSocket }) =>
      ENDPOINT_FIELDS.every((key) => rawSocket[key] === socket[key]),
    );
  }

  async #onSecureConnection(socket: TLSSocket, server: HandshakeServer): Promise<void> {
    const pending = this.#findPendingConnection(socket);
    if (pending === undefined) {
      socket.destroy();
      return;
    }
    socket.on("error", ignoreError);
    let acceptedSocket: AcceptedSocket;
    try {
      const certificates = this.#readCertificates(socket, server, pending);
      if (certificates !== undefined && this.#shouldVerifyHostName()) {
        const expectedHosts = this.#expectedHosts?.();
        await verifyPeerHostName(
          certificates.chain[0],
          pending.address,
          this.#getReverseLookup(),
          this.#lookupNames,
          expectedHosts,
        );
      }
      const identities = certificates === undefined ? [] : await this.verifier.authenticate(certificates);
      acceptedSocket = { socket, isSecure: true, certificates, identities };
    } catch (error) {
      socket.destroy();
      this.#failConnection(
        pending,
        error instanceof ZabraError
          ? error
          : new ZabraError(getErrorMessage(error), "", { code: "ERR_TLS_PEER" }),
      );
      return;
    }
    // The connection may have closed during the host name or revocation check.
    if (!this.#removePendingConnection(pending)) return;
    pending.rawSocket.on("error", ignoreError);
    pending.onReady(acceptedSocket);
    socket.off("error", ignoreError);
  }

  /** Returns the certificates that OpenSSL accepted, if any. Throws if the connection must be rejected. */
  #readCertificates(
    socket: TLSSocket,
    server: HandshakeServer,
    pending: PendingConnection,
  ): PeerCertificates | undefined {
    if (this.#clientAuth === "NONE") return undefined;
    const certificates = server.readCertificates(socket);
    if (certificates === undefined) {
      if (this.#clientAuth === "WANT") return undefined;
      throw new Error(describeHandshakeFailure("peer did not return a certificate", this.#connectionInfo));
    }
    if (!socket.isSessionReused()) {
      const { untilMs } = getStablePeriod(certificates.chain.map(getValidityPeriod), pending.acceptedMs);
      server.resumableUntilMs = Math.min(server.resumableUntilMs, untilMs);
    } else if (this.#now() >= server.resumableUntilMs)
      throw new Error(
        "its TLS session expired during the handshake; the next connection starts a new session",
      );
    return certificates;
  }

  #shouldVerifyHostName(): boolean {
    return this.#settings.hostnameVerification && this.#settings.clientHostnameVerification;
  }

  /**
   * Returns the reverse DNS lookup for host name verification, or undefined if it is disabled. The lookup is
   * always disabled on the client port in fips-mode, because ZooKeeper then uses Java's built-in verifier,
   * which never queries DNS.
   */
  #getReverseLookup(): ReverseLookup | undefined {
    const { allowReverseDnsLookup, fipsMode, prefix } = this.#settings;
    const isDisabled = fipsMode && prefix === "ssl.";
    return allowReverseDnsLookup && !isDisabled ? this.#reverseLookup : undefined;
  }
}

/** DER-encoded OpenSSL trust settings to append to a certificate, marking it as trusted for clientAuth. */
const CLIENT_AUTH_TRUST_SETTINGS = Buffer.from("300c300a06082b06010505070302", "hex");

/**
 * Formats a certificate as a trust anchor, so that a chain may end at it even if it is an intermediate CA.
 * Unlike `allowPartialTrustChain`, this does not work for a client's leaf certificate.
 */
function formatTrustAnchor({ raw }: X509Certificate): string {
  const lines = Buffer.concat([raw, CLIENT_AUTH_TRUST_SETTINGS])
    .toString("base64")
    .replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
}

function ignoreError(): void {
  // The error is handled through the `close` event that follows.
}
