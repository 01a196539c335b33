import type { X509Certificate } from "node:crypto";
import type { TlsServerOptions } from "./tlsServerOptions.ts";

import { chainSpan, isWithin, validSpan } from "./certificateUse.ts";
import type { Span } from "./certificateUse.ts";
import type { KeyStoreEntry } from "./keyStore.ts";
import { certificateIsFor } from "./peerName.ts";
import { Notice } from "../../core/zabraError.ts";
import type { TlsLog } from "./tlsServerOptions.ts";
import type { TlsPrefix } from "./tlsDefaults.ts";
import { clearInterval, setInterval, wallMs } from "../../node/realTime.ts";

/** Warning period that leaves enough time to renew a certificate: 30 days. */
const SOON_MS = 30 * 24 * 60 * 60 * 1000;
const DAY_MS = 24 * 60 * 60 * 1000;

/**
 * A larger trust store is assumed to be a bundle of public CAs, which always includes some expired
 * certificates.
 */
const OWN_TRUSTED_MAX = 10;

/** Contents of one port's key store and trust store. */
export type DatedStores = Pick<TlsServerOptions, "keys" | "trusted" | "trustStoreName" | "clientAuth">;

/**
 * Returns a warning with a suggested fix for each certificate that is outside its validity period or expires
 * within 30 days.
 */
export function dateWarnings(stores: DatedStores, prefix: TlsPrefix, nowMs: number): Notice[] {
  return [...keyWarnings(stores.keys, prefix, nowMs), ...trustWarnings(stores, prefix, nowMs)];
}

/** Checks the trust store. Skips a certificate if a valid replacement with the same subject exists. */
function trustWarnings(stores: DatedStores, prefix: TlsPrefix, nowMs: number): Notice[] {
  const { trusted, trustStoreName = "trustStore", clientAuth } = stores;
  if (clientAuth === "NONE" || trusted.length > OWN_TRUSTED_MAX) return [];
  return trusted.flatMap((certificate) => {
    const span = validSpan(certificate);
    const flaw = flawOf(span, nowMs);
    const lacksMs = isWithin(span, nowMs) ? span.untilMs : nowMs;
    const isReplaced = trusted.some(
      (other) => other.subject === certificate.subject && isWithin(validSpan(other), lacksMs),
    );
    if (flaw === null || isReplaced) return [];
    const name = certificate.subject.replaceAll("\n", ", ");
    const code = isWithin(span, nowMs) ? "ENDING_CERTIFICATE" : "OUTDATED_CERTIFICATE";
    return new Notice(
      "warn",
      `${prefix}${trustStoreName}: the certificate of ${name} ${flaw}`,
      "Add a renewed one: certificates that it has signed are refused",
      code,
    );
  });
}

/** Checks the key store. Skips a certificate if a valid replacement covers all of its names. */
function keyWarnings(entries: readonly KeyStoreEntry[], prefix: TlsPrefix, nowMs: number): Notice[] {
  return entries.flatMap((entry) => {
    const span = chainSpan(entry.chain);
    const flaw = flawOf(span, nowMs);
    if (flaw === null) return [];
    const lacksMs = isWithin(span, nowMs) ? span.untilMs : nowMs;
    const isReplaced = entries.some(
      (other) => isWithin(chainSpan(other.chain), lacksMs) && hasNamesOf(other.chain[0], entry.chain[0]),
    );
    if (isReplaced) return [];
    const isMember = prefix === "ssl.quorum.";
    const outdated = isMember ? "REFUSED_MEMBER" : "OUTDATED_CERTIFICATE";
    const who = isMember ? "the other servers" : "clients";
    return new Notice(
      "warn",
      `${entry.where}: its certificate ${flaw}`,
      `Put a renewed one into the store: ${who} refuse one that is out of date`,
      isWithin(span, nowMs) ? "ENDING_CERTIFICATE" : outdated,
    );
  });
}

/**
 * Returns the earliest expiration time among the key store's certificates that have no replacement, in
 * milliseconds since 1970. Returns Infinity if there are no certificates.
 */
export function keysEndMs(entries: readonly KeyStoreEntry[]): number {
  const dated = entries.map(({ chain }) => ({ own: chain[0], span: chainSpan(chain) }));
  const lasting = dated.filter(
    ({ own, span }) =>
      !dated.some((other) => isWithin(other.span, span.untilMs) && hasNamesOf(other.own, own)),
  );
  return Math.min(...lasting.map(({ span }) => span.untilMs));
}

function flawOf({ fromMs, untilMs }: Span, nowMs: number): string | null {
  const day = (timeMs: number): string => new Date(timeMs).toISOString().slice(0, 16).replace("T", " ");
  if (nowMs < fromMs) return `is not valid before ${day(fromMs)} UTC (is the clock right?)`;
  if (nowMs >= untilMs) return `has expired on ${day(untilMs)} UTC`;
  return untilMs - nowMs < SOON_MS ? `ends on ${day(untilMs)} UTC` : null;
}

/** Whether `certificate` is valid for all subject alternative names of `other`. */
function hasNamesOf(certificate: X509Certificate, other: X509Certificate): boolean {
  const names = (other.subjectAltName ?? "").matchAll(/(?:^|, )(?:DNS|IP Address):([^,"]+)/g);
  return Array.from(names, ([, name]) => name.replace(/^\*\./, "any.")).every((name) =>
    certificateIsFor(certificate, name),
  );
}

export interface DateReminderOptions {
  readonly prefix: TlsPrefix;
  /** Stores whose validity periods were already checked at startup. */
  readonly stores: DatedStores;
  readonly log: Pick<TlsLog, "warn">;
  /** Returns the wall clock time in milliseconds. */
  readonly now?: () => number;
}

/** Logs the {@link dateWarnings} while the server runs, repeating each warning once a day. */
export class DateReminder {
  readonly #options: DateReminderOptions;
  readonly #timer: NodeJS.Timeout;
  /** Warnings logged since the last {@link check}. */
  readonly #told: Set<string>;
  #stores: DatedStores;
  #keysEndMs: number;

  constructor(options: DateReminderOptions) {
    this.#options = options;
    this.#stores = options.stores;
    this.#keysEndMs = keysEndMs(options.stores.keys);
    this.#told = new Set(this.#warnings().map(String));
    this.#timer = setInterval(() => this.check(), DAY_MS);
    this.#timer.unref();
  }

  /** See {@link keysEndMs}. */
  get keysEndMs(): number {
    return this.#keysEndMs;
  }

  /** Switches to the reloaded stores and checks them. */
  replace(stores: DatedStores): void {
    this.#stores = stores;
    this.#keysEndMs = keysEndMs(stores.keys);
    this.#tell();
  }

  /** Logs all current warnings again. Called once a day. */
  check(): void {
    this.#told.clear();
    this.#tell();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #warnings(): Notice[] {
    const { prefix, now = wallMs } = this.#options;
    return dateWarnings(this.#stores, prefix, now());
  }

  #tell(): void {
    for (const { text } of this.#warnings()) {
      if (!this.#told.has(text)) this.#options.log.warn(text);
      this.#told.add(text);
    }
  }
}
