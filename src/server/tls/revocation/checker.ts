import type { KeyObject, X509Certificate } from "node:crypto";
import { clearTimeout, setTimeout, wallMs } from "../../../node/realTime.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import { ZabraError } from "../../../util/zabraError.ts";
import { findPath, isValidAt, type CertificateChain } from "../certificationPath.ts";
import type { TlsSettings } from "../settings.ts";
import { formatDistinguishedName, normalizeDistinguishedName, quoteSubject } from "../x500Name.ts";
import {
  parseCertificateFields,
  type CertificateFields,
  type DistributionPoint,
} from "./certificateFields.ts";
import { CrlCache } from "./crl.ts";
import { fetchUrl, type FetchUrl } from "./fetchUrl.ts";
import { buildOcspRequest, parseOcspResponse } from "./ocsp.ts";
import { formatUtcTime, type RevocationStatus } from "./status.ts";

/** Queries a CRL or an OCSP responder for a certificate's revocation status. Never rejects. */
type StatusSource = () => Promise<RevocationStatus>;

/**
 * Queries the sources in order until one returns a definitive status. If a source does not respond within
 * `hedgeDelayMs`, the following sources are queried concurrently, and the first definitive status wins.
 */
async function querySources(
  sources: readonly StatusSource[],
  hedgeDelayMs: number,
): Promise<RevocationStatus> {
  const [query, ...remainingSources] = sources;
  if (query === undefined) return { status: "unknown", detail: "" };
  const statusPromise = query();
  const earlyResult = await waitWithTimeout(statusPromise, hedgeDelayMs);
  if (earlyResult !== null && earlyResult.status !== "unknown") return earlyResult;
  const fallbackPromise = querySources(remainingSources, hedgeDelayMs);
  return earlyResult === null
    ? raceForStatus(statusPromise, fallbackPromise)
    : mergeResults(earlyResult, await fallbackPromise);
}

/** Resolves with the result, or with null if it takes longer than `timeoutMs`. */
function waitWithTimeout(
  statusPromise: Promise<RevocationStatus>,
  timeoutMs: number,
): Promise<RevocationStatus | null> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(null), timeoutMs);
    void statusPromise.then((result) => {
      clearTimeout(timer);
      resolve(result);
    });
  });
}

async function raceForStatus(
  a: Promise<RevocationStatus>,
  b: Promise<RevocationStatus>,
): Promise<RevocationStatus> {
  const firstResult = await Promise.race([a, b]);
  return firstResult.status === "unknown" ? mergeResults(await a, await b) : firstResult;
}

/** Returns the first result whose status is known. If both are unknown, combines their details. */
function mergeResults(a: RevocationStatus, b: RevocationStatus): RevocationStatus {
  if (a.status !== "unknown") return a;
  if (b.status !== "unknown") return b;
  return { status: "unknown", detail: [a.detail, b.detail].filter((detail) => detail !== "").join("; ") };
}

/**
 * Maximum time that a handshake waits for CRLs and OCSP responders. A CRL that arrives later is still cached
 * for subsequent handshakes.
 */
const defaultTimeoutMs = 30_000;
/** How long to wait for a CRL or an OCSP responder before also querying the next source. */
const defaultHedgeDelayMs = 5_000;

const unknownStatusHint =
  "the certificate must name a current CRL or OCSP responder that this server can reach";

/** Timeouts and test hooks. */
export interface RevocationOptions {
  readonly fetchUrl?: FetchUrl;
  readonly now?: () => number;
  readonly timeoutMs?: number;
  readonly hedgeDelayMs?: number;
}

/**
 * Checks whether certificates are revoked (`ssl.crl`, `ssl.ocsp`), as the JVM does for ZooKeeper. With
 * `ocsp`, queries the certificate's OCSP responder and falls back to its CRLs. With only `crl`, checks the
 * CRLs. A certificate is rejected if its status cannot be determined.
 */
export class RevocationChecker {
  readonly #settings: Pick<TlsSettings, "prefix" | "crl" | "ocsp">;
  readonly #fetchUrl: FetchUrl;
  readonly #now: () => number;
  readonly #timeoutMs: number;
  readonly #hedgeDelayMs: number;
  readonly #crlCache: CrlCache;
  /** The trust store of the latest check, whose CAs may also certify the HTTPS server of a CRL. */
  #httpsTrustStore: readonly X509Certificate[] = [];

