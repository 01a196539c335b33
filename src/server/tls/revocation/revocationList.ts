import type { KeyObject } from "node:crypto";
import { DER_SEQUENCE, DerError, DerReader, isTimeNext, readTimeMs } from "../derReader.ts";
import { comparableName } from "../x500Name.ts";
import {
  DER_BIT_STRING,
  isTrue,
  readExtensions,
  readPointNames,
  readGeneralNames,
  type CertificateFields,
  type ListPlace,
  type DerExtension,
} from "./certificateFields.ts";
import { isSignedBy, type SignedBytes } from "./signedBy.ts";
import { outOfDate, reasonName, type Verdict } from "./verdict.ts";

/** The scope that a CRL declares (RFC 5280, 5.2.5, issuingDistributionPoint). */
interface ListScope {
  readonly names: readonly string[];
  readonly onlyUsers: boolean;
  readonly onlyAuthorities: boolean;
  readonly isPartial: boolean;
  /** Whether this is an indirect CRL, which covers certificates from several issuers. */
  readonly isIndirect: boolean;
  readonly onlyAttributes: boolean;
}

const wholeScope: ListScope = {
  names: [],
  onlyUsers: false,
  onlyAuthorities: false,
  isPartial: false,
  isIndirect: false,
  onlyAttributes: false,
};

/**
 * A certificate revocation list (RFC 5280, 5). The entries are kept in their encoded form: a CRL with 100,000
 * entries uses 4 MB, and a lookup takes about a millisecond.
 */
export class RevocationList {
  /** The CRL issuer, normalized by `comparableName`. */
  readonly issuer: string;
  readonly #signature: SignedBytes;
  readonly #fromMs: number;
  readonly #untilMs: number | undefined;
  readonly #entries: Uint8Array;
  readonly #scope: ListScope;
  /** OID of an unsupported critical extension, if any. */
  readonly #strange: string | undefined;
  /** Cached signature verification results, by public key. */
  readonly #checked = new Map<string, boolean>();

  /** Parses a DER- or PEM-encoded CRL. Throws DerError. */
  constructor(file: Uint8Array) {
    const list = new DerReader(withoutArmour(file)).enter();
    const { content, whole } = list.read(DER_SEQUENCE);
    const algorithm = list.read(DER_SEQUENCE).content;
    this.#signature = { signed: whole, algorithm, signature: list.read(DER_BIT_STRING).content.subarray(1) };
    const tbs = new DerReader(content);
    tbs.readIf(0x02); // version
    tbs.read(DER_SEQUENCE); // signature algorithm
    const issuer = tbs.read(DER_SEQUENCE).whole;
    this.issuer = comparableName(issuer);
    this.#fromMs = readTimeMs(tbs);
    this.#untilMs = isTimeNext(tbs) ? readTimeMs(tbs) : undefined;
    this.#entries = tbs.readIf(DER_SEQUENCE)?.content ?? new Uint8Array();
    const extensions = tbs.done ? [] : readExtensions(tbs.enter(0xa0).enter());
    const scope = extensions.find(({ oid }) => oid === scopeOid);
    this.#scope = scope === undefined ? wholeScope : readScope(new DerReader(scope.value).enter(), issuer);
    this.#strange = extensions.find(({ oid, isCritical }) => isCritical && oid !== scopeOid)?.oid;
  }

