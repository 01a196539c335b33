import type { KeyObject, X509Certificate } from "node:crypto";
import { errorText } from "../../../core/thrown.ts";
import { clearTimeout, setTimeout, wallMs } from "../../../node/realTime.ts";
import { ZabraError } from "../../../core/zabraError.ts";
import { chainOf } from "../peerCertificate.ts";
import type { TlsSettings } from "../tlsDefaults.ts";
import { comparableName, nameRfc2253 } from "../x500Name.ts";
import { readCertificate, type CertificateFields, type ListPlace } from "./certificateFields.ts";
import { firstToTell, type Source } from "./firstToTell.ts";
import { ListCache } from "./listCache.ts";
import { ocspQuestion, readOcspAnswer } from "./ocspMessages.ts";
import { readUrl, type ReadUrl } from "./readUrl.ts";
import { timeText, type Verdict } from "./verdict.ts";

/**
 * Maximum time that a handshake waits for CRLs and OCSP responders. Late responses are still used for
 * subsequent handshakes.
 */
const patienceMsDefault = 30_000;
/** How long to wait for a CRL or an OCSP responder before also querying the next source. */
const silenceMsDefault = 5_000;

/** Timeouts and test hooks. */
export interface RevocationSeams {
  readonly read?: ReadUrl;
  readonly now?: () => number;
  readonly patienceMs?: number;
  readonly silenceMs?: number;
}

/**
 * Checks whether certificates are revoked (`ssl.crl`, `ssl.ocsp`), as Java does for the ZooKeeper server.
 * With `ocsp`, it queries the responder named in the certificate and falls back to the certificate's CRLs.
 * With only `crl`, it checks only the CRLs. A certificate is rejected if its status cannot be determined.
 */
export class RevocationCheck {
  readonly #settings: Pick<TlsSettings, "prefix" | "crl" | "ocsp">;
  readonly #read: ReadUrl;
  readonly #now: () => number;
  readonly #patienceMs: number;
  readonly #silenceMs: number;
  readonly #lists: ListCache;

  constructor(settings: Pick<TlsSettings, "prefix" | "crl" | "ocsp">, replaced: RevocationSeams = {}) {
    this.#settings = settings;
    this.#read = replaced.read ?? readUrl;
    this.#now = replaced.now ?? wallMs;
    this.#patienceMs = replaced.patienceMs ?? patienceMsDefault;
    this.#silenceMs = replaced.silenceMs ?? silenceMsDefault;
    this.#lists = new ListCache(this.#read);
  }

  /** Whether any revocation check is enabled. */
  get isOn(): boolean {
    return this.#settings.crl || this.#settings.ocsp;
  }

  /**
   * Resolves if no certificate in the peer's chain is revoked. Otherwise rejects with a `ZabraError` that
   * names the certificate and gives the revocation details or the sources that could not be queried.
   */
  async check(certificate: X509Certificate, trusted: readonly X509Certificate[]): Promise<void> {
    if (!this.isOn) return;
    const [own, ...sent] = chainOf(certificate);
    const path = issuerPath(own, sent, trusted);
    let isLate: (error: ZabraError) => void = () => undefined;
    const late = new Promise<never>((_resolve, reject) => (isLate = reject));
    const timer = setTimeout(
      () => isLate(this.#refusal(`nobody has said in ${this.#patienceMs / 1000} s whether it is revoked`)),
      this.#patienceMs,
    );
    try {
      // Java starts with the certificate closest to the trust anchor.
      const refusals = path.reverse().map((issued) => this.#whyRefused(issued, trusted));
      for (const refusal of refusals) {
        const why = await Promise.race([refusal, late]);
        if (why !== undefined) throw this.#refusal(why);
      }
    } finally {
      clearTimeout(timer);
    }
  }

  /** Resolves with the reason for rejecting a certificate, or with undefined if it is not revoked. */
  async #whyRefused(issued: Issued, trusted: readonly X509Certificate[]): Promise<string | undefined> {
    const { raw } = issued.certificate;
    try {
      const fields = readCertificate(raw);
      const lists = this.#listSources(fields, issued, trusted);
      const responders = this.#settings.ocsp ? this.#responderSources(fields, issued, trusted) : [];
      const verdict = await firstToTell([...responders, ...lists], this.#silenceMs);
      if (verdict.is === "good") return undefined;
      const name = nameRfc2253(fields.subject);
      return verdict.is === "revoked"
        ? `${name} was revoked at ${timeText(verdict.atMs)} (${verdict.reason}): ${remedyOf(verdict.reason)}`
        : `nobody can tell whether ${name} is revoked: ${verdict.why}`;
    } catch (error) {
      return `it cannot be read: ${errorText(error)}`;
    }
  }

  #refusal(why: string): ZabraError {
    const { prefix, ocsp } = this.#settings;
    return new ZabraError(
      `its certificate is refused by ${prefix}${ocsp ? "ocsp" : "crl"}=true: ${why}`,
      "",
      { code: "ERR_TLS_PEER" },
    );
  }

  #responderSources(
    certificate: CertificateFields,
    { issuer }: Issued,
    trusted: readonly X509Certificate[],
  ): Source[] {
    const { ocspUrls } = certificate;
    if (ocspUrls.length === 0) return [nobody("it names no OCSP responder")];
    const question = ocspQuestion(certificate, readCertificate(issuer.raw));
    return ocspUrls.map((url) => async () => {
      try {
        const answer = await this.#read(url, question);
        const verdict = await readOcspAnswer(answer, certificate, issuer, this.#now(), (signer) =>
          this.#isOnList({ certificate: signer, issuer, isTrusted: true }, trusted),
        );
        return verdict.is === "unknown" ? { is: "unknown", why: `${url} ${verdict.why}` } : verdict;
      } catch (error) {
        return { is: "unknown", why: `${url} cannot be asked: ${errorText(error)}` };
      }
    });
  }