  constructor(settings: Pick<TlsSettings, "prefix" | "crl" | "ocsp">, options: RevocationOptions = {}) {
    this.#settings = settings;
    this.#fetchUrl = options.fetchUrl ?? ((url, body) => fetchUrl(url, body, this.#httpsTrustStore));
    this.#now = options.now ?? wallMs;
    this.#timeoutMs = options.timeoutMs ?? defaultTimeoutMs;
    this.#hedgeDelayMs = options.hedgeDelayMs ?? defaultHedgeDelayMs;
    this.#crlCache = new CrlCache(this.#fetchUrl);
  }

  /**
   * Resolves if no certificate in the peer's chain is revoked. Rejects with a `ZabraError` if a certificate
   * is revoked or its status cannot be determined. Its `cause` is that certificate, if known.
   */
  async check(chain: CertificateChain, trustedCertificates: readonly X509Certificate[]): Promise<void> {
    if (!this.#settings.crl && !this.#settings.ocsp) return;
    this.#httpsTrustStore = trustedCertificates;
    const path = buildCertificationPath(chain, trustedCertificates, this.#now());
    let rejectOnTimeout: (error: ZabraError) => void = () => undefined;
    const timeoutPromise = new Promise<never>((_resolve, reject) => (rejectOnTimeout = reject));
    const timer = setTimeout(
      () =>
        rejectOnTimeout(
          this.#createError(
            `timed out after ${this.#timeoutMs / 1000} s waiting for the revocation status of ` +
              `${quoteSubject(chain[0].raw)}; ${unknownStatusHint}`,
          ),
        ),
      this.#timeoutMs,
    );
    try {
      // As in Java, start with the certificate closest to the trust anchor.
      const checks = path.reverse().map((link) => this.#checkLink(link, trustedCertificates));
      for (const pendingCheck of checks) {
        const error = await Promise.race([pendingCheck, timeoutPromise]);
        if (error !== undefined) throw error;
      }
    } finally {
      clearTimeout(timer);
    }
  }

  /** Resolves with the error that rejects a certificate, or with undefined if it is not revoked. */
  async #checkLink(
    link: CertificationPathLink,
    trustedCertificates: readonly X509Certificate[],
  ): Promise<ZabraError | undefined> {
    const { raw } = link.certificate;
    try {
      const fields = parseCertificateFields(raw);
      const crlSources = this.#getCrlSources(fields, link, trustedCertificates);
      const ocspSources = this.#settings.ocsp ? this.#getOcspSources(fields, link, trustedCertificates) : [];
      const result = await querySources([...ocspSources, ...crlSources], this.#hedgeDelayMs);
      if (result.status === "good") return undefined;
      const name = formatDistinguishedName(fields.subject);
      return result.status === "revoked"
        ? this.#createError(
            `${name} was revoked at ${formatUtcTime(result.revokedAtMs)} (${result.reason}): ${getRevocationHint(result.reason)}`,
            link.certificate,
          )
        : this.#createError(
            `cannot determine whether ${name} is revoked: ${result.detail}; ${unknownStatusHint}`,
            link.certificate,
          );
    } catch (error) {
      return this.#createError(`cannot parse the certificate: ${getErrorMessage(error)}`);
    }
  }

