import { misspeltName, wordsOf } from "./similarName.ts";

/** Terms that mark a setting as security-related wherever they occur in its name. */
const TERMS =
  /sasl|kerberos|krb5|jaas|key.?(store|tab)|trust.?store|x509|cipher|ocsp|super.?(user|digest)|authenticat|authoriz|certificate|passw|encrypt|(white|allow|black|deny).?list|(client|enforce).?auth|auth.?provider|skip.?acl|^ssl|^tls/i;
/** Short terms, which count only as whole words: `author` and `oracle` are harmless. */
const WORDS = /^(ssl|m?tls|https|auth[nz]?|acls?|secure|security|certs?|crl|fips|audit|permissions?)$/;
/** Properties of logging configurations, such as `audit.logger` and `auditlog.file`. */
const LOGGING = /(\b|audit)log(ger|\.?(dir|file|level|threshold|maxfilesize|maxbackupindex))$/i;

/** Whether a setting's name, or the name that it is a misspelling of, concerns access control or TLS. */
export function isSecuritySetting(name: string): boolean {
  if (LOGGING.test(name)) return false;
  return [name, misspeltName(name) ?? ""].some(
    (each) => TERMS.test(each) || wordsOf(each).some((word) => WORDS.test(word)),
  );
}
