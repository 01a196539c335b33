import type { X509Certificate } from "node:crypto";
import { ZabraError } from "../../core/zabraError.ts";
import type { TLSSocket } from "node:tls";

import { chainSpan, validSpan } from "./certificateUse.ts";
import { closedWords, distrustWords, refusalWords } from "./handshakeAdvice.ts";
import type { Sides } from "./handshakeAdvice.ts";

/** Maximum number of certificates returned from a peer's chain. */
const CHAIN_MAX = 10;

/** Returns a peer's leaf certificate, followed by its known issuers. */
export function chainOf(certificate: X509Certificate | undefined): X509Certificate[] {
  const chain: X509Certificate[] = [];
  for (
    let link = certificate;
    link !== undefined && chain.length < CHAIN_MAX;
    link = link.issuerCertificate
  ) {
    chain.push(link);
  }
  return chain;
}

/** Returns an error that explains why the peer's certificate was rejected, including OpenSSL's error code. */
export function certificateError(socket: TLSSocket, sides: Sides): ZabraError {
  const reason: unknown = socket.authorizationError;
  return new ZabraError(distrustWords(String(reason), sides), "", { code: "ERR_TLS_PEER" });
}

/**
 * Returns an error that explains a failed handshake: which side rejected it, OpenSSL's reason, and the
 * suggested fix.
 */
export function handshakeError(error: Error, socket: TLSSocket, sides: Sides): ZabraError {
  const authorization: unknown = socket.authorizationError;
  if (authorization !== null && authorization !== undefined) return certificateError(socket, sides);
  const reason: unknown = Reflect.get(error, "reason") ?? Reflect.get(error, "code");
  if (reason === "ERR_TLS_HANDSHAKE_TIMEOUT")
    return new ZabraError("handshake timed out", "", { code: "ERR_TLS_HANDSHAKE" });
  if (reason === "ECONNRESET") return new ZabraError(closedWords(sides), "", { code: "ERR_TLS_HANDSHAKE" });
  const text = typeof reason === "string" ? refusalWords(reason, sides) : error.message;
  return new ZabraError(text, "", { code: "ERR_TLS_HANDSHAKE" });
}

/**
 * Maximum number of tracked chains in which an issuer expires before the leaf certificate. Such chains are
 * rare, because few CAs issue certificates that outlive their own.
 */
const SHORT_CHAINS_MAX = 10_000;

/**
 * Rejects resumed TLS sessions whose certificates have expired. OpenSSL verifies certificates only in the
 * initial handshake, and a resumed session retains only the peer's leaf certificate.
 */
export class ResumedSessions {
  readonly #sides: Sides;
  /**
   * Expiration time of each chain in wall-clock milliseconds, keyed by the fingerprint of its leaf
   * certificate.
   */
  readonly #shortChains = new Map<string, number>();

  constructor(sides: Sides) {
    this.#sides = sides;
  }

  /** Throws {@link ZabraError} if a certificate of the session has expired. */
  check(chain: readonly X509Certificate[], nowMs: number): void {
    const [own] = chain;
    const ownEndMs = validSpan(own).untilMs;
    const endMs = chainSpan(chain).untilMs;
    // If the chain has already expired, OpenSSL must have used a different certificate from the trust store.
    if (endMs < ownEndMs && endMs > nowMs) this.#remember(own.fingerprint256, endMs);
    if (nowMs >= Math.min(ownEndMs, this.#shortChains.get(own.fingerprint256) ?? Infinity))
      throw new ZabraError(distrustWords("CERT_HAS_EXPIRED", this.#sides), "", { code: "ERR_TLS_PEER" });
  }

  #remember(fingerprint: string, endMs: number): void {
    this.#shortChains.set(fingerprint, endMs);
    const [oldest] = this.#shortChains.keys();
    if (this.#shortChains.size > SHORT_CHAINS_MAX) this.#shortChains.delete(oldest);
  }
}
