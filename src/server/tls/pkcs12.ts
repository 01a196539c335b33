import { timingSafeEqual } from "node:crypto";
import { DER_OCTET_STRING, DER_OID, DER_SEQUENCE, DER_SET, DerError, DerReader } from "./derReader.ts";
import {
  computePbmac1,
  computePkcs12Mac,
  decryptWithPassword,
  readIterations,
  UnsupportedAlgorithmError,
} from "./keyStoreDecryption.ts";
import { StoreFormatError, StorePasswordError, type StoreContent } from "./storeContent.ts";

const DATA_OID = "1.2.840.113549.1.7.1";
const ENCRYPTED_DATA_OID = "1.2.840.113549.1.7.6";
const KEY_BAG_OID = "1.2.840.113549.1.12.10.1.1";
const SHROUDED_KEY_BAG_OID = "1.2.840.113549.1.12.10.1.2";
const CERT_BAG_OID = "1.2.840.113549.1.12.10.1.3";
const SAFE_CONTENTS_BAG_OID = "1.2.840.113549.1.12.10.1.6";
const X509_CERT_OID = "1.2.840.113549.1.9.22.1";
const FRIENDLY_NAME_OID = "1.2.840.113549.1.9.20";
const LOCAL_KEY_ID_OID = "1.2.840.113549.1.9.21";
/** Oracle's attribute for trusted certificates. Without it, Java treats a certificate as part of a chain. */
const TRUSTED_KEY_USAGE_OID = "2.16.840.1.113894.746875.1.1";
const MAC_HASH_BY_OID: Readonly<Record<string, string>> = {
  "1.3.14.3.2.26": "sha1",
  "2.16.840.1.101.3.4.2.4": "sha224",
  "2.16.840.1.101.3.4.2.1": "sha256",
  "2.16.840.1.101.3.4.2.2": "sha384",
  "2.16.840.1.101.3.4.2.3": "sha512",
  "2.16.840.1.101.3.4.2.5": "sha512-224",
  "2.16.840.1.101.3.4.2.6": "sha512-256",
};
const PBMAC1_OID = "1.2.840.113549.1.5.14";
const EXPLICIT_TAG_0 = 0xa0;
const IMPLICIT_TAG_0 = 0x80;
const maxBagDepth = 8;

/** The keys and certificates read from all PKCS #12 SafeBags, before they are matched with each other. */
interface SafeBags {
  readonly keys: { readonly alias: string; readonly localKeyId: string; readonly open: () => Uint8Array }[];
  readonly certs: { readonly localKeyId: string; readonly isTrusted: boolean; readonly der: Uint8Array }[];
}

/**
 * Parses a PKCS #12 file (RFC 7292) written by openssl, keytool (Java 6 to 25), BouncyCastle or NSS (the last
 * two use BER). Supports unencrypted files, PBES2 with AES or 3DES, and the legacy 3DES and RC2 algorithms,
 * with an optional HMAC or PBMAC1. Node's `pfx` option cannot be used, because it supports neither Oracle's
 * trusted entries nor RC2. Throws {@link StoreFormatError} or {@link StorePasswordError}.
 */
export function parsePkcs12(bytes: Uint8Array, password: string): StoreContent {
  try {
    const pfx = new DerReader(bytes).enter();
    const version = pfx.readSmallInteger();
    if (version !== 3) throw new StoreFormatError(`unsupported PKCS #12 version ${version} (expected 3)`);
    const authSafe = readDataContent(pfx.enter());
    if (!pfx.isAtEnd) checkMac(pfx.enter(), authSafe, password);
    const bags: SafeBags = { keys: [], certs: [] };
    for (const contents = new DerReader(authSafe).enter(); !contents.isAtEnd;) {
      readBags(readSafeContents(contents.enter(), password), password, bags, 0);
    }
    return assembleStore(bags);
  } catch (error) {
    throw toStoreError(error);
  }
}

/** Converts a low-level parsing error into a user-facing error. */
function toStoreError(error: unknown): unknown {
  if (error instanceof DerError) return new StoreFormatError(`not a valid PKCS #12 file: ${error.message}`);
  if (error instanceof UnsupportedAlgorithmError) {
    return new StoreFormatError(
      `the file uses ${error.message}, which is not supported`,
      "convert it with openssl pkcs12 -legacy -nodes -in <old> -out <new>.pem, and use the new file " +
        "with the store type PEM",
    );
  }
  return error;
}

/** Returns the octets of a ContentInfo of type data. */
function readDataContent(contentInfo: DerReader): Uint8Array {
  const type = contentInfo.readOid();
  if (type !== DATA_OID) {
    throw new StoreFormatError(
      `the file's integrity protection uses content type ${type} (possibly a public key), but only ` +
        "password integrity is supported",
    );
  }
  return contentInfo.enter(EXPLICIT_TAG_0).readOctets();
}

function checkMac(macData: DerReader, authSafe: Uint8Array, password: string): void {
  const digestInfo = macData.enter();
  const macs = computeMacs(digestInfo.enter(), macData, authSafe, password);
  const expectedMac = digestInfo.readOctets();
  if (!macs.some((mac) => mac.length === expectedMac.length && timingSafeEqual(mac, expectedMac)))
    throw new StorePasswordError("the password is incorrect or the file is corrupt (MAC mismatch)");
}

