import { createDecipheriv, createHash, createHmac, pbkdf2Sync } from "node:crypto";
import { DerReader } from "./derReader.ts";

/**
 * Decrypts RC2 in CBC mode (RFC 2268). OpenSSL 3 omits RC2 from its default provider, but existing trust
 * stores need it: before Java 8u301 and 11.0.12, keytool encrypted the certificates in every PKCS #12 file
 * with 40-bit RC2. Zabra never encrypts with RC2.
 */
function decryptRc2Cbc(key: Uint8Array, effectiveBits: number, iv: Uint8Array, data: Uint8Array): Uint8Array {
  if (data.length === 0 || data.length % 8 !== 0)
    throw new Error("ciphertext length is not a positive multiple of 8");
  const keyWords = expandRc2Key(key, effectiveBits);
  const plaintext = new Uint8Array(data.length);
  let previousBlock = iv;
  for (let offset = 0; offset < data.length; offset += 8) {
    const block = data.subarray(offset, offset + 8);
    const decryptedBlock = decryptRc2Block(keyWords, block);
    for (let i = 0; i < 8; i++) plaintext[offset + i] = decryptedBlock[i] ^ previousBlock[i];
    previousBlock = block;
  }
  return stripPadding(plaintext);
}

function stripPadding(plaintext: Uint8Array): Uint8Array {
  const paddingLength = plaintext[plaintext.length - 1];
  const padding = plaintext.subarray(plaintext.length - paddingLength);
  if (paddingLength < 1 || paddingLength > 8 || padding.some((byte) => byte !== paddingLength))
    throw new Error("bad padding");
  return plaintext.subarray(0, plaintext.length - paddingLength);
}

/**
 * Expands a key of 1 to 128 bytes into 64 words (RFC 2268 section 2). `effectiveBits` is the effective key
 * length.
 */
function expandRc2Key(key: Uint8Array, effectiveBits: number): Uint16Array {
  const bytes = new Uint8Array(128);
  bytes.set(key);
  for (let i = key.length; i < 128; i++)
    bytes[i] = RC2_PI_TABLE[(bytes[i - 1] + bytes[i - key.length]) & 0xff];
  const effectiveBytes = (effectiveBits + 7) >> 3;
  const mask = 0xff >> (8 * effectiveBytes - effectiveBits);
  bytes[128 - effectiveBytes] = RC2_PI_TABLE[bytes[128 - effectiveBytes] & mask];
  for (let i = 127 - effectiveBytes; i >= 0; i--)
    bytes[i] = RC2_PI_TABLE[bytes[i + 1] ^ bytes[i + effectiveBytes]];
  const keyWords = new Uint16Array(64);
  for (let i = 0; i < 64; i++) keyWords[i] = bytes[2 * i] | (bytes[2 * i + 1] << 8);
  return keyWords;
}

const RC2_ROTATIONS = [1, 2, 3, 5];

/**
 * Decrypts a block (RFC 2268 section 4) by reversing 5 mixing rounds, a mashing round, 6 mixing rounds, a
 * mashing round and 5 mixing rounds.
 */
function decryptRc2Block(keyWords: Uint16Array, block: Uint8Array): Uint8Array {
  const r = new Uint16Array(4);
  for (let i = 0; i < 4; i++) r[i] = block[2 * i] | (block[2 * i + 1] << 8);
  let keyIndex = 63;
  for (let round = 16; round > 0; round--) {
    for (let i = 3; i >= 0; i--) {
      const rotated = (r[i] >>> RC2_ROTATIONS[i]) | (r[i] << (16 - RC2_ROTATIONS[i]));
      const a = r[(i + 3) & 3];
      r[i] = rotated - keyWords[keyIndex--] - (a & r[(i + 2) & 3]) - (~a & r[(i + 1) & 3]);
    }
    if (round === 12 || round === 6) {
      for (let i = 3; i >= 0; i--) r[i] -= keyWords[r[(i + 3) & 3] & 63];
    }
  }
  const plaintext = new Uint8Array(8);
  for (let i = 0; i < 4; i++) {
    plaintext[2 * i] = r[i] & 0xff;
    plaintext[2 * i + 1] = r[i] >>> 8;
  }
  return plaintext;
}

