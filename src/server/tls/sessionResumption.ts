import { X509Certificate } from "node:crypto";
import { ZabraError } from "../../util/zabraError.ts";
import { describeUntrustedCertificate, type ConnectionInfo } from "./handshakeErrors.ts";
import { getChainValidityPeriod, getValidityPeriod } from "./keyUsageAndValidity.ts";

/**
 * Maximum size of the chain expiry map. Only chains in which an issuer expires before the leaf certificate
 * are tracked, and such chains are rare.
 */
const maxTrackedChains = 10_000;

/**
 * Rejects resumed TLS sessions whose certificates have expired. OpenSSL verifies certificates only in the
 * initial handshake, and a resumed session retains only the peer's leaf certificate.
 */
export class SessionExpiryChecker {
  readonly #connectionInfo: ConnectionInfo;
  /**
   * Expiration time of each chain in wall-clock milliseconds, keyed by the fingerprint of its leaf
   * certificate.
   */
  readonly #chainExpiryByLeaf = new Map<string, number>();

  constructor(connectionInfo: ConnectionInfo) {
    this.#connectionInfo = connectionInfo;
  }

  /** Throws {@link ZabraError} if any certificate in the session's chain has expired. */
  check(chain: readonly X509Certificate[], nowMs: number): void {
    const [leaf] = chain;
    const leafExpiryMs = getValidityPeriod(leaf).untilMs;
    const chainExpiryMs = getChainValidityPeriod(chain).untilMs;
    // Skip a chain that has already expired: the handshake succeeded, so OpenSSL must have used a different
    // issuer certificate from the trust store.
    if (chainExpiryMs < leafExpiryMs && chainExpiryMs > nowMs)
      this.#trackChain(leaf.fingerprint256, chainExpiryMs);
    if (nowMs >= Math.min(leafExpiryMs, this.#chainExpiryByLeaf.get(leaf.fingerprint256) ?? Infinity))
      throw new ZabraError(describeUntrustedCertificate("CERT_HAS_EXPIRED", this.#connectionInfo), "", {
        code: "ERR_TLS_PEER",
      });
  }

  #trackChain(fingerprint: string, chainExpiryMs: number): void {
    this.#chainExpiryByLeaf.set(fingerprint, chainExpiryMs);
    const [oldestFingerprint] = this.#chainExpiryByLeaf.keys();
    if (this.#chainExpiryByLeaf.size > maxTrackedChains) this.#chainExpiryByLeaf.delete(oldestFingerprint);
  }
}