  /**
   * Whether a responder's certificate is listed in a CRL. As in Java, the responder is accepted if its status
   * cannot be determined.
   */
  async #isOnList(issued: Issued, trusted: readonly X509Certificate[]): Promise<boolean> {
    const sources = this.#listSources(readCertificate(issued.certificate.raw), issued, trusted);
    return (await firstToTell(sources, this.#silenceMs)).is === "revoked";
  }

  /** Returns the CRL sources in the order in which the certificate lists them. */
  #listSources(
    certificate: CertificateFields,
    issued: Issued,
    trusted: readonly X509Certificate[],
  ): Source[] {
    const signers = (name: string): Iterable<KeyObject> => keysOfSigners(name, issued, trusted);
    const sources = certificate.listPlaces.flatMap((place) =>
      place.urls.map((url) => () => this.#askList(url, place, certificate, signers)),
    );
    return sources.length === 0 ? [nobody("it names no revocation list")] : sources;
  }

  async #askList(
    url: string,
    place: ListPlace,
    certificate: CertificateFields,
    signers: (name: string) => Iterable<KeyObject>,
  ): Promise<Verdict> {
    try {
      const list = await this.#lists.get(url, this.#now());
      if (typeof list === "string") return { is: "unknown", why: `${url} ${list}` };
      const verdict = await list.find(certificate, signers(list.issuer), place, this.#now());
      return verdict.is === "unknown" ? { is: "unknown", why: `${url} ${verdict.why}` } : verdict;
    } catch (error) {
      return { is: "unknown", why: `${url} is damaged: ${errorText(error)}` };
    }
  }
}

/**
 * Yields the public keys that may sign CRLs under the given name, taken from the issuer and the trusted
 * certificates.
 */
function* keysOfSigners(
  name: string,
  { issuer, isTrusted }: Issued,
  trusted: readonly X509Certificate[],
): Generator<KeyObject> {
  for (const one of [issuer, ...trusted]) {
    const { subject, signsLists } = readCertificate(one.raw);
    const maySign = signsLists || (one === issuer && isTrusted);
    if (maySign && comparableName(subject) === name) yield one.publicKey;
  }
}

function remedyOf(reason: string): string {
  return reason === "certificateHold" ? "ask its authority to release it" : "give it a new one";
}

function nobody(why: string): Source {
  return () => Promise.resolve({ is: "unknown", why });
}

/** Maximum length of the path to a trusted certificate. */
const stepsMax = 10;

/** A certificate and its issuer. */
interface Issued {
  readonly certificate: X509Certificate;
  readonly issuer: X509Certificate;
  /** Whether the issuer is a trust anchor. */
  readonly isTrusted: boolean;
}

/**
 * Returns the certification path from the peer to its trust anchor, starting with the peer's certificate. The
 * path is empty if the trust store contains the peer's certificate, in which case revocation is not checked,
 * as in Java. Throws if there is no path.
 *
 * @param sent The certificates that the peer sent, in any order.
 */
function issuerPath(
  own: X509Certificate,
  sent: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): Issued[] {
  const path: Issued[] = [];
  const isTrusted = ({ fingerprint256 }: X509Certificate): boolean =>
    trusted.some((one) => one.fingerprint256 === fingerprint256);
  for (let certificate = own; !isTrusted(certificate);) {
    const hasIssued = (one: X509Certificate): boolean =>
      certificate.checkIssued(one) && certificate.verify(one.publicKey);
    const anchor = trusted.find(hasIssued);
    const issuer = anchor ?? sent.find(hasIssued);
    if (issuer === undefined || path.length === stepsMax) throw new Error("its issuer is not known");
    path.push({ certificate, issuer, isTrusted: anchor !== undefined });
    certificate = issuer;
  }
  return path;
}
