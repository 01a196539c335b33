import type { X509Certificate } from "node:crypto";
import { clearInterval, setInterval, wallMs } from "../../node/realTime.ts";
import { Notice } from "../../util/zabraError.ts";
import { formatSubject, type KeyStoreEntry } from "./keyStore.ts";
import {
  getChainValidityPeriod,
  getValidityPeriod,
  isWithinPeriod,
  type ValidityPeriod,
} from "./keyUsageAndValidity.ts";
import { isValidForHost } from "./peerVerification.ts";
import type { TlsPrefix } from "./settings.ts";
import type { TlsLog, TlsServerOptions } from "./types.ts";

/** How long before a certificate expires to start warning: 30 days, which leaves time to renew it. */
const EXPIRY_WARNING_MS = 30 * 24 * 60 * 60 * 1000;
const DAY_MS = 24 * 60 * 60 * 1000;

/**
 * Maximum number of trusted certificates to check for expiry. A larger trust store is assumed to be a bundle
 * of public CAs, which always includes some expired certificates.
 */
const maxPrivateTrustStoreSize = 10;

/** Contents of one port's key store and trust store. */
export type MonitoredStores = Pick<
  TlsServerOptions,
  "keys" | "trustedCertificates" | "trustStoreName" | "clientAuth"
>;

/**
 * Returns a warning with a suggested fix for each certificate that is outside its validity period or expires
 * within 30 days.
 */
export function getExpiryWarnings(stores: MonitoredStores, prefix: TlsPrefix, nowMs: number): Notice[] {
  return [
    ...getKeyStoreWarnings(stores.keys, prefix, nowMs),
    ...getTrustStoreWarnings(stores, prefix, nowMs),
  ];
}

/**
 * Returns expiry warnings for the trust store. Skips a certificate if a valid replacement with the same
 * subject exists.
 */
function getTrustStoreWarnings(stores: MonitoredStores, prefix: TlsPrefix, nowMs: number): Notice[] {
  const { trustedCertificates, trustStoreName = "trustStore", clientAuth } = stores;
  if (clientAuth === "NONE" || trustedCertificates.length > maxPrivateTrustStoreSize) return [];
  return trustedCertificates.flatMap((certificate) => {
    const validity = getValidityPeriod(certificate);
    const problem = describeValidityProblem(validity, nowMs);
    const replacementTimeMs = isWithinPeriod(validity, nowMs) ? validity.untilMs : nowMs;
    const isReplaced = trustedCertificates.some(
      (other) =>
        other.subject === certificate.subject && isWithinPeriod(getValidityPeriod(other), replacementTimeMs),
    );
    if (problem === null || isReplaced) return [];
    const name = formatSubject(certificate.subject);
    const code = isWithinPeriod(validity, nowMs) ? "ENDING_CERTIFICATE" : "OUTDATED_CERTIFICATE";
    return new Notice(
      "warn",
      `${prefix}${trustStoreName}: the certificate of ${name} ${problem}`,
      "Add a renewed certificate to the trust store, because certificates are rejected while their CA " +
        "is outside its validity period",
      code,
      certificate.fingerprint256,
    );
  });
}

/**
 * Returns expiry warnings for the key store. Skips a certificate if a valid replacement covers all of its
 * names.
 */
function getKeyStoreWarnings(entries: readonly KeyStoreEntry[], prefix: TlsPrefix, nowMs: number): Notice[] {
  return entries.flatMap((entry) => {
    const validity = getChainValidityPeriod(entry.chain);
    const problem = describeValidityProblem(validity, nowMs);
    if (problem === null) return [];
    const replacementTimeMs = isWithinPeriod(validity, nowMs) ? validity.untilMs : nowMs;
    const isReplaced = entries.some(
      (other) =>
        isWithinPeriod(getChainValidityPeriod(other.chain), replacementTimeMs) &&
        coversAllNames(other.chain[0], entry.chain[0]),
    );
    if (isReplaced) return [];
    const isQuorumStore = prefix === "ssl.quorum.";
    const invalidCode = isQuorumStore ? "REFUSED_MEMBER" : "OUTDATED_CERTIFICATE";
    const peers = isQuorumStore ? "the other servers" : "clients";
    return new Notice(
      "warn",
      `${entry.label}: the certificate ${problem}`,
      `Add a renewed certificate to the key store, because ${peers} reject certificates outside their ` +
        "validity period",
      isWithinPeriod(validity, nowMs) ? "ENDING_CERTIFICATE" : invalidCode,
      entry.chain[0].fingerprint256,
    );
  });
}

