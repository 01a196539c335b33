import type { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { createSecureContext, rootCertificates, type SecureContext } from "node:tls";
import { preferRoots } from "../../../node/tlsIssuerCycles.ts";

/** The CA bundles of Debian, Red Hat, SUSE, and Alpine or macOS. */
const systemBundlePaths = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/ssl/cert.pem",
];

/** Parsing the public CAs takes tens of milliseconds, so a context lasts until its store is reloaded. */
const contextByTrustStore = new WeakMap<readonly X509Certificate[], Promise<SecureContext>>();

/**
 * Returns the context that verifies the HTTPS servers of CRLs and OCSP responders. It trusts the CAs of Node,
 * of the system and of `trustStore`.
 *
 * DIFFERS: ZooKeeper uses the JVM's trust store, which Zabra does not have.
 */
export function getHttpsContext(trustStore: readonly X509Certificate[]): Promise<SecureContext> {
  const context = contextByTrustStore.get(trustStore) ?? createHttpsContext(trustStore);
  contextByTrustStore.set(trustStore, context);
  return context;
}

async function createHttpsContext(trustStore: readonly X509Certificate[]): Promise<SecureContext> {
  const paths = [process.env["NODE_EXTRA_CA_CERTS"], process.env["SSL_CERT_FILE"], ...systemBundlePaths];
  const bundles = await Promise.all(paths.map((path = "") => readFile(path, "latin1").catch(() => "")));
  return createSecureContext({
    ca: [...new Set([...preferRoots([...trustStore.map(String), ...bundles]), ...rootCertificates])],
  });
}
