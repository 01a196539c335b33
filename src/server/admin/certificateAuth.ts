import { X509Certificate } from "node:crypto";
import type { AuthId } from "../../core/auth/authId.ts";
import { monotonicMs } from "../../node/realTime.ts";
import { readUserFile } from "../../node/textFile.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { LogRateLimiter } from "../../util/logRateLimiter.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import type { ServerConfig } from "../config/serverConfig.ts";
import { isTlsEnabled } from "../net/clientTlsStores.ts";
import { CertReloader } from "../tls/certificateReload.ts";
import { CertificateVerifier, type PeerCertificates } from "../tls/certificateVerifier.ts";
import { loadTrustStore, selectStores } from "../tls/keyStore.ts";
import type { ReadFile } from "../tls/storeContent.ts";
import type { AdminContext } from "./http/context.ts";

/** What the certificate of an HTTPS client grants. */
export interface CertificateResult {
  readonly identities: readonly AuthId[];
  /** Why a certificate grants no identity. */
  readonly error?: string;
  /** True if the certificate is from a trusted client CA, but failed a check such as the revocation check. */
  readonly isDenied?: boolean;
}

/** Whether the AdminServer needs the client trust store although no client port loads it. */
function isOnlyTrustStoreUser(config: ServerConfig): boolean {
  return config.admin?.tls?.settings.clientAuth === "NEED" && !isTlsEnabled(config);
}

/** Throws ZabraError if the store is unusable. */
function loadClientTrustStore({ tls: { settings } }: ServerConfig, readFile: ReadFile): X509Certificate[] {
  const { trustStore, trustStoreName } = selectStores(settings, "server");
  if (trustStore === undefined) return [];
  return loadTrustStore(trustStore, readFile, settings.prefix + trustStoreName).map(
    (pem) => new X509Certificate(pem),
  );
}

function createStoreWarning(error: unknown, { tls }: ServerConfig): Notice {
  return new Notice(
    "warn",
    `the AdminServer grants no x509 identities: ${getErrorMessage(error)}`,
    `fix the trust store${tls.certReload ? "" : " and restart the server"}`,
  );
}

/** Returns the warnings that `CertificateAuthenticator.start` would log. */
export function checkIdentityTrustStore(config: ServerConfig): Notice[] {
  try {
    if (isOnlyTrustStoreUser(config)) loadClientTrustStore(config, readUserFile);
    return [];
  } catch (error) {
    return [createStoreWarning(error, config)];
  }
}

/**
 * Authenticates the AdminServer's clients by certificate. The handshake uses `ssl.quorum.*`, but as in
 * ZooKeeper, only `ssl.*` can grant an identity. The check runs whenever an identity is needed, so that a
 * health probe never waits for a CRL and a keep-alive connection loses its identity when a certificate
 * expires, is revoked or is no longer trusted.
 */
export class CertificateAuthenticator {
  readonly #context: AdminContext;
  readonly #logLimiter = new LogRateLimiter();
  /** Used if no client port has loaded a trust store. */
  #ownVerifier: CertificateVerifier | undefined;
  #reloader: CertReloader | undefined;
  /** Set until the trust store has been loaded successfully. */
  #storeWarning: Notice | undefined;

  constructor(context: AdminContext) {
    this.#context = context;
  }

  /** Loads the client trust store unless a client port does. Logs a warning if the store is unusable. */
  start(): void {
    if (isOnlyTrustStoreUser(this.#context.config)) this.#ownVerifier = this.#createVerifier();
  }

  close(): void {
    this.#reloader?.close();
  }

  /** Never rejects. Logs why a certificate grants no identity. */
  async authenticate(certificates: PeerCertificates | undefined, address = ""): Promise<CertificateResult> {
    if (certificates === undefined) return { identities: [] };
    let verifier: CertificateVerifier | undefined;
    try {
      verifier = this.#getVerifier(certificates);
      await certificates.handshakeVerifier.reauthenticate(certificates);
      return { identities: await verifier.reauthenticate(certificates) };
    } catch (cause) {
      const error = `the client at ${address} has no x509 identity: ${getErrorMessage(cause)}`;
      const omitted = this.#logLimiter.tryAcquire(error, monotonicMs());
      if (omitted !== null) this.#context.log.warn({ omitted }, `AdminServer: ${error}`);
      const isUntrusted =
        verifier === undefined || (cause instanceof ZabraError && cause.key === "trustStore");
      return { identities: [], error, isDenied: !isUntrusted };
    }
  }

  /**
   * Throws if the client trust store is unusable.
   *
   * DIFFERS: Without a client trust store, the quorum trust store grants identities. ZooKeeper grants none.
   */
  #getVerifier({ handshakeVerifier }: PeerCertificates): CertificateVerifier {
    const { clients, config } = this.#context;
    const hasTrustStore = selectStores(config.tls.settings, "server").trustStore !== undefined;
    if (hasTrustStore && clients.certificateVerifier !== undefined) return clients.certificateVerifier;
    this.#ownVerifier ??= this.#createVerifier();
    if (this.#storeWarning !== undefined) throw new Error(this.#storeWarning.text);
    if (!hasTrustStore) this.#ownVerifier.setTrustStore(handshakeVerifier.trustStore);
    return this.#ownVerifier;
  }

  #createVerifier(): CertificateVerifier {
    const { config, log } = this.#context;
    const { settings, certReload } = config.tls;
    const { trustStoreName } = selectStores(settings, "server");
    const verifier = new CertificateVerifier(settings, [], {
      peer: "client",
      prefix: "ssl.",
      trustStoreName,
    });
    const load = (readFile: ReadFile): void => {
      verifier.setTrustStore(loadClientTrustStore(config, readFile));
      this.#storeWarning = undefined;
    };
    this.#reloader = new CertReloader(
      { settings: { ...settings, keyStore: undefined }, readFile: readUserFile, isOn: certReload, log },
      load,
    );
    try {
      load(readUserFile);
    } catch (error) {
      this.#storeWarning = createStoreWarning(error, config);
      log.warn(this.#storeWarning.text);
    }
    return verifier;
  }
}
