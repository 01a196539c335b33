import type { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { wallMs } from "../../node/realTime.ts";
import { ZabraError } from "../../util/zabraError.ts";
import {
  canCertifyClient,
  findPath,
  hasWeakSignature,
  isValidAt,
  type CertificateChain,
} from "./certificationPath.ts";
import { describeUntrustedCertificate, type ConnectionInfo } from "./handshakeErrors.ts";
import { getValidityPeriod } from "./keyUsageAndValidity.ts";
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
      throw this.#createError(String(socket.authorizationError), chain);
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
      ? this.#identify(chain)
      : this.reauthenticate(certificates);
  }

  /** Like `authenticate`, but does not rely on the path of the handshake, which may have expired since. */
  async reauthenticate(certificates: PeerCertificates): Promise<TlsIdentity[]> {
    return this.#identify(this.#validatePath(certificates));
  }

  async #identify(validChain: CertificateChain): Promise<TlsIdentity[]> {
    const trustStore = this.#trustStore;
    checkKeyLengths(validChain, trustStore);
    await this.#revocationChecker.check(validChain, trustStore);
    const id = formatSubjectName(validChain[0].raw);
    const identity: TlsIdentity = { scheme: "x509", id };
    return id === this.#superUser ? [{ scheme: "super", id }, identity] : [identity];
  }

  /** Returns a currently valid path to this trust store. OpenSSL has checked the leaf's extensions. */
  #validatePath(certificates: PeerCertificates): CertificateChain {
    const { handshakeVerifier, readFullChain, allowsWeakSignatures = false } = certificates;
    const nowMs = this.#now();
    const isTooWeak = (certificate: X509Certificate): boolean =>
      !allowsWeakSignatures && hasWeakSignature(certificate);
    const isAllowed = (certificate: X509Certificate, path: CertificateChain): boolean =>
      isValidAt(certificate, nowMs) &&
      !path.some(isTooWeak) &&
      (path.length === 0 || canCertifyClient(certificate, path));
    // A peer can omit the intermediate CAs that are in the trust store of its port.
    const chain = [...certificates.chain, ...handshakeVerifier.trustStore];
    let validPath = findPath(chain, this.#trustStore, isAllowed);
    if (validPath === undefined && readFullChain !== undefined) {
      chain.push(...readFullChain().filter(({ raw }) => !chain.some((known) => known.raw.equals(raw))));
      validPath = findPath(chain, this.#trustStore, isAllowed);
    }
    if (validPath !== undefined) return validPath;
    const path = findPath(chain, this.#trustStore);
    if (path === undefined) throw this.#createError("UNABLE_TO_GET_ISSUER_CERT_LOCALLY", chain);
    if (path.slice(0, -1).some(isTooWeak)) throw this.#createError("UNSPECIFIED", path);
    const outdated = path.find((certificate) => !isValidAt(certificate, nowMs));
    if (outdated === undefined) throw this.#createError("INVALID_CA", path);
    const isExpired = getValidityPeriod(outdated).untilMs <= nowMs;
    throw this.#createError(isExpired ? "CERT_HAS_EXPIRED" : "CERT_NOT_YET_VALID", path);
  }

  /** @param code OpenSSL's name for the cause. */
  #createError(code: string, chain: CertificateChain): ZabraError {
    const { subject, issuer } = parseCertificateFields(chain[0].raw);
    let details = `subject ${quoteName(subject)}, issuer ${quoteName(issuer)}`;
    if (code === "CERT_HAS_EXPIRED" || code === "CERT_NOT_YET_VALID")
      details += this.#describeValidity(chain);
    return new ZabraError(`${describeUntrustedCertificate(code, this.#connectionInfo)} (${details})`, "", {
      code: "ERR_TLS_PEER",
      key: "trustStore",
    });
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
