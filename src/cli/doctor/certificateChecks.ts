import type { X509Certificate } from "node:crypto";
import { lookup } from "node:dns/promises";
import { wallMs } from "../../node/realTime.ts";
import { readUserFile } from "../../node/textFile.ts";
import type { EnsembleConfig } from "../../server/config/serverConfig.ts";
import { selectKeys } from "../../server/tls/keySelection.ts";
import { formatSubject } from "../../server/tls/keyStore.ts";
import { isUsableFor } from "../../server/tls/keyUsageAndValidity.ts";
import { isValidForHost, reverseDnsLookup, verifyPeerHostName } from "../../server/tls/peerVerification.ts";
import { RevocationChecker } from "../../server/tls/revocation/checker.ts";
import { buildSecureContextOptions } from "../../server/tls/secureContext.ts";
import type { TlsRole, TlsSettings } from "../../server/tls/settings.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import type { Finding } from "./reportFormat.ts";

/**
 * Validates this member's certificate as its peers would, assuming that they have the same settings. Startup
 * does not detect a certificate that the peers will reject. Resolves with the first problem found, or with
 * null.
 */
export async function checkCertificate({ tls, addresses }: EnsembleConfig): Promise<Finding | null> {
  if (tls === null || !tls.isOutboundTls) return null;
  const hosts = addresses.map(({ host }) => host);
  return (
    (await checkCertificateRole(tls.settings, hosts, "client")) ??
    checkCertificateRole(tls.settings, hosts, "server")
  );
}

/**
 * Checks the client certificate against the server trust store if `role` is "client", and the server
 * certificate against the client trust store otherwise.
 */
async function checkCertificateRole(
  settings: TlsSettings,
  hosts: readonly string[],
  role: TlsRole,
): Promise<Finding | null> {
  const nowMs = wallMs();
  const { keys } = buildSecureContextOptions(settings, readUserFile, nowMs, role);
  const oppositeRole = role === "client" ? "server" : "client";
  const { trustedCertificates, trustStoreName } = buildSecureContextOptions(
    settings,
    readUserFile,
    nowMs,
    oppositeRole,
  );
  const [entry] = selectKeys(keys, { use: role, nowMs });
  const [certificate] = entry.chain;
  const { hostnameVerification, allowReverseDnsLookup } = settings;
  const createFinding = (cause: string, next: string): Finding => ({
    kind: "certificate",
    weight: "refused",
    cause: `${entry.label}: ${cause}`,
    loss: "none, but this server cannot join a quorum because the other members reject it",
    next,
  });
  if (!isUsableFor(certificate, role) && settings.clientKeyStore !== undefined)
    return createFinding(
      `the certificate does not allow TLS ${role} authentication`,
      `use a certificate whose extendedKeyUsage includes ${role}Auth`,
    );
  if (!isUsableFor(certificate, role))
    return createFinding(
      "the certificate does not allow both TLS client and server authentication, which ensemble " +
        "members require",
      "use a certificate whose extendedKeyUsage includes serverAuth and clientAuth, or that has no " +
        "extendedKeyUsage",
    );
  const shouldVerifyHostname =
    hostnameVerification && (role === "server" || settings.clientHostnameVerification);
  if (shouldVerifyHostname && !(await matchesAnyHost(certificate, hosts, allowReverseDnsLookup)))
    return createFinding(
      `the certificate is valid for ${formatCertificateNames(certificate)}, but the other members connect to this server as ` +
        `${hosts.join(", ")}`,
      `use a certificate whose subjectAltName includes ${hosts.join(", ")}, or set ` +
        "ssl.quorum.hostnameVerification=false on all members",
    );
  try {
    await new RevocationChecker(settings, { hedgeDelayMs: 1000 }).check(entry.chain, trustedCertificates);
  } catch (error) {
    return createFinding(
      getErrorMessage(error),
      "install a new certificate in the key store, or check the revocation settings",
    );
  }
  if (isTrusted(entry.chain, trustedCertificates)) return null;
  return {
    kind: "certificate",
    weight: "todo",
    cause: `${entry.label}: the certificate issuer ${formatSubject(certificate.issuer)} is not in ssl.quorum.${trustStoreName}`,
    loss:
      "none, but if the other members use the same trust store, they will reject this server and it " +
      "cannot join a quorum",
    next: "use the same CA for all members, and add the CA certificate to every member's trust store",
  };
}

/** Returns whether the certificate is valid for any of the hosts, by hostname or by resolved IP address. */
async function matchesAnyHost(
  certificate: X509Certificate,
  hosts: readonly string[],
  allowReverseLookup: boolean,
): Promise<boolean> {
  for (const host of hosts) {
    if (isValidForHost(certificate, host)) return true;
    const records = await lookup(host, { all: true }).catch(() => []);
    for (const { address } of records)
      if (await matchesAddress(certificate, address, allowReverseLookup)) return true;
  }
  return false;
}

function matchesAddress(
  certificate: X509Certificate,
  address: string,
  allowReverseLookup: boolean,
): Promise<boolean> {
  return verifyPeerHostName(certificate, address, allowReverseLookup ? reverseDnsLookup : undefined).then(
    () => true,
    () => false,
  );
}

function isTrusted(
  chain: readonly X509Certificate[],
  trustedCertificates: readonly X509Certificate[],
): boolean {
  return trustedCertificates.some((ca) =>
    chain.some(
      (certificate) =>
        certificate.fingerprint256 === ca.fingerprint256 ||
        (certificate.issuer === ca.subject && certificate.verify(ca.publicKey)),
    ),
  );
}

function formatCertificateNames({ subjectAltName, subject }: X509Certificate): string {
  const names = Array.from(
    (subjectAltName ?? "").matchAll(/(?:^|, )(?:DNS|IP Address):([^,]+)/g),
    ([, name]) => name,
  );
  return names.length === 0 ? formatSubject(subject) : names.join(", ");
}
