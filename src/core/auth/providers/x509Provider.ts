import { authRefused, type AuthConnection, type AuthProvider, type AuthResult } from "./authProvider.ts";
import { isX500Name } from "./x500Syntax.ts";

/**
 * Client certificate subjects, in RFC 2253 format. They are verified by the TLS handshake, not by the core.
 */
export class X509Provider implements AuthProvider {
  readonly scheme = "x509";
  readonly authenticated = true;
  readonly nullIdThrows = true;
  readonly matchesEqual = false;
  readonly #superUser: string | null;

  constructor(superUser: string | null) {
    this.#superUser = superUser;
  }

  isValid(id: string): boolean {
    return isX500Name(id);
  }

  matches(id: string, expression: string): boolean {
    return id === expression || id === this.#superUser;
  }

  userName(id: string): string {
    return id;
  }

  /**
   * Accepts any connection that has a client certificate. ZooKeeper revalidates the certificate and re-adds
   * the IDs that the connection already has.
   */
  authenticate(_data: Uint8Array | null, connection: AuthConnection): AuthResult {
    return connection.authIds.some(({ scheme }) => scheme === "x509") ? { ok: true, add: [] } : authRefused;
  }
}
