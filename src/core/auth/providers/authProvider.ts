import type { AuthId } from "../authId.ts";

/** The data of a connection that an auth request needs. */
export interface AuthConnection {
  /** Address of the client as text. */
  readonly remoteAddress: string;
  readonly authIds: readonly AuthId[];
  /** The tree, whose ACLs may have digest ids that a JVM with another charset has computed. */
  readonly acls?: { hasDigestId(id: string): boolean };
}

/** The counter that a decision of the scheme ensemble raises, as `ServerMetrics` names it. */
export type EnsembleAuthMetric = "ensembleAuthSkip" | "ensembleAuthSuccess" | "ensembleAuthFail";

/**
 * Result of an auth request. `add` has the identities to add, without those that the connection already has.
 * `metric` is a counter to raise by one. A refusal is answered with AUTHFAILED before the connection closes.
 * If it is `silent`, the connection closes without an answer. With `isWrongSuper`, the request names the
 * super user with another password, which may be a guess. It is accepted like any other name.
 */
export type AuthResult =
  | {
      readonly ok: true;
      readonly add: AuthId[];
      readonly metric?: EnsembleAuthMetric;
      readonly isWrongSuper?: boolean;
      /** A charset that is not configured, in which the credentials would match an ACL or `superDigest`. */
      readonly legacyCharset?: string;
    }
  | { readonly ok: false; readonly silent?: boolean; readonly metric?: EnsembleAuthMetric };

/** The result of nearly every refused auth request. */
export const authRefused: AuthResult = { ok: false };

/** A scheme of authentication (ServerAuthenticationProvider of Apache). */
export interface AuthProvider {
  readonly scheme: string;
  /** True if an id of this scheme is a user's, so that the ACL scheme `auth` stands for it. */
  readonly authenticated: boolean;
  /** True if a null id in an ACL is not just invalid: Apache fails unexpectedly (MARSHALLINGERROR). */
  readonly nullIdThrows: boolean;
  /** True if `matches` accepts only equal texts, so that many ids can be looked up at once. */
  readonly matchesEqual: boolean;
  /** Tells whether `id` may be in an ACL. */
  isValid(id: string): boolean;
  /** Tells whether the ACL's text `expression` includes the connection's id `id`. Must not allocate. */
  matches(id: string, expression: string): boolean;
  /** Returns the name of the user with this id, for whoAmI and the audit log. */
  userName(id: string): string;
  /** Decides about an auth request. `data` is null if the request has none. */
  authenticate(data: Uint8Array | null, connection: AuthConnection): AuthResult;
}
