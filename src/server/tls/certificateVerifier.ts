import { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { wallMs } from "../../node/realTime.ts";
import { ZabraError } from "../../util/zabraError.ts";
import {
  canCertify,
  findPath,
  hasPurpose,
  hasWeakSignature,
  isValidAt,
  type CertificateChain,
} from "./certificationPath.ts";
import { describeUntrustedCertificate, type ConnectionInfo } from "./handshakeErrors.ts";
import { getValidityPeriod, type KeyUse } from "./keyUsageAndValidity.ts";
import { PeerChainReader, type PeerChain } from "./peerChainReader.ts";
import { parseCertificateFields } from "./revocation/certificateFields.ts";
import { RevocationChecker, type RevocationOptions } from "./revocation/checker.ts";
import { formatUtcTime } from "./revocation/status.ts";
import type { TlsSettings } from "./settings.ts";
import { checkKeyLengths } from "./weakCertificates.ts";
import { formatSubjectName, quoteName, quoteSubject } from "./x500Name.ts";

/** An identity that a connection obtains from its TLS certificate. */
export interface TlsIdentity {
  readonly scheme: "x509" | "super";
  readonly id: string;
}

/** The certificates of a peer that has completed a handshake, which proves that it owns the leaf. */
export interface PeerCertificates extends PeerChain {
  /** The verifier of the port that performed the handshake. */
  readonly handshakeVerifier: CertificateVerifier;
  /** True if that port accepts SHA-1 signatures, because its own certificate has one. */
  readonly allowsWeakSignatures?: boolean;
  /** The trust store against which OpenSSL validated the chain. */
  readonly handshakeTrustStore: readonly X509Certificate[];
}

/** Decides whether certificates are accepted under one trust store and its revocation settings. */
export class CertificateVerifier {
  readonly #superUser: string | undefined;
  readonly #connectionInfo: ConnectionInfo;
  readonly #revocationChecker: RevocationChecker;
  readonly #peerUse: KeyUse;
  readonly #now: () => number;
  #trustStore: readonly X509Certificate[];
  #chainReader: PeerChainReader;

  constructor(
    settings: TlsSettings,
    trustStore: readonly X509Certificate[],
    connectionInfo: ConnectionInfo,
    options: RevocationOptions = {},
  ) {
    this.#superUser = settings.superUser;
    this.#connectionInfo = connectionInfo;
    this.#revocationChecker = new RevocationChecker(settings, options);
    this.#peerUse = connectionInfo.isOutbound === true ? "server" : "client";
    this.#now = options.now ?? wallMs;
    this.#trustStore = trustStore;
    this.#chainReader = new PeerChainReader(trustStore);
  }

  get trustStore(): readonly X509Certificate[] {
    return this.#trustStore;
  }

  /** Replaces the trusted certificates for subsequent decisions. */
  setTrustStore(trustStore: readonly X509Certificate[]): void {
    this.#trustStore = trustStore;
    this.#chainReader = new PeerChainReader(trustStore);
  }

  /**
   * Returns a function that reads the peer's certificates after a handshake with the current trust store,
   * even if the store has been replaced by then. The function returns undefined if the peer sent no
   * certificate, and throws {@link ZabraError} if OpenSSL rejected the certificate.
   */
  createHandshakeReader(allowsWeakSignatures = false): (socket: TLSSocket) => PeerCertificates | undefined {
    const handshakeTrustStore = this.#trustStore;
    const chainReader = this.#chainReader;
    return (socket) => {
      const peerChain = chainReader.read(socket, this.#now());
      const { chain } = peerChain;
      if (chain.length === 0) return undefined;
      if (socket.authorized)
        return { ...peerChain, handshakeTrustStore, handshakeVerifier: this, allowsWeakSignatures };
      const code = String(socket.authorizationError);
      // OpenSSL does not know the trusted certificates that `selectAnchors` left out.
      const path = /^(UNABLE_TO_|SELF_SIGNED_)/.test(code) ? findPath(chain, handshakeTrustStore) : undefined;
      throw this.#findValidityError(path ?? []) ?? this.#createError(code, chain);
    };
  }

  /**
   * Decides whether a certificate is accepted, and is the only source of certificate identities. Like
   * ZooKeeper's X509AuthenticationProvider, returns an `x509` identity for the subject, preceded by a `super`
   * identity for the superuser. Otherwise throws {@link ZabraError}, with the key `trustStore` if the
   * certificate has no valid path to the trust store.
   */
  async authenticate(certificates: PeerCertificates): Promise<TlsIdentity[]> {
    const { chain, handshakeTrustStore } = certificates;
    return handshakeTrustStore === this.#trustStore
      ? this.#identify(certificates, chain)
      : this.reauthenticate(certificates);
  }

  /** Like `authenticate`, but does not rely on the path of the handshake, which may have expired since. */
  async reauthenticate(certificates: PeerCertificates): Promise<TlsIdentity[]> {
    const path = this.#findValidPath(certificates);
    if (path === undefined) throw this.#createPathError(certificates);
    return this.#identify(certificates, path);
  }

  async #identify(
    certificates: PeerCertificates,
    validChain: CertificateChain,
    rejectedCas: CertificateChain = [],
  ): Promise<TlsIdentity[]> {
    const trustStore = this.#trustStore;
    checkKeyLengths(validChain, trustStore);
    try {
      await this.#revocationChecker.check(validChain, trustStore);
    } catch (error) {
      const rejected = error instanceof ZabraError ? error.cause : undefined;
      if (!(rejected instanceof X509Certificate) || rejected === validChain[0]) throw error;
      // The peer may also have sent a reissued certificate for the CA.
      const excluded = [...rejectedCas, rejected];
      const otherPath = this.#findValidPath(certificates, excluded);
      if (otherPath === undefined) throw error;
      return this.#identify(certificates, otherPath, excluded);
    }
    const id = formatSubjectName(validChain[0].raw);
    const identity: TlsIdentity = { scheme: "x509", id };
    return id === this.#superUser ? [{ scheme: "super", id }, identity] : [identity];
  }

  /** Returns a currently valid path to this trust store. OpenSSL has checked the leaf's extensions. */
  #findValidPath(
    { chain, readFullChain, allowsWeakSignatures = false }: PeerCertificates,
    excluded: CertificateChain = [],
  ): CertificateChain | undefined {
    const nowMs = this.#now();
    const isAllowed = (certificate: X509Certificate, path: CertificateChain): boolean =>
      isValidAt(certificate, nowMs) &&
      !excluded.some(({ raw }) => raw.equals(certificate.raw)) &&
      (allowsWeakSignatures || !path.some(hasWeakSignature)) &&
      (path.length === 0 || canCertify(certificate, path, this.#peerUse));
    const path = findPath(chain, this.#trustStore, isAllowed);
    if (path !== undefined || readFullChain === undefined) return path;
    return findPath([chain[0], ...readFullChain()], this.#trustStore, isAllowed);
  }

  /** Explains why there is no valid path. */
  #createPathError({ chain, readFullChain, allowsWeakSignatures = false }: PeerCertificates): ZabraError {
    const path = findPath([...chain, ...(readFullChain?.() ?? [])], this.#trustStore);
    if (path === undefined) return this.#createError("UNABLE_TO_GET_ISSUER_CERT_LOCALLY", chain);
    if (!allowsWeakSignatures && path.slice(0, -1).some(hasWeakSignature))
      return this.#createError("UNSPECIFIED", path);
    return this.#findValidityError(path) ?? this.#createError("INVALID_CA", path);
  }

  #findValidityError(path: CertificateChain): ZabraError | undefined {
    const nowMs = this.#now();
    const outdated = path.find((certificate) => !isValidAt(certificate, nowMs));
    if (outdated === undefined) return undefined;
    const isExpired = getValidityPeriod(outdated).untilMs <= nowMs;
    return this.#createError(isExpired ? "CERT_HAS_EXPIRED" : "CERT_NOT_YET_VALID", path);
  }

  /** @param code OpenSSL's name for the cause. */
  #createError(code: string, chain: CertificateChain): ZabraError {
    const { subject, issuer } = parseCertificateFields(chain[0].raw);
    let details = `subject ${quoteName(subject)}, issuer ${quoteName(issuer)}`;
    if (code === "CERT_HAS_EXPIRED" || code === "CERT_NOT_YET_VALID")
      details += this.#describeValidity(chain);
    if (code === "INVALID_PURPOSE") details += this.#describePurpose(chain);
    return new ZabraError(`${describeUntrustedCertificate(code, this.#connectionInfo)} (${details})`, "", {
      code: "ERR_TLS_PEER",
      key: "trustStore",
    });
  }

  /** Names the certificate that OpenSSL does not accept in its role, which may be an issuer. */
  #describePurpose(chain: CertificateChain): string {
    const path = findPath(chain, this.#trustStore) ?? chain;
    const restricted = path.find((certificate) => !hasPurpose(certificate, this.#peerUse));
    if (restricted !== undefined)
      return `; the extendedKeyUsage of ${quoteSubject(restricted.raw)} does not list ${this.#peerUse}Auth`;
    const issuer = path.slice(1).find(({ ca }) => !ca);
    return issuer === undefined
      ? `; find that certificate with openssl verify -purpose ssl${this.#peerUse}`
      : `; ${quoteSubject(issuer.raw)} needs basicConstraints CA:TRUE and the keyUsage keyCertSign`;
  }

  /** Names the certificate that is outside its validity period, which may be a CA in the trust store. */
  #describeValidity(chain: CertificateChain): string {
    const anchors = this.#trustStore.filter((anchor) => chain.some((current) => current.checkIssued(anchor)));
    const outdated = [...chain, ...anchors].find((certificate) => !isValidAt(certificate, this.#now()));
    if (outdated === undefined) return "";
    const [from, to] = [outdated.validFrom, outdated.validTo].map((time) => formatUtcTime(Date.parse(time)));
    return `; ${quoteSubject(outdated.raw)} is valid from ${from} to ${to}`;
  }
}
