import { misspeltName, wordsOf } from "./similarName.ts";

/** Terms that mark a setting as security-related wherever they occur in its name. */
const TERMS =
  /sasl|kerberos|krb5|jaas|key.?(store|tab)|trust.?store|x509|cipher|ocsp|super.?(user|digest)|authenticat|authoriz|certificate|passw|encrypt|(white|allow|black|deny).?list|(client|enforce).?auth|auth.?provider|skip.?acl|^ssl|^tls/i;
/** Short terms that match only as whole words, so that `author` and `oracle` are not flagged. */
const WORDS = /^(ssl|m?tls|https|auth[nz]?|acls?|secure|security|certs?|crl|fips|audit|permissions?)$/;
/** Logging properties, such as `audit.logger` and `auditlog.file`. */
const LOGGING = /(\b|audit)log(ger|\.?(dir|file|level|threshold|maxfilesize|maxbackupindex))$/i;

/** Returns true if the name, or the setting that it is a misspelling of, relates to access control or TLS. */
export function isSecuritySetting(name: string): boolean {
  if (LOGGING.test(name)) return false;
  return [name, misspeltName(name) ?? ""].some(
    (each) => TERMS.test(each) || wordsOf(each).some((word) => WORDS.test(word)),
  );
}
