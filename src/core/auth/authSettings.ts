import type { JvmCharset } from "../java/jvmCharset.ts";

/** A class that a property `zookeeper.authProvider.*` names. */
export interface RegisteredProvider {
  /** The property or the zoo.cfg key that names the class; only used in messages. */
  readonly key: string;
  readonly className: string;
}

/**
 * All settings that decide who may do what. Their comments name the keys of zoo.cfg. As properties of the
 * JVM, these keys begin with `zookeeper.`.
 */
export interface AuthSettings {
  /** skipACL=yes: every check passes. The ACLs that clients send are still cleaned. */
  readonly skipAcl: boolean;
  /** DigestAuthenticationProvider.enabled; false removes the scheme. */
  readonly digestEnabled: boolean;
  /** DigestAuthenticationProvider.digestAlg, a name of Java's MessageDigest. */
  readonly digestAlg: string;
  /** DigestAuthenticationProvider.superDigest, `<user>:<base64>`; null if there is no such user. */
  readonly superDigest: string | null;
  /** X509AuthenticationProvider.superUser, a subject in RFC 2253 form. */
  readonly x509SuperUser: string | null;
  /** Values of superUser and of every superUser.<x>. */
  readonly saslSuperUsers: readonly string[];
  /** letAnySaslUserDoX: the sasl id that stands for every sasl user in an ACL. */
  readonly letAnySaslUserDoX: string | null;
  /** authProvider.*: the providers that are registered. The shell adds x509 for a secure client port. */
  readonly registeredProviders: readonly RegisteredProvider[];
  /** ensembleAuthName, split by `splitAtCommas`. Null if it is not set, which accepts every name. */
  readonly ensembleAuthNames: readonly string[] | null;
  /** True if a JAAS section gives this server users, so that clients can log in by SASL. */
  readonly saslEnabled: boolean;
  /** allowSaslFailedClients: keeps clients whose SASL exchange has failed, unless SASL is required. */
  readonly allowSaslFailedClients: boolean;
  /** sessionRequireClientSASLAuth: enforces only the scheme sasl, whatever the next two settings say. */
  readonly sessionRequireClientSASLAuth: boolean;
  /** enforce.auth.enabled */
  readonly enforceAuthEnabled: boolean;
  /** enforce.auth.schemes, split by `splitAtCommas`; empty if it is not set. */
  readonly enforceAuthSchemes: readonly string[];
  /** file.encoding: the charset in which digest credentials are decoded; UTF-8 if absent. */
  readonly jvmCharset?: JvmCharset | undefined;
  /** Returns the charsets besides UTF-8 and US-ASCII in which a JVM may have decoded them. */
  readonly legacyCharsets?: () => readonly JvmCharset[];
}

/** Apache's defaults: ip and digest, nothing enforced, no super user. */
export const defaultAuthSettings: AuthSettings = {
  skipAcl: false,
  digestEnabled: true,
  digestAlg: "SHA1",
  superDigest: null,
  x509SuperUser: null,
  saslSuperUsers: [],
  letAnySaslUserDoX: null,
  registeredProviders: [],
  ensembleAuthNames: null,
  saslEnabled: false,
  allowSaslFailedClients: false,
  sessionRequireClientSASLAuth: false,
  enforceAuthEnabled: false,
  enforceAuthSchemes: [],
};

/**
 * Splits a list at its commas as Java's String.split does, and trims the parts. Empty parts at the end are
 * dropped. So `,` has no part, but an empty text has one empty part. This is for enforce.auth.schemes and
 * ensembleAuthName.
 */
export function splitAtCommas(text: string): string[] {
  const parts = text.split(",");
  while (parts.length > 0 && text !== "" && parts.at(-1) === "") parts.pop();
  return parts.map((part) => part.trim());
}
