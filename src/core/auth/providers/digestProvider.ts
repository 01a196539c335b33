import { aliasScheme, type AuthId } from "../authId.ts";
import type { AuthSettings } from "../authSettings.ts";
import { bytesPerUnitMax, encodeInto, usAscii } from "../../java/jvmCharset.ts";
import { ZabraError } from "../../zabraError.ts";
import { decodeUtf8, encodeUtf8 } from "../charsets.ts";
import { base64, type HashFunctions } from "../hashFunctions.ts";
import { authRefused, type AuthConnection, type AuthProvider, type AuthResult } from "./authProvider.ts";

/** Longer credentials are not tried in other charsets, each of which costs two hashes. */
const legacyBytesMax = 1024;

/**
 * Users who prove themselves by `<user>:<password>`. Their id is `<user>:<base64 of the hash of that text>`.
 */
export class DigestProvider implements AuthProvider {
  readonly scheme = "digest";
  readonly authenticated = true;
  readonly nullIdThrows = true;
  readonly matchesEqual = true;
  readonly #digests: HashFunctions;
  readonly #algorithm: string;
  readonly #settings: AuthSettings;

  /** Throws if the hash function is not available. Apache does not start then either. */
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
   * Tells whether a split at every colon gives two parts. As in Java, empty parts at the end do not count:
   * `:b` is valid, `a:` is not.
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
   * Accepts any text, also an empty one. The super digest also adds an identity of the scheme super, before
   * the other one.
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
    // In another charset, one password can have the hash of another, so only the configured charset counts.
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

  /** The text is encoded again, because ill-formed bytes have become U+FFFD, and those are hashed. */
  #idOf(text: string, bytes = encodeUtf8(text)): string {
    return `${this.userName(text)}:${base64(this.#digests.digest(this.#algorithm, bytes))}`;
  }

  /**
   * Returns the ids of non-ASCII credentials on JVMs with other default charsets, each with the first such
   * charset. ZooKeeper decodes credentials in the default charset. It hashes the text in UTF-8, or before 3.7
   * in the default charset. DIFFERS: Zabra accepts both hashes of the configured charset.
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
