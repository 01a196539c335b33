import { isIP } from "node:net";
import { checkServerIdentity as checkWithNode, type PeerCertificate } from "node:tls";

/**
 * Whether a certificate matches a host name, by the rules of ZooKeeper's ZKHostnameVerifier. `*` matches
 * within one label. OpenSSL and Node also require two labels after the wildcard, which excludes the short
 * names of Kubernetes pods. A trailing dot is ignored.
 *
 * @param altNames The subject alternative names, as Node prints them. Node escapes commas inside a name.
 * @param commonName Used only if the certificate has no DNS or IP alternative name.
 */
export function matchesHostName(host: string, altNames = "", commonName = ""): boolean {
  const patterns = hasHostAltNames(altNames)
    ? altNames.split(", ").flatMap((entry) => (entry.startsWith("DNS:") ? [entry.slice(4)] : []))
    : [commonName];
  const name = normalizeName(host);
  return name !== "" && patterns.some((pattern) => matchesPattern(name, normalizeName(pattern)));
}

/** Whether subject alternative names, as Node prints them, include a DNS name or an IP address. */
export function hasHostAltNames(altNames = ""): boolean {
  return /(^|, )(DNS|IP Address):/.test(altNames);
}

function normalizeName(name: string): string {
  return name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()).replace(/\.$/, "");
}

function matchesPattern(name: string, pattern: string): boolean {
  const wildcardIndex = pattern.indexOf("*");
  if (wildcardIndex < 0) return name === pattern;
  const suffix = pattern.slice(wildcardIndex + 1);
  const rest = name.slice(wildcardIndex);
  return (
    name.startsWith(pattern.slice(0, wildcardIndex)) &&
    rest.endsWith(suffix) &&
    !rest.slice(0, rest.length - suffix.length).includes(".")
  );
}

/** Like Node's `checkServerIdentity`, but also accepts the host names that ZooKeeper's client accepts. */
export function checkServerIdentity(host: string, certificate: PeerCertificate): Error | undefined {
  const error = checkWithNode(host, certificate);
  if (error === undefined || isIP(host) !== 0) return error;
  const commonName = [certificate.subject?.CN].flat().at(-1);
  return matchesHostName(host, certificate.subjectaltname, commonName) ? undefined : error;
}