/**
 * Returns the earliest expiration time in the key store, in milliseconds since 1970, ignoring certificates
 * for which the store has a replacement. Returns Infinity if there are no certificates.
 */
export function getEarliestExpiryMs(entries: readonly KeyStoreEntry[]): number {
  const certificates = entries.map(({ chain }) => ({
    leaf: chain[0],
    validity: getChainValidityPeriod(chain),
  }));
  const unreplacedCertificates = certificates.filter(
    ({ leaf, validity }) =>
      !certificates.some(
        (other) => isWithinPeriod(other.validity, validity.untilMs) && coversAllNames(other.leaf, leaf),
      ),
  );
  return Math.min(...unreplacedCertificates.map(({ validity }) => validity.untilMs));
}

function describeValidityProblem({ fromMs, untilMs }: ValidityPeriod, nowMs: number): string | null {
  const formatTime = (timeMs: number): string =>
    new Date(timeMs).toISOString().slice(0, 16).replace("T", " ");
  if (nowMs < fromMs) return `is not valid before ${formatTime(fromMs)} UTC (check the system clock)`;
  if (nowMs >= untilMs) return `expired on ${formatTime(untilMs)} UTC`;
  return untilMs - nowMs < EXPIRY_WARNING_MS ? `expires on ${formatTime(untilMs)} UTC` : null;
}

/** Whether `certificate` is valid for all subject alternative names of `other`. */
function coversAllNames(certificate: X509Certificate, other: X509Certificate): boolean {
  const names = (other.subjectAltName ?? "").matchAll(/(?:^|, )(?:DNS|IP Address):([^,"]+)/g);
  return Array.from(names, ([, name]) => name.replace(/^\*\./, "any.")).every((name) =>
    isValidForHost(certificate, name),
  );
}

export interface ExpiryMonitorOptions {
  readonly prefix: TlsPrefix;
  /** Stores whose validity periods were already checked at startup. */
  readonly stores: MonitoredStores;
  readonly log: Pick<TlsLog, "warn">;
  /** Returns the wall clock time in milliseconds. */
  readonly now?: () => number;
}

/** Logs certificate expiry warnings while the server runs, repeating each warning once a day. */
export class ExpiryMonitor {
  readonly #options: ExpiryMonitorOptions;
  readonly #timer: NodeJS.Timeout;
  /** Warnings logged since the last {@link check}. */
  readonly #loggedWarnings: Set<string>;
  #stores: MonitoredStores;
  #earliestExpiryMs: number;

  constructor(options: ExpiryMonitorOptions) {
    this.#options = options;
    this.#stores = options.stores;
    this.#earliestExpiryMs = getEarliestExpiryMs(options.stores.keys);
    this.#loggedWarnings = new Set(this.#getWarnings().map(String));
    this.#timer = setInterval(() => this.check(), DAY_MS);
    this.#timer.unref();
  }

  /** The earliest expiration time in the key store; see {@link getEarliestExpiryMs}. */
  get earliestExpiryMs(): number {
    return this.#earliestExpiryMs;
  }

  /** Switches to the reloaded stores and checks them. */
  replaceStores(stores: MonitoredStores): void {
    this.#stores = stores;
    this.#earliestExpiryMs = getEarliestExpiryMs(stores.keys);
    this.#logNewWarnings();
  }

  /** Logs all current warnings again. Called once a day. */
  check(): void {
    this.#loggedWarnings.clear();
    this.#logNewWarnings();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #getWarnings(): Notice[] {
    const { prefix, now = wallMs } = this.#options;
    return getExpiryWarnings(this.#stores, prefix, now());
  }

  #logNewWarnings(): void {
    for (const { text } of this.#getWarnings()) {
      if (!this.#loggedWarnings.has(text)) this.#options.log.warn(text);
      this.#loggedWarnings.add(text);
    }
  }
}