/** Returns the MAC for each possible encoding of the password. */
function computeMacs(
  algorithm: DerReader,
  macData: DerReader,
  authSafe: Uint8Array,
  password: string,
): Buffer[] {
  const oid = algorithm.readOid();
  // PBMAC1 has its own salt and iteration count, and ignores those in `macData`.
  if (oid === PBMAC1_OID) return [computePbmac1(algorithm.enter(), password, authSafe)];
  const hash = MAC_HASH_BY_OID[oid];
  if (hash === undefined) throw new UnsupportedAlgorithmError(`integrity algorithm ${oid}`);
  const salt = macData.readOctets();
  const iterations = macData.isAtEnd ? 1 : readIterations(macData);
  const passwords = password === "" ? ["", null] : [password];
  return passwords.map((candidate) => computePkcs12Mac(hash, candidate, salt, iterations, authSafe));
}

/** Returns the SafeContents of a ContentInfo, decrypted if necessary. */
function readSafeContents(contentInfo: DerReader, password: string): DerReader {
  const type = contentInfo.readOid();
  if (type === DATA_OID) return new DerReader(contentInfo.enter(EXPLICIT_TAG_0).readOctets()).enter();
  if (type !== ENCRYPTED_DATA_OID) throw new UnsupportedAlgorithmError(`content type ${type}`);
  const encryptedData = contentInfo.enter(EXPLICIT_TAG_0).enter();
  encryptedData.readSmallInteger();
  const encryptedContentInfo = encryptedData.enter();
  encryptedContentInfo.readOid();
  const algorithm = encryptedContentInfo.enter();
  const plaintext = decrypt(
    algorithm,
    password,
    encryptedContentInfo.readOctets(IMPLICIT_TAG_0),
    "the certificates",
  );
  return new DerReader(plaintext).enter();
}

function decrypt(algorithm: DerReader, password: string, data: Uint8Array, description: string): Uint8Array {
  try {
    return decryptWithPassword(algorithm, password, data);
  } catch (error) {
    if (error instanceof UnsupportedAlgorithmError || error instanceof DerError) throw error;
    throw new StorePasswordError(`cannot decrypt ${description} with the configured password`);
  }
}

function decryptKey(
  alias: string,
  algorithm: Uint8Array,
  password: string,
  ciphertext: Uint8Array,
): Uint8Array {
  try {
    return decrypt(new DerReader(algorithm), password, ciphertext, `key "${alias}"`);
  } catch (error) {
    throw toStoreError(error);
  }
}

function readBags(safeContents: DerReader, password: string, bags: SafeBags, depth: number): void {
  if (depth > maxBagDepth)
    throw new StoreFormatError(`PKCS #12 bags are nested more than ${maxBagDepth} levels deep`);
  while (!safeContents.isAtEnd) {
    const bag = safeContents.enter();
    const type = bag.readOid();
    const value = bag.enter(EXPLICIT_TAG_0);
    if (type === SAFE_CONTENTS_BAG_OID) {
      readBags(value.enter(), password, bags, depth + 1);
      continue;
    }
    const { alias, localKeyId, isTrusted } = readAttributes(bag);
    if (type === KEY_BAG_OID) {
      const pkcs8 = value.read(DER_SEQUENCE).raw;
      bags.keys.push({ alias, localKeyId, open: () => pkcs8 });
    } else if (type === SHROUDED_KEY_BAG_OID) {
      const shroudedKey = value.enter();
      const algorithm = shroudedKey.read(DER_SEQUENCE).content;
      const ciphertext = shroudedKey.readOctets();
      bags.keys.push({ alias, localKeyId, open: () => decryptKey(alias, algorithm, password, ciphertext) });
    } else if (type === CERT_BAG_OID) {
      const cert = value.enter();
      if (cert.readOid() !== X509_CERT_OID) continue;
      bags.certs.push({ localKeyId, isTrusted, der: cert.enter(EXPLICIT_TAG_0).readOctets() });
    }
  }
}

function readAttributes(bag: DerReader): { alias: string; localKeyId: string; isTrusted: boolean } {
  const result = { alias: "", localKeyId: "", isTrusted: false };
  if (bag.peekTag() !== DER_SET) return result;
  for (const attributes = bag.enter(DER_SET); !attributes.isAtEnd;) {
    const attribute = attributes.enter();
    const type = attribute.readOid();
    const values = attribute.enter(DER_SET);
    if (type === TRUSTED_KEY_USAGE_OID) result.isTrusted = values.peekTag() === DER_OID;
    else if (type === LOCAL_KEY_ID_OID && values.peekTag() === DER_OCTET_STRING) {
      result.localKeyId = Buffer.from(values.readOctets()).toString("hex");
    } else if (type === FRIENDLY_NAME_OID && !values.isAtEnd) {
      const text = Buffer.from(values.read().content);
      if (text.length % 2 === 0) result.alias = text.swap16().toString("utf16le");
    }
  }
  return result;
}

/**
 * Pairs each key with all certificates in the file, listing those that match the key's localKeyId first. Some
 * tools omit these IDs, so the caller must find each key's certificate and build its chain.
 */
function assembleStore({ keys, certs }: SafeBags): StoreContent {
  const getChain = (localKeyId: string): Uint8Array[] => {
    const isMatchingCert = (cert: SafeBags["certs"][number]): boolean =>
      localKeyId !== "" && cert.localKeyId === localKeyId;
    return [...certs.filter(isMatchingCert), ...certs.filter((cert) => !isMatchingCert(cert))].map(
      (cert) => cert.der,
    );
  };
  return {
    keys: keys.map(({ alias, localKeyId, open }) => ({ alias, open, chain: getChain(localKeyId) })),
    trustedCertificates: certs.filter((cert) => cert.isTrusted).map((cert) => cert.der),
  };
}
