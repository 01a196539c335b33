import { ZabraError } from "../../../util/zabraError.ts";
import { maxBytesPerCodeUnit, encodeInto, usAscii } from "../../jvm/strings.ts";
import { aliasScheme, type AuthId } from "../authId.ts";
import { toBase64, type HashFunctions } from "../hashFunctions.ts";
import type { AuthSettings } from "../settings.ts";
import { decodeUtf8, encodeUtf8 } from "../utf8AndLatin1.ts";
import { authRejectedResult, type AuthConnection, type AuthProvider, type AuthResult } from "./provider.ts";

/** Maximum size of credentials that are also hashed in legacy charsets. Each charset costs two hashes. */
const maxLegacyCredentialBytes = 1024;

/**
 * Authenticates users with `<user>:<password>`. The resulting ID is `<user>:<base64 of the hash of that
 * text>`.
 */
export class DigestProvider implements AuthProvider {
  readonly scheme = "digest";
  readonly isAuthenticated = true;
  readonly throwsOnNullId = true;
  readonly isExactMatch = true;
  readonly #hashFunctions: HashFunctions;
  readonly #algorithm: string;
  readonly #settings: AuthSettings;

  /** Throws if the hash function is not available. ZooKeeper also fails to start in that case. */
  constructor(hashFunctions: HashFunctions, settings: AuthSettings) {
    const algorithm = settings.digestAlg;
    this.#hashFunctions = hashFunctions;
    this.#algorithm = algorithm;
    this.#settings = settings;
    try {
      hashFunctions.digest(algorithm, new Uint8Array(0));
    } catch {
      throw new ZabraError(
        `DigestAuthenticationProvider.digestAlg: unsupported hash algorithm ${JSON.stringify(algorithm)}`,
        "use a Java algorithm name, such as SHA1, SHA-256 or SHA3-256",
      );
    }
  }

  /**
   * Returns true if splitting on colons yields exactly two parts. As in Java, trailing empty parts are
   * dropped, so `:b` is valid but `a:` is not.
   */
  isValid(id: string): boolean {
    let end = id.length;
    while (end > 0 && id[end - 1] === ":") end--;
    const colonIndex = id.indexOf(":");
    return colonIndex >= 0 && colonIndex < end && id.lastIndexOf(":", end - 1) === colonIndex;
  }

  matches(id: string, expression: string): boolean {
    return id === expression;
  }

  getUserName(id: string): string {
    const colonIndex = id.indexOf(":");
    return colonIndex < 0 ? id : id.slice(0, colonIndex);
  }

  /**
   * Accepts any credentials, even an empty string. If they match `superDigest`, also adds a `super` identity
   * before the digest identity.
   */
  authenticate(data: Uint8Array | null, connection: AuthConnection): AuthResult {
    if (data === null) return authRejectedResult;
    const { jvmCharset, superDigest } = this.#settings;
    const utf8Id = this.#computeId(decodeUtf8(data));
    const id = jvmCharset === undefined ? utf8Id : this.#computeId(jvmCharset.decode(data));
    const referencedLegacyIds = [...this.#computeLegacyIds(data)].filter(
      ([legacyId]) =>
        legacyId !== id &&
        legacyId !== utf8Id &&
        (legacyId === superDigest || connection.acls?.hasDigestId(legacyId) === true),
    );
    // Accept a legacy ID as an alias only for the configured charset. In other charsets, different passwords
    // can produce the same hash.
    const aliasIds = [
      utf8Id,
      ...referencedLegacyIds.filter(([, name]) => name === jvmCharset?.name).map(([legacyId]) => legacyId),
    ];
    const isSuperUser = superDigest !== null && (id === superDigest || aliasIds.includes(superDigest));
    const isNewId = (candidate: AuthId): boolean =>
      !connection.authIds.some(
        (existing) => existing.scheme === candidate.scheme && existing.id === candidate.id,
      );
    const addedIds: AuthId[] = [
      ...(isSuperUser ? [{ scheme: "super", id: "" }] : []),
      { scheme: "digest", id },
    ].filter(isNewId);
    for (const aliasId of aliasIds)
      if (aliasId !== id && isNewId({ scheme: "digest", id: aliasId }))
        addedIds.push({ scheme: "digest", id: aliasId }, { scheme: aliasScheme, id: aliasId });
    const isWrongSuperPassword =
      !isSuperUser && superDigest !== null && this.getUserName(id) === this.getUserName(superDigest);
    const legacyCharset = referencedLegacyIds
      .map(([, name]) => name)
      .find((name) => name !== jvmCharset?.name);
    return {
      ok: true,
      addedIds,
      ...(isWrongSuperPassword && { isWrongSuperPassword }),
      ...(legacyCharset !== undefined && { legacyCharset }),
    };
  }

  /**
   * Computes the digest ID. Hashes the re-encoded text rather than the raw bytes, because ZooKeeper hashes
   * the U+FFFD characters that replace ill-formed bytes.
   */
  #computeId(text: string, bytes = encodeUtf8(text)): string {
    return `${this.getUserName(text)}:${toBase64(this.#hashFunctions.digest(this.#algorithm, bytes))}`;
  }

  /**
   * Returns the IDs that non-ASCII credentials would have on JVMs with other default charsets, each mapped to
   * the first charset that produces it. ZooKeeper decodes credentials in the default charset, then hashes the
   * text as UTF-8 (before 3.7, in the default charset). DIFFERS: Zabra accepts both hashes for the configured
   * charset.
   */
  #computeLegacyIds(data: Uint8Array): Map<string, string> {
    const charsetNameById = new Map<string, string>();
    if (data.length > maxLegacyCredentialBytes || data.every((byte) => byte < 0x80)) return charsetNameById;
    const bytes = new Uint8Array(data.length * maxBytesPerCodeUnit);
    const { jvmCharset = usAscii, legacyCharsets } = this.#settings;
    for (const charset of new Set([jvmCharset, usAscii, ...(legacyCharsets?.() ?? [])])) {
      const text = charset.decode(data);
      for (const id of [
        this.#computeId(text),
        this.#computeId(text, bytes.subarray(0, encodeInto(charset, text, bytes))),
      ])
        if (!charsetNameById.has(id)) charsetNameById.set(id, charset.name);
    }
    return charsetNameById;
  }
}