/** Substitution table of RFC 2268, derived from the digits of pi. */
const RC2_PI_TABLE = Uint8Array.from(
  (
    "d978f9c419ddb5ed28e9fd794aa0d89dc67e37832b76538e624c6488448bfba2179a59f587b34f1361456d8d09817d32" +
    "bd8f40eb86b77b0bf09521225c6b4e8254d66593ce60b21c7356c014a78cf1dc1275ca1f3bbee4d1423dd430a33cb626" +
    "6fbf0eda4669075727f21d9bbc944303f811c7f690ef3ee706c3d52fc8661ed708e8eade8052eef784aa72ac354d6a2a" +
    "961ad2715a1549744b9fd05e0418a4ecc2e0416e0f51cbcc2491af50a1f47039997c3a8523b8b47afc02365b25559731" +
    "2d5dfa98e38a92ae05df2910676cbac9d300e6cfe19ea82c6316013f58e289a90d38341bab33ffb0bb480c5fb9b1cd2e" +
    "c5f3db47e5a59c770aa62068fe7fc1ad"
  ).match(/../g) ?? [],
  (pair) => Number.parseInt(pair, 16),
);

/**
 * Thrown for an unsupported algorithm, as opposed to a wrong password. The message identifies the algorithm.
 */
export class UnsupportedAlgorithmError extends Error {}

/** Maximum iteration count, as in Java. A higher count indicates an attack or a corrupt file. */
const maxIterations = 5_000_000;

const PBES2_OID = "1.2.840.113549.1.5.13";
const PBKDF2_OID = "1.2.840.113549.1.5.12";
const HASH_BY_PRF_OID: Readonly<Record<string, string>> = {
  "1.2.840.113549.2.7": "sha1",
  "1.2.840.113549.2.8": "sha224",
  "1.2.840.113549.2.9": "sha256",
  "1.2.840.113549.2.10": "sha384",
  "1.2.840.113549.2.11": "sha512",
  "1.2.840.113549.2.12": "sha512-224",
  "1.2.840.113549.2.13": "sha512-256",
};
const CIPHER_BY_OID: Readonly<Record<string, { readonly name: string; readonly keyBytes: number }>> = {
  "2.16.840.1.101.3.4.1.2": { name: "aes-128-cbc", keyBytes: 16 },
  "2.16.840.1.101.3.4.1.22": { name: "aes-192-cbc", keyBytes: 24 },
  "2.16.840.1.101.3.4.1.42": { name: "aes-256-cbc", keyBytes: 32 },
  "1.2.840.113549.3.7": { name: "des-ede3-cbc", keyBytes: 24 },
};
/** The legacy algorithms from PKCS #12 appendix C, all of which use SHA-1. */
const PKCS12_PBE_BY_OID: Readonly<
  Record<string, { readonly name: "3des" | "rc2"; readonly keyBytes: number }>
> = {
  "1.2.840.113549.1.12.1.3": { name: "3des", keyBytes: 24 },
  "1.2.840.113549.1.12.1.4": { name: "3des", keyBytes: 16 },
  "1.2.840.113549.1.12.1.5": { name: "rc2", keyBytes: 16 },
  "1.2.840.113549.1.12.1.6": { name: "rc2", keyBytes: 5 },
};

/**
 * Decrypts an ASN.1 SEQUENCE with a password. `algorithm` is a reader for the content of an
 * AlgorithmIdentifier. Supports PBES2 (RFC 8018) with PBKDF2 and AES or 3DES, and the PKCS #12 algorithms
 * (RFC 7292) with 3DES or RC2. Throws {@link UnsupportedAlgorithmError} for other algorithms. Any other error
 * means that the password is wrong or the data is corrupt.
 */
