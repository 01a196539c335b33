import { createHash, timingSafeEqual } from "node:crypto";
import { DerError, DerReader } from "./derReader.ts";
import { encodeBmpString } from "./keyStoreDecryption.ts";
import { StoreFormatError, StorePasswordError, type StoreContent, type StoredKey } from "./storeContent.ts";

/** The first four bytes of a JKS file. */
export const JKS_MAGIC = 0xfeedfeed;
const SUN_KEY_PROTECTOR_OID = "1.3.6.1.4.1.42.2.17.1.1";
const DIGEST_BYTES = 20;

/**
 * Parses a Java KeyStore of version 1 or 2:
 *
 *     magic u32 | version u32 | count u32 | entries | digest
 *     entry: tag u32 (1 key, 2 certificate) | alias (u16 length) | time u64 | key and chain, or certificate
 *     digest: SHA-1(password as UTF-16BE | "Mighty Aphrodite" | all preceding bytes)
 *
 * Verifies the digest before using any other data. Keys are decrypted with the store password, as in
 * ZooKeeper. Throws {@link StoreFormatError} or {@link StorePasswordError}.
 */
export function parseJks(bytes: Uint8Array, password: string): StoreContent {
  if (bytes.length < 12 + DIGEST_BYTES) throw new StoreFormatError("the JKS file is truncated");
  checkIntegrity(bytes, password);
  const reader = new JksReader(bytes.subarray(0, bytes.length - DIGEST_BYTES));
  reader.readU32();
  const version = reader.readU32();
  if (version !== 1 && version !== 2)
    throw new StoreFormatError(`unsupported JKS version ${version} (expected 1 or 2)`);
  const keys: StoredKey[] = [];
  const trustedCertificates: Uint8Array[] = [];
  for (let remainingEntries = reader.readU32(); remainingEntries > 0; remainingEntries--) {
    const tag = reader.readU32();
    const alias = reader.readString();
    reader.readBytes(8);
    if (tag === 1) {
      const protectedKey = reader.readLengthPrefixed();
      const chain: Uint8Array[] = [];
      for (let remainingCerts = reader.readU32(); remainingCerts > 0; remainingCerts--)
        chain.push(reader.readCertificate(version));
      keys.push({ alias, open: () => decryptKey(protectedKey, alias, password), chain });
    } else if (tag === 2) {
      trustedCertificates.push(reader.readCertificate(version));
    } else {
      throw new StoreFormatError(`JKS entry "${alias}" has unknown tag ${tag}`);
    }
  }
  return { keys, trustedCertificates };
}

function checkIntegrity(bytes: Uint8Array, password: string): void {
  const end = bytes.length - DIGEST_BYTES;
  const digest = createHash("sha1")
    .update(encodeBmpString(password))
    .update("Mighty Aphrodite", "latin1")
    .update(bytes.subarray(0, end))
    .digest();
  if (!timingSafeEqual(digest, bytes.subarray(end))) {
    throw new StorePasswordError("the password is incorrect or the file is corrupt (SHA-1 digest mismatch)");
  }
}

/**
 * Decrypts a key that is protected by Sun's key protector: salt(20) | key XOR keystream | SHA-1(password |
 * key). The keystream is SHA-1(password | salt), then SHA-1(password | previous block), and so on.
 */
function decryptKey(protectedKey: Uint8Array, alias: string, password: string): Uint8Array {
  const data = readProtectedKeyData(protectedKey, alias);
  if (data.length < 2 * DIGEST_BYTES) throw new StoreFormatError(`JKS key "${alias}" is truncated`);
  const passwordBytes = encodeBmpString(password);
  const ciphertext = data.subarray(DIGEST_BYTES, data.length - DIGEST_BYTES);
  const plaintext = Buffer.alloc(ciphertext.length);
  let block = data.subarray(0, DIGEST_BYTES);
  for (let offset = 0; offset < ciphertext.length; offset++) {
    const blockOffset = offset % DIGEST_BYTES;
    if (blockOffset === 0) block = createHash("sha1").update(passwordBytes).update(block).digest();
    plaintext[offset] = ciphertext[offset] ^ block[blockOffset];
  }
  const digest = createHash("sha1").update(passwordBytes).update(plaintext).digest();
  if (!timingSafeEqual(digest, data.subarray(data.length - DIGEST_BYTES))) {
    throw new StorePasswordError(
      `the password of key "${alias}" differs from the store password; make them match with keytool ` +
        "-keypasswd",
    );
  }
  return plaintext;
}

function readProtectedKeyData(protectedKey: Uint8Array, alias: string): Uint8Array {
  try {
    const keyInfo = new DerReader(protectedKey).enter();
    const algorithm = keyInfo.enter().readOid();
    if (algorithm === SUN_KEY_PROTECTOR_OID) return keyInfo.readOctets();
    throw new StoreFormatError(`JKS key "${alias}" is protected with unsupported algorithm ${algorithm}`);
  } catch (error) {
    if (error instanceof DerError) throw new StoreFormatError(`JKS key "${alias}": ${error.message}`);
    throw error;
  }
}

class JksReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  readBytes(count: number): Uint8Array {
    if (count > this.#bytes.length - this.#offset) {
      throw new StoreFormatError(
        `the JKS file is truncated: expected ${count} bytes at offset ${this.#offset}`,
      );
    }
    this.#offset += count;
    return this.#bytes.subarray(this.#offset - count, this.#offset);
  }

  readU32(): number {
    this.readBytes(4);
    return this.#view.getUint32(this.#offset - 4);
  }

  /**
   * Reads a string written by Java's writeUTF. Modified UTF-8 is decoded as standard UTF-8, which is
   * sufficient because aliases appear only in error messages.
   */
  readString(): string {
    this.readBytes(2);
    return Buffer.from(this.readBytes(this.#view.getUint16(this.#offset - 2))).toString("utf8");
  }

  readLengthPrefixed(): Uint8Array {
    return this.readBytes(this.readU32());
  }

  readCertificate(version: number): Uint8Array {
    const type = version === 2 ? this.readString() : "X.509";
    if (type !== "X.509")
      throw new StoreFormatError(`the JKS file contains a certificate of type ${type}, not X.509`);
    return this.readLengthPrefixed();
  }
}
