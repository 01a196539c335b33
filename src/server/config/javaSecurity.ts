/**
 * Suggested replacements for the properties that configure Java's built-in certificate validation and
 * authentication.
 */
const replacements: readonly (readonly [RegExp, string])[] = [
  [
    /^ocsp\.enable$/,
    "write ssl.ocsp=true, and ssl.quorum.ocsp=true for the members, to ask the responders that certificates name",
  ],
  [
    /^com\.sun\.(net\.ssl\.checkRevocation|security\.enableCRLDP)$/,
    "write ssl.crl=true, and ssl.quorum.crl=true for the members, to read the lists that certificates name",
  ],
  [/^ocsp\./, "only the responders that certificates name themselves are asked (ssl.ocsp=true)"],
  [/^javax\.net\.ssl\.(key|trust)Store/, "write ssl.keyStore.* and ssl.trustStore.* into zoo.cfg"],
  [
    /^(sun|com\.sun)\.security\.(krb5|jgss)\..*debug$/i,
    "the variable KRB5_TRACE=/dev/stderr shows the same here",
  ],
  [/^java\.security\.krb5\.(realm|kdc)$/, "write it into krb5.conf"],
  [/^jdk\.tls\..*protocols$/i, "write ssl.enabledProtocols"],
];

const isJavas =
  /^(ocsp|com\.sun\.(security|net\.ssl)|sun\.security|jdk\.(tls|security)|javax\.net|java\.security)\./;

/**
 * Explains why a JVM security property has no effect in Zabra. Returns undefined for all other properties and
 * for values that disable a feature.
 */
export function javaSecurityAdvice(property: string, value: string): string | undefined {
  if (!isJavas.test(property) || /^(false|)$/i.test(value)) return undefined;
  const found = replacements.find(([names]) => names.test(property));
  return `it belongs to Java's own security, and no JVM runs here${found === undefined ? "" : `; ${found[1]}`}`;
}