export function decryptWithPassword(algorithm: DerReader, password: string, data: Uint8Array): Uint8Array {
  const plaintext = decrypt(algorithm, password, data);
  // These ciphers are not authenticated, and one wrong password in 256 yields valid padding.
  if (!isSequence(plaintext)) throw new Error("the decrypted data is not an ASN.1 SEQUENCE");
  return plaintext;
}

function isSequence(bytes: Uint8Array): boolean {
  try {
    const elements = new DerReader(bytes).enter();
    while (!elements.isAtEnd) elements.read();
    return true;
  } catch {
    return false;
  }
}

function decrypt(algorithm: DerReader, password: string, data: Uint8Array): Uint8Array {
  const oid = algorithm.readOid();
  if (oid === PBES2_OID) return decryptPbes2(algorithm.enter(), password, data);
  const pbe = PKCS12_PBE_BY_OID[oid];
  if (pbe === undefined) throw new UnsupportedAlgorithmError(`encryption algorithm ${oid}`);
  const parameters = algorithm.enter();
  const salt = parameters.readOctets();
  const iterations = readIterations(parameters);
  const iv = derivePkcs12Key("sha1", password, salt, iterations, 2, 8);
  let key: Uint8Array = derivePkcs12Key("sha1", password, salt, iterations, 1, pbe.keyBytes);
  if (pbe.name === "rc2") return decryptRc2Cbc(key, pbe.keyBytes * 8, iv, data);
  if (key.length === 16) key = Buffer.concat([key, key.subarray(0, 8)]);
  return decryptCbc("des-ede3-cbc", key, iv, data);
}

interface Pbkdf2Params {
  readonly salt: Uint8Array;
  readonly iterations: number;
  readonly keyBytes: number | undefined;
  readonly hash: string;
}

/** Reads the content of the AlgorithmIdentifier of a key derivation function. */
function readPbkdf2Params(derivation: DerReader): Pbkdf2Params {
  const derivationOid = derivation.readOid();
  if (derivationOid !== PBKDF2_OID)
    throw new UnsupportedAlgorithmError(`key derivation function ${derivationOid}`);
  const pbkdf2Params = derivation.enter();
  const salt = pbkdf2Params.readOctets();
  const iterations = readIterations(pbkdf2Params);
  const keyBytes = pbkdf2Params.peekTag() === 0x02 ? pbkdf2Params.readSmallInteger() : undefined;
  return { salt, iterations, keyBytes, hash: pbkdf2Params.isAtEnd ? "sha1" : readHmacHash(pbkdf2Params) };
}

function readHmacHash(reader: DerReader): string {
  const oid = reader.enter().readOid();
  const hash = HASH_BY_PRF_OID[oid];
  if (hash === undefined) throw new UnsupportedAlgorithmError(`pseudorandom function ${oid}`);
  return hash;
}

/** A shorter PBMAC1 key could be guessed without the password, and a longer key only costs time. */
const minMacKeyBytes = 20;
const maxMacKeyBytes = 512;

/** Returns the PBMAC1 of a PKCS #12 file (RFC 9579). `parameters` reads the content of PBMAC1-params. */
export function computePbmac1(parameters: DerReader, password: string, data: Uint8Array): Buffer {
  const { salt, iterations, keyBytes = 0, hash } = readPbkdf2Params(parameters.enter());
  if (keyBytes < minMacKeyBytes || keyBytes > maxMacKeyBytes)
    throw new UnsupportedAlgorithmError(`a PBMAC1 key of ${keyBytes} bytes`);
  const key = pbkdf2Sync(Buffer.from(password, "utf8"), salt, iterations, keyBytes, hash);
  return createHmac(readHmacHash(parameters), key).update(data).digest();
}

function decryptPbes2(parameters: DerReader, password: string, data: Uint8Array): Uint8Array {
  const { salt, iterations, hash } = readPbkdf2Params(parameters.enter());
  const encryption = parameters.enter();
  const cipherOid = encryption.readOid();
  const cipher = CIPHER_BY_OID[cipherOid];
  if (cipher === undefined) throw new UnsupportedAlgorithmError(`cipher ${cipherOid}`);
  const key = pbkdf2Sync(Buffer.from(password, "utf8"), salt, iterations, cipher.keyBytes, hash);
  return decryptCbc(cipher.name, key, encryption.readOctets(), data);
}

