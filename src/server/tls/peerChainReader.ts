import { X509Certificate } from "node:crypto";
import { TLSSocket, type DetailedPeerCertificate } from "node:tls";
import { hasIssuerCycle } from "../../node/tlsIssuerCycles.ts";
import { findPath, isValidAt, type CertificateChain } from "./certificationPath.ts";

const hasIssuerLeak = Number.parseInt(process.versions.node) < 24;
const maxChainLength = 20;

/** The certificates of one connection. */
export interface PeerChain {
  /**
   * Certificates that the peer sent. They lead to the trust store if OpenSSL found a path. A resumed session
   * has only the leaf.
   */
  readonly chain: CertificateChain;
  /** Present if `chain` may omit certificates that the peer sent. Returns none if the socket has closed. */
  readonly readFullChain?: () => CertificateChain;
}

/**
 * Reads the certificates that peers present. Before Node 24, neither of Node's methods is enough by itself:
 *
 * - `getPeerX509Certificate` returns all certificates, but never frees the issuers.
 * - `getPeerCertificate(true)` follows only the first matching issuer, even if it has expired, and can miss
 *   issuers that are out of order. It never returns if trusted certificates have issued each other.
 *
 * The reader uses the first method only if the second yields no valid path. It caches nothing across
 * connections, because the same leaf can arrive with different issuers.
 */
export class PeerChainReader {
  readonly #trustedCertificates: readonly X509Certificate[];
  readonly #canFollowIssuers: boolean;

  constructor(trustedCertificates: readonly X509Certificate[]) {
    this.#trustedCertificates = trustedCertificates;
    this.#canFollowIssuers = hasIssuerLeak && !hasIssuerCycle(trustedCertificates);
  }

  /** Call once for each socket. */
  read(socket: TLSSocket, nowMs: number): PeerChain {
    if (!hasIssuerLeak || socket.isSessionReused()) return { chain: readAllCertificates(socket) };
    // Node appends issuers from the trust store. Another store must not treat them as sent by the peer.
    const chain = readLinkedCertificates(socket, this.#canFollowIssuers)
      .filter(({ raw }, index) => index === 0 || !this.#trustedCertificates.some((ca) => ca.raw.equals(raw)))
      .map(({ raw }) => new X509Certificate(raw));
    const isValid = (certificate: X509Certificate): boolean => isValidAt(certificate, nowMs);
    if (
      chain.length === 0 ||
      (socket.authorized && findPath(chain, this.#trustedCertificates, isValid) === undefined)
    )
      return { chain: readAllCertificates(socket) };
    // Node returns the issuers only once.
    let fullChain: CertificateChain | undefined;
    return { chain, readFullChain: () => (fullChain ??= readAllCertificates(socket)) };
  }
}

function readAllCertificates(socket: TLSSocket): CertificateChain {
  const chain: X509Certificate[] = [];
  let current = socket.getPeerX509Certificate();
  for (; current !== undefined; current = current.issuerCertificate) chain.push(current);
  return chain;
}

function readLinkedCertificates(socket: TLSSocket, canFollowIssuers: boolean): DetailedPeerCertificate[] {
  const chain: DetailedPeerCertificate[] = [];
  // Use the prototype, because `disableIssuerLookup` overrides the method on outbound sockets.
  // Node returns an empty object if there is no certificate, and links a root to itself.
  let current = TLSSocket.prototype.getPeerCertificate.call(socket, canFollowIssuers) as
    DetailedPeerCertificate | undefined;
  for (; current?.raw !== undefined && !chain.includes(current); current = current.issuerCertificate)
    chain.push(current);
  return chain.slice(0, maxChainLength);
}
