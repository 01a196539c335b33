import { aliasScheme, type AuthId } from "../authId.ts";
import type { AuthSettings } from "../authSettings.ts";
import { bytesPerUnitMax, encodeInto, usAscii } from "../../java/jvmCharset.ts";
import { ZabraError } from "../../zabraError.ts";
import { decodeUtf8, encodeUtf8 } from "../charsets.ts";
import { base64, type HashFunctions } from "../hashFunctions.ts";
import { authRefused, type AuthConnection, type AuthProvider, type AuthResult } from "./authProvider.ts";

/** Maximum size of credentials that are also tried in other charsets. Each charset costs two hashes. */
const legacyBytesMax = 1024;

/**
 * Authenticates users with `<user>:<password>`. The resulting ID is `<user>:<base64 of the hash of that
 * text>`.
 */
export class DigestProvider implements AuthProvider {
  readonly scheme = "digest";
  readonly authenticated = true;
  readonly nullIdThrows = true;
  readonly matchesEqual = true;
  readonly #digests: HashFunctions;
  readonly #algorithm: string;
  readonly #settings: AuthSettings;

  /** Throws if the hash function is not available. ZooKeeper also fails to start in that case. */
  constructor(digests: HashFunctions, settings: AuthSettings) {
    const algorithm = settings.digestAlg;
    this.#digests = digests;
    this.#algorithm = algorithm;
    this.#settings = settings;
    try {
      digests.digest(algorithm, new Uint8Array(0));
    } catch {
      throw new ZabraError(
        `DigestAuthenticationProvider.digestAlg: no hash function ${JSON.stringify(algorithm)} here`,
        "name one of Java's, such as SHA1, SHA-256 or SHA3-256",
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
    const colon = id.indexOf(":");
    return colon >= 0 && colon < end && id.lastIndexOf(":", end - 1) === colon;
  }

  matches(id: string, expression: string): boolean {
    return id === expression;
  }

  userName(id: string): string {
    const colon = id.indexOf(":");
    return colon < 0 ? id : id.slice(0, colon);
  }

  /**
   * Accepts any string, including an empty one. If it matches the super digest, an identity with the super
   * scheme is added before the digest identity.
   */
  authenticate(data: Uint8Array | null, connection: AuthConnection): AuthResult {
    if (data === null) return authRefused;
    const { jvmCharset, superDigest } = this.#settings;
    const utf8Id = this.#idOf(decodeUtf8(data));
    const id = jvmCharset === undefined ? utf8Id : this.#idOf(jvmCharset.decode(data));
    const used = [...this.#legacyIds(data)].filter(
      ([each]) =>
        each !== id &&
        each !== utf8Id &&
        (each === superDigest || connection.acls?.hasDigestId(each) === true),
    );
    // In other charsets, different passwords can hash to the same value, so only the configured charset
    // counts.
    const aliases = [utf8Id, ...used.filter(([, name]) => name === jvmCharset?.name).map(([each]) => each)];
    const isSuper = superDigest !== null && (id === superDigest || aliases.includes(superDigest));
    const isNew = (one: AuthId): boolean =>
      !connection.authIds.some((o) => o.scheme === one.scheme && o.id === one.id);
    const add: AuthId[] = [
      ...(isSuper ? [{ scheme: "super", id: "" }] : []),
      { scheme: "digest", id },
    ].filter(isNew);
    for (const alias of aliases)
      if (alias !== id && isNew({ scheme: "digest", id: alias }))
        add.push({ scheme: "digest", id: alias }, { scheme: aliasScheme, id: alias });
    const isWrongSuper = !isSuper && superDigest !== null && this.userName(id) === this.userName(superDigest);
    const legacyCharset = used.map(([, name]) => name).find((name) => name !== jvmCharset?.name);
    return {
      ok: true,
      add,
      ...(isWrongSuper && { isWrongSuper }),
      ...(legacyCharset !== undefined && { legacyCharset }),
    };
  }

  /**
   * Re-encodes the string, because the hash covers the U+FFFD characters that replaced any ill-formed bytes.
   */
  #idOf(text: string, bytes = encodeUtf8(text)): string {
    return `${this.userName(text)}:${base64(this.#digests.digest(this.#algorithm, bytes))}`;
  }

  /**
   * Returns the IDs that non-ASCII credentials would have on JVMs with other default charsets, each mapped to
   * the first charset that produces it. ZooKeeper decodes credentials in the default charset. It hashes the
   * result as UTF-8 or, before 3.7, in the default charset. DIFFERS: Zabra accepts both hashes for the
   * configured charset.
   */
  #legacyIds(data: Uint8Array): Map<string, string> {
    const ids = new Map<string, string>();
    if (data.length > legacyBytesMax || data.every((byte) => byte < 0x80)) return ids;
    const bytes = new Uint8Array(data.length * bytesPerUnitMax);
    const { jvmCharset = usAscii, legacyCharsets } = this.#settings;
    for (const charset of new Set([jvmCharset, usAscii, ...(legacyCharsets?.() ?? [])])) {
      const text = charset.decode(data);
      for (const id of [
        this.#idOf(text),
        this.#idOf(text, bytes.subarray(0, encodeInto(charset, text, bytes))),
      ])
        if (!ids.has(id)) ids.set(id, charset.name);
    }
    return ids;
  }
}