function decryptCbc(name: string, key: Uint8Array, iv: Uint8Array, data: Uint8Array): Uint8Array {
  const decipher = createDecipheriv(name, key, iv);
  return Buffer.concat([decipher.update(data), decipher.final()]);
}

/**
 * Reads the iteration count of a key derivation. Throws if the count is 0 or exceeds `maxIterations`, so that
 * a corrupt file cannot block the event loop.
 */
export function readIterations(reader: DerReader): number {
  const iterations = reader.readSmallInteger();
  if (iterations < 1 || iterations > maxIterations) {
    throw new UnsupportedAlgorithmError(`${iterations} iterations (allowed range: 1 to ${maxIterations})`);
  }
  return iterations;
}

/** Returns the HMAC of a PKCS #12 file (RFC 7292 section 4, macData). */
export function computePkcs12Mac(
  hash: string,
  password: string | null,
  salt: Uint8Array,
  iterations: number,
  data: Uint8Array,
): Buffer {
  const digestBytes = createHash(hash).digest().length;
  const key = derivePkcs12Key(hash, password, salt, iterations, 3, digestBytes);
  return createHmac(hash, key).update(data).digest();
}

/**
 * Derives a key (RFC 7292 appendix B.2). `purposeId` is 1 for encryption keys, 2 for initialization vectors
 * and 3 for MAC keys. A null password is encoded as no bytes, and an empty password as just the two-byte NUL
 * terminator. Implementations disagree on which of these means "no password".
 */
function derivePkcs12Key(
  hash: string,
  password: string | null,
  salt: Uint8Array,
  iterations: number,
  purposeId: number,
  keyBytes: number,
): Buffer {
  const blockBytes = hash === "sha384" || hash.startsWith("sha512") ? 128 : 64;
  const diversifier = Buffer.alloc(blockBytes, purposeId);
  const passwordBytes =
    password === null ? Buffer.alloc(0) : Buffer.concat([encodeBmpString(password), Buffer.alloc(2)]);
  const input = Buffer.concat([
    repeatToBlockSize(salt, blockBytes),
    repeatToBlockSize(passwordBytes, blockBytes),
  ]);
  const blocks: Buffer[] = [];
  for (let derivedBytes = 0; derivedBytes < keyBytes;) {
    let digest = createHash(hash).update(diversifier).update(input).digest();
    for (let i = 1; i < iterations; i++) digest = createHash(hash).update(digest).digest();
    blocks.push(digest);
    derivedBytes += digest.length;
    const addend = repeatToBlockSize(digest, blockBytes).subarray(0, blockBytes);
    for (let offset = 0; offset < input.length; offset += blockBytes)
      addBigEndianPlusOne(input, offset, addend);
  }
  return Buffer.concat(blocks).subarray(0, keyBytes);
}

/**
 * Adds `addend` + 1 to the block of `input` at `offset`, treating both as big-endian numbers of equal length.
 * Discards the final carry.
 */
function addBigEndianPlusOne(input: Buffer, offset: number, addend: Buffer): void {
  let carry = 1;
  for (let i = addend.length - 1; i >= 0; i--) {
    carry += input[offset + i] + addend[i];
    input[offset + i] = carry & 0xff;
    carry >>= 8;
  }
}

/** Repeats `bytes` up to the next multiple of `blockBytes`. Empty input stays empty. */
function repeatToBlockSize(bytes: Uint8Array, blockBytes: number): Buffer {
  const length = Math.ceil(bytes.length / blockBytes) * blockBytes;
  const result = Buffer.alloc(length);
  for (let i = 0; i < length; i++) result[i] = bytes[i % bytes.length];
  return result;
}

/** Encodes a password as UTF-16BE, the encoding that both PKCS #12 and JKS use for hashing. */
export function encodeBmpString(password: string): Buffer {
  return Buffer.from(password, "utf16le").swap16();
}
