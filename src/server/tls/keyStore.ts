import { X509Certificate, createPrivateKey } from "node:crypto";
import type { KeyObject } from "node:crypto";

import { errorText } from "../../core/thrown.ts";
import { Notice, ZabraError } from "../../core/zabraError.ts";
import { decodeText, readTextFile, trimBlanks, fileError } from "../../node/textFile.ts";
import { parseJks } from "./jks.ts";
import { openPemKey, parsePem } from "./pem.ts";
import { parsePkcs12 } from "./pkcs12.ts";
import type { StoreContent, StoredKey } from "./storeContent.ts";
import { StoreFormatError, StorePasswordError } from "./storeContent.ts";
import { storeKind, storeKindOf } from "./storeFormat.ts";
import type { StoreSettings } from "./tlsDefaults.ts";

/** Reads an entire file. This is `readFileSync` from `node:fs`, or a stub in tests. */
export type ReadFile = (path: string) => Uint8Array;

/** A private key with its certificate. */
export interface KeyStoreEntry {
  /** Location of the key, for error messages. */
  readonly where: string;
  /** Node's name for the key type, such as rsa or ec. */
  readonly kind: string;
  /** Unencrypted PKCS #8 key in PEM. */
  readonly key: string;
  /** The chain in PEM. */
  readonly cert: string;
  /** The key's certificate, followed by any of its issuers that the store contains. */
  readonly chain: readonly X509Certificate[];
  /**
   * True if OpenSSL accepts the certificate only at its lowest security level, for example because it is
   * signed with SHA-1.
   */
  readonly isWeak?: boolean;
}

type OpenedKey = Omit<StoredKey, "open"> & { readonly pkcs8: Uint8Array };
type OpenedStore = Pick<StoreContent, "trusted"> & { readonly keys: readonly OpenedKey[] };

/** Maximum store size, so that a misconfigured location cannot exhaust memory. */
const STORE_BYTES_MAX = 16 * 1024 * 1024;

/** Called with the reason when a key is skipped but other keys are usable. */
export type LeftOut = (notice: Notice) => void;

/**
 * Loads all keys that have a certificate, in store order. `name` is the setting name to use in error
 * messages, such as `ssl.keyStore`. Throws {@link ZabraError} if no key is usable.
 */
export function loadKeyStore(
  settings: StoreSettings,
  readFile: ReadFile,
  name: string,
  leftOut: LeftOut = () => undefined,
): KeyStoreEntry[] {
  const where = `${name}.location=${settings.location}`;
  const tell = (error: unknown): void =>
    leftOut(
      error instanceof ZabraError
        ? new Notice("warn", error.reason, error.advice)
        : new Notice("warn", `${where}: a key is not used: ${errorText(error)}`),
    );
  const { keys } = loadStore(settings, readFile, name, tell);
  if (keys.length === 0) {
    throw new ZabraError(`${where} holds no private key, only certificates`, "is it the trust store?", {
      code: "ERR_TLS_STORE",
    });
  }
  return usable(keys, (stored) => entriesOf(stored, `${where}: key "${stored.alias}"`), tell);
}

/** Converts items and skips those that fail. Throws the first error if all fail. */
function usable<Item, Made>(
  items: readonly Item[],
  make: (item: Item) => readonly Made[],
  leftOut: (error: unknown) => void,
): Made[] {
  const errors: unknown[] = [];
  const made = items.flatMap((item) => {
    try {
      return make(item);
    } catch (error) {
      errors.push(error);
      return [];
    }
  });
  if (made.length === 0 && errors.length > 0) throw errors[0];
  errors.forEach(leftOut);
  return made;
}

/**
 * Returns one entry per certificate of the key. A store may contain both a renewed certificate and the old
 * one.
 */
function entriesOf({ pkcs8, chain }: OpenedKey, where: string): KeyStoreEntry[] {
  const key = parseKey(pkcs8, where);
  const certificates = chain.map((der) => parseCertificate(der, where));
  if (certificates.length === 0)
    throw new ZabraError(`${where} has no certificate`, "import its certificate", { code: "ERR_TLS_STORE" });
  const own = certificates.filter((certificate) => certificate.checkPrivateKey(key));
  if (own.length === 0) {
    throw new ZabraError(
      `${where} does not belong to its certificate ${oneLine(certificates[0].subject)}`,
      "put the key and its own certificate into the store",
      { code: "ERR_TLS_STORE" },
    );
  }
  const pem = key.export({ type: "pkcs8", format: "pem" }).toString();
  return own.map((certificate) => {
    const links = chainFrom(certificate, certificates);
    const cert = links.map((link) => link.toString()).join("");
    return { where, kind: key.asymmetricKeyType ?? "", key: pem, cert, chain: links };
  });
}

/**
 * Builds a chain by following issuers, regardless of their order in the store. If an issuer has several
 * certificates, prefers the one that expires last.
 */
function chainFrom(own: X509Certificate, all: readonly X509Certificate[]): X509Certificate[] {
  const latestFirst = all.toSorted((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo));
  const chain: X509Certificate[] = [];
  for (let link: X509Certificate | undefined = own; link !== undefined && !chain.includes(link);) {
    chain.push(link);
    const issued: X509Certificate = link;
    link = latestFirst.find((other) => other.subject === issued.issuer && hasSigned(other, issued));
  }
  return chain;
}

function hasSigned(issuer: X509Certificate, issued: X509Certificate): boolean {
  try {
    return issued.verify(issuer.publicKey);
  } catch {
    return false;
  }
}

