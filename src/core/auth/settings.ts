import type { JvmCharset } from "../jvm/strings.ts";

/** A provider class named by a `zookeeper.authProvider.*` property. */
export interface RegisteredProvider {
  /** The property or zoo.cfg setting that names the class. Used only in messages. */
  readonly key: string;
  readonly className: string;
}

/**
 * All authentication and authorization settings. Each field's comment gives its name in zoo.cfg. The
 * equivalent JVM system properties are prefixed with `zookeeper.`.
 */
export interface AuthSettings {
  /** skipACL=yes: all permission checks pass. The ACLs that clients send are still normalized. */
  readonly skipAcl: boolean;
  /** DigestAuthenticationProvider.enabled: whether the `digest` scheme is available. */
  readonly digestEnabled: boolean;
  /** DigestAuthenticationProvider.digestAlg, a Java MessageDigest algorithm name. */
  readonly digestAlg: string;
  /** DigestAuthenticationProvider.superDigest, as `<user>:<base64>`; null if no super user is configured. */
  readonly superDigest: string | null;
  /** X509AuthenticationProvider.superUser, a subject in RFC 2253 format. */
  readonly x509SuperUser: string | null;
  /** The values of superUser and of all superUser.<x> settings. */
  readonly saslSuperUsers: readonly string[];
  /** letAnySaslUserDoX: an ID that acts as a wildcard for all SASL users in an ACL. */
  readonly letAnySaslUserDoX: string | null;
  /** authProvider.*: the registered providers. The server adds x509 if it has a secure client port. */
  readonly registeredProviders: readonly RegisteredProvider[];
  /**
   * ensembleAuthName: the accepted ensemble names, split by `splitCommaList`. Null if unset, which accepts
   * any name.
   */
  readonly ensembleAuthNames: readonly string[] | null;
  /** True if a JAAS section defines users for this server, so that clients can authenticate with SASL. */
  readonly saslEnabled: boolean;
  /**
   * allowSaslFailedClients: keeps clients connected after a failed SASL exchange, unless SASL is required.
   */
  readonly allowSaslFailedClients: boolean;
  /** sessionRequireClientSASLAuth: enforces the sasl scheme, overriding the enforce.auth.* settings. */
  readonly sessionRequireClientSASLAuth: boolean;
  /** enforce.auth.enabled: whether clients must authenticate with one of `enforceAuthSchemes`. */
  readonly enforceAuthEnabled: boolean;
  /** enforce.auth.schemes, split by `splitCommaList`; empty if it is not set. */
  readonly enforceAuthSchemes: readonly string[];
  /** file.encoding: the charset in which digest credentials are decoded; UTF-8 if absent. */
  readonly jvmCharset?: JvmCharset | undefined;
  /**
   * Returns the charsets other than UTF-8 and US-ASCII that a JVM may have used to decode digest credentials.
   */
  readonly legacyCharsets?: () => readonly JvmCharset[];
}

/**
 * Splits a comma-separated list like Java's String.split, and trims the parts. Trailing empty parts are
 * dropped, so `,` yields no parts, but an empty string yields one empty part. Used for enforce.auth.schemes
 * and ensembleAuthName.
 */
export function splitCommaList(text: string): string[] {
  const parts = text.split(",");
  while (parts.length > 0 && text !== "" && parts.at(-1) === "") parts.pop();
  return parts.map((part) => part.trim());
}
