import { X509Certificate } from "node:crypto";
import type { AuthId } from "../../core/auth/authId.ts";
import { monotonicMs } from "../../node/realTime.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { LogRateLimiter } from "../../util/logRateLimiter.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { readStoreFile } from "../net/clientTlsStores.ts";
import { CertificateVerifier, type PeerCertificates } from "../tls/certificateVerifier.ts";
import { loadTrustStore, selectStores } from "../tls/keyStore.ts";
import type { AdminContext } from "./http/context.ts";

/** What the certificate of an HTTPS client grants. */
export interface CertificateResult {
  readonly identities: readonly AuthId[];
  /** Why a certificate grants no identity. */
  readonly error?: string;
  /** True if the certificate is from a trusted client CA, but failed a check such as the revocation check. */
  readonly isDenied?: boolean;
}

/**
 * Authenticates the AdminServer's clients by certificate. The handshake uses `ssl.quorum.*`, but as in
 * ZooKeeper, only `ssl.*` can grant an identity. The check runs whenever an identity is needed, so that a
 * health probe never waits for a CRL and a keep-alive connection does not outlast a revocation.
 */
export class CertificateAuthenticator {
  readonly #context: AdminContext;
  readonly #logLimiter = new LogRateLimiter();
  /** Used if no client port has loaded a trust store. */
  #ownVerifier: CertificateVerifier | undefined;

  constructor(context: AdminContext) {
    this.#context = context;
  }

  /** Never rejects. Logs why a certificate grants no identity. */
  async authenticate(certificates: PeerCertificates | undefined, address = ""): Promise<CertificateResult> {
    if (certificates === undefined) return { identities: [] };
    let verifier: CertificateVerifier | undefined;
    try {
      verifier = this.#getVerifier(certificates);
      return { identities: await verifier.authenticate(certificates) };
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
  #getVerifier({ handshakeTrustStore }: PeerCertificates): CertificateVerifier {
    const { clients, config } = this.#context;
    const { settings, certReload } = config.tls;
    const { trustStore, trustStoreName } = selectStores(settings, "server");
    let trustedCertificates = handshakeTrustStore;
    if (trustStore !== undefined) {
      const verifier = clients.certificateVerifier ?? (certReload ? undefined : this.#ownVerifier);
      if (verifier !== undefined) return verifier;
      const pems = loadTrustStore(trustStore, readStoreFile, settings.prefix + trustStoreName);
      trustedCertificates = pems.map((pem) => new X509Certificate(pem));
    }
    this.#ownVerifier ??= new CertificateVerifier(settings, [], {
      peer: "client",
      prefix: "ssl.",
      trustStoreName,
    });
    this.#ownVerifier.setTrustStore(trustedCertificates);
    return this.#ownVerifier;
  }
}