/**
 * Loads the trusted certificates of a store as PEM. In a PEM file, all certificates are trusted. In JKS and
 * PKCS12 files, only trusted certificate entries are, because Java does not trust the certificates of key
 * entries. Throws {@link ZabraError}.
 */
export function loadTrustStore(settings: StoreSettings, readFile: ReadFile, name: string): string[] {
  const { trusted } = loadStore(settings, readFile, name);
  if (trusted.length === 0) {
    throw new ZabraError(
      `${name}.location=${settings.location} holds no trusted certificate`,
      "import them with keytool -importcert, or give a PEM file",
      { code: "ERR_TLS_STORE" },
    );
  }
  return trusted.map((der) => parseCertificate(der, `${name}.location=${settings.location}`).toString());
}

/**
 * Returns the password of a store. Strips the trailing newline from a password file. Throws
 * {@link ZabraError}.
 */
export function readPassword(settings: StoreSettings, readFile: ReadFile, name: string): string {
  const { passwordPath, password } = settings;
  if (passwordPath === undefined || passwordPath === "") return password ?? "";
  try {
    return readTextFile(passwordPath, readFile).replace(/\n$/, "");
  } catch (error) {
    throw new ZabraError(`${name}.passwordPath=${passwordPath} ${errorText(error)}`, "", {
      code: "ERR_TLS_FILE",
      cause: error,
    });
  }
}

function loadStore(
  settings: StoreSettings,
  readFile: ReadFile,
  name: string,
  /** Undefined for a trust store, whose keys are not decrypted. */
  leftOut?: (error: unknown) => void,
): OpenedStore {
  const where = `${name}.location=${settings.location}`;
  const named = storeKind(settings, name);
  const password = readPassword(settings, readFile, name);
  const bytes = readStore(settings.location, readFile, where);
  const kind = storeKindOf(bytes, named, where, name);
  const parse = (secret: string): StoreContent => {
    if (kind === "JKS") return parseJks(bytes, secret);
    if (kind === "PKCS12") return parsePkcs12(bytes, secret);
    return readPem(decodeText(bytes), secret);
  };
  const open = (secret: string): OpenedStore => {
    const { keys, trusted } = parse(secret);
    if (leftOut === undefined) return { keys: [], trusted };
    const openKey = ({ alias, chain, open: openOne }: StoredKey): OpenedKey[] => [
      { alias, pkcs8: openOne(), chain },
    ];
    return { keys: usable(keys, openKey, leftOut), trusted };
  };
  try {
    return openWithEither(open, password, trimBlanks(password));
  } catch (error) {
    if (error instanceof StoreFormatError)
      throw new ZabraError(`${where}: ${error.message}`, "", { code: "ERR_TLS_STORE" });
    if (error instanceof StorePasswordError) {
      throw new ZabraError(`${where}: ${error.message}`, passwordRemedy(settings, password, name), {
        code: "ERR_TLS_PASSWORD",
      });
    }
    throw error;
  }
}

function passwordRemedy({ passwordPath }: StoreSettings, password: string, name: string): string {
  if (password !== "") return `check ${name}.password or .passwordPath`;
  return passwordPath === undefined || passwordPath === ""
    ? `set ${name}.password or .passwordPath`
    : `write the password into ${name}.passwordPath=${passwordPath}, which is empty`;
}

/**
 * Tries the password as is, then with surrounding whitespace trimmed. Editors and shells add spaces and
 * newlines, but whitespace may also be part of the password.
 */
function openWithEither<T>(open: (password: string) => T, password: string, trimmed: string): T {
  try {
    return open(password);
  } catch (error) {
    if (!(error instanceof StorePasswordError) || trimmed === password) throw error;
    return open(trimmed);
  }
}

function readStore(location: string, readFile: ReadFile, where: string): Uint8Array {
  let bytes;
  try {
    bytes = readFile(location);
  } catch (error) {
    throw fileError(`${where} cannot be read`, error, "ERR_TLS_FILE");
  }
  if (bytes.length > STORE_BYTES_MAX) {
    throw new ZabraError(
      `${where} has ${bytes.length} bytes, more than the ${STORE_BYTES_MAX} of a store`,
      "",
      { code: "ERR_TLS_STORE" },
    );
  }
  return bytes;
}

function readPem(text: string, password: string): StoreContent {
  const { certificates, keys } = parsePem(text);
  const stored = keys.map((key, index) => ({
    alias: keys.length === 1 ? "key" : `key ${index + 1}`,
    open: () => openPemKey(key, password),
    chain: certificates,
  }));
  return { keys: stored, trusted: certificates };
}

function parseKey(pkcs8: Uint8Array, where: string): KeyObject {
  try {
    return createPrivateKey({ key: Buffer.from(pkcs8), format: "der", type: "pkcs8" });
  } catch (error) {
    throw new ZabraError(`${where} is of a kind that cannot be read: ${errorText(error)}`, "", {
      code: "ERR_TLS_STORE",
    });
  }
}

function parseCertificate(der: Uint8Array, where: string): X509Certificate {
  try {
    return new X509Certificate(der);
  } catch (error) {
    throw new ZabraError(`${where}: a certificate cannot be read: ${errorText(error)}`, "", {
      code: "ERR_TLS_STORE",
    });
  }
}

function oneLine(subject: string): string {
  return subject.replaceAll("\n", ", ");
}
