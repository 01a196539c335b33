import type { X509Certificate } from "node:crypto";
import { lookup } from "node:dns/promises";
import { errorText } from "../../core/thrown.ts";
import type { EnsembleConfig } from "../../server/config/serverConfig.ts";
import { readStoreFile } from "../../server/net/clientTls.ts";
import { isMadeFor } from "../../server/tls/certificateUse.ts";
import { chooseKeys } from "../../server/tls/keyChoice.ts";
import { certificateIsFor, checkPeerName, reverseDnsLookup } from "../../server/tls/peerName.ts";
import { RevocationCheck } from "../../server/tls/revocation/revocationCheck.ts";
import { buildSecureContextOptions } from "../../server/tls/secureContext.ts";
import type { TlsRole, TlsSettings } from "../../server/tls/tlsDefaults.ts";
import { wallMs } from "../../node/realTime.ts";
import type { Finding } from "./diagnosis.ts";

/**
 * Validates this member's certificate as its peers would, assuming that they have the same settings. Startup
 * does not detect a certificate that the peers will reject. Reports at most one problem.
 */
export async function certificateFinding({ tls, addresses }: EnsembleConfig): Promise<Finding | null> {
  if (tls === null || !tls.dials) return null;
  const hosts = addresses.map(({ host }) => host);
  return (await checkRole(tls.settings, hosts, "client")) ?? checkRole(tls.settings, hosts, "server");
}

/** Checks the certificate of one role against the trust store of the opposite role. */
async function checkRole(
  settings: TlsSettings,
  hosts: readonly string[],
  role: TlsRole,
): Promise<Finding | null> {
  const nowMs = wallMs();
  const { keys } = buildSecureContextOptions(settings, readStoreFile, nowMs, role);
  const opposite = role === "client" ? "server" : "client";
  const { trusted, trustStoreName } = buildSecureContextOptions(settings, readStoreFile, nowMs, opposite);
  const [entry] = chooseKeys(keys, { use: role, nowMs });
  const [own] = entry.chain;
  const { hostnameVerification, allowReverseDnsLookup } = settings;
  const refused = (cause: string, next: string): Finding => ({
    kind: "certificate",
    weight: "refused",
    cause: `${entry.where}: ${cause}`,
    loss: "nothing; the other members refuse this one, so it finds no leader",
    next,
  });
  if (!isMadeFor(own, role) && settings.clientKeyStore !== undefined)
    return refused(
      `its certificate does not allow TLS ${role} authentication`,
      `use a certificate whose extendedKeyUsage has ${role}Auth`,
    );
  if (!isMadeFor(own, role))
    return refused(
      "its certificate is not made for both sides of a connection, and a member is now one, now the other",
      "give it one whose extendedKeyUsage has serverAuth and clientAuth, or none",
    );
  const checksName = hostnameVerification && (role === "server" || settings.clientHostnameVerification);
  if (checksName && !(await isForOne(own, hosts, allowReverseDnsLookup)))
    return refused(
      `its certificate is for ${namesOf(own)}, and the other members reach this one as ${hosts.join(", ")}`,
      `give it one that names ${hosts.join(", ")} (subjectAltName); with ssl.quorum.hostnameVerification=false on all members, names do not count`,
    );
  const check = new RevocationCheck(settings, { silenceMs: 1000 });
  if (check.isOn)
    try {
      await check.check(own, trusted);
    } catch (error) {
      return refused(
        errorText(error),
        "put a new certificate into the store, or see what the revocation check needs",
      );
    }
  if (isTrusted(entry.chain, trusted)) return null;
  return {
    kind: "certificate",
    weight: "todo",
    cause: `${entry.where}: its certificate is issued by ${oneLine(own.issuer)}, whom ssl.quorum.${trustStoreName} does not have`,
    loss: "nothing; if the other members have the same trust store, they refuse this one, and it finds no leader",
    next: "use one authority for all members, and put its certificate into the trust store of each",
  };
}

/** Returns whether the certificate is valid for any of the hosts, by hostname or by resolved IP address. */
async function isForOne(
  own: X509Certificate,
  hosts: readonly string[],
  asksReverse: boolean,
): Promise<boolean> {
  for (const host of hosts) {
    if (certificateIsFor(own, host)) return true;
    const found = await lookup(host, { all: true }).catch(() => []);
    for (const { address } of found) if (await isFor(own, address, asksReverse)) return true;
  }
  return false;
}

function isFor(own: X509Certificate, address: string, asksReverse: boolean): Promise<boolean> {
  return checkPeerName(own, address, asksReverse ? reverseDnsLookup : undefined).then(
    () => true,
    () => false,
  );
}

function isTrusted(chain: readonly X509Certificate[], trusted: readonly X509Certificate[]): boolean {
  return trusted.some((authority) =>
    chain.some(
      (link) =>
        link.fingerprint256 === authority.fingerprint256 ||
        (link.issuer === authority.subject && link.verify(authority.publicKey)),
    ),
  );
}

function namesOf({ subjectAltName, subject }: X509Certificate): string {
  const names = Array.from(
    (subjectAltName ?? "").matchAll(/(?:^|, )(?:DNS|IP Address):([^,]+)/g),
    ([, name]) => name,
  );
  return names.length === 0 ? oneLine(subject) : names.join(", ");
}

function oneLine(name: string): string {
  return name.replaceAll("\n", ", ");
}
