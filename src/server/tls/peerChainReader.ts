import { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import { findPath, isValidAt, type CertificateChain } from "./certificationPath.ts";

const hasIssuerLeak = Number.parseInt(process.versions.node) < 24;
const maxChainLength = 20;
const maxCachedChains = 256;

/**
 * Reads the certificates that peers present. Before Node 24, neither of Node's methods is enough by itself:
 *
 * - `getPeerX509Certificate` returns all certificates, but never frees the issuers.
 * - `getPeerCertificate(true)` follows only the first matching issuer, even if it has expired, and can miss
 *   issuers that are out of order. It never returns if trusted certificates have issued each other.
 *
 * The reader uses the first method only if the second yields no valid path, and caches the result.
 */
export class PeerChainReader {
  readonly #trustedCertificates: readonly X509Certificate[];
  readonly #canFollowIssuers: boolean;
  readonly #cache = new Map<string, { readonly chain: CertificateChain; readonly path: CertificateChain }>();

  constructor(trustedCertificates: readonly X509Certificate[]) {
    this.#trustedCertificates = trustedCertificates;
    this.#canFollowIssuers = hasIssuerLeak && !hasIssuerCycle(trustedCertificates);
  }

  /** Returns the peer's certificates. A resumed session has only the leaf. Call once for each socket. */
  read(socket: TLSSocket, nowMs: number): CertificateChain {
    if (!hasIssuerLeak || socket.isSessionReused()) return readAllCertificates(socket);
    const linkedCertificates = readLinkedCertificates(socket, this.#canFollowIssuers);
    if (linkedCertificates.length === 0) return readAllCertificates(socket);
    const parse = (): CertificateChain =>
      linkedCertificates.map(
        ({ raw }) =>
          this.#trustedCertificates.find((trusted) => trusted.raw.equals(raw)) ?? new X509Certificate(raw),
      );
    if (!socket.authorized) return parse();
    const isValid = (certificate: X509Certificate): boolean => isValidAt(certificate, nowMs);
    const key = linkedCertificates.map(({ fingerprint256 }) => fingerprint256).join();
    const cached = this.#cache.get(key);
    if (cached?.path.every(isValid) === true) return cached.chain;
    let chain = parse();
    let path = findPath(chain, this.#trustedCertificates, isValid);
    if (path === undefined) {
      chain = readAllCertificates(socket);
      path = findPath(chain, this.#trustedCertificates, isValid);
    }
    if (this.#cache.size >= maxCachedChains) this.#cache.clear();
    if (path !== undefined) this.#cache.set(key, { chain, path });
    return chain;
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
  // Node returns an empty object if there is no certificate, and links a root to itself.
  let current = socket.getPeerCertificate(canFollowIssuers) as DetailedPeerCertificate | undefined;
  for (; current?.raw !== undefined && !chain.includes(current); current = current.issuerCertificate)
    chain.push(current);
  return chain.slice(0, maxChainLength);
}

/** Whether some certificates have issued each other, as the cross-certificates of two CAs do. */
function hasIssuerCycle(certificates: readonly X509Certificate[]): boolean {
  const issuedCertificates = certificates.filter(
    (current) => !current.checkIssued(current) && certificates.some((issuer) => current.checkIssued(issuer)),
  );
  if (issuedCertificates.length === 0) return false;
  return issuedCertificates.length === certificates.length || hasIssuerCycle(issuedCertificates);
}