  #createError(reason: string, certificate?: X509Certificate): ZabraError {
    const { prefix, ocsp } = this.#settings;
    return new ZabraError(
      `its certificate failed the revocation check (${prefix}${ocsp ? "ocsp" : "crl"}=true): ${reason}`,
      "",
      { code: "ERR_TLS_PEER", cause: certificate },
    );
  }

  #getOcspSources(
    certificate: CertificateFields,
    { issuer }: CertificationPathLink,
    trustedCertificates: readonly X509Certificate[],
  ): StatusSource[] {
    const { ocspUrls } = certificate;
    if (ocspUrls.length === 0) return [createUnknownStatusSource("the certificate lists no OCSP responder")];
    const request = buildOcspRequest(certificate, parseCertificateFields(issuer.raw));
    return ocspUrls.map((url) => async () => {
      try {
        const response = await this.#fetchUrl(url, request);
        const result = await parseOcspResponse(response, certificate, issuer, this.#now(), (signer) =>
          this.#isListedInCrl({ certificate: signer, issuer, isIssuerTrusted: true }, trustedCertificates),
        );
        return result.status === "unknown"
          ? { status: "unknown", detail: `${url} ${result.detail}` }
          : result;
      } catch (error) {
        return { status: "unknown", detail: `cannot query ${url}: ${getErrorMessage(error)}` };
      }
    });
  }

  /**
   * Resolves to true if a CRL lists an OCSP responder's certificate as revoked. As in Java, an unknown status
   * counts as not revoked.
   */
  async #isListedInCrl(
    link: CertificationPathLink,
    trustedCertificates: readonly X509Certificate[],
  ): Promise<boolean> {
    const sources = this.#getCrlSources(
      parseCertificateFields(link.certificate.raw),
      link,
      trustedCertificates,
    );
    return (await querySources(sources, this.#hedgeDelayMs)).status === "revoked";
  }

  /** Returns the CRL sources in the order in which the certificate lists them. */
  #getCrlSources(
    certificate: CertificateFields,
    link: CertificationPathLink,
    trustedCertificates: readonly X509Certificate[],
  ): StatusSource[] {
    const getSignerKeys = (name: string): Iterable<KeyObject> =>
      getCrlSignerKeys(name, link, trustedCertificates);
    const sources = certificate.distributionPoints.flatMap((distributionPoint) =>
      distributionPoint.urls.map(
        (url) => () => this.#queryCrl(url, distributionPoint, certificate, getSignerKeys),
      ),
    );
    return sources.length === 0
      ? [createUnknownStatusSource("the certificate lists no CRL distribution point")]
      : sources;
  }

  async #queryCrl(
    url: string,
    distributionPoint: DistributionPoint,
    certificate: CertificateFields,
    getSignerKeys: (name: string) => Iterable<KeyObject>,
  ): Promise<RevocationStatus> {
    try {
      const crl = await this.#crlCache.get(url, this.#now());
      if (typeof crl === "string") return { status: "unknown", detail: `${url} ${crl}` };
      const result = await crl.getStatus(
        certificate,
        getSignerKeys(crl.issuer),
        distributionPoint,
        this.#now(),
      );
      return result.status === "unknown" ? { status: "unknown", detail: `${url} ${result.detail}` } : result;
    } catch (error) {
      return { status: "unknown", detail: `${url} is corrupt: ${getErrorMessage(error)}` };
    }
  }
}

/**
 * Yields the public keys that may sign a CRL whose issuer is `name`. Candidates are the certificate's issuer
 * and the trusted certificates.
 */
function* getCrlSignerKeys(
  name: string,
  { issuer, isIssuerTrusted }: CertificationPathLink,
  trustedCertificates: readonly X509Certificate[],
): Generator<KeyObject> {
  for (const candidate of [issuer, ...trustedCertificates]) {
    const { subject, canSignCrls } = parseCertificateFields(candidate.raw);
    const canSign = canSignCrls || (candidate === issuer && isIssuerTrusted);
    if (canSign && normalizeDistinguishedName(subject) === name) yield candidate.publicKey;
  }
}

function getRevocationHint(reason: string): string {
  return reason === "certificateHold" ? "ask the CA to release the hold" : "issue a new certificate";
}

function createUnknownStatusSource(detail: string): StatusSource {
  return () => Promise.resolve({ status: "unknown", detail });
}

/** A certificate and its issuer. */
interface CertificationPathLink {
  readonly certificate: X509Certificate;
  readonly issuer: X509Certificate;
  /** Whether the issuer is a trust anchor. */
  readonly isIssuerTrusted: boolean;
}

/**
 * Returns the certification path from the peer's certificate to its trust anchor. Throws if there is no path.
 * If the peer's certificate is itself trusted, the path is empty and, as in Java, revocation is not checked.
 */
function buildCertificationPath(
  chain: CertificateChain,
  trustedCertificates: readonly X509Certificate[],
  nowMs: number,
): CertificationPathLink[] {
  // The chain may still contain the expired certificate of a CA that has been renewed.
  const path =
    findPath(chain, trustedCertificates, (certificate) => isValidAt(certificate, nowMs)) ??
    findPath(chain, trustedCertificates);
  if (path === undefined) throw new Error(`the issuer of ${quoteSubject(chain[0].raw)} is unknown`);
  return path
    .slice(1)
    .map((issuer, index) => ({ certificate: path[index], issuer, isIssuerTrusted: issuer === path.at(-1) }));
}
