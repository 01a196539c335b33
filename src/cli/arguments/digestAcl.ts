import type { ACL } from "../../../protocol/records/client.ts";

/** Matches base64 text. Of the hashes that servers support, only those of 384 bits have no padding. */
const hashPattern = /^(?:(?:[A-Z\d+/]{4})*[A-Z\d+/]{2}[A-Z\d+/=]=|[A-Z\d+/]{64})$/i;

/**
 * Describes the first digest entry that has something other than a hash after the user name, or returns
 * null. A server accepts such an entry, but no password matches it. The text is probably the password
 * itself, so the description omits it.
 */
export function findDigestProblem(acl: readonly ACL[]): { reason: string; hint: string } | null {
  for (const { id } of acl) {
    const match = id.scheme === "digest" ? /^([^:]*):(.+)$/s.exec(id.id ?? "") : null;
    if (match === null || hashPattern.test(match[2])) continue;
    const problem =
      match[2] === "x"
        ? "has x in place of the hash, which the server hides from clients without the ADMIN permission"
        : "needs the hash of a password, not the password";
    return {
      reason: `the digest entry for ${JSON.stringify(match[1])} ${problem}`,
      hint:
        "authenticate as that user and use auth::cdrwa, or compute the hash with: printf %s 'user:password' " +
        "| openssl dgst -sha1 -binary | base64",
    };
  }
  return null;
}