  /**
   * Looks up a certificate's revocation status in this CRL.
   *
   * @param signerKeys Public keys that are authorized to sign the CRL.
   * @param place The certificate's distribution point for this CRL.
   */
  async find(
    certificate: CertificateFields,
    signerKeys: Iterable<KeyObject>,
    place: ListPlace,
    nowMs: number,
  ): Promise<Verdict> {
    const why = this.#unfit(certificate, place) ?? this.#outOfDate(nowMs);
    if (why !== undefined) return { is: "unknown", why };
    if (!(await this.#isSignedByOneOf(signerKeys)))
      return { is: "unknown", why: "has a signature of somebody who may not sign it" };
    const issuers = { signer: this.issuer, wanted: comparableName(certificate.issuer) };
    const entry = findEntry(this.#entries, certificate.serial, this.#scope.isIndirect ? issuers : null);
    const found = entry === undefined ? undefined : readEntry(entry);
    if (found !== undefined && found.atMs <= nowMs) return { is: "revoked", ...found };
    const isPartial = place.isPartial || this.#scope.isPartial;
    return isPartial ? { is: "unknown", why: "only has some reasons for a revocation" } : { is: "good" };
  }

  /** Returns the reason why this CRL does not apply to a certificate, or undefined if it applies. */
  #unfit({ issuer, isAuthority }: CertificateFields, { names, signers }: ListPlace): string | undefined {
    const scope = this.#scope;
    const mayIssue = signers ?? [comparableName(issuer)];
    if (!mayIssue.includes(this.issuer)) return "is the list of another issuer";
    if (signers !== null && !scope.isIndirect) return "only has certificates of who signs it";
    if (scope.onlyAttributes || (isAuthority ? scope.onlyUsers : scope.onlyAuthorities))
      return "is a list for other certificates";
    // An unnamed distribution point is identified by the name of its CRL issuer.
    const places = names.length > 0 ? names : (signers ?? names);
    if (scope.names.length > 0 && !scope.names.some((name) => places.includes(name)))
      return "is the list of another place";
    if (this.#strange !== undefined) return `has the unknown extension ${this.#strange}, which is critical`;
    return undefined;
  }

  /** As in Java, a CRL must specify nextUpdate (RFC 5280, 5.1.2.5). */
  #outOfDate(nowMs: number): string | undefined {
    return this.#untilMs === undefined
      ? "does not say until when it holds: its authority must give it a nextUpdate"
      : outOfDate(this.#fromMs, this.#untilMs, nowMs);
  }

  async #isSignedByOneOf(keys: Iterable<KeyObject>): Promise<boolean> {
    for (const key of keys) if (await this.#isSignedBy(key)) return true;
    return false;
  }

  async #isSignedBy(key: KeyObject): Promise<boolean> {
    const id = key.export({ type: "spki", format: "der" }).toString("latin1");
    const known = this.#checked.get(id);
    if (known !== undefined) return known;
    const isRight = await isSignedBy(key, this.#signature);
    this.#checked.set(id, isRight);
    return isRight;
  }
}

const scopeOid = "2.5.29.28";

function readScope(point: DerReader, issuer: Uint8Array): ListScope {
  const name = point.readIf(0xa0);
  const { names } = readPointNames(name === undefined ? undefined : new DerReader(name.content), issuer);
  const isSet = (tag: number): boolean => isTrue(point.readIf(tag));
  const onlyUsers = isSet(0x81);
  const onlyAuthorities = isSet(0x82);
  const isPartial = point.readIf(0x83) !== undefined;
  const isIndirect = isSet(0x84);
  return { names, onlyUsers, onlyAuthorities, isPartial, isIndirect, onlyAttributes: isSet(0x85) };
}

/** Decodes PEM to DER if necessary. Some servers send PEM even though RFC 5280 requires DER. */
function withoutArmour(file: Uint8Array): Uint8Array {
  if (file.at(0) === DER_SEQUENCE) return file;
  const text = Buffer.from(file.buffer, file.byteOffset, file.length).toString("latin1");
  const inner = /-----BEGIN X509 CRL-----([\s\S]*?)-----END X509 CRL-----/.exec(text)?.[1];
  if (inner === undefined) throw new DerError("no revocation list");
  return Buffer.from(inner, "base64");
}

const REASON_CODE = "2.5.29.21";
const CERTIFICATE_ISSUER = "2.5.29.29";

/**
 * The issuers involved in an indirect CRL lookup: the CRL issuer, and the issuer of the certificate being
 * looked up.
 */
interface ListedIssuers {
  readonly signer: string;
  readonly wanted: string;
}

/**
 * Returns the entry for a serial number. Skips from entry to entry using the length fields, because a CRL may
 * have a million entries.
 *
 * @param issuers Set for an indirect CRL, in which the same serial number may appear once per issuer. An
 *   entry belongs to the issuer that it names, or otherwise to the issuer of the previous entry (RFC 5280,
 *   5.3.3).
 */
function findEntry(
  entries: Uint8Array,
  serial: Uint8Array,
  issuers: ListedIssuers | null,
): Uint8Array | undefined {
  let issuer = issuers?.signer;
  for (let at = 0; at < entries.length;) {
    const inner = contentAt(entries, at);
    const end = inner + lengthAt(entries, at);
    const number = contentAt(entries, inner);
    const length = lengthAt(entries, inner);
    if (end > entries.length || number + length > end)
      throw new DerError(`an entry ends beyond the list, byte ${at}`);
    if (issuers !== null) issuer = issuerOf(entries.subarray(inner, end)) ?? issuer;
    const isNumber = length === serial.length && serial.every((byte, i) => byte === entries[number + i]);
    if (isNumber && issuer === issuers?.wanted) return entries.subarray(inner, end);
    at = end;
  }
  return undefined;
}

/** Returns the content length of the DER value at an offset. */
function lengthAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at + 1];
  if (first < 0x80) return first;
  let length = 0;
  for (let i = 0; i < (first & 0x7f); i++) length = length * 256 + bytes[at + 2 + i];
  // Reading past the end of the buffer makes `length` NaN, which the negated comparison also catches.
  if (!(length <= bytes.length)) throw new DerError(`a value ends beyond the list, byte ${at}`);
  return length;
}

/** Returns the content offset of the DER value at an offset. */
function contentAt(bytes: Uint8Array, at: number): number {
  const first = bytes[at + 1];
  if (first === undefined || first === 0x80) throw new DerError(`a value without a length, byte ${at}`);
  return at + 2 + (first < 0x80 ? 0 : first & 0x7f);
}

/** Reads the revocation time and reason from a CRL entry. Throws DerError. */
function readEntry(entry: Uint8Array): { readonly atMs: number; readonly reason: string } {
  const reader = new DerReader(entry);
  reader.read(); // serial number
  const atMs = readTimeMs(reader);
  const code = readEntryExtensions(reader).find(({ oid }) => oid === REASON_CODE)?.value;
  return { atMs, reason: reasonName(code && new DerReader(code).read().content[0]) };
}

function issuerOf(entry: Uint8Array): string | undefined {
  const reader = new DerReader(entry);
  reader.read(); // serial number
  reader.read(); // time
  const issuer = readEntryExtensions(reader).find(({ oid }) => oid === CERTIFICATE_ISSUER)?.value;
  return issuer && readGeneralNames(new DerReader(issuer).read().content).names[0];
}

function readEntryExtensions(reader: DerReader): DerExtension[] {
  return reader.done ? [] : readExtensions(reader.enter());
}
