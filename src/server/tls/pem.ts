import { createPrivateKey } from "node:crypto";
import { DerReader } from "./derReader.ts";
import { decryptWithPassword, UnsupportedAlgorithmError } from "./keyStoreDecryption.ts";
import { StoreFormatError, StorePasswordError } from "./storeContent.ts";

/**
 * Contents of a PEM file. As in ZooKeeper's PemReader, a block is recognized if its label ends in CERTIFICATE
 * or PRIVATE KEY. Text outside the blocks is ignored.
 */
export interface PemContent {
  /** DER-encoded certificates, in file order. */
  readonly certificates: readonly Uint8Array[];
  /** Private keys, in file order. */
  readonly keys: readonly PemKey[];
}

export interface PemKey {
  /** Node's name for the encoding of `der`. */
  readonly type: "pkcs8" | "pkcs1" | "sec1";
  readonly der: Uint8Array;
  /** How the key is encrypted. `old` is OpenSSL's traditional format, which predates PKCS #8. */
  readonly encryption: "no" | "pkcs8" | "old";
}

const convertKeyHint =
  "convert it with openssl pkcs8 -topk8 -provider default -provider legacy -in <old> -out <new>, " +
  "and append the certificates to the new file";

const PEM_BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----\s+(?!\s)((?:(?!-----)[^])*)-----END \1-----/g;

/** Splits PEM text into blocks without decrypting them. Throws {@link StoreFormatError}. */
export function parsePem(text: string): PemContent {
  const certificates: Uint8Array[] = [];
  const keys: PemKey[] = [];
  // In templates and environment variables, newlines may be escaped as a literal \n.
  for (const [, label, body] of text.replaceAll("\\n", "\n").matchAll(PEM_BLOCK)) {
    if (label.endsWith("CERTIFICATE")) certificates.push(decodeCertificate(body));
    else if (label.endsWith("PRIVATE KEY")) keys.push(decodeKey(label, body));
    else if (label === "PKCS7" || label === "CMS") {
      throw new StoreFormatError(
        "the file contains a PKCS #7 bundle",
        "extract the certificates with openssl pkcs7 -print_certs -in <old> -out <new>",
      );
    }
  }
  return { certificates, keys };
}

/**
 * Decodes the first DER value in a block, ignoring the trust settings that follow in a TRUSTED CERTIFICATE.
 */
function decodeCertificate(body: string): Uint8Array {
  try {
    return new DerReader(decodeBase64(body)).read().raw;
  } catch {
    throw new StoreFormatError("a CERTIFICATE block does not contain a base64-encoded certificate");
  }
}

function decodeKey(label: string, body: string): PemKey {
  const der = decodeBase64(body);
  const type = label === "RSA PRIVATE KEY" ? "pkcs1" : label === "EC PRIVATE KEY" ? "sec1" : "pkcs8";
  if (body.includes("Proc-Type")) return { type, der, encryption: "old" };
  return { type, der, encryption: label === "ENCRYPTED PRIVATE KEY" ? "pkcs8" : "no" };
}

function decodeBase64(body: string): Uint8Array {
  return Buffer.from(body, "base64");
}

/** Returns a key as PKCS #8. Throws {@link StoreFormatError} or {@link StorePasswordError}. */
export function decodePemKey({ type, der, encryption }: PemKey, password: string): Uint8Array {
  if (encryption === "old") {
    throw new StoreFormatError("the private key uses OpenSSL's legacy encryption", convertKeyHint);
  }
  if (encryption === "pkcs8") return decryptPkcs8(der, password);
  if (type === "pkcs8") return der;
  try {
    const key = createPrivateKey({ key: Buffer.from(der), format: "der", type });
    return key.export({ type: "pkcs8", format: "der" });
  } catch {
    throw new StoreFormatError("cannot parse the private key");
  }
}

/** Decrypts an EncryptedPrivateKeyInfo. Throws {@link StoreFormatError} or {@link StorePasswordError}. */
function decryptPkcs8(der: Uint8Array, password: string): Uint8Array {
  if (password === "") throw new StorePasswordError("the private key is encrypted, but no password is set");
  try {
    const keyInfo = new DerReader(der).enter();
    const algorithm = keyInfo.enter();
    return decryptWithPassword(algorithm, password, keyInfo.readOctets());
  } catch (error) {
    if (error instanceof UnsupportedAlgorithmError) {
      throw new StoreFormatError(
        `the private key uses ${error.message}, which is not supported`,
        convertKeyHint,
      );
    }
    throw new StorePasswordError("cannot decrypt the private key with the configured password");
  }
}
