import { createHash } from "node:crypto";
import type { HashFunctions } from "../../../../src/core/auth/hashFunctions.ts";

/**
 * Hash functions for tests. Converts Java algorithm names to OpenSSL names by dropping the hyphen from a
 * leading `SHA-`.
 */
export const nodeHashFunctions: HashFunctions = {
  digest: (algorithm, bytes) => createHash(algorithm.replace(/^SHA-/, "SHA")).update(bytes).digest(),
};
