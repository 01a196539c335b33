import type { X509Certificate } from "node:crypto";
import { createSecureContext, rootCertificates, type SecureContext } from "node:tls";
import { wallMs } from "../../../node/realTime.ts";
import { decodeText, readUserFileAsync } from "../../../node/textFile.ts";
import { hasIssuerCycle, parseCaBundle } from "../../../node/tlsIssuerCycles.ts";
import { selectAnchors } from "../certificationPath.ts";

/** The CA bundles of Debian, Red Hat, SUSE, and Alpine or macOS. */
const systemBundlePaths = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/ssl/cert.pem",
];

interface HttpsTrust {
  /** Trusts the CAs of Node, of the system and of the port's trust store. */
  readonly secureContext: SecureContext;
  /** False if the CA bundles have a cycle, on which the handshake of `fetch` could hang. */
  readonly canUseFetch: boolean;
}

/** Parsing the public CAs takes tens of milliseconds, so a context lasts until its store is reloaded. */
const trustByStore = new WeakMap<readonly X509Certificate[], Promise<HttpsTrust>>();

/**
 * Returns how to verify the HTTPS servers of CRLs and OCSP responders.
 *
 * DIFFERS: ZooKeeper uses the JVM's trust store, which Zabra does not have.
 */
export function getHttpsTrust(trustStore: readonly X509Certificate[]): Promise<HttpsTrust> {
  const trust = trustByStore.get(trustStore) ?? loadHttpsTrust(trustStore);
  trustByStore.set(trustStore, trust);
  return trust;
}

async function loadHttpsTrust(trustStore: readonly X509Certificate[]): Promise<HttpsTrust> {
  const paths = [process.env["NODE_EXTRA_CA_CERTS"], process.env["SSL_CERT_FILE"], ...systemBundlePaths];
  const bundles = await Promise.all(
    paths.map((path = "") =>
      readUserFileAsync(path)
        .then(decodeText)
        .catch(() => ""),
    ),
  );
  const systemCas = parseCaBundle(bundles.join(""));
  const roots: X509Certificate[] = [];
  const intermediates: X509Certificate[] = [];
  // Leave out what would close a cycle. `disableIssuerLookup` cannot reach a socket inside a proxy tunnel.
  for (const anchor of selectAnchors([...trustStore, ...systemCas], wallMs())) {
    if (anchor.checkIssued(anchor)) roots.push(anchor);
    else if (!hasIssuerCycle([...intermediates, anchor])) intermediates.push(anchor);
  }
  const ca = [...roots, ...intermediates, ...rootCertificates].map(String);
  return {
    secureContext: createSecureContext({ ca, allowPartialTrustChain: true }),
    canUseFetch: !hasIssuerCycle(systemCas),
  };
}
