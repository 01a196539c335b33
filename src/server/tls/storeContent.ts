/** DER-encoded contents of a store of any type, before Node parses them. */
export interface StoreContent {
  readonly keys: readonly StoredKey[];
  /** Certificates that the store marks as trusted. Certificates of key entries are not trusted. */
  readonly trustedCertificates: readonly Uint8Array[];
}

export interface StoredKey {
  readonly alias: string;
  /**
   * Decrypts the key and returns its PKCS #8 PrivateKeyInfo. May throw `StoreFormatError` or
   * `StorePasswordError`, because a key can have a different password than the store.
   */
  readonly open: () => Uint8Array;
  /** Certificates of the key and its issuers, in any order. */
  readonly chain: readonly Uint8Array[];
}

export const corruptStoreHint = "copy or export the store again, or replace it with a PEM file";

/**
 * Thrown when a store is unreadable for any reason other than a wrong password. The message is meant to
 * follow "<file>: ".
 */
export class StoreFormatError extends Error {
  /** How to fix the store. */
  readonly hint: string;

  constructor(message: string, hint = corruptStoreHint) {
    super(message);
    this.hint = hint;
  }
}

/** Thrown when the password does not decrypt the store or one of its keys. */
export class StorePasswordError extends Error {}

/** Reads an entire file. This is `readUserFile`, or a stub in tests. */
export type ReadFile = (path: string) => Uint8Array;
