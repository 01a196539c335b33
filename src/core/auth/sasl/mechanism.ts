/**
 * Infers the client's SASL mechanism from its first token, or returns null if the token is not recognized.
 * The packets do not name a mechanism, so the login configurations on both ends must match.
 */
export function mechanismOf(firstToken: Uint8Array): "GSSAPI" | "DIGEST-MD5" | "PLAIN" | null {
  // In DIGEST-MD5, the server sends the first challenge, so the client's first token is empty.
  if (firstToken.length === 0) return "DIGEST-MD5";
  // [APPLICATION 0], the tag that starts every initial GSSAPI token (RFC 2743, 3.1).
  if (firstToken[0] === 0x60) return "GSSAPI";
  // An authorization ID, a user name and a password, separated by NUL bytes (RFC 4616).
  return firstToken.filter((byte) => byte === 0).length === 2 ? "PLAIN" : null;
}

/**
 * Returns an error message, with a suggested fix, for a client whose mechanism this server does not accept.
 */
export function otherMechanism(
  client: "GSSAPI" | "DIGEST-MD5" | "PLAIN",
  own: "Kerberos" | "DIGEST-MD5",
): string {
  const theirs = client === "GSSAPI" ? "by Kerberos" : `with a password (${client})`;
  const [module, here] =
    own === "Kerberos"
      ? ["Krb5LoginModule", "by Kerberos"]
      : ["DigestLoginModule", "with a password (DIGEST-MD5)"];
  return (
    `the other end wants to log in ${theirs}, and this server lets nobody in but ${here}; ` +
    `write ${module} into the login configuration (JAAS file) of the other end, or change that of this server`
  );
}
